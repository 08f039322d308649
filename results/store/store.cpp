#include "results/store/store.h"

#include <fmt/format.h>

#include "experiments/format/inline_secrets.h"
#include "results/store/database.h"
#include "results/store/identity.h"
#include "results/store/migrations.h"
#include "results/store/record_sql.h"
#include "results/store/run_maps.h"
#include "results/store/series_writer.h"
#include "results/store/undos.h"

namespace zq {

namespace {

constexpr std::string_view kHeaderColumns =
    "id, title, caveat, experiment_path, cluster_name, cluster_path, started_wall_ns, "
    "started_mono_ns, ended_wall_ns, fault_mono_ns, uncertainty_ns, verdict, reason, "
    "controller_pid, controller_start_ticks, boot_id, session, end_cause, setup_hash";

// A controller that has recorded nothing for this long is presumed dead, because a running one writes every second.
constexpr Nanos kSurelySilent = std::chrono::minutes(1);

// Returns the time of the run's newest event or sample, in ns on the controller's monotonic clock, or nothing if it has
// none. Events from judging the run again are ignored.
std::optional<std::int64_t> newest_instant(SQLite::Database& database, RunId run) {
  SQLite::Statement newest(
      database,
      "SELECT max(at) FROM (SELECT max(at_mono_ns) AS at FROM events WHERE run = ?1 AND kind <> ?2 UNION ALL "
      "SELECT max(last_ns) FROM segments WHERE series IN (SELECT id FROM series WHERE run = ?1))");
  bind_all(newest, run, EventKind::kJudged).executeStep();
  return Row(newest).get<std::optional<std::int64_t>>();
}

// Returns whether the controller is gone. One that cannot be inspected counts as gone after a minute without records.
bool lacks_controller(SQLite::Database& database, const RunRecord& run) {
  const Life life = life_of({run.controller_pid, run.controller_start_ticks, run.boot_id});
  if (life != Life::kUnknown) return life == Life::kGone;
  const std::int64_t last = newest_instant(database, run.id).value_or(run.started_mono_ns);
  const Nanos silent{wall_now_ns() - (run.started_wall_ns + last - run.started_mono_ns)};
  return std::chrono::abs(silent) > kSurelySilent;
}

// Reads the columns of kHeaderColumns.
RunRecord read_header_columns(SQLite::Database& database, Row& row) {
  RunRecord record;
  row.read(record.id);
  row.read(record.title);
  row.read(record.caveat);
  row.read(record.experiment_path);
  row.read(record.cluster_name);
  row.read(record.cluster_path);
  row.read(record.started_wall_ns);
  row.read(record.started_mono_ns);
  row.read(record.ended_wall_ns);
  row.read(record.fault_mono_ns);
  row.read(record.uncertainty_ns);
  record.verdict = parse_run_verdict(row.get<std::string>()).value_or(RunVerdict::kInvalid);
  row.read(record.reason);
  row.read(record.controller_pid);
  row.read(record.controller_start_ticks);
  row.read(record.boot_id);
  row.read(record.session);
  row.read(record.end_cause);
  row.read(record.setup_hash);
  if (record.goes_on() && lacks_controller(database, record)) {
    record.verdict = RunVerdict::kInterrupted;
    record.reason = fmt::format(
        "the controller (pid {}) exited without finishing the run, or could not store its end; its nodes heal "
        "automatically "
        "when the controller's heartbeats time out",
        record.controller_pid);
  }
  return record;
}

void add_maps(SQLite::Database& database, std::span<RunRecord> runs) {
  read_maps(database, "run_labels", runs, &RunRecord::labels);
  read_maps(database, "run_variables", runs, &RunRecord::variables);
  read_maps(database, "run_versions", runs, &RunRecord::versions);
}

RunRecord read_header(SQLite::Database& database, Row& row) {
  RunRecord record = read_header_columns(database, row);
  add_maps(database, {&record, 1});
  return record;
}

// Unlike cluster and experiment files, recipes and their parameters may contain secrets.
std::vector<SetupPart> without_secrets(const RunSetup& setup) {
  std::vector<SetupPart> parts(setup.begin(), setup.end());
  for (SetupPart& part : parts) {
    part.text = redact_line(part.text);
    const std::string setting = part.name + "=" + part.value;
    if (part.kind == SetupKind::kParameter && redact_line(setting) != setting) part.value = kRedacted;
  }
  return parts;
}

}  // namespace

struct Store::Impl {
  Impl(std::string file, Snapshot opened)
      : path(std::move(file)),
        database(std::move(opened.database)),
        unlocked(std::move(opened.unlocked)),
        series(*database) {}

