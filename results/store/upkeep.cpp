#include "results/store/upkeep.h"

#include <filesystem>

#include "results/store/database.h"
#include "results/store/game_days.h"

namespace zq {
namespace {

// Returns the size of the file and its write-ahead log in bytes.
std::uint64_t size_on_disk(const std::string& path) {
  std::uint64_t size = 0;
  for (const char* const suffix : {"", "-wal"}) {
    std::error_code error;
    const std::uint64_t file_bytes = std::filesystem::file_size(path + suffix, error);
    if (!error) size += file_bytes;
  }
  return size;
}

// The reason that a backup records for an unfinished run or game day.
constexpr std::string_view kStillRunning = "it was still running when this copy was made";

}  // namespace

Status copy_results(const std::string& path, const std::string& copy) {
  // Check now which controllers are alive, because a later reader of the backup cannot.
  std::vector<RunRecord> interrupted;
  std::vector<GameDayRecord> days;
  {
    ZQ_TRY(const Store store, Store::open_to_read(path));
    ZQ_TRY(interrupted, store.newly_interrupted());
    ZQ_TRY(days, game_days(store));
  }
  ZQ_RETURN_IF_ERROR(back_up_database(path, copy));
  Status marked = guarded(copy, [&]() -> Status {
    SQLite::Database database(copy, SQLite::OPEN_READWRITE);
    // Refuse an empty store now, or the user would notice only when restoring the backup.
    if (!database.tableExists("runs")) {
      return fail(ErrorCode::kInput, "cannot back up {}: it holds no results to copy", path);
    }
    // Refuse a damaged store too, because its backup might replace an older, intact one.
    const std::string found = database.execAndGet("PRAGMA integrity_check(1)").getString();
    if (found != "ok") {
      return fail(ErrorCode::kInput, "cannot back up {}: it is damaged ({}); keep the older backups", path, found);
    }
    SQLite::Statement end(database, "UPDATE runs SET verdict = ?, reason = ? WHERE id = ?");
    for (const RunRecord& run : interrupted) {
      execute(end, to_string(run.verdict), run.reason, run.id);
    }
    SQLite::Statement others(database, "UPDATE runs SET reason = ? WHERE verdict = 'running'");
    execute(others, kStillRunning);
    if (!database.tableExists("game_days")) return {};  // an older schema
    SQLite::Statement day(database,
                          "UPDATE game_days SET reason = ? WHERE started_wall_ns = ? AND outcome = 'running'");
    for (const GameDayRecord& record : days) {
      if (record.end == GameDayEnd::kRunning) execute(day, kStillRunning, record.started_wall_ns);
    }
    return {};
  });
  if (!marked) {
    std::error_code ignored;  // the original error is the one to report
    std::filesystem::remove(copy, ignored);
  }
  return marked;
}

Status remove_run(Store& store, RunId run) {
  ZQ_TRY(const RunRecord record, store.run(run));
  if (record.goes_on()) {
    return fail(ErrorCode::kRefused, "cannot remove run {}: it is still running", run);
  }
  return guarded(fmt::format("cannot remove run {}", run), [&]() -> Status {
    SQLite::Statement remove(store.database(), "DELETE FROM runs WHERE id = ?");
    execute(remove, run);
    return {};
  });
}

Result<std::uint64_t> shrink(Store& store, const std::string& path) {
  return guarded("cannot compact " + path, [&]() -> Result<std::uint64_t> {
    const std::uint64_t before = size_on_disk(path);
    store.database().exec("VACUUM");
    store.database().exec("PRAGMA wal_checkpoint(TRUNCATE)");
    const std::uint64_t after = size_on_disk(path);
    return before > after ? before - after : 0;
  });
}

}  // namespace zq
