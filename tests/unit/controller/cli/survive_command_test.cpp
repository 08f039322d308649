// What `zonequake survive` plans and refuses. Simulated runs of its steps are in whole_run_test.cpp.
#include <gmock/gmock.h>

#include <fstream>

#include "agent/base/list.h"
#include "controller/campaign/cluster_target.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/plan/safety/limits.h"
#include "controller/plan/scope_facts.h"
#include "controller/run/offline_plan.h"
#include "controller/run/service_uses.h"
#include "controller/survive/steps.h"
#include "controller/survive/survive_plan.h"
#include "controller/survive/url_services.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/refusal.h"
#include "results/report/services/answer_headline.h"
#include "results/traffic/risks.h"
#include "results/verdict/scope/service_paths.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

class SurviveSteps : public testing::Test {
 protected:
  Plan plan_without_a(const std::string& fault = ZoneCase::kIsolate) {
    const auto steps = survive_steps(cluster_, {.faults = {fault}, .zones = {"a"}}).value();
    return plan_offline(steps.at(0).experiment, cluster_, {}).value().plan;
  }
  void declare(const char* name, const char* address, const char* zone = "") {
    cluster_.externals.push_back({name, {*IpPrefix::parse(address)}, zone});
  }
  bool has_bypass(const char* address, bool from_controller = false, const std::vector<UsedExemption>& used = {}) {
    ServicePaths paths{.used = used_, .exemptions = used};
    paths.used.push_back({.address = *IpAddress::parse(address), .is_entry = true, .from_controller = from_controller});
    assessed_ = assess_service_paths(scope_facts(cluster_, plan_without_a(), std::nullopt, paths));
    return assessed_.findings.has(FindingEffect::kInconclusive);
  }
  UsedAddress& use(const char* address, std::uint16_t port = 5432) {
    return used_.emplace_back(UsedAddress{*IpAddress::parse(address), port});
  }

  HookSpec& add_zone_hook(const char* name) {
    HookSpec& hook = cluster_.hooks.emplace_back();
    hook.name = name;
    hook.is_for_zones = true;
    return hook;
  }

  std::vector<UsedAddress> used_;
  PathAssessment assessed_;
  // The shop, with one request instead of its journey.
  Cluster cluster_ = [] {
    Cluster shop = find_cluster("shop").value();
    shop.services.at(0).steps.clear();
    return shop;
  }();
};

TEST_F(SurviveSteps, CanBePlannedForEveryFaultAndPlace) {
  for (const std::string name : {"shop", "gallery", "bare-2-regions", "swarm-t4", "kubernetes-t2"}) {
    cluster_ = find_cluster(name).value();
    cluster_.services = services_for_urls(cluster_, {"http://shop.internal/"}).value();
    declare("balancer", "10.99.9.9");
    const bool regions = cluster_.regions.size() > 1;
    SurvivePlan plan{{.faults = {"all", "zone-link", "region-link"}, .regions = regions}};
    plan.steps = survive_steps(cluster_, plan.spec).value();
    const Result<std::string> checked = check_survive_plan(plan, cluster_, nullptr);
    ASSERT_TRUE(checked) << checked.error().message;
    const std::size_t places = regions ? cluster_.regions.size() : cluster_.zones.size();
    EXPECT_EQ(plan.steps.size(), 12 * places + places * (places - 1) / 2) << name;
    for (const SurviveStep& step : plan.steps) {
      const bool is_impossible =
          (step.fault == "restart" && name != "gallery") || (step.fault == "dns" && name == "kubernetes-t2");
      ASSERT_EQ(step.why_not.empty(), !is_impossible) << name << " " << step.fault << ": " << step.why_not;
      if (is_impossible) continue;
      const Plan planned = plan_offline(step.experiment, cluster_, {}).value().plan;
      const PlannedFault& fault = planned.faults.at(0);
      for (const PlannedClient& client : planned.services.at(0).clients) {
        const bool is_there = (regions ? cluster_.find_node(client.node)->region : client.zone) == step.place;
        EXPECT_EQ(fault.lost.contains(client.node) || fault.degraded.contains(client.node),
                  is_there && step.fault != "link")
            << name << " " << step.fault << " " << client.node;
      }
    }
  }
}

