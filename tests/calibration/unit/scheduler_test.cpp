// The calibration scheduler between a clock that the test turns and a master of which only the calls
// are seen; what it answers is read by zonequake's own adapter for Marathon.
#include "tests/calibration/scheduler/scheduler.h"

#include <gmock/gmock.h>

#include <fstream>
#include <regex>
#include <set>

#include "controller/systems/marathon/answers.h"
#include "controller/systems/marathon/requests.h"
#include "tests/calibration/scheduler/options.h"
#include "tests/calibration/scheduler/rest.h"

namespace zq::scheduler {
namespace {

using nlohmann::json;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::IsEmpty;

class Harness : public Outlet {
 public:
  explicit Harness(const std::string& defects = "", const Nodes& stored = {}, Settings settings = {})
      : nodes(stored), scheduler(settings, Defects::parse(defects).value(), *this, [this] { return now_; }) {
    EXPECT_TRUE(scheduler.load(stored));
    EXPECT_TRUE(scheduler.on_event(json::parse(R"({"type": "SUBSCRIBED", "subscribed": {
      "framework_id": {"value": "m1-0000"}, "master_info": {"hostname": "m1", "port": 5050, "domain": {"fault_domain": {
      "region": {"name": "r1"}, "zone": {"name": "a"}}}}}})")));
  }

  void call(json call) override { calls.push_back(std::move(call)); }
  void publish(const json& event) override { events.push_back(event); }
  Status store(const std::vector<Change>& steps) override {
    if (store_fails) return fail(ErrorCode::kUnavailable, "no quorum");
    for (const Change& step : steps) {
      nodes.erase(step.node);
      if (step.data) nodes[step.node] = *step.data;
    }
    return {};
  }

  void pass(Nanos time) {
    constexpr Nanos kTick = std::chrono::milliseconds(500);
    for (Nanos passed{}; passed < time; passed += kTick) {
      now_ = {now_.mono + kTick, now_.wall_ns + kTick.count()};
      EXPECT_TRUE(scheduler.tick());
    }
  }

  Status offer(const std::string& agent, const std::string& zone = "a", double cpus = 8,
               const std::string& region = "r1") {
    now_ = {now_.mono + std::chrono::milliseconds(1), now_.wall_ns + 1'000'000};
    json message = json::parse(R"({"id": {"value": "O1"}, "hostname": "", "resources": [
      {"name": "cpus", "scalar": {"value": 0}, "role": "*"},
      {"name": "mem", "scalar": {"value": 4096}, "role": "*"},
      {"name": "disk", "scalar": {"value": 4096}, "role": "*"},
      {"name": "ports", "ranges": {"range": [{"begin": 31000, "end": 31009}]}, "role": "*"}]})");
    message["agent_id"]["value"] = agent;
    message["hostname"] = "host-" + agent;
    message["resources"][0]["scalar"]["value"] = cpus;
    message["domain"]["fault_domain"] = {{"region", {{"name", region}}}, {"zone", {{"name", zone}}}};
    return scheduler.on_event({{"type", "OFFERS"}, {"offers", {{"offers", json::array({message})}}}});
  }

  void update(const std::string& task, const std::string& state, const std::string& reason = "") {
    json status = {
        {"task_id", {{"value", task}}}, {"state", state}, {"reason", reason}, {"agent_id", {{"value", agents[task]}}}};
    status["container_status"]["network_infos"][0]["ip_addresses"][0]["ip_address"] = "10.66.2.1";
    if (reason.empty()) status["uuid"] = "BRj7+5N8QcGWgc8+LaCZFg==";
    EXPECT_TRUE(scheduler.on_event({{"type", "UPDATE"}, {"update", {{"status", status}}}}));
  }

