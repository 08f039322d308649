// Searches on a simulated cluster, whose defects are functions of a trial.
#include "controller/explore/search.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "controller/explore/capacity.h"
#include "controller/explore/draft.h"
#include "controller/explore/ladder.h"
#include "controller/explore/space.h"
#include "controller/explore/summary.h"
#include "controller/plan/evaluate.h"
#include "controller/run/offline_plan.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"
#include "controller/verify/path_measure.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/refusal.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/app_verdict.h"
#include "tests/support/refusal.h"
#include "tests/unit/results/compare/recorded_series.h"

namespace zq::explore {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::IsEmpty;

class SimulatedLab : public Lab {
 public:
  explicit SimulatedLab(const std::string& name = "zookeeper-5")
      : cluster(load_built_in_cluster(name).value()), subject(choose_subject(cluster, "").value()) {
    const std::map<std::string, double> of_system{{"election_max", 5}, {"reregister_max", 11}};
    EXPECT_TRUE(take_survey(subject, subject.is_services() ? decltype(of_system){{"recover_max", 10}} : of_system, {}));
  }

  Status run(const TrialKey& key, const std::string& file, bool /*brisk*/) override {
    if (all.size() == stops_after) return fail(ErrorCode::kCancelled, "stopped");
    TrialRecord record{.run = std::ssize(all), .key = key, .took = 10s};
    const bool is_control = key.purpose == Purpose::kControl;
    EXPECT_EQ(file.find("[[phase.fault]]") == std::string::npos, is_control);
    if (key.purpose == Purpose::kRung) {
      EXPECT_TRUE(parse_experiment(file, "rung")) << file;
      record.met = serves(std::stod(key.trial.substr(key.trial.find('/') + 1)));
    } else if (is_unusable) {
      record.unusable = "invalid";
    } else if (breaks(is_control ? Trial() : parse_trial(subject, key.trial).value())) {
      record.violations["defect"] = {code, "It broke"};
    }
    observe(record);
    all.push_back(record);
    return {};
  }
  Status run_at(const RateTest& test, const TrialKey& key, const std::string& file) override {
    const Experiment experiment = parse_experiment(file, "rung").value();
    EXPECT_TRUE(plan_for_any_leader(experiment, cluster, subject.bounds)) << file;
    TrialRecord record{.run = std::ssize(all), .key = key};
    const std::vector<Fault>& faults = experiment.phases.at(1).faults;
    record.met = sustains(test.rate, faults.empty() ? "" : experiment.title.substr(experiment.title.size() - 1));
    record.was_starved = !record.met.has_value();
    all.push_back(record);
    return {};
  }
  Status check(const std::string& file) const override {
    if (!cluster.limits.quorum_loss.has_value() && !cluster.limits.max_fault_length) return {};
    ZQ_TRY(const Experiment experiment, parse_experiment(file, "trial"));
    return plan_for_any_leader(experiment, cluster, subject.bounds).transform([](const auto&) {});
  }
  std::span<const TrialRecord> records() const override { return all; }
  MonoTime now() const override { return MonoTime{} + std::ssize(all) * 10s; }

  std::vector<Discovery> explore(SearchOptions options = {}) {
    if (options.time == 0s) options.time = 40min;
    EXPECT_TRUE(search(subject, options, *this));
    return findings_of(all);
  }
  std::multiset<std::string> trials(Purpose purpose) const {
    std::multiset<std::string> names;
    for (const TrialRecord& trial : all) {
      if (trial.key.purpose == purpose) names.insert(trial.key.trial);
    }
    return names;
  }

