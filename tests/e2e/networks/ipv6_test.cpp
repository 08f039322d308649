// Clusters whose nodes have no IPv4 address. Each takes half a minute.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <regex>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;

void remove_ipv4(std::string& text) { text = std::regex_replace(text, std::regex("\"10\\.[0-9.]+\", ?"), ""); }

struct Ipv6Case {
  const char* name;
  const char* cluster;
  const char* system;  // the system that a client writes to; null: none
};

void PrintTo(const Ipv6Case& test_case, std::ostream* out) { *out << test_case.name; }

class Ipv6Alone : public ::testing::TestWithParam<Ipv6Case> {};

TEST_P(Ipv6Alone, IsCutWatchedAndWrittenTo) {
  Workspace work(GetParam().cluster, remove_ipv4);
  std::string experiment = R"toml(title  = "A zone is cut off, over IPv6 alone"
caveat = "control"
[[phase]]
name  = "baseline"
lasts = "4s"
[[phase]]
name  = "cut"
lasts = "8s"
[[phase.fault]]
kind    = "partition"
between = ["zone:c", "!zone:c"]
[[phase]]
name  = "recovery"
lasts = "4s"
[[expect]]
id         = "nothing-passes"
during     = "cut"
eventually = "max(net.reachable{from_zone=a, to_zone=c}) == 0"
within     = "5s"
)toml";
  if (GetParam().system != nullptr) {
    experiment +=
        "[[expect]]\nid = \"written\"\nduring = \"cut\"\nwithin = \"8s\"\n"
        "eventually = \"min(write.acknowledged{zone!=c}) >= 5\"\n"
        "[[client]]\nsystem = \"" +
        std::string(GetParam().system) + "\"\n";
  }
  const auto done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(240));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
}

INSTANTIATE_TEST_SUITE_P(Clusters, Ipv6Alone,
                         ::testing::Values(Ipv6Case{"Etcd", "etcd-3.toml", "etcd"},
                                           Ipv6Case{"Zookeeper", "zookeeper-3.toml", "zookeeper"},
                                           Ipv6Case{"Redis", "redis-sentinel-3.toml", "redis"},
                                           Ipv6Case{"Patroni", "patroni-3.toml", "patroni"},
                                           Ipv6Case{"Swarm", "swarm-one-zone.toml", nullptr}),
                         [](const auto& instance) { return std::string(instance.param.name); });

// The run is refused before anything is started, and with the reason.
TEST(Ipv6, IsRefusedWhereTheSoftwareKnowsNone) {
  Workspace work("mesos-t1", [](std::string& text) {
    text = std::regex_replace(text, std::regex(R"(10\.66\.(\d)\.(\d))"), "fd66:$1::$2");
  });
  const auto refused = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60));
  EXPECT_EQ(refused.exit_code, 64) << refused.out << refused.err;
  EXPECT_THAT(refused.err, testing::HasSubstr("has no IPv4 address: Apache Mesos listens on IPv4"));
}

}  // namespace
}  // namespace zq::e2e
