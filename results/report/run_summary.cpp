#include "results/report/run_summary.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "agent/base/text.h"
#include "agent/toml/toml_document.h"
#include "results/records/digest.h"
#include "results/report/report.h"
#include "results/report/report_model.h"
#include "results/report/run_report.h"
#include "results/report/services/answer_headline.h"
#include "results/report/table.h"
#include "results/report/verdict_text.h"
#include "results/verdict/services/service_verdict.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

constexpr std::size_t kWidest = 100;   // longer lines are hard to read
constexpr std::size_t kHeldShown = 6;  // list at most this many expectations that held
constexpr std::size_t kViolationsShown = 2;
constexpr std::size_t kStagesShown = 3;        // of each service
constexpr std::size_t kObservation = 3;        // limit on evidence lines per expectation
constexpr std::string_view kMarks = "      ";  // the width of a mark like "FAIL", plus a gap

std::size_t text_width(const RunReport& report) {
  return report.width == kWholeLines ? kWholeLines : std::min(report.width, kWidest);
}

std::string paragraph(const RunReport& report, const std::string& text) {
  return hanging("", text, text_width(report));
}

std::size_t line_count(const std::string& text) { return static_cast<std::size_t>(std::ranges::count(text, '\n')); }

struct Line {
  VerdictDisplay display;
  const Check* observed = nullptr;  // if set, its evidence is printed under this row
};

// Wraps an expectation's evidence to `most` lines. Truncation keeps the time series and instant that decided it.
std::vector<std::string> in_lines(const RunReport& report, const Check& verdict, std::size_t width, std::size_t most) {
  const std::string code = fmt::format(" [{}]", to_string(verdict.code));
  std::vector<std::string> lines = wrap(verdict.evidence + code, width);
  if (lines.size() <= most) return lines;
  const std::string end = (verdict.at_mono_ns ? " at " + report.instant(*verdict.at_mono_ns) : "") + code;
  const std::size_t room = width - std::min(width, end.size() + 4);
  lines.resize(most);
  if (verdict.deciding_series.empty()) {
    lines.back() = wrap(lines.back(), room).front() + " ..." + end;
  } else {
    const std::string& series = verdict.deciding_series;
    // Shorten the series' name in the middle, because its last labels name the node and the zone.
    const std::size_t labels = std::min(series.find('{'), room), rest = room - labels;
    lines.back() = series.size() <= room
                       ? "... " + series + end
                       : series.substr(0, labels) + "{..." + series.substr(series.size() - rest) + end;
  }
  return lines;
}

// The widths of the three columns of the expectation list.
struct Columns {
  std::size_t title = 0, measured = 0, bound = 0;

  explicit Columns(const std::vector<Line>& lines) {
    for (const Line& line : lines) {
      title = std::max(title, length(line.display.title));
      measured = std::max(measured, length(line.display.measured));
      bound = std::max(bound, length(line.display.bound));
    }
  }
  [[nodiscard]] std::size_t beside_title() const { return kMarks.size() + 2 + measured + 2 + bound; }
};

std::string render_lines(const RunReport& report, std::vector<Line> lines, std::size_t observation_lines) {
  Columns columns(lines);
  if (columns.title + columns.beside_title() > report.width) {
    for (Line& line : lines) replace_all(line.display.measured, " after the heal", " after heal");
    columns = Columns(lines);
  }
  const std::size_t measured = columns.measured;
  // An expectation's title is wrapped if it leaves no room for the measured value and the limit.
  const std::size_t title =
      std::min(columns.title, std::max<std::size_t>(20, report.width - std::min(report.width, columns.beside_title())));
  std::string text;
  for (const Line& line : lines) {
    const VerdictDisplay& display = line.display;
    const std::vector<std::string> titles = wrap(display.title, title);
    std::string first = fmt::format("{}{}  {}", std::string(4 - display.mark.size(), ' '),
                                    styled(display.mark, display.style, report.color), titles.front());
    if (!display.measured.empty() || !display.bound.empty()) {
      first += std::string(title - length(titles.front()) + 2, ' ') + display.measured;
    }
    if (!display.bound.empty()) {
      first += std::string(measured - length(display.measured) + 2, ' ') + display.bound;
    }
    text += first + "\n";
    for (std::size_t i = 1; i < titles.size(); ++i) text += std::string(kMarks) + titles[i] + "\n";
    if (line.observed == nullptr) continue;
    for (const std::string& part :
         in_lines(report, *line.observed, text_width(report) - kMarks.size(), observation_lines)) {
      text += std::string(kMarks) + styled(part, Style::kFaint, report.color) + "\n";
    }
  }
  return text;
}

