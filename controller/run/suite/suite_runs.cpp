#include "controller/run/suite/suite_runs.h"

#include "controller/run/services/service_progress.h"
#include "controller/run/watch.h"
#include "results/verdict/services/suite.h"

namespace zq {
namespace {

constexpr Nanos kSuitePollEach = std::chrono::milliseconds(100);

Nanos longest_time_to_recover(const Plan& plan, bool has_fault) {
  Nanos longest{};
  for (const PlannedService& service : plan.services)
    longest = std::max(longest, service.objective.time_to_recover(has_fault));
  return longest;
}

// Returns nothing if no fault outlasts the time to recover.
std::optional<Nanos> start_during_fault(const Plan& plan) {
  const std::vector<ServiceStage> stages = planned_stages(plan, MonoTime{});
  if (stages.size() < 2 || plan.expects_outage || !stages.rbegin()[1].tests_survival()) return std::nullopt;
  const ServiceStage& last = stages[stages.size() - 2];
  const MonoTime due = last.from + longest_time_to_recover(plan, true);
  return due < last.until ? std::optional(due - MonoTime{}) : std::nullopt;
}

}  // namespace

Status SuiteRuns::prove(Watch& watch, Preparation& preparation) {
  const std::string& command = run_.cluster.service_options.suite;
  if (command.empty() || preparation.plan.faults.empty()) return {};
  ZQ_TRY(proof_, prove_suite(
                     command, distant_testbed(run_.cluster, run_.site).of_clients,
                     [this](const std::string& text) { run_.listener.step(text); },
                     [&] { return watch.wait(run_.clock.now() + kSuitePollEach, {}); }));
  if (!proof_->problem.empty())
    return run_.log.end_with({FindingCode::kNotReady, fmt::format("cannot use {}: {}", kSuiteName, proof_->problem)});
  due_ = start_during_fault(preparation.plan);
  return due_ ? plan_longer_faults(run_, preparation, *due_ + proof_->time_allowed(), "time that the test suite needs")
              : Status();
}

Status SuiteRuns::begin(bool has_fault) {
  run_.listener.step(fmt::format("running {} {}", kSuiteName, has_fault ? "during the fault" : "after the heal"));
  runs_.push_back({.has_fault = has_fault, .from = run_.clock.now()});
  ZQ_TRY(process_,
         SuiteProcess::start(run_.cluster.service_options.suite, distant_testbed(run_.cluster, run_.site).of_clients));
  return {};
}

void SuiteRuns::collect() {
  SuiteRun ended = process_->finish();
  ended.has_fault = runs_.back().has_fault;
  ended.from = runs_.back().from;
  ended.until = run_.clock.now();
  if (ended.has_failed()) {
    run_.listener.trouble(fmt::format("{} failed: {}{}", kSuiteName, describe_suite_failure(ended),
                                      ended.broken.empty() ? process_->last_lines() : ""));
  }
  process_.reset();
  runs_.back() = std::move(ended);
  run_.recorder.put_suite_runs(runs_);
}

Status SuiteRuns::follow_fault(MonoTime start) {
  if (!due_ || run_.clock.now() < start + *due_) return {};
  if (!process_) return begin(/*has_fault=*/true);
  if (process_->has_ended()) end_fault();
  return {};
}

void SuiteRuns::end_fault() {
  if (process_) {
    collect();
  } else if (due_) {
    runs_.push_back({.has_fault = true, .from = run_.clock.now(), .until = run_.clock.now()});
    run_.recorder.put_suite_runs(runs_);
  }
  due_.reset();
}

Status SuiteRuns::run_after_heal(Watch& watch, const Plan& plan, MonoTime healed) {
  const MonoTime due = healed + longest_time_to_recover(plan, false);
  while (proof_) {
    ZQ_RETURN_IF_ERROR(begin(/*has_fault=*/false));
    while (!process_->has_ended() && run_.clock.now() < runs_.back().from + proof_->time_allowed())
      ZQ_RETURN_IF_ERROR(watch.wait(run_.clock.now() + kSuitePollEach, {}));
    collect();
    if (runs_.back().from >= due || (runs_.back().exit_code && !runs_.back().has_failed())) break;
    ZQ_RETURN_IF_ERROR(watch.wait(due, {}));
  }
  return {};
}

}  // namespace zq
