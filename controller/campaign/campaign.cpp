#include "controller/campaign/campaign.h"

#include <filesystem>

#include "agent/base/list.h"
#include "results/store/inventory.h"

namespace zq {
namespace {

RunSetup whole_setup(const RunRequest& request) {
  RunSetup setup = request.options.setup;
  setup.merge(request.target.setup());
  if (!request.is_generated) {
    // The name matters, because known deviations refer to it.
    const std::filesystem::path path = request.experiment.path;
    setup.insert({SetupKind::kExperiment, path.filename(), digest_of(request.experiment.text)});
  }
  return setup;
}

bool is_pass_without_evidence(const Store& store, const RunRecord& run) {
  if (run.verdict != RunVerdict::kPassed) return false;
  const auto missing = missing_data(store, run.id);
  return !missing || !missing->empty();
}

}  // namespace

Result<RunOutcome> Campaign::run(const RunRequest& request, RunListener* listener) {
  if (context_.stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  ZQ_RETURN_IF_ERROR(restore());
  ZQ_RETURN_IF_ERROR(prepare(request.target, listener == nullptr));
  RunOptions options = request.options;
  options.setup = whole_setup(request);
  RunListener silent;
  ZQ_TRY(RunOutcome outcome,
         request.target.run(context_, request.experiment, options, listener != nullptr ? *listener : silent));
  look_for_damage(outcome.id);
  return outcome;
}

Status Campaign::prepare(RunTarget& target, bool is_silent) {
  if (last_ != &target) ZQ_RETURN_IF_ERROR(release());
  last_ = &target;
  ZQ_RETURN_IF_ERROR(target.start(context_));
  const CampaignContext silent{context_.store, context_.stop, [](const std::string&) {}};
  Status prepared = target.prepare(is_silent ? silent : context_);
  constexpr std::array kFinal{ErrorCode::kInput, ErrorCode::kExists, ErrorCode::kCancelled};
  if (prepared || contains(kFinal, prepared.error().code)) return prepared;
  // The cluster may be unhealthy. The run's check of the steady state decides that, and records it.
  context_.print(prepared.error().message);
  return {};
}

void Campaign::look_for_damage(RunId run) {
  // A failed step may be a restart or the undo of a hook. A failed store may have lost any of the other findings.
  constexpr std::array kSigns{FindingCode::kHealFailed, FindingCode::kNotRestored, FindingCode::kStepFailed,
                              FindingCode::kStoreFailed};
  const auto events = context_.store.events(run);
  if (!events) return report_damage(run, events.error().message);
  const Findings findings = findings_in(*events);
  for (const RunFinding& finding : findings.all()) {
    if (contains(kSigns, finding.code)) return report_damage(run, finding.text);
  }
  // A run that ended early has no findings about its agents' steps.
  const auto steps = context_.store.processes(run);
  if (!steps) return report_damage(run, steps.error().message);
  for (const ProcessRecord& step : *steps) {
    if (step.heals && !step.error.empty())
      return report_damage(run, fmt::format("the step '{}' on {} failed: {}", step.step, step.node, step.error));
  }
}

void Campaign::report_damage(RunId run, const std::string& cause) {
  damage_ = fmt::format("run {} may have damaged {}: {}", run, last_->cluster().name, cause);
}

Status Campaign::restore() {
  if (damage_.empty()) return {};
  if (!last_->is_disposable())
    return fail(ErrorCode::kUnavailable, "cannot inject a further fault: {}; check the cluster first", damage_);
  context_.print("replacing the testbed, because " + damage_);
  ZQ_RETURN_IF_ERROR(last_->discard());
  damage_.clear();
  return {};
}

Result<std::vector<RunRecord>> Campaign::recorded(const RunRequest& request) {
  const std::string hash = setup_hash(whole_setup(request));
  ZQ_TRY(std::vector<RunRecord> runs, context_.store.runs({request.options.labels, {}, RunFilter::kAll}));
  std::erase_if(runs, [&](const RunRecord& run) { return run.setup_hash != hash; });
  std::erase_if(runs, [&](const RunRecord& run) { return is_pass_without_evidence(context_.store, run); });
  if (runs.empty()) return runs;
  if (!live_versions_.contains(&request.target)) {
    ZQ_TRY(live_versions_[&request.target], request.target.live_versions(context_, request.experiment));
  }
  const RunTarget::Versions& versions = live_versions_.at(&request.target);
  std::erase_if(runs, [&](const RunRecord& run) { return !std::ranges::includes(run.versions, versions); });
  return runs;
}

}  // namespace zq
