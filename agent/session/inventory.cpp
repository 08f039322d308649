#include "agent/session/inventory.h"

#include <linux/rtnetlink.h>

#include <algorithm>
#include <string>
#include <utility>

#include "agent/base/ip.h"
#include "agent/base/list.h"
#include "agent/dataplane/netlink/routes.h"
#include "agent/dataplane/queues/shaping_devices.h"
#include "agent/os/clocks.h"
#include "agent/session/containers.h"

namespace zq {
namespace {

constexpr int kContainersShare = 50;  // scanning containers may use 1/50 of a CPU

std::string name_of(const std::vector<Link>& links, unsigned index) {
  const Link* link = find_link(links, index);
  return link == nullptr ? "" : link->name;
}

// Returns true for devices like loopback and dummy, whose traffic never leaves the node and needs no packet filter.
bool leads_nowhere(const std::vector<Link>& links, unsigned device) {
  return way_out(links, {}, device) == WayOut::kGated;
}

}  // namespace

Result<std::unique_ptr<InventoryKeeper>> InventoryKeeper::open() {
  // Subscribe before reading, so that a change during the read produces a notification.
  ZQ_TRY(auto addresses, Notices::open_for_all(RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR));
  // A NIC also sends a notification when a macvlan is created on it in a namespace that is not known yet.
  ZQ_TRY(auto links, Notices::open_for_all(RTMGRP_LINK));
  ZQ_TRY(auto routes, Notices::open(RTMGRP_IPV4_ROUTE | RTMGRP_IPV6_ROUTE));
  ZQ_TRY(auto socket, NetlinkSocket::open_for_all());
  ZQ_TRY(const KnownNetns own, find_own_namespace(socket));
  std::unique_ptr<InventoryKeeper> keeper(
      new InventoryKeeper(std::move(socket), std::move(addresses), std::move(links), std::move(routes), own));
  return keeper;
}

InventoryKeeper::InventoryKeeper(NetlinkSocket socket, Notices addresses, Notices links, Notices routes, KnownNetns own)
    : socket_(std::move(socket)),
      address_notices_(std::move(addresses)),
      link_notices_(std::move(links)),
      route_notices_(std::move(routes)),
      own_(own) {}

Result<std::shared_ptr<const Inventory>> InventoryKeeper::poll() {
  const MutexLock lock(mutex_);
  const MonoTime now = mono_now();
  ZQ_RETURN_IF_ERROR(take_notices());
  const bool with_containers = containers_changed_ && now >= read_containers_at_;
  if (own_changed_ || with_containers) {
    Inventory found = newest_ ? *newest_ : Inventory{};
    found.netns = own_.number;
    found.seen = seen_;
    ZQ_TRY(const auto links, list_links(socket_));
    ZQ_TRY(const auto own, list_addresses(socket_, links));
    if (with_containers) {
      const Nanos before = thread_cpu_time();
      ZQ_RETURN_IF_ERROR(read_containers(links, own, found));
      read_containers_at_ = mono_now() + kContainersShare * (thread_cpu_time() - before);
    }
    found.local = local_;
    found.addresses.clear();
    for (const AssignedAddress& address : own) {
      // Skip link-local addresses of node-internal devices: other nodes may use the same ones, such as fe80::1.
      if (address.address.is_link_local() && (leads_in(address.device) || leads_nowhere(links, address.device)))
        continue;
      found.addresses.push_back({address.address, name_of(links, address.device)});
    }
    // Other nodes identify this node's frames by the IPv6 address derived from the MAC, even if that is not assigned.
    for (const Link& link : links) {
      if (!link.by_hardware || is_port(links, link.index) || is_shaping_device(link)) continue;
      found.addresses.push_back({*link.by_hardware, link.name});
    }
    std::ranges::sort(found.addresses);
    const auto twice = std::ranges::unique(found.addresses);
    found.addresses.erase(twice.begin(), twice.end());
    own_changed_ = false;
    containers_changed_ = containers_changed_ && !with_containers;
    // IPv6 sends a notification whenever an address lifetime is renewed, so check for a real change.
    if (!newest_ || *newest_ != found) {
      found.revision = static_cast<std::uint64_t>(to_ns(mono_now()));
      const bool same = newest_ && newest_->containers == found.containers && newest_->inner == found.inner;
      found.as_before = same ? looked_at_ : looked_at_containers_;
      for (const SeenAddress& seen : found.seen) {
        const bool is_new = !newest_ || !contains(newest_->seen, seen);
        if (is_new) found.as_before = std::min(found.as_before, seen.since);
      }
      newest_ = std::make_shared<const Inventory>(std::move(found));
    }
  }
  looked_at_ = now;
  if (!containers_changed_) looked_at_containers_ = now;
  return newest_;
}

std::set<unsigned> InventoryKeeper::container_ports() {
  const MutexLock lock(mutex_);
  return container_ports_;
}

bool InventoryKeeper::leads_in(unsigned device) const {
  return container_ports_.contains(device) || inner_bridges_.contains(device);
}

void InventoryKeeper::set_seen(std::vector<SeenAddress> seen) {
  const MutexLock lock(mutex_);
  own_changed_ = own_changed_ || seen != seen_;
  seen_ = std::move(seen);
}

Status InventoryKeeper::take_notices() {
  ZQ_TRY(const std::set<int> of_addresses, address_notices_.changed_namespaces());
  ZQ_TRY(const std::set<int> of_links, link_notices_.changed_namespaces());
  // Ignore changes in namespaces that are not containers of this node.
  const auto concern_us = [this](const std::set<int>& changed_namespaces) {
    return std::ranges::any_of(changed_namespaces, [this](int netns) ZQ_REQUIRES(mutex_) {
      return netns == kNoNetns || containers_.contains(netns);
    });
  };
  const bool links = concern_us(of_links);
  own_changed_ = own_changed_ || of_addresses.contains(kNoNetns) || of_links.contains(kNoNetns);
  containers_changed_ = containers_changed_ || links || concern_us(of_addresses);
  may_have_new_containers_ = may_have_new_containers_ || links;
  ZQ_TRY(const bool routes, route_notices_.any());
  if (!routes && newest_) return {};
  ZQ_TRY(auto local, list_local_networks(socket_));
  own_changed_ = own_changed_ || local != local_;
  local_ = std::move(local);
  return {};
}

Status InventoryKeeper::read_containers(const std::vector<Link>& links, const std::vector<AssignedAddress>& own,
                                        Inventory& found) {
  if (may_have_new_containers_) {
    ZQ_TRY(known_, find_namespaces(socket_));
  }
  may_have_new_containers_ = false;
  std::vector<OtherNetns> others;
  for (const KnownNetns& netns : known_) {
    if (netns.id == own_.id) continue;
    auto theirs = list_links_of(socket_, netns.id);
    if (theirs) others.push_back({netns.id, std::move(*theirs)});  // else the namespace is gone
  }
  ZQ_TRY(auto routes, list_routes(socket_));
  const Surroundings around{.links = links, .routes = std::move(routes), .ways = {}, .nodes = {}};
  const Containers containers = find_containers(around, own_.id, others);
  container_ports_ = containers.container_ports;
  inner_bridges_ = find_inner_bridges(around);

  containers_.clear();
  found.containers.clear();
  for (const OtherNetns& other : others) {
    const auto container = containers.by.find(other.id);
    if (container == containers.by.end()) continue;
    containers_.insert(other.id);
    const auto theirs = list_addresses_of(socket_, other.links, other.id);
    if (!theirs) continue;  // the namespace is gone
    const auto known = std::ranges::find(known_, other.id, &KnownNetns::id);
    Container& reported = found.containers.emplace_back(Container{known->number, {}});
    const std::set<unsigned> nics = find_own_nics(other, own_.id, containers);
    for (const AssignedAddress& address : *theirs) {
      const Link* link = find_link(other.links, address.device);
      const bool direct = link != nullptr && link->away_netns == own_.id && link->away_index != 0;
      const unsigned by = direct ? joined_by(links, link->away_index) : container->second;
      if (address.address.is_link_local() && (!direct || leads_in(by))) continue;
      reported.addresses.push_back({address.address, name_of(links, by)});
      if (!nics.empty() && way_out(other.links, nics, address.device) == WayOut::kGated &&
          !leads_nowhere(other.links, address.device)) {
        reported.ungated.push_back({address.address, name_of(other.links, address.device)});
      }
    }
    std::ranges::sort(reported.ungated);
    std::ranges::sort(reported.addresses);
  }
  std::ranges::sort(found.containers);

  std::set<IpPrefix> inner;
  for (const AssignedAddress& address : own) {
    const IpPrefix network = network_around(address.address, address.length);
    if (inner_bridges_.contains(address.device) && !network.is_host() && !address.address.is_link_local()) {
      inner.insert(network);
    }
  }
  found.inner.assign(inner.begin(), inner.end());
  return {};
}

}  // namespace zq