  // Tasks that were launched run, and those that were killed end; calls are forgotten.
  void obey() {
    for (const json& sent : std::exchange(calls, {})) {
      if (sent.at("type") == "KILL") update(sent["kill"]["task_id"]["value"], "TASK_KILLED");
      if (sent.at("type") != "ACCEPT") continue;
      for (const json& task : sent["accept"]["operations"][0]["launch"]["task_infos"]) {
        const std::string id = task.at("task_id").at("value");
        agents[id] = task.at("agent_id").at("value");
        update(id, "TASK_RUNNING");
      }
    }
  }

  HttpReply request(const std::string& method, const std::string& target, const json& body = nullptr) {
    return answer(scheduler, about, {method, target, body.dump(), {}});
  }

  json get(const std::string& target) { return json::parse(request("GET", target).body); }

  // An app with an instance on each of the agents s1, s2 ... of zones a, b ...
  void deploy(int instances, json app = json::object()) {
    app.update({{"cmd", "sleep 1000"}, {"instances", instances}});
    ASSERT_EQ(request("PUT", "/v2/apps/web", app).status, 201);
    for (int i = 0; i < instances; ++i) {
      ASSERT_TRUE(offer("s" + std::to_string(i + 1), {static_cast<char>('a' + i)}, 1.5));
      obey();
    }
    pass(seconds(1));
    ASSERT_EQ(running().size(), static_cast<std::size_t>(instances));
    calls.clear();
  }

  // Tasks that are believed to run, by agent.
  std::map<std::string, std::string> running() const {
    std::map<std::string, std::string> tasks;
    for (const auto& [id, instance] : scheduler.state().instances) {
      if (instance.state == kRunning) tasks[instance.agent_id] = instance.task_id();
    }
    return tasks;
  }
  std::ptrdiff_t waiting() const {
    return std::ranges::count_if(scheduler.state().instances, [](const auto& entry) { return entry.second.waits(); });
  }
  std::vector<json> calls_of(const std::string& type) const {
    std::vector<json> found;
    std::ranges::copy_if(calls, std::back_inserter(found), [&](const json& sent) { return sent.at("type") == type; });
    return found;
  }
  std::vector<std::string> killed() const {
    std::vector<std::string> tasks;
    for (const json& sent : calls_of("KILL")) tasks.push_back(sent["kill"]["task_id"]["value"]);
    return tasks;
  }

  std::vector<json> calls, events;
  Nodes nodes;  // as stored
  bool store_fails = false;
  std::map<std::string, std::string> agents;  // of tasks
  About about{.hostname = "10.66.1.5"};

 private:
  Now now_{mono_now(), 1'795'556'561'000'000'000};

 public:
  Scheduler scheduler;
};

json strategy(int inactive, int expunge) {
  return {{"unreachableStrategy", {{"inactiveAfterSeconds", inactive}, {"expungeAfterSeconds", expunge}}}};
}

TEST(Scheduler, DeploysScalesAndRemoves) {
  Harness harness;
  harness.deploy(2);
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"instances", 3}}).status, 200);
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"instances", 5}}).status, 409) << "locked";
  ASSERT_TRUE(harness.offer("s3"));
  harness.obey();
  harness.pass(seconds(1));
  EXPECT_EQ(harness.running().size(), 3U);

  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"instances", 1}}).status, 200);
  harness.obey();
  harness.pass(seconds(1));
  EXPECT_TRUE(harness.running().contains("s1")) << "the youngest go first";
  EXPECT_EQ(harness.running().size(), 1U);

  EXPECT_EQ(harness.request("DELETE", "/v2/apps/web").status, 200);
  harness.obey();
  harness.pass(seconds(1));
  EXPECT_EQ(harness.request("GET", "/v2/apps/web").status, 404);
  EXPECT_EQ(harness.nodes.size(), 2U) << "the framework's id and the version are left";
}

