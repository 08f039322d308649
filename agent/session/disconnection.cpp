#include "agent/session/disconnection.h"

#include <algorithm>
#include <limits>

#include "agent/base/list.h"

namespace zq {
namespace {

constexpr Nanos kEach = std::chrono::seconds(1);
// Beyond any real clock value, yet small enough that the sum of two times cannot overflow.
constexpr std::int64_t kFarthestNs = std::numeric_limits<std::int64_t>::max() / 4;

}  // namespace

Result<std::optional<DisconnectionPlan>> DisconnectionPlan::read(const zonequake::Disconnection& message,
                                                                 const std::string& node, MonoTime start) {
  DisconnectionPlan plan;
  plan.start_ = start;
  plan.until_ = mono_from_ns(message.until_mono_ns());
  std::vector<std::int64_t> instants{to_ns(start), message.until_mono_ns()};
  for (const zonequake::PathCount& count : message.counts()) {
    instants.push_back(count.at_ns());
    plan.requested_.push_back({Nanos{count.at_ns()}, count.begins_stage()});
  }
  if (std::ranges::any_of(instants, [](std::int64_t ns) { return ns < -kFarthestNs || ns > kFarthestNs; })) {
    return fail(ErrorCode::kInput,
                "invalid plan for the node's disconnection from the controller: a time is out of range");
  }
  if (!std::ranges::is_sorted(plan.requested_, {}, &DueCount::at)) {
    return fail(ErrorCode::kInput,
                "invalid plan for the node's disconnection from the controller: the connectivity measurements are not "
                "sorted by time");
  }
  if (!contains(message.nodes(), node)) return std::nullopt;
  return plan;
}

std::vector<DueCount>::const_iterator DisconnectionPlan::next_requested() const {
  return std::ranges::upper_bound(requested_, counted_, {}, &DueCount::at);
}

MonoTime DisconnectionPlan::next_count() const {
  const auto requested = next_requested();
  const Nanos second = std::chrono::floor<std::chrono::seconds>(counted_) + kEach;
  return start_ + (requested == requested_.end() ? second : std::min(second, requested->at));
}

std::optional<DueCount> DisconnectionPlan::take_count(MonoTime now) {
  const Nanos since = now - start_;
  const auto requested = next_requested();
  const Nanos second = std::chrono::floor<std::chrono::seconds>(since);
  DueCount next{.at = second};
  if (requested != requested_.end() && requested->at <= since) {
    next = *requested;
  } else if (second <= counted_) {
    return std::nullopt;
  }
  counted_ = next.at;
  return next;
}

}  // namespace zq
