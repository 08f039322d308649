// Known bugs of Mesos and Marathon (experiments/guide/deviations.toml) on small written histories:
// the bug is recognised, and another failure of the same expectation on the same version is not
// excused.
#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>

#include "controller/run/judging.h"
#include "controller/systems/files.h"
#include "results/verdict/expectations/compiled_expression.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

constexpr double kUnreachable = 113, kReschedule = 30, kElection = 49, kReregister = 231;
constexpr double kSchedulerExit = 30, kSchedulerElection = 229;

class KnownBugs : public testing::Test {
 protected:
  // The experiment as it runs with stock timers; what it selects is zone b, with its node b1.
  void run(const std::string& name, const std::string& system, const std::string& version,
           double reschedule_max = kReschedule) {
    const std::string source = ZQ_SOURCE_DIR;
    auto experiment = load_experiment(source + "/experiments/catalogue/" + name + ".toml");
    const auto deviations = load_deviations(source + "/experiments/guide/deviations.toml");
    const auto cluster = load_cluster(source + "/tests/unit/controller/cli/clusters/mesos-cross-zone.toml");
    ASSERT_TRUE(experiment && deviations && cluster);
    experiment_ = std::move(*experiment);
    RunRecord record;
    record.experiment_path = experiment_.path;
    record.cluster_text = cluster->text;
    record.versions = {{system, version}};
    context_ = {};
    const auto known = deviations_of(record, experiment_, *deviations);
    ASSERT_TRUE(known) << known.error().message;
    context_.known_deviations = *known;
    context_.variables = {{"replicas", 3},
                          {"start_max", 60},
                          {"unreachable_max", kUnreachable},
                          {"unreachable_new_leader_max", 670},
                          {"reschedule_max", reschedule_max},
                          {"reschedule_new_leader_max", 630},
                          {"reconciliation_interval", 600},
                          {"reregister_max", kReregister},
                          {"election_max", kElection},
                          {"leader_exit_max", 25},
                          {"scheduler_exit_max", kSchedulerExit},
                          {"scheduler_election_max", kSchedulerElection}};
    for (const NamedSelector& select : experiment_.select) {
      context_.selected_zones[select.name] = {"b"};
      context_.selected_nodes[select.name] = {"b1"};
    }
    double end = 0;
    for (const Phase& phase : experiment_.phases) {
      const auto lasts = evaluate_number(phase.lasts, context_, {}, at(end));
      ASSERT_TRUE(lasts) << lasts.error().message;
      context_.phases.push_back({phase.name, at(end), at(end + lasts->low)});
      starts_[phase.name] = end;
      end += lasts->low;
    }
  }

  // `before` up to the phase, and then the given values, in seconds after its start.
  [[nodiscard]] Series since(const std::string& phase, const std::string& signal, Labels labels, double before,
                             Points points) const {
    for (auto& [second, value] : points) second += starts_.at(phase);
    points.insert(points.begin(), {0, before});
    return series(signal, std::move(labels), points, 1e6);
  }

  [[nodiscard]] Series app(const std::string& phase, const std::string& node, double before, Points points,
                           const std::string& name = "web") const {
    return since(phase, "app.answers", {{"app", name}, {"instance", node}, {"node", node}, {"zone", node.substr(0, 1)}},
                 before, std::move(points));
  }

  [[nodiscard]] Series of_node(const std::string& phase, const std::string& signal, const std::string& node,
                               double before, Points points) const {
    return since(phase, signal, {{"node", node}, {"zone", node.substr(0, 1)}}, before, std::move(points));
  }

  // Returns the instances of the app in zone b that Marathon lists.
  [[nodiscard]] Series listed(const std::string& phase, const std::string& state, double before, Points points) const {
    return since(phase, "app.instances",
                 {{"app", "web"}, {"zone", "b"}, {"state", state}, {"source", "scheduler"}, {"seen_by", "a1"}}, before,
                 std::move(points));
  }

  // The id of the deviation, or else the verdict.
  [[nodiscard]] std::string outcome(const std::string& id, const std::vector<Series>& all) const {
    const auto expected = std::ranges::find(experiment_.expectations, id, &Expectation::id);
    if (expected == experiment_.expectations.end()) return "no expectation " + id;
    const Verdict verdict = judge_expectation(*expected, context_, all);
    if (verdict.kind != VerdictKind::kKnownDeviation) return std::string(to_string(verdict.kind));
    const std::string says = "the known deviation ";
    const auto from = verdict.evidence.find(says) + says.size();
    return verdict.evidence.substr(from, verdict.evidence.find(':', from) - from);
  }

 private:
  Experiment experiment_;
  JudgeContext context_;
  std::map<std::string, double> starts_;
};

TEST_F(KnownBugs, TasksComeBackSilently) {
  const auto outcome_with = [this](const Points& cut_app, const Points& marathon_lists) {
    return outcome("duplicates-gone",
                   {app("partition", "a1", 1, {}), app("partition", "c1", 1, {}), app("partition", "c2", 0, {{120, 1}}),
                    app("recovery", "b1", 1, cut_app), listed("recovery", "running", 0, marathon_lists)});
  };
  run("t1-c2-agent-zone-partitioned", "mesos", "1.4.1");
  EXPECT_EQ(outcome_with({}, {}), "MESOS-6406");
  EXPECT_EQ(outcome_with({}, {{70, 1}}), "refuted") << "Marathon knows, and kills nothing";
  EXPECT_EQ(outcome_with({{kReregister + 2, 0}}, {}), "refuted") << "late";
  run("t1-c2-agent-zone-partitioned", "mesos", "1.5.0");
  EXPECT_EQ(outcome_with({}, {}), "refuted");
}