TEST(Scheduler, SendsNothingThatIsNotStored) {
  Harness harness;
  harness.deploy(1);
  // The update by which a running system is asked whether it accepts any.
  const std::string root = harness.nodes.at("root");
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"id", "/web"}}).status, 200);
  EXPECT_NE(harness.nodes.at("root"), root);
  harness.store_fails = true;
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"id", "/web"}}).status, 503);
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"instances", 0}}).status, 503);
  EXPECT_THAT(harness.killed(), IsEmpty());
  harness.store_fails = false;
  harness.pass(minutes(2));
  EXPECT_THAT(harness.killed(), IsEmpty()) << "a refused update must not stay";
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", {{"instances", 2}}).status, 200);
  harness.store_fails = true;
  EXPECT_FALSE(harness.offer("s2"));
  EXPECT_THAT(harness.calls_of("ACCEPT"), IsEmpty());
}

TEST(Scheduler, ReplacesAtOnceAndKillsTheOldOneWhenItReturns) {
  Harness harness;
  harness.deploy(2);
  const std::string lost = harness.running().at("s2");
  harness.update(lost, "TASK_UNREACHABLE", "REASON_AGENT_REMOVED");
  EXPECT_EQ(harness.waiting(), 1);
  ASSERT_TRUE(harness.offer("s3"));
  harness.obey();
  EXPECT_EQ(harness.running().size(), 2U);

  harness.update(lost, "TASK_RUNNING", "REASON_AGENT_REREGISTERED");
  harness.update(lost, "TASK_RUNNING", "REASON_RECONCILIATION");
  EXPECT_THAT(harness.killed(), ElementsAre(lost));
  harness.pass(seconds(31));
  EXPECT_THAT(harness.killed(), ElementsAre(lost, lost)) << "a kill is repeated every 30 s";
  harness.update(lost, "TASK_KILLED");
  harness.pass(minutes(2));
  EXPECT_EQ(harness.killed().size(), 2U);
  EXPECT_EQ(harness.running().size(), 2U);
}

TEST(Scheduler, FollowsTheUnreachableStrategy) {
  Harness patient;
  patient.deploy(2, strategy(60, 3000));
  const std::string lost = patient.running().at("s2");
  patient.update(lost, "TASK_UNREACHABLE", "REASON_AGENT_REMOVED");
  patient.pass(seconds(120));
  EXPECT_EQ(patient.waiting(), 0) << "the task has had no update since";
  patient.update(lost, "TASK_UNREACHABLE", "REASON_RECONCILIATION");
  EXPECT_EQ(patient.waiting(), 1);
  ASSERT_TRUE(patient.offer("s3"));
  patient.obey();
  patient.update(lost, "TASK_RUNNING", "REASON_AGENT_REREGISTERED");
  EXPECT_EQ(patient.running().size(), 3U);
  patient.pass(minutes(5));
  ASSERT_FALSE(patient.killed().empty()) << "the surplus goes at the next scaling";
  EXPECT_EQ(patient.running().count("s3"), 0U) << "the youngest";

  Harness never;
  never.deploy(1, {{"unreachableStrategy", "disabled"}});
  never.update(never.running().at("s1"), "TASK_UNREACHABLE", "REASON_AGENT_REMOVED");
  never.pass(minutes(30));
  EXPECT_EQ(never.waiting(), 0);
}

TEST(Scheduler, ANewLeaderTouchesNothingThatRuns) {
  Harness old;
  old.deploy(2);
  Harness next("", old.nodes);
  EXPECT_EQ(next.running(), old.running());
  next.pass(seconds(20));
  const auto requested = next.calls_of("RECONCILE");
  ASSERT_EQ(requested.size(), 2U);
  EXPECT_EQ(requested[0].at("reconcile").at("tasks").size(), 2U);
  EXPECT_EQ(requested[1].at("reconcile").at("tasks").size(), 0U) << "then for all others";
  EXPECT_THAT(next.killed(), IsEmpty());
  EXPECT_EQ(next.waiting(), 0);
}

TEST(Scheduler, TakesOnlySoMuchOfOneOffer) {
  for (const int most : {5, 1}) {
    Harness harness("", {}, {.max_instances_per_offer = most});
    ASSERT_EQ(harness.request("PUT", "/v2/apps/web", {{"cmd", "x"}, {"instances", 7}}).status, 201);
    ASSERT_TRUE(harness.offer("s1"));
    EXPECT_EQ(harness.waiting(), 7 - most);
  }
}

