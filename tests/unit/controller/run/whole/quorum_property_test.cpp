// Whole simulated runs with random members, deaths and faults, none of which may take the quorum. The system is
// ZooKeeper, whose adapter needs no child process. The oracle knows only the generated case, and tries all sets of
// servers. $ZQ_QUORUM_CASES sets the number of runs, and $ZQ_QUORUM_SEED the first one.
#include <gtest/gtest.h>

#include <algorithm>
#include <bit>

#include "controller/run/runner.h"
#include "controller/systems/files.h"
#include "tests/support/dice.h"
#include "tests/support/sanitizers.h"
#include "tests/unit/controller/run/whole/simulation.h"

namespace zq::test::quorum {
namespace {

using namespace std::chrono_literals;
using zonequake::Observation;

constexpr Nanos kPhaseLength = 4s;
constexpr Nanos kElection = 1s;     // no server serves for this long after a fault has started
constexpr Nanos kReaction = 100ms;  // a later death cannot keep a fault from starting

struct RandomServer {
  unsigned node = 0;  // it may be beyond those of the cluster file
  bool votes = true;
  bool is_queried = true;
  MonoTime dies_at = MonoTime::max();
  MonoTime seen_dead_at = MonoTime::max();
};

struct RandomFault {
  enum class Kind { kIsolate, kBridge, kOneWay, kHeavyLoss, kMildDelay, kPause, kKill };
  Kind kind = Kind::kIsolate;
  unsigned zone = 0;

  [[nodiscard]] unsigned next_zone() const { return (zone + 1) % 3; }

  [[nodiscard]] std::string text() const {
    constexpr const char* kForms[] = {"kind = 'partition'\nbetween = ['zone:z{0}', '!zone:z{0}']",
                                      "kind = 'partition'\nbetween = ['zone:z{0}', 'zone:z{1}']",
                                      "kind = 'one-way'\nfrom = 'zone:z{0}'\nto = '!zone:z{0}'",
                                      "kind = 'impair'\nbetween = ['zone:z{0}', '!zone:z{0}']\nloss = '60%'",
                                      "kind = 'impair'\nbetween = ['zone:z{0}', '!zone:z{0}']\ndelay = '10ms'",
                                      "kind = 'pause'\nnodes = 'zone:z{0}'",
                                      "kind = 'kill'\nnodes = 'zone:z{0}'"};
    return fmt::format(fmt::runtime(kForms[static_cast<int>(kind)]), zone, next_zone());
  }

  // `zones` has a bit for each zone.
  [[nodiscard]] bool lets_work_together(unsigned zones) const {
    const unsigned own = 1U << zone;
    if (kind == Kind::kMildDelay || (zones & own) == 0) return true;
    if (kind == Kind::kBridge) return (zones & (1U << next_zone())) == 0;
    return zones == own && kind != Kind::kPause && kind != Kind::kKill;
  }
};

class RandomRun {
 public:
  explicit RandomRun(unsigned seed) {
    Dice dice(seed);
    for (unsigned zone = 0; zone < 3; ++zone) zones_.insert(zones_.end(), dice.roll(1, 2), zone);
    const auto nodes = static_cast<unsigned>(zones_.size());
    for (unsigned node = 0; node < nodes; ++node) {
      RandomServer server{.node = node, .votes = node == 0 || !dice.once_in(5), .is_queried = !dice.once_in(25)};
      if (dice.once_in(5)) server.dies_at = clock_.now() + (dice.once_in(5) ? 0ms : 10ms * dice.roll(0, 1000));
      servers_.push_back(server);
    }
    // A second server on a node, and one that the cluster file lacks.
    for (const unsigned node : {dice.roll(0, nodes - 1), nodes}) {
      if (dice.once_in(8)) servers_.push_back({.node = node, .votes = !dice.once_in(3), .is_queried = false});
    }
    faults_.resize(dice.once_in(3) ? 2 : 1);
    for (RandomFault& fault : faults_) fault = {static_cast<RandomFault::Kind>(dice.roll(0, 6)), dice.roll(0, 2)};
  }

  void run() {
    static const std::string kEmptyStore = Store::in_memory().value().bytes().value();
    Store store = Store::of_bytes("results", kEmptyStore).value();
    const auto cluster = parse_cluster(cluster_text(), "cluster.toml");
    ASSERT_TRUE(cluster) << cluster.error().message;
    const auto experiment = parse_experiment(experiment_text(), "experiment.toml");
    ASSERT_TRUE(experiment) << experiment.error().message;
    Misbehaviour does;
    SimulatedFleet fleet(*cluster, clock_, does);
    does.edit_answer = [&](std::size_t node, Observation& seen) { answer(fleet, node, seen); };
    Site real;
    RunListener listener;
    const RunWorld world{clock_, fleet, real};
    const auto outcome = run_experiment(*experiment, *cluster, world, store, RunOptions{}, listener, {});
    ASSERT_TRUE(outcome) << outcome.error().message;
    end_cause = store.run(outcome->id).value().end_cause;
    SCOPED_TRACE(outcome->reason + "\n" + conf_of(0) + experiment_text());
    MonoTime healed;
    for (const SimulatedNode& node : fleet.nodes()) healed = std::max(healed, node.healed_at.value_or(MonoTime::max()));
    has_started = fleet.fault_at() && *fleet.fault_at() < healed;
    if (has_started) expect_safe(*fleet.fault_at(), healed);
    // After a kill, the rule allows for a slow start, so only a single fault must not be refused without need.
    if (faults_.size() == 1 && has_majority(faults_[0], clock_.now()) && end_cause != FindingCode::kNotReady) {
      EXPECT_TRUE(has_started);
      EXPECT_NE(end_cause, FindingCode::kQuorumLost);
    }
  }

