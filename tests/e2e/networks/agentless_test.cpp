// Nodes without an agent that do not answer every kind of probe.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::AllOf;
using testing::HasSubstr;

// A managed database: no agent, no answer to pings.
TEST(Agentless, ANodeThatAnswersNoPingsIsProbedOnATcpPort) {
  Workspace work("bare-one-sided.toml");
  const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60));
  ASSERT_EQ(up.exit_code, 0) << up.out << up.err;
  for (const char* node : {"b1", "b2"}) {
    test::TestNetns(work.netns(node)).run([] {
      for (const char* family : {"ipv4/icmp_echo_ignore_all", "ipv6/icmp/echo_ignore_all"})
        std::ofstream(std::string("/proc/sys/net/") + family) << "1\n";
    });
  }
  const std::string experiment = work.file("e.toml", R"toml(title  = "The database is cut off"
caveat = "control"
[[phase]]
name  = "baseline"
lasts = "4s"
[[phase]]
name  = "cut"
lasts = "8s"
[[phase.fault]]
kind = "one-way"            # no agent can verify what zone b sends
from = "zone:a"
to   = "zone:b"
[[phase]]
name  = "recovery"
lasts = "5s"
[[expect]]
id         = "nothing-passes"
during     = "cut"
eventually = "max(net.reachable{from_zone=a, to_zone=b}) == 0"
within     = "5s"
[[expect]]
id         = "heals"
during     = "recovery"
eventually = "min(net.reachable) == 1"
within     = "5s"
)toml");
  const auto run = [&](const std::string& cluster) {
    return run_to_end({zonequake(), "run", experiment, "--cluster", cluster, "--db", work.db()}, seconds(60));
  };
  const auto refused = run(work.cluster_file());
  EXPECT_EQ(refused.exit_code, 2) << refused.out << refused.err;
  EXPECT_THAT(value_of(work.store().run(1)).reason, AllOf(HasSubstr("pings"), HasSubstr("tcp_probe_port = 5432")));

  std::string text = value_of(read_file(work.cluster_file()));
  replace_all(text, "agent = \"none\"", "tcp_probe_port = 5432, agent = \"none\"");
  const auto done = run(work.file("answers.toml", text));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
}

}  // namespace
}  // namespace zq::e2e
