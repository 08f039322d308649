#include "agent/load/shared_client.h"

#include <fmt/format.h>

#include "agent/os/clocks.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

// They begin like the keys of the write workload, whose cleanup therefore also finds them.
constexpr const char* kRegisterKey = "w-register";
constexpr const char* kCasKey = "w-cas";
constexpr const char* kLockKey = "w-lock";
constexpr const char* kFloodKey = "w-flood";
constexpr const char* kUnwrittenKeyStart = "w-unwritten-";

constexpr int kRenewals = 2;
constexpr int kWritesPerRead = 3;  // in some stores a quorum read costs as much as a write
constexpr Nanos kFloodEach = 20ms;
constexpr Nanos kServerTimeout = 20s;  // a killed server may still be starting
constexpr Nanos kWatchTimeout = 10s;   // see kLongestWatchLagNs in results/verdict/history

}  // namespace

void WatchProgress::await_watch(const std::stop_token& stop) const {
  const auto await_revision = [&](const std::atomic<std::int64_t>& current, std::int64_t wanted, Nanos timeout) {
    const MonoTime deadline = mono_now() + timeout;
    while (current < wanted && mono_now() < deadline) {
      if (!sleep_unless_stopped(kStopCheck, stop)) return;
    }
  };
  if (written == 0) return;  // the store does not number its writes
  await_revision(written, written + 1, kServerTimeout);
  await_revision(reported, written, kWatchTimeout);
}

SharedClient::SharedClient(ClientKind kind, std::unique_ptr<WriteTarget> target, SharedState shared)
    : kind_(kind), target_(std::move(target)), shared_(std::move(shared)), thread_([this] {
        while (!stop_.stop_requested()) {
          if (kind_ == ClientKind::kRegisters) use_register();
          if (kind_ == ClientKind::kWatches) watch();
          if (kind_ == ClientKind::kLocks) use_lock();
          if (kind_ == ClientKind::kFlood) flood();
          if (kind_ == ClientKind::kReads) try_read();
        }
      }) {}

SharedClient::~SharedClient() { request_stop(); }

Status delete_shared_keys(ClientKind kind, WriteTarget& target) {
  if (!shares_keys(kind) || kind == ClientKind::kWatches || kind == ClientKind::kReads) return {};
  if (kind != ClientKind::kRegisters) return target.clean(kind == ClientKind::kLocks ? kLockKey : kFloodKey);
  if (target.has_cas()) ZQ_RETURN_IF_ERROR(target.clean(kCasKey));
  return target.clean(kRegisterKey);
}

// Compare-and-set has a key of its own, so that the other one can always be checked without a search.
void SharedClient::use_register() {
  const MonoTime next = mono_now() + shared_.interval;
  const auto choice = random_() % 6;
  if (choice == 0 && target_->has_cas()) {
    const Operation read = perform({.kind = OperationKind::kRead, .key = kCasKey});
    if (read.outcome == OperationOutcome::kOk) {
      perform({.kind = read.value ? OperationKind::kCas : OperationKind::kWrite,
               .key = kCasKey,
               .value = new_value(),
               .old = read.value});
    }
  } else if (choice <= 2) {
    const Operation write = perform({.kind = OperationKind::kWrite, .key = kRegisterKey, .value = new_value()});
    if (write.outcome == OperationOutcome::kOk && write.revision) shared_.progress.written = *write.revision;
  }
  // Each round reads, because a node whose writes time out would otherwise rarely get to it.
  if (!stop_.stop_requested()) perform({.kind = OperationKind::kRead, .key = kRegisterKey});
  pause_until(next);
}

void SharedClient::watch() {
  Operation event{.kind = OperationKind::kEvent, .key = kRegisterKey, .client = kind_};
  const Status done = target_->perform(event);
  if (!done || event.revision) shared_.note_result(kind_, done);
  if (!done || !event.revision) {
    // A long interval must not make the watch look slow.
    pause_until(mono_now() + (done ? std::min(shared_.interval, kStopCheck) : shared_.interval));
    return;
  }
  shared_.history.begin(event);
  shared_.history.finish(event, done);
  shared_.progress.reported = *event.revision;
}

void SharedClient::use_lock() {
  const std::string holder = new_value();
  const auto request = [&](OperationKind kind) {
    return perform({.kind = kind, .key = kLockKey, .value = holder, .lease_ns = kRequestedLease.count()});
  };
  Operation last = request(OperationKind::kLock);
  Operation granted;
  for (int i = 0; last.outcome == OperationOutcome::kOk; ++i) {
    granted = last;
    if (i == kRenewals || !pause_until(mono_now() + kRenewEach)) break;
    last = request(OperationKind::kRenew);
  }
  // A holder that has lost contact uses all of its lease, which tests that the store does not end it early.
  if (last.outcome == OperationOutcome::kUnknown &&
      !pause_until(mono_from_ns(granted.start_mono_ns + granted.lease_ns)))
    return;
  if (last.outcome != OperationOutcome::kFail) {
    while (request(OperationKind::kUnlock).outcome == OperationOutcome::kUnknown) {
      if (!pause_until(mono_now() + kRenewEach)) return;
    }
  }
  pause_until(mono_now() + kRenewEach + std::chrono::milliseconds(random_() % 500));
}

void SharedClient::flood() {
  const MonoTime next = mono_now() + kFloodEach;
  Operation write{.kind = OperationKind::kWrite, .key = kFloodKey, .value = new_value()};
  const Status done = target_->perform(write);
  if (done) ++shared_.flooded;
  shared_.note_result(kind_, done);
  pause_until(done ? next : next + shared_.interval);
}

// Each node has its own key. A client may prove a read with a conditional write, and two of those would conflict.
void SharedClient::try_read() {
  const MonoTime next = mono_now() + kWritesPerRead * shared_.interval;
  const Operation read = perform({.kind = OperationKind::kRead, .key = kUnwrittenKeyStart + shared_.node});
  if (read.outcome == OperationOutcome::kOk) shared_.note_result(kind_, {});
  pause_until(next);
}

Operation SharedClient::perform(Operation operation) {
  operation.client = kind_;
  shared_.history.begin(operation);
  const Status done = target_->perform(operation);
  shared_.history.finish(operation, done);
  // A read alone does not show that the client works, but the answer that another node has the lock does.
  const bool is_contended = kind_ == ClientKind::kLocks && operation.outcome == OperationOutcome::kFail;
  if (!done || operation.kind != OperationKind::kRead) shared_.note_result(kind_, is_contended ? Status() : done);
  return operation;
}

bool SharedClient::pause_until(MonoTime time) { return sleep_unless_stopped(time - mono_now(), stop_.get_token()); }

std::string SharedClient::new_value() { return fmt::format("{}-{}", shared_.node, ++values_); }

}  // namespace zq
