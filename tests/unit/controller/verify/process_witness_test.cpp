// Witnesses of process faults and hooks, from the agents' observations to the findings.
#include "controller/verify/process_witness.h"

#include <gmock/gmock.h>

#include <chrono>

#include "controller/run/signals/liveness_log.h"
#include "controller/verify/path_matrix.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

// A fault of the system "store" on b1, whose query runs twice a second with a timeout of 2 s.
class ProcessWitness : public testing::Test {
 protected:
  using Seen = zonequake::Observation;
  using Codes = std::vector<FindingCode>;
  static constexpr NodeId kB1 = 2;
  static constexpr MonoTime kStart = MonoTime{} + 1h;

  void inject(std::vector<Fault> faults, std::string_view lasts = "10s") {
    test::add_system(cluster_, "store", "node:b1");
    cluster_.systems[0].kind = "etcd";
    cluster_.hooks.emplace_back().name = "power";
    const Experiment experiment = test::experiment({test::phase("off", lasts, std::move(faults))});
    plan_ = test::plan_of(cluster_, experiment).value();
    NodeQuery query{.node = kB1, .query = {}};
    query.query.set_id("store/status");
    query.query.set_interval_ms(500);
    query.query.set_timeout_ms(2000);
    log_.emplace(experiment).follow(cluster_.systems[0], {query});
    for (const ProcessStep& step : plan_.processes) {
      record(step.hook.empty() ? std::string(step.name()) : "hook power");
    }
  }

  static Fault power_hook() {
    Fault hook = test::fault(FaultKind::kHook, "node:b1");
    hook.hook = "power";
    return hook;
  }

  void record(const std::string& step) {
    steps_.push_back({.node = "b1",
                      .step = step,
                      .target = "store.service",
                      .planned_mono_ns = to_ns(kStart),
                      .began_mono_ns = to_ns(kStart),
                      .done_mono_ns = to_ns(kStart + 20ms)});
  }

  // The agent's clock is a minute ahead of the controller's.
  void observe(Nanos at, Seen::Outcome outcome, int status = 200, Nanos took = 5ms) {
    zonequake::ObservationBatch batch;
    Seen& seen = *batch.add_observations();
    seen.set_query("store/status");
    seen.set_at_mono_ns(to_ns(kStart + at + 1min));
    seen.set_took_ns(took.count());
    seen.set_outcome(outcome);
    seen.set_status(status);
    log_->take_batch(kB1, batch, 1min);
  }

  void confirm(Nanos at, Nanos took = 5ms) {
    zonequake::ObservationBatch batch;
    zonequake::Confirmation& again = *batch.add_confirmations();
    again.set_query("store/status");
    again.set_at_mono_ns(to_ns(kStart + at + 1min));
    again.set_took_ns(took.count());
    log_->take_batch(kB1, batch, 1min);
  }

  void report_path(NodeId from, NodeId to, Nanos at, double reachable) {
    log_->take_paths({{"net.reachable", path_labels(cluster_, from, to), kStart + at, reachable}});
  }

  Codes codes() {
    ProcessEvidence evidence{.fault_at = kStart, .steps = steps_};
    log_->add_to(evidence);
    const ProcessWitnesses found = find_process_witnesses(plan_, cluster_, evidence);
    witness_ = found.witnesses.empty() ? "" : found.witnesses.front().text;
    return found.findings.codes();
  }

  Cluster cluster_ = test::three_zones();
  Plan plan_;
  std::optional<LivenessLog> log_;
  std::vector<ProcessRecord> steps_;
  std::string witness_;
};

TEST_F(ProcessWitness, AKilledSystemStopsAnsweringAndStaysSilent) {
  inject({test::fault(ProcessVerb::kKill, "node:b1")});
  observe(-1s, Seen::ANSWER);
  confirm(200ms, 300ms);  // it was under way
  observe(400ms, Seen::REFUSED);
  EXPECT_EQ(codes(), Codes{});
  EXPECT_EQ(witness_, "evidence of kill: store stopped answering after 400ms");
  observe(6s, Seen::ANSWER);
  EXPECT_EQ(codes(), Codes{FindingCode::kTargetStillAnswers});
}

TEST_F(ProcessWitness, AServerMayAnswerWhileItsDiskIsStalled) {
  inject({test::fault(ProcessVerb::kDiskStall, "node:b1")});
  observe(-1s, Seen::ANSWER);
  confirm(6s);
  EXPECT_EQ(codes(), Codes{});
  EXPECT_NE(witness_, "");
  steps_.front().done_mono_ns.reset();
  (void)codes();
  EXPECT_EQ(witness_, "");
}

