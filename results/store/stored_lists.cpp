#include "results/store/stored_lists.h"

#include "results/store/database.h"
#include "results/store/member_json.h"

namespace zq {

ZQ_MEMBERS(FailoverRecord, node, failover, ended_connections, ignored_packets, new_answers, old_primary, forecasts)
ZQ_MEMBERS(Failover, moves_name, resets_connections, read_only_for, closes_after_refusal)
ZQ_MEMBERS(OldPrimaryRecord, refused_writes, accepted_writes, turned_away, sessions, last_refusals)
ZQ_MEMBERS(RecoveryForecast, service, after, is_minimum)
ZQ_MEMBERS(MessageCut, service, store, choice, exchanges, words, outcome, caller, from, until, has_stopped,
           watched_until)
ZQ_MEMBERS(SuiteRun, has_fault, from, until, exit_code, broken)

namespace {

Status put_list(Store& store, const std::string& table, RunId run, auto& records) {
  const std::string json = MemberJson::write(records);
  return guarded("cannot store the " + table, [&] {
    SQLite::Statement insert(store.database(),
                             fmt::format("INSERT OR REPLACE INTO {} (run, json) VALUES (?, ?)", table));
    execute(insert, run, json);
    return Status();
  });
}

template <class Record>
Result<std::vector<Record>> stored_list(const Store& store, const std::string& table, RunId run) {
  using Records = std::vector<Record>;
  return guarded("cannot read the " + table, [&]() -> Result<Records> {
    SQLite::Statement select(store.database(), fmt::format("SELECT json FROM {} WHERE run = ?", table));
    if (!bind_all(select, run).executeStep()) return Records();
    return MemberJson::read<Records>(select.getColumn(0).getString()).value_or(Records());
  });
}

}  // namespace

Status put_failovers(Store& store, RunId run, std::vector<FailoverRecord> records) {
  return put_list(store, "failovers", run, records);
}

Status put_cuts(Store& store, RunId run, std::vector<MessageCut> records) {
  return put_list(store, "cuts", run, records);
}

Status put_suite_runs(Store& store, RunId run, std::vector<SuiteRun> records) {
  return put_list(store, "suite_runs", run, records);
}

Result<std::vector<FailoverRecord>> stored_failovers(const Store& store, RunId run) {
  return stored_list<FailoverRecord>(store, "failovers", run);
}

Result<std::vector<MessageCut>> stored_cuts(const Store& store, RunId run) {
  return stored_list<MessageCut>(store, "cuts", run);
}

Result<std::vector<SuiteRun>> stored_suite_runs(const Store& store, RunId run) {
  return stored_list<SuiteRun>(store, "suite_runs", run);
}

}  // namespace zq
