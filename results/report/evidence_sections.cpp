#include "results/report/evidence_sections.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "agent/base/list.h"
#include "agent/base/network_changes.h"
#include "agent/toml/hint.h"
#include "results/records/digest.h"
#include "results/records/gate_records.h"
#include "results/records/records.h"
#include "results/report/dump_difference.h"
#include "results/report/table.h"

namespace zq {

namespace {

constexpr std::size_t kDiffLinesShown = 20;

// The packet filter counters from one group (nodes that the faults treat alike) to another, for one fault interval.
struct Boundary {
  std::size_t nodes = 0;
  std::size_t silent = 0;  // nodes that dropped nothing
  std::uint64_t dropped = 0, passed = 0, exempt = 0;
  // Nanoseconds relative to the start of the fault interval.
  std::optional<std::int64_t> last_passed, first_dropped, last_first_dropped;
};

// These keep the least or greatest packet time `at`, relative to `since`. An `at` of 0 means there was no such packet.
void keep_least(std::optional<std::int64_t>& kept, std::int64_t at, std::int64_t since) {
  if (at != 0) kept = std::min(kept.value_or(at - since), at - since);
}
void keep_most(std::optional<std::int64_t>& kept, std::int64_t at, std::int64_t since) {
  if (at != 0) kept = std::max(kept.value_or(at - since), at - since);
}

void add(Boundary& boundary, const zonequake::WindowEvidence& reported) {
  ++boundary.nodes;
  if (reported.first_dropped_mono_ns() == 0) ++boundary.silent;
  boundary.dropped += reported.dropped_packets();
  boundary.passed += reported.passed_packets();
  boundary.exempt += reported.exempt_packets();
  keep_most(boundary.last_passed, reported.last_passed_mono_ns(), reported.from_mono_ns());
  keep_least(boundary.first_dropped, reported.first_dropped_mono_ns(), reported.from_mono_ns());
  keep_most(boundary.last_first_dropped, reported.first_dropped_mono_ns(), reported.from_mono_ns());
}

std::string offset(const std::optional<std::int64_t>& ns) { return ns ? signed_duration(*ns) : "none"; }

std::string first_drops(const Boundary& boundary) {
  if (!boundary.first_dropped) return "none";
  if (*boundary.first_dropped == *boundary.last_first_dropped) return offset(boundary.first_dropped);
  return fmt::format("{} to {}", offset(boundary.first_dropped), offset(boundary.last_first_dropped));
}

// Returns a line on how precisely the fault began, from the packet counters of the run's first fault.
std::string fault_start_line(const RunReport& report) {
  if (!report.run.fault_mono_ns) return "";
  const FaultStart start = fault_start(mono_from_ns(*report.run.fault_mono_ns), report.evidence);
  return start.nodes.empty() ? "" : hanging("  ", start.to_string(), report.width);
}

// The probe results of all paths between two groups of nodes, before the faults, in one phase or after the heal.
struct Crossing {
  std::size_t paths = 0, untested = 0, wrong = 0;
  std::size_t cut = 0, leaks = 0;  // paths that should be blocked, and those of them that were not
  std::uint64_t sent = 0, received = 0;
};

// Returns whether the path's probes passed or were dropped as planned.
bool as_expected(const PathRecord& path) {
  if (path.expected_cut) return path.received == 0 && path.received_in_window == 0;
  return path_passes(path);
}

void add(Crossing& crossing, const PathRecord& path) {
  // On a blocked path, count the probes sent while it was blocked. A partition of only some traffic leaves that at 0.
  const std::uint64_t sent = path.expected_cut && path.sent_in_window > 0 ? path.sent_in_window : path.sent;
  ++crossing.paths;
  crossing.sent += sent;
  crossing.received += path.received;
  if (path.expected_cut) ++crossing.cut;
  if (sent == 0 && path.received == 0) {
    ++crossing.untested;
  } else if (!as_expected(path)) {
    ++crossing.wrong;
    if (path.expected_cut) ++crossing.leaks;
  }
}

Table::Cell crossing_cell(const std::string& stage, const Crossing& crossing) {
  const std::string counts = fmt::format("{}/{}", crossing.received, crossing.sent);
  if (crossing.paths == 0) return {stage, ""};
  if (crossing.wrong > 0) {
    return {stage,
            fmt::format("{} on {} of {} paths, {}", crossing.leaks > 0 ? "LEAK" : "LOST", crossing.wrong,
                        crossing.paths, counts),
            Style::kBad};
  }
  if (crossing.untested == crossing.paths) return {stage, "untested", Style::kWarning};
  // A gray failure blocks only some of the paths.
  const std::string state = crossing.cut == 0 ? "open "
                            : crossing.cut == crossing.paths
                                ? "blocked "
                                : fmt::format("{} of {} blocked, ", crossing.cut, crossing.paths);
  if (crossing.untested == 0) return {stage, state + counts, Style::kGood};
  return {stage, fmt::format("{}{}, {} of {} untested", state, counts, crossing.untested, crossing.paths),
          Style::kWarning};
}

// Names the nodes with the most wrong paths, because the findings of a large cluster show only one path.
std::string worst_path_ends(const RunReport& report) {
  constexpr std::size_t kNamed = 8;
  std::map<std::string, int> wrong;
  for (const PathRecord& path : report.paths) {
    if (path.sent + path.received == 0 || as_expected(path)) continue;
    ++wrong[path.from];
    ++wrong[path.to];
  }
  if (wrong.empty() || !Digest(report.nodes).is_large()) return "";
  std::multimap<int, std::string, std::greater<>> ranked;
  for (const auto& [node, count] : wrong) ranked.emplace(count, node);
  std::vector<std::string> names;
  for (const auto& [count, node] : ranked) names.push_back(fmt::format("{} ({})", node, count));
  return hanging("  ", "most lost or leaking paths: " + join_first(names, kNamed), report.width);
}

std::string difference(const NodeRecord& node, bool color) {
  const std::vector<std::string> lines = dump_difference(node.dump_before, node.dump_after);
  if (lines.empty()) {
    return "    " + styled("same network config, reordered", Style::kWarning, color) + "\n";
  }
  std::string text;
  for (std::size_t i = 0; i < std::min(lines.size(), kDiffLinesShown); ++i) {
    const Style style = lines[i].starts_with('-') ? Style::kBad : Style::kWarning;
    text += fmt::format("    {}\n", styled(lines[i], style, color));
  }
  if (lines.size() > kDiffLinesShown) {
    text += fmt::format("    and {} more lines\n", lines.size() - kDiffLinesShown);
  }
  return text;
}

}  // namespace

std::string render_evidence(const RunReport& report) {
  std::map<EvidenceKey, Boundary> boundaries;
  for (const FaultEvidenceRecord& evidence : report.evidence) {
    if (!evidence.impairs()) add(boundaries[evidence_key(report, evidence)], evidence.reported);
  }
  if (boundaries.empty()) return "";
  Table table;
  for (const auto& [key, boundary] : boundaries) {
    const Style missing = key.at_receiver ? Style::kPlain : Style::kWarning;
    table.add({{"From", key.boundary.from},
               {"To", key.boundary.to},
               {"Window", key.window},
               {"Fault", key.requested},
               {"Dropped at", key.at_receiver ? "receiver" : "sender"},
               {"Nodes", some_of(boundary.nodes - boundary.silent, boundary.nodes),
                boundary.silent == 0 ? Style::kPlain : missing},
               {"Dropped", boundary.dropped, boundary.dropped > 0 ? Style::kPlain : missing},
               {"Passed", boundary.passed, boundary.passed == 0 ? Style::kGood : Style::kBad},
               {"Exempt", boundary.exempt},
               {"Last pass", offset(boundary.last_passed)},
               {"First drop", first_drops(boundary)}});
  }
  return report.heading("Partition counters: packets during each fault window; times from its start") +
         table.render(report.width, report.color) + fault_start_line(report);
}

std::string render_impairments(const RunReport& report) {
  struct ImpairmentTotals {
    std::size_t nodes = 0, silent = 0;
    std::uint64_t packets = 0, segments = 0, lost = 0, duplicated = 0, held = 0;
    std::uint64_t dead = 0, connections = 0;  // connections that a gray failure broke, and all
    std::optional<std::int64_t> first, last, last_held;
  };
  std::map<EvidenceKey, ImpairmentTotals> boundaries;
  for (const FaultEvidenceRecord& evidence : report.evidence) {
    if (!evidence.impairs()) continue;
    const zonequake::WindowEvidence& reported = evidence.reported;
    ImpairmentTotals& boundary = boundaries[evidence_key(report, evidence)];
    ++boundary.nodes;
    if (reported.impaired_packets() == 0) ++boundary.silent;
    boundary.packets += reported.impaired_packets();
    boundary.segments += reported.impaired_segments();
    boundary.lost += reported.lost_packets();
    boundary.duplicated += reported.duplicated_packets();
    boundary.held += reported.held_passed_packets();
    boundary.dead += reported.gray_connections();
    boundary.connections += reported.gray_connections() + reported.spared_connections();
    keep_most(boundary.last_held, reported.last_held_mono_ns(), reported.until_mono_ns());
    keep_least(boundary.first, reported.first_impaired_mono_ns(), reported.from_mono_ns());
    keep_most(boundary.last, reported.last_impaired_mono_ns(), reported.until_mono_ns());
  }
  if (boundaries.empty()) return "";
  const bool gray =
      std::ranges::any_of(boundaries, [](const auto& boundary) { return boundary.second.connections > 0; });
  Table table;
  for (const auto& [key, boundary] : boundaries) {
    const double segments = static_cast<double>(boundary.segments);
    std::vector<Table::Cell> row{
        {"From", key.boundary.from},
        {"To", key.boundary.to},
        {"Window", key.window},
        {"Impairment", key.requested},
        {"At", key.at_receiver ? "receiver" : "sender"},
        {"Nodes", some_of(boundary.nodes - boundary.silent, boundary.nodes),
         boundary.silent == 0 ? Style::kPlain : Style::kWarning},
        {"Packets", boundary.packets, boundary.packets > 0 ? Style::kPlain : Style::kWarning},
        {"Segments per packet",
         boundary.packets > 0 ? fmt::format("{:.2f}", segments / static_cast<double>(boundary.packets)) : "",
         Style::kPlain, Table::Align::kRight},
        {"Lost", boundary.lost},
        {"Duplicated", boundary.duplicated},
        {"Sent after end",
         boundary.last_held ? fmt::format("{}, to {}", boundary.held, signed_duration(*boundary.last_held))
                            : std::to_string(boundary.held),
         Style::kPlain, Table::Align::kRight},
        {"First, last", boundary.first && boundary.last
                            ? fmt::format("{}, {}", offset(boundary.first), offset(boundary.last))
                            : "none"}};
    if (gray) row.push_back({"Dead connections", some_of(boundary.dead, boundary.connections)});
    table.add(std::move(row));
  }
  return report.heading(
             "Delay, loss and rate counters: packets during each fault; first packet timed from the fault's start, "
             "last from its end") +
         table.render(report.width, report.color);
}

std::string render_paths(const RunReport& report) {
  if (report.paths.empty()) return "";
  std::vector<std::string> stages;
  std::map<std::pair<std::string, std::string>, std::map<std::string, Crossing>> crossings;
  for (const PathRecord& path : report.paths) {
    add_once(stages, path.stage);
    add(crossings[{report.group_of(path.from), report.group_of(path.to)}][path.stage], path);
  }
  Table table;
  for (auto& [pair, by_stage] : crossings) {
    std::vector<Table::Cell> row{{"From", pair.first}, {"To", pair.second}};
    for (const std::string& stage : stages) row.push_back(crossing_cell(stage, by_stage[stage]));
    table.add(std::move(row));
  }
  return report.heading("Paths: probes received/sent") + table.render(report.width, report.color) +
         worst_path_ends(report);
}

std::string render_dumps(const RunReport& report) {
  std::vector<std::string> missing;
  std::vector<NodeMessage> differences;
  std::size_t equal = 0;
  std::size_t with_agent = 0;
  for (const NodeRecord& node : report.nodes) {
    if (node.agentless()) continue;
    ++with_agent;
    if (node.dump_before.empty() || node.dump_after.empty()) {
      missing.push_back(node.name);
    } else if (node.dump_before == node.dump_after) {
      ++equal;
    } else {
      const bool left = !changes_between(node.dump_before, node.dump_after).left.empty();
      differences.push_back({fmt::format("  {}: {}\n{}", node.name,
                                         left ? styled("zonequake left changes behind", Style::kBad, report.color)
                                              : styled("changed by other software", Style::kWarning, report.color),
                                         difference(node, report.color)),
                             node.name, left ? "left" : "changed"});
    }
  }
  if (report.nodes.empty()) return "";
  std::string text = report.heading("Network configuration before and after the run");
  if (equal > 0) {
    text += fmt::format("  {} on {} of {} nodes\n", styled("identical", Style::kGood, report.color), equal, with_agent);
  }
  const Digest digest(report.nodes);
  for (const std::string& difference : digest.texts(differences))
    text += difference.ends_with('\n') ? difference : fold(difference + "\n", report.width);
  if (!missing.empty()) {
    text +=
        fold(fmt::format("  {} on: {}\n", styled("not captured", Style::kWarning, report.color), digest.list(missing)),
             report.width);
  }
  return text;
}

}  // namespace zq
