#include "results/answer/stored_answer.h"

#include "results/records/roles.h"
#include "results/store/database.h"
#include "results/store/member_json.h"
#include "results/store/recorded_run.h"

namespace zq {

ZQ_MEMBERS(SurviveAnswer, spec, cluster, services, workloads, steps, ended, ended_by, cluster_file, zones, skipped,
           untried, never_restarted, not_judged, placed, spared_entries, fixes)
ZQ_MEMBERS(FixTrial, changes, steps, verdict, ended, file, unset)
ZQ_MEMBERS(FixChange, way, service, variable, settings, stands_in)
ZQ_MEMBERS(SurviveSpec, faults, zones, regions, measure, replacements, accepts_probes, failover, managed, tries_fix)
ZQ_MEMBERS(FailoverSpec, stores, providers, away, cut)
ZQ_MEMBERS(TestedWorkload, name, services, is_shared, has_own_requests)
ZQ_MEMBERS(ZoneCase, place, fault, event, other, label, like, has_real_store, failover, stores)

// ZQ_MEMBERS cannot bind a struct that adds members to a base. The `id` differs from file to file.
static void copy_members(MemberJson& json, StepResult& step) {  // NOLINT(misc-use-anonymous-namespace): found by ADL
  json.members("step, verdict, started_wall_ns, why_not, is_unfit, accepts, accepted", static_cast<ZoneCase&>(step),
               step.verdict, step.started_wall_ns, step.why_not, step.is_unfit, step.accepts, step.accepted);
  json.members("failed, with_wrong_writes, restarted, not_restarted, undeclared", step.failed, step.with_wrong_writes,
               step.restarted, step.not_restarted, step.undeclared);
  json.members("fault_lasted, nodes, spared_nodes, leaders, last_leaders, needs_longer", step.fault_lasted, step.nodes,
               step.spared_nodes, step.leaders, step.last_leaders, step.needs_longer);
  json.members("not_whole, waiting, hit_used_program, balancers, with_missing_writes", step.not_whole, step.waiting,
               step.hit_used_program, step.balancers, step.with_missing_writes);
  json.members("lacks_writes, cuts, skipped_cuts, harmful_cuts", step.lacks_writes, step.cuts, step.skipped_cuts,
               step.harmful_cuts);
}

Status put_answer(Store& store, SurviveAnswer answer) {
  const std::string json = MemberJson::write(answer);
  return store.write_at_once([&] {
    return guarded("cannot store the answer", [&] {
      SQLite::Statement insert(store.database(), "INSERT OR REPLACE INTO answers (run, json) VALUES (?, ?)");
      for (const StepResult& step : answer.steps) {
        if (step.id != 0) execute(insert, step.id, json);
      }
      return Status();
    });
  });
}

Result<std::optional<SurviveAnswer>> stored_answer(const Store& store, RunId run) {
  return guarded("cannot read the answer", [&]() -> Result<std::optional<SurviveAnswer>> {
    SQLite::Statement select(store.database(), "SELECT json FROM answers WHERE run = ?");
    if (!bind_all(select, run).executeStep()) return std::nullopt;
    std::optional<SurviveAnswer> answer = MemberJson::read<SurviveAnswer>(select.getColumn(0).getString());
    if (!answer) return answer;
    SQLite::Statement find(store.database(),
                           "SELECT id FROM runs WHERE started_wall_ns = ? AND id IN (SELECT run FROM answers)");
    for (StepResult& step : answer->steps) {
      if (step.was_run() && bind_all(find, step.started_wall_ns).executeStep()) step.id = find.getColumn(0).getInt64();
    }
    SQLite::Statement find_trial(store.database(), "SELECT id FROM runs WHERE started_wall_ns = ?");
    for (FixTrial& trial : answer->fixes) {
      for (StepResult& step : trial.steps) {
        if (bind_all(find_trial, step.started_wall_ns).executeStep()) step.id = find_trial.getColumn(0).getInt64();
      }
    }
    return answer->step_of(run) != nullptr ? answer : std::nullopt;
  });
}

Result<std::vector<std::set<RunId>>> runs_of_answers(const Store& store) {
  return guarded("cannot list the answers", [&]() -> Result<std::vector<std::set<RunId>>> {
    SQLite::Statement select(store.database(), "SELECT dense_rank() OVER (ORDER BY json), run FROM answers ORDER BY 1");
    std::vector<std::set<RunId>> all;
    while (select.executeStep()) {
      all.resize(static_cast<std::size_t>(select.getColumn(0).getInt64()));
      all.back().insert(select.getColumn(1).getInt64());
    }
    return all;
  });
}

Status update_answer(Store& store, RunId run) {
  ZQ_TRY(std::optional<SurviveAnswer> answer, stored_answer(store, run));
  if (!answer) return {};
  ZQ_TRY(const RecordedRun recorded, RecordedRun::load(store, run, shows_roles));
  for (StepResult& step : answer->steps) {
    if (step.id == run) step = StepResult::of(step, recorded, step.accepts);
  }
  return put_answer(store, *std::move(answer));
}

}  // namespace zq
