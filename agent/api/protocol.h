// Constants that the controller and the agent must share in addition to the messages of agent.proto.
#pragma once

#include <chrono>
#include <cstdint>

#include "agent/base/time.h"

namespace zq {

// The protocol version of this build. Raise it when agent.proto changes after a release.
inline constexpr std::uint32_t kProtocol = 10;
// The oldest agent protocol that the controller accepts: the previous one, from protocol 9 on. An older agent silently
// ignores fields that it does not know, so the controller must check DescribeReply.protocol before it relies on one.
inline constexpr std::uint32_t kOldestProtocol = 9;

enum class ProtocolMatch { kCompatible, kAgentTooOld, kControllerTooOld };

// Returns whether a controller can use an agent. `oldest` is the oldest protocol that this controller accepts. Agents
// do not know that value, so they act on kControllerTooOld only.
constexpr ProtocolMatch match_protocols(std::uint32_t agent, std::uint32_t controller = kProtocol,
                                        std::uint32_t oldest = kOldestProtocol) {
  if (agent > controller) return ProtocolMatch::kControllerTooOld;
  return agent < oldest ? ProtocolMatch::kAgentTooOld : ProtocolMatch::kCompatible;
}

// Limits of the lease duration and of the orphan timeout (how long an agent waits for a silent controller). A shorter
// lease would end faults whenever a machine is busy.
inline constexpr Nanos kShortestLease = std::chrono::milliseconds(200);
inline constexpr Nanos kLongestLease = std::chrono::minutes(1);
inline constexpr Nanos kLongestOrphan = std::chrono::hours(1);

}  // namespace zq
