// Fuzzes the adapters' parsers for responses of systems: JSON, XML, ZooKeeper's four-letter commands and command
// output. A seed is the response to every query of every system. A mutated input ends with two bytes that select one
// system, because trying all takes ten times as long.
#include <algorithm>
#include <optional>
#include <vector>

#include "agent/load/launched_tasks.h"
#include "controller/systems/common/json.h"
#include "controller/systems/files.h"
#include "controller/systems/registry.h"
#include "tests/fuzz/fuzz.h"

namespace zq {
namespace {

constexpr const char* kNodes = R"(name = "c"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["master", "scheduler", "coordinator"], addresses = ["10.66.1.1"], agent = "unix:/a" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", roles = ["agent"], addresses = ["10.66.2.1"], agent = "unix:/b" }]
)";

std::string endpoint_of(std::string_view kind) {
  if (kind == "zookeeper" || kind == "redis-sentinel") return "{ip}:2181";
  return "http://{ip}:80";
}

Cluster cluster_of_all_kinds() {
  std::string text = kNodes;
  for (const SystemKind* const kind : system_kinds()) {
    if (kind->name == kApplicationKind) continue;  // it is not queried, and has no endpoint
    text += fmt::format("[[system]]\nname = \"{0}\"\nkind = \"{0}\"\nnodes = \"all\"\nendpoint = \"{1}\"\n", kind->name,
                        endpoint_of(kind->name));
  }
  text += "[[app]]\nname = \"web\"\nsystem = \"kubernetes\"\n";
  auto cluster = parse_cluster_offline(text, "c.toml");
  fuzz::require(cluster.has_value(), cluster ? "" : cluster.error().message);
  return std::move(*cluster);
}

constexpr std::uint8_t kChoice = 0xff;  // no text in UTF-8 has it

// Takes the choice of a system off the input's end, if it has one.
std::optional<std::uint8_t> take_choice(const std::uint8_t* data, std::size_t& size) {
  if (size < 2 || data[size - 2] != kChoice) return std::nullopt;
  size -= 2;
  return data[size + 1];
}

void answer_all(const std::string& body, int status, std::optional<std::uint8_t> choice) {
  static const Cluster kCluster = cluster_of_all_kinds();
  for (const SystemSpec& system : kCluster.systems) {
    if (choice && &system != &kCluster.systems[*choice % kCluster.systems.size()]) continue;
    // The adapter of a system file is kept, because it starts a process.
    static std::map<std::string, Result<std::unique_ptr<Adapter>>> adapters;
    auto& adapter = adapters[system.name];
    if (!*adapter || find_kind(system.kind)->file == nullptr) adapter = make_adapter(kCluster, system);
    fuzz::require(adapter.has_value(), adapter ? "" : adapter.error().message);
    for (const NodeQuery& query : (*adapter)->queries()) {
      Answer answer{
          .node = query.node, .query = query.query.id(), .at = mono_from_ns(1'000'000'000), .observation = {}};
      answer.observation.set_query(answer.query);
      answer.observation.set_outcome(zonequake::Observation::ANSWER);
      answer.observation.set_status(status);
      answer.observation.set_body(body);
      (void)(*adapter)->interpret(answer);
    }
    Facts facts;
    (*adapter)->add_facts(facts);
    (void)(*adapter)->bounds();
    (void)(*adapter)->members();
    (void)(*adapter)->leader();
    (void)(*adapter)->version();
  }
}

// The launch client gives up a connection whose JSON has another form.
void tell_tasks(const std::string& body) {
  LaunchedTasks tasks(1);
  const MonoTime now = mono_from_ns(1'000'000'000);
  tasks.add("t-1", 0, "S1", now);
  try {
    tasks.take_state(0, body, now);
    tasks.take_status(parse_json(body), now);
  } catch (const nlohmann::json::exception&) {
  }
  (void)tasks.to_reconcile(now);
  (void)tasks.untracked(now);
}

}  // namespace
}  // namespace zq

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t most);

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size, std::size_t most, unsigned seed) {
  if (most <= 2) return size;
  const auto choice = zq::take_choice(data, size).value_or(static_cast<std::uint8_t>(seed));
  size = LLVMFuzzerMutate(data, std::min(size, most - 2), most - 2);
  data[size] = zq::kChoice;
  data[size + 1] = choice;
  return size + 2;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto choice = zq::take_choice(data, size);
  const std::string body = zq::fuzz::Input(data, size).rest();
  zq::answer_all(body, 200, choice);
  zq::answer_all(body, 0, choice);  // of commands
  zq::tell_tasks(body);
  return 0;
}