  Cluster cluster;
  Subject subject;
  std::vector<TrialRecord> all;
  Invariant code = Invariant::kNeedlessOutage;
  std::function<bool(const Trial&)> breaks = [](const Trial&) { return false; };
  std::function<std::optional<bool>(double)> serves;
  std::function<std::optional<bool>(double rate, const std::string& lost_zone)> sustains;
  std::function<void(TrialRecord&)> observe = [](TrialRecord&) {};
  bool is_unusable = false;
  std::optional<std::size_t> stops_after;
};

bool has_shape(const Trial& trial, const char* shape) { return std::ranges::count(trial, shape, &Step::shape) > 0; }

TEST(Explore, EveryTrialIsAnExperimentThatCanBePlanned) {
  for (const char* name : {"etcd-3", "zookeeper-5", "swarm-t2", "etcd-1"}) {
    SimulatedLab lab(name);
    lab.subject.ports = {2379};
    const std::vector<Trial> order = search_order(lab.subject, 1);
    for (const Trial& trial : std::span(order).first(200)) {
      SCOPED_TRACE(name_of(trial));
      ASSERT_EQ(parse_trial(lab.subject, name_of(trial)).value(), trial);
      const auto experiment = parse_experiment(trial_file(lab.subject, trial, lab.code), "trial");
      ASSERT_TRUE(experiment) << experiment.error().message;
      const auto plan = check_against(*experiment, lab.cluster).and_then([&] {
        return plan_for_any_leader(*experiment, lab.cluster, lab.subject.bounds);
      });
      // The planner decides which node faults may meet, and the search skips the others.
      if (!plan && trial.size() > 1 && plan.error().refusal == RefusalCode::kFaultsConflict) continue;
      ASSERT_TRUE(plan) << plan.error().message;
      EXPECT_EQ(plan->plan.fault_end(), length_of(lab.subject, trial));
      const auto is_measured = [&](const PlannedPath& path) { return ever_impaired(plan->plan, path, kPathPort); };
      EXPECT_TRUE(needs_measuring(trial) || std::ranges::none_of(planned_paths(lab.cluster, plan->plan), is_measured));
    }
  }
}

TEST(Explore, AnOverlappingStepKeepsTheFaultsBeforeIt) {
  const SimulatedLab lab("etcd-3");
  const Trial trial = parse_trial(lab.subject, "follower/drop/2s+leader/stall/2s~leader/power/2s").value();
  const Experiment experiment = parse_experiment(trial_file(lab.subject, trial, lab.code), "trial").value();
  EXPECT_EQ(experiment.phases.at(1).faults.at(0).through, "");
  EXPECT_EQ(experiment.phases.at(2).faults.at(0).through, "step-3");
  EXPECT_TRUE(plan_for_any_leader(experiment, lab.cluster, lab.subject.bounds));
  EXPECT_EQ(name_of(smaller_than(lab.subject, trial).at(1)), "follower/drop/2s+leader/power/2s");
}

TEST(Explore, KeepsPowerStallsAndAllNodesToTestbeds) {
  SimulatedLab lab("etcd-3"), single("etcd-1");
  lab.cluster.testbed.reset();
  single.cluster.testbed.reset();
  const Subject real = choose_subject(lab.cluster, "").value();
  for (const char* name : {"leader/power/2s", "leader/stall/2s", "cluster/kill/2s"}) {
    EXPECT_TRUE(parse_trial(lab.subject, name)) << name;
    EXPECT_FALSE(parse_trial(real, name)) << name;
  }
  EXPECT_FALSE(choose_subject(single.cluster, ""));
}

TEST(Explore, TriesThePortsThatTheNodesUse) {
  const std::vector<ConnectionGroup> groups{
      {.node = "a", .owner = "sentinel", .port = 26379, .peer_node = "b", .sent = 1},
      {.node = "a", .owner = "idle", .port = 1, .peer_node = "b"},
      {.node = "a", .owner = "local", .port = 2, .peer_node = "a", .sent = 1},
      {.node = "a", .owner = std::string(kOwnPrograms), .port = 3, .peer_node = "b", .sent = 1}};
  EXPECT_THAT(busy_ports(groups), testing::ElementsAre(26379));
  SimulatedLab lab;
  lab.observe = [&](TrialRecord& record) { record.ports = busy_ports(groups); };
  lab.explore({.time = 2min});
  EXPECT_TRUE(lab.trials(Purpose::kSearch).contains("leader-tcp-26379/drop/election"));
}

// The triggers are those of `scripts/bench defects`.
TEST(Explore, ReachesTheTriggersOfKnownDefectsEarly) {
  SimulatedLab lab;
  lab.subject.traits.promises.log_entries = 5000;
  lab.observe = [](TrialRecord& record) { record.ports = {2380}; };
  lab.explore({.time = 15min});
  const auto number = [&](const std::string& name) {
    const auto first =
        std::ranges::find_if(lab.all, [&](const TrialRecord& record) { return record.key.trial == name; });
    EXPECT_TRUE(first != lab.all.end()) << name;
    return first - lab.all.begin() + 1;
  };
  EXPECT_LE(5 * number("leader/drop/election") + number("follower/drop/election") + number("bridge/drop/election") +
                2 * number("leader/flood/long") + number("follower/drop/brief+star-without-leader/drop/long"),
            165);
  EXPECT_LE(number("cluster/power/brief"), 12);
  EXPECT_LE(number("leader/stall/election"), 12);
}

TEST(Explore, TellsFindingsApartByCauseAndRanksThemByHarm) {
  std::vector<TrialRecord> records;
  const auto lose = [&](const std::string& trial, std::size_t writes, const std::string& documented) {
    const InvariantViolation lost{
        .code = Invariant::kWritesLost, .text = "", .documented = documented, .count = writes};
    records.push_back({.key = {Purpose::kSearch, trial}, .violations = {{symptom_of(lost, false), lost}}});
  };
  lose("leader/drop/2s", 900, "by design");
  lose("bridge/drop/2s", 1, "");
  lose("follower/pause/2s+leader/power/2s", 1, "");
  lose("cluster/power/2s", 50, "");
  const auto found = findings_of(records);
  ASSERT_EQ(found.size(), 3U);
  EXPECT_EQ(found[0].signature, "writes-lost-3");
  EXPECT_THAT(found[0].faults, testing::ElementsAre("power"));
  EXPECT_EQ(found[0].seen_in.size(), 2U);
  EXPECT_EQ(found[1].reproducer, "bridge/drop/2s");
  EXPECT_TRUE(found[2].is_known());
}

TEST(Explore, ConfirmsAKnownWeaknessOnlyOnRequest) {
  SimulatedLab lab;
  lab.breaks = [](const Trial& trial) { return has_shape(trial, "bridge"); };
  lab.observe = [](TrialRecord& record) {
    for (auto& [symptom, violation] : record.violations) violation.documented = "by design";
  };
  EXPECT_EQ(lab.explore({.time = 5min}).at(0).certainty, Certainty::kUnconfirmed);
  EXPECT_EQ(lab.explore({.until = lab.code}).at(0).certainty, Certainty::kConfirmed);
}

TEST(Explore, CanFollowUpOnlyOneCause) {
  SimulatedLab lab;
  lab.breaks = [](const Trial& trial) { return !trial.empty(); };
  lab.explore({.until = lab.code, .until_family = "power"});
  EXPECT_THAT(lab.trials(Purpose::kConfirm),
              testing::AllOf(testing::Not(IsEmpty()), testing::Each(HasSubstr("/power/"))));
}

TEST(Explore, ATrialDefinesOnlyTheSelectionsThatItNeeds) {
  const SimulatedLab lab;
  const auto selected = [&](const Step& step) {
    return names_of(parse_experiment(trial_file(lab.subject, {step}, lab.code), "trial").value().select);
  };
  EXPECT_THAT(selected({"successor", "kill", "brief"}), testing::ElementsAre("successor"));
  EXPECT_THAT(selected({"successor", "drop", "failover"}), testing::ElementsAre("lead", "successor"));
  EXPECT_THAT(selected({"follower", "loss", "brief"}), testing::ElementsAre("voters", "lead", "follower1"));
}

TEST(Explore, IsolatesOneLeaderAfterAnother) {
  SimulatedLab lab;
  const Trial trial = parse_trial(lab.subject, "leaders/drop/failover").value();
  const std::string file = trial_file(lab.subject, trial, lab.code);
  EXPECT_EQ(parse_experiment(file, "trial").value().select.size(), 25U);
  EXPECT_THAT(file, testing::HasSubstr(R"(between = ["lead25", "!lead25"])"));
  EXPECT_THAT(file, testing::HasSubstr("node=lead25}) == 0"));
  EXPECT_THAT(smaller_than(lab.subject, trial), testing::ElementsAre(Trial{{"leader", "drop", "failover"}}));
  for (const char* name : {"leaders/drop/long", "leaders/kill/failover", "leaders/drop/failover~leader/kill/brief"})
    EXPECT_FALSE(parse_trial(lab.subject, name)) << name;
  lab.explore({.time = 20min});
  EXPECT_TRUE(lab.trials(Purpose::kSearch).contains(name_of(trial)));
}

TEST(Explore, WritesOnlyIfItSaysSo) {
  Subject subject = SimulatedLab("etcd-3").subject;
  subject.traits.promises.log_entries = 100;
  for (const bool writes : {true, false}) {
    subject.traits.writes = writes;
    EXPECT_EQ(describe_writes(subject).empty(), !writes);
    EXPECT_EQ(experiment_file(subject, {}).find("[[client]]") != std::string::npos, writes);
    EXPECT_EQ(applies(subject, shapes_of(subject).front(), "flood"), writes);
  }
}

TEST(Explore, TheExamplesOfFindingsFitTheirClusters) {
  using std::filesystem::directory_iterator;
  for (const auto& folder : directory_iterator(data_dir() + "/examples/found")) {
    const SimulatedLab lab(folder.path().filename());
    for (const auto& file : directory_iterator(folder)) {
      const Experiment experiment = load_experiment(file.path()).value();
      const auto plan = check_against(experiment, lab.cluster).and_then([&] {
        return plan_for_any_leader(experiment, lab.cluster, {});
      });
      EXPECT_TRUE(plan) << plan.error().message;
    }
  }
}

TEST(Explore, ConfirmsAndShrinksToTheStepsAndTheLengthThatMatter) {
  SimulatedLab lab;
  lab.breaks = [&](const Trial& trial) {
    return trial.size() > 1 && trial[0] == Step{"follower", "drop", "brief"} && trial[1].shape.starts_with("star") &&
           length_of(lab.subject, {trial[1]}) >= 9s;
  };
  const auto found = lab.explore();
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].certainty, Certainty::kConfirmed);
  EXPECT_NEAR(found[0].confirmation->p(), 1.0 / 126, 1e-9) << "5 of 5 against 0 of 4";
  EXPECT_EQ(found[0].reproducer, "follower/drop/brief+star/drop/10s");
  const Summary summary = summarise(lab.subject, lab.all);
  EXPECT_THAT(summary.reproducer_file(found[0]),
              testing::AllOf(HasSubstr("10 of 10"), HasSubstr("invariant = \"needless-outage\"")));
  EXPECT_LE(lab.now(), MonoTime{} + 40min);
}

