// Converts responses of Prometheus' /api/v1/rules to the signals NAME.firing and NAME.preexisting.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/plan/fault_outlook.h"
#include "controller/systems/adapter.h"

namespace zq {

class AlertRules {
 public:
  // Unlike /api/v1/alerts, it also lists inactive rules, so a quiet alert differs from a misspelt one.
  static constexpr const char* kPath = "/api/v1/rules?type=alert";

  // Call it before the first fault starts.
  void expect_faults(const FaultOutlook& faults) { faults_ = faults; }
  // Returns samples for all rules seen so far. Those that the answer lacks, or that fail to evaluate, are unknown.
  std::vector<Sample> interpret(const std::string& name, const Answer& answer);
  // Returns why the latest answer had no rules; empty if it had some. It may hold any bytes that the server sent.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }
  // Returns the names of the alerts that fired while a fault had isolated their Prometheus. They were unknown then.
  [[nodiscard]] const std::set<std::string>& stranded() const { return stranded_; }

 private:
  // Rules with the same labels have the greatest of their states.
  enum class State { kInactive, kPending, kUnknown, kFiring };
  struct Rule {
    std::optional<double> preexisting;
    bool is_settled = false;  // `preexisting` is final
  };
  std::map<Labels, State> read_states(const zonequake::Observation& seen);

  FaultOutlook faults_;
  std::set<std::string> stranded_;
  std::map<Labels, Rule> rules_;
  std::string trouble_;
};

}  // namespace zq