TEST_F(SurviveSteps, LeaveOutAForbiddenFaultUnlessItIsNamed) {
  cluster_.limits.node_kills = false;
  const auto check = [&](std::vector<std::string> faults) {
    SurvivePlan plan{{.faults = std::move(faults)}};
    plan.steps = survive_steps(cluster_, plan.spec).value();
    return check_survive_plan(plan, cluster_, nullptr);
  };
  EXPECT_THAT(check({"all"}).value(), testing::ContainsRegex("Not run: down .*can kill whole nodes"));
  EXPECT_THAT(test::refusal_of(check({"all", "down"})), test::exceeds("node_kills"));
  EXPECT_FALSE(survive_steps(cluster_, {.faults = {"restart"}}));
  cluster_.limits.max_zones_cut = 0;
  EXPECT_FALSE(check({"all"})) << "no pass without the loss of each zone";
}

TEST_F(SurviveSteps, RestartOnlyANamedApplicationAndNeverItsLastInstance) {
  cluster_ = find_cluster("gallery").value();
  cluster_.limits.max_zones_cut = 1;
  const Plan plan = plan_without_a("restart");
  ASSERT_EQ(plan.processes.size(), 1U);
  EXPECT_THAT(plan.processes[0].nodes, ElementsAre(1U));
  EXPECT_EQ(plan.processes[0].system, "web");
  EXPECT_EQ(plan.processes[0].at, 10s + 15s);
  const Experiment step = survive_steps(cluster_, {.faults = {"restart"}}).value().at(0).experiment;
  cluster_.systems[0].nodes = Selector::parse("!zone:c", {}).value();
  EXPECT_FALSE(survive_steps(cluster_, {.faults = {"restart"}, .zones = {"a"}}));
  EXPECT_THAT(test::refusal_of(plan_offline(step, cluster_, {})), test::exceeds("max_zones_cut"));
}

// What looks like an application may be a store, whose leader an earlier fault would have moved.
TEST_F(SurviveSteps, ShareNoTestbedWithAnotherFault) {
  for (const std::string name : {"gallery", "shop"}) {
    SurvivePlan plan{{.faults = {"isolate", "down"}, .zones = {"a"}}};
    plan.steps = survive_steps(find_cluster(name).value(), plan.spec).value();
    const auto target =
        ClusterTarget::open(find_cluster(name).value(), ClusterTarget::Lifetime::kExisting, {}, nullptr).value();
    const SeriesEntry entry = entry_of_step(plan, 1, {*target, plan.steps[1].experiment});
    EXPECT_EQ(entry.group, "down");
    EXPECT_EQ(entry.may_spread, name == "gallery");
  }
}

TEST_F(SurviveSteps, SpreadOnlyIfTheInstancesShareNothingButTheirProxy) {
  cluster_.systems.clear();
  cluster_.nodes.at(2).zone = kNeverLostZone;
  const auto may_spread = [&](const std::map<std::string, NodeSet>& applications) {
    cluster_.applications = applications;
    const SurvivePlan plan{.spec = {}, .steps = std::vector<SurviveStep>(1)};
    const auto target = ClusterTarget::open(cluster_, ClusterTarget::Lifetime::kExisting, {}, nullptr).value();
    return entry_of_step(plan, 0, {*target, plan.steps[0].experiment}).may_spread;
  };
  ASSERT_EQ(cluster_.nodes.size(), 3U);
  EXPECT_TRUE(may_spread({{"app", {0, 1}}, {"proxy", {2}}}));
  EXPECT_FALSE(may_spread({{"app", {0, 1}}})) << "an excluded store may hold a lock";
  EXPECT_FALSE(may_spread({{"app", {0}}, {"locks", {1}}, {"proxy", {2}}}));
}

TEST_F(SurviveSteps, FindStoresByTheirConnectionsAndPrograms) {
  cluster_.applications = {{"app", {0, 1}}, {"worker", {2}}};
  const auto stores_if = [&](NodeId from, NodeId to, std::string_view owner) {
    const ConnectionGroup group{
        .node = cluster_.nodes[from].name, .owner = std::string(owner), .peer_node = cluster_.nodes[to].name};
    return observed_stores(cluster_, {.groups = {group}});
  };
  EXPECT_THAT(stores_if(0, 1, "app"), ElementsAre(0U, 1U));
  EXPECT_THAT(stores_if(0, 0, "app"), ElementsAre());
  EXPECT_THAT(stores_if(0, 2, "app"), ElementsAre());
  EXPECT_THAT(stores_if(0, 1, kOwnPrograms), ElementsAre());
  const auto stores_with = [&](const char* program) {
    return observed_stores(cluster_, {.listeners = {{.node = cluster_.nodes[2].name, .program = program}}});
  };
  EXPECT_THAT(stores_with("redis-server"), ElementsAre(2U));
  EXPECT_THAT(stores_with("python3"), ElementsAre());
}