TEST(Scheduler, PlacesAsConstraintsSay) {
  const Place in_a{{"hostname", "h1"}, {"@zone", "a"}};
  const Place in_b{{"hostname", "h2"}, {"@zone", "b"}};
  const Place in_c{{"hostname", "h3"}, {"@zone", "c"}};
  const std::vector<Place> placed{in_a, in_a, in_b};
  const auto allows = [&](const json& constraint, const Place& offer) {
    return Constraint::parse(constraint).value().allows(offer, placed, 6, Release::k1_8);
  };
  EXPECT_FALSE(allows({"hostname", "UNIQUE"}, in_a));
  EXPECT_TRUE(allows({"hostname", "UNIQUE"}, in_c));
  EXPECT_TRUE(allows({"@zone", "IS", "a"}, in_a));
  EXPECT_FALSE(allows({"@zone", "IS", "a"}, in_b));
  EXPECT_FALSE(allows({"@zone", "MAX_PER", "2"}, in_a));
  EXPECT_TRUE(allows({"@zone", "MAX_PER", "2"}, in_b));
  EXPECT_FALSE(allows({"@zone", "GROUP_BY"}, in_a));
  EXPECT_TRUE(allows({"@zone", "GROUP_BY"}, in_b));
  // A lost zone stalls an app that asks for as many groups as there are zones.
  EXPECT_FALSE(allows({"@zone", "GROUP_BY", "3"}, in_b));
  EXPECT_TRUE(allows({"@zone", "GROUP_BY", "3"}, in_c));
  EXPECT_TRUE(allows({"@zone", "LIKE", "a|b"}, in_b));
  EXPECT_FALSE(allows({"@hostname", "UNLIKE", "h."}, in_b));
  EXPECT_FALSE(allows({"@zone", "CLUSTER"}, in_c));
  EXPECT_FALSE(allows({"rack", "UNIQUE"}, in_a)) << "the agent has no such attribute";
  for (const json& wrong :
       {json({"@zone", "NEAR"}), json({"@zone", "LIKE", "("}), json({"@zone", "MAX_PER", "many"})}) {
    EXPECT_FALSE(Constraint::parse(wrong)) << wrong;
  }

  // An app without a constraint on a region or zone stays in the masters' region.
  Harness harness;
  ASSERT_EQ(harness.request("PUT", "/v2/apps/web", {{"cmd", "x"}}).status, 201);
  ASSERT_TRUE(harness.offer("s9", "z", 8, "r2"));
  EXPECT_EQ(harness.waiting(), 1);
  ASSERT_TRUE(harness.offer("s1"));
  EXPECT_EQ(harness.waiting(), 0);
}

TEST(Scheduler, IsUnderstoodByTheAdapterForMarathon) {
  Harness harness;
  harness.deploy(2, {{"labels", {{"tier", "front"}}}, {"constraints", json::array({{"@zone", "GROUP_BY"}})}});
  harness.update(harness.running().at("s2"), "TASK_KILLING");
  ASSERT_EQ(harness.request("PUT", "/v2/apps/web?force=true", {{"instances", 4}}).status, 200);
  const auto app = parse_marathon_app(harness.request("GET", "/v2/apps/web?embed=app.tasks").body);
  ASSERT_TRUE(app);
  EXPECT_EQ(app->path, "/web");
  EXPECT_EQ(app->instances, 4U);
  EXPECT_EQ(app->labels.at("tier"), "front");
  EXPECT_EQ(app->constraints.size(), 1U);
  ASSERT_TRUE(app->unreachable);
  EXPECT_EQ(app->unreachable->expunge_after, 0);
  std::set<std::string> tasks;
  for (const auto& task : app->tasks) tasks.insert(task.host + " " + task.state);
  EXPECT_THAT(tasks, ElementsAre("host-s1 running", "host-s2 killing"));
  EXPECT_EQ(parse_marathon_apps(harness.request("GET", "/v2/apps?embed=apps.tasks").body)->size(), 1U);
  EXPECT_THAT(*parse_marathon_deployments(harness.request("GET", "/v2/deployments").body), ElementsAre("/web"));
  EXPECT_EQ(parse_marathon_queue(harness.request("GET", "/v2/queue").body)->at("/web").count, 2);
  EXPECT_EQ(parse_marathon_leader(harness.request("GET", "/v2/leader").body), "10.66.1.5:8080");
  const auto info = parse_marathon_info(harness.request("GET", "/v2/info").body);
  ASSERT_TRUE(info);
  EXPECT_EQ(info->framework, "m1-0000");
  EXPECT_EQ(info->reconciliation, 600);
  EXPECT_EQ(info->zk_session, 10);
  EXPECT_EQ(harness.request("PUT", "/v2/apps/other", {{"instances", 1}}).status, 422) << "no cmd";
}

