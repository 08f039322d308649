// The results store: one SQLite file with WAL, foreign keys and schema migrations. It is written during a run, so an
// interrupted run is visible as such. The calls that store a run's start, end, phases and process steps sync the file,
// so they and all earlier writes survive a power loss. Only one thread may use a Store at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/operation.h"
#include "agent/base/time.h"
#include "experiments/format/expression/signal.h"
#include "results/records/check.h"
#include "results/records/records.h"
#include "results/records/setup.h"
#include "results/store/events.h"
#include "results/store/run_verdict.h"

namespace SQLite {
class Database;
}

namespace zq {

struct FaultEvidenceRecord;  // results/records/gate_records.h
struct QueueRecord;
struct Snapshot;  // results/store/database.h

using RunId = std::int64_t;

struct RunRecord {
  RunId id = 0;
  std::string title, caveat;
  std::string experiment_path, experiment_text;
  std::string cluster_name, cluster_path, cluster_text;
  std::map<std::string, std::string> labels;
  std::string plan_json;                        // empty until planned
  std::map<std::string, double> variables;      // replica count; time limits in seconds
  std::map<std::string, std::string> versions;  // "swarm" -> "20.10.24", "agent m1" -> "0.1.0"
  std::int64_t started_wall_ns = 0;
  std::int64_t started_mono_ns = 0;  // the run's start on the controller's monotonic clock
  // Computed from the monotonic clock, so that the difference to started_wall_ns is the run's duration even if the
  // system time was changed meanwhile.
  std::optional<std::int64_t> ended_wall_ns;
  std::optional<std::int64_t> fault_mono_ns;  // T, the start of the first fault phase
  std::int64_t uncertainty_ns = 0;
  RunVerdict verdict = RunVerdict::kRunning;
  // Why the run did not pass, or what it lost although it passed. A running run has a reason only in a backup that was
  // made while it ran.
  std::string reason;
  std::optional<FindingCode> end_cause = {};  // Set if the run ended early.
  std::string session = {};                   // Identifies the run to the agents.
  // The controller's ProcessIdentity, which distinguishes a crashed run from a running one.
  std::int64_t controller_pid = 0;
  std::uint64_t controller_start_ticks = 0;
  std::string boot_id;
  // Both are empty for runs of older versions. Store::runs() leaves out `setup`, like the texts.
  std::string setup_hash = {};
  RunSetup setup = {};

  // Returns whether a live controller is still writing this run to this file. It is false in a backup.
  [[nodiscard]] bool goes_on() const { return verdict == RunVerdict::kRunning && reason.empty(); }
  // Returns whether the record is incomplete, because the controller died or this is a backup of a running run.
  [[nodiscard]] bool is_cut_short() const {
    return verdict == RunVerdict::kInterrupted || (verdict == RunVerdict::kRunning && !reason.empty());
  }
};

struct PhaseRecord {
  std::string name;
  std::int64_t planned_from_ns = 0, planned_until_ns = 0;   // relative to T
  std::optional<std::int64_t> from_mono_ns, until_mono_ns;  // actual, controller clock
};

struct NodeRecord {
  std::string name, zone, region, roles, addresses;
  std::uint32_t group = 0;
  std::string kernel, agent_version, boot_id;
  std::int64_t clock_offset_ns = 0, clock_uncertainty_ns = 0;
  std::string dump_before, dump_after;  // empty = not taken
  std::string capabilities = {};        // JSON: [{"name", "present", "text"}]; empty = not queried

  // Returns whether the node is configured without an agent, so it has no packet filter, capabilities or network dump.
  [[nodiscard]] bool agentless() const { return agent_version == "none"; }
};

struct RunFilter {
  std::map<std::string, std::string> labels;  // all must match
  static constexpr std::size_t kAll = 1'000'000'000;
  std::size_t limit = 50;
};

class Store {
 public:
  // Opens or creates the file and migrates an older schema. Returns kRefused for a newer schema, and kInput if the file
  // is not a zonequake store.
  static Result<Store> open(const std::string& path);
  // Opens a read-only snapshot of the file. It works without write permission, during a run, and on a full disk. Writes
  // to the returned store fail, or go to an in-memory copy if the schema had to be migrated.
  static Result<Store> open_to_read(const std::string& path);
  // Creates an empty store that exists only in memory.
  static Result<Store> in_memory();
  // Serialise and deserialise an in-memory store. `name` appears in errors, which are those of open().
  [[nodiscard]] Result<std::string> bytes() const;
  static Result<Store> of_bytes(const std::string& name, std::string_view bytes);
  Store(Store&&) noexcept;
  Store& operator=(Store&&) noexcept;
  ~Store();

