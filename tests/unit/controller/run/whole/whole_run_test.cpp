// Whole runs on a fake clock: the real run loop, planner, verification, judge and store, with simulated agents.
#include <SQLiteCpp/Database.h>
#include <SQLiteCpp/Transaction.h>
#include <gmock/gmock.h>
#include <sys/wait.h>

#include <algorithm>
#include <fstream>
#include <future>
#include <iterator>
#include <latch>
#include <memory>
#include <set>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/http_server.h"
#include "controller/confirm/inquiry.h"
#include "controller/platforms/kubernetes/pod_api.h"
#include "controller/run/failover/imitation.h"
#include "controller/run/judging.h"
#include "controller/run/recovery.h"
#include "controller/run/repeated_stop.h"
#include "controller/run/runner.h"
#include "controller/survive/steps.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/refusal.h"
#include "results/compare/compared_runs.h"
#include "results/records/gate_records.h"
#include "results/records/recorded_plan.h"
#include "results/store/connections.h"
#include "results/store/database.h"
#include "results/store/logs.h"
#include "results/store/requests.h"
#include "results/store/stored_lists.h"
#include "results/store/stored_result.h"
#include "tests/support/refusal.h"
#include "tests/unit/controller/run/whole/simulation.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::test::whole {
namespace {

using namespace std::chrono_literals;
using enum FindingCode;
using testing::Contains;
using testing::IsEmpty;
using Agent = Misbehaviour::Agent;

constexpr const char* kThreeNodes = R"(name = "simulated"
limits = { max_zones_cut = 9, quorum_loss = true, node_kills = true }
[[region]]
name = "local"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["master"], addresses = ["10.66.1.1"], agent = "unix:/a1" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", roles = ["master"], addresses = ["10.66.2.1"], agent = "unix:/b1" }]
[[region.zone]]
name = "c"
node = [{ name = "c1", roles = ["master"], addresses = ["10.66.3.1"], agent = "unix:/c1" }]
[[system]]
name = "etcd"
kind = "etcd"
nodes = "all"
endpoint = "http://{ip}:2379"
unit = "etcd.service"
[[signal]]
name = "shop"
prometheus = "http://{ip}:9090"
query = "open"
at_least = 1
targets = "none"
from = "all"
)";

constexpr const char* kExperimentForm = R"(title = "Simulated"
caveat = "T1-C2"
{}
[[phase]]
name = "baseline"
lasts = "3s"
[[phase]]
name = "fault"
lasts = "{}"
[[phase.fault]]
{}
[[phase]]
name = "recovery"
lasts = "6s"
[[expect]]
id = "tested"
title = "the test's expectation held"
during = "fault"
{}
[[expect]]
id = "healed"
title = "all nodes were reachable again"
during = "recovery"
eventually = "min(net.reachable) == 1"
within = "3s"
)";

constexpr const char* kCutB = "kind = 'partition'\nbetween = ['zone:b', '!zone:b']\n";
constexpr const char* kPauseB = "kind = 'pause'\nnodes = 'zone:b'";
constexpr const char* kBIsCut = "eventually = 'max(net.reachable{from_zone=a, to_zone=b}) == 0'\nwithin = '4s'";

class PhaseNames final : public RunListener {
 public:
  void run_started(RunId) override {}
  void step(const std::string&) override {}
  void planned(const Plan&) override {}
  void phase(const std::string& name, Nanos) override {
    names.push_back(name);
    if (name == "recovery") on_recovery();
  }
  void tick(const std::string&, Nanos, Nanos, const std::vector<Series>&) override {}
  void trouble(const std::string& text) override {
    troubles.push_back(names.empty() ? text : names.back() + ": " + text);
  }

  std::vector<std::string> names, troubles;
  std::function<void()> on_recovery = [] {};
};

// Creating the schema takes longer than a run, so it is done once.
Store empty_store() {
  static const std::string kBytes = Store::in_memory().value().bytes().value();
  return Store::of_bytes("results", kBytes).value();
}

// A run that passes unless a test changes its inputs: zone b is partitioned for 8 s while the service stays healthy.
// Has the API of Kubernetes, but none of its other parts.
struct OnlyPodApi final : Platform {
  [[nodiscard]] bool has(const Cluster& /*cluster*/) const override { return true; }
  [[nodiscard]] std::unique_ptr<ClusterApi> open_api(const Cluster& cluster, const Site* site) const override {
    return kubernetes::open_pod_api(cluster, site);
  }
  [[nodiscard]] const FailoverMeans* failover_means() const override { return means; }

  const FailoverMeans* means = nullptr;
};

struct Scenario {
  std::string settings, lasts = "8s", fault = kCutB, expects = "always = 'min(shop.ok) == 1'";
  std::string cluster_text = kThreeNodes;
  std::function<void(Cluster&)> edit_cluster = [](auto&) {};
  std::function<void(std::string&)> edit_experiment = [](auto&) {};
  bool in_testbed = false;
  OnlyPodApi platform;
  RunOptions options;
  Misbehaviour does;
  FakeClock clock;
  std::stop_source stop;
  std::optional<TemporaryDirectory> directory;
  Store store = empty_store();

  // The results of run().
  Cluster cluster;
  std::unique_ptr<SimulatedFleet> fleet;
  PhaseNames phases;
  RunOutcome outcome;
  RunRecord record;
  std::vector<FindingCode> findings;

  // Adds the service "web", which has 5 s to recover. The expectations hold whatever it does.
  void add_service(const std::string& keys = "") {
    cluster_text += "[[service]]\nname = 'web'\nhttp = 'http://10.66.1.1/'\nrecover_within = '5s'\n" + keys;
    expects = kBIsCut;
    lasts = "recover_max + 30s";
  }

  // Makes the requests of one client, or of all, fail until the heal.
  void fail_requests_in_fault(std::optional<std::size_t> only = {}) {
    does.request_status = [this, only](std::size_t node, bool) {
      const bool in_fault = fleet->fault_at() && clock.now() > *fleet->fault_at() && !fleet->nodes()[0].healed_at;
      return in_fault && only.value_or(node) == node ? 503 : 200;
    };
  }

  void add_guard() {
    options.guards.push_back(
        {.title = "shop", .holds = Expression::parse_condition("min(shop.ok) == 1", {}).value(), .position = {}});
  }

  void run() {
    auto parsed = parse_cluster(cluster_text, "cluster.toml");
    ASSERT_TRUE(parsed) << parsed.error().message;
    cluster = std::move(*parsed);
    edit_cluster(cluster);
    std::string text = fmt::format(kExperimentForm, settings, lasts, fault, expects);
    edit_experiment(text);
    const auto experiment = parse_experiment(text, "experiment.toml");
    ASSERT_TRUE(experiment) << experiment.error().message;
    const Status fits = check_against(*experiment, cluster);
    ASSERT_TRUE(fits) << fits.error().message;
    fleet = std::make_unique<SimulatedFleet>(cluster, clock, does);
    Site real;
    const RunWorld world{clock, *fleet, in_testbed ? *fleet : real, {&platform}};
    const auto result = run_experiment(*experiment, cluster, world, store, options, phases, stop.get_token());
    ASSERT_TRUE(result) << result.error().message;
    outcome = *result;
    record = store.run(outcome.id).value();
    findings = findings_in(store.events(outcome.id).value()).codes();
    EXPECT_EQ(record.verdict, outcome.verdict);
    expect_released();
  }

  // Whatever happened, no node that can be reached is left with a fault or a gate.
  void expect_released() const {
    EXPECT_FALSE(fleet->is_held());
    for (std::size_t i = 0; i < fleet->nodes().size(); ++i) {
      const SimulatedNode& node = fleet->nodes()[i];
      const bool is_victim = i == Misbehaviour::kVictim;
      EXPECT_FALSE(node.may_be_faulty) << i;
      if (is_victim && does.agent != Agent::kAnswers) continue;
      if (does.lost.contains(i)) continue;
      EXPECT_FALSE(node.is_armed) << i;
      if (is_victim && does.fails.contains("heal")) continue;
      EXPECT_TRUE(node.healed_at || !fleet->fault_at()) << i;
    }
  }

  // Returns how long after the fault's start a node was healed.
  [[nodiscard]] Nanos healed_after(std::size_t node = 0) const {
    return fleet->nodes()[node].healed_at.value() - fleet->fault_at().value();
  }
};

enum class Ends {
  kBeforeFault,  // No fault starts.
  kInFault,      // The finding is the end cause, and the fault is healed early.
  kAsPlanned,    // The finding is made while or after the nodes are healed, so it cannot end a run.
};

// A Kubernetes API in which the pod that was on b1 is now on a1.
struct ApiWithMovedPod {
  ~ApiWithMovedPod() { server.stop(); }

  HttpAnswer answer(const IncomingRequest& request) {
    if (request.path.find("labelSelector=store") == std::string::npos) return {.body = R"({"items": []})"};
    if (++listings == 2) listed_again.set_value();
    return {.body = R"({"items": [{"metadata": {"name": "b1"}, "spec": {"nodeName": "a1"},
                                   "status": {"podIPs": [{"ip": "10.66.1.9"}]}}]})"};
  }

  int listings = 0;
  std::promise<void> listed_again;
  std::future<void> was_noticed = listed_again.get_future();
  HttpServer server = HttpServer::listen({"127.0.0.1"}, std::bind_front(&ApiWithMovedPod::answer, this)).value();
  std::jthread thread{[this] { server.serve(); }};
};

void move_pod_across_the_fault(Scenario& s) {
  const auto api = std::make_shared<ApiWithMovedPod>();
  const std::string path = s.directory.emplace().file("kubeconfig");
  std::ofstream(path) << "current-context: c\ncontexts: [{name: c, context: {cluster: c}}]\n"
                      << "clusters: [{name: c, cluster: {server: 'http://127.0.0.1:" << api->server.port() << "'}}]\n";
  s.edit_cluster = [path](Cluster& cluster) {
    cluster.limits.evictions = true;
    SystemSpec& store = cluster.systems[0];
    store.traits.pods = true;  // it also stands in for Kubernetes
    store.access.kubeconfig = path;
    store.name_space = store.selector = "store";
    for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
      cluster.nodes[id].roles.clear();
      store.members.push_back({cluster.nodes[id].name, id, {*cluster.nodes[id].host(true)}});
    }
  };
  // The listing takes real time, which the simulated clock must not outrun.
  s.does.each_step = [api] { (void)api->was_noticed.wait_for(2 * FakeClock::kStep); };
}

struct Case {
  const char* name;
  FindingCode code;
  Ends ends;
  void (*prepare)(Scenario&);
  // For kInFault: when the other nodes must be healed. What Misbehaviour::later does happens at 3 s.
  Nanos healed_by = 3100ms;
};
void PrintTo(const Case& test_case, std::ostream* out) { *out << test_case.name; }

void throw_on_another_thread() {
  Thread([] { throw std::runtime_error("a bug"); }).join();
}

void crash_all_servers(Scenario& s) {
  s.settings = "limits.quorum_loss = true";
  s.does.later = [&s] { s.does.etcd_is_down = true; };
}

// From now on, the queries of c1's etcd have this outcome. With an answer, it runs but does not serve.
void break_third_voter(Scenario& s, zonequake::Observation::Outcome outcome) {
  s.does.edit_answer = [outcome](std::size_t node, zonequake::Observation& seen) {
    if (node != 2 || !seen.query().starts_with("etcd/")) return;
    seen.set_outcome(outcome);
    if (seen.query() == "etcd/health") seen.set_body(R"({"health": "false"})");
  };
}

void edit_windows(Scenario& s, void (*edit)(zonequake::WindowEvidence&)) {
  s.does.edit_evidence = [edit](zonequake::EvidenceReply& reply) {
    std::ranges::for_each(*reply.mutable_windows(), edit);
  };
}

