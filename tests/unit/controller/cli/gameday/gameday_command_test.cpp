// Tests `gameday` without a cluster: the built-in example, invalid files and refusals.
#include <SQLiteCpp/Database.h>
#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "results/report/services/fault_table.h"
#include "results/report/table.h"
#include "results/verdict/services/service_verdict.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/compare/recorded_series.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using test::Called;
using testing::AllOf;
using testing::HasSubstr;

class GameDayCommand : public ::testing::Test {
 protected:
  static Called call(std::vector<std::string> words) {
    words.insert(words.begin(), "gameday");
    return test::call_command(add_gameday_command, words);
  }
  // Returns the path of a game day on the cluster bare-3x2.
  std::string file_with(const std::string& text) {
    const std::string path = folder_.file("mine.toml");
    std::ofstream(path) << "title = \"Mine\"\ncluster = \"bare-3x2\"\ntimezone = \"UTC\"\n" << text;
    return path;
  }

  test::TemporaryDirectory folder_;
};

TEST_F(GameDayCommand, PlansWhatComesWithIt) {
  ::setenv("COLUMNS", "80", 1);
  const Called plan = call({"plan", "first"});
  ::unsetenv("COLUMNS");
  ASSERT_EQ(plan.exit_code, kExitPassed) << plan.err;
  EXPECT_THAT(plan.out, AllOf(HasSubstr("A first game day on cluster bare-3x2: 2 experiments"),
                              HasSubstr("\nBlast radius of all experiments"), HasSubstr("  zones cut off: "),
                              HasSubstr("nodes impaired: 6 of 6"), HasSubstr("\nGuards"),
                              HasSubstr("\nInside an allowed window now\n")));
  for (const std::string_view line : lines_of(plan.out)) EXPECT_LE(length(line), 80U) << line;
}

TEST_F(GameDayCommand, PlansForPrograms) {
  const Called plan = call({"plan", "first", "--json"});
  const auto document = parse_json(plan.out);
  ASSERT_TRUE(document.is_object()) << plan.out;
  EXPECT_EQ(document["experiments"].size(), 2U);
  EXPECT_EQ(document["nodes_impaired"], 6);
  EXPECT_EQ(document["may_run"], true);
}

TEST_F(GameDayCommand, FindsFilesBesideItsOwn) {
  std::filesystem::copy(ZQ_SOURCE_DIR "/experiments/examples/reject.toml", folder_.file("cut.toml"));
  const auto planned =
      plan_game_day(file_with("[[experiment]]\nrun = \"cut.toml\"\npause = \"5m\"\n"
                              "[[experiment]]\nrun = \"cut.toml\"\npause = \"9h\"\n"));
  ASSERT_TRUE(planned) << planned.error().message;
  EXPECT_EQ(planned->experiments[0].experiment.path, folder_.file("cut.toml"));
  EXPECT_EQ(planned->lasts, 2 * planned->experiments[0].lasts + std::chrono::minutes(5))
      << "nothing follows the last pause";
}

TEST_F(GameDayCommand, HasAnExperimentForEachZoneOfSurvive) {
  const auto plan_with = [&](const std::string& keys) {
    std::ofstream(folder_.file("shop.toml")) << "title = 'Shop'\ncluster = 'shop'\n[[experiment]]\n" << keys;
    return plan_game_day(folder_.file("shop.toml"));
  };
  const auto planned = plan_with("survive = 'isolate'\n[[experiment]]\nsurvive = 'slow'\nzones = ['b']");
  ASSERT_TRUE(planned) << planned.error().message;
  EXPECT_EQ(planned->experiments.size(), 4U);
  EXPECT_EQ(planned->experiments.at(0).lasts, std::chrono::seconds(5 + (12 + 45) + (12 + 20))) << "by recover_within";
  EXPECT_EQ(planned->day.experiments.at(3).run, "survive-slow-zone-b");
  EXPECT_THAT(planned->blast.zones_cut, testing::ElementsAre("a", "b", "c"));
  for (const char* keys : {"survive = 'flood'", "survive = 'down'\nrun = 'x'", "survive = 'down'\nzones = ['z']"})
    EXPECT_FALSE(plan_with(keys)) << keys;

  const auto failovers = plan_with("failover = 'all'\nstores = ['10.9.0.1']\naway = '5s'");
  ASSERT_TRUE(failovers) << failovers.error().message;
  EXPECT_EQ(failovers->day.experiments.at(1).run, "failover-same-address-store-10.9.0.1");
  EXPECT_FALSE(plan_with("failover = 'all'")) << "no game day looks for its stores";
}

