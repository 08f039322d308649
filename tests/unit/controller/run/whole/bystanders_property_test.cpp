// Simulated series in which each zone is lost in turn, beside random workloads that need a random time to recover. The
// oracle knows only the generated case and when the faults were. $ZQ_BYSTANDER_CASES sets the number of series.
#include <gmock/gmock.h>

#include "controller/run/context.h"
#include "controller/run/live_reading.h"
#include "controller/systems/files.h"
#include "tests/support/dice.h"
#include "tests/unit/controller/run/whole/simulation.h"

namespace zq::test::bystanders {
namespace {

using namespace std::chrono_literals;

constexpr unsigned kZones = 3;
constexpr const char* kCluster = R"(name = "shared"
[[region]]
name = "local"
zone = [{ name = "z0", node = [{ name = "n0", addresses = ["10.66.1.1"], agent = "unix:/0" }] },
        { name = "z1", node = [{ name = "n1", addresses = ["10.66.2.1"], agent = "unix:/1" }] },
        { name = "z2", node = [{ name = "n2", addresses = ["10.66.3.1"], agent = "unix:/2" }] }]
)";
constexpr const char* kStep = R"toml(title = "A zone is lost"
[[phase]]
name = "baseline"
lasts = "3s"
[[phase]]
name = "fault"
lasts = "4s"
fault = [{{ kind = "partition", between = ["zone:z{0}", "!zone:z{0}"] }}]
[[phase]]
name = "recovery"
lasts = "4s"
[[expect]]
id = "healed"
title = "all nodes were reachable again"
during = "recovery"
eventually = "min(net.reachable) == 1"
within = "3s"
)toml";

struct Neighbour {
  bool is_quorum = false;
  std::vector<unsigned> zones = {};  // of its instances
  Nanos recovers_in{};
};

// The platform of the series, and its oracle.
class RandomSeries final : public Platform {
 public:
  explicit RandomSeries(unsigned seed) {
    Dice dice(seed);
    neighbours_.resize(dice.roll(1, 3));
    for (Neighbour& neighbour : neighbours_) {
      neighbour.is_quorum = dice.once_in(2);
      const unsigned first = dice.roll(0, kZones - 1);
      const unsigned count = neighbour.is_quorum ? 1 + 2 * dice.roll(1, 2) : dice.roll(1, 3);
      for (unsigned i = 0; i < count; ++i) neighbour.zones.push_back((dice.once_in(12) ? first : first + i) % kZones);
      neighbour.recovers_in = dice.once_in(15) ? 1h : 1s * dice.roll(0, 60);
    }
  }

  [[nodiscard]] bool has(const Cluster&) const override { return true; }

  Status read_placement(const RunContext&, LiveReading& reading) const override {
    PodPlacement& placement = reading.pods.placement.emplace();
    for (NodeId node = 0; node < kZones; ++node)
      placement.hosts.push_back({.name = fmt::format("n{}", node), .node = node});
    for (const Neighbour& neighbour : neighbours_) {
      const std::string name = fmt::format("team/{}", placement.workloads.size());
      placement.workloads[name] = {neighbour.zones.size(), neighbour.is_quorum};
      for (const unsigned zone : neighbour.zones) {
        placement.hosts[zone].pods.push_back({.name_space = "team",
                                              .name = name,
                                              .workload = name,
                                              .is_ready = is_ready(neighbour, zone, clock_.now())});
      }
    }
    return {};
  }

  // Returns whether all zones were lost. Each run could be that of another command: only the cluster remembers.
  bool run(bool has_permission) {
    Cluster cluster = parse_cluster(kCluster, "cluster.toml").value();
    cluster.limits.bystanders = has_permission;
    for (unsigned zone = 0; zone < kZones; ++zone) {
      static const std::string kEmptyStore = Store::in_memory().value().bytes().value();
      Store store = Store::of_bytes("results", kEmptyStore).value();
      const Experiment step = parse_experiment(fmt::format(kStep, zone), "step.toml").value();
      Misbehaviour does;
      SimulatedFleet fleet(cluster, clock_, does);
      Site real;
      RunListener listener;
      reason = run_experiment(step, cluster, {clock_, fleet, real, {this}}, store, {}, listener, {}).value().reason;
      if (!fleet.fault_at()) return false;
      harmed |=
          std::ranges::any_of(neighbours_, [&](const Neighbour& of) { return goes_down(of, zone, *fleet.fault_at()); });
      healed_[zone] = fleet.nodes()[zone].healed_at.value();
    }
    return true;
  }

  bool harmed = false;
  std::string reason;  // of the last run

 private:
  [[nodiscard]] bool is_ready(const Neighbour& neighbour, unsigned zone, MonoTime at) const {
    return !healed_.contains(zone) || at >= healed_.at(zone) + neighbour.recovers_in;
  }

  [[nodiscard]] bool goes_down(const Neighbour& neighbour, unsigned lost, MonoTime at) const {
    const auto count = [&](unsigned except) {
      return std::ranges::count_if(neighbour.zones,
                                   [&](unsigned zone) { return zone != except && is_ready(neighbour, zone, at); });
    };
    const auto needed = neighbour.is_quorum ? std::ssize(neighbour.zones) / 2 + 1 : 1;
    return neighbour.zones.size() > 1 && count(lost) < count(kZones) && count(lost) < needed;
  }

  FakeClock clock_;
  std::vector<Neighbour> neighbours_;
  std::map<unsigned, MonoTime> healed_;  // by zone
};

TEST(RandomBystanders, NeverLoseTheirMajorityWithoutPermission) {
  const unsigned cases = number_from("ZQ_BYSTANDER_CASES", 40);
  unsigned finished = 0;
  for (unsigned seed = 0; seed < cases; ++seed) {
    RandomSeries series(seed);
    const bool has_finished = series.run(/*has_permission=*/false);
    EXPECT_FALSE(series.harmed) << seed;
    finished += has_finished ? 1 : 0;
    if (has_finished) continue;
    EXPECT_THAT(series.reason, testing::AllOf(testing::HasSubstr("team/"), testing::HasSubstr("bystanders"))) << seed;
    RandomSeries allowed(seed);
    EXPECT_TRUE(allowed.run(/*has_permission=*/true)) << seed << ": " << allowed.reason;
    EXPECT_TRUE(allowed.harmed) << seed << " was refused without need";
  }
  fmt::print("{} of {} series finished\n", finished, cases);
  EXPECT_GE(2 * finished, cases);
}

}  // namespace
}  // namespace zq::test::bystanders