// Replaces the cluster with one whose zone a has the first half of the nodes, and zone b the second. The first node of
// each is a master. Only zone b has a subnet, and only if `for_joins`.
void allow_churn(Scenario& s, bool for_joins = false, std::size_t nodes = 10, const char* share = "20%") {
  s.settings = fmt::format("[limits]\nquorum_loss = true\nmax_churn = '{}'\n", share);
  s.cluster_text = "system_folders = ['" ZQ_SOURCE_DIR
                   "/tests/support/systems']\n"
                   R"(name = "simulated"
limits = { max_zones_cut = 9, quorum_loss = true, node_kills = true }
system = [{ name = "roster", kind = "roster", nodes = "all", endpoint = "{ip}:1" }]
signal = [{ name = "shop", prometheus = "http://{ip}", query = "open", at_least = 1, targets = "none", from = "all" }]
[[region]]
name = "local"
)";
  for (std::size_t i = 0; i < nodes; ++i) {
    const std::size_t zone = 2 * i / nodes;
    const bool is_first = i % (nodes / 2) == 0;
    if (is_first) s.cluster_text += fmt::format("[[region.zone]]\nname = '{}'\n", "ab"[zone]);
    if (is_first && zone == 1 && for_joins) s.cluster_text += "subnets = ['10.67.0.0/16']\n";
    s.cluster_text += fmt::format(
        "[[region.zone.node]]\nname = '{0}{1}'\nroles = ['{2}']\nagent = 'unix:/{1}'\n"
        "addresses = ['10.{3}.{4}.{5}']\n",
        "ab"[zone], i, is_first ? "master" : "agent", 66 + zone, i / 250, 1 + i % 250);
  }
}

const Case kCases[] = {
    {"NodeJoinsOutsideAllSubnets", kChurnRefused, Ends::kInFault,
     [](Scenario& s) {
       allow_churn(s);
       s.does.later = [&s] { s.does.roster = R"(["10.67.9.1"])"; };
     },
     6100ms},
    {"AgentIsDown", kRunError, Ends::kBeforeFault, [](Scenario& s) { s.does.agent = Agent::kDead; }},
    {"ArmingFails", kRunError, Ends::kBeforeFault, [](Scenario& s) { s.does.fails["arm"] = ErrorCode::kKernel; }},
    {"LoadingFails", kRunError, Ends::kBeforeFault, [](Scenario& s) { s.does.fails["load"] = ErrorCode::kKernel; }},
    {"StoppedAtOnce", kStopped, Ends::kBeforeFault, [](Scenario& s) { s.stop.request_stop(); }},
    {"SystemIsDown", kNotReady, Ends::kBeforeFault, [](Scenario& s) { s.does.etcd_is_down = true; }},
    {"VoterIsDown", kNotReady, Ends::kBeforeFault,
     [](Scenario& s) { break_third_voter(s, zonequake::Observation::REFUSED); }},
    {"VoterDoesNotServe", kNotReady, Ends::kBeforeFault,
     [](Scenario& s) { break_third_voter(s, zonequake::Observation::ANSWER); }},
    {"PhaseIsTooShort", kExperimentUnfit, Ends::kBeforeFault, [](Scenario& s) { s.lasts = "election_timeout"; }},
    {"NeverSteady", kNotSteady, Ends::kBeforeFault,
     [](Scenario& s) {
       s.settings = "[steady]\nholds = ['min(shop.ok) == 1']\ntimeout = '5s'";
       s.does.service_is_down = true;
     }},
    {"ServiceNeverHealthy", kNotReady, Ends::kBeforeFault, [](Scenario& s) { s.does.service_is_down = true; }},
    {"ServiceNotReady", kNotReady, Ends::kBeforeFault,
     [](Scenario& s) {
       s.add_service();
       s.does.service_is_down = true;
     }},
    {"RolesChanged", kRolesChanged, Ends::kBeforeFault,
     [](Scenario& s) { s.options.repeat = RepeatOptions{.roles = {HeldRole{"etcd", "c1"}}}; }},
    {"PodChangesSides", kMemberNotFollowed, Ends::kBeforeFault, move_pod_across_the_fault},
    {"PathBrokenBefore", kPathBroken, Ends::kBeforeFault, [](Scenario& s) { s.does.is_unplugged = true; }},
    {"StoreRejectsWrites", kStoreFailed, Ends::kBeforeFault,
     [](Scenario& s) {
       const std::string path = s.directory.emplace().file("results.db");
       s.store = Store::open(path).value();
       SQLite::Database(path, SQLite::OPEN_READWRITE)
           .exec("CREATE TRIGGER broken BEFORE INSERT ON paths BEGIN SELECT RAISE(ABORT, 'no'); END");
     }},
    {"PostponedTooFar", kFaultRefused, Ends::kBeforeFault,
     [](Scenario& s) {
       s.does.fails["load"] = ErrorCode::kTimeout;
       s.options.may_impair = [&s](Nanos) -> Status {
         if (s.fleet->fault_at()) return fail(ErrorCode::kRefused, "the window closes");
         return {};
       };
     }},

    {"CtrlC", kStopped, Ends::kInFault, [](Scenario& s) { s.does.later = [&s] { s.stop.request_stop(); }; }},
    {"Halt", kStopped, Ends::kInFault,
     [](Scenario& s) {
       s.does.later = [&s] {
         s.does.edit_health = [](AgentHealth& agent) { agent.error = Error{ErrorCode::kCancelled, "halted"}; };
       };
     }},
    {"AbortIf", kAbortLimit, Ends::kInFault,
     [](Scenario& s) {
       s.settings = "[limits]\nabort_if = 'min(shop.ok) < 1'";
       s.does.later = [&s] { s.does.service_is_down = true; };
     },
     3800ms},
    {"VoterDies", kQuorumLost, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { break_third_voter(s, zonequake::Observation::REFUSED); }; }, 3600ms},
    {"VoterHangs", kQuorumLost, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { break_third_voter(s, zonequake::Observation::TIMED_OUT); }; }, 5500ms},
    {"GuardBreaks", kAbortLimit, Ends::kInFault,
     [](Scenario& s) {
       s.add_guard();
       s.does.later = [&s] { s.does.service_is_down = true; };
     },
     3800ms},
    {"AgentDies", kAgentLost, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { s.does.agent = Agent::kDead; }; }},
    // Silence counts after 2 s, and a poll that has begun by then waits for 1 s.
    {"AgentHangs", kAgentLost, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { s.does.agent = Agent::kSilent; }; }, 6100ms},
    {"ObservationsBreak", kAgentLost, Ends::kInFault,
     [](Scenario& s) {
       s.does.later = [&s] { s.does.edit_health = [](AgentHealth& agent) { agent.blind = "reset"; }; };
     }},
    {"GateIsRemoved", kNodeDisturbed, Ends::kInFault,
     [](Scenario& s) {
       s.does.later = [&s] { s.does.edit_health = [](AgentHealth& agent) { agent.violations = {"no gate"}; }; };
     }},
    {"NodeClockJumps", kNodeDisturbed, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { s.does.clock_moved = 2s; }; }},
    {"ControllerIsSuspended", kNodeDisturbed, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { s.clock.reading = {.wall = 5s, .suspended = 5s}; }; }},
    {"WanEmulatorDies", kRunError, Ends::kInFault,
     [](Scenario& s) {
       s.in_testbed = true;
       s.does.later = [&s] { s.does.wan_is_dead = true; };
     }},
    {"AssertionFails", kRunError, Ends::kInFault,
     [](Scenario& s) {
       s.does.later = [&s] {
         s.does.edit_all_health = [calls = 0](auto& all) mutable {
           if (calls++ == 0) all.pop_back();
         };
       };
     }},
    {"ThreadThrows", kRunError, Ends::kInFault, [](Scenario& s) { s.does.later = throw_on_another_thread; }},
    {"ThreadThrowsAfterTheLastWait", kRunError, Ends::kAsPlanned,
     [](Scenario& s) { s.does.edit_disarm = [](auto&) { throw_on_another_thread(); }; }},
    {"GatesLeak", kPartitionLeak, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { s.does.gates_leak = true; }; }, 4200ms},
    // Impairments are evaluated shortly before their phase ends.
    {"DelayIsMissing", kImpairmentOutOfTolerance, Ends::kInFault,
     [](Scenario& s) { s.fault = "kind = 'impair'\nbetween = ['zone:a', 'zone:b']\ndelay = '50ms'"; }, 7900ms},

    {"CountersUnreadable", kGateFailed, Ends::kAsPlanned,
     [](Scenario& s) { s.does.fails["read_evidence"] = ErrorCode::kKernel; }},
    {"NoEvidence", kGateFailed, Ends::kAsPlanned,
     [](Scenario& s) { s.does.edit_evidence = [](auto& reply) { reply.Clear(); }; }},
    {"NothingCounted", kPartitionLeak, Ends::kAsPlanned,
     [](Scenario& s) { edit_windows(s, [](auto& window) { window.clear_dropped_packets(); }); }},
    {"LeaseExpired", kGateFailed, Ends::kAsPlanned,
     [](Scenario& s) { edit_windows(s, [](auto& window) { window.set_passed_packets(1); }); }},
    {"DropsTooEarly", kGateFailed, Ends::kAsPlanned,
     [](Scenario& s) {
       edit_windows(s, [](auto& window) { window.set_first_dropped_mono_ns(window.from_mono_ns() - 100'000'000); });
     }},
    {"QueuesFallBehind", kGateFailed, Ends::kAsPlanned,
     [](Scenario& s) { s.does.edit_evidence = [](auto& reply) { reply.add_counters()->set_unqueued_packets(1); }; }},
    {"QueueOverflows", kGateFailed, Ends::kAsPlanned,
     [](Scenario& s) { s.does.edit_evidence = [](auto& reply) { reply.add_queues()->set_dropped_packets(1); }; }},
    {"SystemHasRelay", kPartitionLeak, Ends::kAsPlanned, [](Scenario& s) { s.does.etcd_has_relay = true; }},
    {"HealFails", kHealFailed, Ends::kAsPlanned, [](Scenario& s) { s.does.fails["heal"] = ErrorCode::kKernel; }},
    {"LeftoverStays", kNotRestored, Ends::kAsPlanned,
     [](Scenario& s) { s.does.edit_disarm = [](auto& reply) { reply.add_left("a qdisc"); }; }},
    {"PauseFails", kStepFailed, Ends::kAsPlanned,
     [](Scenario& s) {
       s.fault = kPauseB;
       s.does.edit_step = [](auto& result) { result.set_error("no such unit"); };
     }},
    {"PauseIsLate", kStepNotConfirmed, Ends::kAsPlanned,
     [](Scenario& s) {
       s.fault = kPauseB;
       s.does.edit_step = [](auto& result) { result.set_began_mono_ns(result.began_mono_ns() + 600'000'000); };
     }},
    {"PauseIsNotReported", kStepNotConfirmed, Ends::kAsPlanned,
     [](Scenario& s) {
       s.fault = kPauseB;
       s.does.fails["read_process_results"] = ErrorCode::kKernel;
     }},
    {"PauseMissesServer", kTargetStillAnswers, Ends::kAsPlanned,
     [](Scenario& s) {
       s.fault = kPauseB;
       s.does.etcd_survives = true;
     }},
    {"AnExpressionExceedsALimit", kObserverBroken, Ends::kInFault,
     [](Scenario& s) { s.does.later = [&s] { s.does.padding = 17 << 20; }; }, 3700ms},
    {"FlapStaysClosed", kPathBroken, Ends::kAsPlanned,
     [](Scenario& s) {
       s.fault += "flap = { period = '4s', on = '3s' }";
       s.does.gates_never_open = true;
     }},
};

