// Lets a run go on while a hook keeps machines switched off, and takes their agents back when they answer again.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "controller/run/context.h"
#include "controller/run/processes/process_schedule.h"
#include "controller/verify/process_witness.h"

namespace zq {

class HookTargets {
 public:
  explicit HookTargets(const RunContext& run) : run_(run) {}

  // Call it once the fault's start is final, with the plan and the steps that the run keeps current.
  void begin(const Plan& plan, const ProcessSchedule& steps, MonoTime fault_at);
  // Returns whether a hook explains why the agent has failed with `error`. The agent is then away until it rejoins.
  bool excuse(std::size_t node, const Error& error);
  // Returns why excuse() has refused although the node has a hook, as a suffix for a message, or an empty string.
  [[nodiscard]] std::string refusal(std::size_t node) const;
  // Takes back the agents that have returned, and returns their nodes. It removes each [[client]] from their `queries`,
  // which are indexed by node. It does not block.
  std::vector<NodeId> rejoin(std::vector<zonequake::QuerySet>& queries);
  // Fails if a new plan has a fault for an agent that has been away, because its counters and its clock are gone.
  [[nodiscard]] Status check_plan() const;
  // Records the agents that are still away. That invalidates a `completed` run, which has waited for them.
  void report_missing(bool completed) const;

  // Returns whether all nodes of hooks have their agents again, and probes pass on all their paths.
  [[nodiscard]] bool are_back() const;
  // Returns whether a hook may have switched the node off. Its paths are then not measured.
  [[nodiscard]] bool may_be_off(NodeId node) const { return plan_ != nullptr && hook_that_silenced(node) != nullptr; }
  [[nodiscard]] bool was_away(std::size_t node) const;
  [[nodiscard]] const std::vector<AgentSilence>& silences() const { return silences_; }

 private:
  struct Absence {
    std::size_t silence = 0;  // index into silences_
    std::string cause;        // why the agent has not rejoined
  };

  // Returns a hook that has begun on the node and was not over when its agent last answered, or null.
  [[nodiscard]] const ProcessStep* hook_that_silenced(NodeId node) const;
  [[nodiscard]] bool has_own_faults(NodeId node) const;
  void record_return(AgentSilence& silence, const RejoinedAgent& agent);

  const RunContext& run_;
  const Plan* plan_ = nullptr;
  const ProcessSchedule* steps_ = nullptr;
  MonoTime fault_at_;
  std::vector<AgentSilence> silences_;
  std::map<NodeId, Absence> away_;
  std::set<std::size_t> refused_;
};

}  // namespace zq