TEST_F(SurviveSteps, RestartNoStoreAndKeepTheGroupsOfTheArmedNodes) {
  cluster_ = find_cluster("gallery").value();
  cluster_.systems.clear();
  cluster_.applications = {{"web", {0, 1, 2}}};
  const Experiment step = survive_steps(cluster_, {.faults = {"restart"}}).value().at(0).experiment;
  const auto plan_with = [&](const NodeSet& stores) {
    return make_plan({.cluster = cluster_, .experiment = step, .variables = {{"recover_max", 10}}, .stores = stores})
        .value();
  };
  EXPECT_EQ(plan_with({}).processes.size(), 1U);
  EXPECT_EQ(plan_with({0, 1, 2}).processes.size(), 0U);
  EXPECT_EQ(plan_with({0, 1, 2}).groups, plan_with({}).groups);
}

TEST_F(SurviveSteps, TakeAFileOfTheUser) {
  const test::TemporaryDirectory folder;
  const auto steps_of = [&](const char* name, const std::string& keys) {
    std::ofstream(folder.file(name)) << "[[phase]]\nname = 'fault'\n[[phase.fault]]\nkind = 'impair'\n" << keys;
    return survive_steps(cluster_, {.faults = {"isolate", folder.file(name)}, .zones = {"b"}});
  };
  const std::string sides = "between = ['{zone}', '!{zone}']\n";
  const Experiment own = steps_of("narrow.toml", sides + "rate = '1mbit'").value().at(1).experiment;
  EXPECT_EQ(own.path, "survive-narrow-zone-b.toml");
  EXPECT_EQ(plan_offline(parse_experiment(own.text, own.path).value(), cluster_, {}).value().plan.fault_end(),
            12s + 45s);
  EXPECT_THAT(steps_of("narrow.toml", sides + "rat = '1mbit'").error().message, testing::HasSubstr("narrow.toml:6:1"));
  EXPECT_FALSE(steps_of("narrow.toml", "between = ['zone:a', 'zone:b']\nrate = '1mbit'")) << "it ignores the zone";
  EXPECT_FALSE(steps_of("isolate.toml", sides + "rate = '1mbit'"));
}

TEST_F(SurviveSteps, EndEarlyOnlyWithoutAGivenLength) {
  const auto early_phases = [&](const SurviveSpec& spec, const StepFacts& facts = {}) {
    return std::ranges::count(survive_steps(cluster_, spec, facts).value().at(0).experiment.phases, true,
                              &Phase::until_steady);
  };
  EXPECT_EQ(early_phases({}), 1);
  EXPECT_EQ(early_phases({.faults = {"lossy"}}), 2);
  EXPECT_EQ(early_phases({.faults = {"lossy"}, .measure = 45s}), 0);
  EXPECT_EQ(early_phases({.faults = {"lossy"}}, {.has_fixed_lengths = true}), 0);
  const Plan rehearsal =
      plan_offline(survive_steps(cluster_, {.measure = 30min}).value().at(0).experiment, cluster_, {}).value().plan;
  EXPECT_EQ(rehearsal.phases.back().until, 2 * (12s + 30min));
}

