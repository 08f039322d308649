// A simulated world for whole runs: a fake clock, and agents whose gates drop path probes according to the fault
// schedule that they are sent. Each node has a clock of its own, runs an etcd member and a service.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/schedule.h"
#include "controller/fleet/fleet.h"
#include "controller/run/clock.h"
#include "controller/site/site.h"

namespace zq::test {

// Time passes only in sleep_for(), which calls `on_step` once for every kStep.
class FakeClock final : public Clock {
 public:
  static constexpr Nanos kStep = std::chrono::milliseconds(20);  // the path probes' default interval

  [[nodiscard]] MonoTime now() const override { return now_; }
  [[nodiscard]] ClockReading offsets() const override { return reading; }
  void sleep_for(Nanos length) override;

  std::function<void()> on_step;
  ClockReading reading;

 private:
  // In the machine's past, because the store cuts the phases of a running run at the real time.
  MonoTime now_{std::chrono::seconds(1)};
  MonoTime next_step_ = now_;
};

// How the simulated cluster misbehaves. The defaults are a sound cluster. Tests may change it during a run.
struct Misbehaviour {
  static constexpr std::size_t kVictim = 1;  // the node in zone b

  enum class Agent { kAnswers, kDead, kSilent };
  Agent agent = Agent::kAnswers;                // the victim's agent
  std::map<std::string, ErrorCode> fails = {};  // the commands that fail on the victim, such as "heal"
  Nanos clock_moved{};                          // how far the victim's clock has jumped
  bool is_unplugged = false;                    // no packet reaches the victim
  Nanos clocks_unknown_for{};                   // from the first observation
  bool gates_leak = false;
  bool gates_never_open = false;  // a flapping partition stays closed
  bool service_is_down = false;   // for all clients, and according to the Prometheus query of a [[signal]]
  // Returns the HTTP status of the next request of a service's client.
  std::function<int(std::size_t node, bool kept)> request_status = [](auto, auto) { return 200; };
  bool etcd_is_down = false;
  std::size_t padding = 0;      // bytes that etcd appends to its version, once
  bool etcd_has_relay = false;  // its messages bypass the gates
  bool etcd_survives = false;   // process faults hit something else
  bool wan_is_dead = false;     // only in a testbed
  std::size_t leader = 0;
  std::uint64_t dropped_observations = 0;
  std::map<std::size_t, Agent> lost;  // by node; their gates are open, and they send no path probes
  std::string roster = R"(["a0"])";   // see tests/support/systems/roster.toml
  std::function<void(const std::string& command)> before_call = [](auto&) {};
  std::function<void(std::string_view what, std::string_view result)> on_note = [](auto, auto) {};  // see Fleet::note()

  // These change the victim's health, and the replies of all agents.
  std::function<void(AgentHealth&)> edit_health = [](auto&) {};
  std::function<void(std::vector<AgentHealth>&)> edit_all_health = [](auto&) {};
  std::function<void(std::size_t node, zonequake::Observation&)> edit_answer = [](auto, auto&) {};
  std::function<void(zonequake::EvidenceReply&)> edit_evidence = [](auto&) {};
  std::function<void(zonequake::ProcessResult&)> edit_step = [](auto&) {};
  std::function<void(zonequake::DisarmReply&)> edit_disarm = [](auto&) {};

  std::function<void()> each_step = [] {};  // see FakeClock::kStep
  // Is called once, `later_by` after the fault's start.
  std::function<void()> later = {};
  Nanos later_by = std::chrono::seconds(3);
};

struct SimulatedNode {
  Nanos offset{};  // its clock minus the controller's
  MonoTime last_reply{};
  bool is_armed = false, may_be_faulty = false, is_away = false, server_is_up = true;
  bool server_is_paused = false, is_dropped = false;
  zonequake::ArmRequest arming = {};
  zonequake::LoadRequest loaded = {};
  FaultSchedule schedule = {};
  std::optional<MonoTime> healed_at = {};  // the first heal, on the controller's clock
  std::map<std::pair<std::size_t, std::size_t>, zonequake::WindowEvidence> windows = {};  // by entry and segment
  std::map<std::size_t, zonequake::PathSent> sent = {};                                   // by peer
  std::map<std::size_t, zonequake::PathReceived> received = {};                           // by peer
  std::vector<zonequake::ProcessResult> steps = {};
  zonequake::QuerySet queries = {};
  zonequake::ObservationBatch unsent = {};
  std::uint64_t raft_index = 0;
  int boots = 0;
};

// It is also a testbed, which a run may use as its site.
class SimulatedFleet final : public Fleet, public Site, AgentStreams, FaultControl, FaultMeters {
 public:
  // All arguments must outlive this object.
  SimulatedFleet(const Cluster& cluster, FakeClock& time, Misbehaviour& does);

  [[nodiscard]] const std::vector<SimulatedNode>& nodes() const { return nodes_; }
  [[nodiscard]] bool is_held() const { return is_held_; }
  // Returns the start of the last fault that was loaded, on the controller's clock.
  [[nodiscard]] std::optional<MonoTime> fault_at() const { return fault_at_; }
  // Gives the node a new boot ID and a new clock.
  void boot(std::size_t node, bool starts_server);

