// Runs on a real PostgreSQL server, which listens on a unix socket in a folder of its own.
#include "results/server/server.h"

#include <gmock/gmock.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/live/results_site.h"
#include "results/report/run_json.h"
#include "tests/support/harness.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/whole_run.h"

namespace zq {
namespace {

using test::call_command;
using test::Called;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

constexpr const char* kPassword = "hunter2";

// Asks every user for a password. Ended by its pid, as it ends its own children.
class Postgres {
 public:
  Postgres() {
    std::ofstream(dir_.path() / "password") << kPassword << "\n";
    // It refuses root. Its System V memory would stay if it were killed, but for the namespace.
    const std::string other = ::getuid() == 0 ? "setpriv --reuid postgres --regid postgres --clear-groups " : "";
    const std::string script = fmt::format(
        "cd {0}\nchmod 755 . && chmod 644 password\n"
        "install -d -m 700 {1} data\nbin=$(pg_config --bindir)\n"
        "{2}$bin/initdb --no-sync -U quake -A scram-sha-256 --pwfile password -D data\n"
        "exec {2}$bin/postgres -D data -h '' -k {0}/data -c dynamic_shared_memory_type=mmap",
        dir_.path().string(), ::getuid() == 0 ? "-o postgres" : "", other);
    std::vector<std::string> argv{"sh", "-ec", script};
    if (::getuid() == 0) argv.insert(argv.begin(), {"unshare", "--ipc"});
    server_ = std::make_unique<query_test::ChildProcess>(argv, dir_.path() / "log");
    const MonoTime deadline = mono_now() + std::chrono::seconds(60);
    while (PQping(address().c_str()) != PQPING_OK) {
      if (mono_now() > deadline) throw std::runtime_error(*read_file(dir_.path() / "log"));
      std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
  }
  ~Postgres() {
    server_->kill(SIGINT);
    server_->wait_end(std::chrono::seconds(20));
  }
  Postgres(const Postgres&) = delete;
  Postgres& operator=(const Postgres&) = delete;

  [[nodiscard]] std::string address(const std::string& user = "quake") const {
    std::string folder = dir_.path() / "data";
    replace_all(folder, "/", "%2F");
    return fmt::format("postgresql://{}@{}/postgres", user, folder);
  }

 private:
  query_test::TempDir dir_;
  std::unique_ptr<query_test::ChildProcess> server_;
};

class Server : public test::WholeRun {
 protected:
  Server() { ::setenv("PGPASSWORD", kPassword, 1); }

