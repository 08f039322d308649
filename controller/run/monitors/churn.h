// Applies the ChurnRule to a run: gives up lost agents, finds the nodes that join, and records both.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "controller/plan/safety/churn_rule.h"
#include "controller/run/context.h"

namespace zq {

class Churn {
 public:
  explicit Churn(const RunContext& run) : run_(run) {}

  // Starts tolerating churn if the experiment allows any. Call it after arming, with the plan that the run keeps
  // current.
  Status begin(const Plan& plan);
  // Returns whether the run goes on without an agent that has failed with `error`. It then gets no more calls.
  bool excuse(std::size_t node, const Error& error);
  // Returns why the rule has refused to excuse the node, as a suffix for a message, or an empty string.
  [[nodiscard]] std::string refusal(std::size_t node) const;
  // Looks for new members, and applies the rule again, as the plan may have changed. Returns what invalidates the run.
  // Until the last call, it waits for the address of a member that has none.
  [[nodiscard]] std::optional<RunFinding> review(bool is_last);

  [[nodiscard]] bool has_excused(std::size_t node) const { return lost_.contains(static_cast<NodeId>(node)); }
  // Returns whether a lost agent, or the given one, may be alive and still enforce its last fault schedule.
  [[nodiscard]] bool may_enforce(std::optional<std::size_t> node = {}) const;
  // Is empty while no churn is tolerated.
  [[nodiscard]] const std::optional<ChurnRule>& rule() const { return rule_; }

 private:
  Status reset_rule();
  void find_joiners(bool is_last);
  void record(RunFinding finding);

  const RunContext& run_;
  const Plan* plan_ = nullptr;
  std::optional<ChurnRule> rule_;
  std::set<NodeId> lost_;
  std::map<std::size_t, MonoTime> open_at_;  // when each lost agent's faults have surely expired
  std::map<std::size_t, std::string> refusals_;
  std::set<std::pair<std::string, std::vector<IpAddress>>> first_members_;
  std::map<std::string, Joiner> joiners_;
};

}  // namespace zq
