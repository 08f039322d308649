// Every experiment of the catalogue fits clusters of the kinds that it is for, and can be planned
// there.
#include "controller/campaign/catalogue.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

#include "controller/plan/describe.h"
#include "controller/plan/evaluate.h"
#include "controller/run/offline_plan.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

namespace fs = std::filesystem;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

const fs::path kOurs = ZQ_SOURCE_DIR "/tests/unit/controller/cli/clusters";
const fs::path kCalibration = ZQ_SOURCE_DIR "/tests/calibration/clusters";

std::vector<CatalogueEntry> catalogue_on(const Result<Cluster>& cluster) {
  if (!cluster) {
    ADD_FAILURE() << cluster.error().message;
    return {};
  }
  auto entries = read_catalogue({}, &*cluster);
  if (!entries) ADD_FAILURE() << entries.error().message;
  return entries.value_or(std::vector<CatalogueEntry>{});
}

std::set<std::string> names_that_run(const Result<Cluster>& cluster) {
  std::set<std::string> names;
  for (const CatalogueEntry& entry : catalogue_on(cluster)) {
    if (entry.blast) names.insert(entry.name);
  }
  return names;
}

TEST(Catalogue, EachExperimentIsPlannedOnAClusterOfOurs) {
  std::vector<Cluster> clusters;
  for (const std::string& name : built_in_clusters()) clusters.push_back(load_built_in_cluster(name).value());
  for (const fs::path& folder : {kOurs, kCalibration}) {
    for (const auto& file : fs::directory_iterator(folder)) {
      auto cluster = load_cluster(file.path().string());
      ASSERT_TRUE(cluster) << cluster.error().message;
      clusters.push_back(std::move(*cluster));
    }
  }
  const auto entries = read_catalogue({}, nullptr);
  ASSERT_TRUE(entries) << entries.error().message;
  EXPECT_GT(entries->size(), 40U);
  for (const CatalogueEntry& entry : *entries) {
    std::string why_not;
    const auto runs_there = [&](const Cluster& cluster) {
      const auto planned = plan_entry(entry.experiment, cluster);
      if (!planned) why_not += fmt::format("\n  {}: {}", cluster.name, planned.error().message);
      return planned.has_value();
    };
    EXPECT_TRUE(std::ranges::any_of(clusters, runs_there)) << entry.name << " runs nowhere:" << why_not;
  }
}

TEST(Catalogue, SameFilesRunOnMesosAndOnSwarm) {
  const auto one_zone = names_that_run(load_built_in_cluster("swarm-t1"));
  const auto cross_zone = names_that_run(load_built_in_cluster("swarm-t2"));
  EXPECT_GT(one_zone.size(), 10U);
  EXPECT_GT(cross_zone.size(), 5U);
  const auto mesos_one_zone = names_that_run(load_cluster(kOurs / "mesos-one-zone.toml"));
  const auto mesos_cross_zone = names_that_run(load_cluster(kOurs / "mesos-cross-zone.toml"));
  EXPECT_TRUE(std::ranges::includes(mesos_one_zone, one_zone));
  EXPECT_TRUE(std::ranges::includes(mesos_cross_zone, cross_zone));
}

TEST(Catalogue, OffersAStallOnlyIfTheRecipeHasDisks) {
  const Experiment stall =
      load_experiment(ZQ_SOURCE_DIR "/experiments/catalogue/t2-r3-leader-disk-stalls.toml").value();
  Cluster cluster = load_built_in_cluster("etcd-3").value();
  EXPECT_TRUE(plan_entry(stall, cluster));
  cluster.testbed->recipe = ZQ_SOURCE_DIR "/experiments/recipes/bare.toml";
  EXPECT_FALSE(plan_entry(stall, cluster));
}

TEST(Catalogue, IsSelectedByTopologyOrCaveat) {
  const auto entries = read_catalogue({}, nullptr);
  ASSERT_TRUE(entries) << entries.error().message;
  const auto selected = [&](const std::vector<std::string>& words) {
    std::set<std::string> names;
    for (const CatalogueEntry& entry : *entries) {
      if (is_selected(entry.experiment, words)) names.insert(entry.name);
    }
    return names;
  };
  EXPECT_EQ(selected({}).size(), entries->size());
  EXPECT_THAT(selected({"T1"}), Contains("t1-x1-latency"));
  EXPECT_THAT(selected({"T1"}), testing::Not(Contains("t2-x1-coordinator-latency")));
  EXPECT_THAT(selected({"T2-C6"}), Contains("t2-c6-master-paused"));
  EXPECT_EQ(selected({"T2", "T2-C6"}), selected({"T2"}));

  EXPECT_TRUE(check_selection(*entries, {"T2", "T2-C6"}));
  const Status mistyped = check_selection(*entries, {"T2-C66"});
  ASSERT_FALSE(mistyped);
  EXPECT_THAT(mistyped.error().message, HasSubstr("T2-C6"));
}

