#include "results/report/report.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "agent/base/text.h"
#include "results/records/digest.h"
#include "results/report/cluster_events.h"
#include "results/report/evidence_sections.h"
#include "results/report/fault_sections.h"
#include "results/report/report_model.h"
#include "results/report/verdict_text.h"
#include "results/verdict/history/checkers.h"

namespace zq {

namespace {

constexpr std::size_t kEventsShown = 60;
// The number of columns in the list of runs, with and without the optional ones.
constexpr std::size_t kRunColumns = 7, kRunColumnsThatMatter = 5;
constexpr std::size_t kRoomForTitles = 20;  // run list: width kept free for the title column

std::string quantity(double value, const std::string& unit) {
  if (unit == "s") return format_duration(from_seconds(value));
  return unit.empty() ? short_number(value) : short_number(value) + " " + unit;
}

std::string join_map(const std::map<std::string, std::string>& map, std::string_view sign) {
  std::string text;
  for (const auto& [name, value] : map) {
    text += fmt::format("{}{}{}{}", text.empty() ? "" : ", ", name, sign, value);
  }
  return text;
}

// Formats "name       value", with wrapped lines indented to the value.
std::string field(const RunReport& report, std::string_view name, const std::string& value) {
  return value.empty() ? "" : hanging(fmt::format("  {:<12}", name), value, report.width);
}

std::string observed(const Check& verdict) {
  std::string text(to_string(verdict.verdict));
  if (verdict.measured) text += ": " + quantity(*verdict.measured, verdict.unit);
  if (verdict.bound) text += " (bound " + quantity(*verdict.bound, verdict.unit) + ")";
  if (verdict.margin) {
    text += (*verdict.margin > 0 ? ", margin +" : ", margin ") + quantity(*verdict.margin, verdict.unit);
  }
  return text;
}

std::string took(const RunRecord& run) {
  if (!run.ended_wall_ns) return "";
  return format_duration(Nanos{*run.ended_wall_ns - run.started_wall_ns});
}

std::string render_title(const RunReport& report) {
  const RunRecord& run = report.run;
  return hanging("", fmt::format("Run {}, {}: {}", run.id, verdict_word(run), report.full_title()), report.width);
}

std::string render_setup_parts(const RunReport& report) {
  std::map<SetupKind, std::vector<std::string>> parts;
  for (const SetupPart& part : report.run.setup) parts[part.kind].push_back(part.describe());
  std::string text = parts.empty() ? "" : report.heading("Inputs, with the setup hash " + report.run.setup_hash);
  for (const auto& [kind, texts] : parts)
    text += field(report, to_string(kind), fmt::to_string(fmt::join(texts, ", ")));
  return text;
}

std::string render_setup(const RunReport& report) {
  const RunRecord& run = report.run;
  std::string text = report.heading("Setup");
  text += field(report, "verdict", std::string(verdict_word(run)));
  text += field(report, "because", run.reason);
  if (run.end_cause) text += field(report, "ended by", std::string(to_string(*run.end_cause)));
  if (!report.verdicts.empty()) {
    text += field(report, "judged by", fmt::format("rules {}", report.verdicts.front().rules));
  }
  const auto judged = std::find_if(report.events.rbegin(), report.events.rend(),
                                   [](const EventRecord& event) { return event.kind == EventKind::kJudged; });
  if (judged != report.events.rend()) text += field(report, "", judged->full_text());
  text +=
      field(report, "cluster",
            run.cluster_path.empty() ? run.cluster_name : fmt::format("{} ({})", run.cluster_name, run.cluster_path));
  text += field(report, "experiment", run.experiment_path);
  text += field(report, "caveat", run.caveat);
  const std::string lasted = took(run);
  text += field(report, "started",
                fmt::format("{}{}", format_wall(run.started_wall_ns), lasted.empty() ? "" : ", took " + lasted));
  if (run.fault_mono_ns) {
    text += field(report, "fault at",
                  fmt::format("T = start {}; node clocks are accurate to {}",
                              signed_duration(*run.fault_mono_ns - run.started_mono_ns),
                              format_duration(Nanos{run.uncertainty_ns})));
  }
  text += field(report, "labels", join_map(run.labels, "="));
  text += field(report, "versions", join_map(run.versions, " "));
  std::map<std::string, std::string> variables;
  for (const auto& [name, value] : run.variables) variables[name] = short_number(value);
  text += field(report, "variables", join_map(variables, "="));
  text += render_setup_parts(report);
  std::string bounds;
  for (const EventRecord& event : report.events) {
    if (event.kind == EventKind::kBound) bounds += hanging("  ", event.text, report.width);
  }
  return bounds.empty() ? text : text + report.heading("Bounds and their sources") + bounds;
}

// Renders each expectation with the documentation that it quotes, its definition and its evidence.
std::string render_verdicts(const RunReport& report) {
  const ReportModel model = make_report_model(report);
  std::string text;
  for (const ServiceSummary& service : model.services) text += render_service(report, service, service.rows.size());
  if (!text.empty()) text.insert(0, report.heading("Services"));
  if (const std::string apps = render_apps(report, model.apps); !apps.empty())
    text.insert(0, report.heading("Workloads") + apps);
  if (!report.verdicts.empty()) text += report.heading("Expectations");
  for (const Check& verdict : report.verdicts) {
    const VerdictDisplay display = describe_verdict(report, verdict);
    const std::string below(6, ' ');  // the width of a mark such as "FAIL", plus a gap
    text += std::string(4 - display.mark.size(), ' ') + styled(display.mark, display.style, report.color) + "  ";
    text += hanging(below, display.title, report.width).substr(below.size());
    if (!verdict.quote.empty()) text += hanging(below, fmt::format("“{}”", verdict.quote), report.width);
    text += hanging(below, fmt::format("{}: {}", verdict.expectation, verdict.definition), report.width);
    text += hanging(below, fmt::format("{}: {} [{}]", observed(verdict), verdict.evidence, to_string(verdict.code)),
                    report.width);
  }
  if (!model.new_in_logs.empty()) text += report.heading("Logs");
  for (const std::string& sentence : model.new_in_logs) text += hanging("  ", sentence, report.width);
  const std::vector<InvariantViolation> violations = merged_violations(report, model);
  if (!violations.empty()) text += report.heading("Violated invariants");
  for (const InvariantViolation& violation : violations) {
    text += hanging("   !  ", fmt::format("{} [{}]", violation.full_text(), to_string(violation.code)), report.width);
    for (const Operation& operation : violation.witness) {
      text += hanging(
          "        ",
          fmt::format("{} to {} (±{}) on {}: {}, {}", report.instant(operation.start_mono_ns),
                      report.instant_or_never(operation.end_mono_ns), format_duration(Nanos{operation.uncertainty_ns}),
                      operation.node, history::describe(operation), to_string(operation.outcome)),
          report.width);
    }
  }
  return text;
}

std::string render_phases(const RunReport& report) {
  if (report.phases.empty()) return "";
  Table table;
  // If the run ended a phase early, the stored phase times are no longer the planned ones.
  const bool is_replaced = has_event(report.events, EventKind::kEarlyEnd);
  for (const PhaseRecord& phase : report.phases) {
    const bool whole = phase.from_mono_ns && phase.until_mono_ns;
    table.add({{"Phase", phase.name},
               {is_replaced ? "Revised plan" : "Planned",
                fmt::format("{} to {}", around_fault(phase.planned_from_ns), around_fault(phase.planned_until_ns))},
               {"Actual",
                phase.from_mono_ns ? fmt::format("{} to {}", report.instant_or_never(phase.from_mono_ns),
                                                 report.instant_or_never(phase.until_mono_ns))
                                   : "not reached",
                whole ? Style::kPlain : Style::kWarning},
               {"Lasted", whole ? format_duration(Nanos{*phase.until_mono_ns - *phase.from_mono_ns}) : ""}});
  }
  return report.heading("Phases") + table.render(report.width, report.color);
}

std::string render_events(const RunReport& report) {
  std::vector<EventRecord> events = merged_events(report);
  // Omit the events about time limits derived from the cluster's timeouts: the setup section shows those limits.
  std::erase_if(events, [](const EventRecord& event) { return event.kind == EventKind::kBound; });
  if (events.empty()) return "";
  Table table;
  const std::size_t skipped = events.size() - std::min(events.size(), kEventsShown);
  for (std::size_t i = 0; i < events.size(); ++i) {
    const EventRecord& event = events[i];
    const bool violation = event.kind == EventKind::kViolation;
    if (i < skipped && !violation) continue;
    table.add(
        {{"When", report.instant(event.at_mono_ns)},
         {"Kind", std::string(to_string(event.kind)), violation ? Style::kBad : Style::kPlain},
         {"Node", event.node},
         {"Message", event.code ? fmt::format("{} [{}]", event.text, to_string(*event.code)) : event.full_text()}});
  }
  std::string title = "Events";
  if (skipped > 0) {
    title += fmt::format(" (the newest {} of {}; --json has all)", kEventsShown, events.size());
  }
  return report.heading(title) + table.render(report.width, report.color);
}

std::string render_cluster_events(const RunReport& report) {
  Table table;
  const Digest digest(report.nodes);
  for (const ClusterEvent& event : cluster_events(report)) {
    table.add({{"Seen at", report.instant(to_ns(event.at))},
               {"Nodes", digest.list(event.nodes, " ")},
               {"Change", to_plain_text(event.text)}});
  }
  const std::string rows = table.render(report.width, report.color);
  return rows.empty() ? "" : report.heading("What the cluster did") + rows;
}

std::string render_section(const RunReport& report, Section section) {
  switch (section) {
    case Section::kTimeline:
      return render_phases(report) + render_cluster_events(report) + render_events(report);
    case Section::kExpectations:
      return render_verdicts(report);
    case Section::kFaults:
      return render_processes(report) + render_measurements(report) + render_evidence(report) +
             render_impairments(report) + render_queues(report);
    case Section::kPaths:
      return render_paths(report);
    case Section::kNodes:
      return render_capabilities(report) + render_dumps(report);
    case Section::kSetup:
      return render_setup(report);
  }
  return "";
}

}  // namespace

Style style_of(RunVerdict verdict, std::string_view reason) {
  if (passed_with_loss(verdict, reason)) return Style::kWarning;
  if (verdict == RunVerdict::kPassed) return Style::kGood;
  return verdict == RunVerdict::kFailed ? Style::kBad : Style::kWarning;
}

std::string_view verdict_word(const RunRecord& run) {
  const bool copied = run.verdict == RunVerdict::kRunning && !run.goes_on();
  return copied ? "unfinished" : verdict_word(run.verdict, run.reason);
}

std::span<const SectionInfo> sections() {
  static constexpr std::array kSections = {
      SectionInfo{Section::kTimeline, "timeline", "phases, what the cluster did, and events"},
      SectionInfo{Section::kExpectations, "expectations", "each expectation with its evidence"},
      SectionInfo{Section::kFaults, "faults", "packet counters, measurements and process actions"},
      SectionInfo{Section::kPaths, "paths", "probe results between the zones for each stage"},
      SectionInfo{Section::kNodes, "nodes", "node capabilities and network configuration changes"},
      SectionInfo{Section::kSetup, "setup", "files, programs, parameters, bounds and labels"}};
  return kSections;
}

Result<std::string> render_run(const Store& store, RunId run, const std::set<Section>& wanted,
                               const Invocation& invocation, bool color, std::size_t width) {
  ZQ_TRY(RunReport report, RunReport::load(store, run));
  report.color = color;
  report.width = width == 0 ? terminal_width() : width;
  if (wanted.empty()) return render_summary(report, invocation);
  std::string text = render_title(report);
  for (const Section section : wanted) text += render_section(report, section);
  return text;
}

std::string render_runs(std::span<const RunRecord> runs, bool color, std::size_t width) {
  if (runs.empty()) return "no runs\n";
  if (width == 0) width = terminal_width();
  Table table;
  // Drop the optional columns while they would leave room for only one word of the title per line.
  for (std::size_t columns = kRunColumns; columns >= kRunColumnsThatMatter; --columns) {
    table = Table();
    for (const RunRecord& run : runs) {
      std::vector<Table::Cell> row{{"Run", run.id},
                                   {"Started", format_wall(run.started_wall_ns).substr(0, 19) + "Z"},
                                   {"Took", took(run)},
                                   {"Verdict", std::string(verdict_word(run)), style_of(run.verdict, run.reason)},
                                   {"Title", run.title},
                                   {"Cluster", run.cluster_name},
                                   {"Labels", join_map(run.labels, "=")}};
      row.erase(row.begin() + static_cast<std::ptrdiff_t>(columns), row.end());
      table.add(std::move(row));
    }
    if (table.fits(width - std::min(width, kRoomForTitles))) break;
  }
  return table.render(width, color);
}

}  // namespace zq
