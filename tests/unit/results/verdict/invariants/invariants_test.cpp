#include "results/verdict/invariants/invariants.h"

#include <gmock/gmock.h>

#include "results/store/events.h"
#include "results/store/recorded_run.h"
#include "results/verdict/verdict.h"

namespace zq {
namespace {

// The voters a, b and c are observed from -10 s to 100 s. An election may take 5 s, and rejoining 10 s.
class InvariantsTest : public testing::Test {
 protected:
  using Values = std::vector<std::pair<double, std::optional<double>>>;
  using Names = std::vector<std::string>;
  using enum Invariant;

  static std::int64_t ns(double second) { return from_seconds(1000 + second).count(); }

  void fault(const char* kind, const std::vector<Names>& sides, double from = 0, double until = 30) {
    RecordedFault planned{.kind = kind, .phase = "", .processes = sides.size() == 1, .sides = sides};
    for (const Names& side : sides) planned.nodes.insert(planned.nodes.end(), side.begin(), side.end());
    planned.hit = sides.front();
    faults_.push_back({planned, ns(from), ns(until), ProofStatus::kProven});
    if (!planned.processes) return;
    steps_.push_back({.effect = facts_of(find_process_verb(planned.kind).value_or(ProcessVerb::kKill)).effect,
                      .nodes = {planned.nodes.begin(), planned.nodes.end()},
                      .at_ns = ns(from) - ns(0),
                      .undo_at_ns = ns(until) - ns(0)});
  }

  // Sets the signal on the nodes with these letters. Each value lasts from its second to the next.
  void set(const std::string& signal, const std::string& nodes, double first, Values values = {}) {
    values.insert(values.begin(), {-10, first});
    for (const char node : nodes) {
      Series& series =
          series_[signal + node] = {signal, {{"system", "s"}, {"node", {node}}}, std::chrono::seconds(1), {}};
      for (std::size_t i = 0; i < values.size(); ++i) {
        const double next = i + 1 < values.size() ? values[i + 1].first : 101;
        series.segments.push_back({mono_from_ns(ns(values[i].first)), mono_from_ns(ns(next - 0.1)), values[i].second});
      }
    }
  }

  // Adds an operation each second on each node. Those in `bad` on `victims` have this outcome and take 0.9 s.
  void traffic(ClientKind client, OperationKind kind, const std::string& victims = "",
               OperationOutcome outcome = OperationOutcome::kUnknown, std::pair<int, int> bad = {0, 30}) {
    std::erase_if(operations_, [&](const Operation& old) { return old.client == client && old.kind == kind; });
    for (const std::string node : {"a", "b", "c"}) {
      for (int second = -5; second < 80; ++second) {
        const bool is_bad = victims.find(node) != std::string::npos && second >= bad.first && second < bad.second;
        operations_.push_back({.system = "s",
                               .node = node,
                               .kind = kind,
                               .outcome = is_bad ? outcome : OperationOutcome::kOk,
                               .start_mono_ns = ns(second),
                               .end_mono_ns = ns(second + (is_bad ? 0.9 : 0.01)),
                               .client = client});
      }
    }
  }

  // Lets each node write every 100 ms, one write at a time. `answer` gets the second and the number of each write, and
  // returns whether it succeeds and how many seconds it takes.
  using Answer = std::pair<bool, double>;
  std::string state_of_writes(const std::function<Answer(double, int)>& answer) {
    experiment_ = "client = [{ system = 's', every = '100ms', timeout = '2s' }]";
    operations_.clear();
    for (const std::string node : {"a", "b", "c"}) {
      int number = 0;
      for (double second = -4.99; second < 50;) {
        const auto [succeeds, took] = second < 0 ? Answer(true, 0.005) : answer(second, ++number);
        operations_.push_back({.system = "s",
                               .node = node,
                               .outcome = succeeds ? OperationOutcome::kOk : OperationOutcome::kUnknown,
                               .start_mono_ns = ns(second),
                               .end_mono_ns = ns(second + took)});
        second += std::max(took, 0.1);
      }
    }
    return state_of(kNeedlessOutage);
  }

  std::string state_of_outage(double from, double until, double failure_takes = 0.005) {
    return state_of_writes([=](double second, int) {
      return second >= from && second < until ? Answer(false, failure_takes) : Answer(true, 0.005);
    });
  }

  // Adds an acknowledged write, which is missing at the end.
  void lose(const std::string& node, double second) {
    Operation operation{.system = "s",
                        .node = node,
                        .key = std::to_string(operations_.size()),
                        .value = "v",
                        .outcome = OperationOutcome::kOk,
                        .start_mono_ns = ns(second),
                        .end_mono_ns = ns(second + 0.01)};
    operations_.push_back(operation);
    operation.kind = OperationKind::kRead;
    operation.value.reset();
    operation.start_mono_ns = ns(90);
    operation.end_mono_ns = ns(91);
    operations_.push_back(operation);
  }

  std::string state_after_losing(const std::string& node, double second) {
    system_.documented = {
        {.invariant = kWritesLost, .reason = "async", .when = DocumentedWhen::kIsolatedLeader, .lag = from_seconds(2)}};
    set("write.lost", "a", 1);
    operations_.clear();
    lose(node, second);
    return state_of(kWritesLost);
  }

