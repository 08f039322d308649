// Campaigns on simulated targets, whose runs end as a test decides.
#pragma once

#include "agent/base/mutex.h"
#include "controller/campaign/series.h"
#include "results/store/inventory.h"
#include "tests/unit/results/compare/recorded_series.h"

namespace zq::test {

class SimulatedCampaign : public RecordedSeries, public SeriesListener {
 protected:
  class Target final : public RunTarget {
   public:
    Target(SimulatedCampaign& test, const std::string& name) : test_(test) {
      cluster_.name = name;
      cluster_.testbed = TestbedSpec{.recipe = "recipe.toml"};
      parts.insert({SetupKind::kParameter, "side", name});
    }

    void make_real() { cluster_.testbed.reset(); }
    void make_compose() { cluster_.testbed = TestbedSpec{.recipe = {}, .compose = ComposeSpec{}}; }
    const Cluster& cluster() const override { return cluster_; }
    RunSetup setup() const override { return parts; }
    Result<Versions> live_versions(const CampaignContext&, const Experiment&) override { return versions; }
    bool is_disposable() const override { return disposable; }
    void add_service(const ServiceSpec& service) { cluster_.services.push_back(service); }
    void set_recovery_times(const std::string& service, const Objective& objective) override {
      recovery_times[service] = objective;
    }
    Status start(const CampaignContext&) override {
      const MutexLock lock(test_.mutex_);
      if (disposable && !std::exchange(is_up_, true)) test_.log_ += "(";
      return {};
    }
    Status prepare(const CampaignContext&, const Experiment&) override { return prepared; }
    Result<RunOutcome> run(const CampaignContext&, const Experiment& experiment, const RunOptions& options,
                           RunListener&) override {
      if (before_run) before_run();
      const MutexLock lock(test_.mutex_);
      test_.log_ += &experiment == &test_.experiments_[0] ? cluster_.name : lower_case(cluster_.name);
      return test_.record_next(experiment, options);
    }
    void save_logs(const std::string&) const override {}
    Status discard() override {
      const MutexLock lock(test_.mutex_);
      if (std::exchange(is_up_, false)) test_.log_ += ")";
      return {};
    }
    Status release() override { return discard(); }

    RunSetup parts;
    Versions versions;
    bool disposable = false;
    Status prepared;
    std::function<void()> before_run;
    std::map<std::string, Objective> recovery_times;

   private:
    SimulatedCampaign& test_;
    Cluster cluster_;
    bool is_up_ = false;
  };

  SimulatedCampaign() {
    experiments_[0].path = experiments_[0].text = "first";
    experiments_[1].path = experiments_[1].text = "second";
  }

  // Begins the campaign of another command on the same store.
  Campaign& new_campaign() {
    log_.clear();
    return campaign_.emplace(store(), std::stop_token(), [](const std::string&) {}, keeps_going_);
  }

  // Opens a series of the first `experiments` on the first `sides` targets.
  RunSeries series_of(const SeriesPlan& plan, std::size_t sides, std::size_t experiments) {
    std::vector<SeriesEntry> entries;
    for (std::size_t side = 0; side < sides; ++side) {
      RunOptions options;
      if (plan.compares) options.labels[kVariantLabel] = targets_[side].cluster().name;
      for (std::size_t i = 0; i < experiments; ++i)
        entries.push_back({{targets_[side], experiments_[i], options}, side, i, are_optional_});
    }
    return RunSeries::open(new_campaign(), plan, std::move(entries)).value();
  }

  RunListener* begins(const SeriesEntry&) override { return nullptr; }
  Status ended(const SeriesEntry&, const SeriesRun&) override { return {}; }

  bool are_optional_ = false;
  std::array<Target, 3> targets_{{{*this, "A"}, {*this, "B"}, {*this, "C"}}};
  std::array<Experiment, 2> experiments_;
  std::map<RunId, RunAs> special_;  // all other runs pass
  std::map<RunId, FindingCode> findings_;
  std::map<RunId, ProcessRecord> steps_;
  std::map<RunId, std::vector<Check>> verdicts_;
  // The target of each run, in lower case for the second experiment. Parentheses enclose the life of a testbed.
  std::string log_;
  RunId runs_ = 0;
  bool keeps_going_ = false;

 private:
  Result<RunOutcome> record_next(const Experiment& experiment, const RunOptions& options) {
    RunAs run = special_[++runs_];
    run.text = experiment.text;
    run.labels = options.labels;
    run.setup = options.setup;
    record(run);
    if (verdicts_.contains(runs_)) ZQ_RETURN_IF_ERROR(store().put_verdicts(runs_, verdicts_[runs_]));
    if (findings_.contains(runs_))
      ZQ_RETURN_IF_ERROR(store().add_event(runs_, finding_event(1, {findings_[runs_], "x"})));
    if (steps_.contains(runs_)) ZQ_RETURN_IF_ERROR(store().put_process(runs_, steps_[runs_]));
    ZQ_RETURN_IF_ERROR(take_inventory(store(), runs_));
    return RunOutcome{
        .id = runs_, .verdict = run.verdict, .reason = {}, .unfit = run.end_cause == FindingCode::kExperimentUnfit};
  }

  Mutex mutex_;  // for targets that run side by side
  std::optional<Campaign> campaign_;
};

// Returns the code of the error, or nothing after a success.
template <class Value>
std::optional<ErrorCode> failure_code(const Result<Value>& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

}  // namespace zq::test
