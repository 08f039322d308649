// Tests selectors that depend on a leader, phase by phase.
#include "controller/plan/targets.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

using Leaders = std::vector<std::map<std::string, NodeId>>;
constexpr NodeId kA1 = 0, kB1 = 2, kC1 = 4;

const std::string kLeader = "zone_of(leader(zk))";

class PhaseLeaders : public ::testing::Test {
 protected:
  PhaseLeaders() { add_system(cluster_, "zk", "role:master"); }

  // Two cuts of `nodes` with `between` in the middle.
  [[nodiscard]] static Experiment two_cuts(const std::string& nodes, std::vector<Phase> between) {
    const std::vector<Fault> cut{fault(FaultKind::kPartition, nodes, "!" + nodes)};
    std::vector<Phase> phases{phase("off", "5s", cut)};
    for (Phase& phase : between) phases.push_back(std::move(phase));
    phases.push_back(phase("again", "5s", cut));
    return experiment(std::move(phases));
  }
  [[nodiscard]] static Experiment with_name(Experiment experiment) {
    experiment.select.push_back({"cut", selector(kLeader)});
    return experiment;
  }
  // `live_leader` leads from the first phase on that `leaders` does not name.
  [[nodiscard]] PlanInput input(const Experiment& experiment, const Leaders& leaders, NodeId live_leader) {
    live_.leader = [live_leader](const std::string&) -> Result<std::uint32_t> { return live_leader; };
    PlanInput input{.cluster = cluster_, .experiment = experiment, .variables = {}, .live = &live_};
    input.leaders = leaders;
    return input;
  }
  Plan plan(const Experiment& experiment, const Leaders& leaders, NodeId live_leader) {
    auto made = make_plan(input(experiment, leaders, live_leader));
    if (!made) ADD_FAILURE() << made.error().message;
    return made.value_or(Plan{});
  }
  // Nodes that the plan cuts off from all other groups as the phase begins.
  [[nodiscard]] std::vector<std::string> cut_off(const Plan& plan, const std::string& name) const {
    const auto phase = std::ranges::find(plan.phases, name, &PlannedPhase::name);
    std::vector<std::string> nodes;
    for (const NodeSchedule& schedule : plan.schedules) {
      std::size_t peers = 0;
      for (const ScheduleEntry& entry : schedule.entries) {
        const bool cut = std::ranges::any_of(
            entry.segments, [&](const FaultSegment& segment) { return segment.in_force(phase->from); });
        if (cut && entry.direction == Direction::kEgress) ++peers;
      }
      if (peers + 1 == plan.groups.size()) nodes.push_back(cluster_.nodes[schedule.node].name);
    }
    return nodes;
  }

  Cluster cluster_ = three_zones();
  LiveCluster live_;
};

TEST_F(PhaseLeaders, AreLookedUpAgainForALaterCut) {
  const Leaders first{{}, {{"zk", kA1}}};
  for (const Experiment& cuts :
       {two_cuts(kLeader, {phase("whole", "5s")}), with_name(two_cuts("cut", {phase("whole", "5s")}))}) {
    const Plan planned = plan(cuts, first, kC1);
    EXPECT_THAT(cut_off(planned, "off"), ElementsAre("a1", "a2"));
    EXPECT_THAT(cut_off(planned, "whole"), IsEmpty());
    EXPECT_THAT(cut_off(planned, "again"), ElementsAre("c1", "c2"));
    EXPECT_EQ(planned.phases[1].leaders, first[1]);
    EXPECT_THAT(planned.phases[2].leaders, IsEmpty());
    EXPECT_EQ(planned.phases[3].leaders, (Leaders::value_type{{"zk", kC1}}));
    EXPECT_EQ(planned.phases[3].led_at, 10_sec);
  }
}

