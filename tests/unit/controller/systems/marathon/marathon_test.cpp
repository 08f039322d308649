#include <gmock/gmock.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "controller/systems/marathon/answers.h"
#include "controller/systems/marathon/app_names.h"
#include "tests/unit/controller/systems/mesos/mesos_support.h"

namespace zq::test {
namespace {

constexpr const char* kInfo = R"({"name":"marathon","version":"1.9.136","elected":true,
  "leader":"10.77.0.21:8080","frameworkId":"f-1","marathon_config":{"checkpoint":true,
  "failover_timeout":604800,"reconciliation_interval":600000,"scale_apps_interval":300000},
  "zookeeper_config":{"zk_session_timeout":10000}})";

// An app as Marathon reports it; `strategy` is JSON.
std::string app_with(const std::string& strategy, const std::string& more = "") {
  return R"({"app":{"id":"/web","instances":3,"cpus":0.5,"mem":64,"disk":0,"gpus":0,
    "portDefinitions":[{"port":0}],"constraints":[["@zone","GROUP_BY","3"],["hostname","UNIQUE"]],
    "labels":{"ZONEQUAKE_IO_INTENSIVE":"true"},"unreachableStrategy":)" +
         strategy + more + R"(,"tasks":[
    {"id":"web.instance-1._app.1","host":"10.77.0.31","slaveId":"S1","state":"TASK_RUNNING"},
    {"id":"web.instance-2._app.1","host":"10.77.0.32","slaveId":"S2","state":"TASK_RUNNING"},
    {"id":"web.instance-3._app.1","host":"10.77.0.31","slaveId":"S1","state":"TASK_UNREACHABLE"}]}})";
}
constexpr const char* kAtOnce = R"({"inactiveAfterSeconds":0,"expungeAfterSeconds":0})";

std::string event(const std::string& type, const std::string& condition = "") {
  return nlohmann::json{
      {"event", type},
      {"data",
       nlohmann::json{
           {"instanceId", "web.instance-3"}, {"runSpecId", "/web"}, {"host", "10.77.0.31"}, {"condition", condition}}
           .dump()}}
      .dump();
}

class MarathonTest : public ::testing::Test {
 protected:
  std::vector<Sample> ask(NodeId node, const std::string& what, const std::string& body, int status = 200) {
    auto samples = adapter_->interpret(answer(node, "marathon/" + what, body, status));
    expect_known_names(samples);
    return samples;
  }
  // The same through a standby, which hands on what the leader says.
  std::vector<Sample> ask_standby(NodeId node, const std::string& what, const std::string& body, int status = 200) {
    Answer reported = answer(node, "marathon/" + what, body, status);
    (*reported.observation.mutable_headers())["X-Marathon-Via"] = "1.1 10.77.0.22:8080";
    return adapter_->interpret(reported);
  }
  void feed_timeouts() {
    adapter_->interpret(answer(kZ1, "marathon/zookeeper-conf", "tickTime=2000\ninitLimit=10\nsyncLimit=5\n", 0));
    adapter_->interpret(answer(kA1, "marathon/tcp", "2000\n", 0));
    ask(kM1, "info", kInfo);
  }
  void remake() { adapter_ = make_adapter(cluster_, cluster_.systems[1]).value(); }
  // Returns "" for a query that sends nothing.
  std::string url_of(NodeId node, const std::string& what) {
    const auto queries = adapter_->queries();
    const NodeQuery* const query = find_query(queries, node, "marathon/" + what);
    return query == nullptr ? "" : query->query.http().url();
  }
  void add_own(const std::string& name, const std::string& path, const char* kind = "app") {
    AppSpec& app = cluster_.apps.emplace_back();
    app.name = name;
    app.system = "marathon";
    app.owner = {kind, path};
  }
  std::map<std::string, double> bounds() {
    std::map<std::string, double> seconds;
    for (const auto& [name, bound] : adapter_->bounds()) {
      EXPECT_GT(bound.seconds, 0) << name;
      EXPECT_FALSE(bound.derivation.empty()) << name;
      seconds[name] = bound.seconds;
    }
    return seconds;
  }