  std::string path;
  std::unique_ptr<SQLite::Database> database;
  std::optional<FileVersion> unlocked;  // see Snapshot::unlocked
  bool at_once = false;                 // write_at_once() has a transaction open
  SeriesWriter series;

  // Runs `work` in one transaction. An error or an exception rolls it back.
  template <class Work>
  std::invoke_result_t<Work> write(std::string_view what, Work&& work) {
    if (at_once) return guarded(what, work);
    return guarded(what, [&]() -> std::invoke_result_t<Work> {
      SQLite::Transaction transaction(*database, SQLite::TransactionBehavior::IMMEDIATE);
      auto result = work();
      if (!result) return result;
      transaction.commit();
      // A failed flush does not fail `work`: the samples stay in memory, and their next write reports the error.
      (void)series.flush_if_due();
      return result;
    });
  }

  // Runs `work` with synchronous writes, so that its changes and all earlier ones survive a power loss.
  template <class Work>
  std::invoke_result_t<Work> sync(Work&& work) {
    if (at_once) return work();
    return guarded("cannot write " + path, [&]() -> std::invoke_result_t<Work> {
      database->exec("PRAGMA synchronous = FULL");
      auto result = work();
      database->exec("PRAGMA synchronous = NORMAL");
      return result;
    });
  }

  // Returns kNotFound if the run does not exist.
  Status require_run(RunId run) {
    SQLite::Statement statement(*database, "SELECT 1 FROM runs WHERE id = ?");
    if (bind_all(statement, run).executeStep()) return {};
    return fail(ErrorCode::kNotFound, "there is no run {} in {}", run, path);
  }

  // Stores records. With `anew`, it first deletes the run's existing records of that type.
  template <class Record>
  Status put(RunId run, std::span<const Record> records, bool anew = false) {
    return write(fmt::format("cannot store {}", RecordTable<Record>::kName), [&]() -> Status {
      ZQ_RETURN_IF_ERROR(require_run(run));
      if (anew) {
        SQLite::Statement remove(*database, fmt::format("DELETE FROM {} WHERE run = ?", RecordTable<Record>::kName));
        execute(remove, run);
      }
      insert_records(*database, run, records);
      return {};
    });
  }

  // Flushes pending samples, then runs `work`, which only reads.
  template <class Work>
  std::invoke_result_t<Work> read_checked(Work&& work) {
    auto found = guarded("cannot read " + path, [&]() -> std::invoke_result_t<Work> {
      ZQ_RETURN_IF_ERROR(series.flush());
      return work();
    });
    // The file changed during an unlocked read, so neither the result nor its error is reliable.
    if (unlocked && !unlocked->is_current()) {
      return fail(ErrorCode::kUnavailable, "cannot read {}: another process wrote to it meanwhile; try again", path);
    }
    return found;
  }

  template <class Record>
  Result<std::vector<Record>> get(RunId run) {
    return read_checked([&] { return read_records<Record>(*database, run); });
  }

