#include "controller/platforms/compose/sandbox/firewall.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <fcntl.h>
#include <netinet/in.h>

#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <memory>
#include <optional>
#include <span>

#include "agent/base/text.h"
#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "agent/os/names.h"
#include "controller/platforms/compose/sandbox/bpf_maps.h"
#include "zq_firewall.skel.h"

namespace zq::compose {
namespace {

// Loopback, which the unspecified addresses also stand for, multicast and broadcast.
constexpr std::array kAlwaysInside{"127.0.0.0/8", "0.0.0.0", "::/127", "224.0.0.0/4", "255.255.255.255", "ff00::/8"};
constexpr std::string_view kSendingProgram = "zq_send";  // it uses every map

using NameBytes = std::array<char, sizeof(zq_firewall_name)>;

zq_firewall_prefix firewall_prefix(const IpPrefix& prefix) {
  return {prefix.mapped_length(), address_for_map(prefix.address())};
}

// The name must be a valid host name.
NameBytes firewall_name(const std::string& name) {
  NameBytes bytes{};
  std::size_t at = 0;
  for (const std::string lower = lower_case(name); const std::string_view label : split(lower, '.')) {
    if (at + 1 + label.size() >= bytes.size()) break;
    bytes.at(at++) = static_cast<char>(label.size());
    at += label.copy(&bytes.at(at), label.size());
  }
  return bytes;
}

std::string dotted_name(const NameBytes& bytes) {
  std::string name;
  for (std::string_view rest(bytes.data(), bytes.size()); !rest.empty() && rest.front() != 0;) {
    const std::string_view label = rest.substr(1, static_cast<unsigned char>(rest.front()));
    name += (name.empty() ? "" : ".") + std::string(label);
    rest.remove_prefix(1 + label.size());
  }
  return name;
}

Status put_in_map(int map, const auto& key, std::uint8_t value = 1) {
  if (bpf_map_update_elem(map, &key, &value, BPF_ANY) == 0) return {};
  return fail_errno(errno, "cannot add a rule to the firewall of the copy");
}

Result<UniqueFd> open_cgroup_folder(const std::string& cgroup) {
  ZQ_TRY(const std::string root, cgroup2_mount());
  ZQ_TRY(const std::string name, ProcessCgroup::check_name(cgroup));  // never the whole machine
  return open_file(root + "/" + name, O_RDONLY | O_DIRECTORY);
}

// A BPF link would end with this process. The program by which open() finds the firewall comes last.
Status attach_programs(const zq_firewall& object, const std::string& cgroup) {
  ZQ_TRY(const UniqueFd folder, open_cgroup_folder(cgroup));
  const auto& all = object.progs;
  for (const bpf_program* const program : {all.zq_connect4, all.zq_connect6, all.zq_receive, all.zq_send}) {
    const bpf_attach_type hook = bpf_program__expected_attach_type(program);
    if (bpf_prog_attach(bpf_program__fd(program), folder.get(), hook, BPF_F_ALLOW_MULTI) != 0)
      return fail_errno(errno, "cannot attach the firewall of the copy to the cgroup " + cgroup);
  }
  return {};
}

}  // namespace

Result<Firewall> Firewall::attach(const std::string& cgroup, const Inside& inside) {
  const std::unique_ptr<zq_firewall, FreedBy<zq_firewall__destroy>> object(zq_firewall__open_and_load());
  if (!object) return fail_errno(errno, "cannot load the firewall of the copy, which needs BPF programs on cgroups");
  Firewall firewall;
  firewall.maps_ = maps_of_program(bpf_program__fd(object->progs.zq_send), kSendingProgram);
  ZQ_RETURN_IF_ERROR(firewall.fill(inside));
  ZQ_RETURN_IF_ERROR(attach_programs(*object, cgroup));
  return firewall;
}

Result<Firewall> Firewall::open(const std::string& cgroup) {
  ZQ_TRY(const UniqueFd folder, open_cgroup_folder(cgroup));
  std::array<std::uint32_t, kMostBpfIds> ids{};
  std::uint32_t count = ids.size(), flags = 0;
  if (bpf_prog_query(folder.get(), BPF_CGROUP_INET_EGRESS, 0, &flags, ids.data(), &count) != 0)
    return fail_errno(errno, "cannot list the BPF programs of the cgroup " + cgroup);
  for (const std::uint32_t id : std::span(ids).first(count)) {
    Firewall firewall;
    firewall.maps_ = maps_of_program(UniqueFd(bpf_prog_get_fd_by_id(id)).get(), kSendingProgram);
    if (!firewall.maps_.empty()) return firewall;
  }
  return fail(ErrorCode::kNotFound, "the cgroup {} has no firewall", cgroup);
}

int Firewall::map(const char* name) const { return maps_.contains(name) ? maps_.at(name).get() : -1; }

Status Firewall::fill(const Inside& inside) const {
  for (const IpPrefix& subnet : inside.subnets) ZQ_RETURN_IF_ERROR(put_in_map(map("inside"), firewall_prefix(subnet)));
  for (const IpAddress& address : inside.machine) {
    if (address.means_this_machine()) continue;  // a container has a loopback of its own
    ZQ_RETURN_IF_ERROR(put_in_map(map("inside"), firewall_prefix(IpPrefix::host(address)), 0));
  }
  for (const char* const text : kAlwaysInside)
    ZQ_RETURN_IF_ERROR(put_in_map(map("inside"), firewall_prefix(IpPrefix::parse(text).value())));
  for (const Inside::Port& port : inside.ports) {
    const auto protocol = static_cast<std::uint16_t>(port.is_udp ? IPPROTO_UDP : IPPROTO_TCP);
    ZQ_RETURN_IF_ERROR(
        put_in_map(map("open_ports"), zq_firewall_endpoint{address_for_map(port.address), port.number, protocol}));
  }
  return {};
}

Status Firewall::allow(const IpPrefix& prefix) const { return put_in_map(map("externals"), firewall_prefix(prefix)); }

Status Firewall::allow(const std::string& name) const { return put_in_map(map("external_names"), firewall_name(name)); }

std::set<BlockedCall> Firewall::blocked_calls() const {
  std::set<BlockedCall> calls;
  zq_firewall_endpoint to{};
  for (const void* previous = nullptr; bpf_map_get_next_key(map("blocked"), previous, &to) == 0; previous = &to) {
    const IpAddress address = address_from_map(to.address);
    const std::string name = dotted_name(find_in_map<NameBytes>(map("names"), to.address).value_or(NameBytes{}));
    // --exclude takes a name without a dot for that of a container.
    const bool has_name = is_host_name(name) && name.find('.') != std::string::npos;
    const auto is_inside = find_in_map<std::uint8_t>(map("inside"), firewall_prefix(IpPrefix::host(address)));
    calls.insert({has_name ? name : address.to_string(), to.port, is_inside == 0});
  }
  return calls;
}

}  // namespace zq::compose
