// Tests `zonequake check` from the answers of Marathon and Mesos to the table of workloads by zones.
#include "controller/systems/marathon/app_facts.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "controller/check/check.h"
#include "tests/unit/controller/systems/mesos/mesos_support.h"

namespace zq::test {
namespace {

using nlohmann::json;

// Starts with Marathon 1.8, no apps, and the idle agents a1, a2, b1, b2, c1 and c2.
// They are not the nodes of the cluster file, so their own labels give their zones.
class MarathonTable : public ::testing::Test {
 protected:
  MarathonTable() {
    cluster_.systems[1].traits = {.scheduler = true, .groups = true};
    for (const NodeId id : {kA1, kA2, kA3}) cluster_.nodes[id].name = fmt::format("other{}", id);
    for (const std::string name : {"a1", "a2", "b1", "b2", "c1", "c2"}) {
      json& agent = agents_[name] = R"({"active": true, "used_resources": {},
          "resources": {"cpus": 4, "mem": 400, "disk": 400, "ports": "[80-80, 31000-31002]"}})"_json;
      agent["id"] = agent["hostname"] = name;
      agent["attributes"] = {{"zone", name.substr(0, 1)}, {"rack", name.ends_with('1') ? 1.0 : 2.0}};
      agent["domain"]["fault_domain"]["zone"]["name"] = name.substr(0, 1);
    }
  }

  void load_run(int run) {
    const auto recorded = [&](const char* part) {
      return json::parse(fixture(fmt::format("marathon/run-{}-{}.json", run, part)));
    };
    agents_ = recorded("agents")["slaves"];
    apps_ = recorded("apps")["apps"];
    pods_ = recorded("pods");
    info_ = recorded("info");
  }

  // `settings` are the members of a JSON object.
  void deploy(const std::string& path, const std::string& settings, const std::vector<std::string>& hosts) {
    json app = json::parse("{" + settings + "}");
    app["id"] = path;
    app["instances"] = hosts.size();
    for (const std::string& host : hosts)
      app["tasks"].push_back({{"id", "t"}, {"slaveId", host}, {"state", "TASK_RUNNING"}});
    apps_.push_back(app);
  }

  CheckReport report(const std::set<std::string>& only = {"P-13"}) {
    json listed{{"slaves", json::array()}};
    for (const json& agent : agents_) listed["slaves"].push_back(agent);
    const auto master = adapter_of(cluster_);
    master->interpret(answer(kM1, "mesos/agents", listed.dump()));
    master->interpret(answer(kM1, "mesos/registry", registry_));
    Facts facts;
    std::vector<MarathonApp> all = parse_marathon_apps(json{{"apps", apps_}}.dump()).value();
    const std::vector<MarathonApp> pods = parse_marathon_pods(pods_.dump()).value();
    all.insert(all.end(), pods.begin(), pods.end());
    const MarathonInfo info = parse_marathon_info(info_.dump()).value();
    marathon::add_app_facts("marathon", info, all, deploying_, AppNames::of_all_schedulers(cluster_), facts);
    master->add_facts(facts);
    facts.bounds[{"mesos", "unreachable_max"}] = 300;
    return run_checks({.cluster = cluster_, .facts = facts, .replacements = replacements_}, only).value();
  }

  CheckResult table_check() { return report().checks.at(0); }

  // Returns each row's cell for zone b, followed by the codes of its hazards.
  std::map<std::string, std::string> without_b() {
    std::map<std::string, std::string> cells;
    for (const json& row : table_check().table.json()) {
      const json& loss = row.at("losses").at(1);
      std::string& cell = cells[row.at("name").get<std::string>()] = loss.at("text").get<std::string>();
      for (const json& hazard : loss.at("hazards")) cell += " " + hazard.get<std::string>();
    }
    return cells;
  }

  // Like without_b(), for a cluster with only this app.
  std::string alone(const std::string& settings, const std::vector<std::string>& hosts = {"a1", "b1", "c1"}) {
    apps_.clear();
    deploy("/app", settings, hosts);
    return without_b().at("/app");
  }

  std::string constrained(const std::string& constraint, const std::vector<std::string>& hosts = {"a1", "b1", "c1"}) {
    return alone(R"("constraints": [[)" + constraint + "]]", hosts);
  }

  void reserve(const char* agent, const char* role) {
    agents_[agent]["reserved_resources"][role] = agents_[agent]["resources"];
    agents_[agent]["unreserved_resources"] = {{"cpus", 0}};
  }