  // Runs a query and converts each Row with `make`.
  template <class T, class Make, class... Values>
  Result<std::vector<T>> read(const std::string& sql, Make&& make, const Values&... values) {
    return read_checked([&]() -> Result<std::vector<T>> {
      SQLite::Statement statement(*database, sql);
      bind_all(statement, values...);
      std::vector<T> rows;
      while (statement.executeStep()) {
        Row row(statement);
        rows.push_back(make(row));
      }
      return rows;
    });
  }
};

Store::Store(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Store::Store(Store&&) noexcept = default;
Store& Store::operator=(Store&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}
Store::~Store() {
  // Earlier calls have already reported any write error.
  if (impl_) (void)impl_->series.flush();
}

Result<Store> Store::open(const std::string& path) {
  ZQ_TRY(std::unique_ptr<SQLite::Database> database, open_database(path, migrations()));
  return of(path, {.database = std::move(database), .unlocked = std::nullopt});
}

Result<Store> Store::open_to_read(const std::string& path) {
  ZQ_TRY(Snapshot snapshot, open_snapshot(path, migrations()));
  return of(path, std::move(snapshot));
}

Result<Store> Store::in_memory() { return open(":memory:"); }

Result<std::string> Store::bytes() const { return database_bytes(*impl_->database); }

Result<Store> Store::of_bytes(const std::string& name, std::string_view bytes) {
  ZQ_TRY(std::unique_ptr<SQLite::Database> database, database_of_bytes(name, bytes, migrations()));
  return of(name, {.database = std::move(database), .unlocked = std::nullopt});
}

Result<Store> Store::of(const std::string& name, Snapshot opened) {
  return guarded(name, [&]() -> Result<Store> { return Store(std::make_unique<Impl>(name, std::move(opened))); });
}

SQLite::Database& Store::database() const { return *impl_->database; }

Result<RunId> Store::begin_run(const RunRecord& record) {
  const auto insert_run = [&]() -> Result<RunId> {
    SQLite::Database& database = *impl_->database;
    SQLite::Statement insert(database,
                             "INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, "
                             "cluster_path, cluster_text, plan_json, started_wall_ns, started_mono_ns, fault_mono_ns, "
                             "uncertainty_ns, verdict, controller_pid, controller_start_ticks, boot_id, session, "
                             "setup_hash) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 'running', ?, ?, ?, ?, ?)");
    execute(insert, record.title, record.caveat, record.experiment_path, record.experiment_text, record.cluster_name,
            record.cluster_path, record.cluster_text, record.plan_json, record.started_wall_ns, record.started_mono_ns,
            record.fault_mono_ns, record.uncertainty_ns, record.controller_pid, record.controller_start_ticks,
            record.boot_id, record.session, record.setup_hash);
    const RunId run = database.getLastInsertRowid();
    replace_map(database, "run_labels", run, record.labels);
    replace_map(database, "run_variables", run, record.variables);
    replace_map(database, "run_versions", run, record.versions);
    insert_records<SetupPart>(database, run, without_secrets(record.setup));
    return run;
  };
  return impl_->sync([&] { return impl_->write("cannot begin a run", insert_run); });
}

Status Store::update_run(const RunRecord& record) {
  return impl_->write(fmt::format("cannot update run {}", record.id), [&]() -> Status {
    ZQ_RETURN_IF_ERROR(impl_->require_run(record.id));
    SQLite::Database& database = *impl_->database;
    SQLite::Statement update(database,
                             "UPDATE runs SET plan_json = ?, fault_mono_ns = ?, uncertainty_ns = ?, "
                             "end_cause = ? WHERE id = ? AND verdict = 'running'");
    if (execute(update, record.plan_json, record.fault_mono_ns, record.uncertainty_ns, record.end_cause, record.id) ==
        0) {
      return fail(ErrorCode::kRefused, "cannot update run {}: it has ended", record.id);
    }
    replace_map(database, "run_variables", record.id, record.variables);
    replace_map(database, "run_versions", record.id, record.versions);
    return {};
  });
}

Status Store::write_at_once(const std::function<Status()>& work) {
  return impl_->sync([&] {
    return impl_->write("cannot write " + impl_->path, [&] {
      impl_->at_once = true;
      Status done = guarded("cannot write " + impl_->path, work);
      impl_->at_once = false;
      return done;
    });
  });
}

Status Store::finish_run(RunId run, RunVerdict verdict, const std::string& reason) {
  if (verdict == RunVerdict::kRunning) {
    return fail(ErrorCode::kInternal, "run {} cannot finish as 'running'", run);
  }
  ZQ_RETURN_IF_ERROR(impl_->series.flush());
  const auto set_verdict = [&]() -> Status {
    ZQ_RETURN_IF_ERROR(impl_->require_run(run));
    ZQ_TRY(const ProcessIdentity self, own_identity());
    // A run that is judged again keeps its original end time.
    SQLite::Statement update(
        *impl_->database,
        "UPDATE runs SET verdict = ?, reason = ?, ended_wall_ns = CASE WHEN verdict <> 'running' "
        "THEN ended_wall_ns WHEN boot_id = ? THEN started_wall_ns + ? - started_mono_ns ELSE ? END "
        "WHERE id = ?");
    execute(update, to_string(verdict), reason, self.boot_id, to_ns(mono_now()), wall_now_ns(), run);
    return {};
  };
  Status finished = impl_->sync([&] { return impl_->write(fmt::format("cannot finish run {}", run), set_verdict); });
  if (finished) impl_->series.forget(run);
  return finished;
}

Result<RunRecord> Store::run(RunId run) const {
  const std::string sql =
      fmt::format("SELECT {}, experiment_text, cluster_text, plan_json FROM runs WHERE id = ?", kHeaderColumns);
  ZQ_TRY(std::vector<RunRecord> found, impl_->read<RunRecord>(
                                           sql,
                                           [&](Row& row) {
                                             RunRecord record = read_header(*impl_->database, row);
                                             row.read(record.experiment_text);
                                             row.read(record.cluster_text);
                                             row.read(record.plan_json);
                                             return record;
                                           },
                                           run));
  if (found.empty()) {
    return fail(ErrorCode::kNotFound, "there is no run {} in {}; `zonequake runs` lists the runs", run, impl_->path);
  }
  ZQ_TRY(const std::vector<SetupPart> setup, impl_->get<SetupPart>(run));
  found.front().setup = {setup.begin(), setup.end()};
  return std::move(found.front());
}

Result<std::vector<RunRecord>> Store::runs(const RunFilter& filter) const {
  return impl_->read_checked([&]() -> Result<std::vector<RunRecord>> {
    std::string sql = fmt::format("SELECT {} FROM runs WHERE 1", kHeaderColumns);
    for (std::size_t i = 0; i < filter.labels.size(); ++i) {
      sql +=
          " AND EXISTS (SELECT 1 FROM run_labels WHERE run = runs.id AND name = ? "
          "AND value = ?)";
    }
    // Runs copied from another store get their ids out of order, so sort by start time.
    sql += " ORDER BY started_wall_ns DESC, id DESC LIMIT ?";
    SQLite::Statement statement(*impl_->database, sql);
    int index = 0;
    for (const auto& [name, value] : filter.labels) {
      bind_one(statement, ++index, name);
      bind_one(statement, ++index, value);
    }
    bind_one(statement, ++index, filter.limit);
    std::vector<RunRecord> records;
    while (statement.executeStep()) {
      Row row(statement);
      records.push_back(read_header_columns(*impl_->database, row));
    }
    add_maps(*impl_->database, records);
    return records;
  });
}

Result<std::optional<std::int64_t>> Store::last_recorded_mono_ns(RunId run) const {
  return guarded("cannot read " + impl_->path,
                 [&]() -> Result<std::optional<std::int64_t>> { return newest_instant(*impl_->database, run); });
}

Result<std::vector<RunRecord>> Store::newly_interrupted() const {
  const std::string sql = fmt::format("SELECT {} FROM runs WHERE verdict = 'running' ORDER BY id", kHeaderColumns);
  ZQ_TRY(std::vector<RunRecord> running,
         impl_->read<RunRecord>(sql, [&](Row& row) { return read_header(*impl_->database, row); }));
  std::erase_if(running, [](const auto& run) { return run.verdict == RunVerdict::kRunning; });
  for (RunRecord& record : running) {
    ZQ_TRY(const std::vector<std::string> due, undos_due(*this, record.id));
    for (const std::string& undo : due) record.reason += "; " + undo;
  }
  return running;
}

Result<std::vector<RunRecord>> Store::mark_interrupted() {
  ZQ_TRY(std::vector<RunRecord> interrupted, newly_interrupted());
  if (interrupted.empty()) return interrupted;
  return impl_->write("cannot mark interrupted runs", [&]() -> Result<std::vector<RunRecord>> {
    // Return only the runs that this call marks as interrupted: another process may have marked some already.
    SQLite::Statement update(*impl_->database,
                             "UPDATE runs SET verdict = 'interrupted', reason = ? WHERE id = ? AND "
                             "verdict = 'running'");
    std::erase_if(interrupted, [&](const RunRecord& record) { return execute(update, record.reason, record.id) == 0; });
    return interrupted;
  });
}

Status Store::put_nodes(RunId run, std::span<const NodeRecord> nodes) { return impl_->put(run, nodes); }
Status Store::put_phases(RunId run, std::span<const PhaseRecord> phases) {
  return impl_->sync([&] { return impl_->put(run, phases); });
}
Status Store::put_evidence(RunId run, std::span<const FaultEvidenceRecord> evidence) {
  return impl_->put(run, evidence, /*anew=*/true);
}
Status Store::put_queues(RunId run, std::span<const QueueRecord> queues) {
  return impl_->put(run, queues, /*anew=*/true);
}
Status Store::add_paths(RunId run, std::span<const PathRecord> paths) { return impl_->put(run, paths); }
Status Store::add_measurements(RunId run, std::span<const MeasurementRecord> measurements) {
  return impl_->put(run, measurements);
}
Status Store::put_process(RunId run, const ProcessRecord& process) {
  return impl_->sync([&] { return impl_->put<ProcessRecord>(run, {&process, 1}); });
}
Status Store::add_event(RunId run, const EventRecord& event) { return impl_->put<EventRecord>(run, {&event, 1}); }
Status Store::put_verdicts(RunId run, std::span<const Check> verdicts) {
  return impl_->put(run, verdicts, /*anew=*/true);
}

Result<std::vector<NodeRecord>> Store::nodes(RunId run) const { return impl_->get<NodeRecord>(run); }
Result<std::vector<PhaseRecord>> Store::phases(RunId run) const { return impl_->get<PhaseRecord>(run); }
Result<std::vector<FaultEvidenceRecord>> Store::evidence(RunId run) const {
  return impl_->get<FaultEvidenceRecord>(run);
}
Result<std::vector<PathRecord>> Store::paths(RunId run) const { return impl_->get<PathRecord>(run); }
Result<std::vector<QueueRecord>> Store::queues(RunId run) const { return impl_->get<QueueRecord>(run); }
Result<std::vector<MeasurementRecord>> Store::measurements(RunId run) const {
  return impl_->get<MeasurementRecord>(run);
}
Result<std::vector<ProcessRecord>> Store::processes(RunId run) const { return impl_->get<ProcessRecord>(run); }
Result<std::vector<EventRecord>> Store::events(RunId run) const { return impl_->get<EventRecord>(run); }
Result<std::vector<Check>> Store::verdicts(RunId run) const { return impl_->get<Check>(run); }

Status Store::add_samples(RunId run, std::span<const SeriesSample> samples) {
  return guarded("cannot store samples", [&] { return impl_->series.add(run, samples); });
}

Result<std::vector<std::string>> Store::signals(RunId run) const {
  return impl_->read<std::string>(
      "SELECT DISTINCT signal FROM series WHERE run = ?", [](Row& row) { return row.get<std::string>(); }, run);
}

Result<std::vector<Series>> Store::series(RunId run, std::span<const std::string> signals) const {
  return impl_->read_checked([&]() -> Result<std::vector<Series>> { return impl_->series.read(run, signals); });
}

Status put_operations(Store& store, RunId run, std::span<const Operation> operations) {
  return insert_atomically("cannot write the operations", store.database(), run, operations);
}

Result<std::vector<Operation>> recorded_operations(const Store& store, RunId run) {
  return guarded("cannot read the operations", [&] { return read_records<Operation>(store.database(), run); });
}

}  // namespace zq