TEST_F(SurviveSteps, AreRepeatedForLongerIfASurvivorStillNeedsTheZoneAndTheLimitsAllowIt) {
  const auto prolonged = [&](const SurviveSpec& spec, RiskKind risk, RunVerdict of_c = RunVerdict::kPassed) {
    SurvivePlan plan{spec};
    plan.steps = survive_steps(cluster_, spec).value();
    const std::string intent = check_survive_plan(plan, cluster_, nullptr).value();
    SurviveAnswer answer;
    for (const SurviveStep& step : plan.steps)
      answer.steps.push_back({step, 1, step.place == "c" ? of_c : RunVerdict::kPassed});
    answer.steps.at(1).needs_longer = Risk{risk, "worker on a1", "b1:9000"}.may_fail_later();
    const std::optional<std::size_t> position = step_to_prolong(plan, answer);
    if (!position) return Nanos{};
    EXPECT_EQ(position, 1U);
    EXPECT_THAT(intent, testing::HasSubstr("repeated for 3m57s"));
    return plan_offline(plan.steps[*position].longer.value(), cluster_, {}).value().plan.fault_end();
  };
  EXPECT_EQ(prolonged({}, RiskKind::kStillWaiting), 12s + 45s + 3min);
  EXPECT_EQ(prolonged({}, RiskKind::kUsedServerLost), 12s + 45s + 3min);
  EXPECT_EQ(prolonged({}, RiskKind::kServerLost), 0s);
  EXPECT_EQ(prolonged({}, RiskKind::kStillWaiting, RunVerdict::kFailed), 0s);
  EXPECT_EQ(prolonged({.measure = 20s}, RiskKind::kStillWaiting), 0s);
  cluster_.limits.max_fault_length = 2min;
  EXPECT_EQ(prolonged({}, RiskKind::kStillWaiting), 0s);
}

TEST_F(SurviveSteps, ThatPassNameTheApplicationsThatWereNeverRestarted) {
  cluster_.applications = {{"web", {0, 1}}, {"chat", {0, 2}}, {"proxy", {2}}};
  const auto headline = [&](std::set<std::string> restarted) {
    StepResult run{{"a", "restart", "a restart during the loss of"}, 1, RunVerdict::kPassed};
    run.restarted = std::move(restarted);
    run.hit_used_program = true;
    SurviveAnswer answer{.steps = {run}};
    EXPECT_TRUE(complete_answer(cluster_, answer));
    return headline_of(answer);
  };
  EXPECT_THAT(headline({cluster_.nodes[1].name}), testing::EndsWith(", but chat was never restarted"));
  EXPECT_THAT(headline({cluster_.nodes[0].name}), testing::Not(testing::HasSubstr("never restarted")));
  EXPECT_THAT(headline({}), testing::Not(testing::HasSubstr("never restarted"))) << "another fault";
}

TEST_F(SurviveSteps, LastUntilTheSurvivingClientsHaveSentEnough) {
  EXPECT_EQ(plan_without_a().fault_end(), 12s + 45s);
  cluster_.services[0].rate = 1.5;
  EXPECT_EQ(plan_without_a().fault_end(), 12s + 50s);
  EXPECT_EQ(plan_without_a("slow").fault_end(), 12s + 50s);
  cluster_.services[0].from = {0};
  EXPECT_FALSE(survive_steps(cluster_, {}));
}

TEST_F(SurviveSteps, SpareTheMastersThatTheQuorumOrTheControllerNeeds) {
  cluster_ = find_cluster("kubernetes-small").value();
  cluster_.apps[0].selector = "app=web";
  EXPECT_THAT(plan_without_a().faults[0].impact.lost, ElementsAre(1U));
  cluster_.limits.quorum_loss = true;
  EXPECT_THAT(plan_without_a().faults[0].impact.lost, ElementsAre(0U, 1U));
  const ControlPath forwarded{.through_api = true};
  EXPECT_FALSE(check_control_path(cluster_, plan_without_a(), forwarded));
  const auto steps = survive_steps(cluster_, {}, {forwarded}).value();
  for (const SurviveStep& step : steps)
    EXPECT_TRUE(check_control_path(cluster_, plan_offline(step.experiment, cluster_, {}).value().plan, forwarded));
  cluster_.nodes[0].agent = kNoAgent;
  EXPECT_THAT(plan_without_a().faults[0].impact.lost, ElementsAre(1U));
  cluster_.nodes[1].agent = kNoAgent;
  EXPECT_FALSE(survive_steps(cluster_, {})) << "a zone with workers must not be skipped";
}

TEST_F(SurviveSteps, SpareTheControlPlaneOfAGroupOnlyIfNoOtherZoneCanTakeOver) {
  for (const std::string name : {"mesos-t1", "mesos-t2"}) {
    cluster_ = find_cluster(name).value();
    cluster_.apps[0].owner = {AppOwner::kGroupApp, "/shop/web"};
    cluster_.apps[0].health_delay = 80s;
    const Plan plan = plan_without_a();
    EXPECT_EQ(plan.faults[0].lost.contains("m1"), name == "mesos-t2");
    EXPECT_TRUE(plan.faults[0].lost.contains("a1"));
    EXPECT_EQ(plan.fault_end(), 30s + 80s + 45s);
  }
}

