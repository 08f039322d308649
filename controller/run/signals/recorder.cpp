#include "controller/run/signals/recorder.h"

#include <fmt/format.h>

#include <algorithm>

#include "controller/run/clock.h"
#include "results/store/connections.h"
#include "results/store/instances.h"
#include "results/store/logs.h"
#include "results/store/requests.h"
#include "results/store/store.h"
#include "results/store/stored_lists.h"
#include "results/store/stored_scope.h"

namespace zq {
namespace {

constexpr const char* kStalled = "the results";

}  // namespace

Recorder::Recorder(Store& store, RunId run, Nanos time_limit)
    : store_(&store), run_(run), time_limit_(time_limit), thread_([this] { work(); }) {}

Recorder::~Recorder() { finish(); }

void Recorder::put(PendingWrite pending) {
  if (store_ == nullptr) return;
  const MutexLock lock(mutex_);
  if (pending_.empty()) writing_since_ = real_clock.now();
  pending_.push_back(std::move(pending));
  changed_.notify_all();
}

bool Recorder::is_stalled() const { return !pending_.empty() && real_clock.now() - writing_since_ > time_limit_; }

void Recorder::update_run(RunRecord record) {
  put({"the run", [this, record = std::move(record)] { return store_->update_run(record); }});
}

void Recorder::add_samples(SampleBatch batch) {
  {
    const MutexLock lock(mutex_);
    if (is_stalled()) batch.points = std::vector<SeriesPoint>();
  }
  // The store buffers samples that it could not write. Passing them again on a retry would break their order.
  put({"observations", [this, kept = std::move(batch)]() mutable { return write_samples(std::exchange(kept, {})); }});
}

Status Recorder::write_samples(SampleBatch batch) {
  std::ranges::move(batch.new_series, std::back_inserter(series_));
  // Labels are copied only for a series with several points in the batch.
  std::vector<bool> is_used(series_.size());
  std::deque<Sample> copies;
  std::vector<Store::SeriesSample> views;
  for (const SeriesPoint& point : batch.points) {
    TimedSample& series = series_[point.series];
    Sample& sample = is_used[point.series] ? copies.emplace_back(series.sample) : series.sample;
    is_used[point.series] = true;
    sample.at = point.at;
    sample.value = point.value;
    sample.took = point.took;
    views.push_back({.sample = &sample, .stale_after = series.stale_after});
  }
  return store_->add_samples(run_, views);
}

void Recorder::add_connections(RecordedConnections connections) {
  put({"connections", [this, kept = std::move(connections)] { return put_connections(*store_, run_, kept); }});
}

void Recorder::add_operations(std::vector<Operation> operations) {
  if (operations.empty()) return;
  put({"operations", [this, kept = std::move(operations)] { return put_operations(*store_, run_, kept); }});
}

void Recorder::put_instances(RecordedInstances instances) {
  put({"instances", [this, kept = std::move(instances)] { return zq::put_instances(*store_, run_, kept); }});
}

void Recorder::put_scope(ScopeFacts facts) {
  put({"the scope", [this, kept = std::move(facts)] { return zq::put_scope(*store_, run_, kept); }});
}

void Recorder::put_cuts(std::vector<MessageCut> records) {
  put({"the cuts", [this, kept = std::move(records)] { return zq::put_cuts(*store_, run_, kept); }});
}

void Recorder::put_suite_runs(std::vector<SuiteRun> records) {
  put({"the runs of the test suite",
       [this, kept = std::move(records)] { return zq::put_suite_runs(*store_, run_, kept); }});
}

void Recorder::put_failovers(std::vector<FailoverRecord> records) {
  put({"the failovers", [this, kept = std::move(records)] { return zq::put_failovers(*store_, run_, kept); }});
}

void Recorder::add_logs(RecordedLogs logs) {
  put({"logs", [this, kept = std::move(logs)] { return put_logs(*store_, run_, kept); }});
}

void Recorder::add_requests(RequestBatch batch) {
  if (batch.intervals.empty() && batch.failures.empty() && batch.writes.empty()) return;
  put({"requests", [this, kept = std::move(batch)] {
         return put_requests(*store_, run_, kept.intervals, kept.failures, kept.writes);
       }});
}

bool Recorder::wait_written(Nanos time_limit) {
  MutexLock lock(mutex_);
  return changed_.wait_for(lock, time_limit, [this]() ZQ_REQUIRES(mutex_) { return pending_.empty(); }) &&
         failed_.empty();
}

std::vector<std::string> Recorder::take_problems() {
  const MutexLock lock(mutex_);
  if (is_stalled() && failed_.insert(kStalled).second) {
    problems_.push_back(
        fmt::format("{} could not be written for {}; check for a hung disk or another program locking the file",
                    kStalled, format_duration(time_limit_)));
  }
  return std::exchange(problems_, {});
}

void Recorder::finish() {
  if (!thread_.joinable()) return;
  {
    const MutexLock lock(mutex_);
    give_up_at_ = real_clock.now() + time_limit_;
    changed_.notify_all();
  }
  thread_.join();
}

void Recorder::work() {
  MutexLock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this]() ZQ_REQUIRES(mutex_) { return !pending_.empty() || give_up_at_; });
    if (pending_.empty()) return;
    PendingWrite& next = pending_.front();  // push_back() on a deque keeps references valid
    lock.unlock();
    const Status written = catch_exceptions(next.write);
    lock.lock();
    // Another program's lock on the database file is temporary, so the write is retried.
    const bool locked = !written && written.error().code == ErrorCode::kUnavailable;
    const bool gives_up = give_up_at_ && real_clock.now() >= *give_up_at_;
    if (locked && !gives_up) continue;
    if (!written && failed_.insert(next.what).second) {
      problems_.push_back(fmt::format("cannot store {}: {}", next.what, written.error().message));
    }
    pending_.pop_front();
    writing_since_ = real_clock.now();
    if (locked) pending_.clear();  // the other writes would also time out on the file lock
    changed_.notify_all();
  }
}

}  // namespace zq