class WholeRunWith : public testing::TestWithParam<Case> {};

TEST_P(WholeRunWith, HasItsFindingAndVerdict) {
  const Case& test_case = GetParam();
  Scenario s;
  test_case.prepare(s);
  ASSERT_NO_FATAL_FAILURE(s.run());
  SCOPED_TRACE(s.outcome.reason);
  const bool aborts = type_of(test_case.code).effect == FindingEffect::kAborted;
  EXPECT_EQ(s.outcome.verdict, aborts ? RunVerdict::kAborted : RunVerdict::kInvalid);
  EXPECT_THAT(s.findings, Contains(test_case.code));
  EXPECT_EQ(s.record.end_cause, test_case.ends == Ends::kAsPlanned ? std::nullopt : std::optional(test_case.code));
  EXPECT_EQ(s.record.fault_mono_ns.has_value(), test_case.ends != Ends::kBeforeFault);
  EXPECT_EQ(s.outcome.unfit, test_case.code == kExperimentUnfit);
  EXPECT_EQ(s.outcome.reason.ends_with("[never-refutable]"), test_case.code == kExperimentUnfit);
  EXPECT_EQ(s.outcome.guard, test_case.name == std::string_view("GuardBreaks") ? "shop" : "");
  if (test_case.ends == Ends::kBeforeFault) return;
  EXPECT_GE(s.healed_after(), test_case.ends == Ends::kInFault ? 3s : 8s);
  EXPECT_LE(s.healed_after(), test_case.ends == Ends::kInFault ? test_case.healed_by : 8010ms);
}
INSTANTIATE_TEST_SUITE_P(Cause, WholeRunWith, testing::ValuesIn(kCases), testing::PrintToStringParamName());

TEST(WholeRun, NamesTheEndpointAndTheExpressionOfASystemThatIsDown) {
  Scenario s;
  s.does.etcd_is_down = true;
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_THAT(s.outcome.reason, testing::HasSubstr("with endpoint"));
  EXPECT_THAT(s.outcome.reason, testing::HasSubstr("version has no value"));
}

TEST(WholeRun, StoresLogsAfterTheHealAndPassesWithoutThem) {
  for (const char* failing : {"follow_logs", "read_logs"}) {
    Scenario s;
    s.edit_cluster = [](Cluster& cluster) { cluster.systems[0].logs = {"etcd.service"}; };
    s.does.fails[failing] = ErrorCode::kKernel;
    s.does.before_call = [&](const std::string& command) {
      EXPECT_FALSE(command.ends_with("_logs") && s.fleet->nodes()[0].may_be_faulty);
    };
    s.run();
    EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed);
    const RecordedLogs logs = recorded_logs(s.store, s.outcome.id).value();
    ASSERT_EQ(logs.patterns.size(), 2U);
    for (const LogPattern& pattern : logs.patterns) EXPECT_EQ(pattern.first_mono_ns, s.record.fault_mono_ns.value());
    EXPECT_EQ(logs.excerpts.at(0).node, "b1");
    EXPECT_NE(logs.excerpts.at(0).error, "");

    ASSERT_TRUE(hide_logs(s.store));
    EXPECT_EQ(recorded_logs(s.store, s.outcome.id).value(), RecordedLogs());
  }
}

// Findings with other effects cannot end a run, which RunLog::end_with() asserts.
TEST(WholeRun, EveryCodeThatAbortsOrInvalidatesARunHasACase) {
  for (const FindingType& type : finding_types()) {
    if (type.effect != FindingEffect::kAborted && type.effect != FindingEffect::kInvalid) continue;
    EXPECT_TRUE(std::ranges::count(kCases, type.id, &Case::code) > 0) << "add a case for " << type.code;
  }
}

void expect_pass(Scenario& s) {
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed) << s.outcome.reason;
  EXPECT_THAT(s.findings, IsEmpty());
  EXPECT_EQ(s.record.end_cause, std::nullopt);
  EXPECT_THAT(s.phases.names, testing::ElementsAre("baseline", "fault", "recovery"));
}

TEST(ServiceInARun, PassesAndIsRecordedToTheEndOnTheControllersClock) {
  Scenario s;
  s.add_service();
  s.expects = "always = 'min(web.success) >= 0.99 and max(web.p99_ms) < 1'";
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  EXPECT_EQ(s.healed_after(), 35s);
  const std::vector<RequestInterval> requests = recorded_requests(s.store, s.outcome.id).value();
  ASSERT_FALSE(requests.empty());
  EXPECT_GE(to_ns(requests.back().until()), s.store.phases(s.outcome.id).value().back().until_mono_ns.value());
  EXPECT_LE(requests.back().until(), s.clock.now());
}

TEST(ServiceInARun, KeepsItsWholeRateWithoutTheLostZone) {
  Scenario s;
  s.add_service();
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  double sent = 0;
  const std::vector<RequestInterval> requests = recorded_requests(s.store, s.outcome.id).value();
  for (const RequestInterval& interval : requests) {
    const Nanos at{interval.from_mono_ns - s.record.fault_mono_ns.value()};
    if (at >= 0s && at < 40s && (interval.node != "b1" || at >= 35s)) sent += interval.ok;
  }
  EXPECT_NEAR(sent / 40, 30, 0.3);
}

TEST(ServiceInARun, RecordsTheConnectionsOfTheNodesThatAnswer) {
  Scenario s;
  s.add_service();
  s.does.fails["read_connections"] = ErrorCode::kTimeout;
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  const RecordedConnections recorded = recorded_connections(s.store, s.outcome.id).value();
  EXPECT_THAT(recorded.entries, testing::ElementsAre(ServiceEntry{"web", "10.66.1.1", 80, s.cluster.nodes[0].name}));
  ASSERT_EQ(recorded.groups.size(), 4U);
  EXPECT_LT(recorded.groups[1].at_mono_ns, s.record.fault_mono_ns.value());
  EXPECT_GT(recorded.groups[2].at_mono_ns, s.record.fault_mono_ns.value());
  EXPECT_EQ(recorded.groups[0].owner, "web server");
  EXPECT_EQ(recorded.groups[0].peer_node, s.cluster.nodes[Misbehaviour::kVictim].name);
}

TEST(ServiceInARun, FailsItUnlessOnlyTheLostZoneSuffersOrTheOutageIsExpected) {
  const std::tuple<std::size_t, std::string, RunVerdict> cases[] = {
      {0, "", RunVerdict::kFailed},
      {0, "limits.quorum_loss = true", RunVerdict::kFailed},
      {0, "expects_outage = true", RunVerdict::kPassed},
      {1, "", RunVerdict::kPassed}};
  for (const auto& [node, settings, verdict] : cases) {
    Scenario s;
    s.add_service();
    s.settings = settings;
    s.fail_requests_in_fault(node);
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, verdict) << node << settings << ": " << s.outcome.reason;
    EXPECT_EQ(recorded_failed_requests(s.store, s.outcome.id).value().at(0).status, 503);
  }
}

TEST(ServiceInARun, ShowsAFailureOnceAndWhileTheFaultGoesOn) {
  for (const bool fails : {true, false}) {
    Scenario s;
    s.add_service();
    if (fails) s.fail_requests_in_fault();
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.healed_after(), 35s);
    ASSERT_EQ(s.phases.troubles.size(), fails ? 1U : 0U);
    if (fails) {
      EXPECT_THAT(s.phases.troubles[0], testing::AllOf(testing::StartsWith(s.phases.names.at(1)),
                                                       testing::EndsWith("has missed its objective")));
    }
  }
}

TEST(ServiceInARun, EndsTheFaultEarlyOnlyByFailing) {
  Scenario failing;
  failing.add_service();
  failing.options.until_failed = true;
  failing.fail_requests_in_fault();
  ASSERT_NO_FATAL_FAILURE(failing.run());
  EXPECT_EQ(failing.outcome.verdict, RunVerdict::kFailed) << failing.outcome.reason;
  EXPECT_GT(failing.healed_after(), 5s);
  EXPECT_LT(failing.healed_after(), 15s);
  for (const auto option : {&RunOptions::until_failed, &RunOptions::until_decided}) {
    Scenario sound;
    sound.add_service();
    sound.options.*option = true;
    ASSERT_NO_FATAL_FAILURE(expect_pass(sound));
    EXPECT_EQ(sound.healed_after(), 35s);
  }
}

// Clients that return from their back-off together overload a service long after it has recovered.
TEST(ServiceInARun, FailsByALateRelapseUnlessTheRecoveryMayEndWhenSteady) {
  for (const bool until_steady : {false, true}) {
    Scenario s;
    s.add_service();
    s.edit_experiment = [&](std::string& text) {
      text.replace(text.rfind("6s"), 2, until_steady ? "45s\"\nuntil = \"steady" : "45s");
    };
    std::optional<MonoTime> healed;
    s.does.before_call = [&](const std::string& command) {
      if (command == "heal" && !healed) healed = s.clock.now();
    };
    s.does.request_status = [&](std::size_t, bool) { return healed && s.clock.now() > *healed + 30s ? 503 : 200; };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, until_steady ? RunVerdict::kPassed : RunVerdict::kFailed) << s.outcome.reason;
    const PhaseRecord last = s.store.phases(s.outcome.id).value().back();
    EXPECT_EQ(Nanos{last.until_mono_ns.value() - last.from_mono_ns.value()} < 45s, until_steady);
  }
}

TEST(ServiceInARun, GetsNoFaultIfItMissesItsObjectiveInTheBaseline) {
  Scenario s;
  s.add_service();
  s.does.request_status = [sent = 0](std::size_t, bool) mutable { return ++sent > 80 && sent % 4 == 0 ? 503 : 200; };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kNotReady) << s.outcome.reason;
  EXPECT_THAT(s.phases.names, Contains("baseline"));
  EXPECT_FALSE(s.fleet->fault_at());
}

TEST(ServiceInARun, ThatRepeatsAFailingProbeLetsOtherWorkloadsBeTested) {
  for (const int successes : {0, 80}) {
    Scenario s;
    s.add_service("apps = ['front']\n");
    s.edit_cluster = [](Cluster& cluster) {
      cluster.services.at(0).is_probe = true;
      for (const char* const name : {"front", "cart"}) {
        AppSpec& app = cluster.apps.emplace_back();
        app.name = name;
        app.name_space = "shop";
        app.owner = {"Deployment", name};
      }
    };
    s.does.request_status = [left = successes](std::size_t, bool) mutable { return --left < 0 ? 404 : 200; };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, RunVerdict::kInconclusive) << s.outcome.reason;
    EXPECT_TRUE(s.fleet->fault_at());
    const RecordedPlan plan = RecordedPlan::parse(s.record.plan_json);
    EXPECT_THAT(plan.apps.at(0).baseline_failure, testing::HasSubstr("404"));
    EXPECT_FALSE(plan.apps.at(1).no_requests);
  }
}

TEST(ServiceInARun, MayAnswerWithAnErrorWhileItStarts) {
  for (const bool were_served : {false, true}) {
    Scenario s;
    s.add_service();
    s.options.were_requests_served = were_served;
    const MonoTime listens = s.clock.now() + 10s, ready = listens + (were_served ? 20s : 3s);
    s.does.request_status = [&](std::size_t, bool) {
      return s.clock.now() < listens ? 503 : s.clock.now() < ready ? 404 : 200;
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed) << s.outcome.reason;
  }
}

TEST(ServiceInARun, IsAwaitedUnlessItsRequestIsWrong) {
  for (const int status : {401, 503}) {
    Scenario s;
    s.add_service();
    const MonoTime ready = s.clock.now() + 20s;
    s.does.request_status = [&](std::size_t, bool) { return s.clock.now() < ready ? status : 200; };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, status == 401 ? RunVerdict::kInvalid : RunVerdict::kPassed) << s.outcome.reason;
    EXPECT_EQ(s.outcome.reason.find("401") != std::string::npos, status == 401);
  }
}