TEST_F(SurviveSteps, LeaveReplacementsTimeForANewMasterAndAHealthCheck) {
  cluster_ = find_cluster("mesos-t2").value();
  cluster_.apps[0].health_delay = 80s;
  cluster_.apps[0].owner = {AppOwner::kGroupApp, "/shop/web"};
  const auto steps = survive_steps(cluster_, {.replacements = true}).value();
  PlanAssumptions given{};
  given.bounds = {{"unreachable_max", 90},
                  {"unreachable_new_leader_max", 600},
                  {"reschedule_max", 330},
                  {"reschedule_new_leader_max", 350},
                  {"web.reschedule_max", 30}};
  const Plan plan = plan_offline(steps.at(0).experiment, cluster_, given).value().plan;
  EXPECT_EQ(plan.apps.at(0).replace_within, 120s + 80s);
  EXPECT_GE(plan.fault_end(), 950s + 80s + 45s);
}

TEST_F(SurviveSteps, EvictOnlyToWaitForReplacements) {
  EXPECT_FALSE(survive_steps(cluster_, {.replacements = true})) << "it has no workload";
  cluster_ = find_cluster("kubernetes-small").value();
  cluster_.apps[0].selector = "app=web";
  const auto evicts = [&](const SurviveSpec& spec) {
    const auto steps = survive_steps(cluster_, spec).value();
    return !plan_offline(steps.at(0).experiment, cluster_, {}).value().plan.blast.evicting.empty();
  };
  EXPECT_FALSE(evicts({.measure = 1h}));
  EXPECT_TRUE(evicts({.replacements = true}));
}

TEST_F(SurviveSteps, NameAUrlAfterItsHostUnlessItHasAService) {
  const auto services = services_for_urls(cluster_, {"https://www.My-Cart.example/", "http://shop/a", "http://shop/a",
                                                     "http://10.66.1.1/", "http://net/", cluster_.services[0].http});
  EXPECT_THAT(names_of(services.value()), ElementsAre("shop", "my_cart", "shop_2", "service", "service_2"));
  EXPECT_EQ(services->front().recover_within, 12s);
}

TEST_F(SurviveSteps, TakeOtherKindsOfUrlsAndFiles) {
  const auto services =
      services_for_urls(cluster_, {"tcp://queue:5672", "grpc://prices:50051/shop.Prices", "postgres://app@db/shop",
                                   "redis://cache", ZQ_SOURCE_DIR "/experiments/init/services.toml"})
          .value();
  ASSERT_THAT(names_of(services), ElementsAre("shop", "queue", "prices", "db", "cache"));
  EXPECT_EQ(services[0].steps.size(), 3U);
  EXPECT_EQ(services[1].tcp, "queue:5672");
  EXPECT_EQ(services[2].protocol, ServiceSpec::Protocol::kGrpcHealth);
  EXPECT_EQ(services[3].tcp, "db:5432");
  EXPECT_EQ(services[4].store, "redis://cache:6379");
  EXPECT_EQ(services_for_urls(cluster_, {"mysql://app@db/shop"}).value().at(0).tcp, "db:3306");
  EXPECT_EQ(services_for_urls(cluster_, {"postgres://app@[fd66::1]:5433,b/shop"}).value().at(0).tcp, "[fd66::1]:5433");
  for (const char* const wrong : {"postgres://app:hunter2@db/", "tcp://queue", "redis://cache/3", "mysql://db/",
                                  "mysql://a,b/shop", "postgres://a,/shop"})
    EXPECT_FALSE(services_for_urls(cluster_, {wrong})) << wrong;
}

TEST_F(SurviveSteps, SayHowManyWritesTheyMake) {
  const Cluster shop = find_cluster("shop").value();
  SurvivePlan plan{.spec = {}, .steps = survive_steps(shop, {}).value()};
  EXPECT_THAT(check_survive_plan(plan, shop, nullptr).value(), testing::HasSubstr("about 8500 writes, which stay"));
}

