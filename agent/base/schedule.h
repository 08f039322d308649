// The fault schedule: what one node's gate (our BPF packet filter) does to packets in each time window. The planner
// builds it and the agent enforces it. Times are relative to the fault's start T, so a group's nodes share one
// schedule.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/impairment.h"
#include "agent/base/scope.h"
#include "agent/base/time.h"

namespace zq {

inline constexpr std::size_t kMaxSegments = 64;  // per ScheduleEntry
inline constexpr std::size_t kMaxQueues = 1000;  // per node; one per direction, peer, impairment

enum class Direction : std::uint8_t { kEgress, kIngress };      // from the node's point of view
[[nodiscard]] std::string_view to_string(Direction direction);  // "egress"

enum class Treatment : std::uint8_t {
  kDrop,    // silently
  kReject,  // answered with a TCP reset or an ICMP unreachable
  kImpair,
  // The peer loses its TCP connections, as a store does in a failover. Their packets are dropped, and the peer's end of
  // each is reset at the first one. New connections pass after FaultSegment::away. The node's ends are reset when the
  // window ends, or earlier with FaultSegment::resets.
  kForget,
};
[[nodiscard]] std::string_view to_string(Treatment treatment);  // "drop"

// A half-open time interval [from, until), relative to the start of the fault.
struct Window {
  Nanos from{};
  Nanos until{};
  auto operator<=>(const Window&) const = default;
};

// The treatment of the packets that match `scope` during one window.
struct FaultSegment {
  Window window;
  Nanos period{};  // 0 = continuous; otherwise active while (at - window.from) % period < on
  Nanos on{};
  Scope scope{};
  Treatment treatment = Treatment::kDrop;
  std::uint32_t impairment = 0;  // kImpair: index into FaultSchedule::impairments
  // Matches only multicast and broadcast packets. Used at ingress; faults hit unicast packets at their sender.
  bool to_many = false;
  Nanos away{};         // kForget: from the start of the window until the peer is back
  bool resets = false;  // kForget: the node's ends are reset from then on
  bool operator==(const FaultSegment&) const = default;

  [[nodiscard]] bool in_force(Nanos at) const {
    if (at < window.from || at >= window.until) return false;
    return period == Nanos{0} || (at - window.from) % period < on;
  }
};

// The treatment of packets between the node and one peer group in one direction. The first segment (a fault's time
// window and scope) that is active and matches a packet decides what happens to it.
struct ScheduleEntry {
  Direction direction{};
  std::uint32_t peer = 0;              // the peer group
  std::vector<FaultSegment> segments;  // at most kMaxSegments
  bool operator==(const ScheduleEntry&) const = default;
};

struct FaultSchedule {
  std::vector<ScheduleEntry> entries;  // at most one for each direction and peer group
  std::vector<Impairment> impairments;
  MonoTime start{};  // when the fault starts, on the node's clock
  bool operator==(const FaultSchedule&) const = default;
};

// Appended to the description of a scheduled fault that applies only to multicast and broadcast packets.
inline constexpr std::string_view kOfManycast = " of multicast and broadcast";

// Formats a scheduled fault, for example "drop of tcp ports 2181, 200ms of every 1s" or "delay 50ms, loss 1%".
[[nodiscard]] std::string to_string(const FaultSegment& segment, const std::vector<Impairment>& impairments);
// Formats one line for each time window of the fault schedule, for example "egress group 1, 0s to 10s: drop".
[[nodiscard]] std::string to_string(const FaultSchedule& schedule);

}  // namespace zq