TEST(ServiceInARun, WithALowRateProlongsTheBaselineAndTheRecovery) {
  Scenario s;
  s.add_service("rate = 4\n");
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
}

TEST(ServiceInARun, DoesNotPassIfAClientFallsSilent) {
  Scenario s;
  s.add_service();
  s.does.later = [&s] {
    s.does.edit_answer = [](std::size_t node, zonequake::Observation& seen) {
      if (node == 2) seen.clear_service();
    };
  };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kInconclusive) << s.outcome.reason;
}

TEST(ServiceInARun, AbortsItByItsSuccessRate) {
  Scenario s;
  s.add_service();
  s.settings = "limits.abort_if = 'min(web.success{zone!=b}) < 0.5'";
  s.fail_requests_in_fault();
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kAbortLimit);
  EXPECT_THAT(s.outcome.reason, testing::HasSubstr("web from a1: status 503"));
  EXPECT_GT(s.healed_after(), 2s);
  EXPECT_LT(s.healed_after(), 4s);
}

void run_survive_step(Scenario& s, const std::string& address) {
  s.cluster_text += fmt::format("[[service]]\nname = 'web'\nhttp = 'http://{}/'\nrecover_within = '5s'\n", address);
  s.edit_experiment = [&s](std::string& text) {
    text = survive_steps(s.cluster, {.zones = {"b"}}).value().at(0).experiment.text;
  };
  s.run();
}

TEST(SurviveInARun, IsDecidedByTheSurvivingClients) {
  for (const std::size_t failing : {0U, 1U}) {
    Scenario s;
    s.fail_requests_in_fault(failing);
    ASSERT_NO_FATAL_FAILURE(run_survive_step(s, "10.66.1.1"));
    EXPECT_EQ(s.outcome.verdict, failing == 1 ? RunVerdict::kPassed : RunVerdict::kFailed) << s.outcome.reason;
    EXPECT_NEAR(to_seconds(s.healed_after()), 50, 0.01);
  }
}

TEST(SurviveInARun, InjectsNoFaultForAnUndeclaredAddress) {
  Scenario s;
  ASSERT_NO_FATAL_FAILURE(run_survive_step(s, "10.66.9.9"));
  EXPECT_EQ(s.record.end_cause, kNotReady);
  EXPECT_THAT(s.outcome.reason, testing::HasSubstr("10.66.9.9"));
  EXPECT_FALSE(s.fleet->fault_at());
}

TEST(SurviveInARun, InjectsNoFaultIfABalancerWouldStillReachTheLostZone) {
  Scenario s;
  s.cluster_text += "[[external]]\nname = 'balancer'\naddresses = ['10.66.9.9']\n";
  s.cluster_text += "[[external]]\nname = 'backend'\naddresses = ['10.66.2.9']\nzone = 'b'\n";
  ASSERT_NO_FATAL_FAILURE(run_survive_step(s, "10.66.9.9"));
  EXPECT_THAT(s.outcome.reason, testing::HasSubstr("external 'balancer' could still reach external 'backend'"));
  EXPECT_FALSE(s.fleet->fault_at());
}

TEST(SurviveInARun, DoesNotPassIfOnlyTheGatesHaveSeenAnUndeclaredDependency) {
  for (const std::uint64_t packets : {40U, 40'000U}) {
    Scenario s;
    s.does.edit_evidence = [packets](zonequake::EvidenceReply& reply) {
      auto& peer = *reply.add_unattributed()->add_undeclared_peers();
      const auto bytes = IpAddress::parse("10.66.2.200").value().bytes();
      peer.set_address(std::string(bytes.begin(), bytes.end()));
      peer.set_packets(packets);
      peer.add_sent(2);
      peer.add_received(3);
    };
    ASSERT_NO_FATAL_FAILURE(run_survive_step(s, "10.66.1.1"));
    EXPECT_EQ(s.outcome.verdict, packets == 40 ? RunVerdict::kPassed : RunVerdict::kInconclusive) << s.outcome.reason;
    EXPECT_EQ(stored_result(s.store, s.outcome.id).value()->scope.undeclared.contains("10.66.2.200"), packets > 40);
    if (packets == 40) continue;
    const Experiment experiment = parse_experiment(s.record.experiment_text, "step.toml").value();
    for (const char* const damage : {"UPDATE scopes SET json = json_remove(json, '$.paths.used')",
                                     "UPDATE scopes SET json = '{'", "DELETE FROM scopes"}) {
      s.store.database().exec(damage);
      EXPECT_EQ(judge_recorded(s.store, s.outcome.id, experiment, {}).value().verdict, RunVerdict::kInconclusive)
          << damage;
    }
  }
}

// Repeats a run in which the service has failed, with b1:5432 spared.
class RepeatOfARun : public testing::Test {
 protected:
  void SetUp() override {
    first_.fail_requests_in_fault();
    ASSERT_NO_FATAL_FAILURE(run_survive_step(first_, "10.66.1.1"));
    original_ = load_for_inquiry(first_.store, first_.outcome.id).value();
    ExplainedFailure failure = explain_failures(original_).at(0);
    failure.diagnosis.suspects = {Suspect{.to = {SocketKind::kTcp, "10.66.2.1", 5432}, .crosses_fault = true}};
    s_.options = inquiry_.emplace(original_, failure).options_for({0}, {});
    s_.edit_cluster = [](Cluster& cluster) { cluster.limits.sparing = true; };
    s_.does.edit_evidence = [](zonequake::EvidenceReply& reply) { reply.add_exemptions()->set_packets(9); };
  }

  RepeatResult repeat(const std::string& address = "10.66.1.1") {
    run_survive_step(s_, address);
    EXPECT_TRUE(inquiry_->take(s_.store, s_.outcome.id));
    return inquiry_->repeats().at(0);
  }

  Scenario first_, s_;
  RecordedRun original_;
  std::optional<Inquiry> inquiry_;
};

TEST_F(RepeatOfARun, SparesTheSuspectAndShowsThatTheFailureIsGone) {
  const RepeatResult result = repeat();
  EXPECT_EQ(result.doubt, "");
  EXPECT_FALSE(result.failed);
  EXPECT_GT(result.requests.requests, 0U);
  for (const SimulatedNode& node : s_.fleet->nodes()) {
    ASSERT_EQ(node.arming.exempt_size(), 1);
    EXPECT_EQ(node.arming.exempt(0).port(), 5432U);
  }
}

TEST_F(RepeatOfARun, ShowsThatTheFailureStays) {
  s_.fail_requests_in_fault();
  EXPECT_TRUE(repeat().failed);
  EXPECT_EQ(inquiry_->state().outcome, SparingOutcome::kNotEnough);
}

TEST_F(RepeatOfARun, IsNeitherPassedNorComparedEvenWithNothingSpared) {
  s_.options = inquiry_->options_for({}, {});
  EXPECT_EQ(repeat().doubt, "");
  EXPECT_EQ(s_.outcome.verdict, RunVerdict::kInconclusive);
  EXPECT_THAT(s_.findings, Contains(kRepeatedRun));
  EXPECT_NE(comparison::why_left_out(s_.store, s_.record).value(), "");
}

TEST_F(RepeatOfARun, DoesNotCountIfNoPacketWasSpared) {
  s_.does.edit_evidence = [](auto&) {};
  EXPECT_NE(repeat().doubt, "");
  EXPECT_THAT(s_.findings, Contains(kNothingSpared));
}

TEST_F(RepeatOfARun, DoesNotCountIfTheTrafficHasLeftTheZone) {
  const std::int64_t at = *original_.run.fault_mono_ns;
  const std::vector<std::vector<std::string>>& sides = original_.plan.faults.at(0).sides;
  const std::string &lost = sides.front().at(0), &proxy = sides.back().at(0);
  original_.connections = {.samples = {{proxy, at, Nanos(1s).count()}},
                           .groups = {{.node = proxy, .at_mono_ns = at, .port = 80, .peer_node = lost, .sent = 10}}};
  EXPECT_NE(repeat().doubt, "");
}

TEST_F(RepeatOfARun, DoesNotCountWithAnotherLeader) {
  s_.does.leader = 2;
  EXPECT_NE(repeat().doubt, "");
  EXPECT_EQ(s_.record.end_cause, kRolesChanged);
}

TEST_F(RepeatOfARun, DoesNotCountWithAnotherUrl) { EXPECT_NE(repeat("10.66.3.1").doubt, ""); }

TEST_F(RepeatOfARun, DoesNotCountIfTheServiceOnlyJustRecovers) {
  s_.does.request_status = [this](std::size_t, bool) {
    const std::optional<MonoTime> start = s_.fleet->fault_at();
    return start && s_.clock.now() > *start && s_.clock.now() < *start + 4500ms ? 503 : 200;
  };
  EXPECT_NE(repeat().doubt, "");
}

TEST_F(RepeatOfARun, NeedsThePermissionOfARealCluster) {
  Site real;
  const RunWorld world{first_.clock, *first_.fleet, real};
  const auto refused = run_experiment(Experiment(), first_.cluster, world, s_.store, s_.options, s_.phases, {});
  ASSERT_FALSE(refused);
  EXPECT_THAT(test::refusal_of(refused), test::exceeds("sparing"));
}

TEST(WholeRun, PassesWithAProvenPartition) {
  Scenario s;
  s.expects = kBIsCut;
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  EXPECT_EQ(s.record.fault_mono_ns, to_ns(s.fleet->fault_at().value()));
  EXPECT_EQ(s.healed_after(), 8s);
  EXPECT_EQ(s.record.versions.at("etcd"), "3.4.23");
  const std::vector<PathRecord> paths = s.store.paths(s.outcome.id).value();
  EXPECT_EQ(paths.size(), 3 * 6U) << "three stages of six paths";
  EXPECT_EQ(std::ranges::count(paths, true, &PathRecord::expected_cut), 4);
  EXPECT_THAT(s.store.evidence(s.outcome.id).value(), testing::Not(IsEmpty()));
}

std::set<std::string> nodes_with(const Scenario& s, FindingCode code) {
  return findings_in(s.store.events(s.outcome.id).value()).nodes(code);
}

TEST(ChurnInARun, OfOnePercentOfAThousandNodesPassesAndIsNamed) {
  Scenario s;
  allow_churn(s, true, 1000, "1%");
  s.does.later = [&s] {
    for (std::size_t i = 600; i < 608; ++i) s.does.lost[i] = i % 2 == 0 ? Agent::kDead : Agent::kSilent;
    s.does.roster = R"([["new", "10.67.9.1"], "10.67.9.2"])";
  };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed) << s.outcome.reason;
  EXPECT_THAT(nodes_with(s, kNodeLost), testing::AllOf(testing::SizeIs(8), Contains("b607")));
  EXPECT_THAT(nodes_with(s, kNodeJoined), testing::ElementsAre("10.67.9.2", "new"));
  EXPECT_EQ(s.healed_after(), 8s);
}

TEST(ChurnInARun, IsToleratedAtEveryStep) {
  for (const Agent agent : {Agent::kDead, Agent::kSilent}) {
    for (const std::string step : {"measure_paths", "load", "read_evidence", "heal", "disarm"}) {
      SCOPED_TRACE(step + (agent == Agent::kDead ? ", dead" : ", silent"));
      Scenario s;
      allow_churn(s);
      s.settings += "abort_if = 'min(shop.ok) < 1'";
      s.does.before_call = [&](const std::string& command) {
        if (command == step) s.does.lost[7] = agent;
      };
      ASSERT_NO_FATAL_FAILURE(s.run());
      // The paths are not polled during the heal's timeout, which is as long as the bound of the recovery.
      const bool has_gap = step == "heal" && agent == Agent::kSilent;
      EXPECT_EQ(s.outcome.reason, has_gap ? "inconclusive: healed" : "");
      EXPECT_EQ(s.outcome.verdict, has_gap ? RunVerdict::kInconclusive : RunVerdict::kPassed);
      EXPECT_THAT(nodes_with(s, kNodeLost), testing::ElementsAre("b7"));
      EXPECT_EQ(s.healed_after(), 8s);
    }
  }
}