using GameDayTable = test::RecordedSeries;

TEST_F(GameDayTable, HasTheStepsOfAllEntriesAndTheirAcceptedFailures) {
  const test::TemporaryDirectory folder;
  std::ofstream(folder.file("day.toml")) << "title = 'Shop'\ncluster = 'shop'\n"
                                            "[[experiment]]\nsurvive = 'flap'\nzones = ['a', 'b']\n"
                                            "[[experiment]]\nsurvive = 'all'\nzones = ['c']";
  PlannedGameDay planned = plan_game_day(folder.file("day.toml")).value();
  planned.cluster.services.at(0).accepted["flap:a"] = "OPS-1";
  GameDayRecord day;
  for (const GameDayExperiment& listed : planned.day.experiments) day.experiments.emplace_back().name = listed.run;
  std::vector<Check> refuted(1);
  refuted[0] = Check::of(CheckKind::kService, "shop", Question::kDuringFault);
  refuted[0].verdict = VerdictKind::kRefuted;
  for (const std::size_t i : {0U, 1U}) {
    record({.verdict = RunVerdict::kFailed});
    ASSERT_TRUE(store().put_verdicts(day.experiments[i].run.emplace(i + 1), refuted));
  }
  const std::string table =
      table_of_faults(Survival::load(store(), read_answers(planned, day, store()).at(0)).value()).render(200, false);
  EXPECT_THAT(table, AllOf(testing::ContainsRegex("flap +failed, accepted +failed +not run"),
                           HasSubstr("Not run: restart in c")));
  EXPECT_THAT(read_answers(planned, day, store()).at(0).services, testing::ElementsAre("shop"));
  day.experiments.pop_back();
  EXPECT_TRUE(read_answers(planned, day, store()).empty());
}

TEST_F(GameDayCommand, WarnsOfAGuardThatItsOwnCutsBreak) {
  const std::string guard = "[[guard]]\ntitle = \"all reach each other\"\n";
  const std::string cut = "[[experiment]]\nrun = \"" ZQ_SOURCE_DIR "/experiments/examples/three-way.toml\"\n";
  const std::string warning = "the guard 'all reach each other' will end the game day";
  const std::string broken = file_with(guard + "holds = \"min(net.reachable) == 1\"\n" + cut);
  EXPECT_THAT(call({"plan", broken}).out, HasSubstr(warning));
  EXPECT_EQ(parse_json(call({"plan", broken, "--json"}).out)["self_defeating"].size(), 1U);
  const std::string whole = file_with(guard + "holds = \"min(net.reachable{from_zone=a, to_zone=a}) == 1\"\n" + cut);
  EXPECT_THAT(call({"plan", whole}).out, AllOf(HasSubstr("all reach each other"), testing::Not(HasSubstr(warning))));
}

TEST_F(GameDayCommand, WarnsWhicheverZoneLeads) {
  const std::string path = folder_.file("leaders.toml");
  std::ofstream(path) << "title = \"Mine\"\ncluster = \"swarm-t2\"\ntimezone = \"UTC\"\n"
                         "[[guard]]\nholds = \"min(net.reachable) == 1\"\n"
                         "[[guard]]\nholds = \"min(net.reachable{from_zone=b, to_zone=c}) == 1\"\n"
                         "[[experiment]]\nrun = \"t2-c5-follower-zone\"\n";
  const Called planned = call({"plan", path, "--json"});
  ASSERT_EQ(planned.exit_code, kExitPassed) << planned.err;
  const auto warnings = parse_json(planned.out)["self_defeating"];
  ASSERT_EQ(warnings.size(), 1U) << "the other guard depends on who leads";
  EXPECT_THAT(std::string(warnings[0]), HasSubstr("will end the game day at once"));
}