  static constexpr const char* kBlocked = "1 pending constraints";
  static constexpr const char* kBrief = "down briefly replaced-soon";
  static constexpr const char* kFull = "1 pending no-room";
  Cluster cluster_ = mesos_cluster({});
  bool replacements_ = true;
  std::set<std::string> deploying_;
  std::string registry_ = R"({"master": {}})";
  json agents_, apps_ = json::array(), pods_ = json::array(), info_ = {{"version", "1.8.244"}};
};

TEST_F(MarathonTable, AgreesWithWhatRealMarathonDid) {
  const std::map<std::string, std::pair<std::string, std::string>> observed{
      {"/group-by-3", {kBlocked, kBlocked}},
      {"/max-per-1", {kBlocked, kBlocked}},
      {"/like-b", {"DOWN none-left constraints", "DOWN none-left constraints"}},
      {"/pod-in-b", {"DOWN none-left constraints", "DOWN none-left constraints"}},
      {"/unique-5", {"2 pending constraints", "2 pending constraints"}},
      {"/disabled", {"2 not replaced not-replaced", "1 not replaced not-replaced"}},
      {"/later-group-by-3", {"ok", kBlocked}},
      {"/group-by-2", {kBlocked, kBlocked}},
      {"/max-per-3", {"ok", "ok"}},
      {"/later", {"ok", "ok"}}};
  for (const int run : {1, 6}) {
    load_run(run);
    const auto cells = without_b();
    for (const auto& [app, both] : observed)
      EXPECT_EQ(cells.at(app), run == 1 ? both.first : both.second) << app << " in run " << run;
    EXPECT_THAT(report().warnings,
                testing::Contains(testing::AllOf(testing::HasSubstr("/max-per-3"), testing::ContainsRegex("/later[;:]"),
                                                 testing::Not(testing::HasSubstr("/like-b")),
                                                 testing::HasSubstr("--scale_apps_interval"))));
    info_["marathon_config"]["scale_apps_interval"] = 20000;
    EXPECT_THAT(report().warnings,
                testing::ElementsAre(testing::StartsWith("/disabled,"), testing::StartsWith("/http-check:")));
  }
}

TEST_F(MarathonTable, ListsAnAppOnceWithTheRuleThatBlocksIt) {
  load_run(6);
  const CheckReport all = report({});
  std::vector<std::string> lines = all.warnings;
  for (const CheckResult& result : all.checks) lines.insert(lines.end(), result.seen.begin(), result.seen.end());
  for (const char* const app : {"/unique-5", "/like-b", "/disabled"})
    EXPECT_THAT(lines, testing::Contains(testing::HasSubstr(app)).Times(1));
  EXPECT_THAT(lines, testing::Contains(testing::ContainsRegex("/like-b.*@zone LIKE b")));
}

TEST_F(MarathonTable, KnowsEveryOperator) {
  EXPECT_EQ(constrained(R"("hostname", "UNIQUE")"), "ok");
  EXPECT_EQ(constrained(R"("zone", "UNIQUE")"), kBlocked);
  EXPECT_EQ(constrained(R"("@zone", "MAX_PER", "2")"), "ok");
  EXPECT_EQ(constrained(R"("@zone", "MAX_PER", "2")", {"a1", "a2", "b1", "b2", "c1"}), kBlocked);
  const std::vector<std::pair<std::string, std::string>> moving_and_pinned{
      {R"("rack", "IS", "1.0")", R"("@zone", "IS", "b")"},
      {R"("rack", "CLUSTER", "1")", R"("hostname", "CLUSTER", "b1")"},
      {R"("@hostname", "LIKE", "[bc]\\d")", R"("@hostname", "LIKE", "b1|c")"},
      {R"("absent", "UNLIKE", ".*")", R"("zone", "UNLIKE", "a|c")"},
      {R"("@zone", "CLUSTER")", R"("absent", "MAX_PER", "9")"}};
  for (const auto& [moving, pinned] : moving_and_pinned) {
    EXPECT_EQ(constrained(moving, {"b1"}), kBrief) << moving;
    EXPECT_EQ(constrained(pinned, {"b1"}), "DOWN none-left constraints") << pinned;
  }
}

