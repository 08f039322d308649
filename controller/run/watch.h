// The wait loop of a run. While waiting, it runs an ordered list of periodic checks (monitors): of agents, addresses,
// the testbed and findings; those of the current phase; and those that poll the paths, record and report progress.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/run/context.h"
#include "controller/run/monitors/address_follower.h"
#include "controller/run/monitors/churn.h"
#include "controller/run/monitors/disconnected.h"
#include "controller/run/monitors/hook_targets.h"
#include "controller/run/monitors/member_follower.h"
#include "controller/run/own_machine.h"
#include "controller/run/suite/suite_runs.h"
#include "controller/verify/clock_watch.h"
#include "controller/verify/path_matrix.h"

namespace zq {

class Watch {
 public:
  struct Progress {
    std::string phase = {};  // shown in progress updates; empty disables them
    MonoTime from{};         // when the phase began
    Nanos planned{};
  };
  // The input of all monitors (periodic checks) in one turn of the wait loop, which makes about 20 turns a second.
  struct Turn {
    MonoTime now;
    std::vector<AgentHealth> health;
    const Progress& progress;
  };
  struct Monitor {
    std::function<Status(const Turn&)> check;  // an error makes Watch::wait() fail
    Nanos every{};                             // 0 means in every turn of the wait loop
    MonoTime due{};
    bool in_polls = false;   // the check also runs while poll_paths() waits for an agent
    bool in_pauses = false;  // the check also runs in pause(), so must not block or fail
  };
  // Adds a run phase's monitors (periodic checks) to the wait loop for as long as this object exists.
  class During {
   public:
    During(Watch& watch, const std::vector<Monitor>& monitors)
        : watch_(watch), first_(watch.monitors_.insert(watch.after_phase_, monitors.begin(), monitors.end())) {}
    ~During() { watch_.monitors_.erase(first_, watch_.after_phase_); }
    During(const During&) = delete;

   private:
    Watch& watch_;
    const std::list<Monitor>::iterator first_;
  };

  explicit Watch(const RunContext& run);
  Watch(const Watch&) = delete;

  // Starts the heartbeats and all queries. The controller's own queries run until this object is destroyed.
  void observe();
  // Makes the write clients stop, and read their writes back.
  void read_back(ReadBackScope scope);
  // Waits until `until`. Fails early with kCancelled if the user stops or halts the run, or with a monitor's error.
  // Fails with kUnavailable if an agent is lost or reports a violation, or if the run becomes invalid during a fault.
  Status wait(MonoTime until, const Progress& progress);
  // Fails with kCancelled if the user has stopped or halted the run. It does not block.
  [[nodiscard]] Status check_stops() const;
  // Waits, ignoring errors. It is for healing, where wait() could block, or fail for the reason that ended the run.
  void pause(MonoTime until);

  // Reads the path probes' counters. With a deadline, it retries until all agents have answered or the time is up.
  PathSnapshot poll_paths(std::optional<MonoTime> complete_until = std::nullopt);
  // Reads the path probes' counters like poll_paths(), and starts a new measuring interval for latency statistics.
  PathSnapshot begin_stage(std::optional<MonoTime> complete_until = std::nullopt);
  // Returns the path probes' counters after a fault-free measuring stage. If an agent stalled meanwhile, which looks
  // like loss, measures a short new stage instead, at most twice, and replaces `first`. Errors as of wait().
  Result<PathSnapshot> end_stage(PathSnapshot& first, const Progress& progress);
  // Returns how many stages (intervals in which the network paths are measured) have started.
  [[nodiscard]] std::uint32_t stages() const { return stage_; }
  // Makes the next poll of the path probes' counters a new baseline, so that probes in flight do not count as lost.
  void forget_last_poll() { last_poll_ = {}; }

  // Samples the paths from the counters that the agents push, if they can, instead of polling them every second. Call
  // it after arming the nodes.
  void prefer_pushed_paths(const Plan& plan);
  // Records the pushed counters that have arrived, as wait() does.
  void take_pushed_paths();

