#include "results/report/markdown.h"

#include <fmt/format.h>

#include "agent/base/text.h"
#include "experiments/format/refusal.h"
#include "results/report/report.h"
#include "results/report/report_model.h"

namespace zq {
namespace {

// Escapes text so that Markdown shows it literally, also inside a table.
std::string plain(std::string text) {
  for (const char* sign : {"\\", "`", "*", "_", "{", "}", "[", "]", "<", ">", "|", "#", "~"}) {
    replace_all(text, sign, fmt::format("\\{}", sign));
  }
  replace_all(text, "\n", " ");
  return text;
}

std::string_view icon_of(std::string_view mark) {
  if (mark == "ok") return "✅";
  if (mark == "FAIL") return "❌";
  return mark == "->" ? "🔎" : "❔";
}

std::string_view icon_of(RunVerdict verdict) {
  if (verdict == RunVerdict::kPassed) return "✅";
  return verdict == RunVerdict::kFailed ? "❌" : "❔";
}

std::string row(const VerdictDisplay& display) {
  return fmt::format("| {} | {} | {} | {} |\n", icon_of(display.mark), plain(display.title), plain(display.measured),
                     plain(display.bound));
}

}  // namespace

std::string render_markdown(const RunReport& report) {
  constexpr std::string_view kHead = "| | expectation | measured | bound |\n|---|---|---|---|\n";
  const RunRecord& run = report.run;
  std::string text = fmt::format("### {} {}: {}{}\n\n", icon_of(run.verdict), verdict_word(run), plain(run.title),
                                 run.caveat.empty() ? "" : fmt::format(" ({})", run.caveat));
  const ReportModel model = make_report_model(report);
  if (!model.reason.empty()) {
    text += plain(model.reason);
    for (const std::string& code : model.codes) text += fmt::format(" `{}`", code);
    text += "\n\n";
  }
  for (const std::string& remark : model.remarks) text += plain(remark) + "\n\n";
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
  if (!open.empty()) text += fmt::format("{}{}\n{}\n", kHead, open, why);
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

std::string render_markdown(const Error& error) {
  return fmt::format("### ❌ not all requested experiments ran\n\n{}\n", plain(message_with_code(error)));
}

}  // namespace zq
