// Detects changes of routes, devices or tunnel endpoints that let traffic to other nodes bypass the packet filter.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "agent/api/arm_codec.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/gate/wireguard_watch.h"
#include "agent/dataplane/netlink/notices.h"

namespace zq {

class RouteWatch {
 public:
  // `nodes` holds the addresses of all other nodes. Call this and poll() in the node's network namespace.
  static Result<RouteWatch> open(const std::vector<Uplink>& uplinks, const ArmOrder& order,
                                 const std::set<IpAddress>& nodes);

  // Records that the packet filter is now attached to another device.
  void add(const Uplink& uplink) { uplinks_.push_back(uplink); }

  // Returns a message per peer whose traffic now bypasses the packet filter or passes it twice. Checks at most twice a
  // second unless `at_once` is set, and checks routes only after a change.
  [[nodiscard]] Result<std::vector<std::string>> poll(bool at_once);

 private:
  RouteWatch(Notices notices, WireguardWatch wireguard, std::vector<Uplink> uplinks, const ArmOrder& order)
      : notices_(std::move(notices)),
        wireguard_(std::move(wireguard)),
        uplinks_(std::move(uplinks)),
        targets_(order.targets),
        own_(order.own) {}

  Notices notices_;
  WireguardWatch wireguard_;
  std::vector<Uplink> uplinks_;
  std::vector<PathTarget> targets_;
  std::vector<IpAddress> own_;
  bool changed_ = false;
  MonoTime looked_at_{};
};

}  // namespace zq