TEST_F(GameDayCommand, SaysWhereAFileIsWrong) {
  const std::pair<std::string, std::string> wrong[] = {
      {"[[experiment]]\nrun = \"none.toml\"\n", "mine.toml:4:1: there is no experiment file"},
      {"[[experiment]]\nrun = \"t2-c5-follower-zone\"\n", "needs a system of kind"},
      {"[[guard]]\nholds = \"min(net.reachable{from_zone=z}) == 1\"\n"
       "[[experiment]]\nrun = \"t2-c5-follower-zone\"\n",
       "mine.toml:5:"},
      {"[[experiment]]\nrun = \"" ZQ_SOURCE_DIR "/experiments/examples/reject.toml\"\n"
       "[[notice]]\ncommand = [\"./none\"]\n",
       "mine.toml:6:1: cannot notify the command "},
  };
  for (const auto& [text, message] : wrong) {
    const Called plan = call({"plan", file_with(text)});
    EXPECT_EQ(plan.exit_code, kExitBadInput) << text;
    EXPECT_THAT(plan.err, HasSubstr(message));
  }
}

TEST_F(GameDayCommand, RefusesWindowsThatAreTooShort) {
  std::string experiment = read_file(ZQ_SOURCE_DIR "/experiments/examples/reject.toml").value_or("");
  replace_all(experiment, "\"15s\"", "\"2m\"");
  std::ofstream(folder_.file("cut.toml")) << experiment;
  const auto plan = [&](const std::string& until) {
    return call({"plan", file_with("[[allowed]]\nfrom = \"10:00\"\nto = \"" + until +
                                   "\"\n[[experiment]]\nrun = \"cut.toml\"\n")});
  };
  const Called refused = plan("10:01");
  EXPECT_EQ(refused.exit_code, kExitBadInput);
  EXPECT_THAT(refused.err, AllOf(HasSubstr("mine.toml:7:1: "), HasSubstr("for that long")));
  EXPECT_EQ(plan("11:00").exit_code, kExitPassed);
}

// systemd takes 2 for a success of the service, so no notification would be sent.
TEST_F(GameDayCommand, ResultsThatAreLockedAreNoVerdict) {
  std::ofstream(folder_.file("production.toml"))
      << "name = \"production\"\nlimits.max_zones_cut = 2\n[[region]]\nname = \"r\"\n"
         "[[region.zone]]\nname = \"a\"\n"
         "node = [{ name = \"a1\", addresses = [\"10.66.1.1\"], agent = \"unix:/a1\" }]\n"
         "[[region.zone]]\nname = \"b\"\n"
         "node = [{ name = \"b1\", addresses = [\"10.66.2.1\"], agent = \"unix:/b1\" }]\n";
  const std::string day = folder_.file("day.toml"), db = folder_.file("results.db");
  std::ofstream(day) << "title = \"Day\"\ncluster = \"production.toml\"\n"
                        "[[experiment]]\nrun = \"" ZQ_SOURCE_DIR "/experiments/examples/reject.toml\"\n";
  SQLite::Database other(db, SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE);
  other.exec("BEGIN EXCLUSIVE");
  const Called run = call({"run", day, "--yes", "--db", db});
  EXPECT_EQ(run.exit_code, kExitInternal);
  EXPECT_THAT(run.err, HasSubstr("another program keeps the database locked"));
}

TEST_F(GameDayCommand, SaysWhenItStartsByItself) {
  const auto plan = [&](const std::string& schedule) {
    return call(
        {"plan", file_with("owners = [\"ann\"]\nschedule = \"" + schedule +
                           "\"\n[[experiment]]\nrun = \"" ZQ_SOURCE_DIR "/experiments/examples/reject.toml\"\n")});
  };
  const Called planned = plan("Tue 10:00");
  EXPECT_EQ(planned.exit_code, kExitPassed) << planned.err;
  EXPECT_THAT(planned.out, AllOf(HasSubstr("\nOwners: ann\n"), HasSubstr("\nNext starts, in"), HasSubstr("  Tue ")));
  const Called over = plan("2026-01-05 10:00");
  EXPECT_EQ(over.exit_code, kExitPassed) << over.err;
  EXPECT_THAT(over.out, HasSubstr("The schedule has no future start"));
  const Called wrong = plan("10:00 tomorrow");
  EXPECT_EQ(wrong.exit_code, kExitBadInput);
  EXPECT_THAT(wrong.err, HasSubstr("schedule: "));
}