TEST_F(MarathonTable, GroupByDependsOnTheVersion) {
  for (const auto& [version, is_fixed] :
       std::map<std::string, bool>{{"1.8.244", false}, {"1.10.26", false}, {"1.10.34", true}, {"1.11.24-abc", true}}) {
    info_["version"] = version;
    EXPECT_EQ(constrained(R"("@zone", "GROUP_BY")"), is_fixed ? kBlocked : "ok") << version;
    EXPECT_EQ(constrained(R"("@zone", "GROUP_BY", "2")", {"a1", "b1"}), "ok") << version;
    EXPECT_EQ(constrained(R"("@zone", "GROUP_BY", "inf")"), kBlocked) << version;
    // With fixed shares, another zone takes the remainder.
    EXPECT_EQ(constrained(R"("@zone", "GROUP_BY", "3")", {"a1", "b1", "b2", "c1"}),
              is_fixed ? kBlocked : "2 pending constraints");
  }
  info_["version"] = "custom";
  EXPECT_EQ(constrained(R"("@zone", "GROUP_BY")"), "unknown");
}

TEST_F(MarathonTable, LostInstancesCountUntilTheyAreExpunged) {
  const std::string app = R"("constraints": [["rack", "UNIQUE"]],
      "unreachableStrategy": {"inactiveAfterSeconds": 20, "expungeAfterSeconds": )";
  EXPECT_EQ(alone(app + "20}", {"a1", "b2"}), "ok");
  EXPECT_EQ(alone(app + "600}", {"a1", "b2"}), "1 pending lost-count");
}

TEST_F(MarathonTable, AnAttributeIsNoFaultDomain) {
  for (json& agent : agents_) agent.erase("domain");
  EXPECT_EQ(constrained(R"("zone", "MAX_PER", "2")"), "ok");
  EXPECT_EQ(constrained(R"("@zone", "MAX_PER", "2")"), kBlocked);
}

TEST_F(MarathonTable, EveryResourceMustFit) {
  for (json& agent : agents_) agent["resources"]["gpus"] = 1;
  for (const char* const large :
       {R"("cpus": 3)", R"("mem": 300)", R"("disk": 300)", R"("gpus": 1)", R"("portDefinitions": [{}, {}, {}])",
        R"("networks": [{"mode": "container/bridge"}], "container": {"portMappings": [{}, {}, {}]})"}) {
    EXPECT_EQ(alone(large), "ok") << large;
    EXPECT_EQ(alone(large, {"a1", "a2", "b1", "b2", "c1"}), kFull) << large;
  }
}

TEST_F(MarathonTable, AFixedPortMustBeOfferedAndFree) {
  const std::string app = R"("requirePorts": true, "portDefinitions": [{"port": 80}])";
  for (const char* const agent : {"a1", "c1"}) agents_[agent]["used_resources"]["ports"] = "[80-80]";
  EXPECT_EQ(alone(app, {"a1", "b1", "b2"}), "ok");
  agents_["a2"]["resources"]["ports"] = "[81-90]";
  EXPECT_EQ(alone(app, {"a1", "b1", "b2"}), kBlocked);
}

TEST_F(MarathonTable, PublicAndPrivateAgentsDoNotStandInForEachOther) {
  info_["marathon_config"]["mesos_role"] = "slave_public";
  for (const char* const agent : {"a2", "b2"}) reserve(agent, "slave_public");
  const std::string app = R"("cpus": 1, "constraints": [["hostname", "UNIQUE"]], "acceptedResourceRoles": )";
  EXPECT_EQ(alone(app + R"(["slave_public"])", {"a2", "b2"}), kBlocked);
  EXPECT_EQ(alone(app + "[]"), "ok");
  reserve("c2", "slave_public");
  EXPECT_EQ(alone(app + R"(["slave_public"])", {"a2", "b2"}), "ok");
  EXPECT_EQ(alone(app + "[]"), kBlocked);
  EXPECT_EQ(alone(app + R"(["*", "slave_public"])"), "ok");
}

TEST_F(MarathonTable, AnAppUsesOnlyTheFreeReservationsOfItsRole) {
  agents_.erase("a2");
  agents_["c2"].update(R"({"reserved_resources": {"shop": {"cpus": 2}}, "unreserved_resources": {"cpus": 2},
      "used_resources": {"cpus": 1}, "used_resources_full": [{"name": "cpus", "scalar": {"value": 1}}]})"_json);
  EXPECT_EQ(alone(R"("cpus": 3, "role": "other")"), kFull);
  EXPECT_EQ(alone(R"("cpus": 3, "role": "shop")"), "ok");
  agents_["c2"]["reserved_resources_full"]["shop"] =
      R"([{"name": "cpus", "scalar": {"value": 1}, "reservations": [{"role": "shop", "labels": {}}]}])"_json;
  EXPECT_EQ(alone(R"("cpus": 3, "role": "shop")"), kFull);
}

