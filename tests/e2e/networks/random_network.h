// Five nodes with random interfaces, bridges, containers and second networks, whose addresses and routes can be moved.
#pragma once

#include <deque>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/e2e/datagrams.h"
#include "tests/support/dice.h"
#include "tests/support/netns_fixture.h"

namespace zq::e2e {

class RandomNetwork {
 public:
  struct Node {
    const char* name;  // its first letter is its zone's
    unsigned number;   // the last of its addresses
  };
  static inline const std::vector<Node> kNodes{{"a1", 11}, {"a2", 12}, {"b1", 21}, {"b2", 22}, {"c1", 31}};
  // Addresses that move, and that come late.
  static constexpr const char* kVirtual = "10.66.0.200";
  static constexpr const char* kLate = "10.66.0.201";

  struct Change {
    MonoTime at;
    std::string address;  // empty: everything between the two nodes
    std::set<std::size_t> nodes;
  };

  explicit RandomNetwork(test::Dice& dice) : dice_(dice) {
    std::vector<std::string> bridges{"front", "back"};
    for (const std::string& bridge : bridges) {
      wire_.ip("link add " + bridge + " type bridge");
      wire_.ip("link set " + bridge + " up");
    }
    has_back_ = dice_.once_in(2);
    has_overlay_ = dice_.once_in(3);
    for (std::size_t node = 0; node < kNodes.size(); ++node) add_node(node);
    for (std::size_t node = 0; node < kNodes.size(); ++node) add_routes(node);
    for (std::size_t node = 0; node < kNodes.size(); ++node) hold(node, kVirtual, false);
    virtual_on_ = any_node();
    hold(virtual_on_, kVirtual, true);
    late_on_ = any_node();
    hold(late_on_, kLate, false);
  }

  // The address that a cluster file lists.
  static std::string front(std::size_t node) { return fmt::format("10.66.0.{}", kNodes[node].number); }
  [[nodiscard]] const test::TestNetns& netns(std::size_t node) const { return *node_netns_[node]; }
  // Returns the node of a host of the datagrams: the host itself, or the node that runs the container.
  [[nodiscard]] std::size_t node_of(std::size_t host) const { return hosts_[host].node; }
  // Hosts and their addresses, in the order in which the datagrams number them.
  [[nodiscard]] const std::vector<std::pair<std::size_t, std::string>>& endpoints() const { return endpoints_; }
  [[nodiscard]] Datagrams& datagrams() { return datagrams_; }
  [[nodiscard]] const std::string& description() const { return description_; }

  // Moves an address or a route.
  void change() {
    const unsigned what = dice_.roll(1, has_back_ ? 3 : 2);
    if (what == 1) {
      const std::size_t to = any_node();
      if (to == virtual_on_) return;
      changes_.push_back({mono_now(), kVirtual, {}});
      hold(virtual_on_, kVirtual, false);
      hold(to, kVirtual, true);
      description_ += fmt::format("{} moved from {} to {}; ", kVirtual, kNodes[virtual_on_].name, kNodes[to].name);
      virtual_on_ = to;
    } else if (what == 2) {
      if (has_late_) return;
      has_late_ = true;
      changes_.push_back({mono_now(), kLate, {}});
      hold(late_on_, kLate, true);
      description_ += fmt::format("{} came to {}; ", kLate, kNodes[late_on_].name);
    } else {
      const std::size_t from = any_node();
      const std::size_t to = (from + dice_.roll(1, 4)) % kNodes.size();
      changes_.push_back({mono_now(), "", {from, to}});
      node_netns_[from]->ip(fmt::format("route replace {} via {}", front(to), back(to)));
      description_ += fmt::format("{} reaches {} by the back; ", kNodes[from].name, kNodes[to].name);
    }
    changes_.back().at = mono_now();
  }
  [[nodiscard]] const std::vector<Change>& changes() const { return changes_; }

 private:
  // A node itself, or one of its containers, with a namespace and addresses of its own.
  struct Host {
    std::size_t node = 0;
    std::unique_ptr<test::TestNetns> netns;
    std::size_t id = 0;  // of Datagrams
  };

  static std::string back(std::size_t node) { return fmt::format("10.67.0.{}", kNodes[node].number); }

  Host& add_host(std::size_t node) {
    Host& host = hosts_.emplace_back(Host{node, std::make_unique<test::TestNetns>()});
    test::shell("ip netns exec " + host.netns->name() +
                " sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.rp_filter=0 "
                "net.ipv4.conf.default.rp_filter=0");
    host.id = datagrams_.add_host(*host.netns);
    return host;
  }

  void give(const Host& host, const std::string& device, const std::string& address, const std::string& length) {
    test::add_address(*host.netns, device, address + length);
    endpoints_.push_back({host.id, address});
    (void)datagrams_.add_endpoint(host.id, address);
  }

  // Connects the host to a network: `device` here, a port of the bridge there.
  void plug(const Host& host, const std::string& device, const std::string& bridge) {
    const std::string port = fmt::format("p{}", ++ports_);
    test::connect_veth(*host.netns, device, wire_, port);
    wire_.ip(fmt::format("link set {} master {}", port, bridge));
  }

