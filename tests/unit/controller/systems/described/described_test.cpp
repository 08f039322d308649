#include <gmock/gmock.h>

#include <filesystem>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/systems/common/write_clients.h"
#include "controller/systems/described/clients.h"
#include "controller/systems/described/trial.h"
#include "experiments/format/refusal.h"
#include "tests/support/harness.h"
#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

class SystemFileTest : public testing::Test {
 protected:
  // Other tests go through all kinds, and skip one whose file is missing.
  ~SystemFileTest() override { (void)add_system_file("/missing/acme.toml"); }

  // Describes "acme" with a query "p" that continues with `rest`, from line 8. Returns the error, if any.
  std::string describe(const std::string& rest) {
    std::ofstream(path_) << "software = 'Acme'\nendpoint = 'a URL'\nmeets = ['coordinator']\n"
                            "voters = 'all'\n[[query]]\nname = 'p'\nhttp = '/p'\n"
                         << rest;
    (void)add_system_file(path_);
    auto adapter = make_adapter(cluster_, cluster_.systems[0]);
    if (!adapter) return adapter.error().message;
    adapter_ = std::move(*adapter);
    return "";
  }
  std::vector<Sample> read(const std::string& body, int status = 200, NodeId node = 0) {
    const auto samples = adapter_->interpret(answer(node, "acme/p", body, status));
    expect_known_names(samples);
    return samples;
  }

  const query_test::TempDir folder_;
  const std::string path_ = folder_.path() / "acme.toml";
  Cluster cluster_ = coordinator_cluster("acme", "http://{ip}:7000");
  std::unique_ptr<Adapter> adapter_;
};

TEST_F(SystemFileTest, MistakesHaveAPositionAndARemedy) {
  for (const auto& [rest, message] : std::vector<std::pair<std::string, std::string>>{
           {"version = '.body | lenght'", "acme.toml:8:20: jq: lenght/0 is not defined"},
           {"version = '''\n.body\n  | )'''", "acme.toml:10:5: jq: syntax error"},
           {"version = ''", "must be an expression"},
           {"signals.coordinator.lead = '1'", "did you mean 'coordinator.leads'?"},
           {"signals.write.lost = '0'", "unknown signal 'write.lost'"},
           {"body = '{\"a\":\"{nmae}\"}'", "8:15: unknown placeholder '{nmae}'; did you mean 'name'?"},
           {"[client]\ncommand = ['/bin/client', '{password}']", "unknown placeholder '{password}'"},
           {"tcp = '{ip}:1'", "exactly one of"},
           {"every = '0s'", "between 50ms and 1h"},
           {"[bounds]\na = 'b + 1s'\nb = '1s'", "unknown timeout or earlier bound 'b'"},
           {"[[option]]\nname = 'a'\nmeaning = 'a'\ntype = 'port'", "needs a 'default'"},
           {"[[documented]]\ncode = 'writes-lost'\nreason = 'r'", "isolated-leader"},
           {"[[documented]]\ncode = 'writes-lost'\nreason = 'r'\nwhen = 'always'", "max_writes"},
           {"[[documented]]\ncode = 'writes-lost'\nreason = 'r'\nwhen = 'stale-read'", "cannot explain"},
           {"endpoint = 'http://{ip}:1'", "whole URL as 'http'"},
           {"method = 'put'", "not an HTTP method"},
           {"headers = { 'A B' = 'c' }", "not a header name"},
           {"body = 'a {password}'", "acme.toml:8:11"},
           {"[[query]]\nname = 'q'\nhttp = 'status'", "must be a URL"},
           {"[canary.deploy]\nhttp = 'http://other/'", "must be a path"},
           {"[client.write]\nhttp = '/{key}'", "must write and read"},
           {"signals.master.up = '1'\n[[query]]\nname = 'q'\ntcp = '{ip}:1'\nsignals.master.up = '1'",
            "two queries on node n1 give master.up"}}) {
    EXPECT_THAT(describe(rest), HasSubstr(message));
  }
}

