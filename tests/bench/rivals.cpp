// Compares zonequake with the fault mechanisms of other chaos tools.
// usage: scripts/bench rivals [ADDRESSES]...  (default: 100 10000)
// docs/tested.md explains the method and the results.
#include <cmath>
#include <csignal>

#include "tests/bench/rivals/mechanisms.h"

namespace zq::test {
namespace {

// zonequake's ways, the rivals' mechanisms, and what batching would make of two of them.
enum Way { kUnarmed, kArmed, kScheduled, kIptables, kIpset, kTc, kNftables, kIpsetBatch, kTcBatch, kWays };
using Columns = std::array<Way, 4>;
constexpr Columns kRivals{kIptables, kIpset, kTc, kNftables};
constexpr Columns kBatched{kIptables, kIpsetBatch, kTcBatch, kNftables};

constexpr std::size_t kNodes = 7;
constexpr auto kLongestWait = 15s;

// One round's results, in seconds.
struct Round {
  double inject = 0, spread = 0, heal = 0, packet = 0, external_packet = 0;
};

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

// Nodes on a switch, whose namespace answers for all addresses on the far side of the partition.
class Lab {
 public:
  explicit Lab(std::size_t addresses) : fleet_(kNodes) {
    // Every other address, so that no mechanism can merge them into prefixes.
    for (std::size_t i = 1; i <= addresses; ++i) far_.push_back(fmt::format("10.80.{}.{}", i / 128, i % 128 * 2));
    add_address(fleet_.core(), "br0", "10.66.0.254/24");
    fleet_.core().ip("route add local 10.80.0.0/16 dev lo");
    for (std::size_t i = 0; i < kNodes; ++i) {
      fleet_[i].netns().ip("route add 10.80.0.0/16 via 10.66.0.254");
      const Pinger first(fleet_[i]);
      if (!wait_until([&] { return first.reaches({kSameSide, 0}); }))
        throw std::runtime_error("the namespaces cannot reach each other");
      pingers_.emplace_back(fleet_[i]);
    }
  }

  // Real nodes do not compete for a CPU, so each node with a fault gets a core. The last node never has one.
  static std::size_t faulty_nodes() {
    return std::clamp<std::size_t>(std::thread::hardware_concurrency(), 2, kNodes - 1);
  }

  Round measure(Way way) {
    const std::size_t nodes = faulty_nodes();
    std::vector<std::unique_ptr<Mechanism>> faults;
    for (std::size_t i = 0; i < nodes; ++i) faults.push_back(make(way, i));
    const MonoTime start = mono_now() + (way == kScheduled ? 200ms : 20ms);
    if (way == kScheduled) {
      for (const auto& fault : faults) dynamic_cast<Zonequake&>(*fault).load(start);
    }
    const auto began = act(nodes, false, start, [&](std::size_t i) {
      if (way != kScheduled) faults[i]->inject();
    });
    verify(nodes, false);
    const auto [first, last] = std::ranges::minmax(began, {}, &Change::time);
    Round round{.inject = last.time(),
                // A spread below the time between two requests cannot be observed.
                .spread = std::max(last.time() - first.time(), last.before - last.after),
                .packet = extra_time(kSameSide),
                .external_packet = extra_time(kExternal)};
    const auto ended = act(nodes, true, mono_now() + 20ms, [&](std::size_t i) { faults[i]->heal(); });
    round.heal = std::ranges::max(ended, {}, &Change::time).time();
    verify(nodes, true);
    for (const auto& fault : faults) fault->clean_up();
    // Two equal paths differ by more than the cheaper mechanisms cost.
    round.packet -= extra_time(kSameSide);
    round.external_packet -= extra_time(kExternal);
    return round;
  }

