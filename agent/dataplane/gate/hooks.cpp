#include "agent/dataplane/gate/hooks.h"

#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/tcx.h"
#include "agent/dataplane/netlink/traffic_control.h"

namespace zq {

Result<std::vector<std::string>> list_ahead(NetlinkSocket& socket, const std::vector<Uplink>& uplinks) {
  std::vector<std::string> ahead;
  for (const Hook& hook : hooks_of(uplinks)) {
    ZQ_TRY(const auto programs, tcx_programs(hook.uplink.index, hook.direction));
    for (const std::uint32_t id : programs) {
      ahead.push_back(fmt::format("{}: tcx {}", to_string(hook), describe_program(id)));
    }
    ZQ_TRY(const auto filters, list_filters(socket, hook));
    for (const TcObject& filter : filters_ahead_of_gate(filters))
      ahead.push_back(fmt::format("{}: {}", to_string(hook), describe_filter(filter)));
  }
  return ahead;
}

Result<std::vector<std::string>> list_obstacles(const std::vector<Uplink>& uplinks) {
  if (has_tcx()) return std::vector<std::string>{};
  ZQ_TRY(auto socket, NetlinkSocket::open());
  return list_ahead(socket, uplinks);
}

Result<std::vector<std::string>> list_xdp(const std::vector<Uplink>& uplinks) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  std::vector<std::string> programs;
  for (const Uplink& uplink : uplinks) {
    const Link* link = find_link(links, uplink.index);
    if (link == nullptr) continue;
    for (const std::uint32_t id : link->xdp_programs) {
      programs.push_back(fmt::format("{}: XDP {}", uplink.device, describe_program(id)));
    }
  }
  return programs;
}

}  // namespace zq
