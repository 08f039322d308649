#include "results/report/run_report.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <set>

#include "agent/base/list.h"
#include "experiments/format/cluster/cluster.h"
#include "results/answer/stored_answer.h"
#include "results/report/alerts.h"
#include "results/report/table.h"

namespace zq {
namespace {

void name_groups(RunReport& report) {
  for (const NodeRecord& node : report.nodes) {
    std::string& name = report.group_names[node.group];
    if (name.empty()) name = place_name(report.nodes, {node.group});
    report.group_of_node[node.name] = name;
  }
  for (const auto& [group, name] : report.plan.external_groups) report.group_names[group] = name;
}

}  // namespace

Result<RunReport> RunReport::load(const Store& store, RunId run, LogDetail detail) {
  RunReport report;
  report.log_detail = detail;
  RecordedRun& recorded = report;
  ZQ_TRY(recorded, RecordedRun::load(store, run, is_alert_signal));
  ZQ_TRY(report.answer, stored_answer(store, run));
  name_groups(report);
  return report;
}

std::string RunReport::accepted() const {
  const StepResult* const step = answer ? answer->step_of(run.id) : nullptr;
  return step != nullptr ? step->accepted : "";
}

std::string signed_duration(std::int64_t ns) { return (ns < 0 ? "-" : "+") + format_duration(Nanos{std::abs(ns)}); }

std::string around_fault(std::int64_t ns) { return ns == 0 ? "T" : "T" + signed_duration(ns); }

std::string RunReport::full_title() const {
  if (run.caveat.empty() || plan.systems.empty()) return run.title;
  std::vector<std::string> names;
  for (const RecordedSystem& system : plan.systems) add_once(names, system.name);
  return fmt::format("{} ({})", run.title, fmt::join(names, ", "));
}

std::string RunReport::instant(std::int64_t mono_ns) const {
  if (!run.fault_mono_ns) return signed_duration(mono_ns - run.started_mono_ns);
  return around_fault(mono_ns - *run.fault_mono_ns);
}

std::string RunReport::heading(const std::string& title) const {
  std::string text = "\n";
  for (const std::string& line : wrap(title, width)) {
    text += styled(line, Style::kStrong, color) + "\n";
  }
  return text;
}

std::string RunReport::instant_or_never(const std::optional<std::int64_t>& mono_ns) const {
  return mono_ns ? instant(*mono_ns) : "never";
}

std::string RunReport::group_of(const std::string& node) const {
  const auto found = group_of_node.find(node);
  return found == group_of_node.end() ? node : found->second;
}

std::string place_name(const std::vector<NodeRecord>& nodes, const std::set<std::uint32_t>& groups) {
  std::vector<std::string> zones;
  std::set<std::string> elsewhere;
  for (const NodeRecord& node : nodes) {
    if (groups.contains(node.group)) {
      add_once(zones, node.zone);
    } else {
      elsewhere.insert(node.zone);
    }
  }
  std::vector<std::string> names = zones;
  std::ranges::replace(names, std::string(kNeverLostZone), std::string("outside"));
  std::string text = fmt::format("{}", fmt::join(names, "+"));
  const bool own_zones = std::ranges::none_of(zones, [&](const std::string& zone) { return elsewhere.contains(zone); });
  if (own_zones) return text;
  return fmt::format("group{} {} ({})", groups.size() == 1 ? "" : "s", fmt::join(groups, "+"), text);
}

BoundaryName boundary_name(const RunReport& report, const std::string& node, std::uint32_t group, bool egress) {
  const auto peer = report.group_names.find(group);
  const std::string here = report.group_of(node);
  const std::string there = peer == report.group_names.end() ? fmt::format("group {}", group) : peer->second;
  return egress ? BoundaryName{here, there} : BoundaryName{there, here};
}

EvidenceKey evidence_key(const RunReport& report, const FaultEvidenceRecord& evidence) {
  EvidenceKey key{.begins = evidence.reported.from_mono_ns(),
                  .window = {},
                  .boundary = boundary_name(report, evidence.node, evidence.reported.group(), evidence.egress()),
                  .at_receiver = !evidence.egress(),
                  .requested = evidence.requested.empty() && !evidence.impairs() ? "drop" : evidence.requested};
  if (!report.run.fault_mono_ns || report.phases.empty()) {
    key.window = fmt::format("{} to {}", report.instant(evidence.reported.from_mono_ns()),
                             report.instant(evidence.reported.until_mono_ns()));
    return key;
  }
  const auto nearest = [&](std::int64_t mono_ns, auto boundary) {
    const std::int64_t at = mono_ns - *report.run.fault_mono_ns;
    return std::ranges::min_element(report.phases, {},
                                    [&](const PhaseRecord& phase) { return std::abs(phase.*boundary - at); });
  };
  const auto first = nearest(evidence.reported.from_mono_ns(), &PhaseRecord::planned_from_ns);
  const auto last = nearest(evidence.reported.until_mono_ns(), &PhaseRecord::planned_until_ns);
  key.begins = first - report.phases.begin();
  key.window = first->name;
  if (last > first) key.window += " to " + last->name;
  return key;
}

std::string some_of(std::size_t some, std::size_t all) {
  return some == all ? fmt::format("all {}", all) : fmt::format("{} of {}", some, all);
}

}  // namespace zq
