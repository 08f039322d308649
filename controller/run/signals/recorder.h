// Writes a run's records to the store asynchronously, so that a hung disk cannot block the thread that controls the
// faults. If writing stalls for too long, the recorder reports a problem and drops further samples, since the run is
// invalid by then and must not exhaust memory.
// Its timeouts are in real time, because the disk is never simulated.
// Threading: call all public functions from one thread.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/base/operation.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "results/records/connections.h"
#include "results/records/cuts.h"
#include "results/records/failover.h"
#include "results/records/instances.h"
#include "results/records/logs.h"
#include "results/records/requests.h"
#include "results/records/scope.h"
#include "results/records/suite.h"
#include "results/store/store.h"

namespace zq {

// A sample, and the time without new samples after which its value counts as unknown.
struct TimedSample {
  Sample sample;
  Nanos stale_after{};
};

// A sample of an interned series. A run numbers its series from 0, in the order of their first samples.
struct SeriesPoint {
  std::size_t series = 0;
  MonoTime at;
  std::optional<double> value;
  Nanos took{};
};
struct SampleBatch {
  std::vector<TimedSample> new_series;  // they get the next numbers; their values are ignored
  std::vector<SeriesPoint> points;
};

// How far one client of a service is with its writes; see zonequake::ServiceReport::ReadBack. It is not stored.
struct ReadBackState {
  bool is_proven = false;
  std::string problem = {};
  std::uint32_t pending = 0;
  bool has_begun = false;
  std::uint32_t not_removed = 0;
  bool reads_earlier = false;
};

struct RequestBatch {
  std::vector<RequestInterval> intervals;
  std::vector<FailedRequest> failures;
  std::vector<ServiceWrite> writes = {};
  std::map<std::pair<std::string, std::string>, ReadBackState> read_backs = {};  // by service and node
};

// Writes to the store from its own thread. No other thread may use the store until finish().
class Recorder {
 public:
  // Creates a recorder that discards everything, for sessions that are not runs.
  Recorder() = default;
  // `run` must exist in the store, which must outlive this. `time_limit` is the timeout for a hung disk or locked file.
  Recorder(Store& store, RunId run, Nanos time_limit);
  ~Recorder();  // calls finish()
  Recorder(const Recorder&) = delete;
  Recorder& operator=(const Recorder&) = delete;

  // Each of these queues a write to the store, which for put() is a call of `write`. The calls keep their order.
  // `what` names the records in error messages.
  template <class Records, class Stored>
  void put(const char* what, Status (Store::*write)(RunId, Stored), Records records) {
    put({what, [this, write, kept = std::move(records)] { return (store_->*write)(run_, kept); }});
  }
  void add_event(EventRecord event) { put("an event", &Store::add_event, std::move(event)); }
  void update_run(RunRecord record);
  void add_samples(SampleBatch batch);
  void put_instances(RecordedInstances instances);
  void put_scope(ScopeFacts facts);
  void put_failovers(std::vector<FailoverRecord> records);
  void put_cuts(std::vector<MessageCut> records);
  void put_suite_runs(std::vector<SuiteRun> records);
  void add_logs(RecordedLogs logs);
  void add_connections(RecordedConnections connections);
  void add_operations(std::vector<Operation> operations);
  void add_requests(RequestBatch batch);

  // Waits up to `time_limit` for all queued writes. Returns false on timeout, or if any write has failed.
  bool wait_written(Nanos time_limit);
  // Returns the write failures since the last call, including a hung disk. Each kind of record is reported only once.
  std::vector<std::string> take_problems();

  // Writes the remaining records and stops the thread, after which the caller may use the store. Later records are
  // discarded. If another program locks the file, it stops retrying after the timeout.
  void finish();

  static constexpr Nanos kTimeLimit = std::chrono::seconds(30);

 private:
  struct PendingWrite {
    const char* what;  // the kind of record, for error messages
    std::function<Status()> write;
  };
  void put(PendingWrite pending);
  Status write_samples(SampleBatch batch);
  void work();
  [[nodiscard]] bool is_stalled() const ZQ_REQUIRES(mutex_);

  Store* const store_ = nullptr;
  const RunId run_ = 0;
  const Nanos time_limit_{};
  std::vector<TimedSample> series_;  // by number; only the writing thread uses it
  Mutex mutex_;
  std::condition_variable changed_;
  std::deque<PendingWrite> pending_ ZQ_GUARDED_BY(mutex_);  // queued writes; the first is in progress
  MonoTime writing_since_ ZQ_GUARDED_BY(mutex_){};          // when the oldest queued write was first tried
  std::vector<std::string> problems_ ZQ_GUARDED_BY(mutex_);
  std::set<std::string_view> failed_ ZQ_GUARDED_BY(mutex_);   // kinds of records that could not be written
  std::optional<MonoTime> give_up_at_ ZQ_GUARDED_BY(mutex_);  // set by finish()
  Thread thread_;                                             // declared last, because it uses the other members
};

}  // namespace zq
