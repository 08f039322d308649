#include "results/store/game_day_starts.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>

#include "results/store/database.h"
#include "results/store/store.h"

namespace zq {
namespace {

constexpr std::array<std::string_view, 5> kStartEvents{"scheduled", "started", "skipped", "put off", "ended"};

}  // namespace

std::string_view to_string(StartEvent event) { return kStartEvents.at(static_cast<std::size_t>(event)); }

Result<std::vector<StartRecord>> recorded_starts(const std::string& db, const std::string& path) {
  std::vector<StartRecord> records;
  if (std::error_code error; !std::filesystem::exists(db, error) && !error) return records;
  ZQ_TRY(const Store store, Store::open_to_read(db));
  return guarded("cannot read the log of the game day's scheduled starts", [&]() -> Result<std::vector<StartRecord>> {
    SQLite::Statement select(
        store.database(),
        "SELECT event, at_s, due_s, reason, until_s, exit_code FROM game_day_starts WHERE path = ? ORDER BY id");
    bind_all(select, path);
    const auto time = [](std::int64_t at) { return std::chrono::sys_seconds(std::chrono::seconds(at)); };
    while (select.executeStep()) {
      Row row(select);
      StartRecord& record = records.emplace_back();
      record.path = path;
      // The table's CHECK constraint allows only the names in kStartEvents, so the search always succeeds.
      record.event =
          static_cast<StartEvent>(std::ranges::find(kStartEvents, row.get<std::string>()) - kStartEvents.begin());
      record.at = time(row.get<std::int64_t>());
      record.due = time(row.get<std::int64_t>());
      row.read(record.why);
      if (const auto until = row.get<std::optional<std::int64_t>>()) record.until = time(*until);
      row.read(record.exit_code);
    }
    return records;
  });
}

Status record_start(const std::string& db, const StartRecord& record) {
  ZQ_TRY(const Store store, Store::open(db));
  return guarded("cannot record the start of the game day", [&]() -> Status {
    // The record must survive a power loss: the next start detects a crash from a start record that has no end.
    store.database().exec("PRAGMA synchronous = FULL");
    SQLite::Statement insert(store.database(),
                             "INSERT INTO game_day_starts (path, event, at_s, due_s, reason, until_s, exit_code) "
                             "VALUES (?, ?, ?, ?, ?, ?, ?)");
    const auto until = record.until ? std::optional(record.until->time_since_epoch().count()) : std::nullopt;
    execute(insert, record.path, record.event, record.at.time_since_epoch().count(),
            record.due.time_since_epoch().count(), record.why, until, record.exit_code);
    return {};
  });
}

}  // namespace zq
