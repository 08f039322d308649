// Renders recorded runs for the terminal.
#pragma once

#include <cstddef>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "results/report/run_summary.h"
#include "results/report/table.h"
#include "results/store/store.h"

namespace zq {

// The detail sections that a user can request instead of the summary.
enum class Section { kTimeline, kExpectations, kFaults, kPaths, kNodes, kSetup };
struct SectionInfo {
  Section section{};
  std::string_view name;      // the command-line flag, without "--"
  std::string_view contents;  // the flag's help text
};
// Returns all sections in display order.
[[nodiscard]] std::span<const SectionInfo> sections();

// Renders the run's title and the wanted sections, or the summary (run_summary.h) if none is wanted. A `width` of 0
// means the terminal's width. Returns kNotFound if the run does not exist.
Result<std::string> render_run(const Store& store, RunId run, const std::set<Section>& wanted,
                               const Invocation& invocation, bool color, std::size_t width = 0);

// Renders a table with a row per run. The cluster and label columns are omitted if space is short.
[[nodiscard]] std::string render_runs(std::span<const RunRecord> runs, bool color, std::size_t width = 0);

[[nodiscard]] Style style_of(RunVerdict verdict, std::string_view reason = {});
// Returns the run's verdict as text, or "unfinished" in a backup that was made while the run was in progress.
[[nodiscard]] std::string_view verdict_word(const RunRecord& run);

}  // namespace zq
