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

TEST(Premises, OfTheQuorumInAnotherZoneNeedsSuchAZone) {
  const Experiment experiment =
      load_experiment(ZQ_SOURCE_DIR "/experiments/catalogue/t2-r4-quorum-in-another-zone.toml").value();
  const auto holds_in = [&](const std::vector<std::string>& zones, std::size_t observers = 0) {
    JudgeContext around = context();
    around.selected_zones["heavy"] = {"a"};
    std::vector<Series> members;
    for (const std::string& zone : zones) {
      const std::string node = fmt::format("m{}", members.size());
      if (members.size() >= observers) around.selected_nodes["voters"].insert(node);
      members.push_back(series("coordinator.serves", {{"node", node}, {"zone", zone}}, {{0, 1}}));
    }
    return evaluate_condition(experiment.premises.at(0).condition, around, members, at(5)).value();
  };
  EXPECT_EQ(holds_in({"a", "a", "b"}), true);
  EXPECT_EQ(holds_in({"a", "b", "c"}), false);
  EXPECT_EQ(holds_in({"a", "a", "b", "c"}), false);
  EXPECT_EQ(holds_in({"a", "a", "a", "b", "c"}, 2), false) << "the first two are observers";
}

}  // namespace
}  // namespace zq::test
