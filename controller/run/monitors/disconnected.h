// Manages the agents that the plan disconnects from the controller. It closes their streams before the fault,
// reconnects to heal them and collects their buffered observations. Losing any other agent makes the run invalid.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "controller/run/context.h"
#include "controller/run/signals/path_signals.h"

namespace zq {

class DisconnectedAgents {
 public:
  // `run` must outlive this object.
  explicit DisconnectedAgents(const RunContext& run)
      : cluster_(run.cluster), clock_(run.clock), streams_(run.fleet.streams()), hub_(run.hub), paths_(run) {}

  // Closes the streams of agents whose faults are about to start, and returns the names of the newly disconnected
  // nodes. Fails with kUnavailable if an agent had not sent all its observations when its faults started.
  Result<std::vector<std::string>> leave_due(const Plan& plan, MonoTime fault_at);
  // Reconnects to the disconnected agents and heals them (see AgentStreams::call_back()). Empty if there are none.
  PerAgent<zonequake::HealReply> call_back(Nanos timeout);
  [[nodiscard]] std::vector<std::string> disconnected_nodes() const;  // their names
  // Stops waiting for the disconnected agents and returns their names.
  std::vector<std::string> give_up();

  // Returns the nodes whose path probe counters cannot be polled now, because of the disconnection.
  [[nodiscard]] const std::set<NodeId>& silent() const { return silent_; }
  // Keeps a path measurement (times since the fault's start) until missing counters arrive. False if none are missing.
  bool keep_stage(const PathStage& stage, const PathSnapshot& first, const PathSnapshot& last, Nanos from, Nanos until);
  // Merges the buffered probe counters once all disconnected agents have sent them. Returns true if nothing is missing.
  bool take_in();
  struct KeptStage {
    PathStage stage;
    PathSnapshot first, last;
    Nanos from{}, until{};
  };
  // Moves the saved path measurements out. Call it once, after take_in().
  [[nodiscard]] std::vector<KeptStage> take_stages() { return std::move(stages_); }

 private:
  // Adds samples for the paths to the disconnected nodes, from their counters at each second of the fault.
  void add_samples(const std::map<Nanos, PathSnapshot>& counted);

  const Cluster& cluster_;
  Clock& clock_;
  AgentStreams& streams_;
  SignalHub& hub_;
  PathSignals paths_;
  MonoTime fault_at_{};
  std::set<NodeId> leaving_;  // agents that are closing their streams
  std::set<NodeId> silent_;   // agents that are disconnected or still catching up
  std::vector<KeptStage> stages_;
};

}  // namespace zq