// Ranks an expectation that held: an excused outage comes first, then a measured time, then a quotation.
int weight(const ExpectationResult* result) {
  const Check& verdict = result->record;
  const bool timed = verdict.unit == "s" && verdict.measured.value_or(0) > 0;
  if (verdict.unit.empty() && verdict.violated_seconds > 1.0) return 4;
  return (timed ? 2 : 0) + (verdict.quote.empty() ? 0 : 1);
}

std::vector<const ExpectationResult*> most_informative(std::vector<const ExpectationResult*> held, std::size_t most) {
  std::ranges::stable_sort(held, std::greater{}, weight);
  held.resize(std::min(held.size(), most));
  std::ranges::sort(held);  // Sorting the pointers restores the experiment file's order.
  return held;
}

std::string render_expectations(const RunReport& report, const ReportModel& model, const Invocation& invocation,
                                std::size_t room) {
  std::vector<Line> open;
  std::vector<const ExpectationResult*> held;
  for (const std::string_view mark : {"FAIL", "?", "bug", "->"}) {
    for (const ExpectationResult& expectation : model.expectations) {
      if (expectation.display.mark == mark) open.push_back({expectation.display, &expectation.record});
    }
  }
  for (const ExpectationResult& expectation : model.expectations) {
    // Their tables show that they held.
    if (expectation.record.is_objective()) continue;
    if (expectation.display.mark == "ok") held.push_back(&expectation);
  }
  const std::string all = invocation.command(fmt::format("show {} --expectations", report.run.id));
  const auto attempt = [&](std::size_t open_shown, std::size_t held_shown, std::size_t observed) {
    std::vector<Line> lines(open.begin(), open.begin() + static_cast<std::ptrdiff_t>(open_shown));
    // A line that says "1 more" takes as much space as the expectation itself.
    if (held.size() == held_shown + 1) ++held_shown;
    for (const ExpectationResult* result : most_informative(held, held_shown)) lines.push_back({result->display});
    std::string text = render_lines(report, lines, observed);
    const std::size_t hidden = open.size() - open_shown;
    if (hidden > 0) text += fmt::format("{}{} more like these   {}\n", kMarks, hidden, all);
    if (held.size() > held_shown) {
      text += fmt::format("  {}  {} more   {}\n", styled("ok", Style::kGood, report.color), held.size() - held_shown,
                          hidden > 0 ? "" : all);
    }
    return text;
  };
  for (std::size_t observed = kObservation; observed > 0; --observed) {
    for (const std::size_t shown : {kHeldShown, kHeldShown / 2, std::size_t{0}}) {
      std::string text = attempt(open.size(), shown, observed);
      if (line_count(text) <= room) return text;
    }
  }
  // The first failure keeps its evidence, even if the summary gets too long.
  for (std::size_t i = 1; i < open.size(); ++i) open[i].observed = nullptr;
  std::size_t shown = open.size();
  while (shown > 1 && line_count(attempt(shown, 0, 1)) > room) --shown;
  return attempt(shown, 0, 1);
}

std::string headline(const RunReport& report) {
  const RunRecord& run = report.run;
  const std::string verdict = absl::AsciiStrToUpper(std::string(verdict_word(run)));
  const std::string took = run.ended_wall_ns ? rounded(Nanos{*run.ended_wall_ns - run.started_wall_ns}) : "";
  const std::string title = report.full_title();
  const std::size_t width = text_width(report);
  const std::size_t beside = verdict.size() + 2 + (took.empty() ? 0 : took.size() + 2);
  const std::vector<std::string> lines = wrap(title, width - std::min(width, beside));
  std::string text = styled(verdict, style_of(run.verdict, run.reason), report.color) + "  " +
                     styled(lines.front(), Style::kStrong, report.color);
  if (!took.empty()) {
    const std::size_t used = verdict.size() + 2 + length(lines.front()) + took.size();
    text += std::string(width == kWholeLines ? 2 : width - std::min(width, used), ' ') + took;
  }
  text += "\n";
  for (std::size_t i = 1; i < lines.size(); ++i) {
    text += std::string(verdict.size() + 2, ' ') + styled(lines[i], Style::kStrong, report.color) + "\n";
  }
  return text;
}

