// Renders a run as Markdown, for pull requests and chat.
#pragma once

#include <string>

#include "results/report/run_report.h"

namespace zq {

struct Survival;  // results/report/services/survival.h

// Returns a heading with the verdict, the fault summary, and tables of the expectations. Those that did not hold are
// shown with their evidence; the others are collapsed.
[[nodiscard]] std::string render_markdown(const RunReport& report);
// Renders the headline, the tables and the scope, which the sections of the runs should follow.
[[nodiscard]] std::string render_markdown(const Survival& survival);
// Renders an error that ended a command.
[[nodiscard]] std::string render_markdown(const Error& error);

// What a run or an error contributes to the document of a command.
struct MarkdownSection {
  std::string text;
  std::optional<RunVerdict> verdict = {};  // only for a run
  std::string row = {};                    // the run's line in the table of a series
  std::string reason = {};                 // RunRecord::reason
};
// Leaves out the tables and causes that the run's `answer` shows, if the document begins with that.
[[nodiscard]] MarkdownSection markdown_section(const RunReport& report, const Survival* answer = nullptr);
// Joins the sections. With several runs, it begins with their total and a table, and omits the text of those that
// passed.
[[nodiscard]] std::string markdown_document(std::span<const MarkdownSection> sections);

}  // namespace zq
