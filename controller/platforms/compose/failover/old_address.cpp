#include "controller/platforms/compose/failover/old_address.h"

#include <bpf/libbpf.h>
#include <linux/filter.h>
#include <netinet/in.h>

#include <cerrno>

#include "agent/os/netns.h"
#include "controller/platforms/compose/failover/failover_shared.h"
#include "controller/platforms/compose/sandbox/bpf_maps.h"
#include "zq_old_address.skel.h"

namespace zq::compose {
namespace {

// Its own address and port do not matter. A socket of IPv6 takes both families.
Result<UniqueFd> open_stand_in(bool has_ipv6) {
  UniqueFd socket(::socket(has_ipv6 ? AF_INET6 : AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int only_ipv6 = 0;
  if (has_ipv6) (void)::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &only_ipv6, sizeof only_ipv6);
  if (socket && ::listen(socket.get(), SOMAXCONN) == 0) return socket;
  return fail_errno(errno, "cannot open a socket for the store's old address");
}

Status ignore_all_packets(int socket) {
  sock_filter keep_nothing{BPF_RET | BPF_K, 0, 0, 0};
  const sock_fprog filter{1, &keep_nothing};
  if (::setsockopt(socket, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == 0) return {};
  return fail_errno(errno, "cannot silence the store's old address");
}

Status put_for_old_address(const bpf_map* map, const auto& key, const auto& value) {
  if (bpf_map_update_elem(bpf_map__fd(map), &key, &value, BPF_ANY) == 0) return {};
  return fail_errno(errno, "cannot add a rule for the store's old address");
}

Status choose_socket(const bpf_map* map, const Flow::End& end, std::uint32_t socket) {
  return put_for_old_address(map, zq_firewall_endpoint{address_for_map(end.address), end.port, IPPROTO_TCP}, socket);
}

}  // namespace

struct OldAddress::Program {
  std::unique_ptr<zq_old_address, FreedBy<zq_old_address__destroy>> object{zq_old_address__open_and_load()};
};

Result<OldAddress> OldAddress::attach(bool has_ipv6) {
  OldAddress made;
  made.program_ = std::make_shared<Program>();
  zq_old_address* const object = made.program_->object.get();
  if (object == nullptr) return fail_errno(errno, "cannot load the BPF program for the store's old address");
  ZQ_TRY(made.silent_, open_stand_in(has_ipv6));
  ZQ_TRY(made.old_primary_, open_stand_in(has_ipv6));
  ZQ_RETURN_IF_ERROR(ignore_all_packets(made.silent_.get()));
  for (const auto& [key, socket] :
       {std::pair(ZQ_SILENT_SOCKET, made.silent_.get()), std::pair(ZQ_OLD_PRIMARY_SOCKET, made.old_primary_.get())}) {
    ZQ_RETURN_IF_ERROR(
        put_for_old_address(object->maps.sockets, std::uint32_t{key}, static_cast<std::uint64_t>(socket)));
  }
  ZQ_TRY(const UniqueFd network, open_netns("/proc/thread-self/ns/net"));
  object->links.zq_old_address = bpf_program__attach_netns(object->progs.zq_old_address, network.get());
  if (object->links.zq_old_address != nullptr) return made;
  return fail_errno(errno, "cannot attach the BPF program for the store's old address");
}

Status OldAddress::forget(const Flow::End& caller) const {
  return choose_socket(program_->object->maps.callers, caller, ZQ_SILENT_SOCKET);
}

Status OldAddress::silence(const IpAddress& address) const {
  return choose_socket(program_->object->maps.servers, {address}, ZQ_SILENT_SOCKET);
}

Status OldAddress::make_read_only(const Flow::End& server) const {
  return choose_socket(program_->object->maps.servers, server, ZQ_OLD_PRIMARY_SOCKET);
}

std::uint64_t OldAddress::ignored_packets() const { return program_->object->bss->ignored_packets; }

}  // namespace zq::compose
