#include "controller/cli/live/results_site.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "controller/cli/commands.h"
#include "results/store/database.h"
#include "results/store/migrations.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

class ResultsSiteTest : public test::WholeRun {
 protected:
  ResultsSite site() { return ResultsSite::open(path()).value(); }

  void put_day(std::int64_t started, GameDayEnd end, std::optional<RunId> run) {
    GameDayRecord day;
    day.started_wall_ns = started;
    day.timezone = "UTC";
    day.cluster_name = record().cluster_name;
    day.end = end;
    day.controller = own_identity().value();
    GameDayExperimentRecord& experiment = day.experiments.emplace_back();
    if (run) experiment.began_wall_ns = experiment.run_wall_ns = store().run(*run)->started_wall_ns;
    ASSERT_TRUE(put_game_day(store(), day));
  }
};

TEST_F(ResultsSiteTest, ListsEachRunWithItsOwnVerdictAndLabels) {
  recorded();
  recorded();
  RunRecord other = record();
  other.started_wall_ns = 1'000'000;
  other.labels = {{"release", "8"}};
  ASSERT_TRUE(store().finish_run(store().begin_run(other).value(), RunVerdict::kInvalid, "why"));
  const auto index = site().page("index.html").value();
  EXPECT_EQ(index["runs"].at(2).dump(), R"([3,1,"invalid",1])");
  ASSERT_EQ(index["descriptions"].size(), 2U);
  EXPECT_EQ(index["descriptions"][1].dump(),
            R"(["An agent-only zone is partitioned","T1-C2","swarm-3",{"release":"8"},{"swarm":"20.10.24"}])");
}

TEST_F(ResultsSiteTest, LinksAGameDayAndItsRuns) {
  recorded();
  put_day(5, GameDayEnd::kCompleted, recorded());
  EXPECT_FALSE(site().page("run-1.html")->contains("part_of"));
  EXPECT_EQ(site().page("run-2.html").value()["part_of"]["page"], "gameday-5.html");
  EXPECT_EQ(site().page("gameday-5.html").value()["experiments"][0]["run"], 2);
  EXPECT_EQ(site().live({}, {}).value()["run"]["run"]["id"], 2);
  put_day(6, GameDayEnd::kRunning, {});
  EXPECT_FALSE(site().live({}, {})->contains("run")) << "an old verdict is not this game day's";
}

TEST_F(ResultsSiteTest, FollowsTheRunInProgressEvenIfANewerOneHasEnded) {
  EXPECT_FALSE(site().live({}, {})->contains("run"));
  const RunId running = begin(), ended = recorded();
  EXPECT_EQ(site().live({}, {}).value()["run"]["run"]["id"], running);
  EXPECT_EQ(site().live(ended, {}).value()["run"]["run"]["id"], ended);
}

TEST_F(ResultsSiteTest, WritesOnlyTheSelectedRunsAndTheirComparison) {
  put_day(5, GameDayEnd::kCompleted, recorded());
  recorded();
  recorded();
  const std::string folder = path() + ".site";
  const auto called =
      test::call_command(add_report_command, {"report", "2", "3", "--format=site", "-o", folder, "--db", path()});
  ASSERT_EQ(called.exit_code, 0) << called.err;
  std::set<std::string> names;
  for (const auto& file : std::filesystem::directory_iterator(folder)) names.insert(file.path().filename());
  EXPECT_THAT(names, testing::ElementsAre("compare.html", "index.html", "run-2.html", "run-3.html"));
}

TEST_F(ResultsSiteTest, ACopyOfOlderResultsLastsUntilTheirFileChanges) {
  EXPECT_FALSE(site().is_current_copy()) << "results of this release need no copy";
  const std::string old = path() + ".old", link = path() + ".link";
  ASSERT_TRUE(open_database(old, migrations().first(1)));
  std::filesystem::create_symlink(old, link);
  ResultsSite copy = ResultsSite::open(link).value();
  EXPECT_TRUE(copy.page("index.html"));
  EXPECT_TRUE(copy.is_current_copy());
  const Result<Store> writer = Store::open(old);
  ASSERT_TRUE(writer);
  EXPECT_FALSE(copy.is_current_copy());
}

TEST_F(ResultsSiteTest, NoPageHasMarkupFromTheStore) {
  RunRecord run = record();
  run.title = run.cluster_name = run.labels["<img>"] = "</script><img src=x>\xff";
  ASSERT_TRUE(store().begin_run(run));
  for (const std::string& name : site().page_names()) {
    const std::string html = site_html(site().page(name).value(), true);
    EXPECT_NE(html.find("img src=x"), html.npos) << name;
    EXPECT_EQ(html.find("<img"), html.npos) << name;
  }
}

}  // namespace
}  // namespace zq