TEST(Explore, ConfirmsNeitherAnAccidentNorWhatAlsoHappensWithoutAFault) {
  SimulatedLab accident, unstable;
  accident.breaks = [&](const Trial&) { return accident.all.size() == 5; };
  EXPECT_EQ(accident.explore().at(0).certainty, Certainty::kNotReproduced);
  unstable.breaks = [](const Trial&) { return true; };
  const auto found = unstable.explore();
  EXPECT_EQ(found.at(0).certainty, Certainty::kWithoutFault);
  for (const Discovery& finding : found) EXPECT_GT(finding.certainty, Certainty::kConfirmed);
  EXPECT_THAT(unstable.trials(Purpose::kShrink), IsEmpty());
}

TEST(Explore, GoesBackIfASmallerTrialShowedItByLuck) {
  SimulatedLab lab;
  bool was_lucky = false;
  lab.breaks = [&](const Trial& trial) {
    return has_shape(trial, "bridge") && (length_of(lab.subject, trial) >= 8s || !std::exchange(was_lucky, true));
  };
  EXPECT_EQ(lab.explore({.until = lab.code}).at(0).reproducer, "bridge/drop/election");
  EXPECT_TRUE(was_lucky);
}

TEST(Explore, OneViolationOfSafetyIsProofAndIsNotRepeatedOnARealCluster) {
  SimulatedLab lab;
  lab.code = Invariant::kWritesLost;
  lab.breaks = [&](const Trial&) { return lab.all.size() == 3; };
  EXPECT_EQ(lab.explore({.may_damage = false}).at(0).certainty, Certainty::kProven);
  EXPECT_EQ(lab.trials(Purpose::kSearch).size() + 1, lab.all.size());
  const Rate rate = lab.explore().at(0).rate;
  EXPECT_EQ(std::pair(rate.shown, rate.usable), std::pair(1UL, 11UL));
}

