#include "agent/session/route_watch.h"

#include <linux/rtnetlink.h>

namespace zq {
namespace {

constexpr Nanos kCheckInterval = std::chrono::milliseconds(500);
// All changes that can reroute packets. linux/rtnetlink.h has no RTMGRP mask for IPv6 rules.
constexpr unsigned kChanges =
    RTMGRP_LINK | RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE | RTMGRP_IPV4_RULE | 1U << (RTNLGRP_IPV6_RULE - 1);

}  // namespace

Result<RouteWatch> RouteWatch::open(const std::vector<Uplink>& uplinks, const ArmOrder& order,
                                    const std::set<IpAddress>& nodes) {
  ZQ_TRY(auto notices, Notices::open(kChanges));
  ZQ_TRY(auto wireguard, WireguardWatch::open(nodes));
  return RouteWatch(std::move(notices), std::move(wireguard), uplinks, order);
}

Result<std::vector<std::string>> RouteWatch::poll(bool at_once) {
  const MonoTime now = mono_now();
  if (!at_once && now - looked_at_ < kCheckInterval) return std::vector<std::string>{};
  looked_at_ = now;
  ZQ_TRY(const bool reported, notices_.any());
  changed_ = changed_ || reported;
  ZQ_TRY(auto found, wireguard_.poll());
  if (!changed_) return found;
  changed_ = false;
  std::vector<IpAddress> peers;
  for (const PathTarget& target : targets_) peers.push_back(target.address);
  ZQ_TRY(const auto ungated, ungated_ways(uplinks_, peers, own_));
  for (const PathTarget& target : targets_) {
    const auto way = ungated.find(target.address);
    if (way == ungated.end()) continue;
    found.push_back(fmt::format("the route to {} ({}) moved to {}, which has no packet filter", target.node,
                                target.address.to_string(), way->second));
  }
  return found;
}

}  // namespace zq