TEST_F(KnownBugs, ANewLeaderCrashesWhenAgentsRegister) {
  run("t2-c6-master-leader-zone", "mesos", "1.5.0");
  const Series leads = of_node("split", "master.leads", "a1", 0, {{14, 1}, {15, 0}, {60, 1}});
  EXPECT_EQ(outcome("new-leader-elsewhere", {leads, of_node("split", "master.up", "a1", 1, {{15, 0}, {25, 1}})}),
            "MESOS-8601");
  EXPECT_EQ(outcome("new-leader-elsewhere", {leads, of_node("split", "master.up", "a1", 1, {})}), "refuted")
      << "no task died";
}

TEST_F(KnownBugs, AMasterDoesNotConnectToZooKeeperAgain) {
  run("t2-c5-follower-zone", "mesos", "1.7.2");
  const auto outcome_with = [this](const Points& up, const Points& serves) {
    return outcome("all-serve-again",
                   {of_node("recovery", "master.leads", "a1", 1, {}), of_node("recovery", "master.serves", "a1", 1, {}),
                    of_node("recovery", "master.up", "a1", 1, {}), of_node("recovery", "master.up", "b1", 1, up),
                    of_node("recovery", "master.serves", "b1", 0, serves)});
  };
  EXPECT_EQ(outcome_with({}, {}), "MESOS-8703");
  EXPECT_EQ(outcome_with({{0, 0}}, {}), "refuted") << "it is dead";
  EXPECT_EQ(outcome_with({}, {{kElection + kReregister + 5, 1}}), "refuted") << "late";
}

TEST_F(KnownBugs, AKillThatIsUnderWayHidesTheLossOfAZone) {
  run("t1-c1-agent-zone-fails", "marathon", "1.5.5");
  const auto outcome_with = [this](const Points& copy) {
    return outcome("rescheduled-elsewhere", {app("failure", "a1", 1, {}), app("failure", "c1", 1, {}),
                                             app("failure", "b1", 1, {{0, 0}}), app("failure", "c2", 0, copy)});
  };
  EXPECT_EQ(outcome_with({{kUnreachable + kReschedule + 90, 1}}), "MARATHON-5506");
  EXPECT_EQ(outcome_with({}), "refuted") << "never";
}

TEST_F(KnownBugs, InstancesKeepTheirOldStrategy) {
  const auto outcome_with = [this](const Points& inactive) {
    return outcome("copies-elsewhere", {app("partition", "a1", 1, {}), app("partition", "c1", 1, {}),
                                        app("partition", "b1", 1, {}), listed("partition", "unreachable", 0, {{80, 1}}),
                                        listed("partition", "unreachable_inactive", 0, inactive)});
  };
  run("t1-c2-agent-zone-partitioned", "marathon", "1.5.1");
  EXPECT_EQ(outcome_with({}), "MARATHON-7790");
  EXPECT_EQ(outcome_with({{80, 1}}), "refuted") << "it was to be replaced, and is not";
  run("t1-c2-agent-zone-partitioned", "marathon", "1.5.1", 60 + 600 + kReschedule);
  EXPECT_EQ(outcome_with({}), "refuted") << "the app itself says that it can wait";
}

TEST_F(KnownBugs, MarathonDoesNotGetOverALossOfZooKeeper) {
  const auto outcome_with = [this](const Points& first, const Points& second) {
    return outcome("updates-work-again",
                   {of_node("recovery", "scheduler.up", "a1", 1, {}), of_node("recovery", "scheduler.up", "b1", 1, {}),
                    of_node("recovery", "scheduler.accepts", "a1", 0, first),
                    of_node("recovery", "scheduler.accepts", "b1", 0, second)});
  };
  const Points late{{kElection + kSchedulerElection + kReregister + 5, 1}};
  run("t2-x2-all-zones-apart", "marathon", "1.1.2");
  EXPECT_EQ(outcome_with({}, {}), "MARATHON-4227");
  EXPECT_EQ(outcome_with({{60, 1}}, {}), "refuted") << "there is a leader";
  EXPECT_EQ(outcome_with(late, late), "refuted");
  run("t2-x2-all-zones-apart", "marathon", "1.4.3");
  EXPECT_EQ(outcome_with({{60, 1}}, {}), "MARATHON-7396");
  EXPECT_EQ(outcome_with({{60, 1}}, late), "refuted");
}

TEST_F(KnownBugs, ALeaderWithoutZooKeeperGoesOnLeading) {
  run("t1-x2-scheduler-outside", "marathon", "0.13.1");
  const auto outcome_with = [this](const Points& leads) {
    return outcome("cut-scheduler-gives-up", {of_node("cut-off", "scheduler.leads", "b1", 1, leads)});
  };
  EXPECT_EQ(outcome_with({}), "MARATHON-2509");
  EXPECT_EQ(outcome_with({{kSchedulerExit + 10, 0}}), "refuted") << "late";
}

TEST_F(KnownBugs, GroupByWithoutAValueMatchesNothing) {
  run("t1-c2-constraints", "marathon", "1.11.23");
  const auto outcome_with = [this](const Points& copy) {
    return outcome("spread-is-rescheduled",
                   {app("partition", "a1", 1, {}, "at-once"), app("partition", "b1", 1, {}, "at-once"),
                    app("partition", "c1", 0, copy, "at-once")});
  };
  EXPECT_EQ(outcome_with({}), "marathon#7269");
  EXPECT_EQ(outcome_with({{kUnreachable + kReschedule + 5, 1}}), "refuted") << "late";
}

}  // namespace
}  // namespace zq::test