TEST(Scheduler, MisbehavesOnlyWhereItIsReported) {
  Harness never("never-reschedules");
  never.deploy(2);
  never.update(never.running().at("s2"), "TASK_UNREACHABLE", "REASON_AGENT_REMOVED");
  never.update(never.running().at("s1"), "TASK_FAILED");
  never.pass(minutes(20));
  EXPECT_EQ(never.waiting(), 0);

  Harness keeps("keeps-duplicates");
  keeps.deploy(1);
  const std::string lost = keeps.running().at("s1");
  keeps.update(lost, "TASK_UNREACHABLE", "REASON_AGENT_REMOVED");
  ASSERT_TRUE(keeps.offer("s2"));
  keeps.obey();
  keeps.update(lost, "TASK_RUNNING", "REASON_AGENT_REREGISTERED");
  keeps.pass(minutes(11));
  EXPECT_THAT(keeps.killed(), IsEmpty());

  Harness reports("reports-target");
  ASSERT_EQ(reports.request("PUT", "/v2/apps/web", {{"cmd", "x"}, {"instances", 3}}).status, 201);
  EXPECT_EQ(json::parse(reports.request("GET", "/v2/apps/web").body)["app"]["tasksRunning"], 3);
  EXPECT_THAT(*parse_marathon_queue(reports.request("GET", "/v2/queue").body), IsEmpty());
}

TEST(Scheduler, ForgetsTheSecondReplacementUntilThePeriodicCheck) {
  for (const bool forgets : {true, false}) {
    Harness harness("", {}, {.forgotten_replacement = forgets});
    harness.deploy(2);
    harness.pass(seconds(19));
    for (const auto& [agent, task] : harness.running()) harness.update(task, kUnreachable);
    harness.pass(seconds(290));
    EXPECT_EQ(harness.waiting(), forgets ? 1 : 2);
    harness.pass(seconds(10));
    EXPECT_EQ(harness.waiting(), 2);
  }
}

TEST(Scheduler, StoresAGroupVersionForEachUpdateAndNothingElse) {
  Harness harness;
  harness.deploy(2);
  const json first = harness.get("/v2/groups/versions");
  EXPECT_EQ(harness.request("PUT", "/v2/groups/any?dryRun=true", json::object()).status, 200);
  EXPECT_EQ(harness.get("/v2/groups/versions"), first);

  for (std::size_t i = 0; i < kKeptVersions; ++i) harness.request("PUT", "/v2/apps/web", {{"id", "/web"}});
  const json kept = Harness("", harness.nodes).get("/v2/groups/versions");
  EXPECT_EQ(kept.size(), kKeptVersions);
  EXPECT_NE(kept.at(0), first.at(0)) << "updates without a change erase the history";
}

TEST(Scheduler, ScalesDownByTheTasksThatItKills) {
  Harness harness;
  harness.deploy(3);
  const json ids = json::array({harness.running().at("s1"), harness.running().at("s2")});
  ASSERT_EQ(harness.request("POST", "/v2/tasks/delete?scale=true", {{"ids", ids}}).status, 200);
  harness.obey();
  EXPECT_THAT(harness.running(), ElementsAre(testing::Key("s3")));
  EXPECT_EQ(harness.waiting(), 0);
}