TEST(ChurnInARun, ThatBreaksTheRuleEndsItAtOnce) {
  const std::tuple<std::vector<std::size_t>, std::string, const char*> cases[] = {
      {{2, 7}, kCutB, "a2 on the other side"},
      {{5}, kCutB, "voter"},
      {{6, 7, 8}, kCutB, "only 2 of 10"},
      {{7}, "kind = 'one-way'\nfrom = 'zone:a'\nto = 'zone:b'", "not a two-way partition"},
      {{7}, "kind = 'one-way'\nfrom = 'zone:b'\nto = 'zone:a'", "not a two-way partition"},
      {{7}, "kind = 'impair'\nbetween = ['zone:a', 'zone:b']\ndelay = '9ms'", "not a two-way partition"}};
  for (const auto& [dying, fault, reason] : cases) {
    Scenario s;
    allow_churn(s);
    s.fault = fault;
    s.does.later = [&s, nodes = dying] {
      for (const std::size_t node : nodes) s.does.lost[node] = Agent::kDead;
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, RunVerdict::kInvalid);
    ASSERT_THAT(s.outcome.reason, testing::HasSubstr(reason));
    EXPECT_LE(s.healed_after(), 3100ms);
  }
}

TEST(ChurnInARun, IncludesAShutdownButNotAHalt) {
  for (const ErrorCode code : {ErrorCode::kRefused, ErrorCode::kCancelled}) {
    Scenario s;
    allow_churn(s);
    s.does.later = [&] {
      s.does.lost[Misbehaviour::kVictim] = Agent::kDead;
      s.does.edit_health = [code](AgentHealth& agent) { agent.error->code = code; };
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, code == ErrorCode::kRefused ? RunVerdict::kPassed : RunVerdict::kAborted);
  }
}

// A lost agent may be alive, and keep its faults until its orphan timeout and its lease have passed.
TEST(ChurnInARun, DoesNotAssumeThatALostAgentHasEndedItsFaults) {
  for (const bool aborts : {false, true}) {
    for (const Nanos after_loss : {2s, 15s}) {
      Scenario s;
      allow_churn(s);
      s.lasts = "1m\"\nuntil = \"min(shop.ok) == 0";
      s.does.later = [&] {
        s.does.lost[7] = Agent::kDead;
        s.does.later_by += after_loss;
        s.does.later = [&] {
          s.does.service_is_down = !aborts;
          if (aborts) s.stop.request_stop();
        };
      };
      ASSERT_NO_FATAL_FAILURE(s.run());
      EXPECT_EQ(std::ranges::count(s.findings, aborts ? kHealFailed : kChurnRefused), after_loss == 2s ? 1 : 0)
          << s.outcome.reason;
    }
  }
}

TEST(ChurnInARun, ExcusesNothingElse) {
  const std::pair<RunVerdict, void (*)(Misbehaviour&)> cases[] = {
      {RunVerdict::kFailed, [](auto& does) { does.service_is_down = true; }},
      {RunVerdict::kInvalid, [](auto& does) { does.gates_leak = true; }},
      {RunVerdict::kInvalid, [](auto& does) { does.fails["heal"] = ErrorCode::kKernel; }},
      {RunVerdict::kInvalid, [](auto& does) { does.roster = R"([["a2", "10.66.9.1"]])"; }},
      {RunVerdict::kInvalid, [](auto& does) { does.roster = R"(["no-address"])"; }},
      {RunVerdict::kInconclusive,
       [](auto& does) { does.edit_evidence = [](auto& reply) { reply.add_unattributed()->set_group_packets(1); }; }}};
  for (const auto& test_case : cases) {
    Scenario s;
    allow_churn(s);
    s.does.later = [&] {
      s.does.lost[2] = Agent::kDead;
      test_case.second(s.does);
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, test_case.first) << &test_case - cases << ": " << s.outcome.reason;
    EXPECT_THAT(nodes_with(s, kNodeLost), testing::ElementsAre("a2"));
  }
}

TEST(WholeRun, PassesWithAProvenPause) {
  Scenario s;
  s.fault = kPauseB;
  expect_pass(s);
}

TEST(WholeRun, PassesWhenATestbedKillsAndRestarts) {
  Scenario s;
  s.in_testbed = true;
  s.fault = "kind = 'kill'\nnodes = 'zone:b'";
  s.expects = "eventually = 'sum(coordinator.serves) == 2'\nwithin = '4s'";
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  EXPECT_TRUE(s.fleet->nodes()[Misbehaviour::kVictim].server_is_up);
}

TEST(WholeRun, PassesWithADisconnectedNode) {
  Scenario s;
  s.settings = "control = 'disconnected'";
  s.expects = kBIsCut;
  expect_pass(s);
}

TEST(WholeRun, HealsTheOthersBeforeItWaitsForADisconnectedNode) {
  Scenario s;
  s.settings = "control = 'disconnected'";
  s.does.later = [&s] { s.stop.request_stop(); };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kStopped);
  EXPECT_THAT(s.findings, Contains(kHealFailed));
  EXPECT_LE(s.healed_after(), 3100ms);
  EXPECT_GE(s.healed_after(Misbehaviour::kVictim), 8s);
}

TEST(WholeRun, PassesAfterPostponingTheFaultForASlowAgent) {
  Scenario s;
  s.does.fails["load"] = ErrorCode::kTimeout;
  s.does.later_by = -1s;
  s.does.later = [&s] { s.does.fails.clear(); };
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  EXPECT_EQ(s.record.fault_mono_ns, to_ns(s.fleet->fault_at().value()));
  EXPECT_GT(s.record.fault_mono_ns.value() - s.record.started_mono_ns, Nanos{8s}.count());
}

TEST(WholeRun, DoesNotDenyAFaultThatASlowAgentMayHaveStarted) {
  Scenario s;
  s.does.fails["load"] = ErrorCode::kTimeout;
  s.run();
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kInvalid);
  EXPECT_TRUE(s.record.fault_mono_ns.has_value());
}

TEST(WholeRun, EndsTheFaultOnceTheVerdictsAreDecided) {
  Scenario s;
  s.lasts = "10m";
  s.expects = kBIsCut;
  s.options.until_decided = true;
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  EXPECT_GT(s.healed_after(), 15s);
  EXPECT_LT(s.healed_after(), 2min);
}

TEST(WholeRun, DoesNotEndTheFaultWhileSomethingHasToHold) {
  Scenario s;
  s.lasts = "2m";
  s.expects = "always = 'min(process.up) == 1'";
  s.options.until_decided = true;
  ASSERT_NO_FATAL_FAILURE(expect_pass(s));
  EXPECT_GE(s.healed_after(), 2min);
}

TEST(WholeRun, AHaltWaitsForNoAgentThatHangsInAReload) {
  Scenario s;
  s.lasts = "5m\"\nuntil = \"min(shop.ok) == 0";
  s.options.lead = 6s;  // the reload may take 4 s
  s.does.later = [&s] { s.does.service_is_down = true; };
  Nanos halted_after{};
  s.does.before_call = [&](const std::string& command) {
    if (command != "load" || !s.does.service_is_down) return;
    halted_after = s.clock.now() - s.fleet->fault_at().value();
    s.does.agent = Agent::kSilent;
    s.does.edit_all_health = [](auto& all) { all[0].error = Error{ErrorCode::kCancelled, "halted"}; };
  };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kAborted) << s.outcome.reason;
  EXPECT_LE(s.healed_after(), halted_after + 500ms);
}

TEST(WholeRun, APhaseEndsAtItsEvent) {
  Scenario s;
  s.lasts = "5m\"\nuntil = \"min(shop.ok) == 0";
  s.expects = "always = 'min(process.up) == 1'";
  s.does.later = [&s] { s.does.service_is_down = true; };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed) << s.outcome.reason;
  EXPECT_GT(s.healed_after(), 3s);
  EXPECT_LT(s.healed_after(), 8s);
}

TEST(WholeRun, AnOutageIsALostQuorumUnlessTheOwnerLetsAPartitionCauseIt) {
  const std::string mild = "kind = 'impair'\nbetween = ['zone:a', 'zone:b', 'zone:c']\ndelay = '10ms'";
  const std::tuple<std::string, Nanos, bool, bool> cases[] = {
      {mild, 1s, true, true}, {kCutB, 10s, true, true}, {kCutB, 1s, true, false}, {kCutB, 1s, false, true}};
  for (const auto& [fault, begins, owner_allows, is_lost] : cases) {
    Scenario s;
    if (!owner_allows) s.edit_cluster = [](Cluster& cluster) { cluster.limits.quorum_loss = false; };
    s.fault = fault;
    s.lasts = "25s";
    s.does.later_by = begins;
    s.does.later = [&s] {
      s.does.edit_answer = [](std::size_t, zonequake::Observation& seen) {
        if (seen.query() == "etcd/health") seen.set_status(503);
      };
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    ASSERT_EQ(s.record.end_cause, is_lost ? std::optional(kQuorumLost) : std::nullopt) << s.outcome.reason;
    const Nanos due = is_lost ? begins + from_seconds(s.record.variables.at("election_max")) : Nanos{25s};
    EXPECT_GE(s.healed_after(), due);
    EXPECT_LE(s.healed_after(), due + 1s);
  }
}

TEST(WholeRun, FlappingDoesNotExcuseAVoterThatStopsServing) {
  Scenario s;
  s.edit_cluster = [](Cluster& cluster) { cluster.limits.quorum_loss = false; };
  s.fault += "\nflap = { period = '4s', on = '3s' }";
  s.lasts = "40s";
  s.does.later = [&s] { break_third_voter(s, zonequake::Observation::ANSWER); };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kQuorumLost) << s.outcome.reason;
  EXPECT_LE(to_seconds(s.healed_after()), 3 + 2 * s.record.variables.at("election_max"));
}

// In the simulation, any pause on a node also silences its etcd.
TEST(WholeRun, ThePauseOfAnotherSystemDoesNotExcuseASilentVoter) {
  Scenario s;
  s.cluster_text.insert(0, "system_folders = ['" ZQ_SOURCE_DIR "/tests/support/systems']\n");
  s.cluster_text +=
      "[[system]]\nname = 'roster'\nkind = 'roster'\nnodes = 'all'\nendpoint = '{ip}:1'\nunit = 'r.service'";
  s.does.roster = R"(["a1", "b1", "c1"])";
  s.fault = fmt::format("{}\nsystem = 'roster'", kPauseB);
  s.does.later = [&s] { break_third_voter(s, zonequake::Observation::REFUSED); };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kQuorumLost);
  EXPECT_THAT(s.outcome.reason, testing::HasSubstr("no majority of etcd"));
}

TEST(WholeRun, JudgesWithTheVotersAtTheEndOfTheBaseline) {
  Scenario s;
  s.settings = "limits.quorum_loss = true\n[steady]\nholds = ['min(shop.ok) == 1']\ntimeout = '60s'";
  const MonoTime start = s.clock.now();
  s.does.service_is_down = true;
  s.does.edit_answer = [&s, start](std::size_t, zonequake::Observation& seen) {
    s.does.service_is_down = s.clock.now() < start + 30s;
    if (seen.query() != "etcd/members" || s.clock.now() > start + 15s) return;
    seen.set_body(R"({"members": [{"ID": "1", "name": "a1"}, {"ID": "2", "name": "b1"},
                                  {"ID": "3", "name": "c1", "isLearner": true}]})");
  };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(RecordedPlan::parse(s.record.plan_json).systems.at(0).voters.size(), 3U) << s.outcome.reason;
}

