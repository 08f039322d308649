#include "agent/load/lasting_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <random>

#include "agent/os/clocks.h"

namespace zq {
namespace {

constexpr std::size_t kUnchangedKeys = 8;  // each change takes one at random, so some keys grow old
// Some clients read each key back with a request of its own.
constexpr Nanos kShortestChangeInterval = std::chrono::milliseconds(250);
// A holder without an answer for this long starts anew, because its server may have moved.
constexpr Nanos kLongestRenewalGap = 3 * kRequestedLease;
// More than check_leases() in results/verdict/history allows for an expiry, and less than a run waits for its workload.
constexpr Nanos kExpiryTimeout = std::chrono::seconds(25);

}  // namespace

LastingClient::LastingClient(Task task, Context context)
    : task_(task),
      kind_(task == Task::kChange ? ClientKind::kChanges : ClientKind::kLeases),
      context_(std::move(context)),
      thread_([this] {
        target_ = context_.connect();
        while (target_ && !stop_.stop_requested()) {
          if (task_ == Task::kChange) {
            change_keys();
          } else {
            use_lease();
          }
        }
        target_.reset();
      }) {}

std::vector<std::string> LastingClient::finish() {
  request_stop();
  thread_.join();
  return std::move(names_);
}

// A second change of a key would repair a replica that has missed the first.
void LastingClient::change_keys() {
  const Nanos interval = std::max(context_.interval, kShortestChangeInterval);
  if (const Status tested = test_changes(names_.emplace_back(new_name())); !tested) {
    context_.note_result(kind_, tested);
    pause(interval);
    return;
  }
  std::minstd_rand generator{std::random_device()()};
  std::vector<std::string> unchanged;
  for (bool deletes = false; !stop_.stop_requested(); deletes = context_.can_delete && !deletes) {
    const MonoTime next = mono_now() + interval;
    if (!unchanged.empty()) {
      std::ranges::shuffle(unchanged, generator);
      Operation change{.kind = deletes ? OperationKind::kDelete : OperationKind::kWrite, .key = unchanged.back()};
      if (!deletes) change.value = "new-" + change.key;
      perform(std::move(change));
      unchanged.pop_back();
    }
    while (unchanged.size() < kUnchangedKeys && !stop_.stop_requested()) {
      const std::string& name = names_.emplace_back(new_name());
      if (perform({.key = name, .value = "old-" + name}).outcome != OperationOutcome::kOk) break;
      unchanged.push_back(name);
    }
    if (unchanged.size() == kUnchangedKeys) context_.note_result(kind_, {});
    pause(next - mono_now());
  }
}

// A client that cannot overwrite or delete must not look like a store that loses data.
Status LastingClient::test_changes(const std::string& name) {
  for (const char* const value : {"old", "new"}) {
    Operation write{.key = name, .value = value};
    ZQ_RETURN_IF_ERROR(target_->perform(write));
  }
  ZQ_RETURN_IF_ERROR(expect(name, "new"));
  if (!context_.can_delete) return {};
  Operation deletion{.kind = OperationKind::kDelete, .key = name};
  ZQ_RETURN_IF_ERROR(target_->perform(deletion));
  return expect(name, std::nullopt);
}

void LastingClient::use_lease() {
  const std::string name = new_name();
  const Operation lock =
      perform({.kind = OperationKind::kLock, .key = name, .value = name, .lease_ns = kRequestedLease.count()});
  if (lock.outcome != OperationOutcome::kOk) {
    pause(kRenewEach);
  } else if (task_ == Task::kRenew ? keep_renewing(lock) : stay_idle()) {
    // A renewal may concern only the lease. This shows that its key has survived too.
    perform({.kind = OperationKind::kUnlock, .key = name, .value = name});
  } else {
    // Some libraries renew a session for as long as it is open.
    target_ = context_.connect();
    if (target_) await_expiry(name);
  }
}

bool LastingClient::keep_renewing(const Operation& lock) {
  for (MonoTime renewed = mono_now(); mono_now() < renewed + kLongestRenewalGap;) {
    if (!is_tested_) {
      const Status tested = test_lease(lock);
      is_tested_ = tested.has_value();
      context_.note_result(kind_, tested);
    }
    if (!pause(kRenewEach)) return true;
    const Operation renewal = perform(
        {.kind = OperationKind::kRenew, .key = lock.key, .value = lock.value, .lease_ns = kRequestedLease.count()});
    if (renewal.outcome == OperationOutcome::kFail) break;
    if (renewal.outcome == OperationOutcome::kOk) renewed = mono_now();
  }
  return false;
}

// Even a short run has to see one expiry.
bool LastingClient::stay_idle() {
  return !(names_.empty() ? pause_despite_stop(kRequestedLease) : pause(kRequestedLease));
}

// A key that no read can see would always seem to have expired.
Status LastingClient::test_lease(const Operation& lock) {
  if (lock.lease_ns == 0) return fail(ErrorCode::kInput, "the reply to 'lock' has no lease_ms");
  return expect(lock.key, lock.value);
}

void LastingClient::await_expiry(const std::string& name) {
  do {
    const Operation read = perform({.kind = OperationKind::kRead, .key = name});
    if (read.outcome == OperationOutcome::kOk && !read.value) return names_.push_back(name);
  } while (pause_despite_stop(kRenewEach));
}

Operation LastingClient::perform(Operation operation) {
  operation.client = kind_;
  context_.history.begin(operation);
  const Status done = target_->perform(operation);
  context_.history.finish(operation, done);
  if (!done) context_.note_result(kind_, done);
  return operation;
}

Status LastingClient::expect(const std::string& name, const std::optional<std::string>& wanted) {
  Operation read{.kind = OperationKind::kRead, .key = name, .client = kind_};
  ZQ_RETURN_IF_ERROR(target_->perform(read));
  if (read.value == wanted) return {};
  return fail(ErrorCode::kInput, "a read returned {:.100}, not {}", read.value.value_or("null"),
              wanted.value_or("null"));
}

bool LastingClient::pause(Nanos time) { return sleep_unless_stopped(time, stop_.get_token()); }

bool LastingClient::pause_despite_stop(Nanos time) {
  if (stop_.stop_requested()) give_up_at_ = std::min(give_up_at_, mono_now() + kExpiryTimeout);
  return mono_now() < give_up_at_ && sleep_unless_stopped(time, context_.abort);
}

std::string LastingClient::new_name() {
  return fmt::format("{}t{}-{:08}", context_.start, static_cast<int>(task_), next_number_++);
}

}  // namespace zq
