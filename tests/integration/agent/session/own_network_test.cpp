// Tests that an agent whose container was recreated reports that cause, and not its symptoms.
#include "tests/integration/agent/session/agent_fixture.h"

namespace zq::test {
namespace {

using testing::HasSubstr;

constexpr const char* kGone = "the agent's network namespace is no longer in use; restart the agent";

// Expects the message in the run, and before the next one.
void expect_reported(Fleet& fleet, const std::string& why) {
  EXPECT_TRUE(wait_until([&] { return !fleet.heart(0).violations().empty(); }, 10s));
  EXPECT_EQ(fleet.heart(0).violations(), fmt::format("{} ({})", kGone, why));
  fleet.stop_heart(0);
  const auto described = fleet[0].describe();
  ASSERT_EQ(described.reply.missing_size(), 1);
  EXPECT_THAT(described.reply.missing(0), HasSubstr(kGone));
  (void)fleet[0].disarm(fleet.run());
  auto next = fleet.arm_request(fleet[0]);
  next.mutable_run()->set_run("next");
  const auto refused = fleet[0].arm(next);
  EXPECT_EQ(refused.code(), kPrecondition);
  EXPECT_THAT(refused.status.error_message(), HasSubstr(kGone));
}

TEST(OwnNetwork, ThatHasLostItsDevicesIsGone) {
  Fleet fleet(2);
  fleet.arm();
  fleet[0].netns().ip("link del up0");
  expect_reported(fleet, "it has only a loopback interface");
}

TEST(OwnNetwork, WhoseNameIsAnothersIsGone) {
  Fleet fleet(2);
  fleet.arm();
  const std::string& name = fleet[0].netns().name();
  shell("ip netns del " + name);
  shell("ip netns add " + name);
  expect_reported(fleet, "--netns " + name + " was replaced or deleted");
}

}  // namespace
}  // namespace zq::test