  Cluster cluster_ = mesos_cluster({"web"});
  std::unique_ptr<Adapter> adapter_ = make_adapter(cluster_, cluster_.systems[1]).value();
};

TEST_F(MarathonTest, AsksEverySchedulerBelowItsPath) {
  cluster_ = mesos_cluster({"web"});
  cluster_.systems[1].endpoint = "https://{ip}/marathon";
  cluster_.systems[1].options = {{"group", "/canaries"}};
  auto adapter = make_adapter(cluster_, cluster_.systems[1]);
  ASSERT_TRUE(adapter);
  const auto queries = (*adapter)->queries();
  const NodeQuery* const app = find_query(queries, kM2, "marathon/app/web");
  ASSERT_NE(app, nullptr);
  EXPECT_EQ(app->query.http().url(), "https://10.77.0.22/marathon/v2/apps/canaries/web?embed=app.tasks");
  EXPECT_EQ(app->query.http().headers().at("Accept"), "application/json");
  EXPECT_EQ(find_query(queries, kM2, "marathon/port")->query.tcp().port(), 443U);
  const NodeQuery* const accepts = find_query(queries, kM2, "marathon/update");
  ASSERT_NE(accepts, nullptr);
  EXPECT_EQ(accepts->query.http().method(), "PUT");
  EXPECT_EQ(accepts->query.http().body(), R"({"id":"/canaries/zonequake-dry-run"})");
  EXPECT_EQ(accepts->query.http().url(),
            "https://10.77.0.22/marathon/v2/groups/canaries/zonequake-dry-run?dryRun=true");
  EXPECT_EQ(find_query(queries, kM2, "marathon/events")->query.stream().request().headers().at("Accept"),
            "text/event-stream");
  std::set<std::pair<NodeId, std::string>> ids;
  for (const NodeQuery& query : queries) {
    EXPECT_TRUE(ids.emplace(query.node, query.query.id()).second) << query.query.id();
  }
}

TEST_F(MarathonTest, ReadsPortsOfAddresses) {
  const auto port_of = [&](const std::string& endpoint) {
    Cluster cluster = mesos_cluster();
    cluster.systems[1].endpoint = endpoint;
    const auto queries = make_adapter(cluster, cluster.systems[1]).value()->queries();
    const auto& tcp = find_query(queries, kM1, "marathon/port")->query.tcp();
    return fmt::format("{} {}", tcp.host(), tcp.port());
  };
  EXPECT_EQ(port_of("http://{ip}:8080"), "10.77.0.21 8080");
  EXPECT_EQ(port_of("http://{ip}"), "10.77.0.21 80");
  EXPECT_EQ(port_of("https://[fd66::1]:8443/x"), "fd66::1 8443");
  EXPECT_EQ(port_of("https://[fd66::1]/x:1"), "fd66::1 443");
}

TEST_F(MarathonTest, BadOptionsAreNamed) {
  for (const auto& [name, value] : std::map<std::string, std::string>{
           {"accepts", "no"}, {"mesos", "meso"}, {"agent_ping_ms", "15s"}, {"grup", "/"}}) {
    Cluster cluster = mesos_cluster();
    cluster.systems[1].options = {{name, value}};
    const auto result = make_adapter(cluster, cluster.systems[1]);
    ASSERT_FALSE(result) << name;
    EXPECT_NE(result.error().message.find("test.toml:7:3"), std::string::npos);
  }
}

// Something else may listen at that port of a node.
TEST_F(MarathonTest, OnlyAMarathonIsAScheduler) {
  const auto schedulers = [this] { return names_of(adapter_->members()); };
  ask(kM1, "leader", "<html>404 Not Found</html>", 404);
  ask(kM1, "leader", "<html>Welcome to nginx!</html>");
  ask(kM1, "leader", "", 401);
  EXPECT_THAT(schedulers(), testing::IsEmpty());
  ask(kM2, "leader", R"({"message":"There is no leader"})", 404);
  ask(kM3, "leader", R"({"leader":"10.77.0.21:8080"})");
  EXPECT_THAT(schedulers(), testing::ElementsAre("m2", "m3"));
}