TEST_F(ProcessWitness, APowerFailureKeepsUnsyncedWritesOrProvesTheirLoss) {
  inject({test::fault(FaultKind::kZoneDown, "node:b1")});
  EXPECT_EQ(codes(), Codes{FindingCode::kMilderThanPowerLoss});
  steps_.front().step = "power-off";
  EXPECT_EQ(codes(), Codes{FindingCode::kNoProcessWitness});
  record("start");
  steps_.back().heals = true;
  steps_.back().planned_mono_ns = to_ns(kStart + 10s);
  EXPECT_EQ(codes(), Codes{});
  steps_.back().error = "its disk kept an unsynced write";
  EXPECT_EQ(codes(), Codes{FindingCode::kNoProcessWitness});
}

TEST_F(ProcessWitness, AServerThatOutlivesItsUnitIsFoundEvenInAShortFault) {
  inject({test::fault(ProcessVerb::kPause, "node:b1")}, "2s");
  observe(-1s, Seen::ANSWER);
  confirm(1s);
  EXPECT_EQ(codes(), Codes{FindingCode::kTargetStillAnswers});
  EXPECT_EQ(witness_, "");
}

TEST_F(ProcessWitness, TheFreezeCountsIfAPauseIsTooShortForTheQuery) {
  inject({test::fault(ProcessVerb::kPause, "node:b1")}, "2s");
  observe(-1s, Seen::ANSWER);
  confirm(2010ms, 1800ms);
  EXPECT_EQ(codes(), Codes{});
  EXPECT_EQ(witness_, "evidence of pause: the processes were frozen after 20ms");
}

TEST_F(ProcessWitness, TheExitCountsIfTheQueryNeverAnswered) {
  inject({test::fault(ProcessVerb::kStop, "node:b1")});
  observe(-1s, Seen::REFUSED);
  confirm(1s);
  EXPECT_EQ(codes(), Codes{});
  EXPECT_EQ(witness_, "evidence of stop: the processes had exited after 20ms");
}

TEST_F(ProcessWitness, AQueryWithoutAResultProvesNothing) {
  inject({test::fault(ProcessVerb::kKill, "node:b1")});
  observe(-1s, Seen::ANSWER);
  observe(1s, Seen::FAILED);
  observe(2s, Seen::ANSWER, 503);
  EXPECT_EQ(codes(), Codes{FindingCode::kNoProcessWitness});
  observe(3s, Seen::ANSWER, 502);
  EXPECT_EQ(codes(), Codes{});
}

TEST_F(ProcessWitness, AHookNeedsAnEffectOrAWitnessCommand) {
  inject({power_hook()});
  observe(-1s, Seen::ANSWER);
  report_path(0, kB1, 3s, 1);
  report_path(0, 4, 3s, 0);
  EXPECT_EQ(codes(), Codes{FindingCode::kNoHookWitness});
  report_path(0, kB1, 4s, 0);
  EXPECT_EQ(codes(), Codes{});
  EXPECT_EQ(witness_, "evidence of hook power: probes from a1 stopped reaching b1 after 4s");
  observe(5s, Seen::TIMED_OUT);
  EXPECT_EQ(codes(), Codes{});
  EXPECT_EQ(witness_, "evidence of hook power: store stopped answering after 5s");
}

TEST_F(ProcessWitness, AHookWithAnUndoMustLastUntilThen) {
  inject({power_hook()});
  observe(-1s, Seen::ANSWER);
  observe(1s, Seen::REFUSED);
  observe(4s, Seen::ANSWER);
  cluster_.hooks.at(0).undo.clear();
  EXPECT_EQ(codes(), Codes{});
  cluster_.hooks.at(0).undo = {"/bin/true"};
  EXPECT_EQ(codes(), Codes{FindingCode::kTargetStillAnswers});
}

TEST_F(ProcessWitness, APathThatAHookSilencedMustStaySilentUntilItsUndo) {
  inject({power_hook()});
  cluster_.hooks.at(0).undo = {"/bin/true"};
  report_path(0, kB1, 2s, 0);
  report_path(1, kB1, 2s, 0);
  report_path(0, kB1, 11s, 1);
  EXPECT_EQ(codes(), Codes{});
  report_path(1, kB1, 4s, 1);
  EXPECT_EQ(codes(), Codes{FindingCode::kTargetStillAnswers});
}

TEST_F(ProcessWitness, APartitionIsNoWitnessOfAHook) {
  inject({power_hook(), test::fault(FaultKind::kPartition, "zone:b", "!zone:b")});
  report_path(0, kB1, 4s, 0);
  EXPECT_EQ(codes(), Codes{FindingCode::kNoHookWitness});
  record("hook power witness");
  EXPECT_EQ(codes(), Codes{});
}

TEST_F(ProcessWitness, AKillIsNoWitnessOfAHook) {
  inject({power_hook(), test::fault(ProcessVerb::kKill, "node:b1")});
  observe(-1s, Seen::ANSWER);
  observe(1s, Seen::REFUSED);
  EXPECT_EQ(codes(), Codes{FindingCode::kNoHookWitness});
}

}  // namespace
}  // namespace zq
