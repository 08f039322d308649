#include "controller/cli/live/runs.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "controller/plan/targets.h"
#include "experiments/format/experiment/fault_parse.h"

namespace zq {
namespace {

// Minimum interval between updates of the signal values in /metrics and on the live screen.
constexpr Nanos kShowEach = std::chrono::seconds(1);
constexpr std::size_t kTroublesKept = 20;

struct BegunFault {
  const Fault* fault;
  const Phase* phase;  // the experiment phase that injects the fault
};

// Returns the faults that are active in phase `name`, including those that continue from earlier phases.
std::vector<BegunFault> faults_in(const Experiment& experiment, const std::string& name) {
  std::vector<BegunFault> lasting;
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) lasting.push_back({&fault, &phase});
    if (phase.name == name) return lasting;
    std::erase_if(lasting, [&](const BegunFault& begun) {
      return begun.fault->through.empty() || begun.fault->through == phase.name;
    });
  }
  return {};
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
    : runs_(runs), cluster_(cluster), next_(next) {
  now_.experiment = &experiment;
  now_.cluster = cluster.name;
}

void LiveListener::show() {
  now_.at = mono_now();
  (void)runs_.show(std::make_shared<const LiveMoment>(now_));  // best effort; another follows
}

std::string LiveListener::with_zones(const Selector& side, const std::string& phase) const {
  const std::string& text = side.text();
  if (text.find("zone:") != std::string::npos) return text;
  const auto known = std::ranges::find(phases_, phase, &PlannedPhase::name);
  const PlannedPhase planned = known == phases_.end() ? PlannedPhase{} : *known;
  std::map<std::string, NodeSet> named = planned.selections;
  named.insert(selections_.begin(), selections_.end());
  const LiveCluster live{.leader = [&](const std::string& system) -> Result<NodeId> {
    const auto leader = planned.leaders.find(system);
    if (leader != planned.leaders.end()) return leader->second;
    return fail(ErrorCode::kNotFound, "the leader of {} is not known yet", system);
  }};
  const auto nodes = side.resolve(cluster_, named, &live);
  std::vector<std::string> zones;
  for (const NodeId node : nodes.value_or(NodeSet{})) {
    add_once(zones, cluster_.nodes[node].zone);
  }
  return zones.empty() ? text : fmt::format("{} in {}", text, fmt::join(zones, ", "));
}

std::vector<std::string> LiveListener::faults() const {
  std::vector<std::string> texts;
  for (const auto& [fault, phase] : faults_in(*now_.experiment, now_.phase)) {
    std::vector<std::string> sides;
    for (const Selector* const side : selectors_of(*fault)) {
      sides.push_back(with_zones(*side, phase->name));
    }
    texts.push_back(fmt::format("{}: {}", kind_name(*fault), fmt::join(sides, " | ")));
  }
  return texts;
}

void LiveListener::run_started(RunId run) {
  next_.run_started(run);
  now_.run = run;
  show();
}

void LiveListener::step(const std::string& text) {
  next_.step(text);
  now_.step = text;
  show();
}

void LiveListener::planned(const Plan& plan) {
  next_.planned(plan);
  phases_ = plan.phases;
  selections_ = plan.selections;
  now_.faults = faults();  // fault targets may have changed with the cluster's leader
  show();
}

void LiveListener::phase(const std::string& name, Nanos planned) {
  next_.phase(name, planned);
  now_.step.clear();
  now_.phase = name;
  now_.phase_from = mono_now();
  now_.phase_planned = planned;
  now_.faults = faults();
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

void LiveListener::trouble(const std::string& text) {
  next_.trouble(text);
  now_.troubles.push_back(text);
  if (now_.troubles.size() > kTroublesKept) now_.troubles.erase(now_.troubles.begin());
  show();
}

void LiveListener::over(const RunOutcome& outcome) {
  now_.outcome = outcome;
  now_.series.clear();
  now_.step.clear();
  now_.faults.clear();
  now_.at = mono_now();
  runs_.end(std::make_shared<const LiveMoment>(now_));
}

}  // namespace zq