  // The first value that the server answers with.
  [[nodiscard]] std::string ask(const std::string& sql) const {
    const std::unique_ptr<PGconn, FreedBy<PQfinish>> connection(PQconnectdb(postgres_.address().c_str()));
    const std::unique_ptr<PGresult, FreedBy<PQclear>> rows(PQexec(connection.get(), sql.c_str()));
    if (PQresultStatus(rows.get()) == PGRES_COMMAND_OK) return "";
    if (PQresultStatus(rows.get()) != PGRES_TUPLES_OK) return PQerrorMessage(connection.get());
    return PQntuples(rows.get()) == 0 ? "no rows" : PQgetvalue(rows.get(), 0, 0);
  }
  [[nodiscard]] Called push(const std::string& user = "quake") const {
    return call_command(add_db_command, {"db", "push", postgres_.address(user), "--db", path()});
  }
  Postgres postgres_;
};

TEST_F(Server, HasEachRunOnceAsItWasRecorded) {
  recorded();
  const RunId second = recorded();
  RunRecord later = record();
  later.started_wall_ns += 3600'000'000'000;
  const RunId goes_on = store().begin_run(later).value_or(0);
  const Called first = push();
  ASSERT_EQ(first.exit_code, kExitPassed) << first.err;
  EXPECT_THAT(first.out, HasSubstr("2 runs added"));
  EXPECT_THAT(first.out, HasSubstr("skipped: still running"));
  EXPECT_THAT(push().out, HasSubstr("0 runs added"));

  auto server = ResultsServer::connect(postgres_.address());
  ASSERT_TRUE(server) << server.error().message;
  const auto runs = server->runs();
  ASSERT_TRUE(runs) << runs.error().message;
  ASSERT_EQ(runs->size(), 2U);
  const auto fetched = server->fetch(std::span(*runs).first(1));
  ASSERT_TRUE(fetched) << fetched.error().message;
  EXPECT_EQ(*export_json(*fetched, runs->front().id), *export_json(store(), second));

  // Users can query the table with SQL.
  EXPECT_EQ(ask("SELECT count(*) FROM zonequake_runs WHERE labels->>'release' = '7' AND "
                "versions->>'swarm' = '20.10.24' AND verdict = 'passed'"),
            "2");
  EXPECT_EQ(ask("SELECT min(started) AT TIME ZONE 'UTC' FROM zonequake_runs"), "2026-11-24 22:30:31");

  // The next push updates runs that have ended, or were judged again, since the last one.
  ASSERT_TRUE(store().add_event(second, {1, EventKind::kJudged, "", "passed -> failed"}));
  ASSERT_TRUE(store().finish_run(second, RunVerdict::kFailed, "refuted"));
  ASSERT_TRUE(store().finish_run(goes_on, RunVerdict::kPassed, ""));
  EXPECT_THAT(push().out, HasSubstr("1 run added"));
  EXPECT_EQ(ask("SELECT string_agg(verdict, ' ' ORDER BY id) FROM zonequake_runs"), "passed failed passed");
}

TEST_F(Server, GetsTheLogsOnlyOnRequestAndThenKeepsThem) {
  const RunId run = recorded();
  const auto lines_on_server = [&] {
    ResultsServer server = ResultsServer::connect(postgres_.address()).value();
    const std::vector<RunRecord> runs = server.runs().value();
    return recorded_logs(server.fetch(runs).value(), runs.at(0).id).value().excerpts.at(0).lines;
  };
  ASSERT_EQ(push().exit_code, kExitPassed);
  EXPECT_THAT(lines_on_server(), testing::IsEmpty());
  ASSERT_EQ(call_command(add_db_command, {"db", "push", postgres_.address(), "--logs", "--db", path()}).exit_code,
            kExitPassed);
  EXPECT_EQ(lines_on_server(), some_logs().excerpts[0].lines);
  ASSERT_TRUE(store().add_event(run, {1, EventKind::kJudged, "", "passed -> passed"}));
  EXPECT_THAT(push().out, HasSubstr("replaced"));
  EXPECT_EQ(lines_on_server(), some_logs().excerpts[0].lines);
}

TEST_F(Server, AnswersTheCommandsThatLookAtResults) {
  recorded();
  recorded();
  ASSERT_EQ(push().exit_code, kExitPassed);
  const auto on_server = [&](void (*command)(CLI::App&, int&), std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--db", postgres_.address()});
    const Called called = call_command(command, std::move(arguments));
    EXPECT_EQ(called.exit_code, kExitPassed) << called.err;
    return called;
  };
  const auto on_file = [&](void (*command)(CLI::App&, int&), std::vector<std::string> arguments) {
    arguments.insert(arguments.end(), {"--db", path()});
    return call_command(command, std::move(arguments)).out;
  };
  for (const std::vector<std::string>& runs : {std::vector<std::string>{"runs"},
                                               {"runs", "--label", "release=7", "--limit", "1"},
                                               {"runs", "--json"},
                                               {"runs", "--label", "release=8"}}) {
    EXPECT_EQ(on_server(add_results_commands, runs).out, on_file(add_results_commands, runs));
  }
  const std::vector<std::string> show{"show", "last", "--all"}, as_json{"report", "1", "--format", "json"};
  EXPECT_EQ(on_server(add_results_commands, show).out, on_file(add_results_commands, show));
  EXPECT_EQ(on_server(add_report_command, as_json).out, on_file(add_report_command, as_json));
  EXPECT_EQ(on_server(add_compare_command, {"compare", "1", "last"}).out,
            on_file(add_compare_command, {"compare", "1", "last"}));
  EXPECT_EQ(on_server(add_report_command, {"report", "1", "--output", "-"}).out,
            on_file(add_report_command, {"report", "1", "--output", "-"}));
}

TEST_F(Server, HasTheSameSiteAsTheFile) {
  recorded();
  recorded();
  ASSERT_EQ(push().exit_code, kExitPassed);
  ResultsSite server = ResultsSite::open(postgres_.address()).value();
  ResultsSite file = ResultsSite::open(path()).value();
  for (const char* name : {"index.html", "run-1.html", "run-2.html"})
    EXPECT_EQ(server.page(name).value(), file.page(name).value());
  EXPECT_EQ(server.comparison({"1", "2"}).value(), file.comparison({"1", "2"}).value());
}

TEST_F(Server, RefusesWhatItCannotDo) {
  const std::string address = postgres_.address();
  const Called nothing = call_command(add_results_commands, {"show", "last", "--db", address});
  EXPECT_EQ(nothing.exit_code, kExitBadInput);
  EXPECT_THAT(nothing.err, HasSubstr("no run matches 'last'"));
  for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
           {"db", "prune", "1", "--yes"}, {"db", "backup", path() + ".copy"}, {"db", "merge", path()}}) {
    std::vector<std::string> arguments = command;
    arguments.insert(arguments.end(), {"--db", address});
    const Called refused = call_command(add_db_command, arguments);
    EXPECT_EQ(refused.exit_code, kExitBadInput) << command[1];
    EXPECT_THAT(refused.err, HasSubstr("an SQLite")) << command[1];
  }
}

// A reader of results needs only SELECT, and a user who pushes runs need not own the table.
TEST_F(Server, TakesUsersWithFewRights) {
  recorded();
  ASSERT_EQ(push().exit_code, kExitPassed);
  EXPECT_EQ(ask("CREATE ROLE reader LOGIN PASSWORD 'hunter2'"), "");
  EXPECT_EQ(ask("GRANT SELECT ON zonequake_runs TO reader"), "");
  const std::string address = postgres_.address("reader");
  const Called shown = call_command(add_results_commands, {"show", "1", "--db", address});
  EXPECT_EQ(shown.exit_code, kExitPassed) << shown.err;
  recorded();
  const Called refused = push("reader");
  EXPECT_EQ(refused.exit_code, kExitInternal);
  EXPECT_THAT(refused.err, HasSubstr("permission denied for table zonequake_runs"));
  EXPECT_EQ(ask("GRANT INSERT, UPDATE ON zonequake_runs TO reader"), "");
  EXPECT_THAT(push("reader").out, HasSubstr("1 run added"));
}

TEST_F(Server, NeverShowsAPassword) {
  const std::string address = postgres_.address();
  std::string with_password = address;
  with_password.insert(with_password.find('@'), std::string(":") + kPassword);
  // libpq would repeat a wrong parameter, and so the password, in its message.
  for (const std::string& bad : {with_password, with_password + "?no_such=1", address + "?password=hunter2"}) {
    const auto refused = ResultsServer::connect(bad);
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code, ErrorCode::kInput);
    EXPECT_THAT(refused.error().message, Not(HasSubstr(kPassword)));
  }
  ::setenv("PGPASSWORD", "wrong", 1);
  const auto wrong = ResultsServer::connect(address);
  ASSERT_FALSE(wrong);
  EXPECT_EQ(wrong.error().code, ErrorCode::kUnavailable);
  EXPECT_THAT(wrong.error().message, HasSubstr("password authentication failed"));
}

}  // namespace
}  // namespace zq
