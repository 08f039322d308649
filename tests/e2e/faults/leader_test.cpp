// A fault that targets "the leader" hits the node that is the leader when the fault starts.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;

// The leader is cut off twice. Cut off, it loses its place to another, so that the second cut is
// about that one.
TEST(Leader, ASecondCutHitsTheNewOne) {
  Workspace work("etcd-3.toml");
  std::string text = R"toml(title  = "The leader is cut off, twice"
caveat = "T2-C6"
[select]
cut = "node_of(leader(coordinator))"
[steady]
holds = ["count(coordinator.leads == 1) == 1", "min(coordinator.serves) == 1"]
[[phase]]
name  = "baseline"
lasts = "4s"
)toml";
  for (const std::string phase : {"first", "whole", "second"}) {
    text += "[[phase]]\nname  = \"" + phase + "\"\nlasts = \"8s\"\n";
    if (phase == "whole") continue;
    text += "[[phase.fault]]\nkind    = \"partition\"\nbetween = [\"cut\", \"!cut\"]\n";
  }
  text += "[[phase]]\nname  = \"recovery\"\nlasts = \"6s\"\n";
  for (const std::string phase : {"first", "second"}) {
    text += "[[expect]]\nid         = \"" + phase + "-is-cut\"\nduring     = \"" + phase +
            "\"\neventually = \"max(net.reachable{from=cut}) == 0 and "
            "min(net.reachable{from!=cut, to!=cut}) == 1\"\nwithin     = \"5s\"\n";
  }
  const auto done = run_to_end(work.run_command(work.file("e.toml", text)), seconds(150));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;

  const Store store = work.store();
  std::map<std::string, std::map<std::string, int>> open;  // phase -> node -> paths from it
  for (const PathRecord& path : value_of(store.paths(1))) {
    open[path.stage][path.from] += path.expected_cut ? 0 : 1;
  }
  const auto cut_off = [&](const std::string& stage) {
    std::string nodes;
    for (const auto& [node, paths] : open[stage]) nodes += paths == 0 ? node : "";
    return nodes;
  };
  const std::string first = cut_off("during:first"), second = cut_off("during:second");
  EXPECT_EQ(first.size(), 2U) << first;
  EXPECT_EQ(second.size(), 2U) << second;
  EXPECT_NE(first, second);
  std::vector<std::string> said;
  for (const EventRecord& event : value_of(store.events(1))) said.push_back(event.text);
  EXPECT_THAT(said, testing::Contains(first + " is the leader of etcd when the faults of phase 'first' start"));
  EXPECT_THAT(said, testing::Contains(second + " is the leader of etcd when the faults of phase 'second' start"));
  std::printf("first %s, second %s\n", first.c_str(), second.c_str());
}

}  // namespace
}  // namespace zq::e2e
