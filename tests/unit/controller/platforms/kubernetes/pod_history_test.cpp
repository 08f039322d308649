#include "controller/platforms/kubernetes/pod_history.h"

#include <gmock/gmock.h>

#include "agent/base/json.h"

namespace zq {
namespace {

// The wall clock reads the monotonic time, and the baseline begins at second 100.
class PodHistoryTest : public testing::Test {
 protected:
  using json = nlohmann::json;

  static MonoTime at(int second) { return MonoTime(std::chrono::seconds(second)); }
  static std::string stamp(int second) { return format_wall(to_ns(at(second))); }

  PodHistoryTest() {
    AppSpec& app = cluster_.apps.emplace_back();
    app.name = "db";
    app.name_space = "shop";
    app.owner = {"StatefulSet", "db"};
    before_.pods = parse_json(R"([{
      "metadata": {"name": "db-0", "namespace": "shop", "uid": "1f0c2a9e-7d", "labels": {"app": "db"},
                   "ownerReferences": [{"kind": "StatefulSet", "name": "db", "uid": "set", "controller": true}]},
      "spec": {"nodeName": "a1"},
      "status": {"phase": "Running", "podIPs": [{"ip": "10.67.0.1"}],
                 "conditions": [{"type": "ContainersReady", "status": "True"}, {"type": "Ready", "status": "True"}],
                 "containerStatuses": [{"name": "server", "restartCount": 4, "state": {"running": {}},
                                        "lastState": {"terminated": {"reason": "OOMKilled", "exitCode": 137}}}]}}])");
    before_.services = parse_json(R"([
      {"metadata": {"name": "sql", "namespace": "shop"},
       "spec": {"selector": {"app": "db"}, "clusterIPs": ["10.99.0.1"]}},
      {"metadata": {"name": "far", "namespace": "bank"},
       "spec": {"selector": {"app": "db"}, "clusterIPs": ["None"]}}])");
    before_.events = parse_json(R"([{"metadata": {"uid": "old"}, "involvedObject": {"uid": "1f0c2a9e-7d"}, "count": 7,
      "reason": "Unhealthy", "message": "Liveness probe failed: password=hunter2\n"}])");
    after_ = before_;
  }

  [[nodiscard]] PodHistory history() const {
    PodHistory made(cluster_, before_, at(100), at(0));
    made.finish(after_, at(200));
    return made;
  }
  [[nodiscard]] RecordedInstances records() const { return history().records(); }

  Cluster cluster_;
  PodListing before_, after_;
};

TEST_F(PodHistoryTest, NamesAPodAndIgnoresItsEarlierTrouble) {
  const InstanceRecord db{"db-0", "shop",         "StatefulSet", "db",    {"db"},
                          "a1",   "pod 1f0c2a9e", {"10.67.0.1"}, {"sql"}, true};
  EXPECT_EQ(records(), (RecordedInstances{.all = {db}, .addresses = {{"sql", "shop", "10.99.0.1"}}}));
}

TEST_F(PodHistoryTest, APodOfAnotherNamespaceHasNeitherTheAppNorALog) {
  cluster_.apps[0].name_space = "bank";
  EXPECT_TRUE(records().all.at(0).apps.empty());
  EXPECT_TRUE(history().logs().empty());
}

TEST_F(PodHistoryTest, CountsAndRedactsWhatIsNew) {
  after_.events[0].update({{"count", 10}, {"firstTimestamp", stamp(5)}, {"lastTimestamp", stamp(130)}});
  after_.pods[0]["status"]["containerStatuses"][0]["restartCount"] = 6;
  const std::vector<InstanceEvent> events = records().events;
  ASSERT_EQ(events.size(), 2U);
  EXPECT_EQ(events[0], (InstanceEvent{0, InstanceTrouble::kLiveness, to_ns(at(100)), to_ns(at(130)), 3, "Unhealthy",
                                      "Liveness probe failed: password=[redacted]"}));
  EXPECT_EQ(events[1].count, 2U);
  EXPECT_EQ(events[1].reason, "OOMKilled");
  EXPECT_TRUE(history().logs().at(0).has_restarted);
}

TEST_F(PodHistoryTest, TheStatusShowsUnreadinessWithoutAnEvent) {
  after_.pods[0]["status"]["conditions"][0]["lastTransitionTime"] = stamp(170);
  EXPECT_THAT(records().events,
              testing::ElementsAre(InstanceEvent{0, InstanceTrouble::kReadiness, to_ns(at(100)), to_ns(at(170))}));
  after_.events[0].update({{"count", 10}, {"firstTimestamp", stamp(160)}});
  EXPECT_EQ(records().events.at(1).first_mono_ns, to_ns(at(160)));
}

TEST_F(PodHistoryTest, AReplacementWithTheSameNameIsAnotherPodWithBoundedEvents) {
  after_.pods[0]["metadata"]["uid"] = "new";
  after_.pods[0]["status"] = {{"phase", "Pending"}};
  const json event{{"involvedObject", {{"uid", "new"}}}, {"reason", "FailedScheduling"}, {"eventTime", stamp(150)}};
  after_.events = std::vector<json>(20, event);
  const RecordedInstances found = records();
  EXPECT_TRUE(found.all.at(1).is_new);
  EXPECT_EQ(found.events.size(), PodHistory::kMostWarnings);
  EXPECT_EQ(found.events.at(0),
            (InstanceEvent{1, InstanceTrouble::kNotPlaced, to_ns(at(150)), to_ns(at(150)), 1, "FailedScheduling"}));
}

TEST_F(PodHistoryTest, ALogHasTheNewPatternsOfItsWholeLines) {
  const std::string log =
      fmt::format("{0} served 1\n{1} served 2\n{1} no reply\n{1} redis://a:sec", stamp(101), stamp(120));
  const zonequake::LogReport report = history().tally(log).report(at(110), 1000);
  ASSERT_EQ(report.patterns_size(), 1);
  EXPECT_EQ(report.patterns(0).example(), "no reply");
  EXPECT_EQ(report.patterns(0).first_mono_ns(), to_ns(at(120)));
}

}  // namespace
}  // namespace zq
