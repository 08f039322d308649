// Random networks whose addresses and routes move during a fault. Either exactly the datagrams that the fault allows
// get through, or the run must not pass.
//
//     ZQ_SEED=40 ZQ_ROUNDS=100 build/dev/tests/e2e_test --gtest_filter='RandomNetworks.*'
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <map>
#include <set>

#include "tests/e2e/networks/random_network.h"
#include "tests/support/agent_process.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::Dice;
using test::number_from;

constexpr Nanos kRequestedDelay = milliseconds(400);
// How long the gates may be wrong about something that has just changed.
constexpr Nanos kGrace = seconds(2);
// Tolerance between the fault's recorded instants and those at which the datagrams show it.
constexpr Nanos kEdge = milliseconds(100);

enum class Treatment { kPass, kCut, kDelay };

class Round {
 public:
  explicit Round(unsigned seed) : dice_(seed), network_(dice_) {}

  // Runs an experiment on it, and says what came of it: "passed", or why not.
  std::string run() {
    choose_fault();
    start_agents();
    network_.datagrams().start(milliseconds(200));
    Running run({zonequake(), "run", write("experiment.toml", experiment()), "--cluster",
                 write("cluster.toml", cluster()), "--db", db()});
    if (run.wait_for_output("off for", seconds(60))) {
      const unsigned changes = dice_.roll(0, 2);
      for (unsigned i = 0; i < changes; ++i) {
        std::this_thread::sleep_for(milliseconds(dice_.roll(500, 2500)));
        network_.change();
      }
    }
    const Finished done = run.wait(seconds(90));
    const std::vector<Datagram> sent = network_.datagrams().stop();
    const Store store = value_of(Store::open(db()));
    const RunRecord record = value_of(store.run(1));
    if (done.exit_code != 0) return record.reason.empty() ? done.out + done.err : record.reason;
    for (const PhaseRecord& phase : value_of(store.phases(1))) {
      if (phase.name != "off") continue;
      compare(sent, mono_from_ns(*phase.from_mono_ns), mono_from_ns(*phase.until_mono_ns));
    }
    return "passed";
  }

  [[nodiscard]] std::string description() const { return network_.description() + fault_; }

 private:
  void choose_fault() {
    const std::vector<std::string> kinds{"partition", "one-way", "delay"};
    kind_ = dice_.one_of(kinds);
    for (std::size_t node = 0; node < RandomNetwork::kNodes.size(); ++node) {
      if (dice_.once_in(2)) cut_.insert(node);
    }
    if (cut_.empty() || cut_.size() == RandomNetwork::kNodes.size()) cut_ = {0, 1};
    for (const std::size_t node : cut_) {
      selector_ += (selector_.empty() ? "node:" : " | node:") + std::string(RandomNetwork::kNodes[node].name);
    }
    fault_ = fmt::format("{} of {}; ", kind_, selector_);
  }

  [[nodiscard]] Treatment treatment(std::size_t from, std::size_t to) const {
    if (cut_.contains(from) == cut_.contains(to)) return Treatment::kPass;
    if (kind_ == "one-way") return cut_.contains(from) ? Treatment::kCut : Treatment::kPass;
    return kind_ == "delay" ? Treatment::kDelay : Treatment::kCut;
  }

