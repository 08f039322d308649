#include "results/store/run_copy.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

#include "results/store/database.h"
#include "results/store/inventory.h"

namespace zq {
namespace {

// Columns that get another value in the copy. An empty value lets SQLite assign the next id.
using ColumnOverrides = std::map<std::string, std::optional<std::int64_t>>;

void bind_as_it_is(SQLite::Statement& statement, int index, const SQLite::Column& value) {
  if (value.isInteger()) {
    statement.bind(index, value.getInt64());
  } else if (value.isFloat()) {
    statement.bind(index, value.getDouble());
  } else if (value.isText()) {
    statement.bind(index, value.getString());
  } else if (value.isBlob()) {
    statement.bind(index, value.getBlob(), value.getBytes());
  } else {
    statement.bind(index);
  }
}

// Copies the rows of `table` whose `key` is `value`. Both databases must have the newest schema.
void copy_rows(SQLite::Database& from, SQLite::Database& to, const std::string& table, const std::string& key,
               std::int64_t value, const ColumnOverrides& replaced) {
  SQLite::Statement select(from, fmt::format("SELECT * FROM \"{}\" WHERE \"{}\" = ?", table, key));
  bind_all(select, value);
  std::vector<std::string> columns, places;
  for (int i = 0; i < select.getColumnCount(); ++i) {
    columns.push_back(fmt::format("\"{}\"", select.getColumnName(i)));
    places.emplace_back("?");
  }
  SQLite::Statement insert(
      to, fmt::format("INSERT INTO \"{}\" ({}) VALUES ({})", table, fmt::join(columns, ", "), fmt::join(places, ", ")));
  while (select.executeStep()) {
    insert.tryReset();
    for (int i = 0; i < select.getColumnCount(); ++i) {
      const auto other = replaced.find(select.getColumnName(i));
      if (other == replaced.end()) {
        bind_as_it_is(insert, i + 1, select.getColumn(i));
      } else {
        bind_one(insert, i + 1, other->second);
      }
    }
    insert.exec();
  }
}

// Segments (the stored samples) refer to their time series, not to the run, so their copies need the series' new id.
void copy_series(SQLite::Database& from, SQLite::Database& to, RunId run, RunId copy) {
  SQLite::Statement select(from, "SELECT id FROM series WHERE run = ? ORDER BY id");
  bind_all(select, run);
  while (select.executeStep()) {
    const std::int64_t series = select.getColumn(0).getInt64();
    copy_rows(from, to, "series", "id", series, {{"id", std::nullopt}, {"run", copy}});
    copy_rows(from, to, "segments", "series", series, {{"series", to.getLastInsertRowid()}});
  }
}

Result<std::vector<std::string>> judgings(const Store& store, RunId run) {
  ZQ_TRY(const std::vector<EventRecord> events, store.events(run));
  std::vector<std::string> texts;
  for (const EventRecord& event : events) {
    if (event.kind == EventKind::kJudged) texts.push_back(event.full_text());
  }
  return texts;
}

// Returns whether two stores each judged their copy of a run again and disagree. Neither copy is then the newer one.
Result<bool> is_disputed(const Store& source, RunId run, const Store& other, RunId same) {
  ZQ_TRY(const std::vector<std::string> here, judgings(source, run));
  ZQ_TRY(const std::vector<std::string> there, judgings(other, same));
  const auto parting = std::ranges::mismatch(here, there);
  if (parting.in1 == here.end() || parting.in2 == there.end()) return false;
  ZQ_TRY(const RunRecord record, source.run(run));
  ZQ_TRY(const RunRecord copy, other.run(same));
  return record.verdict != copy.verdict;
}

}  // namespace

Result<std::vector<RunIdentity>> identify_runs(const Store& store) {
  return guarded("cannot list the runs", [&]() -> Result<std::vector<RunIdentity>> {
    // The third column is the revision. It grows with each event (judging again adds one), when the run ends, and when
    // its command has an answer.
    SQLite::Statement select(store.database(),
                             "SELECT id, boot_id || '/' || controller_pid || '/' || started_mono_ns || '/' || "
                             "started_wall_ns || '/' || cluster_name, "
                             "2 * (SELECT count(*) FROM events WHERE run = runs.id) + (ended_wall_ns IS NOT NULL) + "
                             "(SELECT count(*) FROM answers WHERE run = runs.id) "
                             "FROM runs ORDER BY started_wall_ns, id");
    std::vector<RunIdentity> runs;
    while (select.executeStep()) {
      Row row(select);
      RunIdentity& run = runs.emplace_back();
      row.read(run.id);
      row.read(run.origin);
      row.read(run.revision);
    }
    return runs;
  });
}

Result<RunId> copy_run(const Store& from, RunId run, Store& to, std::optional<RunId> as) {
  ZQ_TRY(const RunRecord record, from.run(run));
  if (record.goes_on()) {
    return fail(ErrorCode::kRefused, "cannot copy run {}: it is still running", run);
  }
  return guarded(fmt::format("cannot copy run {}", run), [&]() -> Result<RunId> {
    SQLite::Database& source = from.database();
    SQLite::Database& target = to.database();
    SQLite::Transaction transaction(target, SQLite::TransactionBehavior::IMMEDIATE);
    if (as) {
      SQLite::Statement remove(target, "DELETE FROM runs WHERE id = ?");
      execute(remove, *as);
    }
    copy_rows(source, target, "runs", "id", run, {{"id", as}});
    const RunId copy = target.getLastInsertRowid();
    // Store the current verdict, because another machine cannot check whether the controller is alive.
    SQLite::Statement end(target, "UPDATE runs SET verdict = ?, reason = ? WHERE id = ?");
    execute(end, to_string(record.verdict), record.reason, copy);
    for (const std::string& table : tables_of_runs(source)) {
      if (table == "series") {
        copy_series(source, target, run, copy);
      } else {
        copy_rows(source, target, table, "run", run, {{"id", std::nullopt}, {"run", copy}});
      }
    }
    ZQ_RETURN_IF_ERROR(from.run(run));  // fails if the file changed while it was read without a lock
    transaction.commit();
    return copy;
  });
}

Result<std::vector<MergedRun>> merge_runs(const Store& from, Store& into) {
  ZQ_TRY(const std::vector<RunIdentity> known, identify_runs(into));
  ZQ_TRY(const std::vector<RunIdentity> offered, identify_runs(from));
  std::vector<MergedRun> merged;
  for (const RunIdentity& run : offered) {
    MergedRun& result = merged.emplace_back();
    result.from = run.id;
    const auto same = std::ranges::find(known, run.origin, &RunIdentity::origin);
    if (same != known.end()) {
      ZQ_TRY(const bool disputed, is_disputed(from, run.id, into, same->id));
      if (disputed || same->revision >= run.revision) {
        result.into = same->id;
        result.outcome = disputed ? MergeOutcome::kDisputed : MergeOutcome::kKnown;
        continue;
      }
    }
    ZQ_TRY(const RunRecord record, from.run(run.id));
    if (record.goes_on()) {
      result.outcome = MergeOutcome::kGoesOn;
      continue;
    }
    const bool is_new = same == known.end();
    ZQ_TRY(result.into, copy_run(from, run.id, into, is_new ? std::nullopt : std::optional(same->id)));
    result.outcome = is_new ? MergeOutcome::kAdded : MergeOutcome::kUpdated;
  }
  return merged;
}

}  // namespace zq
