// random() in selectors, and its seed.
#include <gmock/gmock.h>

#include <algorithm>
#include <map>
#include <set>

#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "tests/unit/controller/plan/plan_builder.h"

namespace zq {
namespace {

Result<NodeSet> drawn_nodes(std::string_view text, std::uint32_t seed) {
  Selector chosen = test::selector(text);
  chosen.set_seed(seed);
  return chosen.resolve(test::three_zones(), {}, nullptr);
}

Experiment random_experiment(const std::string& head) {
  const std::string text = "title = 'Random'\n" + head + R"toml(
[limits]
quorum_loss = true
[[phase]]
name = "baseline"
lasts = "5s"
[[phase]]
name = "off"
lasts = "5s"
[[phase.fault]]
kind = "partition"
between = ["random(2, all)", "!random(2, all)"]
[[phase]]
name = "recovery"
lasts = "5s"
[[expect]]
id = "connected"
during = "recovery"
always = "max(net.reachable) == 1"
)toml";
  return parse_experiment(text, "random.toml").value();
}

TEST(RandomSelector, TakesACountOrAShareOfItsOperand) {
  for (const auto& [text, count] : std::map<std::string, std::size_t>{{"random(4, all)", 4},
                                                                      {"random(50%, all)", 3},
                                                                      {"random(49.9%, all)", 2},
                                                                      {"random(1%, all)", 1},
                                                                      {"random(100%, all)", 6},
                                                                      {"random(50%, !all)", 0}}) {
    EXPECT_EQ(drawn_nodes(text, 1).value().size(), count) << text;
  }
  EXPECT_EQ(drawn_nodes("random(2, zone:b)", 1).value(), (NodeSet{2, 3}));
  EXPECT_THAT(drawn_nodes("random(3, zone:b)", 1).error().message, testing::HasSubstr("cannot select 3 of 2 nodes"));
}

TEST(RandomSelector, PicksEveryNodeEquallyOften) {
  std::map<NodeId, int> picked;
  for (std::uint32_t seed = 0; seed < 600; ++seed) {
    const NodeSet two = drawn_nodes("random(2, all)", seed).value();
    EXPECT_TRUE(std::ranges::includes(drawn_nodes("random(3, all)", seed).value(), two));
    for (const NodeId node : two) ++picked[node];
  }
  for (NodeId node = 0; node < 6; ++node) EXPECT_NEAR(picked[node], 200, 45) << node;
}

TEST(RandomSelector, RefusesBadAmountsAndOtherFilesThanExperiments) {
  for (const char* text : {"random(0, all)", "random(1.5, all)", "random(101%, all)", "random(all)", "random(-1, all)",
                           "random(nan, all)", "random(inf, all)", "random(2 all)", "random("}) {
    EXPECT_FALSE(Selector::parse(text, {})) << text;
  }
  const auto unseeded = test::selector("random(1, all)").resolve(test::three_zones(), {}, nullptr);
  ASSERT_FALSE(unseeded);
  EXPECT_THAT(unseeded.error().message, testing::HasSubstr("only in experiments"));
}

TEST(RandomSelector, TheRecordedSeedSelectsTheSameNodesAgain) {
  const Cluster cluster = test::three_zones();
  std::set<std::vector<std::vector<NodeId>>> choices;
  for (int i = 0; i < 20; ++i) {
    const Plan first = test::plan_of(cluster, random_experiment("")).value();
    ASSERT_TRUE(first.seed);
    choices.insert(first.groups);
    EXPECT_THAT(plan_to_json(first, cluster), testing::HasSubstr(fmt::format("\"seed\": {}", *first.seed)));
    Experiment by_option = random_experiment("");
    set_seed(by_option, *first.seed);
    EXPECT_EQ(test::plan_of(cluster, by_option).value().groups, first.groups);
    const Experiment by_key = random_experiment(fmt::format("seed = {}", *first.seed));
    EXPECT_EQ(test::plan_of(cluster, by_key).value().groups, first.groups);
  }
  EXPECT_GT(choices.size(), 1U);
}

}  // namespace
}  // namespace zq
