#include "results/report/fault_text.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/network_changes.h"
#include "agent/base/schedule.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/digest.h"
#include "results/records/rounded.h"
#include "results/report/verdict_text.h"

namespace zq {
namespace {

using Groups = std::set<std::uint32_t>;
using Span = std::pair<std::int64_t, std::int64_t>;  // from, until

// Names one side of a fault by its nodes' zones or, if it has no nodes, by its external addresses' names.
std::string side_name(const RunReport& report, const Groups& side) {
  std::vector<std::string> externals;
  for (const std::uint32_t group : side) {
    if (std::ranges::count(report.nodes, group, &NodeRecord::group) > 0) {
      return place_name(report.nodes, side);
    }
    const auto name = report.group_names.find(group);
    if (name != report.group_names.end()) externals.push_back(name->second);
  }
  return fmt::format("{}", fmt::join(externals, "+"));
}

struct NodeGroups {
  explicit NodeGroups(const RunReport& report) {
    for (const NodeRecord& node : report.nodes) {
      of_node.emplace(node.name, node.group);
      if (!node.agentless()) with_agents.insert(node.group);
    }
  }
  std::map<std::string_view, std::uint32_t> of_node;
  Groups with_agents;
};

// Sums the packet counters of all nodes for either partitions or impairments.
struct InForce {
  // `nodes`: all nodes on which the fault was in force. `first`: those that are the first on a packet's way to apply
  // the fault. `met`: those on which a packet matched the fault.
  std::set<std::string> nodes, first, met;
  // The affected directions, as (sender, receiver) numbers of groups: sets of nodes that the faults treat alike.
  std::set<std::pair<std::uint32_t, std::uint32_t>> boundaries;
  std::set<std::string> requested;
  std::uint64_t packets = 0, passed = 0;
  bool exempt = false;  // some packets were exempt
  // The time intervals of the fault between each two groups of nodes. The lower group number comes first.
  std::map<std::pair<std::uint32_t, std::uint32_t>, std::vector<Span>> windows;

  // Adds one node's packet counters for one fault interval. `healed` is the time from which no fault was in force.
  void add(const NodeGroups& groups, const FaultEvidenceRecord& evidence, std::int64_t healed) {
    const zonequake::WindowEvidence& reported = evidence.reported;
    const std::uint64_t count = evidence.impairs() ? reported.impaired_packets() : reported.dropped_packets();
    nodes.insert(evidence.node);
    if (evidence.egress() || !groups.with_agents.contains(reported.group())) first.insert(evidence.node);
    if (count > 0) met.insert(evidence.node);
    std::uint32_t group = reported.group();
    if (const auto node = groups.of_node.find(evidence.node); node != groups.of_node.end()) {
      group = node->second;
      boundaries.insert(evidence.egress() ? std::pair{group, reported.group()} : std::pair{reported.group(), group});
    }
    // Multicast and broadcast packets are counted separately from unicast under the same fault, so describe it once.
    std::string what = evidence.requested;
    replace_all(what, kOfManycast, "");
    requested.insert(std::move(what));
    packets += count;
    passed += reported.passed_packets();
    exempt = exempt || reported.exempt_packets() > 0;
    windows[std::minmax(group, reported.group())].emplace_back(
        reported.from_mono_ns(), std::min<std::int64_t>(reported.until_mono_ns(), healed));
  }

  // Returns " between a+c and b" or " from a+c to b", or an empty string if the text would be too long.
  [[nodiscard]] std::string where(const RunReport& report) const {
    constexpr std::size_t kLongest = 50;
    const std::vector<Groups> all = sides();
    std::vector<std::string> names, parts;
    for (const Groups& side : all) names.push_back(side_name(report, side));
    bool apart = all.size() > 1;  // the fault separates each side from every other
    for (std::size_t i = 0; i < all.size(); ++i) {
      for (std::size_t j = i; j < all.size(); ++j) {
        const bool there = lies_between(all[i], all[j]), back = lies_between(all[j], all[i]);
        apart = apart && (i == j ? !there : there && back);
        if (i == j && there) {
          parts.push_back("within " + names[i]);
        } else if (there && back) {
          parts.push_back(fmt::format("between {} and {}", names[i], names[j]));
        } else if (there || back) {
          parts.push_back(fmt::format("from {} to {}", names[there ? i : j], names[there ? j : i]));
        }
      }
    }
    const std::string text = apart ? "between " + join_and(names) : join_and(parts);
    return text.empty() || text.size() > kLongest ? "" : " " + text;
  }

