#include "controller/cli/survive/answer_output.h"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/terminal.h"
#include "results/compare/release_text.h"
#include "results/report/html.h"
#include "results/report/run_json.h"
#include "results/report/run_summary.h"
#include "results/store/logs.h"

namespace zq {
namespace {

Status print_answer_json(const SurviveArguments& arguments, nlohmann::json document, const Survival& survival,
                         const Store& store) {
  for (const SurvivalRun& run : survival.runs) {
    if (arguments.listen.logs != LogDetail::kWhole) break;
    ZQ_TRY(document["logs"][std::to_string(run.id)], recorded_logs(store, run.id).transform(logs_json));
  }
  fmt::print("{}\n", json_indented(document));
  return {};
}

// Shows what has changed since the baseline, and adds that to the answer's `document`.
Result<RunVerdict> add_release_check(const SurviveArguments& arguments, nlohmann::json& document, ResultFiles& files) {
  ZQ_TRY(const auto now, comparison::ReleaseResults::of(document));
  const auto check = comparison::ReleaseCheck::of(*arguments.baseline_results, now);
  const int fd = ::fileno(arguments.terminal());
  print_now(arguments.terminal(), render_release_check(check, terminal_width(fd), wants_color(fd)) + "\n");
  files.add_comparison(check.verdict(), render_release_check(check, kWholeLines, /*color=*/false));
  document["baseline"] = release_check_json(check);
  return check.verdict();
}

}  // namespace

void print_answer(const SurviveArguments& arguments, const Survival& survival) {
  const int fd = ::fileno(arguments.terminal());
  print_now(arguments.terminal(), "\n" + survival.text(terminal_width(fd), wants_color(fd)) + "\n");
}

Result<int> publish_answer(const SurviveArguments& arguments, const Survival& survival, const Store& store,
                           ResultFiles& files) {
  ZQ_RETURN_IF_ERROR(files.add(survival, store));
  nlohmann::json document = survival.json();
  int code = exit_code_of(survival);
  if (arguments.baseline_results) {
    ZQ_TRY(const RunVerdict verdict, add_release_check(arguments, document, files));
    if (arguments.variants.fail_on == "regression") code = exit_code_of_regressions(survival, verdict);
  }
  if (arguments.json) ZQ_RETURN_IF_ERROR(print_answer_json(arguments, document, survival, store));

  std::set<RunId> ids;
  for (const StepResult& step : survival.steps) ids.insert(step.id);
  if (ids.size() > 1) ids.erase(0);
  ZQ_TRY(document["pages"], pages_of_runs(survival, store, arguments.listen.logs));
  std::filesystem::path beside_db = arguments.db;
  beside_db.replace_filename(fmt::format("zonequake-{}-{}.html", survival.spec.command(), *ids.rbegin()));
  write_answer_page(arguments, arguments.page.empty() ? beside_db.string() : arguments.page, std::move(document));
  const Invocation invocation = own_invocation(arguments.db);
  const auto failed = std::ranges::find_if(
      survival.runs, [](const SurvivalRun& of) { return !of.diagnoses.empty() || !of.with_wrong_writes.empty(); });
  if (failed != survival.runs.end()) {
    print_now(arguments.terminal(),
              fmt::format("{}: {}\n", failed->with_wrong_writes.empty() ? "All suspects" : "The wrong writes",
                          invocation.command(fmt::format("why {}", failed->id))));
  }
  const RunId example = failed != survival.runs.end() ? failed->id : *ids.begin();
  print_now(arguments.terminal(),
            fmt::format("Proof and details of a run: {}\n", invocation.command(fmt::format("show {}", example))));
  return code;
}

void write_answer_page(const SurviveArguments& arguments, const std::string& path, nlohmann::json document) {
  hide_machine_paths(document);
  const Status written = write_results(path, html_page(json_line(document)));
  print_now(arguments.terminal(), fmt::format("Web page: {}\n", written ? path : written.error().message));
}

}  // namespace zq