  Result<RunId> begin_run(const RunRecord& record);  // id and verdict are ignored
  // Updates the plan, variables, versions, fault time, clock uncertainty and end cause of a running run.
  Status update_run(const RunRecord& record);
  Status finish_run(RunId run, RunVerdict verdict, const std::string& reason);

  // Runs `work` in one transaction, so that either all or none of its writes to this store are kept.
  Status write_at_once(const std::function<Status()>& work);

  Status put_nodes(RunId run, std::span<const NodeRecord> nodes);     // insert or replace by name
  Status put_phases(RunId run, std::span<const PhaseRecord> phases);  // insert or replace by name
  // Each call replaces the run's stored records of that type, because agents always report cumulative packet counters.
  Status put_evidence(RunId run, std::span<const FaultEvidenceRecord> evidence);
  Status put_queues(RunId run, std::span<const QueueRecord> queues);
  Status add_paths(RunId run, std::span<const PathRecord> paths);
  Status add_measurements(RunId run, std::span<const MeasurementRecord> measurements);
  // Inserts a process step (such as a kill), or replaces the one with the same node, step, target and planned time.
  Status put_process(RunId run, const ProcessRecord& process);
  Status add_event(RunId run, const EventRecord& event);
  // Replaces the verdicts of all the run's expectations.
  Status put_verdicts(RunId run, std::span<const Check> verdicts);

  // Appends samples. A value equal to the series' newest segment extends that segment, unless the gap since is longer
  // than `stale_after`. A sample that is older than its series' newest one is stored just after it. `stale_after` is
  // stored when the series is created. Changed values are in the file when this returns; repeated values are written by
  // a later call within a second, and before every read.
  struct SeriesSample {
    const Sample* sample;
    Nanos stale_after;
  };
  Status add_samples(RunId run, std::span<const SeriesSample> samples);

  // An unfinished run whose controller process is gone is returned as interrupted, even if the file has it as running.
  Result<RunRecord> run(RunId run) const;                              // kNotFound
  Result<std::vector<RunRecord>> runs(const RunFilter& filter) const;  // newest first, no texts
  Result<std::vector<NodeRecord>> nodes(RunId run) const;
  Result<std::vector<PhaseRecord>> phases(RunId run) const;
  Result<std::vector<FaultEvidenceRecord>> evidence(RunId run) const;
  Result<std::vector<PathRecord>> paths(RunId run) const;
  Result<std::vector<QueueRecord>> queues(RunId run) const;
  Result<std::vector<MeasurementRecord>> measurements(RunId run) const;
  Result<std::vector<ProcessRecord>> processes(RunId run) const;  // by planned instant
  Result<std::vector<EventRecord>> events(RunId run) const;
  Result<std::vector<Check>> verdicts(RunId run) const;
  Result<std::vector<std::string>> signals(RunId run) const;  // names of its recorded signals
  // Returns the series of these signals, or of all signals if the list is empty.
  Result<std::vector<Series>> series(RunId run, std::span<const std::string> signals = {}) const;

  // Returns the time of the run's newest event or sample, or nothing if it has none.
  Result<std::optional<std::int64_t>> last_recorded_mono_ns(RunId run) const;

  // Returns the interrupted runs that the file still has as running. Their reasons list the undo commands that are due.
  Result<std::vector<RunRecord>> newly_interrupted() const;
  // Stores the verdict "interrupted" for the runs whose controller died while they were running, and returns them.
  Result<std::vector<RunRecord>> mark_interrupted();

  // Gives the other modules of results/store direct access to their tables. The store owns the connection.
  [[nodiscard]] SQLite::Database& database() const;

 private:
  struct Impl;
  explicit Store(std::unique_ptr<Impl> impl);
  static Result<Store> of(const std::string& name, Snapshot opened);
  std::unique_ptr<Impl> impl_;
};

// Inserts the operations. One that was stored while in progress is replaced.
Status put_operations(Store& store, RunId run, std::span<const Operation> operations);
// Returns the operations of each client in order.
Result<std::vector<Operation>> recorded_operations(const Store& store, RunId run);

}  // namespace zq
