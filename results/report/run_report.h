// The data of a recorded run that reports need, and formatting helpers that their sections share.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "results/answer/survive_answer.h"
#include "results/store/log_mask.h"
#include "results/store/recorded_run.h"

namespace zq {

struct RunReport : RecordedRun {
  // Loads a run with the series that make_report_model() needs. Returns kNotFound if it does not exist.
  static Result<RunReport> load(const Store& store, RunId run, LogDetail detail = LogDetail::kMasked);

  std::optional<SurviveAnswer> answer;  // that of the command whose step it is
  std::size_t width = 100;
  bool color = false;
  // What outputs may show. The records are whole, so an output that copies them must call withhold_logs().
  LogDetail log_detail = LogDetail::kMasked;

  // The display name, from place_name(), of each group (a set of nodes that the faults treat alike).
  std::map<std::uint32_t, std::string> group_names;
  std::map<std::string, std::string> group_of_node;

  // Returns the user's reason if the answer accepts its failure, or else nothing.
  [[nodiscard]] std::string accepted() const;
  // Returns the experiment's title. One about a caveat fits many systems, so it gets their names: "TITLE (redis)".
  [[nodiscard]] std::string full_title() const;
  // Formats a time as "T+1.5s" from the fault's start, or as "+1.5s" from the run's start if there was no fault.
  [[nodiscard]] std::string instant(std::int64_t mono_ns) const;
  [[nodiscard]] std::string instant_or_never(const std::optional<std::int64_t>& mono_ns) const;
  // Returns the name of the node's group (nodes that the faults treat alike), or the node's name if it has none.
  [[nodiscard]] std::string group_of(const std::string& node) const;
  [[nodiscard]] std::string heading(const std::string& title) const;
};

// Names groups (nodes that the faults treat alike) by their zones, and also by number if other groups share the zones.
[[nodiscard]] std::string place_name(const std::vector<NodeRecord>& nodes, const std::set<std::uint32_t>& groups);

// The names of the sending and the receiving group (a set of nodes that the faults treat alike).
struct BoundaryName {
  std::string from, to;
  auto operator<=>(const BoundaryName&) const = default;
};
// Names the direction of a node's packets to (`egress`) or from a group of peers that the faults treat alike.
[[nodiscard]] BoundaryName boundary_name(const RunReport& report, const std::string& node, std::uint32_t group,
                                         bool egress);

// The key that groups the nodes' packet counters into table rows, and sorts the rows.
struct EvidenceKey {
  std::int64_t begins = 0;  // orders the windows
  std::string window;
  BoundaryName boundary;
  bool at_receiver = false;
  std::string requested;
  auto operator<=>(const EvidenceKey&) const = default;
};
// Returns the row key of a node's packet counters. Their fault interval is named after the phases that it covers. Node
// times differ by the clock uncertainty, so each end is matched to the nearest planned phase boundary.
[[nodiscard]] EvidenceKey evidence_key(const RunReport& report, const FaultEvidenceRecord& evidence);

// Returns "all 3" or "2 of 3".
[[nodiscard]] std::string some_of(std::size_t some, std::size_t all);
// Formats an offset from the fault's start as "T" or "T+1.2ms".
[[nodiscard]] std::string around_fault(std::int64_t ns);
// Formats a duration with its sign, such as "+1.2ms" or "-30us".
[[nodiscard]] std::string signed_duration(std::int64_t ns);

}  // namespace zq
