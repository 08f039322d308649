#include "controller/cli/live/web_server.h"

#include <gmock/gmock.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <nlohmann/json.hpp>

#include "agent/os/unique_fd.h"
#include "controller/systems/files.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using nlohmann::json;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

// Runs a shell command and returns its output and exit code.
std::pair<std::string, int> shell(const std::string& command) {
  FILE* const pipe = ::popen((command + " 2>&1").c_str(), "r");
  std::string text;
  for (int byte = std::fgetc(pipe); byte != EOF; byte = std::fgetc(pipe)) {
    text += static_cast<char>(byte);
  }
  return {text, ::pclose(pipe)};
}

struct Silent final : RunListener {
  void run_started(RunId /*run*/) override {}
  void step(const std::string& /*text*/) override {}
  void planned(const Plan& /*plan*/) override {}
  void phase(const std::string& /*name*/, Nanos /*planned*/) override {}
  void tick(const std::string& /*phase*/, Nanos /*elapsed*/, Nanos /*planned*/,
            const std::vector<Series>& /*series*/) override {
    ++ticks;
  }
  void trouble(const std::string& /*text*/) override {}
  int ticks = 0;
};

// Zone b is cut off, 30 s ago, for a minute.
class WebServerTest : public test::ResultsTest {
 protected:
  void SetUp() override {
    ResultsTest::SetUp();
    auto read = parse_experiment(kExperiment, "x.toml");
    ASSERT_TRUE(read) << read.error().message;
    experiment_ = std::move(*read);
    cluster_.name = "three \"zones\"";
    auto opened = WebServer::open({}, path());
    ASSERT_TRUE(opened) << opened.error().message;
    page_ = std::move(*opened);
    listener_.emplace(page_->runs(), experiment_, cluster_, silent_);
    record_run();
  }

  void record_run() {
    const std::int64_t second = 1'000'000'000, now = to_ns(mono_now());
    RunRecord header = record();
    header.experiment_text = kExperiment;
    run_ = store().begin_run(header).value();
    ASSERT_TRUE(store().put_phases(
        run_, std::vector<PhaseRecord>{{"baseline", -10 * second, 0, now - 40 * second, now - 30 * second},
                                       {"cut", 0, 60 * second, now - 30 * second, now + 30 * second}}));
    Sample seen = sample(0, 1);
    for (const auto& [ago, value] : {std::pair{40, 1.0}, {29, 0.0}}) {
      seen.at = mono_from_ns(now - ago * second);
      seen.value = value;
      ASSERT_TRUE(add(run_, seen, std::chrono::hours(1)));
    }
    listener_->run_started(run_);
    listener_->phase("cut", std::chrono::seconds(60));
    series_ = {{"app.answers",
                {{"app", "web"}, {"zone", "a"}},
                std::chrono::hours(1),
                {{MonoTime{}, mono_now() + std::chrono::hours(1), 2.0}}}};
    listener_->tick("cut", std::chrono::seconds(30), std::chrono::seconds(60), series_);
  }

  [[nodiscard]] std::string get(const std::string& path, const std::string& more = "") const {
    return shell("curl -s -m 20 " + more + " " + page_->url() + path).first;
  }
  [[nodiscard]] std::string status(const std::string& path, const std::string& more = "") const {
    return get(path, "--path-as-is -o /dev/null -w '%{http_code}' " + more);
  }

  static constexpr const char* kExperiment = R"(title = "Zone b is cut off"
caveat = "T1-C2"
[[phase]]
name = "baseline"
lasts = "10s"
[[phase]]
name = "cut"
lasts = "60s"
[[phase.fault]]
kind = "partition"
between = ["zone:b", "!zone:b"]
[[phase]]
name = "recovery"
lasts = "10s"
[[expect]]
id = "it-went"
during = "cut"
once = "sum(app.answers) == 0"
within = "10s"
[[expect]]
id = "it-stays"
during = "cut"
always = "sum(app.answers) <= 1"
[[expect]]
id = "it-returns"
during = "recovery"
eventually = "sum(app.answers) == 1"
within = "5s"
)";

  Experiment experiment_;
  Cluster cluster_;
  Silent silent_;
  std::unique_ptr<WebServer> page_;
  std::optional<LiveListener> listener_;
  std::vector<Series> series_;
  RunId run_ = 0;
};