TEST(Explore, ResumedSearchesAndShardsRepeatNoTrial) {
  SimulatedLab first, second;
  first.stops_after = 20;
  EXPECT_FALSE(search(first.subject, {.time = 1h, .shards = 2}, first));
  first.stops_after.reset();
  first.explore({.time = 5min, .shards = 2});
  second.explore({.time = 10min, .shard = 1, .shards = 2});
  auto names = first.trials(Purpose::kSearch);
  names.merge(second.trials(Purpose::kSearch));
  const std::vector<Trial> order = search_order(first.subject, 1);
  for (const Trial& trial : std::span(order).first(40)) EXPECT_EQ(names.count(name_of(trial)), 1U) << name_of(trial);
}

TEST(Explore, KeepsToItsLimitsEvenWhenItShrinks) {
  SimulatedLab lab;
  lab.cluster.limits.max_fault_length = 9s;
  lab.subject.allowed_kinds = {"reject"};
  lab.breaks = [](const Trial& trial) { return !trial.empty(); };
  EXPECT_EQ(lab.explore().at(0).certainty, Certainty::kConfirmed);
  for (const TrialRecord& record : lab.all) {
    const Trial trial = parse_trial(lab.subject, record.key.trial).value();
    EXPECT_LE(length_of(lab.subject, trial), 9s);
    for (const Step& step : trial) EXPECT_EQ(step.kind, "reject");
  }
  EXPECT_FALSE(search(lab.subject, {.time = 1h, .only = {{{"leader", "kill", "2s"}}}}, lab));
}

