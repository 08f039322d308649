#include "controller/fleet/pushed_paths.h"

#include <algorithm>

namespace zq {
namespace {

constexpr std::size_t kMostOpen = 8;  // bounds the memory while the snapshots are not taken

}  // namespace

void PushedPaths::add(NodeId node, const zonequake::PathsReply& reply, const ClockEstimate& clock) {
  const MonoTime due = origin_ + Nanos{reply.due_ns()};
  const MonoTime at = mono_from_ns(reply.at_mono_ns()) - clock.offset;
  const MutexLock lock(mutex_);
  if (due <= taken_until_ || std::chrono::abs(at - due) > kLatestReading) return;
  open_[due].push_back({node, at, clock, reply.SerializeAsString()});
  if (open_.size() > kMostOpen) taken_until_ = open_.extract(open_.begin()).key();
}

std::map<MonoTime, PathSnapshot> PushedPaths::take(MonoTime now, std::size_t agents) {
  std::map<MonoTime, PathSnapshot> taken;
  zonequake::PathsReply reply;
  for (MutexLock lock(mutex_); !open_.empty(); lock.lock()) {
    const MonoTime due = open_.begin()->first;
    if (open_.begin()->second.size() < agents && now < due + longest_wait_) break;
    taken_until_ = due;
    std::vector<PushedReply> all = std::move(open_.extract(due).mapped());
    lock.unlock();  // heartbeats must not wait
    std::ranges::sort(all, {}, &PushedReply::node);
    for (const PushedReply& pushed : all) {
      if (reply.ParseFromString(pushed.reply)) taken[due].add(nodes_, pushed.node, reply, pushed.at, pushed.clock);
    }
  }
  return taken;
}

}  // namespace zq
