// Reads and writes a run's name-value tables, such as its labels. SQLite exceptions propagate.
#pragma once

#include <fmt/format.h>

#include <string>

#include "results/store/database.h"
#include "results/store/store.h"

namespace zq {

// Fills this field of each run.
template <class Map>
void read_maps(SQLite::Database& database, const char* table, std::span<RunRecord> runs, Map RunRecord::* field) {
  SQLite::Statement statement(database, fmt::format("SELECT name, value FROM {} WHERE run = ?", table));
  for (RunRecord& run : runs) {
    statement.reset();
    bind_all(statement, run.id);
    while (statement.executeStep()) {
      Row row(statement);
      const auto name = row.get<std::string>();
      row.read((run.*field)[name]);
    }
  }
}

template <class Map>
void replace_map(SQLite::Database& database, const char* table, RunId run, const Map& map) {
  SQLite::Statement remove(database, fmt::format("DELETE FROM {} WHERE run = ?", table));
  execute(remove, run);
  SQLite::Statement insert(database, fmt::format("INSERT INTO {} (run, name, value) VALUES (?, ?, ?)", table));
  for (const auto& [name, value] : map) execute(insert, run, name, value);
}

}  // namespace zq
