// Tests the warnings of `agents doctor` about the caller's own certificate.
#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/fleet/authority.h"
#include "tests/support/netns_fixture.h"
#include "tests/unit/controller/cli/command_call.h"

namespace zq {
namespace {

using std::chrono::days;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

// Calls it for a node with this agent, as alice, whose certificate ends then.
test::Called examine_as_alice(const std::string& agent, days valid) {
  const test::TempDir dir;
  const Authority authority = test::value_of(Authority::create(dir.path() + "/pki"));
  const std::string identity = test::value_of(authority.issue({Role::kOperator, "alice"}, valid)).path;
  const std::string cluster = dir.path() + "/cluster.toml";
  std::ofstream(cluster) << "name = \"one\"\n[[region]]\nname = \"here\"\n[[region.zone]]\nname = "
                            "\"a\"\nnode = [{ name = \"a1\", addresses = [\"10.66.1.1\"], agent = \""
                         << agent << "\" }]\n";
  ::setenv("ZONEQUAKE_IDENTITY", identity.c_str(), 1);
  test::Called called = test::call_command(add_agents_command, {"agents", "doctor", "--cluster", cluster});
  ::unsetenv("ZONEQUAKE_IDENTITY");
  return called;
}

TEST(DoctorCommand, SaysThatTheCallersCertificateIsOver) {
  const test::Called called = examine_as_alice("127.0.0.1:1", days(-1));
  EXPECT_EQ(called.exit_code, kExitUndecided);
  EXPECT_THAT(called.err, AllOf(HasSubstr("your certificate expired"),
                                HasSubstr("zonequake agents pki issue operator alice"), Not(HasSubstr("running"))));
}

TEST(DoctorCommand, SaysWhenTheCallersCertificateEnds) {
  const std::string ends = "your own certificate";
  const std::string absent = "unix:/nonexistent/agent.sock";
  EXPECT_THAT(examine_as_alice(absent, days(3)).err,
              AllOf(HasSubstr(ends), HasSubstr("expires in 3 days"),
                    HasSubstr("zonequake agents pki issue operator alice"), HasSubstr("running")));
  EXPECT_THAT(examine_as_alice(absent, days(300)).err, Not(HasSubstr(ends)));
}

}  // namespace
}  // namespace zq
