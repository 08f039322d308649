// The invariants, which every run evaluates without an expectation, and what a kind of system promises about them.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/operation.h"
#include "agent/base/time.h"
#include "experiments/format/cluster/settings.h"
#include "experiments/format/cluster/versions.h"

namespace zq {

// Each invariant is named after its violation. The most important comes first.
enum class Invariant {
  kWritesLost,
  kReplicasDiffer,
  kNotLinearizable,
  kSessionOrder,
  kWatchOrder,
  kLockBroken,
  kLeaseBroken,
  kProcessCrashed,
  kNotRecovered,
  kServiceOutage,  // only a finding of a search, because a run has verdicts for its services
  kNoInstance,
  kCheckSilent,
  kUnhealthyAtEnd,
  kUnhealthyWithoutFault,
  kInstancesAtEnd,
  kHealthyNodeUnreachable,
  kNeedlessOutage,
  kMemberNotServed,
  kSlowService,
  kNeedlessElection,
  kTwoLeaders,
  kNoService,
  kFewerInstances,
};

// A violation of kSafety fails the run, unless it is documented. kDamage outlasts the heal, kOutage is one that the
// faults did not force, and kNote is often normal.
enum class InvariantClass { kSafety, kDamage, kOutage, kNote };
[[nodiscard]] std::string_view to_string(InvariantClass of);

struct InvariantType {
  std::string_view name;  // must not change: files name it, and users search for it
  InvariantClass of;
  std::string_view holds;  // "no write was lost"
  std::string_view cause, remedy;
};
// Returns a row for each Invariant, in the order of the enumeration.
[[nodiscard]] std::span<const InvariantType> invariant_types();
[[nodiscard]] const InvariantType& type_of(Invariant invariant);
[[nodiscard]] std::string_view to_string(Invariant invariant);
[[nodiscard]] std::optional<Invariant> find_invariant(std::string_view name);

// Each level includes the ones before it. kDurable means that no acknowledged write is lost.
enum class Consistency { kDurable, kSession, kLinearizable };
inline constexpr std::array<std::string_view, 3> kConsistencyNames{"durable", "session", "linearizable"};
enum class Watches { kNone, kOrdered, kComplete };
inline constexpr std::array<std::string_view, 3> kWatchesNames{"none", "ordered", "complete"};

// The key `when` of [[documented]]; see docs/systems.md.
enum class DocumentedWhen { kAlways, kIsolatedLeader, kStaleRead, kCutFromLeader };
inline constexpr std::array<std::string_view, 4> kDocumentedWhenNames{"always", "isolated-leader", "stale-read",
                                                                      "cut-from-leader"};

// A violation that the system's manual admits, and its limits.
struct DocumentedWeakness {
  Invariant invariant{};
  std::string reason = {};
  AffectedVersions versions = {};  // all, if it has no range
  ModeCondition condition = {};
  DocumentedWhen when = DocumentedWhen::kAlways;
  Nanos lag = {};                              // kIsolatedLeader: for how long before the isolation writes may be lost
  std::optional<std::size_t> max_writes = {};  // kWritesLost: how many in one run
  std::optional<Nanos> max_time = {};          // an outage's total length

  [[nodiscard]] bool affects(const std::string& version) const {
    return versions.ranges.empty() || versions.contains(version);
  }
  // Returns whether the condition can explain a violation of the invariant.
  [[nodiscard]] bool condition_fits() const;
};

struct Promises {
  Consistency consistency = Consistency::kDurable;
  Watches watches = Watches::kNone;
  bool locks = false;
  bool leases = false;           // a lock expires without its holder, and is a key that can be read
  bool exits_by_design = false;  // a server may exit, as a scheduler does that loses the lead
  unsigned log_entries = 0;      // writes that a member may miss before it needs a snapshot; 0 = unknown
  std::span<const DocumentedWeakness> documented = {};
  bool are_of_user = false;  // the user's own file has them

  // Returns whether the system promises what this kind of client would test.
  [[nodiscard]] bool supports(ClientKind client) const;
};

}  // namespace zq
