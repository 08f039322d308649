#include "results/store/logs.h"

#include "results/store/record_sql.h"

namespace zq {
namespace {

// Makes later reads find an empty text in the column.
void hide_column(SQLite::Database& database, std::string_view table, std::string_view column) {
  SQLite::Statement names(database, R"(SELECT group_concat(format('%s "%w"', iif(name = ?, quote(''), ''), name))
      FROM pragma_table_info(?, 'main'))");
  bind_all(names, column, table).executeStep();
  const std::string columns = names.getColumn(0).getString();
  database.exec(fmt::format("CREATE TEMP VIEW IF NOT EXISTS {0} AS SELECT {1} FROM main.{0}", table, columns));
}

}  // namespace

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
    // These quote a program's output or a server's response.
    hide_column(store.database(), "instance_events", "message");
    hide_column(store.database(), RecordTable<FailedRequest>::kName, "detail");
    hide_column(store.database(), RecordTable<ServiceWrite>::kName, "detail");
    hide_column(store.database(), RecordTable<Operation>::kName, "error");
    return Status();
  });
}

}  // namespace zq