  [[nodiscard]] std::string experiment() const {
    const std::string sides = kind_ == "one-way" ? "from = \"cut\"\nto = \"!cut\"" : "between = [\"cut\", \"!cut\"]";
    const std::string fault = kind_ == "delay"
                                  ? fmt::format("kind = \"impair\"\ndelay = \"{}\"", format_duration(kRequestedDelay))
                                  : fmt::format("kind = \"{}\"", kind_);
    return fmt::format(R"(title  = "A fault at random"
caveat = "T1-C2"
[select]
cut = "{}"
[[phase]]
name  = "baseline"
lasts = "3s"
[[phase]]
name  = "off"
lasts = "9s"
[[phase.fault]]
{}
{}
[[phase]]
name  = "recovery"
lasts = "4s"
[[expect]]
id         = "healed"
during     = "recovery"
eventually = "min(net.reachable) == 1"
within     = "4s"
)",
                       selector_, fault, sides);
  }

  [[nodiscard]] std::string cluster() const {
    std::string text = "name = \"random\"\nlimits.max_zones_cut = 3\n[[region]]\nname = \"r\"\n";
    for (std::size_t node = 0; node < RandomNetwork::kNodes.size(); ++node) {
      const std::string name = RandomNetwork::kNodes[node].name;
      if (node == 0 || RandomNetwork::kNodes[node - 1].name[0] != name[0]) {
        text += fmt::format("[[region.zone]]\nname = \"{}\"\n", name[0]);
      }
      text += fmt::format("[[region.zone.node]]\nname = \"{}\"\naddresses = [\"{}\"]\nagent = \"unix:{}/{}.sock\"\n",
                          name, RandomNetwork::front(node), dir_.path(), name);
    }
    return text;
  }

  void start_agents() {
    for (std::size_t node = 0; node < RandomNetwork::kNodes.size(); ++node) {
      const std::string at = dir_.path() + "/" + RandomNetwork::kNodes[node].name;
      agents_.push_back(std::make_unique<test::Child>(
          std::vector<std::string>{test::kAgent, "serve", "--node", RandomNetwork::kNodes[node].name, "--netns",
                                   network_.netns(node).name(), "--listen", "unix:" + at + ".sock", "--state-dir", at},
          at + ".log"));
    }
    for (const auto& node : RandomNetwork::kNodes) {
      const std::string socket = dir_.path() + "/" + node.name + ".sock";
      if (!eventually(seconds(30), [&] { return std::filesystem::exists(socket); })) {
        throw std::runtime_error(std::string("no agent on ") + node.name);
      }
    }
  }

  [[nodiscard]] std::string write(const std::string& name, const std::string& text) const {
    const std::string path = dir_.path() + "/" + name;
    std::ofstream(path) << text;
    return path;
  }
  [[nodiscard]] std::string db() const { return dir_.path() + "/results.db"; }

  [[nodiscard]] bool is_settled(const Datagram& datagram) const {
    const auto& [from_host, from] = network_.endpoints()[datagram.from];
    const auto& [to_host, to] = network_.endpoints()[datagram.to];
    for (const auto& change : network_.changes()) {
      if (datagram.sent < change.at - kGrace || datagram.sent > change.at + kGrace) continue;
      if (change.address == from || change.address == to) return false;
      if (change.nodes.contains(network_.node_of(from_host)) && change.nodes.contains(network_.node_of(to_host))) {
        return false;
      }
    }
    return true;
  }

  void compare(const std::vector<Datagram>& sent, MonoTime from, MonoTime until) {
    std::set<std::pair<std::size_t, std::size_t>> have_way;  // before the fault
    std::map<std::pair<std::size_t, std::size_t>, Nanos> quickest;
    for (const Datagram& packet : sent) {
      if (packet.sent < from - kRequestedDelay && packet.arrived) have_way.insert({packet.from, packet.to});
    }
    std::map<std::string, std::size_t> wrong;
    std::size_t judged = 0;
    for (const Datagram& packet : sent) {
      if (packet.sent < from + kEdge || packet.sent > until - kEdge || !is_settled(packet)) continue;
      const std::size_t sender = network_.node_of(network_.endpoints()[packet.from].first);
      if (packet.arrived) {
        ++judged;
        const Treatment requested = treatment(sender, network_.node_of(packet.taken_by));
        if (requested == Treatment::kCut) ++wrong["got through: " + name(packet)];
        if (requested != Treatment::kDelay) continue;
        const auto [known, is_new] = quickest.try_emplace({packet.from, packet.to}, *packet.arrived - packet.sent);
        known->second = std::min(known->second, *packet.arrived - packet.sent);
      } else if (have_way.contains({packet.from, packet.to})) {
        // The holder of a virtual address is known only for datagrams that arrive.
        const auto& [host, address] = network_.endpoints()[packet.to];
        if (address == RandomNetwork::kVirtual || address == RandomNetwork::kLate) continue;
        ++judged;
        if (treatment(sender, network_.node_of(host)) != Treatment::kCut) ++wrong["lost: " + name(packet)];
      }
    }
    for (const auto& [pair, delay] : quickest) {
      const Datagram packet{.from = pair.first, .to = pair.second, .sent = {}, .arrived = {}};
      if (delay < kRequestedDelay - milliseconds(1)) ++wrong["not delayed: " + name(packet)];
      if (delay > kRequestedDelay * 19 / 10) ++wrong["delayed twice: " + name(packet)];
    }
    EXPECT_GT(judged, 1000U) << description();
    for (const auto& [what, count] : wrong) ADD_FAILURE() << what << " (" << count << ")";
  }

  [[nodiscard]] std::string name(const Datagram& packet) const {
    const auto& [from_host, from] = network_.endpoints()[packet.from];
    const auto& [to_host, to] = network_.endpoints()[packet.to];
    return fmt::format("{} of {} to {} of {}", from, RandomNetwork::kNodes[network_.node_of(from_host)].name, to,
                       RandomNetwork::kNodes[network_.node_of(to_host)].name);
  }

  Dice dice_;
  RandomNetwork network_;
  const test::TempDir dir_;
  std::string kind_, selector_, fault_;
  std::set<std::size_t> cut_;
  std::vector<std::unique_ptr<test::Child>> agents_;
};

TEST(RandomNetworks, NoRunPassesWhoseFaultWasNotAsPlanned) {
  const unsigned first = number_from("ZQ_SEED", 1);
  const unsigned rounds = number_from("ZQ_ROUNDS", 3);
  unsigned passed = 0;
  for (unsigned seed = first; seed < first + rounds; ++seed) {
    Round round(seed);
    const std::string end = round.run();
    if (end == "passed") ++passed;
    std::cout << "seed " << seed << ": " << round.description() << end << std::endl;
    if (HasFailure()) FAIL() << "seed " << seed << ": passed, though the fault was not as planned";
  }
  EXPECT_GE(passed * 2, rounds) << "most networks are ones that zonequake can handle";
}

}  // namespace
}  // namespace zq::e2e
