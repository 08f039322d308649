#include "results/store/recorded_run.h"
#include "tests/unit/results/whole_run.h"

namespace zq::test {
namespace {

using StoredInstances = WholeRun;

TEST_F(StoredInstances, APodHasOneOwnerWhateverItsAgentCouldSee) {
  const RunId run = begin();
  const RecordedInstances pods{.all = {{.name = "db-0", .owner = "pod 1f0c2a9e", .addresses = {"10.67.0.1"}}}};
  ASSERT_TRUE(put_instances(store(), run, pods));
  ASSERT_TRUE(put_connections(store(), run,
                              {.groups = {{.node = "a1", .owner = "container 10.67.0.1"}},
                               .listeners = {{.node = "a1", .owner = "container 10.67.0.2"}}}));
  const RecordedRun loaded = RecordedRun::load(store(), run, [](const std::string&) { return false; }).value();
  EXPECT_EQ(loaded.instances, pods);
  EXPECT_EQ(loaded.connections.groups.at(0).owner, "pod 1f0c2a9e");
  EXPECT_EQ(loaded.connections.listeners.at(0).owner, "container 10.67.0.2");
}

TEST_F(StoredInstances, HidingTheLogsHidesTheMessagesOfEvents) {
  const RunId run = recorded();
  EXPECT_NE(recorded_instances(store(), run).value().events.at(0).message, "");
  ASSERT_TRUE(hide_logs(store()));
  EXPECT_EQ(recorded_instances(store(), run).value().events.at(0).message, "");
}

TEST_F(StoredInstances, HidingTheLogsHidesResponsesButNotTheirStatus) {
  const RunId run = begin();
  std::vector<FailedRequest> failures{{.service = "shop", .node = "a1", .status = 500, .detail = "no order of alice"}};
  std::vector<ServiceWrite> writes{{.service = "shop", .node = "a1", .unique = "first"},
                                   {.service = "shop", .node = "a1", .unique = "second", .repeats = "coupon 17"}};
  ASSERT_TRUE(put_requests(store(), run, {}, failures, writes));
  ASSERT_TRUE(hide_logs(store()));
  failures[0].detail.clear();
  writes[1].repeats = "a value";
  EXPECT_EQ(recorded_service_writes(store(), run).value(), writes);
  EXPECT_EQ(recorded_failed_requests(store(), run).value(), failures);
}

}  // namespace
}  // namespace zq::test