TEST_F(MarathonTable, AgentsWithGpusAreKeptForAppsThatNeedThem) {
  for (const char* const agent : {"a2", "c2"}) agents_[agent]["resources"]["gpus"] = 1;
  EXPECT_EQ(alone(R"("cpus": 3)"), kFull);
  EXPECT_EQ(alone(R"("cpus": 3, "labels": {"GPU_SCHEDULING_BEHAVIOR": "unrestricted"})"), "ok");
}

TEST_F(MarathonTable, TellsVolumesApart) {
  EXPECT_EQ(alone(R"("container": {"volumes": [{"persistent": {}}]})"), "1 not replaced not-replaced");
  EXPECT_EQ(alone(R"("container": {"volumes": [{"external": {}}]})"), "unknown");
  EXPECT_TRUE(report().warnings.empty());
  EXPECT_EQ(alone(R"("container": {"volumes": [{"hostPath": "/data"}]})"), "ok");
  EXPECT_EQ(report().warnings.size(), 1U);
}

TEST_F(MarathonTable, WarnsOnlyOfHealthChecksThatKillBeforeMesosNotices) {
  deploy("/leader", R"("healthChecks": [{"protocol": "TCP"}])", {"b1"});
  deploy("/local", R"("healthChecks": [{"protocol": "MESOS_HTTP"}])", {"b1"});
  deploy("/never", R"("healthChecks": [{"maxConsecutiveFailures": 0}])", {"b1"});
  deploy("/slow", R"("healthChecks": [{"maxConsecutiveFailures": 6}])", {"b1"});
  EXPECT_THAT(report().warnings, testing::ElementsAre(testing::StartsWith("/leader:")));
}

TEST_F(MarathonTable, AnInstanceOnADisconnectedAgentIsNotLeft) {
  agents_["a1"]["active"] = false;
  EXPECT_EQ(alone("", {"a1", "b1"}), kBrief);
}

TEST_F(MarathonTable, AppsOutsideTheGroupHaveNoRowButTakeRoom) {
  cluster_.apps = mesos_cluster({"web"}).apps;
  cluster_.apps[0].owner = {"app", "/shop/web"};
  EXPECT_EQ(table_check().status, CheckStatus::kUnknown);
  deploy("/shop/web", R"("cpus": 3)", {"a1", "b1", "c1"});
  EXPECT_EQ(table_check().status, CheckStatus::kPassed);
  deploy("/batch", R"("cpus": 4)", {"a2", "b2"});
  EXPECT_THAT(without_b(), testing::ElementsAre(testing::Pair("web", kFull)));
  EXPECT_NE(table_check().table.difference("web", "b", /*survived=*/true), "");
}

TEST_F(MarathonTable, MountDisksAndDeactivatedAgentsAreNoRoom) {
  agents_["a2"]["deactivated"] = true;
  EXPECT_EQ(alone(R"("disk": 300)"), "ok");
  agents_["c2"]["unreserved_resources_full"] =
      R"([{"name": "disk", "scalar": {"value": 300}, "role": "*", "disk": {"source": {"type": "MOUNT"}}}])"_json;
  EXPECT_EQ(alone(R"("disk": 300)"), kFull);
}

TEST_F(MarathonTable, QuotasAndMaintenanceMakeReplacementsUnknown) {
  for (const std::string entry :
       {R"("quotas": [{"info": {"role": "shop"}}])", R"("quota_configs": [{"role": "shop"}])",
        R"("machines": {"machines": [{"info": {"id": {"hostname": "a2"}, "mode": "DRAINING"}}]})"}) {
    registry_ = R"({"master": {}, )" + entry + "}";
    EXPECT_EQ(alone("", {"a1", "c1"}), "ok") << entry;
    EXPECT_EQ(alone(""), "unknown") << entry;
  }
  EXPECT_TRUE(report().warnings.empty());
  registry_ = "";
  EXPECT_EQ(report().warnings.size(), 1U);
}

TEST_F(MarathonTable, SeveralRegionsNeedThatOfTheMasters) {
  for (json& agent : agents_) agent["domain"]["fault_domain"]["region"]["name"] = agent["attributes"]["zone"];
  EXPECT_EQ(alone(""), "unknown");
  EXPECT_EQ(constrained(R"("@zone", "MAX_PER", "2")"), "ok");
}

