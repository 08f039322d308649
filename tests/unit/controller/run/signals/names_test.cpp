// Host names that a run has to look up, and their addresses in all queries.
#include "controller/run/signals/names.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "controller/run/signals/signal_hub.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

TEST(UsedNames, AreThoseOfEndpointsWhereTheyAreQueried) {
  const auto cluster = parse_cluster(R"(name = "named"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["x"], addresses = ["10.66.1.1"], agent = "unix:/a1" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", roles = ["y"], addresses = ["10.66.2.1"], agent = "unix:/b1" }]
[[system]]
name     = "store"
kind     = "etcd"
nodes    = "role:x"
endpoint = "http://{name}.example:2379"
[[system]]
name     = "keeper"
kind     = "zookeeper"
nodes    = "all"
endpoint = "{ip}:2181"
)",
                                     "named.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  const auto hub = SignalHub::make(*cluster, Experiment{}, "run", {});
  ASSERT_TRUE(hub) << hub.error().message;
  const auto used = (*hub)->used_names();
  ASSERT_THAT(used, SizeIs(2));
  ASSERT_THAT(used[0], SizeIs(1));
  EXPECT_EQ(used[0].begin()->name, "a1.example");
  EXPECT_THAT(used[0].begin()->user,
              HasSubstr("named.toml:14:13: system 'store' with endpoint 'http://{name}.example"));
  EXPECT_THAT(used[1], IsEmpty()) << "addresses need no name server";

  zonequake::HostName found;
  found.set_name("a1.example");
  found.add_addresses("10.66.1.7");
  (*hub)->pin_names({{found}, {}});
  const auto sets = (*hub)->query_sets({});
  ASSERT_EQ(sets[0].names_size(), 1);
  EXPECT_EQ(sets[0].names(0).addresses(0), "10.66.1.7");
  EXPECT_EQ(sets[1].names_size(), 0);
}

// A target that is missed here could be an undeclared proxy that relays around a partition.
TEST(Targets, IncludeEveryAddressAndUrlAmongTheArgumentsOfACommand) {
  NodeQuery query;
  for (const char* argument : {"client", "--endpoints", "http://lb1:2379,https://[fd66::2]:2379", "10.66.1.3",
                               "http://lb4/find?text=two words", "plain,words"}) {
    query.query.mutable_exec()->add_argv(argument);
  }
  std::vector<SignalHub::Target> targets;
  add_targets({query}, {}, "a check", targets);
  std::vector<std::string> hosts;
  for (const SignalHub::Target& target : targets) hosts.push_back(target.host);
  EXPECT_THAT(hosts, testing::ElementsAre("lb1", "fd66::2", "10.66.1.3", "lb4"));
}

}  // namespace
}  // namespace zq
