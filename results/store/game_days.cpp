#include "results/store/game_days.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "results/records/enum_names.h"
#include "results/store/database.h"

namespace zq {
namespace {

std::vector<GameDayExperimentRecord> read_experiments(SQLite::Database& database, std::int64_t day) {
  SQLite::Statement select(database,
                           "SELECT name, title, caveat, hypothesis, began_wall_ns, ended_wall_ns, run_wall_ns, "
                           "verdict, reason FROM game_day_experiments WHERE game_day = ? ORDER BY position");
  bind_all(select, day);
  std::vector<GameDayExperimentRecord> experiments;
  while (select.executeStep()) {
    Row row(select);
    GameDayExperimentRecord& experiment = experiments.emplace_back();
    row.read(experiment.name);
    row.read(experiment.title);
    row.read(experiment.caveat);
    row.read(experiment.hypothesis);
    row.read(experiment.began_wall_ns);
    row.read(experiment.ended_wall_ns);
    row.read(experiment.run_wall_ns);
    experiment.verdict = parse_run_verdict(row.get<std::string>());
    row.read(experiment.reason);
  }
  return experiments;
}

std::vector<GameDayEventRecord> read_day_events(SQLite::Database& database, std::int64_t day) {
  SQLite::Statement select(database, "SELECT at_wall_ns, text FROM game_day_events WHERE game_day = ? ORDER BY id");
  bind_all(select, day);
  std::vector<GameDayEventRecord> events;
  while (select.executeStep()) {
    Row row(select);
    GameDayEventRecord& event = events.emplace_back();
    row.read(event.at_wall_ns);
    row.read(event.text);
  }
  return events;
}

std::vector<GameDayRecord> read_days(SQLite::Database& database) {
  SQLite::Statement select(database,
                           "SELECT started_wall_ns, path, text, title, timezone, cluster_name, ended_wall_ns, outcome, "
                           "reason, controller_pid, controller_start_ticks, boot_id FROM game_days "
                           "ORDER BY started_wall_ns DESC");
  std::vector<GameDayRecord> days;
  while (select.executeStep()) {
    Row row(select);
    GameDayRecord& day = days.emplace_back();
    row.read(day.started_wall_ns);
    row.read(day.path);
    row.read(day.text);
    row.read(day.title);
    row.read(day.timezone);
    row.read(day.cluster_name);
    row.read(day.ended_wall_ns);
    row.read(day.end);
    row.read(day.reason);
    row.read(day.controller.pid);
    row.read(day.controller.start_ticks);
    row.read(day.controller.boot_id);
    day.experiments = read_experiments(database, day.started_wall_ns);
    day.events = read_day_events(database, day.started_wall_ns);
  }
  return days;
}

// Returns the experiment's run, or null if there is none. For an unfinished one, it is the controller's newest run.
const RunRecord* run_of(const GameDayRecord& day, const GameDayExperimentRecord& experiment,
                        std::span<const RunRecord> newest_first) {
  const bool is_open = experiment.began_wall_ns && !experiment.ended_wall_ns;
  const auto found = std::ranges::find_if(newest_first, [&](const RunRecord& run) {
    if (experiment.run_wall_ns) return run.started_wall_ns == *experiment.run_wall_ns;
    return is_open && run.started_wall_ns >= *experiment.began_wall_ns && run.controller_pid == day.controller.pid &&
           run.controller_start_ticks == day.controller.start_ticks && run.boot_id == day.controller.boot_id;
  });
  return found == newest_first.end() ? nullptr : &*found;
}

// Adds the facts that are not stored: whether the controller still lives, and the runs' current verdicts.
void complete(GameDayRecord& day, std::span<const RunRecord> runs) {
  // A running game day has `reason` set only in a backup that was made while it ran; that is not an interruption.
  if (day.end == GameDayEnd::kRunning && day.reason.empty() && life_of(day.controller) != Life::kAlive) {
    day.end = GameDayEnd::kInterrupted;
    day.reason = fmt::format("its controller (pid {}) ended without finishing the game day", day.controller.pid);
  }
  for (GameDayExperimentRecord& experiment : day.experiments) {
    if (const RunRecord* const run = run_of(day, experiment, runs)) {
      experiment.run = run->id;
      experiment.run_wall_ns = run->started_wall_ns;
      experiment.verdict = run->verdict;
      experiment.reason = run->reason;
    } else if (experiment.began_wall_ns && !experiment.verdict) {
      experiment.verdict = day.end == GameDayEnd::kRunning ? RunVerdict::kRunning : RunVerdict::kInterrupted;
    }
  }
}

}  // namespace

std::string_view to_string(GameDayEnd end) { return enum_name(end); }

Status put_game_day(Store& store, const GameDayRecord& record) {
  return guarded("cannot store the game day", [&]() -> Status {
    SQLite::Database& database = store.database();
    SQLite::Transaction transaction(database, SQLite::TransactionBehavior::IMMEDIATE);
    SQLite::Statement remove(database, "DELETE FROM game_days WHERE started_wall_ns = ?");
    execute(remove, record.started_wall_ns);
    SQLite::Statement day(database,
                          "INSERT INTO game_days (started_wall_ns, path, text, title, timezone, cluster_name, "
                          "ended_wall_ns, outcome, reason, controller_pid, controller_start_ticks, boot_id) "
                          "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    execute(day, record.started_wall_ns, record.path, record.text, record.title, record.timezone, record.cluster_name,
            record.ended_wall_ns, to_string(record.end), record.reason, record.controller.pid,
            record.controller.start_ticks, record.controller.boot_id);
    SQLite::Statement experiment(
        database,
        "INSERT INTO game_day_experiments (game_day, position, name, title, caveat, hypothesis, "
        "began_wall_ns, ended_wall_ns, run_wall_ns, verdict, reason) "
        "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)");
    std::size_t position = 0;
    for (const GameDayExperimentRecord& listed : record.experiments) {
      execute(experiment, record.started_wall_ns, position++, listed.name, listed.title, listed.caveat,
              listed.hypothesis, listed.began_wall_ns, listed.ended_wall_ns, listed.run_wall_ns,
              listed.verdict ? to_string(*listed.verdict) : std::string_view(), listed.reason);
    }
    SQLite::Statement event(database, "INSERT INTO game_day_events (game_day, at_wall_ns, text) VALUES (?, ?, ?)");
    for (const GameDayEventRecord& candidate : record.events) {
      execute(event, record.started_wall_ns, candidate.at_wall_ns, candidate.text);
    }
    transaction.commit();
    return {};
  });
}

Result<std::vector<GameDayRecord>> game_days(const Store& store) {
  ZQ_TRY(const std::vector<RunRecord> runs, store.runs({{}, RunFilter::kAll}));
  return game_days(store, runs);
}

Result<std::vector<GameDayRecord>> game_days(const Store& store, std::span<const RunRecord> runs) {
  ZQ_TRY(std::vector<GameDayRecord> days,
         guarded("cannot read the game days",
                 [&]() -> Result<std::vector<GameDayRecord>> { return read_days(store.database()); }));
  // Every read of a Store detects a concurrent write to the file.
  ZQ_RETURN_IF_ERROR(store.runs({{}, 0}));
  for (GameDayRecord& day : days) complete(day, runs);
  return days;
}

Result<std::size_t> merge_game_days(const Store& from, Store& into) {
  ZQ_TRY(const std::vector<GameDayRecord> offered, game_days(from));
  ZQ_TRY(const std::vector<GameDayRecord> known, game_days(into));
  std::size_t added = 0;
  for (const GameDayRecord& day : offered) {
    if (day.end == GameDayEnd::kRunning) continue;
    const auto same = std::ranges::find(known, day.started_wall_ns, &GameDayRecord::started_wall_ns);
    if (same != known.end() && (same->ended_wall_ns || !day.ended_wall_ns)) continue;
    ZQ_RETURN_IF_ERROR(put_game_day(into, day));
    ++added;
  }
  return added;
}

}  // namespace zq