TEST_F(MarathonTable, AFitThatDependsOnTheOrderOfOffersIsUnknown) {
  agents_.erase("a2");
  deploy("/large", R"("cpus": 3)", {"a1", "b1", "c1"});
  EXPECT_EQ(without_b().at("/large"), "ok");
  deploy("/small", R"("cpus": 1)", {"b2", "b2", "b2"});  // two may land on c2
  EXPECT_EQ(without_b().at("/large"), "unknown");
}

TEST_F(MarathonTable, TheLossOfTheMastersZooKeeperOrMarathonIsReportedOnce) {
  for (const char* const app : {"/one", "/two"}) deploy(app, "", {"a1", "b1", "c1"});
  const auto of_b = [this] {
    std::vector<std::string> wrong = table_check().wrong;
    std::erase_if(wrong, [](const std::string& line) { return line.find("zone b") == std::string::npos; });
    return wrong;
  };
  const auto is_one_line = testing::ElementsAre(testing::StartsWith("loss of zone b: the cluster loses"));
  for (const NodeId voter : {kM1, kZ1}) {
    cluster_.nodes[voter].zone = "b";
    EXPECT_THAT(of_b(), is_one_line);
    cluster_.nodes[voter].zone = "a";
  }
  cluster_.nodes[kM1].roles = {"master"};
  EXPECT_THAT(of_b(), testing::IsEmpty());
  cluster_.nodes[kM3].roles = {"master"};
  EXPECT_THAT(of_b(), is_one_line);
}

TEST_F(MarathonTable, AgreesWithSurviveOnReplacementsAndQuorums) {
  replacements_ = false;
  EXPECT_EQ(constrained(R"("@zone", "MAX_PER", "1")"), kBlocked);
  EXPECT_EQ(table_check().status, CheckStatus::kPassed);
  EXPECT_EQ(alone(R"("container": {"volumes": [{"persistent": {}}]})", {"a1", "b1", "b2"}), "NO QUORUM no-quorum");
  EXPECT_EQ(table_check().status, CheckStatus::kFailed);
}

TEST_F(MarathonTable, PlacesAsManyAsAreDesired) {
  EXPECT_EQ(constrained(R"("zone", "UNIQUE")"), kBlocked);
  apps_[0]["instances"] = 2;
  EXPECT_EQ(without_b().at("/app"), "ok");
  apps_[0]["instances"] = 4;
  EXPECT_EQ(without_b().at("/app"), "2 pending constraints");
}

TEST_F(MarathonTable, DoesNotTrustTheInstancesOfADeployment) {
  deploying_ = {"/app"};
  EXPECT_EQ(alone(""), "unknown");
  EXPECT_EQ(alone("", {"b1"}), kBrief);
}

TEST_F(MarathonTable, WarnsOfLateReplacements) {
  deploy("/late", R"("unreachableStrategy": {"inactiveAfterSeconds": 86400})", {"b1"});
  deploy("/usual", R"("unreachableStrategy": {"inactiveAfterSeconds": 300})", {"b1"});
  EXPECT_THAT(report().warnings, testing::ElementsAre(testing::StartsWith("/late:")));
}

TEST_F(MarathonTable, WhatCannotBeReadDoesNotPass) {
  EXPECT_EQ(constrained(R"("zone", "UNLIKE", "(?i)D")"), "unknown");
  EXPECT_EQ(constrained(R"("zone", "UNLIKE", "\\{a,b\\}")"), "unknown");
  EXPECT_EQ(constrained(R"("zone", "NEAR")"), "unknown");
  EXPECT_EQ(alone(""), "ok");
  deploy("/suspended", "", {});
  EXPECT_EQ(table_check().status, CheckStatus::kPassed);
  deploy("/broken", "", {"a1", "b1", "c1"});
  apps_.back()["tasks"][0].erase("state");
  EXPECT_THAT(without_b(), testing::ElementsAre(testing::Pair("/app", "ok"), testing::Pair("/broken", "unknown")));
  apps_.back().erase("id");
  EXPECT_EQ(table_check().status, CheckStatus::kUnknown);
  agents_["a1"]["domain"]["fault_domain"]["zone"]["name"] = "east-1b";
  EXPECT_EQ(alone("", {"a1", "b1"}), "unknown");
  agents_.clear();
  EXPECT_EQ(table_check().status, CheckStatus::kUnknown);
}

}  // namespace
}  // namespace zq::test