// The name must keep its node: a leader that was cut off would come back as soon as another leads.
TEST_F(PhaseLeaders, ANameMeansTheSameNodesWhilePhaseAfterPhaseUsesIt) {
  const Leaders first{{}, {{"zk", kA1}}};
  const Plan named = plan(with_name(two_cuts("cut", {})), first, kC1);
  EXPECT_THAT(cut_off(named, "again"), ElementsAre("a1", "a2"));
  EXPECT_THAT(named.phases[2].leaders, IsEmpty());
  EXPECT_THAT(cut_off(plan(two_cuts(kLeader, {}), first, kC1), "again"), ElementsAre("c1", "c2"));

  Experiment lasting = with_name(two_cuts("cut", {phase("whole", "5s")}));
  lasting.phases[1].faults[0].through = "whole";
  EXPECT_THAT(cut_off(plan(lasting, first, kC1), "again"), ElementsAre("a1", "a2"));
}

TEST_F(PhaseLeaders, NamesOfExpectationsGoWithThePhase) {
  Experiment cuts = two_cuts(kLeader, {phase("whole", "5s")});
  cuts.select.push_back({"old", selector("node_of(leader(zk))")});
  cuts.select.push_back({"rest", selector("!old & role:master")});
  const Plan planned = plan(cuts, {{}, {{"zk", kA1}}}, kC1);
  EXPECT_THAT(planned.selections.at("old"), ElementsAre(kA1));
  EXPECT_THAT(planned.phases[2].selections, IsEmpty());
  EXPECT_THAT(planned.phases[3].selections.at("old"), ElementsAre(kC1));
  EXPECT_THAT(planned.phases[3].selections.at("rest"), ElementsAre(kA1, kB1));
  const auto document = nlohmann::json::parse(plan_to_json(planned, cluster_));
  EXPECT_EQ(document["selections"]["old"], std::vector<std::string>{"a1"});
  EXPECT_EQ(document["phases"][3]["selections"]["old"], std::vector<std::string>{"c1"});
  EXPECT_EQ(document["phases"][3]["leaders"]["zk"], "c1");
}

// The gates are armed with the groups before it is known who will lead.
TEST_F(PhaseLeaders, GroupsFitEveryLeader) {
  const Experiment cuts = two_cuts("node_of(leader(zk))", {phase("whole", "5s")});
  const Plan single = plan(cuts, {}, kA1);
  EXPECT_THAT(single.groups, ElementsAre(ElementsAre(0), ElementsAre(1, 3, 5), ElementsAre(2), ElementsAre(4)));
  for (const NodeId leader : {kB1, kC1}) {
    const Plan other = plan(cuts, {}, leader);
    EXPECT_EQ(other.groups, single.groups);
    for (std::size_t i = 0; i < single.schedules.size(); ++i) {
      EXPECT_EQ(other.schedules[i].path_targets, single.schedules[i].path_targets);
    }
  }
}

TEST_F(PhaseLeaders, OneThatMovedAtTheLastMomentIsNamed) {
  const auto moved = [&](const Experiment& cuts, std::size_t phase, NodeId now) {
    const auto text = find_moved_target(input(cuts, {{}, {{"zk", kA1}}, {}, {{"zk", kB1}}}, now), phase);
    return text ? *text : "error: " + text.error().message;
  };
  const Experiment written = two_cuts(kLeader, {phase("whole", "5s")});
  const Experiment named = with_name(two_cuts("cut", {phase("whole", "5s")}));
  for (const Experiment& cuts : {written, named}) {
    EXPECT_EQ(moved(cuts, 1, kA1), "");
    EXPECT_EQ(moved(cuts, 3, kB1), "");
    EXPECT_THAT(moved(cuts, 1, kC1), HasSubstr("resolved to a1, a2 when phase "
                                               "'off' was planned, but to c1, c2 when it began"));
    EXPECT_THAT(moved(cuts, 3, kC1), HasSubstr("resolved to b1, b2"));
  }
}

TEST_F(PhaseLeaders, AFaultThatBeginsLaterIsAboutWhoLeadsThen) {
  Experiment late = two_cuts("zone:a", {});
  late.phases[2].faults.push_back(fault(ProcessVerb::kPause, "node_of(leader(zk))", {}, 2_sec));
  const Plan planned = plan(late, {}, kC1);
  EXPECT_THAT(planned.phases[1].leaders, IsEmpty());
  EXPECT_EQ(planned.phases[2].led_at, 7_sec);
}

}  // namespace
}  // namespace zq::test