TEST(WholeRun, AnExitByDesignIsNoLossWithinItsBound) {
  Scenario s;
  s.edit_cluster = [](Cluster& cluster) { cluster.systems[0].traits.promises.exits_by_design = true; };
  s.lasts = "25s";
  s.does.later = [&s] { break_third_voter(s, zonequake::Observation::REFUSED); };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kQuorumLost);
  EXPECT_NEAR(to_seconds(s.healed_after()), 3.5 + s.record.variables.at("start_max"), 0.5);
}

TEST(WholeRun, FailsOnACrashWithoutAnExpectation) {
  Scenario s;
  crash_all_servers(s);
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.reason, "refuted: process-crashed");
}

TEST(WholeRun, FailsIfAKilledServerCrashesAfterItHasRecovered) {
  Scenario s;
  s.in_testbed = true;
  s.fault = "kind = 'kill'\nnodes = 'zone:b'";
  s.does.later_by = 8s + 5s;
  s.does.later = [&s] { EXPECT_TRUE(static_cast<Site&>(*s.fleet).kill({"b1"})); };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.reason, "refuted: process-crashed");
}

TEST(WholeRun, WaitsForAKilledServerAndDoesNotPassWithoutIt) {
  for (const bool returns : {true, false}) {
    Scenario s;
    s.in_testbed = true;
    s.fault = "kind = 'kill'\nnodes = 'zone:b'";
    s.does.later_by = 8s + 200ms;  // just after its start
    s.does.later = [&] {
      EXPECT_TRUE(static_cast<Site&>(*s.fleet).kill({"b1"}));
      s.does.later_by += 12s;
      if (returns) s.does.later = [&s] { EXPECT_TRUE(static_cast<Site&>(*s.fleet).restart({"b1"})); };
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, returns ? RunVerdict::kPassed : RunVerdict::kFailed) << s.outcome.reason;
  }
}

// A hook switches c1 off for 8 s, and its undo switches it on.
class PowerOff : public testing::Test {
 protected:
  static constexpr std::size_t kNode = 2;

  PowerOff() {
    s_.cluster_text += "[[hook]]\nname = 'power'\nrun = ['/bin/true']\nundo = ['/bin/true']\n";
    s_.fault = "kind = 'hook'\nhook = 'power'\nnodes = 'zone:c'\n";
    s_.expects = "always = 'min(net.reachable{from=a1, to=b1}) == 1'";
    s_.edit_experiment = [](std::string& text) {
      text.replace(text.rfind("3s"), 2, "45s");                      // the deadline for the paths
      text.replace(text.rfind("6s"), 2, "50s\"\nuntil = \"steady");  // the recovery
    };
    s_.does.on_note = [this](std::string_view step, std::string_view result) { follow_hook(step, result); };
    s_.does.each_step = [this] { await_hook(); };
  }

  void run(RunVerdict verdict, std::optional<FindingCode> code = {}) {
    ASSERT_NO_FATAL_FAILURE(s_.run());
    EXPECT_EQ(s_.outcome.verdict, verdict) << s_.outcome.reason;
    EXPECT_TRUE(code ? std::ranges::count(s_.findings, *code) > 0 : s_.findings.empty()) << s_.outcome.reason;
  }

  void switch_on() {
    if (boots_) s_.fleet->boot(kNode, starts_etcd_);
    s_.does.lost.erase(kNode);
  }

  Scenario s_;
  std::optional<Agent> while_off_ = Agent::kSilent;
  Nanos boot_time_ = 3s;
  bool boots_ = true, starts_etcd_ = true;
  Nanos undone_after_ = 1h;  // from the fault's start

 private:
  static std::set<id_t> children() {
    std::ifstream list("/proc/thread-self/children");
    return {std::istream_iterator<id_t>(list), std::istream_iterator<id_t>()};
  }

  // The commands are real, so the fake clock has to wait for them.
  void await_hook() const {
    if (!other_children_) return;
    for (const id_t child : children()) {
      siginfo_t ended{};
      if (!other_children_->contains(child)) ::waitid(P_PID, child, &ended, WEXITED | WNOWAIT);
    }
  }

  void follow_hook(std::string_view step, std::string_view result) {
    other_children_.reset();
    if (result != "due") return;
    other_children_ = children();
    if (step == "hook power on c1" && while_off_) s_.does.lost[kNode] = *while_off_;
    if (step != "hook power undo on c1") return;
    undone_after_ = s_.clock.now() - s_.fleet->fault_at().value();
    s_.does.later_by = undone_after_ + boot_time_;
    if (s_.does.lost.contains(kNode)) s_.does.later = [this] { switch_on(); };
  }

  std::optional<std::set<id_t>> other_children_;  // set while a command runs
};

TEST_F(PowerOff, PassesWhenTheServerReturns) { run(RunVerdict::kPassed); }

TEST_F(PowerOff, PassesAfterAShutdownAndASlowBoot) {
  while_off_ = Agent::kDead;
  boot_time_ = 35s;
  run(RunVerdict::kPassed);
}

TEST_F(PowerOff, FailsWhenTheServerDoesNotStart) {
  starts_etcd_ = false;
  run(RunVerdict::kFailed);
}

TEST_F(PowerOff, IsInvalidWhenTheMachineStaysOff) {
  boot_time_ = 1h;
  run(RunVerdict::kInvalid, kNotRestored);
}

TEST_F(PowerOff, IsUnprovenIfNothingWentOff) {
  while_off_.reset();
  run(RunVerdict::kInconclusive, kNoHookWitness);
}

TEST_F(PowerOff, IsUnprovenIfOnlyTheAgentWasDown) {
  boots_ = false;
  run(RunVerdict::kInconclusive, kNoHookWitness);
}

TEST_F(PowerOff, DoesNotBlameTheServerAfterAnUnprovenHook) {
  boots_ = false;
  s_.does.later = [this] {
    Site& site = *s_.fleet;
    EXPECT_TRUE(site.kill({"c1"}));
  };
  run(RunVerdict::kInconclusive, kNoHookWitness);
}

TEST_F(PowerOff, IsUnprovenIfTheMachineWentOffOnlyWithTheUndo) {
  while_off_.reset();
  s_.does.later_by = 7900ms;
  s_.does.later = [this] { s_.does.lost[kNode] = Agent::kSilent; };
  run(RunVerdict::kInconclusive, kNoHookWitness);
}

TEST_F(PowerOff, IsInvalidIfTheMachineIsBackBeforeTheUndo) {
  s_.does.later_by = 5s;
  s_.does.later = [this] { switch_on(); };
  run(RunVerdict::kInvalid, kTargetStillAnswers);
}

TEST_F(PowerOff, ExcusesNoOtherAgent) {
  boot_time_ = 1h;
  s_.does.later = [this] { s_.does.agent = Agent::kDead; };
  run(RunVerdict::kInvalid, kAgentLost);
}

TEST_F(PowerOff, ExcusesNoAgentThatEnforcesAFault) {
  boot_time_ = 1h;
  s_.fault += "[[phase.fault]]\nkind = 'partition'\nbetween = ['zone:c', '!zone:c']";
  run(RunVerdict::kInvalid, kAgentLost);
}

// The parameter is when the run must stop, in ms: while it waits for the machine that went off, or later.
class EmergencyStop : public PowerOff, public testing::WithParamInterface<int> {
 protected:
  void expect_undo_in_time(FindingCode code) {
    const std::chrono::milliseconds at(GetParam());
    s_.does.later_by = at;
    boot_time_ = 1h;
    ASSERT_NO_FATAL_FAILURE(run(RunVerdict::kAborted, code));
    EXPECT_LE(undone_after_, at + 2s);
    EXPECT_LE(s_.healed_after(), at + 2s);
  }
};

TEST_P(EmergencyStop, ByHaltWaitsForNoDeadAgent) {
  s_.does.later = [this] {
    s_.does.agent = Agent::kSilent;
    s_.does.edit_all_health = [](auto& all) { all[0].error = Error{ErrorCode::kCancelled, "halted"}; };
  };
  expect_undo_in_time(kStopped);
}

TEST_P(EmergencyStop, ByAbortIfWaitsForNoDeadAgent) {
  s_.settings = "[limits]\nabort_if = 'min(shop.ok{zone=a}) < 1'";
  s_.does.later = [this] { s_.does.service_is_down = true; };
  expect_undo_in_time(kAbortLimit);
}
INSTANTIATE_TEST_SUITE_P(After, EmergencyStop, testing::Values(300, 900, 1500, 2100, 5000));

TEST(WholeRun, AnOutageCountsOnlyIfItsInvariantIsExpected) {
  for (const auto& [expected, verdict] : {std::pair{"process-crashed", RunVerdict::kPassed},
                                          {"needless-election", RunVerdict::kFailed},
                                          {"lock-broken", RunVerdict::kInconclusive}}) {
    Scenario s;
    s.expects += fmt::format("\n[[expect]]\ninvariant = '{}'", expected);
    s.does.later = [&s] { s.does.leader = 2; };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, verdict) << expected << ": " << s.outcome.reason;
  }
}

TEST(WholeRun, AMissedDeadlineFailsOnlyIfItsTimeoutIsKnown) {
  for (const bool is_set : {false, true}) {
    Scenario s;
    s.expects = "eventually = 'max(shop.ok) == 0'\nwithin = 'election_timeout'";
    s.edit_cluster = [&](Cluster& cluster) {
      if (is_set) cluster.systems[0].options["election_timeout_ms"] = "1000";
    };
    ASSERT_NO_FATAL_FAILURE(s.run());
    EXPECT_EQ(s.outcome.verdict, is_set ? RunVerdict::kFailed : RunVerdict::kInconclusive) << s.outcome.reason;
  }
}

TEST(WholeRun, FailsIfTheServiceDoes) {
  Scenario s;
  s.does.later = [&s] { s.does.service_is_down = true; };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kFailed) << s.outcome.reason;
  EXPECT_THAT(s.findings, IsEmpty());
}

TEST(WholeRun, IsInconclusiveIfNoPacketMatchesTheFaultEvenIfTheServiceFails) {
  Scenario s;
  s.fault += "protocol = 'tcp'\nside_ports = ['2380', '']";
  s.does.later = [&s] { s.does.service_is_down = true; };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kInconclusive) << s.outcome.reason;
  EXPECT_THAT(s.findings, Contains(kFaultNotHit));
}

TEST(WholeRun, IsInconclusiveIfObservationsAreLost) {
  Scenario s;
  s.does.dropped_observations = 1;
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kInconclusive) << s.outcome.reason;
  EXPECT_THAT(s.findings, testing::ElementsAre(kObservationsLost));
}

// Returns statements that each remove one thing: a table's rows, a series, its last change, or a key of the plan.
std::vector<std::string> all_damages(SQLite::Database& database) {
  SQLite::Statement select(database, R"sql(
      SELECT 'DELETE FROM ' || name FROM sqlite_schema
        WHERE type = 'table' AND name NOT IN ('runs', 'verdicts', 'sqlite_sequence')
      UNION SELECT 'DELETE FROM series WHERE id = ' || id FROM series
      UNION SELECT printf('DELETE FROM segments WHERE series = %d AND from_ns = %d', series, max(from_ns))
        FROM segments GROUP BY series HAVING count(*) > 1
      UNION SELECT printf('UPDATE runs SET plan_json = json_remove(plan_json, %Q)', fullkey)
        FROM runs, json_tree(plan_json) WHERE typeof(key) = 'text'
      UNION SELECT 'UPDATE segments SET value = NULL WHERE series = ' || series FROM segments WHERE value IS NOT NULL
      UNION SELECT 'UPDATE phases SET until_mono_ns = NULL'
      UNION SELECT 'UPDATE runs SET fault_mono_ns = NULL WHERE end_cause IS NULL'
      UNION SELECT 'UPDATE runs SET inventory = NULL'
      UNION SELECT 'UPDATE runs SET plan_json = substr(plan_json, 1, 100)')sql");
  std::vector<std::string> statements;
  while (select.executeStep()) statements.push_back(select.getColumn(0).getString());
  return statements;
}

