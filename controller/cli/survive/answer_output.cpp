#include "controller/cli/survive/answer_output.h"

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/terminal.h"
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

}  // namespace

void print_answer(const SurviveArguments& arguments, const Survival& survival) {
  const int fd = ::fileno(arguments.terminal());
  print_now(arguments.terminal(), "\n" + survival.text(terminal_width(fd), wants_color(fd)) + "\n");
}

Result<int> publish_answer(const SurviveArguments& arguments, const Survival& survival, const Store& store,
                           ResultFiles& files) {
  ZQ_RETURN_IF_ERROR(files.add(survival, store));
  nlohmann::json document = survival.json();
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
  return exit_code_of(survival);
}

void write_answer_page(const SurviveArguments& arguments, const std::string& path, nlohmann::json document) {
  hide_machine_paths(document);
  const Status written = write_results(path, html_page(json_line(document)));
  print_now(arguments.terminal(), fmt::format("Web page: {}\n", written ? path : written.error().message));
}

}  // namespace zq