  RecordedRun record() {
    RecordedRun recorded;
    recorded.run.verdict = RunVerdict::kPassed;
    recorded.run.fault_mono_ns = ns(0);
    recorded.run.variables = {{"election_max", 5}, {"reregister_max", 10}, {"start_max", 10}};
    recorded.run.uncertainty_ns = uncertainty_.count();
    recorded.run.experiment_text = experiment_;
    recorded.run.versions = versions_;
    recorded.plan.systems = {system_};
    recorded.plan.settings = settings_;
    recorded.plan.steps = steps_;
    recorded.phases = {{"all", 0, 0, ns(-10), ns(99)}, {"recovery", 0, 0, ns(99), ns(100)}};
    recorded.processes = processes_;
    recorded.events = events_;
    recorded.operations = operations_;
    for (const auto& [name, series] : series_) recorded.series.push_back(series);
    return recorded;
  }

  Invariants evaluate() { return check_invariants(record(), faults_); }

  Names cause_of(Invariant code) {
    const Invariants found = evaluate();
    return found.find(code) == nullptr ? Names{} : found.find(code)->cause.words();
  }

  std::string state_of(Invariant code) {
    const Invariants found = evaluate();
    if (const auto* late = found.find(code); late != nullptr && !late->assumptions.empty()) return "assumed";
    if (const auto* violation = found.find(code)) return violation->documented.empty() ? "violated" : "documented";
    if (found.doubts.contains(code)) return "doubted";
    return found.held.contains(code) ? "held" : "undecided";
  }

  static constexpr const char* kServes = "coordinator.serves";
  static constexpr const char* kLeads = "coordinator.leads";
  std::map<std::string, std::string> versions_{{"s", "4.2"}};
  RecordedSystem system_{.name = "s", .voters = {"a", "b", "c"}};
  std::string experiment_ = "client = [{ system = 's', every = '1s', timeout = '3s' }]";
  ClusterSettings settings_;
  Nanos uncertainty_{};
  std::vector<ProcessRecord> processes_;
  std::vector<RecordedStep> steps_;
  std::vector<FaultProof> faults_;
  std::vector<Operation> operations_;
  decltype(RecordedRun::events) events_;
  std::map<std::string, Series> series_;
};

TEST_F(InvariantsTest, NothingHoldsWithoutObservations) {
  for (const InvariantType& type : invariant_types())
    EXPECT_EQ(state_of(*find_invariant(type.name)), "undecided") << type.name;
}

TEST_F(InvariantsTest, AMajorityMayFailForOneElectionInTotal) {
  fault("partition", {{"a"}, {"b", "c"}});
  set(kServes, "a", 1, {{0, 0}, {39, 1}});
  set(kServes, "bc", 1, {{0, 0}, {4, 1}});
  EXPECT_EQ(state_of(kNeedlessOutage), "held");
  EXPECT_EQ(state_of(kMemberNotServed), "held");
  set(kServes, "bc", 1, {{0, std::nullopt}, {20, 1}});
  EXPECT_EQ(state_of(kNeedlessOutage), "undecided");
  set(kServes, "bc", 1, {{0, 0}, {3, 1}, {10, 0}, {13, 1}});
  EXPECT_EQ(state_of(kNeedlessOutage), "violated");
  EXPECT_NE(state_of(kMemberNotServed), "violated");
  fault("impair", {{"b"}, {"c"}});
  EXPECT_EQ(state_of(kNeedlessOutage), "held");
}

TEST_F(InvariantsTest, AFaultThatEndsBeforeTheRecoveryIsDueProvesOnlyWhatItSaw) {
  fault("partition", {{"a"}, {"b", "c"}}, 0, 3);
  set(kServes, "abc", 1, {{0, 0}, {2, 1}});
  EXPECT_EQ(state_of(kMemberNotServed), "held");
  set(kServes, "abc", 1, {{0, 0}, {3.5, 1}});
  EXPECT_EQ(state_of(kMemberNotServed), "undecided");
  EXPECT_EQ(state_of(kNeedlessOutage), "undecided");
  EXPECT_EQ(state_of_outage(0, 2), "held");
  EXPECT_EQ(state_of_outage(0, 3.5), "undecided");
}

TEST_F(InvariantsTest, AVoterThatWasNotSeenMakesNoMajority) {
  fault("partition", {{"a"}, {"b", "c"}});
  set(kServes, "abc", 1, {{0, 0}, {31, 1}});
  EXPECT_EQ(state_of(kNeedlessOutage), "violated");
  system_.unobserved_voters = 1;
  EXPECT_EQ(state_of(kNeedlessOutage), "held");
  system_.unobserved_voters = 0;
  set("process.up", "c", 1, {{-5, std::nullopt}});
  EXPECT_EQ(state_of(kNeedlessOutage), "held");
}

TEST_F(InvariantsTest, TheClientsResultsOutrankTheSystemsOwnSignals) {
  fault("partition", {{"a"}, {"c"}});
  set(kServes, "abc", 1);
  EXPECT_EQ(state_of(kMemberNotServed), "held");
  traffic(ClientKind::kWrites, OperationKind::kWrite, "c");
  EXPECT_EQ(state_of(kMemberNotServed), "violated");
  EXPECT_EQ(state_of(kNeedlessOutage), "held");
}

TEST_F(InvariantsTest, ALeaderWhoseWritesHangMustBeReplacedWhateverItsStatusSays) {
  fault("disk-stall", {{"a"}});
  set(kServes, "abc", 1);
  set(kLeads, "a", 1);
  traffic(ClientKind::kWrites, OperationKind::kWrite, "abc", OperationOutcome::kUnknown, {0, 4});
  EXPECT_EQ(state_of(kNeedlessOutage), "held");
  traffic(ClientKind::kWrites, OperationKind::kWrite, "abc");
  EXPECT_EQ(cause_of(kNeedlessOutage), (Names{"leader", "node-fault", "fault", "hangs"}));
  traffic(ClientKind::kReads, OperationKind::kRead, "abc");
  EXPECT_EQ(evaluate().violations.size(), 1U) << "the reads failed with the writes";
}

TEST_F(InvariantsTest, EachKindOfOperationHasItsOwnAvailability) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kLeads, "a", 1);
  traffic(ClientKind::kWrites, OperationKind::kWrite, "c");
  traffic(ClientKind::kLocks, OperationKind::kRenew, "c");
  EXPECT_EQ(state_of(kMemberNotServed), "held");
  traffic(ClientKind::kLocks, OperationKind::kRenew, "c", OperationOutcome::kUnknown, {0, 60});
  EXPECT_EQ(cause_of(kMemberNotServed), (Names{"follower", "minority", "after-heal", "hangs", "renew"}));
  traffic(ClientKind::kLocks, OperationKind::kRenew, "abc", OperationOutcome::kFail);
  EXPECT_EQ(state_of(kNeedlessOutage), "held") << "a refusal is an answer";
  traffic(ClientKind::kLocks, OperationKind::kRenew, "abc");
  EXPECT_EQ(state_of(kNeedlessOutage), "violated");
  std::erase_if(operations_, [](const Operation& operation) {
    return operation.kind == OperationKind::kRenew && operation.start_mono_ns > ns(1) &&
           operation.start_mono_ns < ns(30);
  });
  EXPECT_NE(state_of(kNeedlessOutage), "violated") << "a client without a lock has nothing to renew";
}

