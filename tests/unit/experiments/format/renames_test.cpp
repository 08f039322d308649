// Files with the former names of keys and values still work, with a warning.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "experiments/format/experiment/action_difference.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "tests/unit/experiments/test_files.h"

namespace zq {
namespace {

constexpr const char* kFormerExperiment = R"(title = "Former names"
page = "First."
control = "severed"
[[expect]]
page = "Second."
id = "reachable"
during = "recovery"
always = "min(net.reachable) == 1"
[[phase]]
name = "baseline"
lasts = "5s"
[[phase]]
name = "recovery"
lasts = "5s"
)";

TEST(Renames, FormerNamesInAnExperimentWorkWithAWarning) {
  const auto experiment = parse_experiment(kFormerExperiment, "x");
  ASSERT_TRUE(experiment) << experiment.error().message;
  EXPECT_EQ(experiment->quote, "First.");
  EXPECT_EQ(experiment->expectations.at(0).quote, "Second.");
  EXPECT_TRUE(experiment->disconnects_agents);
  EXPECT_EQ(experiment->text, kFormerExperiment);
  EXPECT_THAT(warnings_about(*experiment), testing::ElementsAre("x:2:1: 'page' is now called 'quote'",
                                                                "x:3:12: 'severed' is now called 'disconnected'",
                                                                "x:5:1: 'page' is now called 'quote'"));
}

TEST(Renames, FormerNamesInAClusterWorkWithAWarning) {
  const auto cluster = parse_cluster(R"(name = "c"
[[region]]
name = "r"
[[region.zone]]
name = "a"
[[region.zone.node]]
name = "db"
addresses = ["10.0.0.1"]
agent = "none"
answers_on = 5432
labels = { answers_on = "free" }
)",
                                     "x");
  ASSERT_TRUE(cluster) << cluster.error().message;
  EXPECT_EQ(cluster->nodes.at(0).tcp_probe_port, 5432);
  EXPECT_THAT(cluster->warnings, testing::ElementsAre("x:10:1: 'answers_on' is now called 'tcp_probe_port'"));
}

TEST(Renames, FormerKeyBesideTheCurrentOneIsAnError) {
  const auto both = parse_experiment(std::string("quote = \"New.\"\n") + kFormerExperiment, "x");
  ASSERT_FALSE(both);
  EXPECT_THAT(both.error().message, testing::HasSubstr("x:3:1: unknown key 'page'"));
}

TEST(Renames, StoredRunMatchesTheConvertedExperiment) {
  Experiment converted;
  converted.text = testing_files::with(kFormerExperiment, "severed", "disconnected");
  EXPECT_FALSE(find_action_difference(kFormerExperiment, converted).has_value());
}

}  // namespace
}  // namespace zq