  void add_node(std::size_t node) {
    add_host(node);
    const test::TestNetns& netns = *hosts_.back().netns;
    node_netns_.push_back(&netns);
    const Host& host = hosts_.back();
    plug(host, "eth0", "front");
    const std::vector<std::string> kinds{"plain", "bridged", "macvlan", "routed"};
    const std::string kind = dice_.one_of(kinds);
    description_ += fmt::format("{}: {}; ", kNodes[node].name, kind);
    std::string device = "eth0";
    if (kind == "bridged") {
      device = "br0";
      netns.ip("link add br0 type bridge");
      netns.ip("link set br0 up");
      netns.ip("link set eth0 master br0");
    }
    devices_.push_back(device);
    give(host, device, front(node), "/24");
    give(host, device, fmt::format("fd66::{}", kNodes[node].number), "/64");
    if (has_back_) {
      plug(host, "eth1", "back");
      give(host, "eth1", back(node), "/24");
    }
    if (has_overlay_) {
      netns.ip(fmt::format("link add vx0 type vxlan id 7 dstport 4789 local {} dev {}", front(node), device));
      netns.ip("link set vx0 up");
      for (std::size_t other = 0; other < kNodes.size(); ++other) {
        if (other == node) continue;
        test::shell(
            fmt::format("bridge -n {} fdb append 00:00:00:00:00:00 dev vx0 dst {}", netns.name(), front(other)));
      }
      give(host, "vx0", fmt::format("10.68.0.{}", kNodes[node].number), "/24");
    }
    give(host, "lo", fmt::format("10.80.0.{}", kNodes[node].number), "/32");
    if (kind != "plain") add_container(node, kind);
  }

  void add_container(std::size_t node, const std::string& kind) {
    const test::TestNetns& netns = *node_netns_[node];
    const Host& container = add_host(node);
    const unsigned number = kNodes[node].number;
    if (kind == "macvlan") {
      netns.ip(fmt::format("link add link eth0 name mv0 netns {} type macvlan mode bridge", container.netns->name()));
      container.netns->ip("link set mv0 up");
      give(container, "mv0", fmt::format("10.66.0.{}", 100 + number), "/24");
      return;
    }
    test::connect_veth(netns, "ctr0", *container.netns, "eth0");
    if (kind == "bridged") {
      netns.ip("link set ctr0 master br0");
      give(container, "eth0", fmt::format("10.66.0.{}", 100 + number), "/24");
      return;
    }
    test::add_address(netns, "ctr0", fmt::format("10.69.{}.1/24", number));
    give(container, "eth0", fmt::format("10.69.{}.2", number), "/24");
    container.netns->ip(fmt::format("route add default via 10.69.{}.1", number));
    routed_.insert(node);
  }

  // Adds routes to the containers of the other nodes.
  void add_routes(std::size_t node) const {
    for (std::size_t other = 0; other < kNodes.size(); ++other) {
      if (other == node) continue;
      const unsigned number = kNodes[other].number;
      node_netns_[node]->ip(fmt::format("route add 10.80.0.{} via {}", number, front(other)));
      if (!routed_.contains(other)) continue;
      node_netns_[node]->ip(fmt::format("route add 10.69.{}.0/24 via {}", number, front(other)));
    }
  }

  std::size_t any_node() { return dice_.roll(0, static_cast<unsigned>(kNodes.size()) - 1); }

  // Gives an address to a node or takes it; the first time also makes it known to the datagrams.
  void hold(std::size_t node, const std::string& address, bool now) {
    const Host& host = host_of(node);
    if (known_.insert({node, address}).second) {
      endpoints_.push_back({host.id, address});
      (void)datagrams_.add_endpoint(host.id, address);
      if (!now) return;
    }
    host.netns->ip(fmt::format("addr {} {}/24 dev {}", now ? "add" : "del", address, devices_[node]));
    for (const Host& other : hosts_) {
      test::shell(fmt::format("ip -n {} neigh flush to {} 2>/dev/null || true", other.netns->name(), address));
    }
  }

  [[nodiscard]] const Host& host_of(std::size_t node) const {
    for (const Host& host : hosts_) {
      if (host.netns.get() == node_netns_[node]) return host;
    }
    throw std::runtime_error("no such node");
  }
  test::Dice& dice_;
  const test::TestNetns wire_;  // with a bridge for each network
  bool has_back_ = false, has_overlay_ = false, has_late_ = false;
  unsigned ports_ = 0;
  std::deque<Host> hosts_;  // by their ids
  std::vector<const test::TestNetns*> node_netns_;
  std::vector<std::string> devices_;  // with the node's front address
  std::set<std::size_t> routed_;      // nodes whose container has a network of its own
  std::set<std::pair<std::size_t, std::string>> known_;
  std::size_t virtual_on_ = 0, late_on_ = 0;
  std::vector<Change> changes_;
  std::string description_;
  std::vector<std::pair<std::size_t, std::string>> endpoints_;
  Datagrams datagrams_;
};

}  // namespace zq::e2e