  // Returns when traffic flowed again: for the four rivals' mechanisms, and then for a killed agent, a stopped agent
  // and a lost controller. The lab is unusable afterwards.
  std::vector<Change> kill_tools() {
    std::vector<std::unique_ptr<Mechanism>> faults;
    for (const Way way : kBatched) faults.push_back(make(way, faults.size()));
    while (faults.size() < kNodes) faults.push_back(make(kUnarmed, faults.size()));
    for (const auto& fault : faults) fault->inject();
    std::this_thread::sleep_for(3s);  // so that verify() shows that the leases are being renewed
    verify(kNodes, false);
    return act(kNodes, true, mono_now() + 20ms, [&](std::size_t i) {
      if (i == kBatched.size()) return fleet_[i].process().signal(SIGKILL);
      if (i == kBatched.size() + 1) return fleet_[i].process().signal(SIGSTOP);
      faults[i]->abandon();
    });
  }

 private:
  std::unique_ptr<Mechanism> make(Way way, std::size_t index) {
    Node& node = fleet_[index];
    if (way == kIptables) return std::make_unique<Iptables>(node, far_);
    if (way == kIpset || way == kIpsetBatch) return std::make_unique<Ipset>(node, far_, way == kIpsetBatch);
    if (way == kTc || way == kTcBatch) return std::make_unique<TcFilters>(node, far_, way == kTcBatch);
    if (way == kNftables) return std::make_unique<Nftables>(node, far_);
    auto ours = std::make_unique<Zonequake>(node, far_);
    if (way != kUnarmed) ours->arm();
    return ours;
  }

  // Calls `action` for each node in parallel at `start`. Returns when the paths to the last address became as wanted.
  std::vector<Change> act(std::size_t nodes, bool open, MonoTime start,
                          const std::function<void(std::size_t)>& action) {
    std::promise<std::vector<Change>> seen;
    auto changes = seen.get_future();
    std::jthread watcher([&](const std::stop_token& stop) {
      seen.set_value(watch_paths(std::span(pingers_).first(nodes), {far_.back(), 0}, open, start, stop));
    });
    std::vector<std::future<void>> actions;
    for (std::size_t i = 0; i < nodes; ++i) {
      actions.push_back(std::async(std::launch::async, [&, i] {
        std::this_thread::sleep_until(start);
        action(i);
      }));
    }
    for (auto& pending : actions) pending.get();
    changes.wait_for(kLongestWait);
    watcher.request_stop();
    throw_if_interrupted();
    return changes.get();
  }

  // Throws unless every far address is as wanted on each node, and the node's own side answers.
  void verify(std::size_t nodes, bool open) const {
    for (const Pinger& pinger : std::span(pingers_).first(nodes)) {
      if (!pinger.reaches({kSameSide, 0})) throw std::runtime_error("an unaffected packet was lost");
      for (const std::string& address : far_) {
        if (pinger.reaches({address, 0}) == open) continue;
        throw std::runtime_error(fmt::format("the {} had no effect on {}", open ? "heal" : "fault", address));
      }
    }
  }

  // Returns how much longer a packet takes on the first node than on the last. They take turns, so that other load on
  // the machine affects both alike.
  [[nodiscard]] double extra_time(const char* address) const {
    const SocketAddress to(address, 0);
    std::vector<double> differences;
    const MonoTime end = mono_now() + 40ms;
    do {
      differences.push_back(pingers_.front().time_packets(to) - pingers_.back().time_packets(to));
    } while (mono_now() < end);
    return median(differences);
  }

