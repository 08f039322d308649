#include "results/store/stored_failovers.h"

#include "results/store/database.h"
#include "results/store/member_json.h"

namespace zq {

ZQ_MEMBERS(FailoverRecord, node, failover, ended_connections, ignored_packets, new_answers, old_primary, forecasts)
ZQ_MEMBERS(Failover, moves_name, resets_connections, read_only_for, closes_after_refusal)
ZQ_MEMBERS(OldPrimaryRecord, refused_writes, accepted_writes, turned_away, sessions, last_refusals)
ZQ_MEMBERS(RecoveryForecast, service, after, is_minimum)

Status put_failovers(Store& store, RunId run, std::vector<FailoverRecord> records) {
  const std::string json = MemberJson::write(records);
  return guarded("cannot store the failovers", [&] {
    SQLite::Statement insert(store.database(), "INSERT OR REPLACE INTO failovers (run, json) VALUES (?, ?)");
    execute(insert, run, json);
    return Status();
  });
}

Result<std::vector<FailoverRecord>> stored_failovers(const Store& store, RunId run) {
  using Records = std::vector<FailoverRecord>;
  return guarded("cannot read the failovers", [&]() -> Result<Records> {
    SQLite::Statement select(store.database(), "SELECT json FROM failovers WHERE run = ?");
    if (!bind_all(select, run).executeStep()) return Records();
    return MemberJson::read<Records>(select.getColumn(0).getString()).value_or(Records());
  });
}

}  // namespace zq
