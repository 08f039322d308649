#include "controller/cli/run_series.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "results/compare/compared_runs.h"
#include "results/report/report.h"
#include "results/report/table.h"

namespace zq {
namespace {

std::string name_of(const Experiment& experiment) { return std::filesystem::path(experiment.path).stem().string(); }

}  // namespace

Result<std::vector<RunRecord>> runs_alike(const Store& store, const Experiment& experiment, const Cluster& cluster,
                                          const std::map<std::string, std::string>& labels) {
  const RunFilter filter{.labels = labels, .caveat = {}, .limit = RunFilter::kAll};
  ZQ_TRY(const std::vector<RunRecord> runs, store.runs(filter));
  std::vector<RunRecord> alike;
  for (const RunRecord& listed : runs) {
    if (listed.title != experiment.title || listed.cluster_name != cluster.name) continue;
    ZQ_TRY(RunRecord run, store.run(listed.id));
    if (run.experiment_text == experiment.text && run.cluster_text == cluster.text) alike.push_back(std::move(run));
  }
  return alike;
}

Result<std::vector<RunRecord>> runs_done(const Store& store, const Experiment& experiment, const Cluster& cluster,
                                         const std::map<std::string, std::string>& labels, std::size_t most) {
  ZQ_TRY(std::vector<RunRecord> runs, runs_alike(store, experiment, cluster, labels));
  std::vector<RunRecord> done;
  for (RunRecord& run : runs) {
    if (done.size() == most) break;
    ZQ_TRY(const std::string left_out, comparison::why_left_out(store, run));
    if (left_out.empty()) done.push_back(std::move(run));
  }
  std::ranges::reverse(done);
  return done;
}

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

std::string RunSeries::begin() {
  ++begun_;
  return planned_ < 2 ? "" : fmt::format("{} of {}", begun_, planned_);
}

void RunSeries::leave_out(const Experiment& experiment, const Cluster& cluster) {
  --planned_;
  --begun_;
  left_out_.push_back(fmt::format("{} cannot run on {}", name_of(experiment), cluster.name));
}

void RunSeries::add(const Experiment& experiment, const Cluster& cluster, RunVerdict verdict, Nanos took) {
  const std::string name = name_of(experiment);
  auto row = std::find_if(rows_.begin(), rows_.end(),
                          [&](const Row& known) { return known.name == name && known.cluster == cluster.name; });
  if (row == rows_.end()) {
    rows_.push_back({.cluster = cluster.name, .name = name, .verdicts = {}, .took = {}});
    row = std::prev(rows_.end());
  }
  ++row->verdicts[verdict];
  row->took += took;
  ++done_;
}

Status RunSeries::check_tried() const {
  if (done_ > 0 || left_out_.empty()) return {};
  return fail(ErrorCode::kInput, "no experiment was run: {}", fmt::join(left_out_, ", "));
}

std::string RunSeries::summary(Nanos elapsed, std::size_t width, bool color) const {
  if (planned_ < 2) return "";
  Table table;
  const auto whole = [](Nanos time) { return format_duration(std::chrono::duration_cast<std::chrono::seconds>(time)); };
  for (const Row& row : rows_) {
    std::vector<std::string> verdicts;
    Style style = Style::kGood;
    for (const auto& [verdict, count] : row.verdicts) {
      verdicts.push_back(count == 1 ? std::string(to_string(verdict))
                                    : fmt::format("{} x {}", count, to_string(verdict)));
      if (verdict != RunVerdict::kPassed) style = style_of(verdict);
    }
    table.add({{"cluster", row.cluster},
               {"experiment", row.name},
               {"verdicts", fmt::format("{}", fmt::join(verdicts, ", ")), style},
               {"took", whole(row.took), Style::kPlain, Table::Align::kRight}});
  }
  std::string text = table.render(width, color);
  text += fmt::format("  {} of {} runs in {}", done_, planned_, whole(elapsed));
  if (done_ < planned_) text += fmt::format("; not run: {}", planned_ - done_);
  if (!left_out_.empty()) text += fmt::format("; skipped: {}", fmt::join(left_out_, ", "));
  return text + "\n";
}

}  // namespace zq
