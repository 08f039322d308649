#include "results/report/markdown.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/text.h"
#include "experiments/format/refusal.h"
#include "results/report/report.h"
#include "results/report/report_model.h"
#include "results/report/services/answer_headline.h"
#include "results/report/services/fault_table.h"
#include "results/report/services/fix_answer.h"
#include "results/report/services/survival.h"

namespace zq {
namespace {

// Escapes text so that Markdown shows it literally, also inside a table.
std::string plain(std::string text) {
  for (const char* sign : {"\\", "`", "*", "_", "{", "}", "[", "]", "<", ">", "|", "#", "~", "&", "$"}) {
    replace_all(text, sign, fmt::format("\\{}", sign));
  }
  replace_all(text, "@", "@<!-- -->");  // a backslash does not keep GitHub from notifying that user
  replace_all(text, "\n", " ");
  replace_all(text, "\r", " ");
  return text;
}

std::string_view icon_of(std::string_view mark) {
  if (mark == "ok") return "✅";
  if (mark == "FAIL") return "❌";
  return mark == "->" ? "🔎" : "❔";
}

std::string_view icon_of(RunVerdict verdict, std::string_view reason = {}) {
  if (passed_with_loss(verdict, reason)) return "⚠️";
  if (verdict == RunVerdict::kPassed) return "✅";
  return verdict == RunVerdict::kFailed ? "❌" : "❔";
}

std::string row(const VerdictDisplay& display) {
  return fmt::format("| {} | {} | {} | {} |\n", icon_of(display.mark), plain(display.title), plain(display.measured),
                     plain(display.bound));
}

std::string markdown_of_service(const ServiceSummary& summary) {
  if (summary.rows.empty()) return "";
  std::string text = plain(summary.heading) + ":\n\n";
  text += "| when | failed requests | recovered after | p99 then |\n|---|--:|---|---|\n";
  for (const StageRow& stage : summary.rows)
    text += fmt::format("| {} | {} | {} | {} |\n", plain(stage.when), stage.failed, stage.recovery, stage.p99);
  return text + "\n";
}

std::string markdown_of_diagnoses(std::span<const ExplainedFailure> failures) {
  std::string text;
  for (const FailureBrief& failure : failure_briefs(failures)) {
    text += fmt::format("**{}**\n\n", plain(failure.title));
    for (const std::string& line : failure.lines) text += fmt::format("- {}\n", plain(line));
    text += "\n";
    if (!failure.code.empty()) text += indented_code(failure.code, "      ") + "\n";
  }
  return text;
}

std::string markdown_of_table(const SurvivalTable& table) {
  const auto line = [](const std::vector<Table::Cell>& cells, std::string Table::Cell::* part) {
    std::string joined = "|";
    for (const Table::Cell& cell : cells) joined += fmt::format(" {} |", plain(cell.*part));
    return joined + "\n";
  };
  std::string text = fmt::format("{}:\n\n{}|", plain(table.heading), line(table.rows.front(), &Table::Cell::title));
  for (const Table::Cell& cell : table.rows.front()) text += cell.align == Table::Align::kRight ? "--:|" : "---|";
  text += "\n";
  for (const std::vector<Table::Cell>& cells : table.rows) text += line(cells, &Table::Cell::text);
  text += "\n";
  for (const std::string& note : table.notes) text += plain(note) + "\n\n";
  return text;
}

std::string markdown_of_fix(const FixText& fix) {
  std::string text = fmt::format("### {}: {}\n\n", fix.word, plain(fix.headline));
  for (const std::string& change : fix.changes) text += fmt::format("- {}\n", plain(change));
  text += "\n" + (fix.table.rows.empty() ? "" : markdown_of_table(fix.table));
  return fix.file.empty() ? text : text + plain(fix.file) + "\n\n";
}

std::string markdown_of_run(const RunReport& report, const Survival* answer) {
  constexpr std::string_view kHead = "| | expectation | measured | bound |\n|---|---|---|---|\n";
  const RunRecord& run = report.run;
  std::string text =
      fmt::format("### {} {}: {}\n\n", icon_of(run.verdict, run.reason), verdict_word(run), plain(report.full_title()));
  const ReportModel model = make_report_model(report);
  if (!model.reason.empty()) {
    text += plain(model.reason);
    for (const std::string& code : model.codes) text += fmt::format(" `{}`", code);
    text += "\n\n";
  }
  for (const std::string& remark : model.remarks) text += plain(remark) + "\n\n";
  // Only the answer for a single zone fault has tables of services, and none for those that a workload stands for.
  std::vector<SurvivalTable> shown;
  if (answer != nullptr && !answer->spec.failover && answer->faults().size() == 1) shown = answer->tables();
  for (const ServiceSummary& summary : model.services) {
    if (!std::ranges::contains(shown, summary.heading, &SurvivalTable::heading)) text += markdown_of_service(summary);
  }
  std::string open, why, held;
  std::size_t held_count = 0;
  for (const auto& [verdict, display] : model.expectations) {
    if (display.mark == "ok") {
      held += row(display);
      ++held_count;
      continue;
    }
    open += row(display);
    why += fmt::format("- {}: {}\n", plain(display.title), plain(verdict.evidence));
  }
  for (const std::string& sentence : model.new_in_logs) why += fmt::format("- {}\n", plain(sentence));
  if (!open.empty()) text += fmt::format("{}{}\n{}\n", kHead, open, why);
  if (answer == nullptr) text += markdown_of_diagnoses(model.diagnoses);
  for (const InvariantViolation& violation : merged_violations(report, model)) {
    text += fmt::format("⚠️ {} `{}`\n\n", plain(violation.full_text()), to_string(violation.code));
  }
  if (!model.alerts.rules.empty()) text += plain(model.alerts.summary) + "\n\n";
  text += fmt::format("{} On {}{}, run {}.\n", plain(model.fault_summary()), plain(run.cluster_name),
                      model.versions.empty() ? "" : " (" + plain(model.versions) + ")", run.id);
  if (held_count > 0) {
    text += fmt::format("\n<details><summary>{} held</summary>\n\n{}{}\n</details>\n",
                        plural(held_count, "expectation"), kHead, held);
  }
  return text;
}

}  // namespace

std::string render_markdown(const RunReport& report) { return markdown_of_run(report, nullptr); }

std::string render_markdown(const Survival& survival) {
  const RunVerdict verdict = survival.verdict();
  std::string text = fmt::format("## {} {}: {}\n\n", icon_of(verdict), to_string(verdict), plain(survival.headline()));
  for (const std::string& doubt : describe_doubts(survival)) text += plain(doubt) + ".\n\n";
  for (const SurvivalTable& table : survival.tables()) text += markdown_of_table(table);
  for (const RunGroup& group : runs_by_cause(survival)) {
    const std::string causes = markdown_of_diagnoses(group.first->diagnoses);
    if (!causes.empty() && survival.faults().size() > 1) text += fmt::format("#### {}\n\n", plain(group.title));
    text += causes;
  }
  for (const FixText& fix : describe_fixes(survival)) text += markdown_of_fix(fix);
  for (const std::string& risk : survival.risks()) text += fmt::format("⚠️ {}\n\n", plain(risk));
  if (const std::string missing = survival.declarations(); !missing.empty())
    text += fmt::format("    {}\n\n", fmt::join(lines_of(missing), "\n    "));
  text += "**Scope**\n\n";
  for (const std::string& sentence : survival.scope().lines()) text += fmt::format("- {}\n", plain(sentence));
  return text + "\n";
}

std::string render_markdown(const Error& error) {
  return fmt::format("### ❌ not all requested experiments ran\n\n{}\n", plain(message_with_code(error)));
}

MarkdownSection markdown_section(const RunReport& report, const Survival* answer) {
  const RunRecord& run = report.run;
  const ReportModel model = make_report_model(report);
  std::vector<std::string> notes = model.remarks;
  for (const ServiceSummary& summary : model.services) {
    for (const StageRow& stage : summary.rows) {
      if (stage.result.recovered_after > Nanos{}) notes.push_back(summary.service.name + " " + stage.text());
    }
  }
  for (const InvariantViolation& violation : merged_violations(report, model)) notes.push_back(violation.full_text());
  // The text of any other run follows the table.
  const std::string note = run.verdict == RunVerdict::kPassed ? fmt::to_string(fmt::join(notes, " · ")) : "see below";
  return {.text = markdown_of_run(report, answer),
          .verdict = run.verdict,
          .row = fmt::format("| {} | {} | {} | {} | {} |\n", icon_of(run.verdict, run.reason), run.id, plain(run.title),
                             plain(run.cluster_name), plain(note)),
          .reason = run.reason};
}

std::string markdown_document(std::span<const MarkdownSection> sections) {
  VerdictCounts counts;
  std::size_t runs = 0;
  std::string rows, all, not_passed, loss;
  for (const MarkdownSection& section : sections) {
    all += section.text + "\n";
    if (section.verdict != RunVerdict::kPassed) not_passed += section.text + "\n";
    if (!section.verdict) continue;
    ++runs;
    ++counts[{*section.verdict, verdict_word(*section.verdict, section.reason)}];
    if (passed_with_loss(*section.verdict, section.reason)) loss = section.reason;
    rows += section.row;
  }
  if (runs < 2) return all;
  std::vector<std::string> totals;
  for (const auto& [verdict, count] : counts) totals.push_back(fmt::format("{} {}", count, verdict.second));
  RunVerdict worst = not_passed.empty() ? RunVerdict::kPassed : RunVerdict::kInconclusive;
  if (counts.contains({RunVerdict::kFailed, to_string(RunVerdict::kFailed)})) worst = RunVerdict::kFailed;
  return fmt::format("## {} {} runs: {}{}\n\n| | run | experiment | cluster | notes |\n|---|---|---|---|---|\n{}\n{}",
                     icon_of(worst, loss), runs, fmt::join(totals, ", "), runs < sections.size() ? "; incomplete" : "",
                     rows, not_passed);
}

}  // namespace zq