  [[nodiscard]] std::string on_nodes(const RunReport& report) const {
    const auto agents = static_cast<std::size_t>(
        std::ranges::count_if(report.nodes, [](const NodeRecord& node) { return !node.agentless(); }));
    const bool everywhere = agents > 1 && nodes.size() == agents;
    const std::string all = fmt::format("{}{}", everywhere ? "all " : "", plural(nodes.size(), "node"));
    // A receiver counts nothing if the senders have already dropped every packet.
    const auto idle =
        static_cast<std::size_t>(std::ranges::count_if(first, [&](const auto& node) { return !met.contains(node); }));
    return idle == 0 || met.empty() ? all : fmt::format("{} (proven on {})", all, nodes.size() - idle);
  }

  // Returns "was in force on 3 nodes for 20 s", or why that is not proven. Durations may differ between groups.
  [[nodiscard]] std::string proof(const RunReport& report) const {
    std::set<Nanos> times;
    for (const auto& [boundary, spans] : windows) times.insert(lasted(spans));
    const Nanos shortest = *times.begin(), longest = *times.rbegin();
    const std::string_view more = report.run.is_cut_short() ? "at least " : "";
    const std::string where = longest - shortest < kSameTime
                                  ? fmt::format("on {} for {}{}", on_nodes(report), more, rounded(longest))
                                  : fmt::format("on {} for {}{} to {}, depending on the zones", on_nodes(report), more,
                                                rounded(shortest), rounded(longest));
    if (packets > 0) return "was in force " + where;
    return fmt::format("was injected {}, but {}", where,
                       passed > 0 ? "it affected no packets" : "no packet matched it, so it is not proven");
  }

 private:
  // Nodes time the same fault interval by their own clocks, so its lengths differ slightly.
  static constexpr Nanos kSameTime = std::chrono::milliseconds(100);

  // Returns the total length of the fault intervals, counting overlaps once.
  static Nanos lasted(std::vector<Span> spans) {
    std::ranges::sort(spans);
    std::int64_t sum = 0, end = 0;
    for (const auto& [from, until] : spans) {
      sum += std::max<std::int64_t>(0, until - std::max(from, end));
      end = std::max(end, until);
    }
    return Nanos{sum};
  }

  // Returns the fault's sides. Groups of nodes form one side if the fault affects their traffic with the same groups.
  [[nodiscard]] std::vector<Groups> sides() const {
    std::map<std::uint32_t, std::pair<Groups, Groups>> peers;  // its receivers, its senders
    for (const auto& [from, to] : boundaries) {
      peers[from].first.insert(to);
      peers[to].second.insert(from);
    }
    std::map<std::pair<Groups, Groups>, Groups> alike;
    for (const auto& [group, its] : peers) alike[its].insert(group);
    std::vector<Groups> sides;
    for (const auto& [its, groups] : alike) sides.push_back(groups);
    std::ranges::sort(sides);  // in the order of the cluster file
    return sides;
  }

