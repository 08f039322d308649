// Tests how experiment files use shared definitions.
#include <gmock/gmock.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "controller/systems/files.h"

namespace zq {
namespace {

class SharedDefinitions : public testing::Test {
 protected:
  void SetUp() override { std::filesystem::create_directory(folder_); }
  void TearDown() override { std::filesystem::remove_all(folder_); }

  // `rest` starts on line 6 of e.toml, and `defined` on line 1 of shared.toml.
  Result<Experiment> load(const std::string& rest, const std::string& defined = "") {
    std::ofstream(folder_ + "shared.toml") << defined << R"(
[quote]
first = "One."
second = "Two."
[experiment.start]
steady = { holds = ["min(net.reachable) == 1"], for = "4s", timeout = "9s" }
phase = [{ name = "baseline", lasts = "5s" }]
[expect.up]
quote = "{first} {second}"
during = "recovery"
always = "min(net.reachable{to_zone={zone}}) == 1"
with = { zone = "a" }
[expect.mostly-up]
use = "up"
id = "mostly-{zone}"
tolerate = "2s"
[expect.both]
use = ["up", "mostly-up"]
)";
    std::ofstream(folder_ + "e.toml") << "# Why.\ntitle = 't'\ninclude = ['shared.toml']\nuse = 'start'\n"
                                      << "phase = [{ name = 'recovery', lasts = '5s' }]\n"
                                      << rest;
    return load_experiment(folder_ + "e.toml");
  }

  const std::string folder_ = testing::TempDir() + fmt::format("zq-definitions-{}/", ::getpid());
};

TEST_F(SharedDefinitions, OwnKeysReplaceValuesMergeTablesAndExtendArrays) {
  const auto loaded = load("steady = { holds = ['max(net.loss) == 0'], for = '1s' }\n[[expect]]\nuse = 'up'");
  ASSERT_TRUE(loaded) << loaded.error().message;
  EXPECT_EQ(loaded->steady.holds.size(), 2U);
  EXPECT_EQ(loaded->steady.hold_for, from_seconds(1));
  EXPECT_EQ(loaded->steady.timeout, from_seconds(9));
  EXPECT_EQ(loaded->expectations.at(0).id, "up");
  EXPECT_EQ(loaded->expectations.at(0).quote, "One. Two.");
  EXPECT_EQ(loaded->expectations.at(0).condition.text(), "min(net.reachable{to_zone=a}) == 1");
}

TEST_F(SharedDefinitions, AListGivesOneExpectationEach) {
  const auto loaded = load("[[expect]]\nuse = ['both', 'nodes-return']\nduring = 'baseline'\nwith.zone = 'b'");
  ASSERT_TRUE(loaded) << loaded.error().message;
  ASSERT_EQ(loaded->expectations.size(), 3U);
  for (const Expectation& expectation : loaded->expectations) EXPECT_EQ(expectation.during, "baseline");
  EXPECT_EQ(loaded->expectations[0].tolerate.time, Nanos{});
  EXPECT_EQ(loaded->expectations[1].tolerate.time, from_seconds(2));
  EXPECT_EQ(loaded->expectations[1].id, "mostly-b");
}

TEST_F(SharedDefinitions, TheStoredTextDependsOnlyOnWhatWasUsed) {
  const auto text_with = [&](const std::string& more) {
    return load("[[expect]]\nuse = 'mine'", "[expect.mine]\nuse = 'up'\n" + more).value().text;
  };
  const std::string stored = text_with("");
  EXPECT_THAT(stored, testing::StartsWith("# Why.\n"));
  EXPECT_EQ(text_with("[expect.unused]"), stored);
  EXPECT_NE(text_with("tolerate = '1s'"), stored);
  EXPECT_EQ(parse_experiment(stored, folder_ + "e.toml").value().expectations.at(0).tolerate.time, Nanos{});
  EXPECT_FALSE(parse_experiment(stored + "[[expect]]\nuse = 'nodes-return'", "stored"));
}

TEST_F(SharedDefinitions, EveryMistakeHasItsFileAndLine) {
  struct Mistake {
    std::string expect, defined, place;
  };
  for (const auto& [expect, defined, place] : std::vector<Mistake>{
           {"use = 'pu'", "", "e.toml:7:8:"},
           {"use = []", "", "e.toml:7:7:"},
           {"use = 1", "", "e.toml:7:7:"},
           {"use = ['up', 1]", "", "e.toml:7:14:"},
           {"use = 'up'\nwith.zoen = 'b'", "", "e.toml:8:6:"},
           {"use = 'up'\nwith = 'b'", "", "e.toml:8:9:"},
           {"use = 'up'\nquote = 'x {third}'", "", "e.toml:8:12:"},
           {"use = 'up'\ntolerat = '1s'", "", "e.toml:8:1:"},
           {"use = 'x'", "[expect.x]\nuse = 'up'\ntitle = '{level}'", "e.toml:6:1:"},
           {"use = 'x'", "[expect.x]\nuse = 'x'", "shared.toml:2:8:"},
           {"use = 'x'", "[expect.x]\nduring = 'recovery'\nalways = 'min(net.reachable) == == 1'", "shared.toml:3:30:"},
           {"use = 'up'", "[expect.nodes-return]", "shared.toml:1:9:"},
           {"use = 'up'", "[expect]\nx = 1", "shared.toml:2:5:"},
           {"use = 'up'", "[expekt.x]", "shared.toml:1:2:"},
           {"use = 'up'", "[expect.x]\ntitle = 'http://user:hunter2@host'", "shared.toml:2:"}}) {
    const auto loaded = load("[[expect]]\n" + expect, defined);
    ASSERT_FALSE(loaded) << expect << "\n" << defined;
    EXPECT_EQ(loaded.error().code, ErrorCode::kInput);
    EXPECT_THAT(loaded.error().message, testing::HasSubstr(place));
  }
}

}  // namespace
}  // namespace zq
