#include <gtest/gtest.h>

#include "controller/run/baseline.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

bool has_quorum_writes(const std::string& cluster, const std::string& version, SystemModes modes = {}) {
  const SystemSpec system = load_built_in_cluster(cluster).value().systems.at(0);
  LiveReading live;
  live.versions[system.name] = version;
  live.settings[system.name].modes = std::move(modes);
  return zq::has_quorum_writes(system, live);
}

TEST(QuorumWrites, AreExpectedUnlessTheSystemsFileDocumentsLostWrites) {
  const auto mode = [](const char* name, bool enabled) { return SystemModes{{name, {enabled, SettingOrigin::kLive}}}; };
  EXPECT_TRUE(has_quorum_writes("etcd-t2", "3.4.23"));
  EXPECT_FALSE(has_quorum_writes("redis-sentinel-t2", "7.0.15"));
  EXPECT_FALSE(has_quorum_writes("patroni-t2", "3.0.2", mode("synchronous", false)));
  EXPECT_TRUE(has_quorum_writes("patroni-t2", "3.0.2", mode("synchronous", true)));
  EXPECT_TRUE(has_quorum_writes("patroni-t2", "3.0.2")) << "an unknown mode excuses nothing";
  EXPECT_FALSE(has_quorum_writes("mongodb-t2", "4.2.15", mode("majority_writes", false)));
  EXPECT_TRUE(has_quorum_writes("mongodb-t2", "5.0.3", mode("majority_writes", false)));
}

// Evaluates the first premise of an experiment for members in `zones`, of which the first `observers` have no vote.
std::optional<bool> holds(const std::string& name, const std::vector<std::string>& zones, std::size_t observers = 0) {
  const Experiment experiment = load_experiment(ZQ_SOURCE_DIR "/experiments/catalogue/" + name + ".toml").value();
  JudgeContext around = context();
  around.selected_zones["heavy"] = around.selected_zones["one-side"] = {"a"};
  around.selected_zones["third-side"] = {"c", "d", "e"};
  std::vector<Series> members;
  for (const std::string& zone : zones) {
    const std::string node = fmt::format("m{}", members.size());
    if (members.size() >= observers) around.selected_nodes["voters"].insert(node);
    for (const char* const signal : {"coordinator.serves", "master.serves"})
      members.push_back(series(signal, {{"node", node}, {"zone", zone}}, {{0, 1}}));
  }
  return evaluate_condition(experiment.premises.at(0).condition, around, members, at(5)).value();
}

TEST(Premises, OfTheQuorumInAnotherZoneNeedsSuchAZone) {
  const std::string name = "t2-r4-quorum-in-another-zone";
  EXPECT_EQ(holds(name, {"a", "a", "b"}), true);
  EXPECT_EQ(holds(name, {"a", "b", "c"}), false);
  EXPECT_EQ(holds(name, {"a", "a", "b", "c"}), false);
  EXPECT_EQ(holds(name, {"a", "a", "a", "b", "c"}, 2), false) << "the first two are observers";
}

TEST(Premises, OfFaultsBetweenThreeSidesNeedAQuorumThatCrossesThem) {
  for (const char* const name : {"t2-x1-coordinator-latency", "t2-x2-coordinator-zones-apart", "t2-x3-rolling-cut",
                                 "t4-r1-quorum-write-latency"}) {
    SCOPED_TRACE(name);
    EXPECT_EQ(holds(name, {"a", "b", "c"}), true);
    EXPECT_EQ(holds(name, {"a", "a", "b", "b", "c"}), true);
    EXPECT_EQ(holds(name, {"a", "a", "a", "b", "c"}, 2), true) << "the first two are observers";
    EXPECT_EQ(holds(name, {"a", "a", "a", "b", "c"}), false);
    EXPECT_EQ(holds(name, {"a", "b", "c", "d", "e"}), false) << "the third side holds a quorum";
  }
  EXPECT_EQ(holds("t2-x2-all-zones-apart", {"a", "b", "c"}), true);
  EXPECT_EQ(holds("t2-x2-all-zones-apart", {"a", "b", "c", "d", "e"}), false);
}

}  // namespace
}  // namespace zq::test
