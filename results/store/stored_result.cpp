#include "results/store/stored_result.h"

#include "results/store/database.h"
#include "results/store/member_json.h"

namespace zq {

ZQ_MEMBERS(RunResult, proofs, invariants, services, apps, scope)
ZQ_MEMBERS(ScopeResult, findings, undeclared)

ZQ_MEMBERS(RecordedFault, kind, phase, index, packets, processes, nodes, hit, requests, sides, from_ns, until_ns, lost,
           is_partial, degraded, outage_ns)
ZQ_MEMBERS(RunFinding, code, text, node, phase, fault)

// ZQ_MEMBERS cannot bind a struct that adds members to a base, nor private members.
static void copy_members(MemberJson& json, FaultProof& proof) {
  std::vector<RunFinding> findings = std::exchange(proof.findings, {}).all();
  json.members("planned, from_mono_ns, until_mono_ns, status, findings", static_cast<RecordedFault&>(proof),
               proof.from_mono_ns, proof.until_mono_ns, proof.status, findings);
  for (RunFinding& finding : findings) proof.findings.add(std::move(finding));
}

ZQ_MEMBERS(Invariants, violations, held, decided_clients, doubts)
ZQ_MEMBERS(InvariantViolation, code, text, from_mono_ns, until_mono_ns, system, documented, witness, node, assumptions,
           cause, count, lasted)
ZQ_MEMBERS(ViolationCause, operations, role, side, stage, symptom)
ZQ_MEMBERS(Operation, system, node, sequence, kind, key, value, old, outcome, error, start_mono_ns, end_mono_ns, client,
           session, revision, lease_ns, uncertainty_ns)

ZQ_MEMBERS(ServiceResult, service, stages, writes)
ZQ_MEMBERS(WriteResult, acknowledged, unread, wrong, lost_by_lost_clients, window_of_loss, were_in_reach, unanswered)
ZQ_MEMBERS(PlannedService, name, target, objective, clients, has_steps, checks_writes, allowed_loss, only_connects)
ZQ_MEMBERS(WrongWrite, flaw, unique, step)
ZQ_MEMBERS(Objective, recover_within, success, timeout, rejoin_within)
ZQ_MEMBERS(PlannedClient, node, zone, fresh_rate, kept_rate, sessions)
ZQ_MEMBERS(StageResult, stage, outcome, requests, failed, unknown, recovered_after, p99, miss, judged_from, judged,
           missed_at, failing, unobserved, outage, failing_sessions, sessions, hanging, uncounted)
ZQ_MEMBERS(ServiceStage, from, until, has_fault, lost, is_undisturbed, degraded, lacks_store)
ZQ_MEMBERS(RequestCount, requests, failed)
ZQ_MEMBERS(ClientGroup, zone, kept)

ZQ_MEMBERS(AppResult, app, stages)
ZQ_MEMBERS(PlannedApp, name, kind, name_space, is_replaced, is_per_node, services, no_requests, recover_within,
           return_within, replace_within, must_return, has_own_requests, has_sole_service, needs_majority, stand_ins,
           stale_balancers, baseline_failure, has_health_check, is_shared)
ZQ_MEMBERS(AppStage, stage, outcome, outage, unobserved, missed_at, before, lost, ready, wanted, waiting, is_blocked,
           empty_balancer, restarts, has_balancer, stale_balancer, is_bridged, empty_lease, starting, duties)
ZQ_MEMBERS(AppDuty, name, is_lease)
ZQ_MEMBERS(DutyStage, outage, is_down, is_vacated)

Status put_result(Store& store, RunId run, RunResult result) {
  return guarded("cannot store the run's result", [&] {
    SQLite::Statement update(store.database(), "UPDATE runs SET result_json = ? WHERE id = ?");
    execute(update, MemberJson::write(result), run);
    return Status();
  });
}

Result<std::optional<RunResult>> stored_result(const Store& store, RunId run) {
  return guarded("cannot read the run's result", [&]() -> Result<std::optional<RunResult>> {
    SQLite::Statement select(store.database(), "SELECT result_json FROM runs WHERE id = ?");
    return MemberJson::read<RunResult>(bind_all(select, run).executeStep() ? select.getColumn(0).getString() : "");
  });
}

}  // namespace zq
