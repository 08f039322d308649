// Names of the features that an agent may have on its node. Describe reports each of them, the planner rejects faults
// that need a missing one, and `zonequake agents doctor` prints them.
#pragma once

#include <string>

namespace zq {

struct Capability {
  std::string name;  // one of the constants below
  bool present = false;
  std::string text;  // describes the feature, or the consequences of its absence
};

// The remedy if another tc filter keeps the first place. Removing that may take the node's network down.
inline constexpr const char* kWithoutTcxAdvice =
    "use Linux 6.6 or later, or set the program that owns it to a tc priority above 1";

}  // namespace zq

namespace zq::capability {

inline constexpr const char* kGate = "gate";             // drops, loss, duplicates, flapping
inline constexpr const char* kReject = "reject";         // raw sockets and the BPF ring buffer
inline constexpr const char* kTcx = "tcx";               // lossless attach of the packet filter
inline constexpr const char* kQueues = "queues";         // our own shaping devices
inline constexpr const char* kHtb = "htb";               // rate limits
inline constexpr const char* kNetem = "netem";           // delay (in or out), corrupt, reorder
inline constexpr const char* kDelayLine = "delay-line";  // delay at the sender, without netem
inline constexpr const char* kFreezer = "freezer";       // pause: a cgroup-2 hierarchy
inline constexpr const char* kSystemd = "systemd";       // faults on systemd units

inline constexpr const char* kLoadProgram = "zonequake-load";  // clients

inline constexpr const char* kPodNetwork = "pod-network";      // network faults on pods
inline constexpr const char* kPodProcesses = "pod-processes";  // process faults on pods
inline constexpr const char* kHost = "host";                   // the agent does not run in a pod

}  // namespace zq::capability
