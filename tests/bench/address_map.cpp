// Measures the gate's cost per packet that no fault concerns, with a large address map, and that
// of an nftables set of the same size in the same run.
#include <algorithm>
#include <cstdio>
#include <fstream>
#include <functional>
#include <optional>
#include <random>

#include "tests/integration/agent/dataplane/gate/foreign.h"
#include "tests/support/two_nodes.h"

namespace zq::test {
namespace {

constexpr std::size_t kEntries = 100'000;
constexpr std::uint16_t kPort = 7000;

// Every other address of 10.80.0.0/14, or each with its neighbour. Nothing is sent outside of the two namespaces.
std::vector<std::string> list_entries(bool networks) {
  std::vector<std::string> entries;
  for (std::size_t i = 0; i < kEntries; ++i) {
    const std::size_t host = 2 * i;
    entries.push_back(
        fmt::format("10.{}.{}.{}{}", 80 + (host >> 16), host >> 8 & 255, host & 255, networks ? "/31" : ""));
  }
  return entries;
}

// Datagrams from one node to another, to addresses all over the map, so that caches help as little as they do in a
// large cluster.
class Path {
 public:
  Path() {
    nodes_.a.ip(fmt::format("route add 10.80.0.0/14 via {}", TwoNodes::kB4));
    nodes_.b.ip("route add local 10.80.0.0/14 dev lo");
    source_.emplace(nodes_.a, TwoNodes::kA4, 0);
    sink_.emplace(nodes_.b, "0.0.0.0", kPort);
    std::vector<std::string> all = list_entries(false);
    std::ranges::shuffle(all, std::mt19937(7));
    for (std::size_t i = 0; i < kTargets; ++i) targets_.emplace_back(all[i], kPort);
  }

  [[nodiscard]] Gate add_gate(const std::vector<std::string>& entries) const {
    GateConfig config = nodes_.config();
    config.groups = 3;
    for (const std::string& entry : entries) config.address_map.push_back({prefix(entry), 1});
    Gate gate = nodes_.attach(config);
    if (!value_of(gate.renew_lease(1h))) throw std::runtime_error("no lease");
    check(gate.load(cut(2, 1h)));
    return gate;
  }
  // Puts an empty program in the gate's place, to measure the cost of calling any program at all.
  [[nodiscard]] std::vector<UniqueFd> add_empty_program() const {
    std::vector<UniqueFd> links;
    for (const Direction direction : {Direction::kEgress, Direction::kIngress}) {
      links.push_back(put_ahead(nodes_.a, direction, foreign_program(BPF_PROG_TYPE_SCHED_CLS, "empty", TC_ACT_UNSPEC)));
    }
    return links;
  }
  void add_nftables(const std::vector<std::string>& entries, bool networks) const {
    const std::string file = nodes_.state.path() + "/rules";
    std::ofstream(file) << "table ip bench {\n  set peers {\n    type ipv4_addr\n"
                        << (networks ? "    flags interval\n" : "")
                        << fmt::format("    elements = {{ {} }}\n", fmt::join(entries, ", "))
                        << "  }\n  chain out {\n    type filter hook output priority 0\n"
                        << "    ip daddr @peers counter\n  }\n}\n";
    nft("-f " + file);
  }
  void remove_nftables() const { nft("delete table ip bench"); }

  // Sends packets and receives them, both on this CPU. Adds each burst's time per packet, in ns.
  void measure(std::vector<double>& times) {
    constexpr std::size_t kBursts = 400, kBurst = 64;
    for (std::size_t burst = 0; burst < kBursts; ++burst) {
      const MonoTime begin = mono_now();
      for (std::size_t i = 0; i < kBurst; ++i) {
        (void)source_->send(targets_[next_++ % kTargets], "x", 1);
      }
      const std::size_t arrived = sink_->drain();
      const Nanos taken = mono_now() - begin;
      if (arrived == kBurst) times.push_back(static_cast<double>(taken.count()) / kBurst);
    }
  }

 private:
  static constexpr std::size_t kTargets = 4096;

  void nft(const std::string& args) const { shell(fmt::format("ip netns exec {} nft {}", nodes_.a.name(), args)); }

  TwoNodes nodes_;
  std::optional<UdpSocket> source_, sink_;
  std::vector<SocketAddress> targets_;
  std::size_t next_ = 0;
};

// A configuration to measure. All share one path, as two equal paths differ by more than the gate.
struct Way {
  std::string name;
  std::function<void(std::vector<double>&)> measure;
  std::vector<double> times = {};

  // Time per packet in ns: the fastest tenth of the bursts, during which the machine was idle.
  [[nodiscard]] double time() const {
    if (times.empty()) throw std::runtime_error(name + ": nothing arrived");
    std::vector<double> sorted = times;
    std::ranges::sort(sorted);
    return sorted[sorted.size() / 10];
  }
};

void run() {
  Path path;
  const auto gate = [&](const std::vector<std::string>& entries) {
    return [&path, entries](std::vector<double>& times) {
      const Gate on_the_way = path.add_gate(entries);
      path.measure(times);
    };
  };
  const auto nftables = [&](const std::vector<std::string>& entries, bool networks) {
    return [&path, entries, networks](std::vector<double>& times) {
      path.add_nftables(entries, networks);
      path.measure(times);
      path.remove_nftables();
    };
  };
  const std::vector<std::string> hosts = list_entries(false), networks = list_entries(true);
  std::vector<Way> ways{{"nothing on the way", [&](auto& times) { path.measure(times); }},
                        {"an empty program",
                         [&](auto& times) {
                           const auto on_the_way = path.add_empty_program();
                           path.measure(times);
                         }},
                        {"gate, few addresses", gate({"10.80.0.0/14"})},
                        {"gate, 100,000 addresses", gate(hosts)},
                        {"nftables, the same set", nftables(hosts, false)},
                        {"gate, 100,000 networks", gate(networks)},
                        {"nftables, the same set", nftables(networks, true)}};
  // The configurations take turns, so that other load on the machine affects all alike.
  constexpr int kRounds = 20;
  for (int round = 0; round < kRounds; ++round) {
    for (Way& way : ways) way.measure(way.times);
  }
  const double nothing = ways.front().time();
  std::printf("a small datagram from one socket to another\n%-26s %8s %8s %8s\n", "", "ns", "more", "share");
  for (const Way& way : ways) {
    const double more = way.time() - nothing;
    std::printf("%-26s %8.0f %8.0f %7.1f%%\n", way.name.c_str(), way.time(), more, 100 * more / nothing);
  }
  const auto ratio = [&](std::size_t a, std::size_t b) {
    return (ways[a].time() - nothing) / (ways[b].time() - nothing);
  };
  std::printf("gate against nftables: %.2f with addresses, %.2f with networks\n", ratio(3, 4), ratio(5, 6));
}

}  // namespace
}  // namespace zq::test

int main() {
  try {
    zq::test::run();
  } catch (const std::exception& error) {
    std::fprintf(stderr, "bench: %s\n", error.what());
    return 1;
  }
}