TEST_F(MarathonTest, AStandbyThatHandsOnTheLeadersWordsDoesNotLead) {
  const std::string leader = R"({"leader":"10.77.0.21:8080"})";
  EXPECT_EQ(value_of(ask(kM1, "leader", leader), "scheduler.leads", {{"node", "m1"}}), 1);
  EXPECT_EQ(adapter_->leader(), std::nullopt) << "one of three";
  EXPECT_EQ(value_of(ask_standby(kM2, "leader", leader), "scheduler.leads", {{"node", "m2"}}), 0);
  EXPECT_EQ(adapter_->leader(), kM1);
  EXPECT_EQ(value_of(ask(kM3, "leader", R"({"message":"There is no leader"})", 404), "scheduler.leads", {}), 0);
  EXPECT_EQ(value_of(ask(kM3, "leader", "Could not determine the current leader", 502), "scheduler.leads", {}), 0);
  EXPECT_TRUE(all_unknown(adapter_->interpret(silence(kM3, "marathon/leader", kTimedOut))));
  EXPECT_EQ(value_of(adapter_->interpret(silence(kM1, "marathon/leader", kRefused)), "scheduler.leads", {}), 0);
  EXPECT_EQ(adapter_->leader(), std::nullopt);
}

TEST_F(MarathonTest, WhetherAnInstanceLivesTcpTells) {
  EXPECT_EQ(value_of(ask(kM2, "port", "", 0), "scheduler.up", {{"node", "m2"}}), 1);
  EXPECT_EQ(value_of(adapter_->interpret(silence(kM2, "marathon/port", kRefused)), "scheduler.up", {}), 0);
}

TEST_F(MarathonTest, CountsInstancesAsTheLeaderSeesThem) {
  auto samples = ask(kM1, "app/web", app_with(kAtOnce));
  const auto in_zone = [&](const std::string& zone, const std::string& state) {
    return value_of(samples, "app.instances", {{"app", "web"}, {"zone", zone}, {"state", state}, {"seen_by", "m1"}});
  };
  EXPECT_EQ(in_zone("a", "running"), 1);
  EXPECT_EQ(in_zone("b", "running"), 1);
  EXPECT_EQ(in_zone("c", "running"), 0);
  EXPECT_EQ(in_zone("a", "unreachable"), 1);
  EXPECT_TRUE(all_unknown(ask_standby(kM2, "app/web", app_with(kAtOnce)))) << "a standby sees nothing itself";
  samples = ask(kM1, "app/web", R"({"message":"App '/web' does not exist"})", 404);
  EXPECT_EQ(in_zone("a", "running"), 0);
  EXPECT_EQ(in_zone("a", "unreachable"), 0);
  EXPECT_TRUE(all_unknown(ask(kM1, "app/web", "", 502)));
  EXPECT_TRUE(all_unknown(adapter_->interpret(silence(kM1, "marathon/app/web", kRefused))));
}

TEST_F(MarathonTest, CountsWhatWaits) {
  const std::string queue = R"({"queue":[{"count":2,"app":{"id":"/web"}},{"count":7,"app":{"id":"/other"}}]})";
  EXPECT_EQ(value_of(ask(kM1, "queue", queue), "app.waiting", {{"app", "web"}}), 2);
  EXPECT_EQ(value_of(ask(kM1, "queue", R"({"queue":[]})"), "app.waiting", {}), 0);
  EXPECT_TRUE(all_unknown(ask_standby(kM2, "queue", queue)));
  EXPECT_TRUE(all_unknown(ask(kM1, "queue", R"({"queue":[{"app":{"id":"/web"}}]})")));
}

TEST_F(MarathonTest, OnlyEventsTellWhichUnreachableOnesAreInactive) {
  const auto inactive = [&](const std::string& app) {
    return value_of(ask(kM1, "app/web", app), "app.instances", {{"zone", "a"}, {"state", "unreachable_inactive"}});
  };
  ask(kM1, "events", event("event_stream_attached"));
  EXPECT_EQ(inactive(app_with(kAtOnce)), std::nullopt) << "it was lost before the stream opened";
  ask(kM1, "events", event("instance_changed_event", "Unreachable"));
  EXPECT_EQ(inactive(app_with(kAtOnce)), 0);
  ask(kM1, "events", event("instance_changed_event", "UnreachableInactive"));
  EXPECT_EQ(inactive(app_with(kAtOnce)), 1);
  EXPECT_EQ(inactive(R"({"app":{"id":"/web","instances":3}})"), 0) << "no event says that it was expunged";
  adapter_->interpret(silence(kM1, "marathon/events", kTimedOut));
  EXPECT_EQ(inactive(app_with(kAtOnce)), std::nullopt);
}

