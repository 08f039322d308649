// The state that the checks of one run's invariants share. Only this directory uses it.
#pragma once

#include <map>

#include "results/store/recorded_run.h"
#include "results/verdict/invariants/invariants.h"
#include "results/verdict/invariants/tally.h"

namespace zq::invariants {

using Group = std::vector<const Series*>;

class Evaluation {
 public:
  // `run` must outlive the object. `length` is the time from its first to its last phase.
  Evaluation(const RecordedRun& run, std::span<const FaultProof> planned, Stretch length);

  // Returns the series of a signal by the value of a label; all under "" if they lack the label.
  [[nodiscard]] std::map<std::string, Group> by(std::string_view signal, const char* label) const;
  // Returns the system's series of the first of these signals that had any value before the faults.
  [[nodiscard]] Group first_known(const RecordedSystem& system, std::initializer_list<const char*> names) const;
  // Returns the last instant of the baseline.
  [[nodiscard]] MonoTime before_faults() const;
  // Returns one of the system's bounds, such as "election_max", if the run knew it.
  [[nodiscard]] std::optional<Nanos> bound(const RecordedSystem& system, const char* name) const;
  // Returns the assumptions on which these bounds of the system rest.
  [[nodiscard]] Assumptions assumed(const RecordedSystem& system, std::initializer_list<const char*> names) const;
  // Runs a check. If a violation rests on assumptions, it runs the check again with the plausible maximum of each
  // assumed setting, and a violation that remains no longer rests on them.
  void check(void (&find_violations)(Evaluation&, const RecordedSystem&), const RecordedSystem& system);
  // Returns how long the system may need to get over a healed fault, which may have ended its servers.
  [[nodiscard]] Nanos time_to_rejoin(const RecordedSystem& system, bool must_start) const;
  // Returns the time for which a fault is an excuse: until time_to_rejoin() after its heal.
  [[nodiscard]] Stretch lingering(const FaultProof& fault, const RecordedSystem& system) const;
  [[nodiscard]] Nanos uncertainty() const { return Nanos{recorded.run.uncertainty_ns}; }  // of the clocks
  // Returns "3 s into the fault" or the like.
  [[nodiscard]] std::string when(MonoTime at) const;
  // Returns " for 7 s, 3 s into the fault" or " 2 times for 9 s in total, first ...".
  [[nodiscard]] std::string how_long(const Stretches& all) const;

  // Adds a violation. `all` must not be empty. The reference is valid until the next one is added.
  InvariantViolation& add(Invariant code, std::string text, const Stretches& all, const RecordedSystem& system = {},
                          const std::string& node = {});
  // Adds a violation that consists in missing the system's bounds for an election or for rejoining.
  InvariantViolation& add_late(Invariant code, std::string text, const Stretches& all, const RecordedSystem& system,
                               const std::string& node = {});
  // An invariant holds if it has no violation, and every call for it says that it was observed.
  void observed(Invariant code, bool was_observed);
  [[nodiscard]] Invariants result() &&;

  const RecordedRun& recorded;
  const Stretch whole;
  Stretch faulty;                  // From the first fault to the last heal; the whole run if there was no fault.
  std::vector<FaultProof> faults;  // Those that began, with sorted lists of nodes.
  std::multiset<ClientKind> decided_clients;  // See Invariants.
  std::map<Invariant, std::string> doubts;    // Likewise.

 private:
  std::map<std::string, double> bounds_;  // in seconds
  std::map<std::string_view, Group> by_signal_;
  std::vector<InvariantViolation> violations_;
  std::map<Invariant, bool> observed_;
};

[[nodiscard]] Stretch in_force(const FaultProof& fault);

}  // namespace zq::invariants
