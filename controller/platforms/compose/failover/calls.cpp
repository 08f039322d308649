#include "controller/platforms/compose/failover/calls.h"

#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>

#include "agent/os/socket_address.h"

namespace zq::compose {

Result<UniqueFd> call(const Flow::End& server, Nanos timeout) {
  const SocketAddress to = socket_address(server.address, server.port);
  UniqueFd socket(::socket(to.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const std::chrono::hh_mm_ss parts(std::chrono::duration_cast<std::chrono::microseconds>(timeout));
  const timeval limit{timeout / std::chrono::seconds(1), parts.subseconds().count()};
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO})
    (void)::setsockopt(socket.get(), SOL_SOCKET, option, &limit, sizeof limit);
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&to.storage), to.length) == 0) return socket;
  const std::string what = fmt::format("port {} of {}", server.port, server.address.to_string());
  if (errno == EINPROGRESS) return fail(ErrorCode::kTimeout, "{} does not answer", what);
  return fail_errno(errno, "cannot call " + what);
}

bool name_leads_to(const std::string& name, const IpAddress& address) {
  constexpr std::uint32_t kDockerResolver = 0x7f00000b;
  struct __res_state resolver{};
  if (res_ninit(&resolver) != 0) return false;
  resolver.nscount = 1;
  resolver.nsaddr_list[0] = {AF_INET, htons(NAMESERVER_PORT), {htonl(kDockerResolver)}, {}};
  resolver.retrans = resolver.retry = 1;
  std::array<std::uint8_t, NS_PACKETSZ> answer{};
  const int size = res_nquery(&resolver, name.c_str(), ns_c_in, address.is_v4() ? ns_t_a : ns_t_aaaa, answer.data(),
                              static_cast<int>(answer.size()));
  res_nclose(&resolver);
  const std::span wanted = std::span(address.bytes()).last(address.is_v4() ? sizeof(in_addr) : sizeof(in6_addr));
  return size > 0 && std::ranges::contains_subrange(answer, wanted);
}

}  // namespace zq::compose