TEST_F(MarathonTest, UpdatesOnlyOurCanaryAndOnlyWithPermission) {
  nlohmann::json ours = nlohmann::json::parse(app_with(kAtOnce));
  ours["app"]["labels"][kCanaryLabel] = kCanaryLabelValue;
  const auto stores_after = [&](const std::string& app) {
    feed_timeouts();
    ask(kM1, "app/web", app);
    const bool is_dry = url_of(kM2, "update").ends_with("?dryRun=true");
    EXPECT_EQ(adapter_->bounds().contains(kStaleDryRunMax), is_dry);
    return !is_dry;
  };
  EXPECT_FALSE(stores_after(ours.dump()));
  cluster_.systems[1].options = {{"store_updates", "true"}};
  remake();
  EXPECT_FALSE(stores_after("")) << "the app has not been seen";
  EXPECT_TRUE(stores_after(ours.dump()));
  EXPECT_EQ(url_of(kM2, "update"), "http://10.77.0.22:8080/v2/apps/web");
  EXPECT_TRUE(adapter_->problems().empty());
  nlohmann::json edited = ours;
  edited["app"]["env"]["A"] = "b";
  EXPECT_FALSE(stores_after(edited.dump())) << "the update would remove the variable";
  EXPECT_FALSE(stores_after(app_with(kAtOnce))) << "another app has taken its name";
  EXPECT_EQ(adapter_->problems().size(), 1U);

  remake();
  adapter_->stop_writing();
  ask(kM1, "app/web", ours.dump());
  EXPECT_EQ(url_of(kM2, "update"), "");
}

constexpr const char* kLedByName = R"({"leader":"ip-10-77-0-21.ec2.internal:8080"})";

TEST_F(MarathonTest, OnlyLeadersAreAskedForLargeAnswers) {
  const auto asked = [&](NodeId node) {
    return std::ranges::count_if(std::array{"apps", "pods", "queue"},
                                 [&](const char* what) { return !url_of(node, what).empty(); });
  };
  ask_standby(kM2, "leader", kLedByName);
  EXPECT_EQ(asked(kM1) + asked(kM2), 0);
  ask(kM1, "leader", kLedByName);
  EXPECT_EQ(adapter_->take_changed_queries().size(), 3U);
  adapter_->interpret(silence(kM1, "marathon/leader", kTimedOut));
  ask(kM2, "leader", R"({"leader":"10.77.0.22:8080"})");
  EXPECT_EQ(asked(kM1) + asked(kM2), 6) << "both may lead";
  ask(kM1, "queue", R"({"queue":[]})");
  adapter_->interpret(silence(kM1, "marathon/leader", kRefused));
  EXPECT_EQ(asked(kM1) + asked(kM3), 0);
  EXPECT_EQ(value_of(ask(kM1, "queue", "{}", 0), "app.waiting", {}), std::nullopt) << "the answer of an idle query";
  ask(kM2, "apps", R"({"apps":[]})" + std::string(1U << 20, ' '));
  EXPECT_EQ(url_of(kM2, "apps"), "") << "a large list is read once";
}

TEST_F(MarathonTest, TheLeaderNeedsNoKnownName) {
  ask_standby(kM2, "leader", kLedByName);
  EXPECT_EQ(value_of(ask(kM1, "leader", kLedByName), "scheduler.leads", {}), 1);
  EXPECT_EQ(adapter_->leader(), kM1);
  EXPECT_TRUE(adapter_->problems().empty());
}

TEST_F(MarathonTest, AProxyThatForwardsToTheLeaderIsAProblem) {
  for (const char* const body : {kLedByName, R"({"leader":"10.77.0.21:8080"})"}) {
    remake();
    ask(kM1, "leader", body);
    EXPECT_NE(value_of(ask(kM2, "leader", body), "scheduler.leads", {}), 1);
    EXPECT_EQ(adapter_->problems().size(), 1U);
  }
}

