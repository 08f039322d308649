#include "controller/run/signals/client_log.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace zq {
namespace {

// Half of them still cover five minutes of 12 clients. A longer stage has a gap in memory, and lasts as planned.
constexpr std::ptrdiff_t kMostRecentIntervals = 60'000;
// That is a minute of 20 clients, for has_settled(). Latencies take far more memory than counts.
constexpr std::ptrdiff_t kIntervalsWithLatencies = 10'000;

void remember_interval(const RequestInterval& interval, ClientLog::Recent& recent) {
  std::vector<RequestInterval>& requests = recent.requests;
  if (std::ssize(requests) == kMostRecentIntervals)
    requests.erase(requests.begin(), requests.end() - kMostRecentIntervals / 2);
  requests.push_back(interval);
  if (std::ssize(requests) > kIntervalsWithLatencies)
    requests.rbegin()[kIntervalsWithLatencies].latencies = std::vector<std::uint32_t>();
  recent.reported_until[interval.node] = interval.until();
}

}  // namespace

void ClientLog::add(std::vector<Operation> operations) {
  const MutexLock lock(mutex_);
  std::ranges::move(operations, std::back_inserter(operations_));
}

void ClientLog::add(RequestBatch batch) {
  const MutexLock lock(mutex_);
  arrived_.push_back(std::move(batch));
}

void ClientLog::add_other_page(const std::string& service, OtherPage page, MonoTime at) {
  const MutexLock lock(mutex_);
  other_pages_[service] = {at, std::move(page)};
}

ClientLog::OtherPage ClientLog::other_page(const std::string& service, MonoTime since) {
  const MutexLock lock(mutex_);
  const auto& [at, page] = other_pages_[service];
  return at >= since ? page : OtherPage();
}

void ClientLog::give_turn(const std::string& service) {
  const MutexLock lock(mutex_);
  turn_ = {service, turn_.number + 1};
}

void ClientLog::end_turn(std::uint32_t number, std::string failure) {
  const MutexLock lock(mutex_);
  if (number == turn_.number) turn_.failure = std::move(failure);
}

ClientLog::Turn ClientLog::turn() {
  const MutexLock lock(mutex_);
  return turn_;
}

void ClientLog::depart(const std::string& node) {
  const MutexLock lock(mutex_);
  departed_.insert(node);
}

std::set<std::string> ClientLog::departed() {
  const MutexLock lock(mutex_);
  return departed_;
}

std::vector<Operation> ClientLog::take_operations() {
  const MutexLock lock(mutex_);
  return std::exchange(operations_, {});
}

RequestBatch ClientLog::take_requests() {
  take_in();
  return std::exchange(unstored_, {});
}

const ClientLog::Recent& ClientLog::recent(const std::string& service) {
  take_in();
  return recent_[service];
}

void ClientLog::take_in() {
  MutexLock lock(mutex_);
  std::vector<RequestBatch> batches = std::exchange(arrived_, {});
  lock.unlock();
  for (RequestBatch& batch : batches) {
    for (const RequestInterval& interval : batch.intervals) remember_interval(interval, recent_[interval.service]);
    for (const FailedRequest& failure : batch.failures) {
      recent_[failure.service].last_failure = failure;
      if (!failure.step.empty()) ++recent_[failure.service].failures_by_step[failure.step];
    }
    for (auto& [client, state] : batch.read_backs) recent_[client.first].read_backs[client.second] = std::move(state);
    std::ranges::move(batch.writes, std::back_inserter(unstored_.writes));
    std::ranges::move(batch.intervals, std::back_inserter(unstored_.intervals));
    std::ranges::move(batch.failures, std::back_inserter(unstored_.failures));
  }
}

}  // namespace zq