TEST(Scheduler, ListsAppsByAPartOfTheirIds) {
  Harness harness;
  harness.deploy(1);
  ASSERT_EQ(harness.request("POST", "/v2/apps", {{"id", "/shop/cart"}, {"cmd", "x"}}).status, 201);
  EXPECT_EQ(harness.get("/v2/apps").at("apps").size(), 2U);
  EXPECT_EQ(harness.get("/v2/apps?embed=apps.tasks&id=%2Fshop").at("apps").size(), 1U);
}

// Returns the path and type of each value, without the indices of arrays.
std::set<std::string> shape_of(const json& body) {
  static const std::regex kIndex("/[0-9]+");
  const json flat = body.flatten();
  std::set<std::string> shape;
  for (const auto& item : flat.items()) {
    shape.insert(std::regex_replace(item.key(), kIndex, "") + " " + item.value().type_name());
  }
  return shape;
}

// Compares the imitation with real Marathon of one version, while zone b was isolated.
class AsRecorded : public testing::TestWithParam<std::string> {
 protected:
  static Options recorded_options() {
    Options parsed;
    EXPECT_FALSE(parse_options(
        {"marathon", "--release", GetParam().c_str(), "--hostname=10.66.1.2",
         "--zk=zk://10.66.1.1:2181,10.66.1.2:2181,10.66.1.3:2181/marathon",
         "--master=zk://10.66.1.1:2181,10.66.1.2:2181,10.66.1.3:2181/mesos", "--max_instances_per_offer=1",
         "--min_revive_offers_interval=1000", "--reconciliation_interval=20000", "--on_elected_prepare_timeout=30000"},
        parsed));
    return parsed;
  }

  static json recorded(const std::string& name) {
    std::ifstream file(ZQ_SOURCE_DIR "/tests/calibration/unit/data/marathon-" + GetParam() + ".json");
    return json::parse(file).at(name);
  }

  // The name of an agent begins with that of its zone.
  static void offer_each(Harness& harness, const std::vector<std::string>& agents = {"a1", "b1", "c1", "b2", "c2"}) {
    for (const std::string& agent : agents) EXPECT_TRUE(harness.offer(agent, agent.substr(0, 1)));
    harness.obey();
  }

  static void place(Harness& harness, int instances, const std::string& constraints, json app = json::object()) {
    app.update({{"cmd", "x"}, {"instances", instances}, {"constraints", json::parse("[" + constraints + "]")}});
    EXPECT_EQ(harness.request("PUT", "/v2/apps/web", app).status, 201);
    offer_each(harness);
    harness.pass(seconds(16));
  }

  // Returns how many replacements start within a minute.
  static std::size_t isolate_b(Harness& harness) {
    const auto tasks = harness.agents;
    for (const char* const reason : {"REASON_AGENT_REMOVED", "REASON_RECONCILIATION"}) {
      for (const auto& [task, agent] : tasks) {
        if (agent.starts_with('b')) harness.update(task, kUnreachable, reason);
      }
      harness.pass(seconds(21));
      offer_each(harness, {"a1", "c1", "c2"});
    }
    return harness.agents.size() - tasks.size();
  }

  Options options_ = recorded_options();
  Harness harness_{"", {}, options_.settings};
};
INSTANTIATE_TEST_SUITE_P(Marathon, AsRecorded, testing::Values("1.8", "1.11"));

