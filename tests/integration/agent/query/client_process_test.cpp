// Tests how the agent runs zonequake-load, with a shell as a stand-in.
#include "agent/query/client_process.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <signal.h>
#include <sys/wait.h>

#include <fstream>

#include "tests/support/harness.h"
#include "tests/support/netns_fixture.h"

namespace zq::query_test {
namespace {

using testing::AllOf;
using testing::HasSubstr;

constexpr const char* kShell = "/bin/sh";

zonequake::Query shell_query(const std::string& script) {
  zonequake::Query query = make_query("load");
  query.mutable_load()->add_arguments("-c");
  query.mutable_load()->add_arguments(script);
  return query;
}

// Reports `text`, expanded by the shell, and runs until it is stopped.
zonequake::Query report_of(const std::string& text) { return shell_query("echo \"7 " + text + "\"; exec sleep 60"); }

TEST(ClientProcess, HasNoPrivilegeAndNothingOfTheAgent) {
  const Observation seen =
      first_result(report_of("$(grep -E '^(Uid|Gid|Groups|Cap|NoNewPrivs)' /proc/self/status | tr -s '\\t\\n' ' ')"
                             " open: $(ls /proc/self/fd | tr '\\n' ' ') environment: $(env | grep -v PWD | sort)"),
                   kShell);
  EXPECT_EQ(seen.outcome(), Observation::ANSWER) << seen.error();
  EXPECT_EQ(seen.at_mono_ns(), 7) << "the time is the program's";
  EXPECT_THAT(seen.body(), AllOf(HasSubstr("Uid: 65523 65523 65523 65523 Gid: 65523 65523 65523 65523 Groups: Cap"),
                                 HasSubstr("CapInh: 0000000000000000 CapPrm: 0000000000000000 CapEff: 0000000000000000 "
                                           "CapBnd: 0000000000000000 CapAmb: 0000000000000000 NoNewPrivs: 1"),
                                 HasSubstr("open: 0 1 2 3  environment: PATH=/usr/local/bin:/usr/bin:/bin")))
      << "3 is the listed directory itself";
}

// Many services and cluster tasks share the UID 65534.
TEST(ClientProcess, HidesItsSecretsFromOtherUsers) {
  const TempDir dir;
  const std::string path = dir.path() / "secret";
  std::ofstream(path) << "swordfish";
  zonequake::Query query = report_of("/proc/$$/fd/${SECRET##*/}");
  (*query.mutable_load()->mutable_secret_files())["SECRET"] = path;
  Collector collector;
  QueryEngine engine(collector.sink(), kShell);
  engine.set_queries(make_set({query}));
  const auto seen = collector.wait("load");
  ASSERT_TRUE(seen);
  const auto read_as = [&](unsigned user) {
    const std::string id = std::to_string(user);
    const SubprocessOptions cat{
        .argv = {"setpriv", "--reuid", id, "--regid", id, "--clear-groups", "cat", seen->body()}};
    return run_and_capture(cat, Capture::kOutput).value().text;
  };
  EXPECT_EQ(read_as(0), "swordfish");
  EXPECT_EQ(read_as(kNobody), "");
}

TEST(ClientProcess, GetsSecretsOutOfSight) {
  const TempDir dir;
  const std::string path = dir.path() / "secret";
  std::ofstream(path) << "swordfish";
  std::filesystem::permissions(path, std::filesystem::perms::owner_read);
  zonequake::Query query = shell_query("echo 7 begun; echo \"8 $(cat $SECRET) $(cat " + path +
                                       " || echo refused) ${MISSING-none} $(cat)\"; sleep 60");
  (*query.mutable_load()->mutable_secret_files())["SECRET"] = path;
  (*query.mutable_load()->mutable_secret_files())["MISSING"] = path + "-not";
  zonequake::HttpQuery& request = *query.mutable_load()->add_requests();
  request.set_url("http://a");
  (*request.mutable_headers())["Authorization"] = std::string(200'000, 'x');  // more than a pipe has
  Collector collector;
  QueryEngine engine(collector.sink(), kShell);
  engine.set_queries(make_set({query}));
  ASSERT_TRUE(collector.wait("load"));
  // The shell reads to the end of its input, which comes with the order to read back.
  query.mutable_load()->set_read_back(true);
  engine.set_queries(make_set({query}));
  const auto seen = collector.wait("load", [](const Observation& o) { return o.body() != "begun"; });
  ASSERT_TRUE(seen);
  EXPECT_THAT(seen->body().substr(0, 100),
              HasSubstr(R"(swordfish refused none {"requests":[{"url":"http://a","headers":)"));
  EXPECT_GT(seen->body().size(), 200'000U);
}

// The node's allowlists check the settings, but not the lines that a controller can send later.
TEST(ClientProcess, SendsEvenEmptySettingsToAClientThatReadsThem) {
  for (const char* const argument : {"service", "launch", "--read-access", "--read-access=true"}) {
    zonequake::Query query = shell_query("read -r line; echo \"7 $line\"; exec sleep 60");
    query.mutable_load()->add_arguments(argument);
    EXPECT_EQ(first_result(query, kShell).body(), "{}") << argument;
  }
}

TEST(ClientProcess, LosesNothingOfLargeReportsThatFollowEachOther) {
  constexpr std::size_t kReports = 20, kBytes = 1'000'000;
  const std::string script =
      fmt::format("for _ in $(seq {}); do printf '7 %0{}d\\n' 0; done; exec sleep 60", kReports, kBytes);
  const auto client = test::value_of(ClientProcess::start(kShell, shell_query(script), {}));
  std::vector<std::size_t> sizes;
  EXPECT_TRUE(test::wait_until([&] {
    for (const ClientReport& report : client->advance()) sizes.push_back(report.body.size());
    return sizes.size() == kReports || client->end();
  }));
  EXPECT_EQ(sizes, std::vector(kReports, kBytes));
}

// Its controller may have stopped, and says nothing any more.
TEST(ClientProcess, EndsForGoodWhenTheNodeLetsItsRunGo) {
  Collector collector;
  std::stop_source no_clients;
  QueryEngine engine(collector.sink(), kShell, {}, no_clients.get_token());
  engine.set_queries(make_set({report_of("begun")}));
  ASSERT_TRUE(collector.wait("load"));
  no_clients.request_stop();
  const auto ended = [&](const char* id) {
    return collector.wait(id, [](const Observation& seen) {
      return seen.error().find("the run released the node") != std::string::npos;
    });
  };
  EXPECT_TRUE(ended("load"));
  zonequake::Query later = report_of("again");
  later.set_id("later");
  engine.set_queries(make_set({later}));
  EXPECT_TRUE(ended("later"));
  EXPECT_EQ(collector.all("later").front().outcome(), Observation::FAILED);
}

TEST(ClientProcess, AnEndIsFinalAndSaysWhy) {
  const TempDir dir;
  std::filesystem::permissions(dir.path(), std::filesystem::perms::all);
  const std::string starts = dir.path() / "starts";
  Collector collector;
  QueryEngine engine(collector.sink(), kShell);
  engine.set_queries(make_set({shell_query("echo once >> " + starts + "; echo 7 a; echo the reason >&2; exit 3")}));
  ASSERT_TRUE(collector.wait_count("load", 3));
  const auto results = collector.all("load");
  EXPECT_EQ(results[0].body(), "a") << "what it had reported is not lost";
  for (const std::size_t at : {1U, 2U}) {
    EXPECT_EQ(results[at].outcome(), Observation::FAILED);
    EXPECT_EQ(results[at].error(), "zonequake-load ended with status 3: the reason");
  }
  std::ifstream file(starts);
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(file), {}), "once\n");
}

TEST(ClientProcess, WhatIsNoReportIsNotPassedOn) {
  const Observation seen = first_result(shell_query("echo hello; exec sleep 60"), kShell);
  EXPECT_EQ(seen.outcome(), Observation::FAILED);
  EXPECT_EQ(seen.error(), "zonequake-load printed an invalid report: hello");
}

TEST(ClientProcess, ADamagedReportOfAServiceIsNotSkipped) {
  zonequake::Query query = report_of("/////w==");
  query.mutable_service()->set_reads_back(false);
  EXPECT_EQ(first_result(query, kShell).error(), "zonequake-load printed a report that cannot be read");
}

TEST(ClientProcess, AMissingProgramIsNamed) {
  const Observation seen = first_result(shell_query("true"), "/nowhere/zonequake-load");
  EXPECT_EQ(seen.outcome(), Observation::FAILED);
  EXPECT_THAT(seen.error(), HasSubstr("/nowhere/zonequake-load: No such file or directory"));
}

TEST(ClientProcess, CleansUpWhenItsQueryIsGone) {
  const TempDir dir;
  std::filesystem::permissions(dir.path(), std::filesystem::perms::all);
  const std::string file = dir.path() / "cleaned";
  Collector collector;
  QueryEngine engine(collector.sink(), kShell);
  engine.set_queries(
      make_set({shell_query("trap 'echo yes > " + file + "; exit' TERM; echo 7 a; while :; do sleep 0.05; done")}));
  ASSERT_TRUE(collector.wait("load"));
  engine.stop();
  EXPECT_TRUE(std::filesystem::exists(file));
}

TEST(ClientProcess, DiesWithItsAgent) {
  const TempDir dir;
  const std::string log = dir.path() / "pid";
  const pid_t agent = ::fork();
  ASSERT_GE(agent, 0);
  if (agent == 0) {
    Collector collector;
    QueryEngine engine(collector.sink(), kShell);
    engine.set_queries(make_set({report_of("$$")}));
    if (const auto seen = collector.wait("load")) {
      std::ofstream(log + ".new") << seen->body() << std::flush;
      std::filesystem::rename(log + ".new", log);
    }
    ::pause();
    ::_exit(1);
  }
  const MonoTime deadline = mono_now() + 20s;
  while (!std::filesystem::exists(log) && mono_now() < deadline) std::this_thread::sleep_for(1ms);
  pid_t client = 0;
  std::ifstream(log) >> client;
  ::kill(agent, SIGKILL);
  ::waitpid(agent, nullptr, 0);
  ASSERT_GT(client, 0);
  const auto runs = [client] {  // a zombie does not
    std::ifstream file(fmt::format("/proc/{}/stat", client));
    std::string pid, name, state;
    return static_cast<bool>(file >> pid >> name >> state) && state != "Z";
  };
  while (runs() && mono_now() < deadline) std::this_thread::sleep_for(1ms);
  EXPECT_FALSE(runs());
}

}  // namespace
}  // namespace zq::query_test
