// Tests the cases of `agents` that need no other machine.
#include <gmock/gmock.h>

#include <fstream>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "tests/support/netns_fixture.h"
#include "tests/unit/controller/cli/command_call.h"

namespace zq {
namespace {

using testing::HasSubstr;

// A forwarded socket in its place would lead to itself.
TEST(FleetCommand, DoesNotForwardTheSocketOfTheLocalAgent) {
  const test::TempDir dir;
  const std::string cluster = dir.path() + "/cluster.toml";
  std::ofstream(cluster) << R"(name = "one"
[[region]]
name = "here"
[[region.zone]]
name = "a"
node = [{ name = "m1", addresses = ["10.66.1.1"], agent = "unix:/run/zonequake/agent.sock" }]
)";
  const test::Called connected = test::call_command(add_agents_command, {"agents", "connect", "--cluster", cluster});
  EXPECT_EQ(connected.exit_code, kExitBadInput);
  EXPECT_THAT(connected.out, HasSubstr("m1 is this machine, whose own agent listens"));
  EXPECT_THAT(connected.err, HasSubstr("no other node has"));
}

}  // namespace
}  // namespace zq