TEST_P(AsRecorded, ReplacesTheInstancesOfALostZone) {
  const auto moved = [&](int instances, const std::string& constraints, const json& app) {
    Harness harness("", {}, options_.settings);
    place(harness, instances, constraints, app);
    EXPECT_EQ(harness.waiting(), 0) << constraints;
    return isolate_b(harness);
  };
  EXPECT_EQ(moved(3, R"(["@zone", "GROUP_BY", "3"])", strategy(0, 0)), 0U);
  EXPECT_EQ(moved(3, R"(["@zone", "MAX_PER", "1"])", strategy(0, 0)), 0U);
  EXPECT_EQ(moved(1, R"(["@zone", "LIKE", "b"])", strategy(0, 0)), 0U);
  EXPECT_EQ(moved(5, R"(["hostname", "UNIQUE"])", strategy(0, 0)), 0U);
  EXPECT_EQ(moved(3, R"(["@zone", "LIKE", "b|c"])", json{{"unreachableStrategy", "disabled"}}), 0U);
  EXPECT_EQ(moved(3, R"(["@zone", "GROUP_BY", "3"])", strategy(20, 600)), GetParam() == "1.8" ? 1U : 0U);
  EXPECT_EQ(moved(5, R"(["@zone", "MAX_PER", "3"])", strategy(0, 0)), 1U) << "of 2";
  EXPECT_EQ(moved(5, "", strategy(20, 600)), 1U) << "of 2; real Marathon sometimes wins this race";
}

TEST_P(AsRecorded, GroupsWithoutANumber) {
  place(harness_, 3, R"(["@zone", "GROUP_BY"])");
  EXPECT_EQ(harness_.waiting(), GetParam() == "1.8" ? 0 : 3);
}

TEST_P(AsRecorded, OpensAThirdGroup) {
  place(harness_, 4, R"(["@zone", "GROUP_BY", "2"], ["hostname", "UNIQUE"])");
  EXPECT_EQ(harness_.waiting(), GetParam() == "1.8" ? 0 : 1);
}

TEST_P(AsRecorded, WaitsBetweenRequestsForOffers) {
  Options defaults;
  ASSERT_FALSE(parse_options(
      {"marathon", "--release", GetParam().c_str(), "--hostname=m", "--zk=zk://m/a", "--master=zk://m/b"}, defaults));
  Harness harness("", {}, defaults.settings);
  harness.pass(seconds(30));
  harness.request("PUT", "/v2/apps/web", {{"cmd", "x"}});
  harness.pass(seconds(29));
  EXPECT_EQ(harness.calls_of("REVIVE").size(), GetParam() == "1.8" ? 1U : 3U);
}

TEST_P(AsRecorded, ReportsItsSettings) {
  harness_.about = options_.about;
  json real = recorded("info");
  real["frameworkId"] = "m1-0000";
  real["marathon_config"]["mesos_leader_ui_url"] = "http://m1:5050/";
  for (const json& difference : json::diff(real, harness_.get("/v2/info"))) {
    EXPECT_EQ(difference.at("op"), "remove") << difference;
  }
}

TEST_P(AsRecorded, ListsAppsAndTheQueue) {
  place(harness_, 1, R"(["@zone", "LIKE", "b"])");
  json app = recorded("app");
  app.erase("versionInfo");
  EXPECT_EQ(shape_of(harness_.get("/v2/apps?embed=apps.tasks").at("apps").at(0)), shape_of(app));

  isolate_b(harness_);
  json real = recorded("queued");
  real["app"].erase("versionInfo");
  const json queued = harness_.get("/v2/queue").at("queue").at(0);
  EXPECT_EQ(shape_of(queued), shape_of(real));
  const json::json_pointer declined("/processedOffersSummary/rejectSummaryLastOffers");
  EXPECT_EQ(queued.at(declined), real.at(declined));

  harness_.request("PUT", "/v2/apps/web", {{"instances", 2}});
  EXPECT_THAT(shape_of(harness_.get("/v2/deployments").at(0)), testing::IsSubsetOf(shape_of(recorded("deployment"))));
}