TEST(Explore, NoKindOfFaultMayCostAProtectedQuorum) {
  SimulatedLab lab;
  lab.cluster.limits.quorum_loss = false;
  for (const char* kind : {"drop", "reject", "flap", "delay", "loss", "rate", "gray"}) {
    EXPECT_FALSE(check_allowed(lab.subject, lab, {{"all", kind, "long"}})) << kind;
    const Trial mild{{"follower", kind, "long"}};
    const Status allowed = check_allowed(lab.subject, lab, mild);
    EXPECT_TRUE(allowed) << allowed.error().message;
  }
}

TEST(Explore, ACrashBeforeTheFaultHasNoReproducer) {
  TrialRecord record{.run = 1, .key = {Purpose::kSearch, "leader/drop/2s"}};
  record.violations["crash"] = {Invariant::kProcessCrashed, "It exited"};
  EXPECT_EQ(findings_of({&record, 1}).at(0).reproducer, "leader/drop/2s");
  record.crashed_before = true;
  EXPECT_EQ(findings_of({&record, 1}).at(0).reproducer, "");
}

TEST(Explore, UnusableTrialsCoverNothing) {
  SimulatedLab lab;
  lab.is_unusable = true;
  lab.explore({.time = 5min});
  EXPECT_EQ(lab.trials(Purpose::kSearch).count("leader/drop/election"), 2U);
  for (const CoverageCell& cell : summarise(lab.subject, lab.all).cells) EXPECT_EQ(cell.trials, 0U);
}

TEST(Explore, PassesWithoutAUsableFaultOnlyIfNoneWasRequested) {
  const SimulatedLab lab;
  const std::vector<std::string> control{"none"}, both{"none", "leader/drop/2s"};
  std::vector<TrialRecord> records{TrialRecord{.run = 1, .key = {Purpose::kControl, "none"}}};
  EXPECT_EQ(summarise(lab.subject, records).verdict(control), RunVerdict::kPassed);
  records.push_back({.run = 2, .key = {Purpose::kSearch, "leader/drop/2s"}, .unusable = "a fault is unproven"});
  EXPECT_EQ(summarise(lab.subject, records).verdict({}), RunVerdict::kInconclusive);
  EXPECT_EQ(summarise(lab.subject, records).verdict(both), RunVerdict::kInconclusive);
  records.back().unusable.clear();
  EXPECT_EQ(summarise(lab.subject, records).verdict(both), RunVerdict::kPassed);
  records.back().violations["crash"] = {Invariant::kProcessCrashed, "It exited"};
  EXPECT_EQ(summarise(lab.subject, records).verdict(both), RunVerdict::kFailed);
}

TEST(Explore, PrintsOnlyTheShapesThatWereTried) {
  const SimulatedLab lab;
  const TrialRecord record{.run = 1, .key = {Purpose::kSearch, "bridge/drop/2s"}};
  const std::string text = summarise(lab.subject, {&record, 1}).text("out", 80, false);
  EXPECT_THAT(text, HasSubstr("bridge"));
  EXPECT_THAT(text, testing::Not(HasSubstr("follower")));
  EXPECT_THAT(text, testing::Not(HasSubstr("pause")));
  EXPECT_THAT(summarise(lab.subject, {}).text("out", 80, false), testing::Not(HasSubstr("drop")));
}

