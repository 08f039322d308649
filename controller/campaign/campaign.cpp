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
  ZQ_RETURN_IF_ERROR(prepare(request, listener == nullptr));
  RunOptions options = request.options;
  options.setup = whole_setup(request);
  RunListener silent;
  ZQ_TRY(RunOutcome outcome,
         request.target.run(context_, request.experiment, options, listener != nullptr ? *listener : silent));
  unchecked_ = LastRun{outcome, request.is_generated, request.log_folder};
  return outcome;
}

Status Campaign::prepare(const RunRequest& request, bool is_silent) {
  RunTarget& target = request.target;
  if (last_ != &target) ZQ_RETURN_IF_ERROR(release());
  last_ = &target;
  ZQ_RETURN_IF_ERROR(target.start(context_));
  const CampaignContext silent{context_.store, context_.stop, [](const std::string&) {}};
  Status prepared = target.prepare(is_silent ? silent : context_, request.experiment);
  constexpr std::array kFinal{ErrorCode::kInput, ErrorCode::kExists, ErrorCode::kCancelled};
  if (prepared || contains(kFinal, prepared.error().code)) return prepared;
  // The cluster may be unhealthy. The run's check of the steady state decides that, and records it.
  context_.print(prepared.error().message);
  return {};
}

Status Campaign::restore() {
  if (!unchecked_) return {};
  const Aftermath left = read_aftermath(context_.store, unchecked_->outcome.id);
  ZQ_RETURN_IF_ERROR(check_may_go_on(*unchecked_, left));
  std::string damage = left.unhealed.empty() ? left.damage : left.unhealed;
  if (damage.empty() && last_->is_replaceable()) damage = left.outage;
  if (last_->is_disposable() && !damage.empty()) ZQ_RETURN_IF_ERROR(replace_testbed(*unchecked_, damage));
  unchecked_.reset();
  return {};
}

Status Campaign::check_may_go_on(const LastRun& last, const Aftermath& left) const {
  const RunOutcome& outcome = last.outcome;
  const Cluster& cluster = last_->cluster();
  if (!left.unhealed.empty() && !last_->is_replaceable()) {
    return fail(ErrorCode::kUnavailable,
                "cannot inject a further fault: run {} may not have healed {}: {}; check the cluster first", outcome.id,
                cluster.name, left.unhealed);
  }
  ZQ_TRY(const RunRecord record, context_.store.run(outcome.id));
  if (record.end_cause == FindingCode::kStopped) return fail(ErrorCode::kCancelled, "{}", outcome.reason);
  if (keeps_going_ || last_->is_replaceable()) return {};

  const auto refuse = [&](ErrorCode code, const char* what, const std::string& why) {
    return fail(code,
                "cannot inject a further fault into {}: run {} {}: {}; check the cluster first, or pass --keep-going",
                cluster.name, outcome.id, what, why);
  };
  if (cluster.is_real() && outcome.verdict == RunVerdict::kAborted)
    return refuse(ErrorCode::kCancelled, "was aborted", outcome.reason);
  if (cluster.is_real() && !left.violation.empty())
    return refuse(ErrorCode::kUnavailable, "violated safety", left.violation);
  // A search also ends on a testbed that it cannot replace, because it would blame its later trials for the damage.
  if ((cluster.is_real() || last.is_generated) && !left.damage.empty())
    return refuse(ErrorCode::kUnavailable, "left it unhealthy", left.damage);
  return {};
}

Status Campaign::replace_testbed(const LastRun& last, const std::string& damage) {
  std::string text =
      fmt::format("replacing the testbed, because run {} may have damaged it: {}", last.outcome.id, damage);
  if (!last.log_folder.empty()) {
    // The logs go with the testbed, and are the only evidence of why a server crashed.
    const std::string logs = fmt::format("{}/logs-of-run-{}", last.log_folder, last.outcome.id);
    last_->save_logs(logs);
    text += "; its logs are in " + logs;
  }
  context_.print(text);
  return last_->discard();
}

Result<std::vector<RunRecord>> Campaign::recorded(const RunRequest& request) {
  const std::string hash = setup_hash(whole_setup(request));
  ZQ_TRY(std::vector<RunRecord> runs, context_.store.runs({request.options.labels, RunFilter::kAll}));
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