TEST_F(SurviveSteps, NeedADeclaredAddressAndAnAgentOnEveryPath) {
  EXPECT_FALSE(has_bypass("10.66.1.1", /*from_controller=*/true));
  EXPECT_TRUE(has_bypass("127.0.0.1", /*from_controller=*/true));
  EXPECT_TRUE(has_bypass("10.66.9.9"));
  declare("balancer", "10.66.9.9");
  declare("surviving", "10.66.2.9", "b");
  EXPECT_FALSE(has_bypass("10.66.9.9"));
  declare("lost", "10.66.1.9", "a");
  EXPECT_TRUE(has_bypass("10.66.9.9"));
  EXPECT_FALSE(has_bypass("10.66.2.1")) << "the service uses neither";
  EXPECT_FALSE(has_bypass("10.66.1.9"));
  EXPECT_TRUE(has_bypass("10.66.1.9", /*from_controller=*/true));
  use("10.66.2.9");
  EXPECT_TRUE(has_bypass("10.66.2.1")) << "a node calls a surviving external, which may call the lost one";
  use("10.66.1.9").has_answered = false;
  EXPECT_FALSE(has_bypass("10.66.2.1")) << "the nodes choose between the two";
}

TEST_F(SurviveSteps, NeedAZoneForEveryPrivateAddressThatAnswers) {
  use("10.77.0.1", 53);
  use("10.77.0.2", 123);
  use("169.254.169.254", 80);
  use("10.77.0.3").has_answered = false;
  use("203.0.113.5", 443);
  EXPECT_FALSE(has_bypass("10.66.2.1"));
  EXPECT_THAT(assessed_.findings.texts(FindingEffect::kNote),
              ElementsAre("10.77.0.1 (resolver)", "203.0.113.5 (public)", "the route to public addresses"));
  EXPECT_TRUE(has_bypass("203.0.113.5")) << "an entry always needs a declaration";
  use("10.77.0.4");
  EXPECT_TRUE(has_bypass("10.66.2.1"));
  EXPECT_THAT(assessed_.undeclared, ElementsAre(*IpAddress::parse("10.77.0.4")));
  declare("database", "10.77.0.9");
  used_.back().external = 0;
  EXPECT_FALSE(has_bypass("10.66.2.1")) << "the declared name has moved there";
  EXPECT_THAT(assessed_.findings.texts(FindingEffect::kNote), testing::Contains("10.77.0.4 (database)"));
}

TEST_F(SurviveSteps, SuspectAGatewayInTheLostZoneUnlessItServesOnlyThatZone) {
  declare("nat", "10.66.1.4", "a");
  EXPECT_FALSE(has_bypass("10.66.2.1")) << "nothing outside the zones is used";
  use("203.0.113.5", 443);
  EXPECT_TRUE(has_bypass("10.66.2.1"));
  cluster_.externals[0].backends = NodeSet{0, 1};
  EXPECT_TRUE(has_bypass("10.66.2.1"));
  cluster_.externals[0].backends = NodeSet{0};
  EXPECT_FALSE(has_bypass("10.66.2.1"));
}

TEST_F(SurviveSteps, TrustAPathWithoutAgentsOnlyIfAHookCoversIt) {
  declare("nat", "10.99.0.4", "a");
  use("203.0.113.7", 443);
  add_zone_hook("deny").covered_addresses = {*IpPrefix::parse("10.99.1.0/24")};
  EXPECT_TRUE(has_bypass("10.66.2.1"));
  cluster_.hooks.back().covered_addresses = {*IpPrefix::parse("10.99.0.0/16")};
  EXPECT_FALSE(has_bypass("10.66.2.1"));

  declare("orders", "10.98.0.200", "a");
  cluster_.externals.back().kind = ExternalKind::kDatabase;
  cluster_.hooks.back().covered_kinds = {ExternalKind::kDatabase};
  EXPECT_TRUE(has_bypass("10.98.0.200", true)) << "no failover takes it away";
  cluster_.externals.back().fails_over = true;
  EXPECT_FALSE(has_bypass("10.98.0.200", true));
}