TEST_F(MarathonTest, FindsHostsThatHaveUnknownNames) {
  const auto in_b = [&](const char* network) {
    const std::string app = fmt::format(R"({{"app":{{"id":"/web","instances":1,"networks":[{{"mode":"{}"}}],
      "tasks":[{{"id":"t","state":"TASK_RUNNING","host":"x.internal","slaveId":"S2",
      "ipAddresses":[{{"ipAddress":"10.77.0.32"}}]}}]}}}})",
                                        network);
    return value_of(ask(kM1, "app/web", app), "app.instances", {{"zone", "b"}, {"state", "running"}});
  };
  EXPECT_EQ(in_b("host"), 1);
  remake();
  const std::shared_ptr<Adapter> of_mesos = adapter_of(cluster_);
  adapter_->run_apps_on(of_mesos);
  EXPECT_EQ(in_b("container/bridge"), std::nullopt);
  of_mesos->interpret(answer(kA2, "mesos/agent-id", R"({"get_agent":{"agent_info":{"id":{"value":"S2"}}}})"));
  EXPECT_EQ(in_b("container/bridge"), 1);
}

TEST_F(MarathonTest, AGroupNeedsTwoRequestsWhateverItsSize) {
  const std::size_t before = adapter_->queries().size();
  for (int i = 0; i < 100; ++i) add_own(fmt::format("w{}", i), fmt::format("/shop/{}/w", i), i < 90 ? "app" : "pod");
  remake();
  EXPECT_EQ(adapter_->queries().size(), before + 6);
  ask(kM1, "leader", kLedByName);
  EXPECT_THAT(url_of(kM1, "group-apps/shop"), testing::EndsWith("/v2/apps?embed=apps.tasks&id=/shop/"));
  EXPECT_THAT(url_of(kM1, "group-pods"), testing::EndsWith("/v2/pods/::status"));
}

TEST_F(MarathonTest, AMalformedTaskMakesOnlyItsAppUnknown) {
  nlohmann::json list;
  for (const std::string name : {"cart", "till"}) {
    add_own(name, "/shop/" + name);
    list["apps"].push_back(nlohmann::json::parse(app_with(kAtOnce))["app"]);
    list["apps"].back()["id"] = "/shop/" + name;
  }
  remake();
  const auto count = [&](const char* app, const char* state) {
    return value_of(ask(kM1, "group-apps/shop", list.dump()), "app.instances",
                    {{"app", app}, {"zone", "a"}, {"state", state}});
  };
  EXPECT_EQ(count("cart", "unreachable"), 1);
  list["apps"][0]["tasks"][2].erase("state");
  EXPECT_EQ(count("cart", "unreachable"), std::nullopt);
  EXPECT_EQ(count("cart", "running"), std::nullopt);
  EXPECT_EQ(count("till", "running"), 1);
  list["apps"][0] = 5;
  EXPECT_EQ(count("cart", "running"), std::nullopt) << "the entry without an id may be this app";
  EXPECT_EQ(count("till", "running"), 1);
}

TEST_F(MarathonTest, AcceptsOnlyWhatALeaderAnswered) {
  const auto accepts = [&](int status) { return value_of(ask(kM1, "update", "{}", status), "scheduler.accepts", {}); };
  EXPECT_EQ(accepts(200), 1);
  EXPECT_TRUE(all_unknown(ask(kM1, "update", "<html>Log in</html>")));
  EXPECT_EQ(accepts(409), std::nullopt) << "a deployment holds the app";
  EXPECT_EQ(accepts(422), std::nullopt) << "there is no such app, and none was made";
  EXPECT_EQ(accepts(502), 0);
  EXPECT_EQ(value_of(adapter_->interpret(silence(kM1, "marathon/update", kTimedOut)), "scheduler.accepts", {}), 0);
}