  Fleet fleet_;
  Addresses far_;
  std::vector<Pinger> pingers_;
};

std::string rounded(double value) { return value < 10 ? fmt::format("{:.2g}", value) : fmt::format("{:.0f}", value); }

std::string as_time(double seconds) {
  if (std::isinf(seconds)) return "stays";
  if (seconds < 1e-5) return rounded(seconds * 1e9) + " ns";
  return seconds < 1 ? rounded(seconds * 1e3) + " ms" : rounded(seconds) + " s";
}

void print_row(std::string_view name, double ours, const std::vector<double>& others) {
  fmt::print("  {:<26}{:>10}", name, as_time(ours));
  for (const double other : others)
    fmt::print("{:>10}", std::isinf(other) ? as_time(other) : rounded(other / ours) + "x");
  fmt::print("\n");
  std::fflush(stdout);
}

void show_progress(std::string_view text) {
  if (::isatty(STDERR_FILENO) != 0) fmt::print(stderr, "{:<40}\r", text);
}

void compare(Lab& lab) {
  constexpr int kRounds = 7;
  std::array<std::vector<Round>, kWays> rounds;
  std::array<Nanos, kWays> spent{};
  for (int round = 1; round <= kRounds; ++round) {
    for (std::size_t way = 0; way < kWays; ++way) {
      if (spent[way] > 12s) continue;
      show_progress(fmt::format("  round {} of {}, step {} of {}", round, kRounds, way + 1, rounds.size()));
      const MonoTime start = mono_now();
      rounds[way].push_back(lab.measure(static_cast<Way>(way)));
      spent[way] += mono_now() - start;
    }
  }
  show_progress("");
  const auto row = [&](const char* name, double Round::* field, Way ours, const Columns& columns) {
    const auto result = [&](Way way) {
      std::vector<double> values;
      for (const Round& round : rounds[way]) values.push_back(round.*field);
      return median(values);
    };
    std::vector<double> others;
    for (const Way way : columns) others.push_back(result(way));
    print_row(name, result(ours), others);
  };
  row("inject, once armed", &Round::inject, kArmed, kRivals);
  row("arm and inject", &Round::inject, kUnarmed, kRivals);
  row("  if all rivals batched", &Round::inject, kUnarmed, kBatched);
  row("spread of the start", &Round::spread, kScheduled, kRivals);
  // Batching leaves the same state in the kernel, and has time for more rounds.
  row("heal", &Round::heal, kArmed, kBatched);
  row("unaffected packet", &Round::packet, kArmed, kBatched);
  row("  of an external address", &Round::external_packet, kArmed, kBatched);
}

void compare_kills(Lab& lab) {
  fmt::print("Traffic flows after a kill\n");
  const std::vector<Change> flows = lab.kill_tools();
  std::vector<double> others;
  while (others.size() < kBatched.size()) others.push_back(flows[others.size()].time());
  std::size_t node = others.size();
  for (const char* name : {"agent killed", "agent stopped", "controller lost"})
    print_row(name, flows[node++].time(), others);
}

void run(const std::vector<std::size_t>& sizes) {
  constexpr auto kHeader = "{:>38}{:>10}{:>10}{:>10}{:>10}\n";
  fmt::print(kHeader, "zonequake", "iptables", "ipset", "tc u32", "nftables");
  for (const std::size_t& size : sizes) {
    fmt::print("{} addresses, {} nodes\n", size, Lab::faulty_nodes());
    Lab lab(size);
    compare(lab);
    if (&size == &sizes.back()) compare_kills(lab);
  }
  fmt::print(
      "\nRatios are a mechanism's time divided by zonequake's: below 1x, zonequake loses.\n"
      "\"stays\": the fault was still in force after {} s. These are the mechanisms of\n"
      "Jepsen (iptables), Chaos Mesh (ipset), Litmus and Pumba (tc), not the programs.\n",
      kLongestWait.count());
}

}  // namespace
}  // namespace zq::test

int main(int argc, char** argv) {
  std::vector<std::size_t> sizes;
  for (int i = 1; i < argc; ++i) {
    // More addresses do not fit into one argument of iptables.
    if (sizes.emplace_back(std::strtoul(argv[i], nullptr, 10)) > 0 && sizes.back() <= 10'000) continue;
    std::fputs("usage: scripts/bench rivals [ADDRESSES]...  (1 to 10000; default: 100 10000)\n", stderr);
    return 64;
  }
  if (sizes.empty()) sizes = {100, 10'000};
  for (const int signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { zq::test::interrupted = true; });
  try {
    zq::test::run(sizes);
  } catch (const std::exception& error) {
    fmt::print(stderr, "bench: {}\n", zq::test::interrupted ? "interrupted" : error.what());
    return 1;
  }
}