TEST_F(InvariantsTest, AStoreThatRefusesAShareOfItsWritesMissesTheObjective) {
  fault("partition", {{"a"}, {"b", "c"}});
  for (const int one_in : {2, 3, 10, 30, 250}) {
    for (const double took : {0.005, 2.0}) {
      const std::string state = state_of_writes([=](double second, int number) {
        return second < 30 && number % one_in == 1 ? Answer(false, took) : Answer(true, 0.005);
      });
      EXPECT_EQ(state, one_in == 250 && took < 1 ? "held" : "violated") << one_in << " " << took;
    }
  }
}

TEST_F(InvariantsTest, AnOutageOfAllNodesRefutesThatEachServed) {
  Experiment experiment;
  experiment.invariants = {kMemberNotServed};
  ASSERT_EQ(state_of_outage(0, 0), "held");
  EXPECT_EQ(judge_run(record(), experiment, {}).verdict, RunVerdict::kPassed);
  ASSERT_EQ(state_of_outage(0, 20), "violated");
  EXPECT_EQ(judge_run(record(), experiment, {}).verdict, RunVerdict::kFailed);
}

// 5 s for an election, without 3 s of polling delay, and a timeout of 2 s.
TEST_F(InvariantsTest, ClientsGetNoPollingDelayAndTheirLastFailureCounts) {
  fault("kill", {{"a"}});
  set("process.up", "a", 1, {{2, 0}, {31, 1}});
  EXPECT_EQ(state_of_outage(0, 3.9), "held");
  EXPECT_EQ(state_of_outage(0, 3.9, 2), "held");
  EXPECT_EQ(state_of_outage(0, 4.9), "violated");
  EXPECT_EQ(state_of_outage(0, 4.1, 2), "violated");
  EXPECT_NEAR(to_seconds(evaluate().find(kNeedlessOutage)->lasted), 6, 0.01);
}

TEST_F(InvariantsTest, AHangNeverHoldsWhereQuickErrorsDoNot) {
  fault("partition", {{"a"}, {"b", "c"}});
  for (const double from : {0, 10, 24, 27, 33}) {
    for (const double length : {1, 3, 5, 9}) {
      if (state_of_outage(from, from + length) == "held") continue;
      EXPECT_NE(state_of_outage(from, from + length, 2), "held") << from << " " << length;
    }
  }
}

TEST_F(InvariantsTest, EachChangeOfTheFaultsExplainsOneOutage) {
  fault("partition", {{"a"}, {"b", "c"}}, 0, 15);
  fault("partition", {{"a"}, {"b", "c"}}, 15, 30);
  const auto state_with_second_at = [&](double from) {
    return state_of_writes(
        [=](double second, int) { return Answer(second > 2 && (second < from || second > from + 2), 0.005); });
  };
  EXPECT_EQ(state_with_second_at(15), "violated") << "the same fault went on";
  EXPECT_EQ(state_with_second_at(34), "held") << "the member returned late";
  EXPECT_EQ(state_with_second_at(47), "held") << "the clients stopped soon after that";
}

