#include "controller/explore/cluster_lab.h"

#include "controller/explore/draft.h"
#include "controller/platforms/testbed/disks.h"
#include "controller/run/offline_plan.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_check.h"
#include "results/report/report.h"

namespace zq::explore {
namespace {

using namespace std::chrono_literals;

constexpr double kTrialProbeRate = 20;  // enough to verify a fault of two seconds
constexpr std::size_t kMostUnusableInARow = 10;
constexpr RunPace kCarefulPace{.paths_after = 2s, .steady_again = 1s, .served_again = 1s, .recheck = 250ms};

}  // namespace

Result<RecordedSearch> read_search(const Store& store, RunId survey, std::span<const RunRecord> runs,
                                   Subject& subject) {
  ZQ_TRY(const RunRecord record, store.run(survey));
  ZQ_TRY(const std::vector<Series> series, store.series(survey));
  subject.has_disks &= testbed::has_disks(record.setup);
  take_voters(subject, record.plan_json);
  ZQ_RETURN_IF_ERROR(take_survey(subject, record.variables, series));
  RecordedSearch search{record.versions, {}};
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    ZQ_TRY(search.trials.emplace_back(), read_trial(store, run->id));
  }
  return search;
}

Status ClusterLab::start() {
  ZQ_TRY(const RunOutcome outcome, run_file({Purpose::kSurvey}, survey_file(), false));
  if (!says_something(outcome.verdict)) {
    return fail(outcome.verdict == RunVerdict::kAborted ? ErrorCode::kCancelled : ErrorCode::kUnavailable,
                "cannot survey {}: {}", target_.cluster().name, outcome.reason);
  }
  ZQ_TRY(const RunRecord survey, campaign_.store().run(outcome.id));
  RunSetup& setup = settings_.options.setup;
  for (const auto& [name, version] : survey.versions) setup.insert({SetupKind::kVersion, name, version});
  setup.insert({SetupKind::kOption, "--system", subject_.system});
  setup.insert({SetupKind::kOption, "--timeout", format_duration(subject_.client_timeout)});
  ZQ_TRY(const Experiment any_trial, parse_experiment(survey_file(), "survey"));
  ZQ_TRY(const auto trials, campaign_.recorded({target_, any_trial, settings_.options, /*is_generated=*/true}));
  ZQ_TRY(search_, read_search(campaign_.store(), survey.id, trials, subject_));
  return {};
}

Status ClusterLab::check(const std::string& file) const {
  ZQ_TRY(const Experiment experiment, parse_experiment(file, "trial"));
  ZQ_RETURN_IF_ERROR(check_against(experiment, target_.cluster()));
  std::map<std::string, double> bounds = subject_.bounds;
  bounds.erase("replicas");  // the planner counts them itself
  return plan_for_any_leader(experiment, target_.cluster(), bounds).transform([](const auto&) {});
}

Result<RunOutcome> ClusterLab::run_file(const TrialKey& key, const std::string& file, bool brisk,
                                        const std::optional<RateTest>& test) {
  std::string name = key.trial.empty() ? "survey" : key.trial;
  std::ranges::replace_if(name, [](char c) { return c == '/' || c == ' '; }, '-');
  ZQ_TRY(const Experiment experiment, parse_experiment(file, name + ".toml"));
  ZQ_RETURN_IF_ERROR(check_against(experiment, target_.cluster()));
  RunOptions options = settings_.options;
  options.labels.merge(key.labels());
  options.labels[kSubjectLabel] = subject_.system;
  options.arm.probe_rate = kTrialProbeRate;
  options.samples_connections = key.is_plain_control();
  options.rate_test = test;
  options.until_failed = test.has_value();
  options.pace = brisk ? kBriskPace : kCarefulPace;
  if (brisk && !target_.cluster().is_real()) options.lead = kBriskLead;
  return campaign_.run({target_, experiment, std::move(options), /*is_generated=*/true, settings_.folder}, nullptr);
}

Status ClusterLab::run(const TrialKey& key, const std::string& file, bool brisk) {
  ZQ_TRY(const RunOutcome outcome, run_file(key, file, brisk));
  return take_trial(outcome);
}

Status ClusterLab::run_at(const RateTest& test, const TrialKey& key, const std::string& file) {
  ZQ_TRY(const RunOutcome outcome, run_file(key, file, /*brisk=*/false, test));
  return take_trial(outcome);
}

Status ClusterLab::take_trial(const RunOutcome& outcome) {
  ZQ_TRY(const TrialRecord record, read_trial(campaign_.store(), outcome.id));
  search_.trials.push_back(record);
  settings_.show(record);
  if (!outcome.guard.empty()) {
    return fail(ErrorCode::kCancelled, "{}{}", outcome.reason,
                record.damage.empty() ? "" : fmt::format(". {}; check the cluster before you resume", record.damage));
  }
  unusable_in_a_row_ = record.unusable.empty() ? 0 : unusable_in_a_row_ + 1;
  if (unusable_in_a_row_ == kMostUnusableInARow)
    return fail(ErrorCode::kUnavailable, "{} trials in a row were unusable: {}", kMostUnusableInARow, record.unusable);
  return campaign_.restore();
}

}  // namespace zq::explore
