// A recorded run of containers whose sockets a test describes. Zone a is lost from 0 to 60 s.
#pragma once

#include "results/store/recorded_run.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"

namespace zq::test {

class SampledProject {
 public:
  static constexpr int kStart = -12, kHeal = 60, kEach = 4;

  // How often a link is used in a second before, during and after the fault.
  struct Rates {
    std::uint32_t before = 10, during = 10, after = 10;
  };
  enum class Use { kKeptConnection, kNewConnections };

  // Each node is named like "app1", has a program of that name, and is in the zone that `zones` gives it.
  explicit SampledProject(const std::map<std::string, std::string>& zones, int end = kHeal + 152) : end_(end) {
    run_.run.fault_mono_ns = at(0);
    run_.run.verdict = RunVerdict::kPassed;
    run_.phases = {{"fault", 0, 0, at(0), at(kHeal)}, {"recovery", 0, 0, at(kHeal), at(end)}};
    RecordedFault fault{.kind = "partition", .phase = "fault", .packets = true, .sides = {{}, {}}};
    fault.until_ns = at(kHeal) - at(0);
    for (const auto& [node, zone] : zones) {
      NodeRecord& record = run_.nodes.emplace_back();
      record.name = node;
      record.zone = zone;
      fault.sides.at(zone == "a" ? 0 : 1).push_back(node);
      if (zone == "a") fault.lost.insert(node);
      for (int second = kStart; second <= end; second += kEach)
        run_.connections.samples.push_back({node, at(second) - 1, at(kEach) - at(0)});
    }
    run_.plan.faults = {fault};
    run_.plan.services = {shop_service()};
    const ServiceStage during{.from = shop_time(0), .until = shop_time(kHeal), .has_fault = true, .lost = fault.lost};
    const ServiceStage after{.from = shop_time(kHeal), .until = shop_time(end)};
    run_.result.services = {{.service = shop_service(), .stages = {{.stage = during}, {.stage = after}}}};
  }

  static std::int64_t at(double seconds) { return to_ns(shop_time(seconds)); }
  RecordedRun& run() { return run_; }

  void enter_at(const std::string& node, std::uint16_t port) {
    listen(node, port, "haproxy");
    run_.connections.entries.push_back({"shop", node, port, node});
  }

  void listen(const std::string& node, std::uint16_t port, const std::string& program, int from = kStart,
              int until = 1000) {
    for (int second = kStart; second <= std::min(end_, until); second += kEach) {
      if (second < from) continue;
      run_.connections.listeners.push_back(
          {.node = node, .at_mono_ns = at(second) - 1, .owner = node, .program = program, .port = port});
    }
  }

  // `in_fault` changes each of the link's groups during the fault.
  void call(const std::string& from, const std::string& to, std::uint16_t port, Rates rates,
            Use use = Use::kKeptConnection, const std::function<void(ConnectionGroup&)>& in_fault = {}) {
    for (int second = kStart; second <= end_; second += kEach) {
      const bool is_in_fault = second > 0 && second <= kHeal;
      const std::uint32_t later = is_in_fault ? rates.during : rates.after;
      const std::uint32_t count = kEach * (second <= 0 ? rates.before : later);
      ConnectionGroup group{
          .node = from, .at_mono_ns = at(second) - 1, .owner = from, .address = to, .port = port, .peer_node = to};
      group.established = count > 0 ? 1 : 0;
      group.opened = use == Use::kNewConnections ? count : 0;
      group.sent = group.received = count;
      if (is_in_fault && in_fault) in_fault(group);
      if (count > 0 || (is_in_fault && in_fault)) run_.connections.groups.push_back(group);
    }
  }

  void end_program(const std::string& node, InstanceTrouble trouble) {
    run_.instances.events.push_back(
        {.instance = static_cast<std::uint32_t>(run_.instances.all.size()), .trouble = trouble});
    run_.instances.all.push_back({.name = node, .workload = node, .node = node, .owner = node});
  }

 private:
  int end_;
  RecordedRun run_;
};

// A balancer with three apps, of which the first gets `first` new connections a second.
inline SampledProject balanced_project(std::map<std::string, std::string> more = {},
                                       SampledProject::Rates first = {10, 0, 10},
                                       int end = SampledProject::kHeal + 152) {
  more.insert({{"proxy", "never-lost"}, {"app1", "a"}, {"app2", "b"}, {"app3", "c"}});
  SampledProject project(more, end);
  project.enter_at("proxy", 8080);
  const SampledProject::Rates other{10, 15, 15 - (first.after / 2)};
  for (const std::string app : {"app1", "app2", "app3"}) {
    project.listen(app, 8000, "python3");
    project.call("proxy", app, 8000, app == "app1" ? first : other, SampledProject::Use::kNewConnections);
  }
  return project;
}

}  // namespace zq::test
