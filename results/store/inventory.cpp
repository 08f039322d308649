#include "results/store/inventory.h"

#include <fmt/format.h>

#include "results/store/database.h"

namespace zq {
namespace {

// Returns a WITH clause that defines `counts` for the run ?1. It leaves out what changes after the run.
std::string with_counts(SQLite::Database& database) {
  std::string sql = R"(WITH counts (part, size) AS MATERIALIZED (
      SELECT 'series of ' || signal, count(*) FROM series WHERE run = ?1 GROUP BY signal
      UNION ALL SELECT 'samples of ' || signal, sum((SELECT count(*) FROM segments WHERE segments.series = series.id))
        FROM series WHERE run = ?1 GROUP BY signal
      UNION ALL SELECT 'values of ' || signal, count(value) FROM series JOIN segments ON segments.series = series.id
        WHERE run = ?1 GROUP BY signal
      UNION ALL SELECT 'times of the phases', count(from_mono_ns) + count(until_mono_ns) FROM phases WHERE run = ?1
      UNION ALL SELECT 'the start of the faults', count(fault_mono_ns) FROM runs WHERE id = ?1
      UNION ALL SELECT 'values of the plan', count(*)
        FROM json_tree((SELECT plan_json FROM runs WHERE id = ?1 AND json_valid(plan_json)))
      UNION ALL SELECT 'values of the scope', count(*)
        FROM json_tree((SELECT json FROM scopes WHERE run = ?1 AND json_valid(json)))
      UNION ALL SELECT 'values of the failovers', count(*)
        FROM json_tree((SELECT json FROM failovers WHERE run = ?1 AND json_valid(json)))
      UNION ALL SELECT 'values of the cuts', count(*)
        FROM json_tree((SELECT json FROM cuts WHERE run = ?1 AND json_valid(json)))
      UNION ALL SELECT 'values of the test suite', count(*)
        FROM json_tree((SELECT json FROM suite_runs WHERE run = ?1 AND json_valid(json)))
      UNION ALL SELECT 'events', count(*) FROM events WHERE run = ?1 AND kind NOT IN ('judged', 'series-finished'))";
  for (const std::string& table : tables_of_runs(database)) {
    if (table == "series" || table == "events" || table == "verdicts" || table == "answers") continue;
    sql += fmt::format(" UNION ALL SELECT '{0}', count(*) FROM \"{0}\" WHERE run = ?1", table);
  }
  return sql + ") ";
}

}  // namespace

Status take_inventory(Store& store, RunId run) {
  return guarded("cannot store the run's inventory", [&] {
    constexpr const char* kUpdate =
        "UPDATE runs SET inventory = (SELECT json_group_object(part, size) FROM counts) WHERE id = ?1";
    SQLite::Statement update(store.database(), with_counts(store.database()) + kUpdate);
    execute(update, run);
    return Status();
  });
}

Result<std::vector<std::string>> missing_data(const Store& store, RunId run) {
  return guarded("cannot read the run's inventory", [&]() -> Result<std::vector<std::string>> {
    // Every version that stores a setup also takes an inventory.
    constexpr const char* kSelect = R"(SELECT key FROM json_each((SELECT inventory FROM runs WHERE id = ?1))
        LEFT JOIN counts ON part = key WHERE coalesce(size, 0) < value
        UNION ALL SELECT 'its inventory' FROM runs
        WHERE id = ?1 AND inventory IS NULL AND setup_hash <> '' AND verdict NOT IN ('running', 'interrupted'))";
    SQLite::Statement select(store.database(), with_counts(store.database()) + kSelect);
    bind_all(select, run);
    std::vector<std::string> parts;
    while (select.executeStep()) parts.push_back(Row(select).get<std::string>());
    return parts;
  });
}

std::vector<std::string> tables_of_runs(SQLite::Database& database) {
  SQLite::Statement select(database,
                           "SELECT tables.name FROM sqlite_schema AS tables, "
                           "pragma_table_info(tables.name) AS columns "
                           "WHERE tables.type = 'table' AND columns.name = 'run' ORDER BY 1");
  std::vector<std::string> names;
  while (select.executeStep()) names.push_back(select.getColumn(0).getString());
  return names;
}

}  // namespace zq