TEST_F(WebServerTest, ServesTheProgressOfTheRun) {
  const json seen = json::parse(get("live.json"));
  EXPECT_EQ(seen["run"]["run"]["verdict"], "running");
  EXPECT_LE(seen["run"]["phases"][1]["until_mono_ns"], to_ns(mono_now()));
  EXPECT_EQ(seen["run"]["series"][0]["signal"], "app.answers");
  std::vector<std::string> standings;
  for (const json& entry : seen["standings"]) standings.push_back(entry["standing"]);
  EXPECT_THAT(standings, ElementsAre("came true", "holds so far", "later"));
  EXPECT_EQ(silent_.ticks, 1);  // the terminal still gets every tick
}

TEST_F(WebServerTest, MetricsAreWhatPrometheusReads) {
  const std::string text = get("metrics");
  EXPECT_THAT(text, AllOf(HasSubstr(R"(cluster="three \"zones\"")"), HasSubstr(R"(signal="app.answers",zone="a"} 2)")));
  const auto [complaints, code] = shell("curl -s " + page_->url() + "metrics | promtool check metrics");
  EXPECT_EQ(code, 0) << complaints << text;
  EXPECT_EQ(complaints, "");
  listener_->over({.id = run_, .verdict = RunVerdict::kPassed, .reason = ""});
  EXPECT_THAT(get("metrics"),
              AllOf(HasSubstr("zonequake_runs_ended_total{verdict=\"passed\"} 1\n"), Not(HasSubstr("app.answers"))));
}

TEST_F(WebServerTest, RefusesForeignNamesAndChanges) {
  EXPECT_EQ(status("", "-H 'Host: attacker.example'"), "421");
  EXPECT_EQ(status("", "-H 'Host: localhost:80'"), "200");
  for (const std::string method : {"POST", "PUT", "DELETE"}) EXPECT_EQ(status("run-1.html", "-X " + method), "405");
}

TEST_F(WebServerTest, NoRequestChangesTheStoreOrNamesAFile) {
  RunRecord dead = record();  // a writer would record this run as interrupted
  ++dead.controller_start_ticks;
  ASSERT_TRUE(store().begin_run(dead));
  const std::string checksum = fmt::format("cat {0} {0}-wal | sha256sum", path());
  const auto before = shell(checksum);
  for (const char* page : {"", "run-1.html", "run-2.html", "live.html"}) EXPECT_EQ(status(page), "200") << page;
  for (const char* page : {"../../../etc/passwd", "/etc/passwd", "%2e%2e/results.db", "results.db", "run-3.html",
                           "run-1.html/../results.db"})
    EXPECT_EQ(status(page), "404") << page;
  for (const std::string side : {"", "/etc/passwd", "a%3D%27%3BDROP+TABLE+runs", "%", "%00%ff"})
    EXPECT_EQ(status("compare.html?b=1\\&a=" + side), "400") << side;
  EXPECT_THAT(get("compare.html?a=x%3Dy+z"), HasSubstr("x=y z"));
  EXPECT_EQ(shell(checksum), before);
}

TEST_F(WebServerTest, ShowsResultsOnlyAtItsRandomAddress) {
  const auto folder_of = [](const std::string& url) { return url.substr(url.find('/', url.rfind(':'))); };
  const std::string guessed = folder_of(WebServer::open({}, path()).value()->url());
  for (const char* page : {"", "live.json", "run-1.html", "compare.html"}) {
    EXPECT_EQ(status("", std::string("--request-target /") + page), "403") << page;
    EXPECT_EQ(status("", "--request-target " + guessed + page), "403") << page;
  }
  EXPECT_EQ(status("", "--request-target " + folder_of(page_->url())), "200");
  EXPECT_EQ(status("", "--request-target /metrics"), "200");
}

TEST_F(WebServerTest, NeedsATokenBeyondLoopbackAndThenDemandsItEverywhere) {
  for (const char* address : {"0.0.0.0", "::", "10.66.0.1:1", "::ffff:0.0.0.0"})
    EXPECT_THAT(WebServer::open({address}, path()).error().message, HasSubstr("without a token"));
  const std::string token = "0123456789:abcdef";
  EXPECT_FALSE(WebServer::open({"", token}, path()));
  ::setenv("ZQ_SITE_TOKEN", "too-short", 1);
  EXPECT_FALSE(WebServer::open({"", "env:ZQ_SITE_TOKEN"}, path()));
  ::setenv("ZQ_SITE_TOKEN", token.c_str(), 1);
  page_ = WebServer::open({"", "env:ZQ_SITE_TOKEN"}, path()).value();
  for (const char* page : {"", "metrics", "live.json", "run-1.html"}) {
    for (const char* wrong : {"", "-u me:", "-u me:0123456789:abcdeF", "--oauth2-bearer 0123"})
      EXPECT_EQ(status(page, wrong), "401") << page << wrong;
    EXPECT_EQ(status(page, "--anyauth -u me:" + token), "200");
    EXPECT_EQ(status(page, "-H 'Host: proxy.example' --oauth2-bearer " + token), "200");
  }
}

// A client that has connected and sends no request.
class IdleClient {
 public:
  explicit IdleClient(const std::string& url) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1))));
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_.get(), reinterpret_cast<const sockaddr*>(&to), sizeof to), 0);
    // The server accepts connections in their order, so that this answer shows that ours is accepted.
    EXPECT_EQ(shell("curl -s -m 20 -o /dev/null " + url).second, 0);
  }
  // Returns false if the connection does not end within 20 s.
  [[nodiscard]] bool hears_the_end() const {
    pollfd wait{fd_.get(), POLLIN, 0};
    char byte = 0;
    return ::poll(&wait, 1, 20'000) == 1 && ::recv(fd_.get(), &byte, 1, 0) <= 0;
  }

 private:
  UniqueFd fd_;
};