  [[nodiscard]] bool lies_between(const Groups& from, const Groups& to) const {
    return boundaries.contains({*from.begin(), *to.begin()});
  }
};

std::string describe_partition(const RunReport& report, const InForce& cut) {
  const bool whole = std::ranges::all_of(
      cut.requested, [](const std::string& requested) { return requested.empty() || requested == "drop"; });
  const std::string text =
      fmt::format("The partition{}{} {}", cut.where(report),
                  whole ? "" : fmt::format(" ({})", fmt::join(cut.requested, ", ")), cut.proof(report));
  if (cut.packets + cut.passed == 0) return text + ".";
  // Give no number for the packets exempt from the partition, because both the sender and the receiver count each.
  return fmt::format("{}: {} packets dropped, {} passed{}.", text, grouped(cut.packets),
                     cut.passed == 0 ? "none" : grouped(cut.passed), cut.exempt ? " apart from exempt traffic" : "");
}

// Says whether the measurements during the fault match the request, and lists the requested quantities (such as "delay"
// or "loss") that were not measured. Measurements before and after the fault are ignored.
std::string describe_measurements(const RunReport& report, std::span<const FaultProof> proofs) {
  std::vector<std::string> missing;
  for (const FaultProof& proof : proofs) {
    if (!proof.began()) continue;
    for (const std::string& key : proof.requests) add_once(missing, key);
  }
  std::size_t all = 0, within = 0;
  for (const MeasurementRecord& measurement : report.measurements) {
    if (!measurement.stage.starts_with("during") || measurement.requested <= 0 || measurement.within == "unknown")
      continue;
    ++all;
    if (measurement.within == "yes") ++within;
    std::erase(missing, measurement.quantity.substr(0, measurement.quantity.find('_')));
  }
  std::string text = ".";
  if (all == 1) {
    text = fmt::format(", and the measurement is {}within tolerance.", within == 1 ? "" : "not ");
  } else if (all > 1) {
    text = fmt::format(", and {} measurements are within tolerance.", some_of(within, all));
  }
  if (!missing.empty()) text += fmt::format(" Not measured during the fault: {}.", join_and(missing));
  return text;
}

std::string describe_impairment(const RunReport& report, const InForce& impaired, std::span<const FaultProof> proofs) {
  const std::size_t kinds = impaired.requested.size();
  std::string text =
      fmt::format("{}{}{} {}", kinds == 1 ? *impaired.requested.begin() : "The impairment", impaired.where(report),
                  kinds == 1 ? "" : fmt::format(" ({} settings)", kinds), impaired.proof(report));
  text.front() = absl::ascii_toupper(static_cast<unsigned char>(text.front()));
  if (impaired.packets == 0) return text + ".";
  return fmt::format("{}: {} packets matched{}", text, grouped(impaired.packets),
                     describe_measurements(report, proofs));
}

// Returns a sentence like "Processes: kill on 2 nodes, start on 2 nodes."
std::string describe_steps(const RunReport& report) {
  std::vector<std::pair<std::string, std::set<std::string>>> steps;
  std::size_t failed = 0;
  for (const ProcessRecord& process : report.processes) {
    if (!process.error.empty() || !process.done_mono_ns) {
      ++failed;
      continue;
    }
    auto known = std::ranges::find(steps, process.step, [](const auto& step) { return step.first; });
    if (known == steps.end()) known = steps.emplace(steps.end(), process.step, std::set<std::string>{});
    known->second.insert(process.node);
  }
  std::vector<std::string> parts;
  for (const auto& [step, nodes] : steps) {
    parts.push_back(fmt::format("{} on {}", step, plural(nodes.size(), "node")));
  }
  if (failed > 0) parts.push_back(fmt::format("{} not done", plural(failed, "action")));
  return fmt::format("Processes: {}.", fmt::join(parts, ", "));
}

// Returns whether no node was changed. A node's network configuration is recorded before its packet filter is
// installed, so a node without that record is untouched, unless the run's record is incomplete.
bool touched_none(const RunReport& report) {
  return !report.run.is_cut_short() &&
         std::ranges::all_of(report.nodes, [](const NodeRecord& node) { return node.dump_before.empty(); });
}

// Returns "Not proven: kill in phase 'crash' [no-process-witness]." for the faults with this status.
std::string describe_unproven(std::span<const FaultProof> proofs, ProofStatus status, const char* what) {
  constexpr std::size_t kNamed = 3;
  std::vector<std::string> names;
  for (const FaultProof& proof : proofs) {
    if (proof.status != status) continue;
    const std::vector<FindingCode> codes = proof.findings.codes();
    add_once(names, codes.empty() ? proof.name() : fmt::format("{} [{}]", proof.name(), to_string(codes.front())));
  }
  return names.empty() ? "" : fmt::format("{}: {}.", what, join_first(std::move(names), kNamed));
}

}  // namespace

std::string describe_cleanup(const RunReport& report, std::optional<bool>& restored) {
  if (touched_none(report)) return "";
  std::vector<std::string> left, changed, unknown;
  std::size_t same = 0;
  for (const NodeRecord& node : report.nodes) {
    if (node.agentless()) continue;
    if (node.dump_before.empty() || node.dump_after.empty()) {
      unknown.push_back(node.name);
    } else if (node.dump_before == node.dump_after) {
      ++same;
    } else {
      const bool ours = !changes_between(node.dump_before, node.dump_after).left.empty();
      (ours ? left : changed).push_back(node.name);
    }
  }
  if (!left.empty() || !changed.empty()) {
    restored = false;
  } else if (unknown.empty() && same > 0) {
    restored = true;
    return "Every node's network was restored.";
  }
  std::vector<std::string> parts;
  const Digest digest(report.nodes);
  const auto add = [&](const char* what, const std::vector<std::string>& nodes) {
    constexpr std::size_t kListed = 5;
    if (nodes.empty()) return;
    const std::string many = digest.is_large() ? digest.list(nodes) : plural(nodes.size(), "node");
    parts.push_back(fmt::format("{} {}.", what, nodes.size() > kListed ? many : join_and(nodes)));
  };
  add("zonequake left network changes on", left);
  add("Other software changed the network of", changed);
  add("Network cleanup was not verified on", unknown);
  return fmt::format("{}", fmt::join(parts, " "));
}

std::string describe_injection(const RunReport& report, std::span<const FaultProof> proofs) {
  const RunRecord& run = report.run;
  const std::int64_t healed = report.healed_mono_ns();
  const NodeGroups groups(report);
  InForce cut, impaired;
  const std::set<std::string> lost = findings_in(report.events).nodes(FindingCode::kNodeLost);
  for (const FaultEvidenceRecord& evidence : report.evidence) {
    if (evidence.reported.from_mono_ns() >= healed) continue;  // the run ended before this fault
    if (lost.contains(evidence.node)) continue;                // its gate opened early
    (evidence.impairs() ? impaired : cut).add(groups, evidence, healed);
  }
  std::vector<std::string> sentences;
  if (!cut.nodes.empty()) sentences.push_back(describe_partition(report, cut));
  if (!impaired.nodes.empty()) sentences.push_back(describe_impairment(report, impaired, proofs));
  if (!report.processes.empty()) sentences.push_back(describe_steps(report));
  if (!report.cuts.empty()) sentences.emplace_back("Single messages were lost, one in each journey; see --timeline.");
  // Nodes report their packet counters at the run's end, so missing counters do not mean that there was no fault.
  if (sentences.empty() && run.fault_mono_ns && run.goes_on()) {
    sentences.emplace_back("The nodes have not reported their packet counters yet.");
  } else if (sentences.empty() && run.fault_mono_ns && run.is_cut_short()) {
    sentences.emplace_back("The nodes had not reported their packet counters yet.");
  } else if (sentences.empty() && run.fault_mono_ns && run.verdict == RunVerdict::kInvalid) {
    sentences.emplace_back("No node reported whether the fault was injected.");
  } else if (sentences.empty()) {
    sentences.emplace_back(run.verdict == RunVerdict::kPassed ? "No packets or processes were affected."
                                                              : "No fault was injected.");
  }
  for (const std::string& doubts : {describe_unproven(proofs, ProofStatus::kUnproven, "Not proven"),
                                    describe_unproven(proofs, ProofStatus::kIncomplete, "Not fully checked")}) {
    if (!doubts.empty()) sentences.push_back(doubts);
  }
  if (const auto early = std::ranges::find(report.events, EventKind::kEarlyEnd, &EventRecord::kind);
      early != report.events.end()) {
    sentences.push_back(fmt::format("Ended early: {}.", early->text));
  }
  if (run.is_cut_short()) {
    sentences.push_back(fmt::format("The record ends at {}.", report.instant(report.recorded_until_mono_ns)));
  }
  return fmt::format("{}", fmt::join(sentences, " "));
}

}  // namespace zq
