// Two nodes on one link: `a` (group 0) carries the gate, `b` (group 1) is its peer.
#pragma once

#include <string>
#include <vector>

#include "agent/dataplane/gate/gate.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {

using namespace std::chrono_literals;

inline constexpr auto kEgress = Direction::kEgress;
inline constexpr auto kIngress = Direction::kIngress;

inline IpPrefix prefix(const std::string& text) { return value_of(IpPrefix::parse(text)); }

struct TwoNodes {
  static constexpr const char* kA4 = "10.66.0.1";
  static constexpr const char* kB4 = "10.66.0.2";
  static constexpr const char* kA6 = "fd66::1";
  static constexpr const char* kB6 = "fd66::2";

  TestNetns a, b;
  TempDir state;

  TwoNodes() {
    connect_veth(a, "up0", b, "up0");
    for (const auto& [node, v4, v6] : {std::tuple(&a, kA4, kA6), std::tuple(&b, kB4, kB6)}) {
      add_address(*node, "up0", std::string(v4) + "/24");
      add_address(*node, "up0", std::string(v6) + "/64");
    }
  }

  [[nodiscard]] GateConfig config() const {
    GateConfig config;
    config.own_group = 0;
    config.groups = 2;
    config.address_map = {{prefix(kA4), 0}, {prefix(kA6), 0}, {prefix(kB4), 1}, {prefix(kB6), 1}};
    config.uplinks = {{"up0", a.device_index("up0")}};
    return config;
  }
  // Returns the configuration of a gate that is a filter of clsact, as on kernels without tcx.
  [[nodiscard]] GateConfig config_of_filter() const {
    GateConfig filter = config();
    filter.avoid_tcx = true;
    return filter;
  }
  [[nodiscard]] Result<Gate> try_attach(const GateConfig& with) const {
    return a.run([&] { return Gate::attach(with, state.path()); });
  }
  [[nodiscard]] Gate attach() const { return attach(config()); }
  [[nodiscard]] Gate attach(const GateConfig& with) const { return value_of(try_attach(with)); }
};

struct Family {
  const char* name;
  const char* a;
  const char* b;
};
inline constexpr Family kFamilies[] = {{"IPv4", TwoNodes::kA4, TwoNodes::kB4}, {"IPv6", TwoNodes::kA6, TwoNodes::kB6}};

// Returns the time now in the form that windows have in a fault schedule without a `start`.
inline Nanos since_boot() { return mono_now().time_since_epoch(); }

inline ScheduleEntry rule(Direction direction, std::uint32_t group, Nanos from, Nanos until) {
  return {direction, group, {{.window = {from, until}}}};
}

// Drops everything between the node and the group from now on.
inline FaultSchedule cut(std::uint32_t group, Nanos length = 60s) {
  const Nanos now = since_boot();
  return {.entries = {rule(Direction::kEgress, group, now, now + length),
                      rule(Direction::kIngress, group, now, now + length)},
          .impairments = {}};
}

inline GateCounter counter(const Gate& gate, Direction direction, std::uint32_t group) {
  for (const GateCounter& counter : value_of(gate.counters())) {
    if (counter.direction == direction && counter.group == group) return counter;
  }
  throw std::runtime_error("no such counter");
}

inline WindowEvidence evidence(const Gate& gate, Direction direction, std::uint32_t group) {
  for (const WindowEvidence& found : value_of(gate.evidence())) {
    if (found.direction == direction && found.group == group) return found;
  }
  throw std::runtime_error("no such evidence");
}

}  // namespace zq::test
