// Converts responses of Prometheus' /api/v1/rules to the signals NAME.firing and NAME.preexisting.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "controller/systems/adapter.h"

namespace zq {

class AlertRules {
 public:
  // Unlike /api/v1/alerts, it also lists inactive rules, so a quiet alert differs from a misspelt one.
  static constexpr const char* kPath = "/api/v1/rules?type=alert";

  // Sets the start of the first fault. Call it before that instant.
  void expect_fault(MonoTime at) { fault_at_ = at; }
  // Returns samples for all rules seen so far. Those that the answer lacks, or that fail to evaluate, are unknown.
  std::vector<Sample> interpret(const std::string& name, const Answer& answer);
  // Returns why the latest answer had no rules; empty if it had some. It may hold any bytes that the server sent.
  [[nodiscard]] const std::string& trouble() const { return trouble_; }

 private:
  // Rules with the same labels have the greatest of their states.
  enum class State { kInactive, kPending, kUnknown, kFiring };
  struct Rule {
    std::optional<double> preexisting;
    bool is_settled = false;  // `preexisting` is final
  };
  std::map<Labels, State> read_states(const zonequake::Observation& seen);

  MonoTime fault_at_ = MonoTime::max();
  std::map<Labels, Rule> rules_;
  std::string trouble_;
};

}  // namespace zq