TEST_F(MarathonTest, BoundsFollowTheAppsOwnStrategies) {
  EXPECT_TRUE(bounds().empty());
  feed_timeouts();
  EXPECT_FALSE(adapter_->ready()) << "no app seen";
  EXPECT_FALSE(bounds().contains("reschedule_max"));
  ask(kM1, "app/web", app_with(kAtOnce));
  EXPECT_TRUE(adapter_->ready());
  ask(kM1, "deployments", R"([{"id":"d","affectedApps":["/other"]},{"id":"p"}])");
  EXPECT_TRUE(adapter_->ready());
  ask(kM1, "deployments", R"([{"id":"d","affectedApps":["/web"]}])");
  EXPECT_FALSE(adapter_->ready()) << "what is wanted changes";
  ask(kM1, "deployments", "[]");
  EXPECT_TRUE(adapter_->ready());
  EXPECT_EQ(adapter_->version(), "1.9.136");
  auto at_once = bounds();
  EXPECT_EQ(at_once["reschedule_max"], 5 + 30);
  EXPECT_EQ(at_once["reschedule_new_leader_max"], 600 + 5 + 30);
  EXPECT_EQ(at_once["reregister_max"], 60 + 2 + 15 + 30 + 3 + 3);
  EXPECT_EQ(at_once["reconcile_max"], 603);
  EXPECT_EQ(at_once["scheduler_exit_max"], 12 + 15 + 3);
  EXPECT_EQ(at_once["scheduler_election_max"], 12 + 60 + 30 + 3) << "the successor may have to restart";

  ask(kM1, "app/web",
      app_with(R"({"inactiveAfterSeconds":60,"expungeAfterSeconds":300})", R"(,"taskKillGracePeriodSeconds":20)"));
  auto later = bounds();
  EXPECT_EQ(later["launch_max"], 5 + 30);
  EXPECT_EQ(later["reschedule_max"], 60 + 600 + 5 + 30);
  EXPECT_EQ(later["reschedule_new_leader_max"], 600 + 60 + 600 + 5 + 30);
  EXPECT_EQ(later["reregister_max"], 60 + 2 + 15 + 300 + 20 + 3) << "the scaler finds the surplus";

  ask(kM1, "app/web", app_with(R"("disabled")"));
  EXPECT_FALSE(bounds().contains("reschedule_max")) << "it is never replaced";
}

TEST_F(MarathonTest, BoundsUseOptionsForUnreportedTimeouts) {
  cluster_.systems[0].options = {{"registration_pause_ms", "3000"}};
  cluster_.systems[1].options = {
      {"agent_ping_ms", "1000"}, {"elected_prepare_ms", "5000"}, {"kill_retry_ms", "7000"}, {"start_ms", "15000"}};
  adapter_ = make_adapter(cluster_, cluster_.systems[1]).value();
  feed_timeouts();
  ask(kM1, "app/web", app_with(kAtOnce));
  EXPECT_EQ(bounds()["scheduler_election_max"], 12 + 2 + 20 + 10 + 2 + 5 + 3);
  EXPECT_EQ(bounds()["reregister_max"], 3 + 2 + 1 + 7 + 3 + 3);
  EXPECT_EQ(bounds()["start_max"], 15);
}

TEST_F(MarathonTest, BoundsUseTheReviveIntervalButNoTimeoutThatHidesAFailure) {
  feed_timeouts();
  ask(kM1, "app/web", app_with(kAtOnce));
  ask(kM1, "info", R"({"version":"1.8.244","marathon_config":{"min_revive_offers_interval":30000,
      "on_elected_prepare_timeout":180000,"scale_apps_interval":300000}})");
  EXPECT_EQ(bounds()["reschedule_max"], 30 + 30);
  EXPECT_EQ(bounds()["scheduler_election_max"], 12 + 60 + 30 + 3);
  ask(kM1, "info", R"({"version":"1.8.244","marathon_config":{"on_elected_prepare_timeout":5000}})");
  EXPECT_EQ(bounds()["scheduler_election_max"], 12 + 60 + 5 + 3);
  EXPECT_FALSE(adapter_->bounds().at("scheduler_election_max").origins.contains("elected_prepare_ms"));
}

