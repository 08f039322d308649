// A gate on the devices that the agent itself finds, and real packets that it must count once each.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "tests/support/two_nodes.h"

namespace zq::test {

// Packets between the node and others.
struct Passed {
  std::uint64_t out = 0;
  std::uint64_t in = 0;
  bool operator==(const Passed&) const = default;
};
inline std::ostream& operator<<(std::ostream& out, const Passed& passed) {
  return out << passed.out << " out, " << passed.in << " in";
}

class PlacedGate {
 public:
  static constexpr std::uint16_t kPort = 7001;  // of both ends of an exchange

  // `own`: addresses of the node and of its containers and VMs; `others`: of other nodes.
  PlacedGate(const TestNetns& node, const std::vector<std::string>& own, const std::vector<std::string>& others)
      : gate_(attach(node, own, others)) {}

  [[nodiscard]] const std::vector<std::string>& devices() const { return devices_; }
  Gate& operator*() { return gate_; }

  // Returns the gate's counts of `count` datagrams each way between two addresses; all must arrive.
  Passed exchange(const TestNetns& near, const std::string& near_address, const TestNetns& far,
                  const std::string& far_address, int count = 5) const {
    const UdpSocket here(near, near_address, kPort);
    const UdpSocket there(far, far_address, kPort);
    return during([&] {
      for (int i = 0; i < count; ++i) {
        EXPECT_EQ(here.send(far_address, kPort), 0);
        EXPECT_TRUE(there.receive()) << near_address << " to " << far_address;
        EXPECT_EQ(there.send(near_address, kPort), 0);
        EXPECT_TRUE(here.receive()) << far_address << " to " << near_address;
      }
    });
  }
  Passed during(const std::function<void()>& work) const {
    const Passed before = passed();
    work();
    const Passed after = passed();
    return {after.out - before.out, after.in - before.in};
  }

 private:
  Gate attach(const TestNetns& node, const std::vector<std::string>& own, const std::vector<std::string>& others) {
    GateConfig config;
    config.groups = 2;
    std::vector<IpAddress> peers;
    for (const std::string& text : own) config.address_map.push_back({prefix(text), 0});
    for (const std::string& text : others) {
      config.address_map.push_back({prefix(text), 1});
      peers.push_back(config.address_map.back().prefix.address());
    }
    return node.run([&] {
      config.uplinks = value_of(resolve_uplinks(peers));
      for (const Uplink& uplink : config.uplinks) devices_.push_back(uplink.device);
      return value_of(Gate::attach(config, state_.path()));
    });
  }
  [[nodiscard]] Passed passed() const {
    return {counter(gate_, kEgress, 1).passed_packets, counter(gate_, kIngress, 1).passed_packets};
  }

  TempDir state_;
  std::vector<std::string> devices_;
  Gate gate_;  // last: attaching it fills the others
};

}  // namespace zq::test
