// A failed run whose samples and logs a test completes.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "results/diagnosis/diagnosis_text.h"
#include "results/store/recorded_run.h"
#include "results/traffic/failure_scene.h"
#include "results/verdict/services/service_verdict.h"
#include "tests/unit/results/evaluated.h"
#include "tests/unit/results/verdict/services/shop_traffic.h"

namespace zq::test {

// Node a1 is lost for 60 s, in which 20 requests a second fail. The service is "shop" on b1. Every test has harmless
// links that hang too: metrics over TCP and UDP, a busy replica, and a health checker.
class DiagnosedShop : public testing::Test {
 protected:
  static constexpr int kStep = 5;  // seconds between samples
  static constexpr LinkLoad kBusy{.established = 4, .sent = 20, .received = 20};
  static constexpr LinkLoad kDead{.established = 4, .stalled = 1, .awaiting = 3};
  static constexpr LinkLoad kRetrying{.connecting = 5, .attempts = 20};

  static std::int64_t at(double seconds) { return to_ns(shop_time(seconds)); }
  static std::vector<int> sample_times() { return {-1, 7, 40, 45, 100, 105}; }

  void SetUp() override {
    run_.run.verdict = RunVerdict::kFailed;
    run_.run.fault_mono_ns = at(0);
    run_.phases = {{"fault", 0, 0, at(0), at(60)}, {"recovery", 0, 0, at(60), at(120)}};
    run_.plan.services = {shop_service()};
    run_.plan.faults.push_back({.kind = "partition",
                                .phase = "fault",
                                .packets = true,
                                .sides = {{"a1"}, std::vector<std::string>{"b1", "c1"}},
                                .until_ns = at(60) - at(0),
                                .lost = {"a1"}});
    fails(0, 60);
    for (const int second : sample_times()) {
      for (const char* node : {"a1", "b1", "c1"})
        run_.connections.samples.push_back({node, at(second), at(kStep) - at(0)});
    }
    run_.connections.entries = {{"shop", "fd66::b1", 8080, "b1"}};
    listens({"b1"}, "shop", 8080);
    talks(link("shop", "a1", 2003), {.established = 1, .sent = 1}, {.established = 1, .stalled = 1});
    talks(link("shop", "a1", 8125, SocketKind::kUdp), {}, {.attempts = 5});
    talks(link("checker", "a1", 6400), {.opened = 1}, {.connecting = 1, .attempts = 1});
    talks(inbound("cache", 6401), {.established = 1, .sent = 50, .received = 1}, {.established = 1, .stalled = 1});
  }

  void fails(double from, double until) {
    run_.requests = shop_traffic(run_.plan.services[0], 120, shop_down(from, until));
    run_.verdicts = check_services(run_, judge_services(run_), false);
  }

  static ConnectionGroup link(const std::string& owner, const std::string& peer, std::uint16_t port,
                              SocketKind kind = SocketKind::kTcp) {
    return {.node = "b1", .owner = owner, .kind = kind, .address = "fd66::" + peer, .port = port, .peer_node = peer};
  }

  static ConnectionGroup inbound(const std::string& owner, std::uint16_t port) {
    ConnectionGroup group = link(owner, "a1", port);
    group.inbound = true;
    return group;
  }

  void talks(ConnectionGroup group, const LinkLoad& before, const LinkLoad& during, const LinkLoad& after = {}) {
    const auto whole = [](double number) { return static_cast<std::uint32_t>(number); };
    for (const int second : sample_times()) {
      const LinkLoad& later = second < 60 ? during : after;
      const LinkLoad& load = second < 0 ? before : later;
      group.at_mono_ns = at(second);
      group.established = whole(load.established);
      group.connecting = whole(load.connecting);
      group.stalled = whole(load.stalled);
      group.awaiting = whole(load.awaiting);
      group.opened = whole(load.opened * kStep);
      group.sent = whole(load.sent * kStep);
      group.received = whole(load.received * kStep);
      group.dropped = group.attempts = whole(load.attempts * kStep);
      run_.connections.groups.push_back(group);
    }
  }

  // The queue is empty in the baseline.
  void listens(std::initializer_list<const char*> nodes, const std::string& owner, std::uint16_t port,
               std::uint32_t queued = 0) {
    for (const int second : sample_times()) {
      for (const char* node : nodes) {
        run_.connections.listeners.push_back(
            {node, at(second), owner, owner, SocketKind::kTcp, {}, port, second < 0 ? 0 : queued, 1024});
      }
    }
  }

  void logs(const std::string& line, double from, std::uint32_t each_second = 10) {
    run_.logs.patterns.push_back(
        {"b1", "/var/log/shop.log", "shop", "", line, line, at(from), std::vector<std::uint32_t>(20, each_second)});
  }

  void elects_c1() {
    for (const std::string node : {"a1", "c1"}) {
      const double led = node == "a1" ? 1 : 0;
      const Segment before{shop_time(-9), shop_time(2), led}, after{shop_time(3), shop_time(120), 1 - led};
      run_.series.push_back(
          {"master.leads", {{"node", node}, {"system", "db"}}, std::chrono::seconds(2), {before, after}});
    }
  }

  [[nodiscard]] Suspect first() const { return diagnose_services(evaluated(run_)).at(0).suspects.at(0); }

  [[nodiscard]] std::vector<std::string> suspects() const {
    const Diagnosis diagnosis = explain_failures(evaluated(run_)).at(0).diagnosis;
    std::vector<std::string> names;
    if (!diagnosis.has_cause()) return names;
    for (const Suspect& suspect : diagnosis.suspects)
      names.push_back(fmt::format("{} {} {}:{}", to_string(suspect.kind), suspect.parties[0].owner, suspect.peer.node,
                                  suspect.to.port));
    return names;
  }

  [[nodiscard]] SuspectText first_text() const { return explain_failures(evaluated(run_)).at(0).suspects.at(0); }

  RecordedRun run_;
};

}  // namespace zq::test
