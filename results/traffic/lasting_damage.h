// Finds what is not as it was before a run's faults, although they are healed. A run calls this to know how long to
// wait, and the judge for its verdict.
#pragma once

#include <string>
#include <vector>

#include "results/traffic/links.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

// How long after the heal a program may need to be back. After a long partition, TCP retransmits only every two
// minutes.
inline constexpr Nanos kTimeToComeBack = std::chrono::seconds(150);

// The `workload_kind` of an instance that is one of several programs in a container.
inline constexpr const char* kProgramKind = "program";

struct LastingDamage {
  // The weightiest comes first.
  enum class Kind {
    kExited,        // it has crashed, and nothing has started it again
    kNotListening,  // on a port that others used before
    kApart,         // it exchanges no data with its peers
    kOnOldPrimary,  // it still sends its writes to a store's former primary, which refuses them
    kDetached,      // it serves no port, as a worker, and lacks all connections, or one that its equals have
    kUnused,        // its equals have taken over its share of the new connections
    kProgramEnded,  // inside its container, which hides whether it has crashed or finished a job
    kNotSampled,    // its node has no samples from before the faults, or none from after them
  };

  Kind kind;
  Party party;
  std::uint16_t port = 0;
  std::string reason = {};  // of an exit, in the platform's words; for kOnOldPrimary, the store

  auto operator<=>(const LastingDamage&) const = default;
};

// Returns the weightiest damage of each node, in order. It needs the plan, the phases, the nodes, the findings, the
// connections, the instances and the failovers. Pods and tasks are left to the checks of their workloads.
[[nodiscard]] std::vector<LastingDamage> find_lasting_damage(const RecordedRun& recorded);

}  // namespace zq
