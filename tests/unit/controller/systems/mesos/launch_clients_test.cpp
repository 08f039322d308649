#include <gmock/gmock.h>

#include "controller/systems/registry.h"
#include "tests/unit/controller/systems/mesos/mesos_support.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

class LaunchClientTest : public ::testing::Test {
 protected:
  [[nodiscard]] auto try_make(const NodeSet& from) const {
    return find_kind("mesos")->make_launches(cluster_, cluster_.systems[0], from, 1s);
  }
  [[nodiscard]] std::unique_ptr<QuerySource> make(const NodeSet& from) const {
    auto launchers = try_make(from);
    if (!launchers) throw std::runtime_error(launchers.error().message);
    return *std::move(launchers);
  }
  Cluster cluster_ = mesos_cluster();
};

TEST_F(LaunchClientTest, StaysInTheNodesZoneAndAsksTheNearestMasterFirst) {
  const auto queries = make({kM1, kM2})->queries();
  ASSERT_EQ(queries.size(), 2U);
  EXPECT_EQ(queries[1].node, kM2);
  EXPECT_EQ(queries[1].query.interval_ms(), 1000U);
  const zonequake::LoadClient& launch = queries[1].query.load();
  EXPECT_THAT(launch.arguments(),
              testing::ElementsAre("launch", "--name=zonequake-launch", "--interval-ms=1000", "--agent=a2,10.77.0.32",
                                   "--master=m2,10.77.0.22", "--master=m1,10.77.0.21", HasSubstr("--master=m3,")));
  ASSERT_EQ(launch.requests_size(), 4) << "the agent's state, and three masters";
  EXPECT_EQ(launch.requests(0).url(), "http://10.77.0.32:5051/api/v1");
  EXPECT_EQ(launch.requests(0).body(), R"({"type":"GET_TASKS"})");
  EXPECT_EQ(launch.requests(1).url(), "http://10.77.0.22:5050");
  EXPECT_EQ(launch.requests(2).url(), "http://10.77.0.21:5050");

  cluster_.nodes[kA2].roles.clear();
  const auto without = try_make({kM2});
  ASSERT_FALSE(without);
  EXPECT_EQ(without.error().code, ErrorCode::kInput);
  EXPECT_THAT(without.error().message, HasSubstr("has no agent in zone 'b'"));
}

TEST_F(LaunchClientTest, TellsOnlyWhatIsKnown) {
  const auto launchers = make({kM1});
  auto samples = launchers->interpret(silence(kM1, "mesos/launch", kFailed));
  EXPECT_EQ(samples.size(), 3U);
  EXPECT_TRUE(all_unknown(samples));
  expect_known_names(samples);

  samples = launchers->interpret(answer(kM1, "mesos/launch", R"({"accepts":true,"started":7,"untracked":null})"));
  EXPECT_EQ(value_of(samples, "launch.accepts", {{"node", "m1"}, {"zone", "a"}}), 1);
  EXPECT_EQ(value_of(samples, "launch.started", {}), 7);
  EXPECT_EQ(value_of(samples, "launch.untracked", {}), std::nullopt);

  samples = launchers->interpret(answer(kM1, "mesos/launch", R"({"accepts":false,"started":7,"untracked":2})"));
  EXPECT_EQ(value_of(samples, "launch.accepts", {}), 0);
  EXPECT_EQ(value_of(samples, "launch.untracked", {}), 2);

  for (const char* body : {"", "{}", "[]"})
    EXPECT_TRUE(all_unknown(launchers->interpret(answer(kM1, "mesos/launch", body)))) << body;
  EXPECT_TRUE(launchers->interpret(answer(kM2, "mesos/launch", "{}")).empty());
}

}  // namespace
}  // namespace zq::test
