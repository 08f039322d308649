#include "agent/dataplane/gate/schedule_rules.h"

#include <netinet/in.h>

#include <set>
#include <utility>

namespace zq {
namespace {

// The limit for the times in a fault schedule. It keeps 64-bit nanosecond timestamps far from overflowing.
constexpr Nanos kFarthest = std::chrono::hours(24 * 365 * 100);

Status check_scope(const Scope& scope, const std::string& where) {
  const std::size_t ranges = scope.ports.size() + scope.source_ports.size() + scope.destination_ports.size();
  if (ranges > kMaxPortRanges) {
    return fail(ErrorCode::kInput, "invalid fault schedule: {}: {} port ranges, but one fault can select at most {}",
                where, ranges, kMaxPortRanges);
  }
  if (scope.network > kMaxNetworks) {
    return fail(ErrorCode::kInput, "invalid fault schedule: {}: network {} exceeds the limit of {} networks per node",
                where, scope.network, kMaxNetworks);
  }
  for (const auto* list : {&scope.ports, &scope.source_ports, &scope.destination_ports}) {
    for (const PortRange& range : *list) {
      if (range.first <= range.last) continue;
      return fail(ErrorCode::kInput, "invalid fault schedule: {}: port range {}-{} is reversed", where, range.first,
                  range.last);
    }
  }
  if (ranges > 0 && scope.protocol != 0 && !has_ports(scope.protocol)) {
    return fail(ErrorCode::kInput, "invalid fault schedule: {}: IP protocol {} has no ports", where, scope.protocol);
  }
  return {};
}

Status check_segment(const FaultSegment& segment, std::size_t impairments, const std::string& where) {
  const auto [from, until] = segment.window;
  if (until <= from || from < -kFarthest || until > kFarthest) {
    return fail(ErrorCode::kInput, "invalid fault schedule: {} ends at {} ns, but begins at {} ns", where,
                until.count(), from.count());
  }
  if (segment.period < Nanos{0} || segment.on < Nanos{0} ||
      (segment.period > Nanos{0} && (segment.on == Nanos{0} || segment.on > segment.period))) {
    return fail(ErrorCode::kInput,
                "invalid fault schedule: {} is on for {} ns of every {} ns; the on time must be "
                "positive and at most the period",
                where, segment.on.count(), segment.period.count());
  }
  if (segment.treatment == Treatment::kImpair && segment.impairment >= impairments) {
    return fail(ErrorCode::kInput, "invalid fault schedule: {} uses impairment {}, but there are {} impairments", where,
                segment.impairment, impairments);
  }
  if (segment.treatment == Treatment::kForget &&
      (segment.scope.protocol != IPPROTO_TCP || segment.away < Nanos{0} || segment.away > kFarthest)) {
    return fail(ErrorCode::kInput,
                "invalid fault schedule: {} can forget only TCP connections, for a time of 0 or more", where);
  }
  return check_scope(segment.scope, where);
}

}  // namespace

Status check_schedule(const FaultSchedule& schedule, std::uint32_t groups) {
  for (std::size_t i = 0; i < schedule.impairments.size(); ++i) {
    if (auto checked = check(schedule.impairments[i]); !checked) {
      return std::unexpected(
          std::move(checked).error().with_context(fmt::format("invalid fault schedule: impairment {}", i)));
    }
  }
  if (schedule.start < MonoTime{} || schedule.start.time_since_epoch() > kFarthest) {
    return fail(ErrorCode::kInput, "invalid fault schedule: start time {} ns is out of range", to_ns(schedule.start));
  }
  std::set<std::pair<Direction, std::uint32_t>> seen;
  for (const ScheduleEntry& entry : schedule.entries) {
    const std::string where = fmt::format("{} of group {}", to_string(entry.direction), entry.peer);
    if (entry.peer >= groups) {
      return fail(ErrorCode::kInput,
                  "invalid fault schedule: it has an entry for {}, but there are {} groups of nodes (numbered from 0)",
                  where, groups);
    }
    if (!seen.emplace(entry.direction, entry.peer).second) {
      return fail(ErrorCode::kInput,
                  "invalid fault schedule: {} has two entries; only one is allowed per direction and group of nodes",
                  where);
    }
    if (entry.segments.size() > kMaxSegments) {
      return fail(ErrorCode::kInput,
                  "invalid fault schedule: {} has {} segments (time windows of faults), but the packet filter supports "
                  "at most {}",
                  where, entry.segments.size(), kMaxSegments);
    }
    for (std::size_t i = 0; i < entry.segments.size(); ++i) {
      const std::string segment = fmt::format("segment {} of {}", i, where);
      if (entry.segments[i].to_many && entry.direction == Direction::kEgress) {
        return fail(ErrorCode::kInput,
                    "invalid fault schedule: {} selects multicast packets, which is possible only on ingress", segment);
      }
      ZQ_RETURN_IF_ERROR(check_segment(entry.segments[i], schedule.impairments.size(), segment));
      if (schedule.start + entry.segments[i].window.from < MonoTime{}) {
        return fail(ErrorCode::kInput, "invalid fault schedule: {} begins before the node booted", segment);
      }
    }
  }
  return {};
}

}  // namespace zq