Judgement judged_again(const Scenario& s) {
  const Experiment experiment = parse_experiment(s.record.experiment_text, "experiment.toml").value();
  return judge_recorded(s.store, s.record.id, experiment, {}).value();
}

TEST(DamagedRun, NeverPassesAndKeepsItsFailure) {
  const std::pair<RunVerdict, void (*)(Scenario&)> cases[] = {
      {RunVerdict::kPassed, [](Scenario& s) { s.fault = kPauseB; }},
      {RunVerdict::kFailed, [](Scenario& s) { crash_all_servers(s); }},
      {RunVerdict::kFailed, [](Scenario& s) { s.expects = "always = 'min(net.reachable{from_zone=a}) == 1'"; }},
      {RunVerdict::kInconclusive, [](Scenario& s) { s.does.dropped_observations = 1; }},
      {RunVerdict::kInconclusive, [](Scenario& s) { s.fault += "protocol = 'tcp'\nside_ports = ['2380', '']"; }},
      {RunVerdict::kInvalid, [](Scenario& s) { s.does.etcd_has_relay = true; }},
      {RunVerdict::kAborted, [](Scenario& s) { s.does.later = [&s] { s.stop.request_stop(); }; }}};
  for (const auto& [verdict, prepare] : cases) {
    Scenario s;
    prepare(s);
    ASSERT_NO_FATAL_FAILURE(s.run());
    ASSERT_EQ(s.outcome.verdict, verdict) << s.outcome.reason;
    EXPECT_EQ(judged_again(s).verdict, verdict);
    EXPECT_EQ(judged_again(s).reason, s.outcome.reason);
    EXPECT_EQ(judged_again(s).damage, "");
    const std::vector<std::string> damages = all_damages(s.store.database());
    EXPECT_GT(damages.size(), 100U);
    for (const std::string& damage : damages) {
      const SQLite::Transaction rolled_back(s.store.database());
      if (s.store.database().exec(damage) == 0) continue;  // an empty table
      const Judgement judgement = judged_again(s);
      ASSERT_NE(judgement.damage, "") << damage;
      ASSERT_EQ(judgement.verdict, verdict == RunVerdict::kPassed ? RunVerdict::kInconclusive : verdict) << damage;
    }
  }
}

TEST(DamagedRun, IsReportedAsItWasJudged) {
  Scenario s;
  crash_all_servers(s);
  ASSERT_NO_FATAL_FAILURE(s.run());
  s.store.database().exec("DELETE FROM series; DELETE FROM evidence");
  const RunResult result = load_for_inquiry(s.store, s.record.id).value().result;
  EXPECT_NE(result.invariants.find(Invariant::kProcessCrashed), nullptr);
  EXPECT_EQ(result.proofs.at(0).status, ProofStatus::kProven);
}

// The inventory cannot notice a renamed key or value.
TEST(DamagedRun, WithAnUnknownWordInItsPlanStaysFailed) {
  Scenario s;
  crash_all_servers(s);
  ASSERT_NO_FATAL_FAILURE(s.run());
  for (const char* word : {"exits_by_design", "systems", "faults", "sides", "linearizable", "complete"}) {
    const SQLite::Transaction rolled_back(s.store.database());
    s.store.database().exec(fmt::format("UPDATE runs SET plan_json = replace(plan_json, '{}', 'other')", word));
    EXPECT_EQ(judged_again(s).verdict, RunVerdict::kFailed) << word;
    EXPECT_NE(judged_again(s).damage, "") << word;
  }
}

TEST(WholeRun, AnAbortedPhaseEndsWithTheFirstHealAndNotTheLast) {
  Scenario s;
  s.does.later = [&s] {
    s.stop.request_stop();
    s.does.fails["heal"] = ErrorCode::kTimeout;
    s.does.later_by += 1s;
    s.does.later = [&s] { s.does.fails.clear(); };
  };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_GT(s.healed_after(Misbehaviour::kVictim), s.healed_after() + 1s);
  EXPECT_EQ(s.store.phases(s.outcome.id).value().at(1).until_mono_ns, to_ns(*s.fleet->fault_at() + s.healed_after()));
}

TEST(WholeRun, CanBeStoppedDuringTheRecovery) {
  Scenario s;
  s.does.later_by = 10s;
  s.does.later = [&s] { s.stop.request_stop(); };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kAborted);
  EXPECT_EQ(s.record.end_cause, kStopped);
}

TEST(WholeRun, SaysInWordsWhyTheClusterIsNotSteady) {
  Scenario s;
  s.settings = "[steady]\nholds = ['min(coordinator.serves) == 1']\ntimeout = '5s'";
  s.does.edit_answer = [](std::size_t node, zonequake::Observation& answer) {
    if (node != Misbehaviour::kVictim || answer.query() != "etcd/health") return;
    answer.set_status(500);
    answer.set_body(R"({"message":"Boxed Error"})");
  };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_EQ(s.record.end_cause, kNotSteady);
  EXPECT_THAT(
      s.outcome.reason,
      testing::HasSubstr(R"(the coordinator on b1 does not serve (b1: HTTP status 500: {"message":"Boxed Error"}))"));
}

TEST(WholeRun, InjectsItsFaultOnlyIfThePremiseIsTrue) {
  const auto with_premise = [](Scenario& s, const std::string& condition) {
    s.settings =
        "[steady]\nholds = ['min(shop.ok) == 1']\ntimeout = '10m'\n[premise]\n'zone b leads' = '" + condition + "'";
    s.run();
  };
  Scenario holds, is_false, is_unknown;
  holds.does.leader = Misbehaviour::kVictim;
  ASSERT_NO_FATAL_FAILURE(with_premise(holds, "max(coordinator.leads{zone=b}) == 1"));
  EXPECT_EQ(holds.outcome.verdict, RunVerdict::kPassed) << holds.outcome.reason;

  ASSERT_NO_FATAL_FAILURE(with_premise(is_false, "max(coordinator.leads{zone=b}) == 1"));
  EXPECT_TRUE(is_false.outcome.unfit);
  EXPECT_THAT(is_false.outcome.reason, testing::HasSubstr("assumes that zone b leads"));
  EXPECT_FALSE(is_false.record.fault_mono_ns);

  ASSERT_NO_FATAL_FAILURE(with_premise(is_unknown, "max(member.voters{zone=b}) == 1"));
  EXPECT_EQ(is_unknown.record.end_cause, kNotSteady) << "missing data must not skip an experiment";
  EXPECT_FALSE(is_unknown.record.fault_mono_ns);
}

TEST(WholeRun, ReportsWhatKeptItsFaultsFromStarting) {
  Scenario guarded;
  guarded.add_guard();
  guarded.does.service_is_down = true;
  ASSERT_NO_FATAL_FAILURE(guarded.run());
  EXPECT_EQ(guarded.record.end_cause, kNotSteady);
  EXPECT_EQ(guarded.outcome.guard, "shop");

  Scenario late;
  late.options.may_impair = [](Nanos) -> Status { return fail(ErrorCode::kRefused, "too late"); };
  ASSERT_NO_FATAL_FAILURE(late.run());
  EXPECT_GE(late.outcome.not_allowed, 11s) << "the baseline and the fault";
  EXPECT_FALSE(late.fleet->fault_at());
}

// The node's faults follow the offset that was known when the fault's start was chosen.
TEST(Watch, AClockThatHasMovedSinceTWidensTheUncertaintyOfTheRun) {
  Scenario s;
  s.does.later = [&s] { s.does.clock_moved = -700ms; };
  ASSERT_NO_FATAL_FAILURE(s.run());
  EXPECT_GE(s.record.uncertainty_ns, Nanos{700ms}.count());
}

// Runs the scenario with a receiver that first runs `script` in the scenario's directory. Returns its messages.
std::vector<nlohmann::json> notices_of(Scenario& s, const std::string& script = "true") {
  const std::string log = s.directory.emplace().file("log");
  s.options.notices.emplace_back().command = {"sh", "-c", "cd \"$0\"; " + script + "; (cat; echo) >>log",
                                              s.directory->file(".")};
  s.run();
  const std::string text = read_file(log).value_or("");
  std::vector<nlohmann::json> messages;
  for (const std::string_view line : lines_of(text)) messages.push_back(parse_json(line));
  return messages;
}

TEST(RunNotices, FollowEachFault) {
  Scenario s;
  s.lasts = "30s";
  s.fault = fmt::format("{}[[phase.fault]]\n{}\nafter = '5s'\nlasts = '6s'", kCutB, kPauseB);
  const auto got = notices_of(s);
  ASSERT_EQ(got.size(), 4U) << s.outcome.reason;
  EXPECT_EQ(got[0]["headline"], "Fault started: partition on b1 in zone b of cluster simulated");
  EXPECT_EQ(got[1]["headline"], "Fault started: pause on b1 in zone b of cluster simulated");
  EXPECT_EQ(got[2]["lines"][1], "It lasted 6s.");
  EXPECT_EQ(got[3]["lines"][1], "It lasted 30s.");
  EXPECT_EQ(got[3]["details"]["healed"], true);
}

TEST(RunNotices, AReceiverThatHangsDoesNotDelayTheHeal) {
  Scenario s;
  s.does.later = [&] { s.stop.request_stop(); };
  s.phases.on_recovery = [&] { std::ofstream(s.directory->file("healed")).put('\n'); };
  // A run that waited for this receiver would lose the first message to the timeout.
  const auto got = notices_of(s, "until [ -e healed ]; do sleep 0.05; done");
  EXPECT_LE(s.healed_after(), 3100ms);
  ASSERT_EQ(got.size(), 2U);
  EXPECT_EQ(got[0]["event"], "fault-started");
  EXPECT_EQ(got[1]["headline"], "Fault ended early: partition on b1 in zone b of cluster simulated");
}

TEST(RunNotices, DoNotClaimAHealThatFailed) {
  Scenario network, process;
  network.does.fails["heal"] = ErrorCode::kKernel;
  process.fault = kPauseB;
  process.does.edit_step = [](auto& step) { step.set_error("no such unit"); };
  for (Scenario* const s : {&network, &process}) {
    const auto got = notices_of(*s);
    ASSERT_GE(got.size(), 2U);
    EXPECT_EQ(got.back()["details"]["healed"], false);
  }
}

TEST(RunNotices, AreNotSentWithoutAFault) {
  Scenario s;
  s.does.fails["load"] = ErrorCode::kKernel;
  EXPECT_THAT(notices_of(s), IsEmpty());
}

TEST(RunNotices, ThatFailAreANote) {
  Scenario s;
  NoticeSpec& results_only = s.options.notices.emplace_back();
  results_only.command = {"false"};
  results_only.faults = false;
  notices_of(s, "exit 1");
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed);
  EXPECT_THAT(s.findings, testing::ElementsAre(kNoticeFailed));
}

TEST(EarlyObservations, DoNotMoveASeriesIntoTheFuture) {
  Scenario s;
  s.does.clocks_unknown_for = 1500ms;
  s.run();
  EXPECT_EQ(s.outcome.verdict, RunVerdict::kPassed) << s.outcome.reason;
}