// Returns whether the run used a testbed, whose nodes may no longer exist.
bool was_testbed(const RunRecord& run) {
  const auto file = parse_toml(run.cluster_text, run.cluster_path);
  const auto* const keys = file ? std::get_if<TomlEntries>(&file->data) : nullptr;
  return keys != nullptr && std::ranges::find(*keys, "testbed", &TomlEntry::key) != keys->end();
}

// Returns whether the run had a packet fault that no packet matched.
bool met_nothing(const RunReport& report) {
  return !report.evidence.empty() && std::ranges::none_of(report.evidence, [](const FaultEvidenceRecord& evidence) {
    return evidence.reported.dropped_packets() + evidence.reported.impaired_packets() > 0;
  });
}

bool has_verdict_code(const RunReport& report, VerdictCode code) {
  return std::ranges::count(report.verdicts, code, &Check::code) > 0;
}

// Returns advice for an inconclusive run. Repeating it unchanged helps only if observations were missing.
std::string how_to_decide(const RunReport& report, const ReportModel& model) {
  if (met_nothing(report)) {
    return "Add a [[client]] whose traffic matches the fault, and run it again.";
  }
  for (const VerdictCode code : {VerdictCode::kPhaseTooShort, VerdictCode::kNotObserved}) {
    if (model.reason.empty() && has_verdict_code(report, code)) return std::string(info_of(code).remedy);
  }
  if (has_verdict_code(report, VerdictCode::kAssumption)) {
    Assumptions timeouts;
    for (auto& [bound, assumed] : assumptions_by_variable(report.plan.settings)) timeouts.merge(assumed);
    return fmt::format("To decide it, set {} in the cluster file's `options`.", list_options(timeouts));
  }
  return model.reason.empty() ? "Observations were missing. Run it again to decide it."
                              : "Missing evidence keeps the run from passing. Remove the cause, and run it again.";
}

// Returns the commands and advice that fit the run's verdict.
std::string next_steps(const RunReport& report, const ReportModel& model, const Invocation& invocation) {
  const RunRecord& run = report.run;
  std::vector<std::pair<std::string, std::string>> steps;
  switch (run.verdict) {
    case RunVerdict::kFailed:
      if (has_verdict_code(report, VerdictCode::kObjectiveMissed)) break;  // no expectation can change that
      steps.emplace_back("To try a corrected expectation:",
                         invocation.command(fmt::format("judge {} --experiment FILE", run.id)));
      break;
    case RunVerdict::kInconclusive:
      steps.emplace_back(how_to_decide(report, model), "");
      break;
    case RunVerdict::kInvalid:
      steps.emplace_back("The run is no evidence about the cluster. Remove the cause, and run it again.", "");
      steps.emplace_back("Node capabilities:", invocation.command(fmt::format("show {} --nodes", run.id)));
      break;
    case RunVerdict::kInterrupted:
      steps.emplace_back("Nodes heal automatically when their controller is gone.", "");
      if (was_testbed(run)) break;
      steps.emplace_back("To check the nodes:",
                         fmt::format("{} agents doctor --cluster {}", invocation.program,
                                     shell_word(run.cluster_path.empty() ? run.cluster_name : run.cluster_path)));
      break;
    case RunVerdict::kPassed:
    case RunVerdict::kAborted:
    case RunVerdict::kRunning:
      break;
  }
  if (std::ranges::any_of(model.diagnoses, [](const ExplainedFailure& failure) { return !failure.suspects.empty(); }))
    steps.emplace_back("All suspects:", invocation.command(fmt::format("why {}", run.id)));
  if (!model.codes.empty() && run.end_cause != FindingCode::kStopped) {
    steps.emplace_back("Cause and remedy:", fmt::format("{} help {}", invocation.program, model.codes.front()));
  }
  if (Digest(report.nodes).merge(model.findings).size() < model.findings.all().size()) {
    steps.emplace_back("The findings of each node:", invocation.command(fmt::format("show {} --json", run.id)));
  }
  if (!run.goes_on()) {
    steps.emplace_back("HTML report:", invocation.command(fmt::format("report {}", run.id)));
  }
  std::vector<std::string> others;
  for (const SectionInfo& section : sections()) others.push_back(fmt::format("--{}", section.name));
  std::string text;
  for (const auto& [what, command] : steps) {
    const std::string line = command.empty() ? what : what + " " + command;
    // A command is never wrapped, so that it can be copied.
    text += command.empty() || length(line) <= text_width(report) ? paragraph(report, line)
                                                                  : fmt::format("{}\n  {}\n", what, command);
  }
  return text + paragraph(report, fmt::format("More: {}, or {}, --all",
                                              invocation.command(fmt::format("show {} {}", run.id, others.front())),
                                              fmt::join(others.begin() + 1, others.end(), ", ")));
}