TEST_F(InvariantsTest, ASlowStoreDoesNotMissTheObjectiveButNeedsEnoughWrites) {
  fault("partition", {{"a"}, {"b", "c"}});
  EXPECT_EQ(state_of_writes([](double, int) { return Answer(true, 0.8); }), "held");
  EXPECT_EQ(state_of_writes([](double, int) { return Answer(true, 1.9); }), "undecided");
}

TEST_F(InvariantsTest, WhatNoClientWithAQuorumSawDoesNotHold) {
  fault("partition", {{"a"}, {"b", "c"}});
  EXPECT_EQ(state_of_outage(27, 30), "undecided") << "only the heal ended it";
  ASSERT_EQ(state_of_outage(0, 0), "held");
  std::erase_if(operations_, [](const Operation& write) { return write.node == "b" && write.start_mono_ns > ns(20); });
  EXPECT_EQ(state_of(kMemberNotServed), "undecided");
  fault("partition", {{"b"}, {"c"}});
  EXPECT_EQ(state_of_outage(0, 0), "undecided");
}

TEST_F(InvariantsTest, LatencyIsComparedWithTheBaseline) {
  fault("impair", {{"a"}, {"b", "c"}});
  set(kLeads, "a", 1);
  const auto state_with = [&](const std::string& slow, int from, int until) {
    traffic(ClientKind::kWrites, OperationKind::kWrite, slow, OperationOutcome::kOk, {from, until});
    return state_of(kSlowService);
  };
  EXPECT_EQ(state_with("a", 0, 30), "held");
  EXPECT_EQ(state_with("abc", 0, 4), "held");
  EXPECT_EQ(state_with("abc", -5, 30), "held");
  EXPECT_EQ(state_with("abc", 0, 30), "violated");
  EXPECT_EQ(cause_of(kSlowService), (Names{"leader", "minority", "fault", "slow"}));
  faults_.clear();
  fault("impair", {{"a"}, {"c"}});
  EXPECT_EQ(state_with("c", 0, 30), "undecided") << "its own link to the leader was slow";
  EXPECT_EQ(state_with("c", 0, 60), "violated");
}

TEST_F(InvariantsTest, ALeaderWithAMajorityKeepsItsLeadAndItsTerm) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kLeads, "a", 1);
  set("coordinator.term", "c", 2, {{5, 9}});
  EXPECT_EQ(state_of(kNeedlessElection), "held");
  set("coordinator.term", "a", 2, {{31, 10}});
  EXPECT_EQ(state_of(kNeedlessElection), "violated");
  set(kLeads, "a", 1, {{12, 0}});
  set(kLeads, "b", 0, {{13, 1}});
  EXPECT_EQ(state_of(kNeedlessElection), "violated");
  fault("pause", {{"b"}}, 8, 11);
  EXPECT_EQ(state_of(kNeedlessElection), "held");
}

TEST_F(InvariantsTest, ALeaderThatDoesNotAnswerForAWhileHidesNoElection) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kLeads, "a", 1, {{32, std::nullopt}, {42, 0}});
  set(kLeads, "b", 0, {{43, 1}});
  EXPECT_EQ(state_of(kNeedlessElection), "violated");
  set(kLeads, "a", 1, {{32, std::nullopt}, {42, 1}});
  set(kLeads, "b", 0);
  EXPECT_EQ(state_of(kNeedlessElection), "undecided");
  set("coordinator.term", "a", 2, {{32, std::nullopt}, {42, 2}});
  EXPECT_EQ(state_of(kNeedlessElection), "held");
  set("coordinator.term", "a", 2, {{32, std::nullopt}, {42, 3}});
  EXPECT_EQ(state_of(kNeedlessElection), "violated");
  fault("pause", {{"a"}}, 32, 33);
  EXPECT_EQ(state_of(kNeedlessElection), "held");
}

TEST_F(InvariantsTest, TwoLeadersNeedObservationsThatCertainlyOverlap) {
  set(kLeads, "a", 1, {{12, 0}});
  set(kLeads, "b", 0, {{11, 1}});
  EXPECT_EQ(state_of(kTwoLeaders), "violated");
  uncertainty_ = from_seconds(1);
  EXPECT_EQ(state_of(kTwoLeaders), "undecided");
  uncertainty_ = {};
  series_["coordinator.leadsa"].segments[0].took = from_seconds(1);
  EXPECT_EQ(state_of(kTwoLeaders), "undecided") << "its last reply may be older than the election";
  set(kLeads, "b", 0, {{5, 1}, {5.1, 0}});
  EXPECT_EQ(state_of(kTwoLeaders), "violated") << "one reply amid those of the other is enough";
}

TEST_F(InvariantsTest, AnOutageOfAllNodesNeedsObservationsThatCertainlyOverlap) {
  set(kServes, "a", 1, {{5, 0}, {12, 1}});
  set(kServes, "b", 1, {{10, 0}, {20, 1}});
  EXPECT_EQ(state_of(kNoService), "violated");
  series_["coordinator.servesa"].segments[1].took = from_seconds(3);
  EXPECT_EQ(state_of(kNoService), "undecided");
}

TEST_F(InvariantsTest, ALeadersCrashJustifiesAnElection) {
  set(kLeads, "a", 1, {{12, 0}});
  set(kLeads, "b", 0, {{13, 1}});
  set("process.up", "a", 1, {{12.2, 0}});
  EXPECT_EQ(state_of(kNeedlessElection), "held");
  set("process.up", "a", 1, {{20, 0}});
  EXPECT_EQ(state_of(kNeedlessElection), "violated");
}

