#include "results/store/recorded_run.h"

#include <algorithm>
#include <map>

#include "results/store/connections.h"
#include "results/store/instances.h"
#include "results/store/logs.h"
#include "results/store/requests.h"
#include "results/store/store.h"
#include "results/store/stored_lists.h"
#include "results/store/stored_result.h"
#include "results/store/stored_scope.h"

namespace zq {
namespace {

// Truncates the phases where the run's recording ends. A phase is stored with its planned end until it is over.
void end_phases(RecordedRun& recorded) {
  const std::int64_t end = recorded.recorded_until_mono_ns;
  for (PhaseRecord& phase : recorded.phases) {
    if (phase.from_mono_ns && *phase.from_mono_ns > end) phase.from_mono_ns.reset();
    if (!phase.from_mono_ns) {
      phase.until_mono_ns.reset();
    } else if (phase.until_mono_ns) {
      phase.until_mono_ns = std::min(*phase.until_mono_ns, end);
    }
  }
}

std::map<std::string, std::string> owners_by_address(const RecordedInstances& instances) {
  std::map<std::string, std::string> owners;
  for (const InstanceRecord& instance : instances.all) {
    for (const std::string& address : instance.addresses) owners.try_emplace(address, instance.owner);
  }
  return owners;
}

}  // namespace

Result<RecordedRun> RecordedRun::load(const Store& store, RunId run,
                                      const std::function<bool(const std::string&)>& is_needed) {
  ZQ_TRY(RecordedRun recorded, load_without_result(store, run, is_needed));
  ZQ_TRY(std::optional<RunResult> stored, stored_result(store, run));
  recorded.result = stored ? std::move(*stored) : evaluate_run(recorded);
  return recorded;
}

Result<RecordedRun> RecordedRun::load_without_result(const Store& store, RunId run,
                                                     const std::function<bool(const std::string&)>& is_needed) {
  RecordedRun recorded;
  ZQ_TRY(recorded.run, store.run(run));
  recorded.plan = RecordedPlan::parse(recorded.run.plan_json);
  ZQ_TRY(recorded.phases, store.phases(run));
  ZQ_TRY(recorded.nodes, store.nodes(run));
  ZQ_TRY(recorded.verdicts, store.verdicts(run));
  ZQ_TRY(recorded.evidence, store.evidence(run));
  ZQ_TRY(recorded.paths, store.paths(run));
  ZQ_TRY(recorded.measurements, store.measurements(run));
  ZQ_TRY(recorded.queues, store.queues(run));
  ZQ_TRY(recorded.processes, store.processes(run));
  ZQ_TRY(recorded.events, store.events(run));
  ZQ_TRY(recorded.operations, recorded_operations(store, run));
  ZQ_TRY(recorded.requests, recorded_requests(store, run));
  ZQ_TRY(recorded.failed_requests, recorded_failed_requests(store, run));
  ZQ_TRY(recorded.service_writes, recorded_service_writes(store, run));
  ZQ_TRY(recorded.connections, recorded_connections(store, run));
  ZQ_TRY(recorded.instances, recorded_instances(store, run));
  name_containers(owners_by_address(recorded.instances), recorded.connections);
  ZQ_TRY(recorded.scope, stored_scope(store, run));
  ZQ_TRY(recorded.failovers, stored_failovers(store, run));
  ZQ_TRY(recorded.cuts, stored_cuts(store, run));
  ZQ_TRY(recorded.suite_runs, stored_suite_runs(store, run));
  ZQ_TRY(recorded.logs, recorded_logs(store, run));
  ZQ_TRY(std::vector<std::string> signals, store.signals(run));
  std::erase_if(signals, [&](const std::string& signal) { return !is_needed(signal) && !is_used_by_result(signal); });
  signals.emplace_back(signals::kCpuWait);
  ZQ_TRY(recorded.series, store.series(run, signals));
  if (recorded.run.goes_on()) {
    recorded.recorded_until_mono_ns = to_ns(mono_now());
  } else if (recorded.run.is_cut_short()) {
    ZQ_TRY(const auto last, store.last_recorded_mono_ns(run));
    recorded.recorded_until_mono_ns = last.value_or(recorded.run.started_mono_ns);
  }
  end_phases(recorded);
  return recorded;
}

Findings RecordedRun::findings() const {
  Findings all = findings_in(events);
  for (const RunFinding& finding : result.scope.findings) all.add(finding);
  return all;
}

std::optional<std::string> RecordedRun::doubt_about_faults() const {
  const std::vector<std::string> findings = findings_in(events).texts(FindingEffect::kUnproven);
  if (!findings.empty()) return findings.front();
  const auto proof = std::ranges::find(result.proofs, ProofStatus::kUnproven, &FaultProof::status);
  if (proof == result.proofs.end()) return std::nullopt;
  return fmt::format("the {} is not proven", proof->name());
}

std::int64_t RecordedRun::healed_mono_ns() const {
  // The heal is the actual start of the last, fault-free phase. That is earlier than planned if a phase ended early.
  if (phases.empty()) return recorded_until_mono_ns;
  return phases.back().from_mono_ns.value_or(recorded_until_mono_ns);
}

std::int64_t RecordedRun::end_of_phases_mono_ns() const {
  std::int64_t end = 0;
  for (const PhaseRecord& phase : phases) end = std::max(end, phase.until_mono_ns.value_or(0));
  return end;
}

}  // namespace zq