using RecordedTrials = test::RecordedSeries;

TEST_F(RecordedTrials, ThatAreUndecidedAreNeitherCoverageNorMisses) {
  const SimulatedLab lab;
  const TrialKey searching{Purpose::kSearch, "leader/drop/2s"},
      confirming{Purpose::kConfirm, "leader/drop/2s", "defect"};
  RunId run = 0;
  for (const RunVerdict verdict : {RunVerdict::kPassed, RunVerdict::kInconclusive}) {
    std::vector<TrialRecord> trials;
    for (const TrialKey& key : {searching, confirming}) {
      record({.verdict = verdict, .labels = key.labels()});
      trials.push_back(read_trial(store(), ++run).value());
    }
    const std::size_t counted = verdict == RunVerdict::kPassed ? 1 : 0;
    EXPECT_EQ(summarise(lab.subject, trials).cells.front().trials, counted) << trials[0].unusable;
    EXPECT_EQ(rate_of(trials, confirming).usable, counted);
  }
}

Ladder climb_latency(SimulatedLab& lab) {
  Ladder ladder{dimensions().front()};
  EXPECT_TRUE(climb(lab.subject, {"zone:a", "zone:b"}, lab, ladder));
  return ladder;
}

TEST(Ladder, BisectsEveryChangeDespiteAWrongRunAndAnUndecidedPoint) {
  SimulatedLab lab;
  lab.serves = [&](double ms) -> std::optional<bool> {
    if (ms == 707) return std::nullopt;
    return !lab.all.empty() && (ms < 70 || (ms > 200 && ms < 710));
  };
  const auto changes = climb_latency(lab).changes();
  ASSERT_EQ(changes.size(), 3U);
  for (std::size_t i = 0; const double limit : {70, 200, 710}) {
    const auto& [from, to] = changes[i++];
    EXPECT_TRUE(from.value <= limit && limit <= to.value && to.value / from.value <= 1.1) << limit;
  }
  lab.stops_after = lab.all.size();
  EXPECT_EQ(climb_latency(lab).changes().size(), 3U) << "it needs no further run";
}

TEST(Ladder, UndecidedRunsAreNotService) {
  SimulatedLab lab;
  lab.serves = [](double) { return std::nullopt; };
  const Ladder ladder = climb_latency(lab);
  EXPECT_EQ(ladder.sentence(), "No run was decided");
  EXPECT_TRUE(ladder.json()["guide"][0]["serves"].is_null());
}

// Turns the shop's lab into one without a system.
void keep_only_services(SimulatedLab& lab) {
  lab.cluster.systems.clear();
  lab.cluster.externals.push_back({"balancer", {*IpPrefix::parse("10.66.9.9")}});
  lab.subject = choose_subject(lab.cluster, "").value();
  lab.code = Invariant::kServiceOutage;
  EXPECT_TRUE(take_survey(lab.subject, {{"recover_max", 12}}, {}));
  lab.subject.steady = {"min(shop.ok) == 1"};
}

TEST(ExploreServices, PlansEveryTrialAndConfirmsAFinding) {
  SimulatedLab lab("shop");
  EXPECT_TRUE(parse_experiment(trial_file(lab.subject, {}, lab.code), "trial").value().expects_outage);
  EXPECT_TRUE(choose_subject(lab.cluster, "shop").value().is_services());
  keep_only_services(lab);
  for (const Trial& trial : search_order(lab.subject, 1)) {
    const Experiment experiment = parse_experiment(trial_file(lab.subject, trial, lab.code), "trial").value();
    const bool is_blip = trial.front().kind == "blip";
    EXPECT_EQ(experiment.expects_outage, is_blip);
    EXPECT_EQ(experiment.steady.holds.back().text(), "min(shop.ok) == 1");
    const auto plan = plan_for_any_leader(experiment, lab.cluster, lab.subject.bounds);
    ASSERT_TRUE(plan) << plan.error().message;
    EXPECT_EQ(plan->plan.fault_end(), is_blip ? 5s : 57s);
    EXPECT_EQ(plan->plan.fault_end(), length_of(lab.subject, trial));
  }
  lab.breaks = [](const Trial& trial) { return has_shape(trial, "link-a-c"); };
  EXPECT_EQ(lab.explore().at(0).certainty, Certainty::kConfirmed);
}