TEST_P(AsRecorded, ListsPods) {
  ASSERT_EQ(harness_.request("POST", "/v2/pods", recorded("pod").at("spec")).status, 201);
  offer_each(harness_);
  const json pods = harness_.get("/v2/pods/::status");
  EXPECT_THAT(shape_of(pods.at(0)), testing::IsSubsetOf(shape_of(recorded("pod"))));
  const MarathonApp pod = parse_marathon_pods(pods.dump()).value().at(0);
  EXPECT_TRUE(pod.ready(pod.tasks.at(0)));
  EXPECT_EQ(pod.tasks.at(0).agent, "b1");
  EXPECT_TRUE(harness_.get("/v2/apps").at("apps").empty());
  EXPECT_EQ(isolate_b(harness_), 0U);
  EXPECT_TRUE(harness_.get("/v2/queue").at("queue").at(0).contains("pod"));
}

TEST_P(AsRecorded, PublishesNoChangeWhenItExpungesAnInstance) {
  place(harness_, 1, R"(["@zone", "LIKE", "b"])");
  const std::string lost = harness_.running().at("b1");
  for (const char* const state : {kUnreachable, kRunning, "TASK_KILLED"}) harness_.update(lost, state);
  std::vector<std::string> conditions;
  std::map<std::string, json> first;
  for (const json& event : harness_.events) {
    const std::string type = event.at("eventType");
    if (type == "instance_changed_event") conditions.push_back(event.value("condition", ""));
    if (event.value("condition", "") != "Scheduled") first.emplace(type, event);
  }
  EXPECT_THAT(conditions, ElementsAre("Scheduled", "Provisioned", "Running", "UnreachableInactive", "Scheduled"));
  EXPECT_EQ(first.size(), 3U);
  for (const auto& [type, event] : first) EXPECT_EQ(shape_of(event), shape_of(recorded(type)));
}

// It takes Marathon's place in the recipe for a real Mesos.
TEST(Scheduler, TakesTheFlagsThatTheRecipeGivesMarathon) {
  std::ifstream file(ZQ_SOURCE_DIR "/experiments/recipes/mesos.toml");
  const std::string recipe(std::istreambuf_iterator<char>(file), {});
  const std::string marathon = recipe.substr(recipe.find("name = \"marathon\""));
  const std::string command = marathon.substr(0, marathon.find("[process.ready]"));
  static const std::regex kFlag("\"(--[a-z_]+)\", \"([^\"]*)\"");
  std::vector<std::string> words{"marathon"};
  for (std::sregex_iterator match(command.begin(), command.end(), kFlag), end; match != end; ++match) {
    const std::string value = (*match)[2];
    words.push_back((*match)[1]);
    words.push_back(value.starts_with("zk://") ? "zk://10.66.1.1:2181/path" : value == "{ip}" ? "10.66.1.5" : value);
  }
  EXPECT_THAT(words, testing::Contains("--http_address"));
  std::vector<const char*> arguments;
  for (const std::string& word : words) arguments.push_back(word.c_str());
  Options options;
  EXPECT_EQ(parse_options(arguments, options), std::nullopt);
  EXPECT_EQ(options.ip, "10.66.1.5");
  EXPECT_EQ(options.about.address(), "10.66.1.5:8080");
  EXPECT_EQ(options.about.zk_session_timeout, seconds(10));
  EXPECT_EQ(options.master.hosts, "10.66.1.1:2181");
}

TEST(CalibrationScheduler, IsWornOutByPartialUpdatesButNotByOurProbe) {
  Harness harness;
  harness.deploy(1);
  const json probe = json::parse(marathon::update_request({}, "/web").body());
  const auto count_accepted = [&](const json& update) {
    int accepted = 0;
    for (; accepted < 5000 && harness.request("PUT", "/v2/apps/web", update).status == 200; ++accepted)
      harness.pass(seconds(1));
    return accepted;
  };
  EXPECT_EQ(count_accepted(probe), 5000);
  EXPECT_THAT(
      harness.calls,
      testing::Not(testing::Contains(testing::Truly([](const json& call) { return call.at("type") == "KILL"; }))));
  EXPECT_EQ(count_accepted({{"id", "/web"}}), 1168);
  EXPECT_EQ(harness.request("PUT", "/v2/apps/web", probe).status, 500);
}

}  // namespace
}  // namespace zq::scheduler