TEST_F(MarathonTest, AnIntervalThatIsNotReportedIsAssumed) {
  ask(kM1, "app/web", app_with(R"({"inactiveAfterSeconds":60,"expungeAfterSeconds":300})"));
  const std::map<std::string, std::string> option_of{{"reschedule_max", "reconciliation_ms"},
                                                     {"reregister_max", "scale_apps_ms"},
                                                     {"scheduler_exit_max", "zk_session_ms"}};
  for (const auto& [name, key] : option_of) {
    feed_timeouts();
    EXPECT_FALSE(adapter_->bounds().at(name).origins.contains(key)) << name;
    ask(kM1, "info", R"({"version":"1.4.0"})");
    EXPECT_EQ(adapter_->bounds().at(name).origins.at(key), SettingOrigin::kAssumed) << name;
    EXPECT_GT(adapter_->bounds().at(name).leeway, 0) << name;
  }
}

TEST_F(MarathonTest, TellsChecksWhatItKnows) {
  feed_timeouts();
  Facts facts;
  adapter_->add_facts(facts);
  EXPECT_FALSE(facts.missing.empty());
  ask(kM1, "leader", R"({"leader":"10.77.0.21:8080"})");
  ask_standby(kM2, "leader", R"({"leader":"10.77.0.21:8080"})");
  nlohmann::json app = nlohmann::json::parse(app_with(R"("disabled")"))["app"];
  app["container"] = {{"volumes", {{{"persistent", {{"size", 10}}}}}}};
  ask_standby(kM2, "apps", nlohmann::json{{"apps", {app}}}.dump());
  ask(kM1, "pods", "[]");
  facts = {};
  adapter_->add_facts(facts);
  EXPECT_TRUE(facts.missing.empty());
  ASSERT_EQ(facts.schedulers.size(), 3U);
  EXPECT_TRUE(facts.schedulers[0].leads);
  EXPECT_EQ(facts.schedulers[0].checkpoint, true);
  EXPECT_FALSE(facts.schedulers[1].leads);
  ASSERT_EQ(facts.apps.size(), 1U);
  EXPECT_EQ(facts.apps[0].id, "/web");
  EXPECT_EQ(facts.apps[0].instances, 3U);
  EXPECT_EQ(facts.apps[0].each.memory_mib, 64);
  EXPECT_EQ(facts.apps[0].each.ports, 1);
  ASSERT_EQ(facts.apps[0].constraints.size(), 2U);
  EXPECT_EQ(facts.apps[0].constraints[0].value, "3");
  EXPECT_EQ(facts.apps[0].constraints[1].op, "UNIQUE");
  EXPECT_TRUE(facts.apps[0].local_volumes);
  EXPECT_FALSE(facts.apps[0].reschedules);
  EXPECT_TRUE(facts.apps[0].io_intensive);
  EXPECT_EQ(facts.apps[0].running_on, (std::vector<std::string>{"S1", "S2"}));
}

// Mesos reports the agent's address for tasks that use its network.
TEST(MarathonAnswers, OnlyContainerNetworksGiveAddressesOfTheirOwn) {
  const auto parsed = [](const char* of_app) {
    return parse_marathon_app(fmt::format(
        R"({{"app":{{"id":"/web","instances":1,{},"tasks":[{{"id":"t","state":"TASK_RUNNING",
            "ipAddresses":[{{"ipAddress":"10.9.0.3"}}]}}]}}}})",
        of_app));
  };
  for (const char* const none : {R"("networks":[{"mode":"host"}])", R"("networks":[{"mode":"container/bridge"}])",
                                 R"("container":{"docker":{"network":"BRIDGE"}})", R"("ipAddress":null)"}) {
    const auto app = parsed(none);
    ASSERT_TRUE(app) << none;
    EXPECT_TRUE(app->tasks.at(0).addresses.empty()) << none;
  }
  for (const char* const own : {R"("networks":[{"mode":"container","name":"dcos"}],
           "container":{"portMappings":[{"containerPort":53,"protocol":"udp"},{"containerPort":80}]})",
                                R"("container":{"docker":{"network":"USER","portMappings":[{"containerPort":80}]}})",
                                R"("ipAddress":{"discovery":{"ports":[{"number":80,"protocol":"tcp"}]}})"}) {
    const auto app = parsed(own);
    ASSERT_TRUE(app) << own;
    EXPECT_EQ(app->tasks.at(0).addresses.size(), 1U) << own;
    EXPECT_EQ(app->port, 80) << own;
  }
}

