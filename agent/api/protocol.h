// Constants that the controller and the agent must share in addition to the messages of agent.proto.
//
// This folder has the gRPC service, its codecs and TLS identities, and other code that both the agent and the
// controller need, such as the grouping of log lines into patterns.
#pragma once

#include <chrono>
#include <cstdint>
#include <string_view>

#include "agent/base/time.h"

namespace zq {

// The protocol version of this build. Raise it when agent.proto changes after a release. A controller only uses
// agents of its own version, because another agent would silently ignore fields that it does not know.
inline constexpr std::uint32_t kProtocol = 12;

// The port on which armed agents receive each other's path probes (UDP) and bulk traffic (TCP).
inline constexpr std::uint16_t kPathPort = 5799;

// Limits of the lease duration and of the orphan timeout (how long an agent waits for a silent controller). A shorter
// lease would end faults whenever a machine is busy.
inline constexpr Nanos kShortestLease = std::chrono::milliseconds(200);
inline constexpr Nanos kLongestLease = std::chrono::minutes(1);
inline constexpr Nanos kLongestOrphan = std::chrono::hours(1);

// The time for which a service's client adds up its requests. It dates an outage to well within half a second. Stored
// runs rely on this value.
inline constexpr Nanos kRequestInterval = std::chrono::milliseconds(250);
// The limits of one client; rates are requests a second. A closed connection holds its port for a minute, so
// kMostFreshRate leaves more than half of Linux's 28,000 ports to the node's own clients of the same service.
inline constexpr double kMostRequestRate = 10'000;
inline constexpr double kMostFreshRate = 200;
inline constexpr unsigned kMostSessions = 64;
// The steps of a turn wait this much longer than their timeout, in order to see how the service answers in the end.
inline constexpr Nanos kExtraTimeOfTurn = std::chrono::seconds(12);

// The owner of the programs that an agent runs, such as a service's command. The sockets of the agent and of
// zonequake-load are not recorded.
inline constexpr std::string_view kOwnPrograms = "zonequake";
// An agent does not know the names of pods and containers. Their owner is one of these words, a space and an ID.
inline constexpr std::string_view kPodOwner = "pod", kContainerOwner = "container";

}  // namespace zq