TEST_F(SurviveSteps, TakeAPartThatFailsOverOnlyWithItsHook) {
  declare("orders", "10.99.0.200", "a");
  cluster_.externals.back().kind = ExternalKind::kDatabase;
  cluster_.externals.back().fails_over = true;
  const auto intent = [&](const char* fault, const char* zone) {
    SurvivePlan plan{{.faults = {fault}, .zones = {zone}}};
    plan.steps = survive_steps(cluster_, plan.spec).value();
    const Result<std::string> checked = check_survive_plan(plan, cluster_, nullptr);
    return checked ? *checked : checked.error().message;
  };
  using testing::HasSubstr;
  const auto is_refused = HasSubstr("the provider of 'orders' would not notice");
  add_zone_hook("shift").covered_kinds = {ExternalKind::kBalancer};
  cluster_.hooks.back().undo = {"unshift"};
  EXPECT_THAT(intent("isolate", "a"), is_refused);
  EXPECT_THAT(intent("isolate", "b"), HasSubstr("hook shift for zone b: it does not expire by itself"));
  add_zone_hook("failover").covered_kinds = {ExternalKind::kDatabase};
  for (const char* const fault : {"isolate", "down"})
    EXPECT_THAT(intent(fault, "a"), HasSubstr("hook failover for zone a: it has no undo"));
  for (const char* const fault : {"flap", "blip", "one-way"}) EXPECT_THAT(intent(fault, "a"), is_refused) << fault;
  EXPECT_THAT(intent("lossy", "a"), testing::Not(testing::AnyOf(is_refused, HasSubstr("hook"))));

  add_zone_hook("evacuate").after = 20s;
  EXPECT_EQ(plan_without_a().zone_hooks.back().at, 20s);
  cluster_.hooks.back().after = 1h;
  EXPECT_THAT(intent("isolate", "a"), HasSubstr("cannot run hook evacuate after 1h"));
}

TEST_F(SurviveSteps, SuspectABackendInTheSubnetsOfTheLostZone) {
  declare("balancer", "10.66.1.9");
  cluster_.zones[1].subnets = {*IpPrefix::parse("10.66.2.0/24")};
  EXPECT_FALSE(has_bypass("10.66.1.9"));
  cluster_.zones[0].subnets = {*IpPrefix::parse("10.66.1.0/24")};
  EXPECT_TRUE(has_bypass("10.66.1.9"));
  cluster_.externals.clear();
  EXPECT_TRUE(has_bypass("10.66.2.9"));
  EXPECT_FALSE(has_bypass("10.66.2.1"));
}

TEST_F(SurviveSteps, AcceptABalancerOnlyIfAllItsBackendsHaveAgents) {
  declare("database", "10.66.1.9", "a");
  declare("balancer", "10.66.9.9");
  cluster_.externals.back().backends = NodeSet{0, 1, 2};
  EXPECT_FALSE(has_bypass("10.66.9.9"));
  cluster_.systems.clear();
  cluster_.nodes[2].agent = kNoAgent;
  EXPECT_TRUE(has_bypass("10.66.9.9"));
}

TEST_F(SurviveSteps, SuspectAProgramAtTheControllerOfAnyConnection) {
  cluster_.services[0].http.clear();
  cluster_.services[0].command = {"./orders"};
  EXPECT_FALSE(has_bypass("10.66.2.1"));
  declare("database", "10.66.1.9", "a");
  EXPECT_TRUE(has_bypass("10.66.2.1"));
  cluster_.services[0].from = {1, 2};
  EXPECT_FALSE(has_bypass("10.66.2.1"));
}

TEST_F(SurviveSteps, AcceptOnlyExemptionsThatCannotCarryRequests) {
  UsedExemption used{{}, {"a1"}};
  used.exemption.port = 22;
  EXPECT_FALSE(has_bypass("10.66.2.1", false, {used}));
  used.nodes.emplace_back("b1");
  EXPECT_TRUE(has_bypass("10.66.2.1", false, {used}));
  used.exemption.port = 6379;
  EXPECT_TRUE(has_bypass("10.66.2.1", false, {used}));
  used.exemption.prefix = *IpPrefix::parse("10.66.0.0/16");
  EXPECT_TRUE(has_bypass("10.66.2.1", false, {used}));
  used.exemption.prefix = *IpPrefix::parse("10.77.0.1");
  EXPECT_FALSE(has_bypass("10.66.2.1", false, {used}));
  EXPECT_TRUE(has_bypass("10.66.2.1", /*from_controller=*/true, {used}));
}

