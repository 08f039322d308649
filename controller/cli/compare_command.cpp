#include <unistd.h>

#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/progress.h"
#include "controller/cli/results_access.h"
#include "results/compare/comparison_json.h"
#include "results/compare/comparison_text.h"
#include "results/compare/release_text.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct CompareArguments {
  std::string database = default_db();
  std::vector<std::string> sides;
  std::string fail_on, cluster;
  bool json = false;
};

bool names_report(const std::string& side) { return has_extension(side, ".json") || has_extension(side, ".html"); }

Result<int> compare_reports(const CompareArguments& arguments) {
  if (arguments.sides.size() != 2 || !std::ranges::all_of(arguments.sides, names_report))
    return fail(ErrorCode::kInput, "cannot compare a report with anything but one other report");
  ZQ_TRY(const auto before, comparison::read_release_results(arguments.sides.front()));
  ZQ_TRY(const auto now, comparison::read_release_results(arguments.sides.back()));
  const auto check = comparison::ReleaseCheck::of(before, now);
  fmt::print("{}", arguments.json ? json_indented(release_check_json(check)) + "\n"
                                  : render_release_check(check, terminal_width(), wants_color(STDOUT_FILENO)));
  if (arguments.fail_on.empty()) return kExitPassed;
  return arguments.fail_on == "failure" && !check.still_fails.empty() ? kExitFailed : exit_code_of(check.verdict());
}

Result<int> compare(const CompareArguments& arguments) {
  const auto is_report = [](const std::string& side) { return names_report(side) && !side.contains('='); };
  if (std::ranges::any_of(arguments.sides, is_report)) return compare_reports(arguments);
  ZQ_TRY(const Store store, open_results(arguments.database, arguments.sides));
  ZQ_TRY(const comparison::Comparison found,
         comparison::compare_runs(store, arguments.sides, arguments.cluster, progress_printer("runs")));
  fmt::print("{}", arguments.json ? comparison::comparison_json(found)
                                  : comparison::render_comparison(found, terminal_width(), wants_color(STDOUT_FILENO)));
  if (arguments.fail_on.empty()) return kExitPassed;
  return exit_code_of(found.verdict(arguments.fail_on == "failure"));
}

}  // namespace

void add_compare_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<CompareArguments>();
  CLI::App* command =
      app.add_subcommand("compare", "Find statistically significant differences between groups of runs");
  command->footer(
      "A and B each select a group of runs:\n"
      "release=7    by label (run --label), or by the version of a system or agent\n"
      "12..21       by number; also 3,5,7..9\n"
      "last:10      the 10 newest\n"
      "2026-12-01..2026-12-07    by start date (UTC)\n\n"
      "A and B can also be two pages or JSON files of `survive` or `failover`, from one run of each version. The "
      "result is what fails newly, what was repaired, and how the times moved.\n\n"
      "Only runs of an identical experiment file, or of the same test of `survive` or `failover`, are compared. Runs "
      "that were invalid, aborted, interrupted or "
      "short of CPU are counted but excluded. With 10 runs in each group, a 33 % slowdown is detected if "
      "variance is low. Interleave the runs, as `zonequake run --variant` does; otherwise drift over time cannot be "
      "distinguished from a "
      "version change.\n\n"
      "Examples:\n"
      "zonequake compare release=6 release=7\n"
      "zonequake compare last-release.html new.html --fail-on regression\n"
      "zonequake compare release=6 last:10 --fail-on regression\n\n"
      "Exit code: 0, 64 bad input, 70 internal error or results unreachable. With --fail-on: 1 if there is a "
      "regression or such a failure, and 2 if one may have been missed. That is the case if there are too few usable "
      "or conclusive runs, "
      "abort_if or a guard ended a run of a newer group, the newest group lacks an experiment or has a different "
      "version of it, or a quantity is no longer measured or is judged by a different expectation. The last "
      "lines of the output give the reason.");
  command
      ->add_option("runs", arguments->sides,
                   "Groups of runs, baseline first; each is compared with the one before it, and three or more are "
                   "also tested for a trend")
      ->required()
      ->expected(-2)  // or more
      ->option_text("A B [C]...");
  command
      ->add_option("--fail-on", arguments->fail_on,
                   "Exit with 1 on a regression; with 'failure', also if a run of the last group failed")
      ->check(CLI::IsMember({"regression", "failure"}));
  command->add_option("--cluster", arguments->cluster, "Compare only the runs on this cluster")->option_text("NAME");
  command->add_option("--db", arguments->database, kResultsHelp);
  command->add_flag("--json", arguments->json, "Print as JSON, with the values of every run");
  on_call(command, arguments, exit_code, compare, report_results_error);
}

}  // namespace zq