TEST_F(MarathonTest, AnswersThatSayNothingAreUnknown) {
  for (const std::string& body :
       {std::string("{}"), std::string("[]"), std::string("null"), std::string(R"({"app":5})"),
        std::string(R"({"app":{"id":"/web","instances":-1}})"),
        std::string(R"({"app":{"id":"/web","instances":1,"tasks":[5]}})"), std::string(R"({"queue":{}})"),
        std::string(R"({"event":"x","data":5})"), app_with(kAtOnce).substr(0, 300)}) {
    for (const char* const what : {"app/web", "queue", "events", "leader"}) {
      EXPECT_TRUE(all_unknown(ask(kM1, what, body))) << what << " " << body;
    }
    ask(kM1, "info", body);
    ask(kM1, "apps", body);
  }
  EXPECT_TRUE(adapter_->version().empty());
}

TEST(AppNames, FollowMarathonsWays) {
  Cluster cluster = mesos_cluster({"web", "db"});
  cluster.systems[1].options = {{"group", "/team/canaries"}};
  const AppNames names = AppNames::of_all_schedulers(cluster);
  EXPECT_EQ(names.paths(), (std::vector<std::string>{"/team/canaries/web", "/team/canaries/db"}));
  EXPECT_EQ(names.app_of_path("/team/canaries/db"), "db");
  EXPECT_EQ(names.app_of_path("/db"), std::nullopt);
  EXPECT_EQ(names.app_of_task("team_canaries_web.instance-1._app.1", ""), "web");
  EXPECT_EQ(names.app_of_task("x", "db.canaries.team"), "db");
  EXPECT_EQ(names.app_of_task("webber.instance-1", "webber"), std::nullopt);
  EXPECT_EQ(names.app_of_task("web", "web"), "web") << "other frameworks";
  EXPECT_EQ(names.app_of_task("web.instance-1", "web"), std::nullopt) << "another user's /web";
  const AppNames top = AppNames::of_all_schedulers(mesos_cluster({"web"}));
  EXPECT_EQ(top.paths(), (std::vector<std::string>{"/web"}));
  EXPECT_EQ(top.app_of_task("web.0a1b", ""), "web");
}

// Marathon's tasks have their nodes' fault domains since 1.6.
TEST_F(MarathonTest, TasksSayWhereTheirNodesAre) {
  ask(kM1, "leader", R"({"leader":"10.77.0.21:8080"})");
  ask(kM1, "apps", R"({"apps":[{"id":"/web","instances":2,"tasks":[
    {"id":"t1","host":"10.77.0.31","slaveId":"S1","state":"TASK_RUNNING","region":"r1","zone":"a"},
    {"id":"t2","host":"10.77.0.31","slaveId":"S1","state":"TASK_RUNNING","region":"r1","zone":"a"},
    {"id":"t3","host":"10.77.0.32","slaveId":"S2","state":"TASK_RUNNING"}]}]})");
  const std::vector<Member> members = adapter_->members();
  ASSERT_EQ(members.size(), 3U);
  EXPECT_EQ(members[0].node, kM1);
  EXPECT_EQ(members[0].roles, std::vector<std::string>{"scheduler"});
  EXPECT_EQ(members[1].node, kA1);
  ASSERT_EQ(members[1].where.size(), 1U);
  EXPECT_EQ(members[1].where[0].zone, "a");
  EXPECT_EQ(members[1].where[0].region, "r1");
  EXPECT_TRUE(members[2].where.empty());
}

TEST_F(MarathonTest, AnInstanceOnAnUnknownNodeMayBeInAnyZone) {
  disguise_node(cluster_, "a1");
  adapter_ = make_adapter(cluster_, cluster_.systems[1]).value();
  const auto samples = ask(kM1, "app/web", app_with(kAtOnce));
  const Labels running{{"zone", "a"}, {"state", "running"}, {"source", "scheduler"}};
  EXPECT_EQ(value_of(samples, "app.instances", running), std::nullopt);
}

}  // namespace
}  // namespace zq::test