TEST_F(InvariantsTest, ACrashedServerIsNoPartOfAMajority) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kServes, "abc", 1, {{1, 0}, {30, 1}});
  EXPECT_EQ(state_of(kNeedlessOutage), "violated");
  set("process.up", "b", 1, {{1, 0}, {30, 1}});
  EXPECT_NE(state_of(kNeedlessOutage), "violated");
  set("process.up", "b", 1, {{1, 0}, {2, 1}});
  EXPECT_EQ(state_of(kNeedlessOutage), "violated") << "it excuses nothing once it is back";
}

TEST_F(InvariantsTest, OnlyAMissedDeadlineRestsOnAnAssumption) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kServes, "abc", 1, {{1, 0}});
  set("write.lost", "a", 3);
  settings_["s"].bounds["reregister_max"]["retry_ms"] = SettingOrigin::kUser;
  EXPECT_EQ(state_of(kNotRecovered), "violated");
  settings_["s"].bounds["reregister_max"]["retry_ms"] = SettingOrigin::kAssumed;
  EXPECT_EQ(state_of(kNotRecovered), "assumed");
  EXPECT_EQ(state_of(kWritesLost), "violated");
  settings_["s"].maxima["reregister_max"] = 20;
  EXPECT_EQ(state_of(kNotRecovered), "violated");
}

TEST_F(InvariantsTest, AnAssumptionExcusesAnOutageUpToItsPlausibleMaximum) {
  fault("partition", {{"c"}, {"a", "b"}});
  settings_["s"].bounds["election_max"]["lease_ms"] = SettingOrigin::kAssumed;
  settings_["s"].maxima["election_max"] = 10;
  for (const auto& [until, state] : {std::pair{5.0, "held"}, {10.0, "assumed"}, {15.0, "violated"}}) {
    set(kServes, "abc", 1, {{1, 0}, {until, 1}});
    EXPECT_EQ(state_of(kNeedlessOutage), state) << until;
  }
}

TEST_F(InvariantsTest, DamageNeedsTheTimeToRejoinToHavePassed) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kServes, "abc", 1);
  EXPECT_EQ(state_of(kNotRecovered), "held");
  set(kServes, "c", 1, {{1, 0}});
  EXPECT_EQ(state_of(kNotRecovered), "violated");
  fault("partition", {{"c"}, {"a", "b"}}, 30, 95);
  EXPECT_EQ(state_of(kNotRecovered), "undecided");
}

TEST_F(InvariantsTest, AMemberThatNeverCatchesUpHasNotRecovered) {
  fault("partition", {{"c"}, {"a", "b"}});
  set(kServes, "abc", 1);
  set("write.lost", "abc", 0);
  set("write.read_back", "abc", 0, {{50, 1}});
  EXPECT_EQ(state_of(kNotRecovered), "held");
  EXPECT_EQ(state_of(kWritesLost), "held");
  set("write.read_back", "c", 0);
  EXPECT_EQ(state_of(kNotRecovered), "violated");
  EXPECT_EQ(state_of(kWritesLost), "undecided");
}