TEST_F(SystemFileTest, OnlyUpAndServesAreZeroWithoutAGoodAnswer) {
  ASSERT_EQ(describe("signals.master = { up = 'true', serves = '.status == 200', "
                     "leads = '.body.role == \"leader\"', accepts = '.status == 200' }"),
            "");
  const auto values = [&](const Answer& seen) {
    const auto samples = adapter_->interpret(seen);
    std::string text;
    for (const std::string name : {"up", "serves", "accepts", "leads"}) {
      const auto value = value_of(samples, "master." + name, {});
      text += value ? short_number(*value) : "?";
    }
    return text;
  };
  EXPECT_EQ(values(answer(0, "acme/p", R"({"role":"leader"})")), "1111");
  EXPECT_EQ(values(answer(0, "acme/p", "not JSON")), "111?");
  EXPECT_EQ(values(answer(0, "acme/p", R"({"error":"busy"})", 503)), "100?");
  EXPECT_EQ(values(answer(0, "acme/p", "{}", 403)), "????");
  EXPECT_EQ(values(silence(0, "acme/p", kRefused)), "00??");
  EXPECT_EQ(values(silence(0, "acme/p", kTimedOut)), "00??");
  EXPECT_EQ(values(silence(0, "acme/p", kFailed)), "????");
}

TEST_F(SystemFileTest, AResultOfTheWrongFormIsUnknown) {
  ASSERT_EQ(describe("signals.coordinator = { leads = '.body', term = '.body' }"), "");
  for (const char* const body : {"null", "\"1\"", "[]", "{}", "-1"}) EXPECT_TRUE(all_unknown(read(body))) << body;
  EXPECT_EQ(value_of(read("2"), "coordinator.leads", {}), std::nullopt);
  EXPECT_EQ(value_of(read("2"), "coordinator.term", {}), 2);
}

TEST_F(SystemFileTest, ARequestCanHaveAWholeUrl) {
  ASSERT_EQ(describe("[[query]]\nname = 'q'\nhttp = 'http://{name}:9100/q/'\nbody = '{name}'\nheaders.A = '{name}'"),
            "");
  const zonequake::HttpQuery request = adapter_->queries().at(1).query.http();
  EXPECT_EQ(request.url(), "http://n1:9100/q/");
  EXPECT_EQ(request.method(), "POST");
  EXPECT_EQ(request.body(), "n1");
  EXPECT_EQ(request.headers().at("A"), "n1");
}

TEST_F(SystemFileTest, AStaleAnswerIsUnknown) {
  ASSERT_EQ(describe("when = '.headers[\"X-Fresh\"] == \"yes\"'\nsignals.master.serves = '1'"), "");
  EXPECT_THAT(adapter_->queries()[0].query.http().want_headers(), testing::ElementsAre("X-Fresh"));
  Answer seen = answer(0, "acme/p", "");
  EXPECT_TRUE(all_unknown(adapter_->interpret(seen)));
  (*seen.observation.mutable_headers())["X-Fresh"] = "yes";
  EXPECT_EQ(value_of(adapter_->interpret(seen), "master.serves", {}), 1);
}

TEST_F(SystemFileTest, AnExpressionIsAProblemUntilAnAnswerGivesItAValue) {
  ASSERT_EQ(describe("signals.master.serves = '.body.ok'\nkeep = { value = 'null', optional = true }"), "");
  adapter_->interpret(silence(0, "acme/p", kRefused));
  read("{}");
  ASSERT_EQ(adapter_->problems().size(), 1U);
  EXPECT_THAT(adapter_->problems()[0].text, HasSubstr("acme.toml:8:26: master.serves has no value on any node"));
  read(R"({"ok":false})", 200, 1);
  EXPECT_THAT(adapter_->problems(), IsEmpty());
}

TEST_F(SystemFileTest, AQueryMustWorkOnEveryMemberThatServesClients) {
  ASSERT_EQ(describe("signals.master.serves = 'true'\nmembers = '.body'"), "");
  read(R"([{"node":"n2","votes":true}])");
  read("bad token", 403, 1);
  EXPECT_THAT(adapter_->problems().at(0).text, HasSubstr("bad token"));
  read(R"([{"node":"n2","votes":false,"serves":false}])");
  EXPECT_THAT(adapter_->problems(), IsEmpty());
}

TEST_F(SystemFileTest, AClientNamesTheServersThatItConnectsTo) {
  const auto connections = [&](const std::string& server) {
    EXPECT_EQ(describe("signals.master.up = '1'\n[client]\ncommand = ['/bin/client']\nservers = ['" + server + "']"),
              "");
    return described::client_connections(cluster_, cluster_.systems[0]);
  };
  const std::size_t clients = connections("{host}:{port}").value().size();
  EXPECT_GT(clients, 1U);
  EXPECT_EQ(connections("{ips}:5432").value().size(), clients * clients);
  EXPECT_EQ(connections("fd66::1,[fd66::2]:5432").value().begin()->second, (HostPort{"fd66::1", 5432}));
  EXPECT_FALSE(connections("10.66.1.1,10.66.2.1")) << "no port";
}

