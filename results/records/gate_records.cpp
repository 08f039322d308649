#include "results/records/gate_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace zq {

FaultStart fault_start(MonoTime fault_at, const std::vector<FaultEvidenceRecord>& evidence) {
  // Clock conversion rounds, so a fault interval that begins within 1 ms of `fault_at` counts as beginning then.
  constexpr std::int64_t kSameInstant = 1'000'000;
  const std::int64_t t = to_ns(fault_at);
  std::map<std::string, FaultStart::AtNode> nodes;
  for (const FaultEvidenceRecord& record : evidence) {
    const zonequake::WindowEvidence& reported = record.reported;
    if (std::abs(reported.from_mono_ns() - t) > kSameInstant || record.impairs()) continue;
    FaultStart::AtNode& node = nodes[record.node];
    node.node = record.node;
    // Both times are from this node's clock (the fault's start and the packet's), so the clock offset cancels out.
    if (reported.last_passed_mono_ns() != 0) {
      const Nanos passed{reported.last_passed_mono_ns() - reported.from_mono_ns()};
      node.last_passed = std::max(node.last_passed.value_or(passed), passed);
    }
    if (reported.first_dropped_mono_ns() != 0) {
      const Nanos dropped{reported.first_dropped_mono_ns() - reported.from_mono_ns()};
      node.first_dropped = std::min(node.first_dropped.value_or(dropped), dropped);
    }
  }
  FaultStart start;
  std::optional<Nanos> earliest, latest;
  for (auto& [name, node] : nodes) {
    if (node.first_dropped) {
      earliest = std::min(earliest.value_or(*node.first_dropped), *node.first_dropped);
      latest = std::max(latest.value_or(*node.first_dropped), *node.first_dropped);
      if (node.last_passed) {
        const Nanos gap = *node.first_dropped - *node.last_passed;
        start.largest_gap = std::max(start.largest_gap.value_or(gap), gap);
      }
    }
    start.nodes.push_back(std::move(node));
  }
  if (earliest) start.spread = *latest - *earliest;
  return start;
}

std::string FaultStart::to_string() const {
  if (!spread) return "no packet was dropped at the fault's start (T)";
  const auto dropped = std::ranges::count_if(nodes, [](const AtNode& node) { return node.first_dropped.has_value(); });
  return fmt::format("first drops spread over {} on {} nodes; largest gap between packets around T {}",
                     format_duration(*spread), dropped, largest_gap ? format_duration(*largest_gap) : "unknown");
}

}  // namespace zq