TEST(Catalogue, IsSelectedByItsTags) {
  CatalogueEntry entry;
  entry.experiment.caveat = "T1-C2";
  entry.experiment.tags = {"nightly", "network"};
  EXPECT_TRUE(is_selected(entry.experiment, {"T2", "network"}));
  EXPECT_FALSE(is_selected(entry.experiment, {"T2", "weekly"}));
  entry.experiment.caveat.clear();
  EXPECT_FALSE(is_selected(entry.experiment, {""})) << "a variable that is not set";
  EXPECT_TRUE(check_selection({entry}, {"nightly"}));
  EXPECT_FALSE(check_selection({entry}, {"weekly"}));
}

TEST(Catalogue, SaysShortlyWhatAClusterLacks) {
  for (const CatalogueEntry& entry : catalogue_on(load_built_in_cluster("etcd-3"))) {
    if (entry.name != "t1-c2-agent-zone-partitioned") continue;
    EXPECT_FALSE(entry.blast);
    EXPECT_THAT(entry.why_not, Contains(HasSubstr("the experiment needs a system of kind")));
    EXPECT_THAT(entry.why_not.front(), testing::Not(HasSubstr(".toml")));
  }
}

TEST(Catalogue, SaysOnAClusterWhatIsDoneWhereAndWhatThatDependsOn) {
  std::map<std::string, std::string> said;
  for (const CatalogueEntry& entry : catalogue_on(load_built_in_cluster("zookeeper-3"))) {
    if (entry.blast) said[entry.name] = describe_blast(entry);
  }
  EXPECT_EQ(said["t2-c5-coordinator-leader-zone-dies"], "3 nodes, partitions a if z1 leads, kills");
  EXPECT_EQ(said["t2-c6-coordinator-leader-zone"], "3 nodes, partitions a if z1 leads");
  EXPECT_EQ(said["t2-c6-leader-paused"], "1 node, pauses in a if z1 leads");
  EXPECT_EQ(said["t2-x1-coordinator-latency"], "3 nodes, impairs links");
}

TEST(Catalogue, CostsFollowTheTimersThatAreGiven) {
  const auto assumed = read_catalogue({}, nullptr);
  const auto given = read_catalogue({{"unreachable_max", 100}, {"reschedule_max", 50}}, nullptr);
  ASSERT_TRUE(assumed && given);
  ASSERT_EQ(assumed->size(), given->size());
  for (std::size_t i = 0; i < assumed->size(); ++i) {
    const CatalogueEntry& entry = assumed->at(i);
    EXPECT_GT(entry.lasts, Nanos{0});
    EXPECT_THAT(describe_fault_kinds(entry.experiment), testing::Not(IsEmpty()));
    if (entry.name != "t1-c2-agent-zone-partitioned") continue;
    EXPECT_THAT(entry.assumed_bounds,
                testing::UnorderedElementsAre("unreachable_max", "reschedule_max", "reregister_max"));
    EXPECT_THAT(given->at(i).assumed_bounds, testing::ElementsAre("reregister_max"));
    EXPECT_EQ(given->at(i).lasts - entry.lasts, std::chrono::seconds(100 + 50 - 30 - 30));
    EXPECT_EQ(describe_fault_kinds(entry.experiment), "partitions up to 1 zone");
  }
}

TEST(Catalogue, EveryBoundCanBeMissedWithinTheRecord) {
  const Cluster cluster = load_built_in_cluster("swarm-t1").value();
  for (const CatalogueEntry& entry : catalogue_on(cluster)) {
    if (!entry.blast) continue;
    std::map<std::string, double> timers;
    for (const std::string& name : bounds_of(entry.experiment)) timers[name] = kAssumedBound;
    const auto planned = plan_for_any_leader(entry.experiment, cluster, timers);
    ASSERT_TRUE(planned) << entry.name << planned.error().message;
    EXPECT_THAT(find_late_bounds(planned->plan, entry.experiment, timers), IsEmpty()) << entry.name;
  }
}

TEST(Catalogue, UnusedBoundsAreRefused) {
  const std::set<std::string> used{"unreachable_max"};
  EXPECT_TRUE(check_bound_names({{"unreachable_max", 3}}, used));
  const Status mistyped = check_bound_names({{"unreachable_mx", 3}}, used);
  ASSERT_FALSE(mistyped);
  EXPECT_EQ(mistyped.error().message,
            "--bound: no phase or expectation uses 'unreachable_mx'; bounds in use: unreachable_max");
}

}  // namespace
}  // namespace zq
