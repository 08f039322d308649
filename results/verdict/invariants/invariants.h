// Evaluates the invariants of a recorded run, independently of its expectations. See docs/experiments.md.
#pragma once

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "experiments/format/cluster/promises.h"
#include "results/verdict/proofs/proofs.h"

namespace zq {

// The circumstances in which a violation began. They tell violations of one invariant apart, and name no node.
struct ViolationCause {
  enum class Role { kUnknown, kLeader, kFollower };
  // What the faults did to the member. kPartial: it reached a majority, but not all voters. kNodeFault: they acted on
  // its processes or its disk.
  enum class Side { kUnknown, kConnected, kPartial, kMinority, kNodeFault };
  enum class Stage { kNoFault, kFault, kHealed };
  enum class Symptom { kNone, kErrors, kHangs, kSlow };

  std::set<OperationKind> operations = {};  // those that failed or were slow, unless plain writes were too
  Role role = Role::kUnknown;               // of InvariantViolation::node, or else kLeader if a leader was known
  Side side = Side::kUnknown;               // of the same member
  Stage stage = Stage::kNoFault;
  Symptom symptom = Symptom::kNone;

  // Returns the names of the facts that are known, such as {"follower", "partial", "fault", "hangs", "renew"}.
  [[nodiscard]] std::vector<std::string> words() const;
};

struct InvariantViolation {
  Invariant code{};
  std::string text;                                  // A sentence with its numbers, without a final period.
  std::int64_t from_mono_ns = 0, until_mono_ns = 0;  // From its first to its last occurrence.
  std::string system = {};                           // Empty if it is not about one system.
  std::string documented = {};                       // Why the system's manual admits it, if it does.
  std::vector<Operation> witness = {};
  std::string node = {};         // Empty unless it is about one node.
  Assumptions assumptions = {};  // If it is a missed deadline: what that rests on. The text names them too.
  ViolationCause cause = {};
  // The harm: the number of lost writes, or 1 for what cannot be counted; and how long it lasted in total.
  std::size_t count = 1;
  Nanos lasted = {};

  [[nodiscard]] bool fails_run() const { return type_of(code).of == InvariantClass::kSafety && documented.empty(); }
  // Returns the text, followed by the reason if it is documented.
  [[nodiscard]] std::string full_text() const;
};

// An invariant that is neither violated nor held was not observed well enough to decide it.
struct Invariants {
  std::vector<InvariantViolation> violations;  // The most important one comes first.
  std::set<Invariant> held;
  // A client is listed once for each system on which its history was decided, either way.
  std::multiset<ClientKind> decided_clients = {};
  // Invariants that are undecided in spite of signs of a violation, with those signs. They prevent a pass.
  std::map<Invariant, std::string> doubts = {};

  // Returns a violation of this invariant, an undocumented one if possible, or null.
  [[nodiscard]] const InvariantViolation* find(Invariant code) const;
};

// Returns whether check_invariants() needs the series of this signal in RecordedRun::series.
[[nodiscard]] bool is_used_by_invariants(std::string_view signal);
// Checks all invariants, without side effects. `faults` is the result of prove_faults(). A run in which no phase ran
// decides none.
[[nodiscard]] Invariants check_invariants(const RecordedRun& recorded, std::span<const FaultProof> faults);
// Returns an element of "violations" in results/run.schema.json.
[[nodiscard]] nlohmann::json violation_json(const InvariantViolation& violation);

}  // namespace zq
