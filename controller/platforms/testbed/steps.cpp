#include "controller/platforms/testbed/steps.h"

#include <future>
#include <map>
#include <thread>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

constexpr auto kPauseBetweenAttempts = std::chrono::milliseconds(250);

struct RunningStep {
  const StepRecipe& recipe;
  const std::size_t number;  // the step's position in its recipe list, from 1
  const TemplateContext& context;
  const std::stop_token& stop;
};

Result<std::string> attempt_step(const RunningStep& step, const StepTarget& target) {
  ZQ_TRY(SpawnRequest request, plan_step(step.recipe, target, step.context));
  const std::string stem = fmt::format("{}/{:02}-{}{}", request.directory, step.number, target.node->name,
                                       target.app == nullptr ? "" : "-" + target.app->name);
  request.output = stem + ".out";
  request.errors = stem + ".err";
  ZQ_RETURN_IF_ERROR(write_file(request.output, ""));
  ZQ_RETURN_IF_ERROR(write_file(request.errors, ""));
  ZQ_TRY(const int code, run_program(request, step.recipe.timeout, step.stop));
  if (code == 0) return read_file(request.output);
  std::string said = excerpt_of(request.errors);
  if (said.empty()) said = excerpt_of(request.output);
  if (said.empty()) said = "(no output)";
  return fail(ErrorCode::kUnavailable, "exit code {}: {}", code, said);
}

// Runs a recipe step for one node (and app), and retries until it succeeds or the step's `retry` time has passed.
Result<std::string> run_on(const RunningStep& step, const StepTarget& target) {
  const MonoTime last_start = mono_now() + step.recipe.retry;
  for (;;) {
    auto result = attempt_step(step, target);
    if (result) return result;
    if (result.error().code != ErrorCode::kUnavailable || mono_now() >= last_start) {
      return std::unexpected(
          std::move(result).error().with_context(fmt::format("step '{}' on {}", step.recipe.name, target.node->name)));
    }
    std::this_thread::sleep_for(kPauseBetweenAttempts);
  }
}

// Runs a recipe step for each of its nodes (and apps); returns the output of the last execution.
Result<std::string> run_on_all(const RunningStep& step, const std::vector<StepTarget>& targets) {
  std::vector<std::future<Result<std::string>>> results;  // serial steps run only in get() below
  const auto when = step.recipe.parallel ? std::launch::async : std::launch::deferred;
  for (const StepTarget& target : targets) {
    results.push_back(std::async(when, [&] { return run_on(step, target); }));
  }
  std::string output;
  for (auto& result : results) {
    ZQ_TRY(output, result.get());
  }
  return output;
}

}  // namespace

Status run_steps(const std::vector<StepRecipe>& steps, const TemplateContext& context, const std::stop_token& stop,
                 const std::function<void(const std::string&)>& progress) {
  std::map<std::string, std::string> captured;
  TemplateContext with_captures = context;
  with_captures.vars = &captured;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const StepRecipe& step = steps[i];
    ZQ_TRY(const auto targets, step_targets(step, *context.cluster));
    if (targets.empty()) continue;
    if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
    const MonoTime begin = mono_now();
    ZQ_TRY(const std::string output, run_on_all({step, i + 1, with_captures, stop}, targets));
    if (!step.capture.empty()) captured[step.capture] = trim(output);
    if (progress) {
      progress(fmt::format("{}: done on {} in {}", step.name,
                           targets.size() == 1 ? targets.front().node->name : fmt::format("{} nodes", targets.size()),
                           format_duration(mono_now() - begin)));
    }
  }
  return {};
}

}  // namespace zq::testbed
