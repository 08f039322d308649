#include "agent/session/path_counter.h"

#include <algorithm>

#include "agent/os/clocks.h"

namespace zq {
namespace {

constexpr Nanos kCountEach = std::chrono::seconds(1);
constexpr std::size_t kMostCounted = 4;  // the controller has no use for older ones

}  // namespace

void PathCounter::answer(const zonequake::Beat& beat, zonequake::BeatReply& reply) {
  if (beat.count_from_mono_ns() == 0) return;
  const MutexLock lock(mutex_);
  latest_ = beat;
  for (zonequake::PathsReply& paths : counted_) *reply.add_paths() = std::move(paths);
  counted_.clear();
  if (!thread_.joinable()) thread_ = Thread([this](const std::stop_token& stop) { count(stop); });
}

void PathCounter::count(const std::stop_token& stop) {
  zonequake::PathsRequest request;
  for (Nanos due{};;) {
    MutexLock lock(mutex_);
    *request.mutable_run() = latest_.run();
    // The origin moves a little, as the controller corrects for the drift of the clocks.
    const Nanos elapsed = mono_now() - mono_from_ns(latest_.count_from_mono_ns());
    lock.unlock();
    due = std::max(due, elapsed / kCountEach * kCountEach) + kCountEach;
    if (!sleep_unless_stopped(due - elapsed, stop)) return;
    auto paths = measure_(request);
    if (!paths) continue;
    paths->set_due_ns(due.count());
    for (auto& sent : *paths->mutable_sent()) sent.clear_stage_rtt();
    for (auto& received : *paths->mutable_received()) received.clear_stage_one_way();
    lock.lock();
    counted_.push_back(std::move(*paths));
    if (counted_.size() > kMostCounted) counted_.pop_front();
  }
}

}  // namespace zq
