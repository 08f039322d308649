#include "results/store/logs.h"

#include "results/store/record_sql.h"

namespace zq {

Status put_logs(Store& store, RunId run, const RecordedLogs& logs) {
  return insert_atomically("cannot write the logs", store.database(), run, logs.excerpts, logs.patterns);
}

Result<RecordedLogs> recorded_logs(const Store& store, RunId run) {
  return guarded("cannot read the logs", [&]() -> Result<RecordedLogs> {
    RecordedLogs logs;
    ZQ_TRY(logs.excerpts, read_records<LogExcerpt>(store.database(), run));
    ZQ_TRY(logs.patterns, read_records<LogPattern>(store.database(), run));
    return logs;
  });
}

Status hide_logs(Store& store) {
  return guarded("cannot leave out the logs", [&] {
    // SQLite looks for a name in the connection's temporary schema first.
    for (const std::string_view table : {RecordTable<LogExcerpt>::kName, RecordTable<LogPattern>::kName}) {
      store.database().exec(fmt::format("CREATE TEMP VIEW IF NOT EXISTS {0} AS SELECT * FROM main.{0} WHERE 0", table));
    }
    // The message of a failed probe has the program's output.
    store.database().exec(
        "CREATE TEMP VIEW IF NOT EXISTS instance_events AS SELECT run, position, instance, trouble, first_mono_ns, "
        "last_mono_ns, count, reason, '' AS message, seen_by, remedy FROM main.instance_events");
    return Status();
  });
}

}  // namespace zq
