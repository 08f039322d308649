// Findings are the facts about a run that decide whether its expectations count: a leaking
// partition, a lost agent, a fault that no packet matched. Code branches on a finding's code, never
// on its text. The codes are listed in finding_codes.inc.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

// The effect of a finding on the run's verdict.
enum class FindingEffect {
  kAborted,       // The run was ended on purpose before its planned end.
  kInvalid,       // The run's results cannot be attributed to the cluster.
  kUnproven,      // A fault may not have been in force: the run neither passes nor fails.
  kInconclusive,  // The run cannot pass, but a refuted expectation still fails it.
  kNote,          // The finding is shown with the verdict and does not change it.
};
[[nodiscard]] std::string_view to_string(FindingEffect effect);

// The faults that a finding can leave unproven: packet faults, process faults, both (kFaults), or none (kRun).
enum class FindingSubject { kPackets, kProcesses, kFaults, kRun };

enum class FindingCode {
#define ZQ_FINDING(name, code, effect, subject, cause, remedy) name,
#include "results/records/finding_codes.inc"
#undef ZQ_FINDING
};

// One row of the table of finding codes (finding_codes.inc).
struct FindingType {
  FindingCode id;
  std::string_view code;  // "partition-leak"
  FindingEffect effect;
  FindingSubject subject;
  std::string_view cause, remedy;
};
[[nodiscard]] std::span<const FindingType> finding_types();
[[nodiscard]] const FindingType& type_of(FindingCode code);
[[nodiscard]] std::string_view to_string(FindingCode code);
[[nodiscard]] std::optional<FindingCode> parse_finding_code(std::string_view code);

struct RunFinding {
  FindingCode code = FindingCode::kRunError;
  std::string text;       // One sentence with names and numbers, without a final period.
  std::string node = {};  // Empty if the finding is not about one node.
  // A finding with a phase counts only against the faults in force during that phase. With `fault`, it counts only
  // against the fault at that index of the phase's Phase::faults.
  std::string phase = {};
  std::optional<std::size_t> fault = {};

  [[nodiscard]] FindingEffect effect() const { return type_of(code).effect; }
};

// A list of findings in the order in which they were added.
class Findings {
 public:
  void add(RunFinding finding);
  // Appends `others`. A finding that has no phase gets `phase`.
  void merge(Findings others, const std::string& phase = {});
  // Removes the findings with this effect and returns them.
  Findings take(FindingEffect effect);

  [[nodiscard]] const std::vector<RunFinding>& all() const { return all_; }
  [[nodiscard]] bool has(FindingEffect effect) const;
  [[nodiscard]] std::vector<std::string> texts(FindingEffect effect) const;
  [[nodiscard]] std::vector<FindingCode> codes() const;
  // Returns the nodes that the findings with this code are about.
  [[nodiscard]] std::set<std::string> nodes(FindingCode code) const;

 private:
  std::vector<RunFinding> all_;
};

}  // namespace zq