TEST_F(GameDayCommand, IsScheduledOnlyIfItsServiceCanReadEverySecret) {
  std::ofstream(folder_.file("production.toml")) << R"(name = "production"
limits.max_zones_cut = 2
[[region]]
name = "r"
zone = [{ name = "a", node = [{ name = "a1", addresses = ["10.66.1.1"], agent = "unix:/a1" }] },
        { name = "b", node = [{ name = "b1", addresses = ["10.66.2.1"], agent = "unix:/b1" }] }]
[[system]]
name = "etcd"
kind = "etcd"
nodes = "zone:a"
endpoint = "https://{ip}:2379"
credentials = "env:SECRET_A"
cert = "env:SECRET_B"
key = "env:SECRET_C"
options = { api = "env:SECRET_D" }
[[service]]
name = "shop"
http = "https://shop.example/"
cert = "env:SECRET_E"
key = "env:SECRET_F"
headers = { X-Token = "env:SECRET_G" }
[[signal]]
name = "queue"
kind = "measurement"
command = ["/bin/true", "--token=env:SECRET_H"]
[[hook]]
name = "power"
run = ["/bin/true", "env:SECRET_I"]
undo = ["/bin/true", "env:SECRET_J"]
witness = ["/bin/true", "env:SECRET_K"]
env = { TOKEN = "env:SECRET_L" }
[[notice]]
webhook = "env:SECRET_M"
secret = "env:SECRET_N"
)";
  const std::string day = folder_.file("day.toml"), environment = folder_.file("environment");
  std::ofstream(day) << "title = \"Day\"\ncluster = \"production.toml\"\nschedule = \"Tue 10:00\"\ntimezone = \"UTC\"\n"
                        "[[notice]]\nslack = \"env:SECRET_O\"\n"
                        "[[experiment]]\nrun = \"" ZQ_SOURCE_DIR "/experiments/examples/reject.toml\"\n";
  std::ofstream variables(environment);
  const auto schedule = [&] {
    return call({"schedule", day, "--dry-run", "--environment-file", environment, "--db", folder_.file("results.db")});
  };
  for (char letter = 'A'; letter <= 'O'; ++letter) {
    const std::string assignment = fmt::format("SECRET_{}=", letter);
    const Called refused = schedule();
    EXPECT_EQ(refused.exit_code, kExitBadInput);
    ASSERT_THAT(refused.err, HasSubstr(assignment));
    variables << assignment << "x\n" << std::flush;
  }
  const Called accepted = schedule();
  EXPECT_EQ(accepted.exit_code, kExitPassed) << accepted.err;
}

// A script with an unset variable must not believe that its game day is scheduled.
TEST(GameDaySchedule, RefusesAnEmptyFileName) {
  CLI::App app;
  int exit_code = 0;
  add_gameday_command(app, exit_code);
  EXPECT_THROW(app.parse(std::vector<std::string>{"", "schedule", "gameday"}), CLI::ValidationError);  // last first
}

TEST_F(GameDayCommand, HasNoHistoryBeforeItsFirstGameDay) {
  const std::string db = folder_.file("results.db");
  EXPECT_EQ(call({"history", "--db", db}).exit_code, kExitBadInput);
  const Called planned = call({"history", "first", "--db", db});
  EXPECT_EQ(planned.exit_code, kExitPassed) << planned.err;
  EXPECT_THAT(planned.out, HasSubstr("A first game day has not been run yet"));
  {
    ASSERT_TRUE(Store::open(db));
  }
  const Called none = call({"history", "--db", db});
  EXPECT_EQ(none.exit_code, kExitPassed) << none.err;
  EXPECT_THAT(none.out, HasSubstr("no game days yet"));
}

}  // namespace
}  // namespace zq
