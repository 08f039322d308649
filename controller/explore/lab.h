// Runs trials and keeps their records. Each trial is a recorded run whose labels say what it was for, and a search has
// no other state. It can therefore be resumed, and the results of several machines can be merged.
#pragma once

#include <map>
#include <set>
#include <string>

#include "controller/explore/subject.h"
#include "controller/run/runner.h"
#include "results/records/connections.h"
#include "results/store/store.h"
#include "results/verdict/expectations/judge.h"
#include "results/verdict/invariants/invariants.h"

namespace zq::explore {

// The label with Subject::system.
inline constexpr const char* kSubjectLabel = "subject";

// kControl has no fault. kRate measures how often a shrunk trial shows its finding. kRung belongs to `zonequake
// explore limits`.
enum class Purpose { kSurvey, kControl, kSearch, kConfirm, kShrink, kRate, kRung };
[[nodiscard]] std::string_view to_string(Purpose purpose);

// Says what a run was for. It is stored as the labels of that run.
struct TrialKey {
  Purpose purpose{};
  std::string trial = {};    // its name; for the control of a trial, that trial's
  std::string symptom = {};  // of the finding that it follows up
  bool operator==(const TrialKey&) const = default;

  // Returns whether it is a control trial that follows up no finding.
  [[nodiscard]] bool is_plain_control() const { return purpose == Purpose::kControl && symptom.empty(); }
  // Returns whether it follows up this symptom. Trials of older versions have only the part before the colon.
  [[nodiscard]] bool follows(const std::string& other) const {
    return other == symptom || other.starts_with(symptom + ":");
  }
  [[nodiscard]] std::map<std::string, std::string> labels() const;
};

struct TrialRecord {
  RunId run = 0;
  TrialKey key = {};
  Nanos took{};
  std::string unusable = {};  // why it counts neither for nor against a finding
  // By symptom_of(). An unusable trial has only violations of safety.
  std::map<std::string, InvariantViolation> violations = {};
  std::set<Invariant> held = {};
  std::optional<bool> met = {};  // its first expectation or else its services, if decided
  std::string damage = {};       // why the cluster may not be as it was before the trial
  bool crashed_before = false;   // a server exited before the faults, so they explain nothing
  // By symptom: sentences on what was logged around each violation.
  std::map<std::string, std::vector<std::string>> new_in_logs = {};
  std::vector<std::uint16_t> ports = {};  // see busy_ports()
  bool was_starved = false;               // its testbed was short of CPU
  bool was_idle = false;  // it is unusable because no packet met a fault, which a repeat would not change
};
// Returns what tells a violation apart from others and recurs when its trial is repeated: a name such as
// "etcd-needless-election-after-heal", a colon, and its circumstances, which may be none.
[[nodiscard]] std::string symptom_of(const InvariantViolation& violation, bool after_heal);
[[nodiscard]] inline std::string name_of_symptom(const std::string& symptom) {
  return symptom.substr(0, symptom.find(':'));
}
// Returns whether the run is a trial of a search. Its survey is none.
[[nodiscard]] inline bool is_trial(const RunRecord& run) { return run.labels.contains("trial"); }
// Reads a run that has the labels of a TrialKey.
Result<TrialRecord> read_trial(const Store& store, RunId run);

// Returns up to six TCP ports on which nodes exchanged data with each other, apart from zonequake's own traffic. Those
// that link the most nodes come first.
[[nodiscard]] std::vector<std::uint16_t> busy_ports(std::span<const ConnectionGroup> groups);
// Gives the subject the ports of the first control trial that saw any.
void take_ports(Subject& subject, std::span<const TrialRecord> records);

// How often the trials with one key showed its symptom.
struct Rate {
  std::size_t shown = 0, usable = 0, unusable = 0;
};
[[nodiscard]] Rate rate_of(std::span<const TrialRecord> records, const TrialKey& key);

// Runs the trials of a search. ClusterLab does so on a cluster, and unit tests simulate it.
class Lab {
 public:
  virtual ~Lab() = default;
  // Runs an experiment file and appends its record. A `brisk` run measures the network only as long as a partition
  // needs. An error ends the search: the user or a guard stopped it, or the cluster cannot be used any more.
  virtual Status run(const TrialKey& key, const std::string& file, bool brisk) = 0;
  // Like run(), with another rate for one service. A fault ends once a service is certain to fail.
  virtual Status run_at(const RateTest& test, const TrialKey& key, const std::string& file) = 0;
  // Fails if the experiment does not fit the cluster or exceeds its limits.
  [[nodiscard]] virtual Status check(const std::string& file) const = 0;
  // Returns all trials of this search, oldest first. run() invalidates the span.
  [[nodiscard]] virtual std::span<const TrialRecord> records() const = 0;
  [[nodiscard]] virtual MonoTime now() const = 0;
};

}  // namespace zq::explore