TEST(ExploreServices, BeginsWithEachZoneFaultOnceAndAlternatesTheKinds) {
  SimulatedLab lab("gallery");
  const std::vector<Trial> order = search_order(lab.subject, 1);
  std::vector<std::string> first;
  for (const Trial& trial : std::span(order).first(4)) first.push_back(name_of(trial));
  EXPECT_THAT(first, testing::ElementsAre("zone-a/isolate/survive", "zone-b/lossy/survive", "zone-c/gray/survive",
                                          "link-a-b/link/survive"));
  for (std::size_t i = 1; i < order.size(); ++i) EXPECT_NE(order[i].front().kind, order[i - 1].front().kind) << i;
  EXPECT_FALSE(parse_trial(lab.subject, "zone-a/pause/survive"));
  EXPECT_FALSE(parse_trial(lab.subject, "zone-a/lossy/survive+zone-b/drop/long"));

  lab.code = Invariant::kServiceOutage;
  lab.breaks = [](const Trial& trial) { return !trial.empty() && name_of(trial) == "zone-b/lossy/survive"; };
  const Discovery finding = lab.explore({.time = 5min, .until = lab.code}).at(0);
  EXPECT_EQ(finding.certainty, Certainty::kConfirmed);
  const Summary summary = summarise(lab.subject, lab.all);
  EXPECT_THAT(summary.reproducer_file(finding), HasSubstr("15%"));
  EXPECT_THAT(summary.not_covered, testing::Contains(testing::StartsWith("31 of the 33 tests")));
}

TEST(ExploreServices, FindsALimit) {
  SimulatedLab lab("shop");
  keep_only_services(lab);
  lab.serves = [](double rtt) { return rtt < 300; };
  EXPECT_EQ(climb_latency(lab).changes().size(), 1U);
}

class SpareCapacity : public testing::Test {
 protected:
  CapacitySearch search(std::optional<double> most = {}) {
    CapacitySearch search = CapacitySearch::plan(lab_.cluster, "", most, false).value();
    ended_ = search.run(lab_.subject, lab_);
    return search;
  }

  SimulatedLab lab_{"gallery"};
  Status ended_;
};

TEST_F(SpareCapacity, IsFoundWithAllZonesAndWithoutEach) {
  const std::map<std::string, double> truth{{"", 75}, {"a", 50}, {"b", 21}, {"c", 75}};
  lab_.sustains = [&](double rate, const std::string& lost) { return rate <= truth.at(lost); };
  const CapacitySearch found = search();
  ASSERT_EQ(found.found.size(), truth.size());
  for (auto capacity = found.found.begin(); const auto& [lost, rate] : truth)
    EXPECT_THAT(capacity++->sustained().value(), testing::AllOf(testing::Le(rate), testing::Ge(rate / 1.06))) << lost;
  EXPECT_THAT(found.sentence(), testing::EndsWith(" without zone b, which is less than its rate of 30"));
  for (std::size_t i = 0; i < lab_.all.size(); ++i) {
    if (lab_.all[i].met != false) continue;
    EXPECT_TRUE(lab_.all.at(i + 1).key.is_plain_control()) << "a backlog must not fail the next rate";
  }
  const std::size_t runs = lab_.all.size();
  EXPECT_EQ(search().json(), found.json());
  EXPECT_EQ(lab_.all.size(), runs) << "it resumes";
}

TEST_F(SpareCapacity, IsOnlyALowerBoundAtTheMaximumOrTheCpu) {
  lab_.sustains = [](double rate, const std::string&) { return rate > 200 ? std::nullopt : std::optional(true); };
  EXPECT_EQ(search(100).sentence(),
            "gallery sustains at least 100 requests a second with all zones, and at least 100 without zone a");
  EXPECT_TRUE(std::ranges::all_of(lab_.all, [](const TrialRecord& record) { return record.met == true; }));
  EXPECT_THAT(search().text(200, false),
              testing::ContainsRegex("at least (19.|200) +this machine's CPU was the limit"));
}

