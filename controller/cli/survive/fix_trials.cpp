#include "controller/cli/survive/fix_trials.h"

#include <filesystem>

#include "agent/os/file.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/terminal.h"
#include "controller/platforms/compose/fix/changes.h"
#include "controller/platforms/compose/fix/override_file.h"
#include "results/diagnosis/library_rules.h"
#include "results/report/services/fix_answer.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr std::size_t kMostFixTrials = 3;

// Later suspects are mostly the effects of the first.
std::vector<FixNeed> needs_of_answer(const Survival& survival) {
  std::vector<FixNeed> needs;
  for (const SurvivalRun& run : survival.runs) {
    for (const ExplainedFailure& failure : run.diagnoses) {
      if (failure.diagnosis.has_cause()) needs.append_range(needs_of_parties(failure.diagnosis.suspects.front()));
    }
  }
  return needs;
}

// The user may have edited an earlier file, or made it a part of the project.
std::string free_path_of_fix(const std::string& db, const std::string& text) {
  for (unsigned number = 1;; ++number) {
    const std::filesystem::path path = std::filesystem::path(db).replace_filename(
        number == 1 ? "zonequake-fix.yaml" : fmt::format("zonequake-fix-{}.yaml", number));
    std::error_code missing;
    const std::filesystem::file_status status = std::filesystem::symlink_status(path, missing);
    if (!std::filesystem::exists(status) || (std::filesystem::is_regular_file(status) && read_file(path) == text))
      return path;
  }
}

void write_fix_file(const SurviveArguments& arguments, const Cluster& cluster, FixTrial& trial) {
  const compose::OverrideFile file = compose::override_file(cluster, trial.changes);
  if (file.text.empty()) return;
  const std::string path = free_path_of_fix(arguments.db, file.text);
  if (const Status written = write_results(path, file.text); !written)
    return print_now(arguments.terminal(), written.error().message + "\n");
  std::error_code gone;
  trial.file = std::filesystem::proximate(path, gone);
  trial.unset = file.unset;
}

// Returns the trial's own answer, which has no steps if the changed project did not serve.
Survival run_fix_trial(SurviveArguments arguments, FixTrial& trial) {
  arguments.spec.tries_fix = true;
  arguments.changes = trial.changes;
  arguments.labels = {std::string(kTriedFixLabel) + "=yes"};  // so that the user's labels select only the real project
  arguments.resume = false;
  Survival after;
  ResultFiles unused;
  const Result<int> code =
      answer_survive(arguments, unused, [&](Survival answer, Store&, const Cluster&) -> Result<int> {
        after = std::move(answer);
        return 0;
      });
  trial.steps = after.steps;
  if (!after.steps.empty()) trial.verdict = after.verdict();
  trial.ended = !code ? redact_line(code.error().message) : after.steps.empty() ? "the requests failed" : after.ended;
  return after;
}

}  // namespace

bool has_fix_to_try(const Cluster& cluster, const Survival& survival) {
  return survival.verdict() == RunVerdict::kFailed && compose::check_can_change(cluster) &&
         !compose::next_changes(cluster, needs_of_answer(survival), {}).empty();
}

void try_fixes(const SurviveArguments& arguments, const Cluster& cluster, Survival& survival) {
  std::FILE* const out = arguments.terminal();
  std::vector<FixNeed> needs = needs_of_answer(survival);
  std::vector<FixChange> tried, kept;
  while (survival.fixes.size() < kMostFixTrials && !interrupt_token().stop_requested()) {
    const std::vector<FixChange> next = compose::next_changes(cluster, needs, tried);
    if (next.empty()) return;
    tried.append_range(next);
    FixTrial trial{.changes = kept};
    trial.changes.append_range(next);
    print_now(out, survival.fixes.empty() ? "Trying a fix in a new copy.\n" : "Trying a further change.\n");
    const Survival& after = survival.tried.emplace_back(run_fix_trial(arguments, trial));
    if (trial.verdict == RunVerdict::kPassed) write_fix_file(arguments, cluster, trial);
    survival.fixes.push_back(trial);
    const int fd = ::fileno(out);
    print_now(out, "\n" + render_fix(describe_fixes(survival).back(), terminal_width(fd), wants_color(fd)) + "\n");
    // A program may refuse a setting, which the next trial then does without.
    const bool has_served =
        std::ranges::any_of(trial.steps, [](const StepResult& step) { return step.fault_lasted > Nanos{}; });
    if (!has_served) continue;
    if (trial.verdict != RunVerdict::kFailed) return;
    kept = trial.changes;
    needs = needs_of_answer(after);
  }
}

}  // namespace zq