  AgentStreams& streams() override { return *this; }
  FaultControl& faults() override { return *this; }
  FaultMeters& meters() override { return *this; }
  const zonequake::RunRef& run() const override { return run_; }
  bool has_agent(std::size_t) const override { return true; }
  std::vector<NodeDiagnosis> describe(Nanos timeout, std::chrono::milliseconds) override;
  PerAgent<zonequake::LookUpReply> look_up(const std::vector<std::vector<std::string>>&, Nanos timeout) override;
  void note(std::string_view what, std::string_view result) const override { does_.on_note(what, result); }

 private:
  bool is_testbed() const override { return true; }
  Status kill(const std::vector<std::string>& names) override { return set_servers(names, false); }
  Status restart(const std::vector<std::string>& names) override { return set_servers(names, true); }
  Result<std::vector<ProcessInfo>> status() const override;
  Status environment_alive() const override;

  void hold() override { is_held_ = true; }
  void release() override { is_held_ = false; }
  void let_go(std::size_t node) override { nodes_[node].may_be_faulty = false; }
  void drop(std::size_t node) override {
    let_go(node);
    nodes_[node].is_dropped = true;
  }
  void expect_return(std::size_t node) override {
    drop(node);
    nodes_[node].is_away = true;
  }
  Result<RejoinedAgent> rejoin(std::size_t node, const zonequake::QuerySet& queries) override;
  std::vector<AgentHealth> health() const override;
  std::optional<ClockEstimate> clock(std::size_t node) const override;
  void start_observing(std::vector<zonequake::QuerySet> queries, const ObservationSink& sink) override;
  void update_queries(std::size_t node, const zonequake::QuerySet& queries) override;
  void stop_observing() override { sink_ = nullptr; }
  void hang_up(std::size_t node) override { nodes_[node].is_away = true; }
  Result<bool> has_hung_up(std::size_t) override { return true; }
  bool is_away(std::size_t node) const override { return nodes_[node].is_away; }
  PerAgent<zonequake::HealReply> call_back(Nanos timeout) override;

  PerAgent<zonequake::ArmReply> arm(const ArmRequests& requests, bool, const std::stop_token&) override;
  PerAgent<zonequake::AddressMapReply> change_address_map(const AddressMapChange&, const std::string&,
                                                          Nanos timeout) override;
  PerAgent<zonequake::LoadReply> load(const std::vector<zonequake::LoadRequest>& requests, Nanos timeout,
                                      const std::function<bool()>& gives_up) override;
  PerAgent<zonequake::HealReply> heal(const std::function<void()>& meanwhile) override;
  PerAgent<zonequake::DisarmReply> disarm(Nanos timeout) override;
  bool may_be_faulty() const override;
  bool may_be_armed() const override { return may_be_armed_; }

  PathSnapshot measure_paths(Nanos timeout, std::optional<std::uint32_t>, const std::stop_token&) override;
  PerAgent<double> measure_throughput(const std::map<std::size_t, IpAddress>&, Nanos, const std::stop_token&) override;
  PerAgent<zonequake::FollowLogsReply> follow_logs(const std::vector<std::vector<std::string>>&, Nanos timeout,
                                                   const std::stop_token&) override;
  PerAgent<zonequake::LogsReply> read_logs(const std::map<std::size_t, zonequake::LogsRequest>& requests, Nanos timeout,
                                           const std::stop_token&) override;
  PerAgent<zonequake::ConnectionsReply> read_connections(const NodeSet& called,
                                                         const zonequake::ConnectionsRequest& request, Nanos timeout,
                                                         const std::stop_token& stop) override;
  PerAgent<zonequake::EvidenceReply> read_evidence(Nanos timeout, const std::stop_token&) override;
  PerAgent<zonequake::ProcessReply> read_process_results(Nanos timeout) override;

  // Has each agent that can be reached fill in its reply. Takes 1 ms, or `timeout` if an agent does not answer.
  template <class Reply>
  PerAgent<Reply> call(const std::string& command, Nanos timeout,
                       const std::function<void(std::size_t, Reply&)>& answer,
                       const std::function<bool()>& gives_up = nullptr);
  Status set_servers(const std::vector<std::string>& names, bool up);
  [[nodiscard]] Nanos offset_of(std::size_t node) const;
  [[nodiscard]] MonoTime time_on(std::size_t node) const { return time_.now() + offset_of(node); }
  [[nodiscard]] bool answers(std::size_t node) const;
  [[nodiscard]] zonequake::PathsReply paths_of(std::size_t node) const;

  void step();
  void send_probe(std::size_t from, std::size_t to);
  // Returns whether the node's gate should drop a packet to or from `peer` now, and counts the packet.
  bool filter(std::size_t node, Direction direction, std::size_t peer);
  void take_steps(std::size_t node);
  void observe(std::size_t node);
  // Reports the interval of a service's client that has ended in this step, if any.
  void report_requests(std::size_t node, const zonequake::Query& query);
  void heal_node(std::size_t node, zonequake::HealReply& reply);

  const Cluster& cluster_;
  const NodeIndex index_;
  FakeClock& time_;
  Misbehaviour& does_;
  zonequake::RunRef run_;
  std::vector<SimulatedNode> nodes_;
  ObservationSink sink_;
  Nanos observed_for_{};
  std::optional<MonoTime> fault_at_;
  bool is_held_ = false, may_be_armed_ = false;
};

}  // namespace zq::test