TEST_F(SpareCapacity, IsNoneIfTheLossFailsAtEveryRate) {
  lab_.sustains = [](double rate, const std::string& lost) { return rate < 100 && lost != "b"; };
  EXPECT_THAT(search().sentence(), HasSubstr("no rate that was tried without zone b"));
}

TEST_F(SpareCapacity, EndsIfTheServiceStaysOverloaded) {
  lab_.sustains = [](double rate, const std::string&) { return rate < 50; };
  lab_.observe = [](TrialRecord& record) { record.damage = "it did not serve"; };
  EXPECT_EQ(search().sentence(), "gallery sustains 30 requests a second with all zones");
  EXPECT_THAT(ended_.error().message,
              testing::StartsWith("gallery has not recovered from 60 requests a second: it did not serve;"));
}

TEST_F(SpareCapacity, NeedsAMaximumAndTheLimitsOfARealCluster) {
  lab_.cluster.testbed.reset();
  EXPECT_THAT(CapacitySearch::plan(lab_.cluster, "", {}, false).error().message, HasSubstr("--max-rate"));
  EXPECT_TRUE(CapacitySearch::plan(lab_.cluster, "", 100, false));
  EXPECT_FALSE(CapacitySearch::plan(lab_.cluster, "web", 100, false));
  lab_.cluster.limits.max_zones_cut = 0;
  EXPECT_THAT(test::refusal_of(CapacitySearch::plan(lab_.cluster, "", 100, false)), test::exceeds("max_zones_cut"));
}

TEST_F(RecordedTrials, AreMetOnlyIfEveryServiceIs) {
  const std::map<VerdictKind, std::optional<bool>> cases{
      {VerdictKind::kConfirmed, true}, {VerdictKind::kRefuted, false}, {VerdictKind::kInconclusive, std::nullopt}};
  for (RunId run = 0; const auto& [second, met] : cases) {
    record({.labels = TrialKey{Purpose::kRung, "latency/10ms"}.labels()});
    std::vector<Check> verdicts(2);
    verdicts[0] = Check::of(CheckKind::kService, "shop", Question::kDuringFault);
    verdicts[0].verdict = VerdictKind::kConfirmed;
    verdicts[1] = Check::of(CheckKind::kService, "cart", Question::kDuringFault);
    verdicts[1].verdict = second;
    ASSERT_TRUE(store().put_verdicts(++run, verdicts));
    const TrialRecord trial = read_trial(store(), run).value();
    EXPECT_EQ(trial.met, met);
    EXPECT_EQ(trial.violations.contains("cart-service-outage:"), met == false);
  }
}

TEST_F(RecordedTrials, AreNotMetIfAWorkloadFailsBesideASoundService) {
  record({.labels = TrialKey{Purpose::kSearch, "zone-a/drop/long"}.labels()});
  std::vector<Check> verdicts(2);
  verdicts[0] = Check::of(CheckKind::kService, "cart", Question::kDuringFault);
  verdicts[0].verdict = VerdictKind::kConfirmed;
  verdicts[1] = Check::of(CheckKind::kWorkload, "mailer", Question::kReadyDuringFault);
  verdicts[1].verdict = VerdictKind::kRefuted;
  ASSERT_TRUE(store().put_verdicts(1, verdicts));
  const TrialRecord trial = read_trial(store(), 1).value();
  EXPECT_EQ(trial.met, false);
  EXPECT_FALSE(trial.held.contains(Invariant::kServiceOutage));
}

TEST_F(RecordedTrials, ProveAWrongWriteOfAServiceAtOnce) {
  record({.labels = TrialKey{Purpose::kSearch, "zone-a/drop/long"}.labels()});
  std::vector<Check> verdicts(1);
  verdicts[0] = Check::of(CheckKind::kService, "cart", Question::kWrites);
  verdicts[0].verdict = VerdictKind::kRefuted;
  ASSERT_TRUE(store().put_verdicts(1, verdicts));
  const TrialRecord trial = read_trial(store(), 1).value();
  EXPECT_EQ(trial.met, false);
  const std::vector<Discovery> findings = findings_of({&trial, 1});
  ASSERT_EQ(findings.size(), 1U);
  EXPECT_EQ(findings[0].signature, "cart-writes-lost");
  EXPECT_EQ(findings[0].certainty, Certainty::kProven);
}

}  // namespace
}  // namespace zq::explore
