#include "controller/cli/compare_command.h"

#include <unistd.h>

#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "results/compare/comparison_json.h"
#include "results/compare/comparison_text.h"
#include "results/report/table.h"

namespace zq {
namespace {

using comparison::Word;

struct CompareArguments {
  std::string database = default_db();
  std::vector<std::string> sides;
  std::string fail_on;
  bool strict = false;
  bool json = false;
};

Result<int> compare(const CompareArguments& arguments) {
  ZQ_TRY(const Store store, open_results(arguments.database, arguments.sides));
  ZQ_TRY(const comparison::Comparison found,
         comparison::compare_runs(store, arguments.sides, arguments.strict));
  fmt::print("{}", arguments.json ? comparison::comparison_json(found)
                                  : comparison::render_comparison(found, terminal_width(),
                                                                  wants_color(STDOUT_FILENO)));
  if (arguments.fail_on.empty()) return kExitPassed;
  if (found.has(Word::kRegression)) return kExitFailed;
  // A pipeline must not take silence for an answer.
  return found.could_tell() ? kExitPassed : kExitUndecided;
}

}  // namespace

void add_compare_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<CompareArguments>();
  CLI::App* command = app.add_subcommand(
      "compare", "Compare runs across versions, settings or times, and tell changes from chance");
  command->footer(
      "Which runs A and B are:\n"
      "release=7    with this label (run --label release=7), or this version of a system or agent\n"
      "12..21       by their numbers; also 3,5,7..9\n"
      "last:10      the newest\n"
      "2026-12-01..2026-12-07    that began on these days (UTC)\n\n"
      "Only runs of the same experiment text are compared. Those that were invalid, aborted, interrupted or "
      "short of CPU are counted and left out. With 10 runs of each side a third more is found where times are "
      "steady. Run the sides in turn, as A B B A: no test can tell a version from what changed with time.\n\n"
      "Examples:\n"
      "zonequake compare release=6 release=7\n"
      "zonequake compare release=6 last:10 --fail-on regression\n\n"
      "Exit code: 0, 64 bad input, 70 internal error, or the results cannot be reached; with --fail-on 1 if there "
      "is a regression, and 2 if one may have gone unseen: too few runs count, abort_if or a guard ended a "
      "run of a newer side, the newest side lacks an experiment "
      "or has another text of it, or something is no longer measured, or not judged by the same "
      "prediction. The last lines say which.");
  command
      ->add_option("runs", arguments->sides,
                   "The baseline, and what to compare with it; more than two are a series")
      ->required()
      ->expected(-2)  // or more
      ->option_text("A B [C]...");
  command->add_option("--fail-on", arguments->fail_on, "Exit with 1 if there is one: regression")
      ->check(CLI::IsMember({"regression"}));
  command->add_flag(
      "--strict", arguments->strict,
      "Name only what is proven to be worse or better by more than a tenth; takes twice the "
      "runs");
  command->add_option("--db", arguments->database, kResultsHelp)->capture_default_str();
  command->add_flag("--json", arguments->json, "As JSON, with the values of every run");
  on_call(command, arguments, exit_code, compare, report_results_error);
}

}  // namespace zq