TEST(Tls, IsRefusedWhereTheClientLacksIt) {
  for (const char* const kind : {"redis-sentinel", "zookeeper"}) {
    Cluster cluster = coordinator_cluster(kind, "{ip}:1");
    cluster.systems[0].access.ca = "/ca.pem";
    const auto adapter = make_adapter(cluster, cluster.systems[0]);
    ASSERT_FALSE(adapter) << kind;
    EXPECT_EQ(adapter.error().refusal, RefusalCode::kClusterUnusable);
  }
}

TEST_F(SystemFileTest, AnEndlessExpressionIsAFinalProblem) {
  ASSERT_EQ(describe("signals.master.leads = '.body | until(.; .)'"), "");
  read("true");
  EXPECT_TRUE(all_unknown(read("false")));
  EXPECT_TRUE(all_unknown(read("true")));
  EXPECT_TRUE(adapter_->problems().at(0).is_final);
}

TEST_F(SystemFileTest, AMemberThatIsNotListedIsUnknown) {
  ASSERT_EQ(describe("signals.member.state = '.body'"), "");
  EXPECT_TRUE(all_unknown(read(R"([{"node":"elsewhere","value":true}])")));
  EXPECT_EQ(adapter_->problems().size(), 1U);
  const auto samples = read(R"([{"node":"[fd66::3:1]:1","value":0},{"node":["x","n2"],"value":1}])");
  EXPECT_EQ(value_of(samples, "member.state", {{"node", "n1"}}), std::nullopt);
  EXPECT_EQ(value_of(samples, "member.state", {{"node", "n2"}, {"seen_by", "n1"}}), 1);
  EXPECT_EQ(value_of(samples, "member.state", {{"zone", "c"}}), 0);
  EXPECT_TRUE(all_unknown(read(R"([{"node":"n2","value":1},{"node":"n3"}])")));
}

TEST_F(SystemFileTest, InstancesAreCountedAndZeroOnceGone) {
  cluster_.apps = swarm_cluster().apps;
  cluster_.apps[0].system = "acme";
  ASSERT_EQ(describe("signals.app.instances = '.body | "
                     R"(map({app: ., node: "n2", state: "lost", source: "scheduler", value: 1})')"),
            "");
  EXPECT_EQ(value_of(read(R"(["web","web","other"])"), "app.instances", {{"state", "lost"}}), 2);
  EXPECT_TRUE(all_unknown(read("", 500)));
  EXPECT_EQ(value_of(read("[]"), "app.instances", {{"state", "lost"}}), 0);
}

TEST_F(SystemFileTest, AnInstanceThatCannotBeAttributedIsNotZero) {
  cluster_.apps = swarm_cluster().apps;
  cluster_.apps[0].system = "acme";
  ASSERT_EQ(describe("signals.app.instances = '"
                     R"({app: "web", node: "n2", state: "running", source: "scheduler", value: 1} as $good)"
                     " | [$good, $good + .body, $good]'"),
            "");
  for (const char* const change : {R"({"node":"elsewhere"})", R"({"node":null})", R"({"app":null})", R"({"app":7})",
                                   R"({"state":null})", R"({"source":null})"}) {
    EXPECT_TRUE(all_unknown(read(change))) << change;
    EXPECT_EQ(value_of(read("{}"), "app.instances", {{"zone", "b"}}), 3);
  }
  EXPECT_EQ(value_of(read(R"({"node":"elsewhere","app":"other"})"), "app.instances", {{"zone", "b"}}), 2);
}

TEST_F(SystemFileTest, EverySpellingReadsTheNodesAndWhatIsKept) {
  for (const std::string spelling : {".KEY", R"(.["KEY"])", "{KEY}[]", ". as {$KEY} | $KEY"}) {
    for (const auto& [key, length] : {std::pair{"nodes", 3}, {"kept", 1}}) {
      std::string expression = spelling;
      replace_all(expression, "KEY", key);
      ASSERT_EQ(describe(fmt::format("keep = '1'\nsignals.master.up = '{} | length == {}'", expression, length)), "");
      read("1");
      EXPECT_EQ(value_of(read("2"), "master.up", {}), 1) << expression;
    }
  }
}

TEST_F(SystemFileTest, BoundsUseTheLongestTimeout) {
  ASSERT_EQ(describe("timeouts.lease = '.body'\n[bounds]\nelection_max = '2 * lease + polling_delay'"), "");
  read("5000000000");
  EXPECT_FALSE(adapter_->ready()) << "nanoseconds";
  EXPECT_THAT(adapter_->bounds(), IsEmpty());
  read("5");
  read("1", 200, 1);
  EXPECT_TRUE(adapter_->ready());
  EXPECT_EQ(adapter_->bounds().at("election_max").seconds, 13);
  EXPECT_THAT(adapter_->bounds().at("election_max").derivation, HasSubstr("lease = 5s"));
}