  // Starts updating the packet filters when IP addresses move (see AddressFollower). Call it after arming the nodes.
  void follow_addresses(const Plan& plan, const Inventories& inventories, const SelectedPods& pods) {
    addresses_.emplace(run_, plan, inventories, pods);
  }
  // Is empty before follow_addresses().
  [[nodiscard]] const std::optional<AddressFollower>& addresses() const { return addresses_; }
  [[nodiscard]] DisconnectedAgents& disconnected() { return disconnected_; }
  [[nodiscard]] const MemberPlaces& members() const { return members_.places(); }
  [[nodiscard]] SuiteRuns& suite() { return suite_; }
  [[nodiscard]] Churn& churn() { return churn_; }
  [[nodiscard]] HookTargets& hook_targets() { return hook_targets_; }
  // Returns whether the run goes on although an agent has failed with `error`, because of a hook or of max_churn.
  bool excuse(std::size_t node, const Error& error) {
    return hook_targets_.excuse(node, error) || churn_.excuse(node, error);
  }

  // Restarts the agents' heartbeat timeout, because they were allowed to be slow until now.
  void excuse_silence();
  // Returns how long to wait for an answer that normally takes less than `timeout`. It is longer
  // while waiting harms nothing: no fault can be in force, no agent is lost and the user has not
  // stopped the run.
  [[nodiscard]] Nanos allow(Nanos timeout) const;
  [[nodiscard]] bool has_lost(const std::string& node) const { return lost_.contains(node); }
  void give_up(const std::string& node) { lost_.insert(node); }

 private:
  // Runs the periodic checks that are due, up to the first error. With `only`, it skips those that lack this flag.
  Status take_turn(MonoTime now, const Progress& progress, bool Monitor::* only = nullptr);
  void update_queries();
  // Sets the host names in the query sets of the nodes that query pods of systems, and returns those nodes.
  NodeSet pin_member_names();

  // The monitors of every phase.
  Status check_agents(const Turn& turn);
  Status check_addresses(const Turn& turn);
  Status follow_members(const Turn& turn);
  Status follow_queries(const Turn& turn);
  Status rejoin_agents(const Turn& turn);
  Status check_observers(const Turn& turn);
  Status check_churn(const Turn& turn);
  Status check_findings(const Turn& turn);
  Status poll_if_due(const Turn& turn);
  Status record_progress(const Turn& turn);

  // Records jumps of the nodes' and the controller's clocks, and fails if an armed run has stalled for too long.
  Status check_clocks(const std::vector<AgentHealth>& health);
  PathSnapshot poll(std::optional<std::uint32_t> begins_stage, std::optional<MonoTime> complete_until);
  void check_leaks(const PathSnapshot& snapshot);
  // Records the path signals for the time since the previous call. The counters were read at `at`.
  void sample_paths(PathSnapshot snapshot, MonoTime at);

  const RunContext& run_;
  std::list<Monitor> monitors_;
  std::list<Monitor>::iterator after_phase_;  // where a phase's own checks are inserted
  PathSnapshot last_poll_;                    // probe counters last turned into samples
  MonoTime last_poll_at_;
  std::optional<MonoTime> pushed_from_;  // if set, later pushed counters become the samples
  PathSignals path_signals_{run_};
  MonoTime last_iteration_;         // last loop iteration; a gap means that this process stalled
  MonoTime silence_ignored_until_;  // heartbeat timeouts are ignored until then
  std::uint32_t stage_ = 0;
  bool stage_has_stall_ = false;
  std::set<std::string> lost_;          // nodes whose agent is lost
  std::optional<Error> found_in_poll_;  // an error for the next wait() to return
  std::optional<AddressFollower> addresses_;
  MemberFollower members_{run_};
  std::map<NodeId, std::vector<zonequake::HostName>> resolved_names_;  // before pin_member_names()
  SuiteRuns suite_{run_};
  Churn churn_{run_};
  HookTargets hook_targets_{run_};
  DisconnectedAgents disconnected_{run_};
  std::vector<zonequake::QuerySet> queries_;  // by node
  std::vector<zonequake::Query> own_queries_;
  MonoTime progress_due_;
  std::optional<OwnMachine> own_machine_;
  ClockWatch own_clocks_;
  std::vector<ClockWatch> clocks_;  // by node
};

}  // namespace zq
