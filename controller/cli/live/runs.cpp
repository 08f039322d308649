#include "controller/cli/live/runs.h"

namespace zq {
namespace {

// Minimum interval between updates of the signal values in /metrics.
constexpr Nanos kShowEach = std::chrono::seconds(1);

// Counts the faults that are active in phase `name`, including those that continue from earlier phases.
std::size_t count_faults_in(const Experiment& experiment, const std::string& name) {
  std::vector<const Fault*> lasting;
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) lasting.push_back(&fault);
    if (phase.name == name) return lasting.size();
    std::erase_if(lasting, [&](const Fault* fault) { return fault->through.empty() || fault->through == phase.name; });
  }
  return 0;
}

}  // namespace

bool LiveRuns::show(const Moment& moment) {
  if (!mutex_.try_lock()) return false;
  const MutexLock lock(mutex_, std::adopt_lock);
  moments_[moment->run] = moment;
  return true;
}

void LiveRuns::end(const Moment& moment) {
  const MutexLock lock(mutex_);
  moments_[moment->run] = moment;
}

std::vector<LiveRuns::Moment> LiveRuns::snapshots() const {
  const MutexLock lock(mutex_);
  std::vector<Moment> all;
  for (const auto& [run, moment] : moments_) all.push_back(moment);
  return all;
}

LiveListener::LiveListener(LiveRuns& runs, const Experiment& experiment, const Cluster& cluster, RunListener& next)
    : runs_(runs), next_(next) {
  now_.experiment = &experiment;
  now_.cluster = cluster.name;
}

void LiveListener::show() {
  now_.at = mono_now();
  (void)runs_.show(std::make_shared<const LiveMoment>(now_));  // best effort; another follows
}

void LiveListener::run_started(RunId run) {
  next_.run_started(run);
  now_.run = run;
  show();
}

void LiveListener::phase(const std::string& name, Nanos planned) {
  next_.phase(name, planned);
  now_.phase = name;
  now_.phase_from = mono_now();
  now_.phase_planned = planned;
  now_.faults = count_faults_in(*now_.experiment, name);
  show();
}

void LiveListener::tick(const std::string& phase, Nanos elapsed, Nanos planned, const std::vector<Series>& series) {
  next_.tick(phase, elapsed, planned, series);
  const MonoTime now = mono_now();
  if (now - copied_at_ < kShowEach) return;
  copied_at_ = now;
  now_.phase_from = now - elapsed;
  now_.phase_planned = planned;
  now_.series = series;
  show();
}

void LiveListener::over(const RunOutcome& outcome) {
  now_.outcome = outcome;
  now_.series.clear();
  now_.at = mono_now();
  runs_.end(std::make_shared<const LiveMoment>(now_));
}

}  // namespace zq
