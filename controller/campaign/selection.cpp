#include "controller/campaign/selection.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"

namespace zq {

Status check_all_selected_run(const std::vector<std::string>& selection, const std::vector<std::string>& clusters,
                              const std::vector<const Experiment*>& chosen, const std::vector<CatalogueEntry>& unfit) {
  // An empty selection matches every experiment.
  const auto check = [&](const std::vector<std::string>& word) -> Status {
    const auto is_meant = [&](const Experiment* experiment) { return is_selected(*experiment, word); };
    if (std::ranges::any_of(chosen, is_meant)) return {};
    std::vector<std::string> lacks;
    for (const CatalogueEntry& entry : unfit) {
      if (is_meant(&entry.experiment)) add_once(lacks, entry.why_not.front());
    }
    return fail(ErrorCode::kInput, "{}no selected experiment can run on {}{}{}",
                word.empty() ? "" : fmt::format("--select {}: ", word.front()), fmt::join(clusters, " or "),
                lacks.empty() ? "" : ": ", fmt::join(lacks, "; "));
  };
  for (const std::string& word : selection) ZQ_RETURN_IF_ERROR(check({word}));
  return check({});
}

Status check_selected_ran(const std::vector<std::string>& selection, const std::vector<std::string>& clusters,
                          const RunSeries& series) {
  std::vector<const Experiment*> ran;
  std::vector<CatalogueEntry> unfit;
  for (const SeriesEntry& entry : series.entries()) {
    if (!entry.is_skipped || entry.done > 0) {
      ran.push_back(&entry.request.experiment);
      continue;
    }
    unfit.emplace_back().experiment = entry.request.experiment;
    unfit.back().why_not = {entry.why_unfit};
  }
  return check_all_selected_run(selection, clusters, ran, unfit);
}

}  // namespace zq