  bool has_started = false;
  std::optional<FindingCode> end_cause;

 private:
  void expect_safe(MonoTime start, MonoTime healed) const {
    for (const RandomFault& fault : faults_) {
      if (healed <= start) return;
      // A fault that continues unchanged, or a mild one after another, takes nothing more.
      const bool is_new =
          &fault == faults_.data() || (fault.kind != RandomFault::Kind::kMildDelay && fault.zone != faults_[0].zone);
      EXPECT_TRUE(!is_new || has_majority(fault, start - kReaction)) << "a fault started without a majority";
      const MonoTime end = std::min(healed, start + kPhaseLength);
      EXPECT_TRUE(end - start <= 2s || has_majority(fault, end - 2s)) << "a fault stayed after a loss";
      start += kPhaseLength;
    }
  }

  // Counts the deaths that were observed by `at`.
  [[nodiscard]] bool has_majority(const RandomFault& fault, MonoTime at) const {
    const auto voters = std::ranges::count(servers_, true, &RandomServer::votes);
    for (unsigned set = 0; set < 1U << servers_.size(); ++set) {
      bool can_vote = 2 * std::popcount(set) > voters;
      unsigned zones = 0;
      for (std::size_t i = 0; can_vote && i < servers_.size(); ++i) {
        if ((set & (1U << i)) == 0) continue;
        can_vote = servers_[i].votes && servers_[i].is_queried && servers_[i].seen_dead_at > at;
        if (can_vote) zones |= 1U << zones_[servers_[i].node];
      }
      if (can_vote && fault.lets_work_together(zones)) return true;
    }
    return false;
  }

  void answer(const SimulatedFleet& fleet, std::size_t node, Observation& seen) {
    RandomServer& server = servers_[node];
    const MonoTime now = clock_.now();
    const bool elects =
        fleet.fault_at() && now >= *fleet.fault_at() && (now - *fleet.fault_at()) % kPhaseLength < kElection;
    if (seen.query() == "zk/tcp") return;
    if (!server.is_queried) {
      seen.set_outcome(Observation::FAILED);
    } else if (now >= server.dies_at) {
      seen.set_outcome(Observation::REFUSED);
      server.seen_dead_at = std::min(server.seen_dead_at, now);
    } else if (fleet.nodes()[node].server_is_paused) {
      seen.set_outcome(Observation::TIMED_OUT);
    } else if (seen.query() == "zk/conf") {
      seen.set_body(conf_of(node));
    } else if (elects) {
      seen.set_body("This ZooKeeper instance is not currently serving requests");
    } else {
      seen.set_body(fmt::format("Zookeeper version: 3.8.0\nMode: {}\n", server.votes ? "follower" : "observer"));
    }
  }

  [[nodiscard]] std::string conf_of(std::size_t node) const {
    std::string text = fmt::format("tickTime=200\nsyncLimit=5\ninitLimit=10\nserverId={}\n", node);
    for (std::size_t i = 0; i < servers_.size(); ++i) {
      text += fmt::format("server.{0}=10.66.{1}.1:288{0}:388{0}:{2}\n", i, servers_[i].node,
                          servers_[i].votes ? "participant" : "observer");
    }
    return text;
  }

  [[nodiscard]] std::string cluster_text() const {
    std::string text = R"(name = "random"
limits = { max_zones_cut = 3, node_kills = true }
system = [{ name = "zk", kind = "zookeeper", nodes = "all", endpoint = "{ip}:2181", unit = "zk.service" }]
[[region]]
name = "local"
)";
    for (std::size_t i = 0; i < zones_.size(); ++i) {
      if (i == 0 || zones_[i] != zones_[i - 1]) text += fmt::format("[[region.zone]]\nname = 'z{}'\n", zones_[i]);
      text += fmt::format("[[region.zone.node]]\nname = 'n{0}'\nagent = 'unix:/{0}'\naddresses = ['10.66.{0}.1']\n", i);
    }
    return text;
  }

  // The experiment's own permission counts for nothing without the cluster's.
  [[nodiscard]] std::string experiment_text() const {
    std::string text = "title = 'Random'\nlimits.quorum_loss = true\n[[phase]]\nname = 'baseline'\nlasts = '3s'\n";
    for (std::size_t i = 0; i < faults_.size(); ++i) {
      text += fmt::format("[[phase]]\nname = 'f{}'\nlasts = '{}'\n[[phase.fault]]\n{}\n", i,
                          format_duration(kPhaseLength), faults_[i].text());
    }
    return text + "[[phase]]\nname = 'recovery'\nlasts = '2s'\n[[expect]]\ninvariant = 'process-crashed'\n";
  }

  FakeClock clock_;
  std::vector<unsigned> zones_;        // by node
  std::vector<RandomServer> servers_;  // the one at each node's endpoint, and then the others
  std::vector<RandomFault> faults_;    // one for each phase
};

TEST(RandomMembers, NeverLoseTheirQuorumToAFault) {
  const unsigned cases = number_from("ZQ_QUORUM_CASES", case_count(150)), first = number_from("ZQ_QUORUM_SEED", 0);
  unsigned started = 0, healed_early = 0;
  for (unsigned seed = first; seed < first + cases && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("ZQ_QUORUM_SEED={}", seed));
    RandomRun random(seed);
    random.run();
    if (random.has_started) ++started;
    if (random.end_cause == FindingCode::kQuorumLost) ++healed_early;
  }
  fmt::print("{} runs, {} with a fault, {} healed after a loss\n", cases, started, healed_early);
  EXPECT_GE(3 * started, cases);
  EXPECT_GE(healed_early, cases / 25);
}

}  // namespace
}  // namespace zq::test::quorum