TEST_F(SystemFileTest, OnlyOurOwnCanariesAreChanged) {
  ASSERT_EQ(describe("[canary]\ndeploy = { http = '/new', json = '.app.replicas' }\n"
                     "remove = { http = '/{app}', method = 'DELETE' }\n"
                     "status = { http = '/{app}', result = '.body' }"),
            "");
  const auto changes_after = [&](const SchedulerAnswer& status) {
    std::string changes;
    const auto send = [&](std::size_t, const zonequake::HttpQuery& request) {
      if (request.method().empty()) return status;
      changes += request.method() + request.url() + request.body() + " ";
      return SchedulerAnswer{200, ""};
    };
    const auto scheduler = make_scheduler(cluster_, cluster_.systems[0], 1, send).value();
    (void)scheduler->deploy(swarm_cluster().apps[0], {});
    (void)scheduler->remove(swarm_cluster().apps[0]);
    return changes;
  };
  EXPECT_EQ(changes_after({200, R"({"ours":true})"}), "POST/new2 DELETE/web ");
  EXPECT_EQ(changes_after({404, "false"}), "POST/new2 ");
  for (const char* const body : {R"({"ours":false})", "{}", "null"}) EXPECT_EQ(changes_after({200, body}), "") << body;
  EXPECT_EQ(changes_after({500, "false"}), "");
}

TEST_F(SystemFileTest, AClientIsAProblemUntilTestedAndOnceBroken) {
  ASSERT_EQ(describe("[client]\ncommand = ['/bin/client', '{host}']"), "");
  const auto writers = make_write_clients(cluster_, cluster_.systems[0], "r", {}).value();
  EXPECT_EQ(writers->queries()[1].query.load().client().command(1), "10.66.2.1");
  const auto report = [&](const std::string& body) { return writers->interpret(answer(0, "acme/write", body)); };
  report(R"({"operations":[],"untested":"write failed"})");
  EXPECT_FALSE(writers->problems().at(0).is_final);
  EXPECT_FALSE(all_unknown(report(R"({"operations":[]})")));
  EXPECT_THAT(writers->problems(), IsEmpty());
  EXPECT_TRUE(all_unknown(report(R"({"operations":[],"broken":"it exited"})")));
  EXPECT_TRUE(writers->problems().at(0).is_final);
}

TEST_F(SystemFileTest, ABrokenFileStopsOnlyTheClustersThatUseItAndNeverHalt) {
  ASSERT_NE(describe("broken"), "");
  const auto cluster_of = [](const std::string& kind) {
    std::string text = read_file(shipped_files("clusters").at("etcd-3")).value();
    replace_all(text, "kind = \"etcd\"", "kind = '" + kind + "'");
    return "system_folders = ['.']\n" + text;
  };
  const std::string path = folder_.path() / "c";
  EXPECT_TRUE(parse_cluster(cluster_of("etcd"), path));
  EXPECT_THAT(parse_cluster(cluster_of("acme"), path).error().message, HasSubstr("acme.toml:8"));
  EXPECT_TRUE(parse_cluster_offline(cluster_of("acme"), path));
  EXPECT_TRUE(parse_cluster_offline(cluster_of("deleted"), "/missing/c"));
}

TEST(ShippedSystemFiles, GiveTheExpectedResultsForTheirRecordedAnswers) {
  for (const auto& [name, path] : shipped_files("systems")) {
    const auto kind = require_kind(name);
    ASSERT_TRUE(kind) << kind.error().message;
    if (name == "dcos") continue;            // it has never run against the real system
    if (name == kApplicationKind) continue;  // it has no queries
    for (const auto& file : std::filesystem::directory_iterator(data_dir() + "/systems/answers/" + name)) {
      auto test = described::parse_test_case(read_file(file.path()).value(), file.path()).value();
      const auto differences = [&] {
        const auto adapter = described::DescribedAdapter::make(test.cluster, test.cluster.systems[0]);
        return described::differences(test, try_answers(*adapter.value(), test.cluster, test.answers));
      };
      EXPECT_THAT(differences(), IsEmpty()) << file;
      for (Answer& answer : test.answers) answer.observation.set_body("{}");
      EXPECT_THAT(differences(), testing::Not(IsEmpty())) << file;
    }
  }
}

}  // namespace
}  // namespace zq::test