// A terminal gets only the first sentence. The section --expectations has all of them.
std::string render_new_in_logs(const RunReport& report, const ReportModel& model) {
  std::string text;
  for (const std::string& sentence : model.new_in_logs) {
    if (text.empty() || report.width == kWholeLines) text += hanging(std::string(kMarks), sentence, text_width(report));
  }
  return text;
}

// Renders the most important violations. The section --expectations lists all of them.
std::string render_violations(const RunReport& report, const std::vector<InvariantViolation>& violations) {
  const std::size_t most = report.width == kWholeLines ? violations.size() : kViolationsShown;
  std::string text;
  for (std::size_t i = 0; i < std::min(most, violations.size()); ++i) {
    const std::size_t hidden = i + 1 == most ? violations.size() - most : 0;
    text += hanging("   !  ",
                    fmt::format("{} [{}]{}", violations[i].full_text(), to_string(violations[i].code),
                                hidden == 0 ? "" : fmt::format("; {} more in --expectations", hidden)),
                    text_width(report));
  }
  return text;
}

}  // namespace

std::string render_summary(const RunReport& report, const Invocation& invocation) {
  const std::string head = headline(report) + "\n";
  const ReportModel model = make_report_model(report);
  const std::string tail =
      render_violations(report, merged_violations(report, model)) + render_new_in_logs(report, model) +
      render_first_suspects(model.diagnoses, text_width(report)) + "\n" + paragraph(report, model.fault_summary()) +
      (model.alerts.rules.empty() ? "" : paragraph(report, model.alerts.summary)) +
      (model.versions.empty() ? "" : paragraph(report, "Versions: " + model.versions)) +
      (report.answer ? paragraph(report, describe_answer(*report.answer)) : "") + next_steps(report, model, invocation);
  std::string middle = render_apps(report, model.apps);
  for (const ServiceSummary& service : model.services) {
    if (is_service_of_app(report.plan.apps, service.service.name)) continue;
    middle += render_service(report, service, report.width == kWholeLines ? kWholeLines : kStagesShown);
  }
  if (!model.reason.empty()) {
    middle += paragraph(report, model.codes.empty()
                                    ? "Because: " + model.reason
                                    : fmt::format("Because: {} [{}]", model.reason, fmt::join(model.codes, ", ")));
  }
  for (const std::string& remark : model.remarks) {
    for (const std::string& line : wrap(remark, text_width(report))) {
      middle += styled(line, Style::kWarning, report.color) + "\n";
    }
  }
  const std::vector<ExpectationResult>& verdicts = model.expectations;
  const bool is_whole = says_something(report.run.verdict);
  if (is_whole && verdicts.empty() && model.reason.empty()) middle += "This experiment has no expectations.\n";
  if (!is_whole && !verdicts.empty()) {
    middle += paragraph(report, fmt::format("Before the run ended, {} of {} did not hold:", verdicts.size(),
                                            plural(report.verdicts.size(), "expectation")));
  }
  if (!verdicts.empty()) {
    const std::size_t taken = line_count(head + middle + tail);
    // Output to a log is never truncated.
    const std::size_t room = report.width == kWholeLines ? kWholeLines : kSummaryLines;
    middle += render_expectations(report, model, invocation, room - std::min(room, taken));
  }
  return head + middle + tail;
}

}  // namespace zq