TEST_F(SurviveSteps, NameThePrivateAddressesOfOtherProgramsWithoutPreventingAPass) {
  declare("backups", "10.77.0.2");
  for (const char* const address : {"10.77.0.1", "10.77.0.2", "198.51.100.1"}) use(address, 8200).is_needed = false;
  used_.front().user = "vault on b1";
  EXPECT_FALSE(has_bypass("10.66.2.1"));
  EXPECT_THAT(assessed_.findings.texts(FindingEffect::kNote),
              ElementsAre("10.77.0.1:8200 (undeclared, talks to vault on b1)"));
}

TEST_F(SurviveSteps, NeedPermissionToTakeTheOnlyNameServerOfASurvivor) {
  cluster_.testbed.reset();
  cluster_.zones[0].subnets = {*IpPrefix::parse("10.66.1.0/24")};
  PlanAssumptions live{};
  live.name_servers.assign(3, {*IpAddress::parse("10.66.1.2")});
  const auto refusal = [&](const char* zone, const char* fault = "isolate") {
    const auto planned = plan_offline(
        survive_steps(cluster_, {.faults = {fault}, .zones = {zone}}).value().at(0).experiment, cluster_, live);
    return test::refusal_of(planned);
  };
  EXPECT_THAT(refusal("a"), test::exceeds("bystanders"));
  EXPECT_EQ(refusal("b"), "");
  EXPECT_THAT(refusal("b", "link"), test::exceeds("bystanders")) << "that between b and a";
  EXPECT_EQ(refusal("a", "dns"), "") << "the server is no node, and keeps its own DNS";
  live.name_servers.assign(3, {*IpAddress::parse("10.66.1.1")});
  EXPECT_THAT(refusal("a", "dns"), test::exceeds("bystanders"));
  live.name_servers.assign(3, {*IpAddress::parse("10.66.1.2")});
  for (const NodeId node : {1U, 2U}) live.name_servers[node].insert(*IpAddress::parse("10.66.2.2"));
  EXPECT_EQ(refusal("a"), "") << "they have a second one";
  live.name_servers.assign(3, {*IpAddress::parse("10.66.1.2")});
  declare("resolver", "10.66.1.2");
  EXPECT_EQ(refusal("a"), "");
}

TEST_F(SurviveSteps, AreLimitedInLengthOnARealCluster) {
  const auto refusal = [&](Nanos measure) {
    const auto planned =
        plan_offline(survive_steps(cluster_, {.measure = measure}).value().at(1).experiment, cluster_, {});
    return test::refusal_of(planned);
  };
  EXPECT_EQ(refusal(45h), "");
  cluster_.testbed.reset();
  EXPECT_THAT(refusal(45h), test::exceeds("max_fault_length"));
  EXPECT_EQ(refusal(45min), "");
  cluster_.limits.max_fault_length = 10min;
  EXPECT_FALSE(add_limit_flags(cluster_, {.max_fault_length = 1h})) << "no flag raises a limit of the file";

  cluster_ = find_cluster("kubernetes-small").value();
  cluster_.apps[0].selector = "app=web";
  cluster_.testbed.reset();
  cluster_.limits.evictions = true;
  EXPECT_EQ(refusal(2min), "");
  EXPECT_THAT(refusal(6min), test::exceeds("node_kills")) << "node repair";
}

TEST_F(SurviveSteps, AreSavedOnlyForValidArguments) {
  const test::TemporaryDirectory folder;
  const auto save = [&](const char* cluster, const char* argument) {
    return test::call_command(add_survive_command,
                              {"survive", argument, "-c", cluster, "--save", folder.file("steps")});
  };
  for (const char* wrong :
       {"--zone=z", "--fault=lossy,flaps", "--measure=soon", "--regions", "shop.internal", "http://me:hunter2@shop/"}) {
    const test::Called called = save("shop", wrong);
    EXPECT_EQ(called.exit_code, kExitBadInput) << wrong;
    EXPECT_THAT(called.err, testing::Not(testing::HasSubstr("hunter2")));
  }
  EXPECT_EQ(save("bare-3-zones", "--zone=b").exit_code, kExitBadInput) << "it has no service";
  EXPECT_EQ(save("shop", "--measure=3m").exit_code, kExitPassed);
  const Experiment saved = load_experiment(folder.file("steps/survive-isolate-zone-b.toml")).value();
  EXPECT_TRUE(saved.verify.service_paths);
  EXPECT_EQ(plan_offline(saved, cluster_, {}).value().plan.fault_end(), 12s + 180s);
}

}  // namespace
}  // namespace zq