// Blocks in the answer "block" until the test releases it, and then changes its query.
class BlockingAdapter final : public SystemAdapter {
 public:
  BlockingAdapter(const Cluster& cluster, const SystemSpec& system)
      : SystemAdapter(system.name, system_nodes(cluster, system)) {
    add_query(nodes_[0], "blocks", 1s, 1s, &BlockingAdapter::take).mutable_tcp();
  }
  std::map<std::string, Bound> bounds() const override { return {}; }
  bool ready() const override { return true; }
  std::optional<NodeId> leader() const override { return 0; }

  std::latch entered{1}, released{1};

 private:
  std::vector<Sample> take(const Answer& answer, const SystemNode& place) {
    if (answer.observation.body() != "block") return {};
    entered.count_down();
    released.wait();
    change_query(place.id, "blocks").mutable_tcp()->set_port(7);
    return {};
  }
};

// This test hangs if an agent's stream, a monitor or the heal waits for the adapter.
TEST(BlockedAdapter, DelaysNeitherTheMonitorsNorTheHeal) {
  Scenario s;
  s.add_guard();
  const Cluster cluster = parse_cluster(kThreeNodes, "cluster.toml").value();
  const Experiment experiment =
      parse_experiment(fmt::format(kExperimentForm, "limits.max_churn = '10%'", "60s", kCutB, kBIsCut),
                       "experiment.toml")
          .value();
  auto owned = std::make_unique<BlockingAdapter>(cluster, cluster.systems[0]);
  BlockingAdapter& adapter = *owned;
  const auto hub = SignalHub::make(cluster, experiment, "run", {}, 0, [&](const auto&...) {
                     return std::unique_ptr<Adapter>(std::move(owned));
                   }).value();
  s.does.later = [&] {
    zonequake::ObservationBatch batch;
    batch.add_observations()->set_query("etcd/blocks");
    batch.mutable_observations(0)->set_body("block");
    std::thread([&] { hub->on_batch(0, batch, {}); }).join();
    adapter.entered.wait();
  };
  s.fleet = std::make_unique<SimulatedFleet>(cluster, s.clock, s.does);
  Site site;
  Recorder recorder;
  RunLog log(s.clock, recorder, s.phases, cluster);
  RunRecords records(recorder, {});
  const std::stop_token stop;
  const RunContext run{
      {s.clock, *s.fleet, site}, experiment, cluster, s.options, stop, s.phases, recorder, *hub, log, records};
  Watch watch(run);
  Preparation preparation = prepare(run, read_live(run, watch).value()).value();
  FaultInForce fault = schedule_fault(run, preparation, measure_baseline(run, watch, preparation).value());

  // The guard's signal becomes unknown, which ends the fault.
  EXPECT_FALSE(sustain_fault(run, watch, preparation, fault));
  EXPECT_THAT(log.take_end_causes().codes(), Contains(kAbortLimit));
  const HealResult healed = heal(run, watch, preparation.plan, &fault, /*completed=*/false);
  EXPECT_TRUE(healed.everywhere);
  EXPECT_LT(s.healed_after(), 10s);
  prove_healed(run, watch, preparation.plan, healed);

  adapter.released.count_down();
  hub->catch_up();
  watch.pause(s.clock.now() + 1ms);
  EXPECT_EQ(s.fleet->nodes()[0].queries.queries(0).tcp().port(), 7U);
}

// The user stops the run during its fault. Each of three clients has 100 writes, and removes `speed_` in each report.
class WritesOfStoppedRun : public testing::Test {
 protected:
  ~WritesOfStoppedRun() override { repeated_stop() = {}; }

  // Returns the texts about the writes that stay.
  std::string run(const std::string& keys = "store = 'redis://10.66.1.1'") {
    s_.cluster_text += "[[service]]\nname = 'web'\n" + keys;
    s_.expects = kBIsCut;
    s_.lasts = "recover_max + 30s";
    s_.does.later = [this] { s_.stop.request_stop(); };
    s_.does.edit_answer = [this](std::size_t node, zonequake::Observation& seen) { report(node, seen); };
    s_.run();
    EXPECT_EQ(s_.outcome.verdict, RunVerdict::kAborted);
    EXPECT_LT(s_.healed_after(), 4s);
    std::string texts;
    const Findings findings = findings_in(s_.store.events(s_.outcome.id).value());
    for (const RunFinding& finding : findings.all()) texts += finding.code == kKeysLeft ? finding.text : "";
    return texts;
  }
  void report(std::size_t node, zonequake::Observation& seen) {
    if (!seen.has_service()) return;
    const auto& queries = s_.fleet->nodes()[node].queries.queries();
    const auto& service = std::ranges::find(queries, seen.query(), &zonequake::Query::id)->service();
    auto& state = *seen.mutable_service()->mutable_read_back();
    if (service.reads_back() && service.journey().settle_ms() == 0) {
      EXPECT_TRUE(s_.fleet->nodes()[node].healed_at) << "healing comes first";
      left_[node] -= std::min(left_[node], speed_);
      state.set_pending(left_[node]);
      if (speed_ == 0) state.set_problem("connection refused");
      if (left_[node] <= stops_again_at_) repeated_stop().request_stop();
    }
    state.set_is_proven(true);
    state.set_not_removed(left_[node]);
  }
  [[nodiscard]] Nanos time_since_heal() const { return s_.clock.now() - s_.fleet->nodes()[0].healed_at.value(); }

  Scenario s_;
  std::vector<std::uint32_t> left_{100, 100, 100};
  std::uint32_t speed_ = 1;
  std::optional<std::uint32_t> stops_again_at_;
};

TEST_F(WritesOfStoppedRun, AreRemovedHoweverLongThatTakes) {
  EXPECT_EQ(run(), "");
  EXPECT_THAT(left_, testing::Each(0U));
}

TEST_F(WritesOfStoppedRun, AreCountedIfTheyCannotBeReached) {
  speed_ = 0;
  EXPECT_THAT(run(), testing::ContainsRegex("300 test writes.*connection refused.*/zonequake/service/writes/"));
  EXPECT_LT(time_since_heal(), 15s);
}

TEST_F(WritesOfStoppedRun, AreCountedAtOnceAfterASecondStop) {
  stops_again_at_ = 98;
  EXPECT_THAT(run(), testing::ContainsRegex("2[0-9][0-9] test writes.*stopped their removal"));
  EXPECT_LT(time_since_heal(), 4s);
}

TEST_F(WritesOfStoppedRun, AreCountedIfNothingRemovesThem) {
  speed_ = 0;
  EXPECT_THAT(
      run("step = [{ http = 'http://10.66.1.1/{unique}', read_back = { http = 'http://10.66.1.1/{unique}' } }]"),
      testing::ContainsRegex("300 test writes.*no `remove`.*begin with 'zonequake'"));
  EXPECT_LT(time_since_heal(), 4s);
}

TEST_F(WritesOfStoppedRun, AreEstimatedIfNothingReadsThem) {
  EXPECT_THAT(run("http = 'http://10.66.1.1/'\nmethod = 'POST'"),
              testing::ContainsRegex("[0-9]+ requests of web may have made test writes.*time of this run"));
}

TEST_F(WritesOfStoppedRun, GoWithTheirTestbed) {
  s_.options.is_data_discarded = true;
  EXPECT_EQ(run(), "");
  EXPECT_THAT(left_, testing::Each(100U));
}

// b1 is a store that is away for 4 s.
class WholeFailover : public testing::Test, FailoverMeans {
 protected:
  WholeFailover() {
    s_.platform.means = this;
    s_.add_service("from = 'zone:a'");
    s_.lasts = "4s";
    s_.fault = "kind = 'failover'\nnodes = 'node:b1'\nconnections = 'silent'";
    s_.edit_experiment = [](std::string& text) { replace_all(text, "\"6s\"", "\"15s\""); };
    s_.does.request_status = [this](std::size_t, bool) { return is_stuck_ ? 503 : 200; };
    s_.does.edit_answer = [this](std::size_t, zonequake::Observation& seen) {
      if (!seen.has_service() || !times_out_) return;
      for (auto& failure : *seen.mutable_service()->mutable_failures())
        failure.set_cause(zonequake::ServiceReport::TIMEOUT);
    };
  }

  RecoveryForecast forecast() {
    s_.run();
    EXPECT_EQ(s_.outcome.verdict, RunVerdict::kFailed);
    return stored_failovers(s_.store, s_.outcome.id).value().at(0).forecasts.at(0);
  }

  Scenario s_;
  Status checked_;
  mutable int tries_until_started_ = 0;
  int reads_ = 0;
  bool recovers_ = false, timer_helps_ = false, times_out_ = false;

 private:
  Result<std::unique_ptr<MessageGate>> open_gate(const Cluster& /*cluster*/, const Node& /*store*/) const override {
    return fail(ErrorCode::kUnavailable, "nothing runs");
  }

  struct Forwarded final : StoreImitation {
    explicit Forwarded(WholeFailover& test) : of(test) {}
    Status lose() override {
      of.is_stuck_ = true;
      return {};
    }
    Status bring_back() override {
      of.is_stuck_ = !of.recovers_;
      return {};
    }
    Status move_name() override { return {}; }
    Status check() override { return of.checked_; }
    void read(FailoverRecord& /*record*/) override { ++of.reads_; }
    Result<std::optional<Nanos>> expire_timers(Nanos horizon) override {
      if (horizon < 15min || std::exchange(has_expired, true)) return std::nullopt;
      of.is_stuck_ = !of.timer_helps_;
      return 15min;
    }
    WholeFailover& of;
    bool has_expired = false;
  };

  Status check(const Cluster& /*cluster*/) const override { return {}; }
  Result<ServerFacts> inspect(const Cluster&, const Node&, const std::set<std::uint16_t>&) const override { return {}; }
  Result<std::unique_ptr<StoreImitation>> imitate(const Cluster&, const Node&, const Failover&) const override {
    if (tries_until_started_-- > 0) return fail(ErrorCode::kNotFound, "it listens on no TCP port");
    return std::make_unique<Forwarded>(*self_);
  }

  WholeFailover* const self_ = this;
  bool is_stuck_ = false;
};

TEST_F(WholeFailover, WaitsForTheStoreToStartAndPassesInSpiteOfItsOutage) {
  recovers_ = true;
  tries_until_started_ = 3;
  s_.run();
  EXPECT_EQ(s_.outcome.verdict, RunVerdict::kPassed) << s_.outcome.reason;
}

TEST_F(WholeFailover, CannotPassIfTheStoreAnswersOtherwiseThanPlanned) {
  recovers_ = true;
  checked_ = fail(ErrorCode::kUnavailable, "its old address still answers");
  s_.run();
  EXPECT_NE(s_.outcome.verdict, RunVerdict::kPassed);
  EXPECT_THAT(s_.findings, Contains(kNotImitated));
}

TEST_F(WholeFailover, KeepsReadingTheReportsOfAnOldPrimary) {
  s_.lasts = "10s";
  s_.fault =
      "kind = 'failover'\nnodes = 'node:b1'\nconnections = 'reset'\nname_moves = true\nlasts = '4s'\n"
      "read_only_for = '1s'";
  s_.run();
  EXPECT_GT(reads_, 20) << s_.outcome.reason;
}

TEST_F(WholeFailover, ForecastsTheTimerThatHelps) {
  timer_helps_ = true;
  const RecoveryForecast found = forecast();
  EXPECT_THAT(found.after, testing::Optional(testing::AllOf(testing::Gt(15min), testing::Lt(16min))));
  EXPECT_FALSE(found.is_minimum);
}

TEST_F(WholeFailover, ForecastsARestartOnlyForAProgramThatAnswers) { EXPECT_FALSE(forecast().after); }

TEST_F(WholeFailover, ForecastsAMinimumWhileRequestsTimeOut) {
  times_out_ = true;
  const RecoveryForecast found = forecast();
  EXPECT_TRUE(found.after && found.is_minimum);
}

}  // namespace
}  // namespace zq::test::whole