TEST_F(InvariantsTest, AStalledDiskExcusesNoExit) {
  set("process.up", "abc", 1);
  set("process.restarts", "a", 0, {{10, 1}});
  fault("disk-stall", {{"a"}}, 8, 12);
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, AnExitIsACrashUnlessAFaultOrTheDesignExplainsIt) {
  set("process.up", "abc", 1);
  EXPECT_EQ(state_of(kProcessCrashed), "held");
  set("process.restarts", "a", 0, {{40, 1}});
  fault("pause", {{"a"}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
  fault("kill", {{"a"}});
  EXPECT_EQ(state_of(kProcessCrashed), "held");
  set("process.up", "b", 1, {{5, std::nullopt}});
  EXPECT_EQ(state_of(kProcessCrashed), "undecided");
  set("process.up", "b", 1, {{5, 0}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
  system_.promises.exits_by_design = true;
  EXPECT_EQ(state_of(kProcessCrashed), "undecided");
}

TEST_F(InvariantsTest, AKillExcusesExitsOnlyUntilTheServerServesAgain) {
  fault("kill", {{"a"}});
  set(kServes, "a", 1, {{0, 0}, {38, 1}});
  set("process.up", "a", 1, {{0, 0}, {31, 1}});
  set("process.restarts", "a", 0, {{31, 1}, {36, 2}});
  EXPECT_EQ(state_of(kProcessCrashed), "held") << "it restarted a part of itself to rejoin";
  set("process.restarts", "a", 0, {{31, 1}, {36, 2}, {40, 3}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
  set("process.restarts", "a", 0, {{31, 1}});
  for (const double crash : {35, 40, 90}) {
    set("process.up", "a", 1, {{0, 0}, {31, 1}, {crash, 0}});
    EXPECT_EQ(state_of(kProcessCrashed), "violated") << crash;
  }
}

TEST_F(InvariantsTest, AServerThatNeverServesAgainIsExcusedUntilItShouldHaveRejoined) {
  fault("kill", {{"a"}});
  set(kServes, "a", 1, {{0, 0}});
  set("process.up", "a", 1, {{0, 0}, {60, std::nullopt}, {62, 0}, {70, 1}});
  set("process.restarts", "a", 0, {{70, 1}});
  EXPECT_EQ(state_of(kProcessCrashed), "held") << "a slow start is no exit";
  set("process.up", "a", 1, {{0, 0}, {31, 1}});
  set("process.restarts", "a", 0, {{31, 1}, {55, 2}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
  fault("kill", {{"b", "c"}}, 0, 60);
  EXPECT_EQ(state_of(kProcessCrashed), "held") << "it had no peers to join";
}

TEST_F(InvariantsTest, ANewProcessThatExitsHasCrashedAlthoughItNeverServed) {
  fault("kill", {{"a"}});
  fault("partition", {{"a"}, {"b", "c"}}, 30, 60);
  set(kServes, "a", 1, {{0, 0}, {62, 1}});
  set("process.up", "a", 1, {{0, 0}, {33, 1}, {34, std::nullopt}, {61, 1}});
  EXPECT_EQ(state_of(kProcessCrashed), "held");
  set("process.up", "a", 1, {{0, 0}, {33, 1}, {34, std::nullopt}, {36, 0}, {61, 1}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, TheAnswersOfALongDeadProcessDoNotProlongTheExcuse) {
  fault("kill", {{"a"}});
  set("process.up", "a", 1, {{0, 0}, {30.3, 1}, {32, 0}, {32.5, 1}});
  series_.begin()->second.stale_after = std::chrono::seconds(4);
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, AServerThatWasStartedAgainMustComeBack) {
  fault("kill", {{"a"}});
  for (const Values& values : {Values{{0, 0}}, Values{{0, 0}, {30.2, 1}, {30.6, 0}}}) {
    set("process.up", "a", 1, values);
    processes_.clear();
    EXPECT_EQ(state_of(kProcessCrashed), "undecided") << "nothing started it";
    processes_.push_back({.node = "a", .step = "start", .target = "", .done_mono_ns = ns(30), .heals = true});
    EXPECT_EQ(state_of(kProcessCrashed), "violated");
    processes_.back().done_mono_ns = ns(90);
    EXPECT_EQ(state_of(kProcessCrashed), "doubted");
    processes_.push_back({.node = "a", .step = "kill", .target = "cgroup", .done_mono_ns = ns(91)});
    EXPECT_EQ(state_of(kProcessCrashed), "undecided");
  }
}

TEST_F(InvariantsTest, AServerMustComeBackWithinThePlausibleMaximumOfAnAssumedStart) {
  fault("kill", {{"a"}});
  set("process.up", "a", 1, {{0, 0}});
  processes_.push_back({.node = "a", .step = "start", .target = "", .done_mono_ns = ns(30), .heals = true});
  settings_["s"].bounds["start_max"]["start_ms"] = SettingOrigin::kAssumed;
  settings_["s"].maxima["start_max"] = 65;
  EXPECT_EQ(state_of(kProcessCrashed), "assumed");
  settings_["s"].maxima["start_max"] = 55;
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, AFaultExcusesOnlyItsOwnSystemAndNothingBeforeIt) {
  fault("kill", {{"a"}}, 10, 30);
  set("process.up", "a", 1, {{5, 0}, {31, 1}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
  set("process.up", "a", 1, {{10, 0}, {31, 1}});
  steps_.back().system = "s";
  EXPECT_EQ(state_of(kProcessCrashed), "held");
  steps_.back().system = "another";
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, AQuickRestartIsExcusedOnceAlthoughItIsSeenLate) {
  fault("restart", {{"a"}}, 0, 0);
  set("process.up", "a", 1);
  set("process.restarts", "a", 0, {{5, 1}});
  EXPECT_EQ(state_of(kProcessCrashed), "held");
  set("process.restarts", "a", 0, {{5, 1}, {10, 2}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, AServerThatStartsLateCanStillCrash) {
  set("process.up", "a", 0, {{5, 1}});
  set("process.restarts", "a", 0, {{5, 1}});
  EXPECT_EQ(state_of(kProcessCrashed), "held");
  set("process.up", "a", 0, {{5, 1}, {50, 0}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
}

TEST_F(InvariantsTest, AFaultDoesNotExcuseAFlappingMemberForEver) {
  fault("partition", {{"a"}, {"b", "c"}});
  set("member.unreachable", "a", 0, {{5, 1}, {32, 0}, {36, 1}, {42, 0}});
  EXPECT_EQ(state_of(kHealthyNodeUnreachable), "held");
  set("member.unreachable", "a", 0, {{5, 1}, {32, 0}, {36, 1}, {42, 0}, {48, 1}});
  EXPECT_EQ(state_of(kHealthyNodeUnreachable), "violated");
}

TEST_F(InvariantsTest, AHistoryHoldsOnlyIfItsClientsWorkedToTheEnd) {
  system_.promises.consistency = Consistency::kLinearizable;
  for (int second = 0; second < 4; ++second) {
    operations_.push_back({.system = "s",
                           .node = "a",
                           .kind = second == 0 ? OperationKind::kWrite : OperationKind::kRead,
                           .value = "x",
                           .outcome = OperationOutcome::kOk,
                           .start_mono_ns = ns(second),
                           .end_mono_ns = ns(second + 0.5),
                           .client = ClientKind::kRegisters});
  }
  set("write.lost", "a", 0);
  EXPECT_EQ(state_of(kNotLinearizable), "held");
  series_.begin()->second.segments[0].value.reset();
  EXPECT_EQ(state_of(kNotLinearizable), "undecided");
}

TEST_F(InvariantsTest, JudgesTheStateThatOutlivesAFault) {
  const auto record = [&](ClientKind client, OperationKind kind) -> Operation& {
    const auto second = static_cast<double>(operations_.size());
    return operations_.emplace_back(Operation{.system = "s",
                                              .node = "a",
                                              .kind = kind,
                                              .value = "x",
                                              .outcome = OperationOutcome::kOk,
                                              .start_mono_ns = ns(second),
                                              .end_mono_ns = ns(second + 0.5),
                                              .client = client});
  };
  set("write.lost", "a", 0);
  for (const OperationKind kind : {OperationKind::kRead, OperationKind::kReadLocal, OperationKind::kRead})
    record(ClientKind::kChanges, kind);
  EXPECT_EQ(state_of(kReplicasDiffer), "held");
  set("write.read_back", "a", 0);
  EXPECT_EQ(state_of(kReplicasDiffer), "undecided");
  operations_[1].value.reset();
  EXPECT_EQ(state_of(kReplicasDiffer), "violated");

  record(ClientKind::kLeases, OperationKind::kLock).lease_ns = ns(3) - ns(0);
  EXPECT_EQ(state_of(kLeaseBroken), "undecided");
  record(ClientKind::kLeases, OperationKind::kRenew).outcome = OperationOutcome::kFail;
  EXPECT_EQ(state_of(kLeaseBroken), "violated");
}

TEST_F(InvariantsTest, EveryWatchMustReachTheLastRevisions) {
  set("write.lost", "ab", 0);
  // Both nodes write once a second for 30 s. The watch of b, and its server, work until these seconds.
  const auto state_with = [&](int watches_until, int serves_until) {
    operations_.clear();
    for (const std::string node : {"a", "b"}) {
      for (int second = 0; second < 30; ++second) {
        const int revision = 2 * second + (node == "a" ? 1 : 2);
        const bool is_served = node == "a" || second < serves_until;
        Operation operation{.system = "s",
                            .node = node,
                            .value = std::to_string(revision),
                            .outcome = is_served ? OperationOutcome::kOk : OperationOutcome::kUnknown,
                            .start_mono_ns = ns(second),
                            .end_mono_ns = ns(second + 0.1),
                            .client = ClientKind::kRegisters,
                            .revision = revision};
        operations_.push_back(operation);
        operation.kind = OperationKind::kEvent;
        operation.client = ClientKind::kWatches;
        if (node == "a" || second < watches_until) operations_.push_back(operation);
      }
    }
    return state_of(kWatchOrder);
  };
  EXPECT_EQ(state_with(30, 30), "held");
  EXPECT_EQ(state_with(28, 30), "held") << "the last events were under way";
  EXPECT_EQ(state_with(10, 30), "violated");
  EXPECT_EQ(state_with(0, 30), "violated");
  EXPECT_EQ(state_with(10, 12), "undecided");
}

TEST_F(InvariantsTest, AWeaknessIsDocumentedOnlyForItsVersions) {
  set("write.lost", "a", 3);
  system_.documented = {{.invariant = kWritesLost, .reason = "w=1"}};
  system_.documented[0].versions.ranges = {{.from = {}, .until = {5}}};
  EXPECT_EQ(state_of(kWritesLost), "documented");
  system_.documented[0].versions.ranges[0].until = {4};
  EXPECT_EQ(state_of(kWritesLost), "violated");
}

TEST_F(InvariantsTest, OnlyTheWritesOfAnIsolatedLeaderMayBeLost) {
  fault("partition", {{"a"}, {"b", "c"}});
  set(kLeads, "a", 1, {{35, 0}});
  EXPECT_EQ(state_after_losing("a", 10), "violated") << "no node replaced it";
  set(kLeads, "b", 0, {{4, 1}});
  EXPECT_EQ(state_after_losing("b", -1), "documented");
  EXPECT_EQ(state_after_losing("b", -3), "violated") << "it should have been replicated";
  EXPECT_EQ(state_after_losing("b", 10), "violated") << "the new leader accepted it";
  EXPECT_EQ(state_after_losing("a", 37), "violated") << "it had stepped down";
  EXPECT_EQ(state_after_losing("a", 33), "documented");
  set("write.lost", "a", 2);
  EXPECT_EQ(state_of(kWritesLost), "violated") << "the history lacks the second write";
  lose("b", 10);
  EXPECT_EQ(state_of(kWritesLost), "violated");
  faults_[0].is_partial = true;
  EXPECT_EQ(state_of(kWritesLost), "documented");
  system_.documented[0].max_writes = 1;
  EXPECT_EQ(state_of(kWritesLost), "violated");
}

TEST_F(InvariantsTest, TheClientsCountsDoNotVouchForAChangeThatWasNotReadBack) {
  set("write.lost", "a", 0);
  operations_.push_back({.system = "s", .outcome = OperationOutcome::kOk});
  EXPECT_EQ(state_of(kWritesLost), "held");
  operations_[0].client = ClientKind::kChanges;
  EXPECT_EQ(state_of(kWritesLost), "undecided");
}

TEST_F(InvariantsTest, OfTwoReachableLeadersOnlyTheOldOneMayLoseWrites) {
  fault("partition", {{"a"}, {"b", "c"}});
  faults_.back().is_partial = true;
  set(kLeads, "a", 1, {{35, 0}});
  set(kLeads, "b", 0, {{4, 1}});
  EXPECT_EQ(state_after_losing("b", 10), "documented");
  set(kLeads, "a", 1);
  set(kLeads, "b", 0, {{4, 1}, {35, 0}});
  EXPECT_EQ(state_after_losing("b", 10), "violated") << "the old leader prevailed";
  faults_.back().is_partial = false;
  EXPECT_EQ(state_after_losing("b", 33), "violated") << "after the heal, clients reach both";
}

TEST_F(InvariantsTest, APowerFailureOfAllNodesIsNoIsolationOfTheLeader) {
  set(kLeads, "a", 1, {{0, std::nullopt}, {31, 0}});
  set(kLeads, "b", 0, {{33, 1}});
  fault("zone-down", {{"a"}});
  EXPECT_EQ(state_after_losing("b", -1), "documented");
  EXPECT_EQ(state_after_losing("b", 10), "violated");
  fault("zone-down", {{"b", "c"}});
  EXPECT_EQ(state_after_losing("b", -1), "violated");
}

TEST_F(InvariantsTest, AStaleReadMustReturnAnEarlierValue) {
  system_.promises.consistency = Consistency::kLinearizable;
  system_.documented = {{.invariant = kNotLinearizable, .reason = "local", .when = DocumentedWhen::kStaleRead}};
  set("write.lost", "a", 0);
  for (int second = 0; second < 6; ++second) {
    operations_.push_back({.system = "s",
                           .node = "a",
                           .kind = second == 2 ? OperationKind::kRead : OperationKind::kWrite,
                           .value = std::to_string(second),
                           .outcome = OperationOutcome::kOk,
                           .start_mono_ns = ns(second),
                           .end_mono_ns = ns(second + 0.5),
                           .client = ClientKind::kRegisters});
  }
  operations_[2].value = "0";
  EXPECT_EQ(state_of(kNotLinearizable), "documented");
  for (const char* value : {"3", "never written"}) {
    operations_[2].value = value;
    EXPECT_EQ(state_of(kNotLinearizable), "violated") << value;
  }
}

TEST_F(InvariantsTest, ADocumentedLossIsNotCalledUndecided) {
  system_.documented = {{.invariant = kWritesLost, .reason = "w=1"}};
  Experiment experiment;
  experiment.clients.resize(2);  // the second decides nothing
  const auto title = [&] { return judge_run(record(), experiment, {}).records.at(0).title; };
  EXPECT_EQ(title(), type_of(kWritesLost).holds);
  set("write.lost", "a", 265);
  EXPECT_THAT(title(), testing::EndsWith("documented"));
}

TEST_F(InvariantsTest, ABridgeExplainsOnlyTheOutageOfTheNodeBehindIt) {
  system_.documented = {{.invariant = kMemberNotServed, .reason = "forwards", .when = DocumentedWhen::kCutFromLeader}};
  fault("partition", {{"a"}, {"c"}});
  set(kLeads, "a", 1);
  traffic(ClientKind::kWrites, OperationKind::kWrite, "bc");
  EXPECT_EQ(state_of(kMemberNotServed), "violated");
  traffic(ClientKind::kWrites, OperationKind::kWrite, "c", OperationOutcome::kUnknown, {0, 60});
  EXPECT_EQ(state_of(kMemberNotServed), "violated") << "it outlasted the time to rejoin";
  traffic(ClientKind::kWrites, OperationKind::kWrite, "c");
  EXPECT_EQ(state_of(kMemberNotServed), "documented");
  system_.documented[0].max_time = from_seconds(20);
  EXPECT_EQ(state_of(kMemberNotServed), "violated");
}

TEST_F(InvariantsTest, TheExitOfAnyPodOfANodeIsACrashUnlessAFaultEvictedIt) {
  set("process.up", "a", 1, {{35, 0}, {40, 1}});
  set("process.up", "b", 1);
  series_["process.upa"].labels["pod"] = "s-0";
  series_["process.upb"].labels = {{"system", "s"}, {"node", "a"}, {"pod", "s-1"}};
  fault("partition", {{"a"}, {"b", "c"}});
  EXPECT_EQ(state_of(kProcessCrashed), "violated");
  events_ = {finding_event(ns(39), {FindingCode::kMemberReplaced, "replaced", "a"})};
  EXPECT_EQ(state_of(kProcessCrashed), "doubted") << "that may have been its neighbour";
  series_.erase("process.upb");
  EXPECT_EQ(state_of(kProcessCrashed), "undecided");
  set("process.restarts", "a", 0, {{40, 1}, {60, 2}});
  series_["process.restartsa"].labels["pod"] = "s-0";
  EXPECT_EQ(state_of(kProcessCrashed), "violated") << "the replacement crashed";
  series_.erase("process.restartsa");
  faults_.clear();
  EXPECT_EQ(state_of(kProcessCrashed), "doubted") << "someone deleted it";
}

}  // namespace
}  // namespace zq