TEST_F(WebServerTest, EndsWithTheCommandDespiteOpenConnections) {
  const std::string url = page_->url();
  const IdleClient idle(url);
  page_.reset();
  EXPECT_TRUE(idle.hears_the_end());
  EXPECT_NE(shell("curl -s -m 20 -o /dev/null " + url).second, 0);
}

// They would keep the port, and its clients waiting.
TEST_F(WebServerTest, KeepsItsSocketsFromProgramsThatTheCommandStarts) {
  const IdleClient idle(page_->url());
  EXPECT_THAT(shell("ls -l /proc/self/fd").first, AllOf(HasSubstr("-> "), Not(HasSubstr("socket:"))));
}

TEST(Listen, TakesAddressAndPort) {
  const auto text = [](const std::string& listen) {
    const auto place = parse_listen(listen);
    return place ? fmt::format("{} {}", place->address, place->first) : "refused";
  };
  EXPECT_EQ(text(""), "127.0.0.1 0");
  EXPECT_EQ(text("9000"), "127.0.0.1 9000");
  EXPECT_EQ(text("localhost:9000"), "127.0.0.1 9000");
  EXPECT_EQ(text("0.0.0.0:9000"), "0.0.0.0 9000");
  EXPECT_EQ(text("0.0.0.0"), "0.0.0.0 0");
  EXPECT_EQ(text("[::1]:9000"), "::1 9000");
  EXPECT_EQ(text("::1"), "::1 0");
  for (const char* const wrong : {"70000", "x", "x:9000", "127.0.0.1:x", "127.0.0.1:-1"}) {
    EXPECT_EQ(text(wrong), "refused") << wrong;
  }
}

TEST(Listen, AcceptsOnlyHostsThatAreSafeFromDnsRebinding) {
  for (const char* const own : {"localhost", "localhost:1", "127.0.0.1:1", "[::1]:1", "10.0.0.1"}) {
    EXPECT_TRUE(is_own_host(own)) << own;
  }
  for (const char* const foreign : {"", "evil.example", "localhost.evil.example:1", "127.0.0.1.x"}) {
    EXPECT_FALSE(is_own_host(foreign)) << foreign;
  }
}

}  // namespace
}  // namespace zq
