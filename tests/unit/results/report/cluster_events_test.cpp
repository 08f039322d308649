#include "results/report/cluster_events.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>

namespace zq {
namespace {

class ClusterEvents : public testing::Test {
 protected:
  // Adds a series with one value for each second from `first` on. The fault starts at second 1, and '?' is no data.
  void add(const char* signal, const char* node, std::string_view values, int first = 0) {
    const Labels labels{{"node", node}, {"system", "s"}, {"seen_by", "m"}, {"app", "web"}, {"instance", "i"}};
    Series series{signal, labels, std::chrono::seconds(2), {}};
    for (const char value : values) {
      const MonoTime at{std::chrono::seconds(first++)};
      series.segments.push_back({at, at, value == '?' ? std::nullopt : std::optional<double>(value - '0')});
    }
    report_.series.push_back(series);
    report_.run.fault_mono_ns = 1'000'000'000;
  }
  std::vector<std::string> lines() const {
    std::vector<std::string> all;
    for (const auto& [at, nodes, text] : cluster_events(report_))
      all.push_back(fmt::format("{} {} {}", report_.instant(to_ns(at)), fmt::join(nodes, ","), text));
    return all;
  }
  // Returns the milestones of a run whose fault hit these nodes.
  std::vector<std::string> summary(std::vector<std::string> hit = {"a"}) const {
    std::vector<FaultProof> faults(1);
    faults[0].hit = std::move(hit);
    std::vector<std::string> all;
    for (const Milestone& milestone : milestones(report_, faults)) {
      all.push_back(fmt::format("{}..{} {} {} x{}{}", report_.instant(to_ns(milestone.first)),
                                report_.instant(to_ns(milestone.last)), milestone.kind, fmt::join(milestone.nodes, ","),
                                milestone.events, milestone.follows_gap ? " gap" : ""));
    }
    return all;
  }
  RunReport report_;
};

TEST_F(ClusterEvents, ListElectionsMembersAndInstancesInOrder) {
  add("master.leads", "a", "1100");
  add("scheduler.leads", "a", "1100");
  add("master.leads", "b", "0001");
  add("coordinator.term", "b", "22223");
  add("member.unreachable", "a", "000001");
  add("member.unreachable", "c", "000001");
  add("app.answers", "c", "11111110");
  add("app.answers", "b", "1", 6);
  EXPECT_THAT(lines(), testing::ElementsAre(
                           "T-1s a leads s", "T+1s a stopped leading s", "T+2s b became the leader of s",
                           "T+3s b entered term 3 of s", "T+4s a,c marked unreachable by m in s",
                           "T+5s b instance i of web started answering", "T+6s c instance i of web stopped answering"));
}

TEST_F(ClusterEvents, MissingDataIsNotAChange) {
  add("process.up", "a", "1?1??0?");
  EXPECT_THAT(lines(), testing::ElementsAre("T+4s a s stopped listening (no data since T+1s)"));
}

TEST_F(ClusterEvents, MilestonesCombineTheEventsOfAPhaseButNotItsLeaders) {
  report_.phases.emplace_back().from_mono_ns = 7'000'000'000;
  add("master.leads", "a", "1?0");
  add("master.leads", "b", "0001");
  add("master.leads", "c", "00001");
  add("app.answers", "b", "1", 5);
  add("app.answers", "c", "1", 6);
  add("app.answers", "c", "1", 7);
  EXPECT_THAT(summary(),
              testing::ElementsAre("T+1s..T+1s deposed a x1 gap", "T+2s..T+2s elected b x1", "T+3s..T+3s elected c x1",
                                   "T+4s..T+5s instance-started b,c x2", "T+6s..T+6s instance-started c x1"));
}

TEST_F(ClusterEvents, AFlappingInstanceCountsOnce) {
  add("app.answers", "a", "11010");
  EXPECT_THAT(summary(), testing::Contains("T+1s..T+3s instance-stopped a x1"));
}

TEST_F(ClusterEvents, MilestonesPreferObserversThatNoFaultHit) {
  add("member.unreachable", "a", "001");
  add("member.unreachable", "c", "00101");  // no fault hits it
  add("member.unreachable", "m", "001");
  report_.series.back().labels["seen_by"] = "a";
  EXPECT_THAT(summary({"a"}), testing::ElementsAre("T+1s..T+1s marked a x1"));
  EXPECT_THAT(summary({"a", "m"}), testing::ElementsAre("T+1s..T+1s marked a,m x2"));
}

TEST_F(ClusterEvents, AMembersStateCountsOnlyIfTheSystemHasNoExplicitMark) {
  add("member.state", "a", "110");
  EXPECT_THAT(summary(), testing::ElementsAre("T+1s..T+1s marked a x1"));
  add("member.unreachable", "a", "000");
  EXPECT_THAT(summary(), testing::IsEmpty());
}

}  // namespace
}  // namespace zq
