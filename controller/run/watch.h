// Waiting, as a run does it: meanwhile agents are looked after, paths polled, observations
// recorded, and the listener is told.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/run/address_follower.h"
#include "controller/run/context.h"
#include "controller/run/process_steps.h"
#include "controller/verify/clock_watch.h"
#include "controller/verify/path_matrix.h"

namespace zq {

class Watch {
 public:
  // Work that a phase wants done beside that.
  struct Duties {
    std::string phase = {};  // named to the listener four times a second; empty: it is not told
    MonoTime from{};         // when the phase began
    Nanos planned{};
    ProcessSteps* steps = nullptr;           // are taken when they are due
    std::function<Status()> each_turn = {};  // some 20 times a second, and at `until`; as `limit`
    std::function<Status()> limit = {};  // looked at four times a second; an error ends the wait
  };

  explicit Watch(RunContext& run) : run_(run) {}

  // Returns at `until`, or earlier with an error: kCancelled (the user, or `zonequake halt`), kUnavailable (an agent is
  // gone or reports a violation; while a fault may be in force, whatever else makes the run invalid), or that of a
  // duty.
  Status wait(MonoTime until, const Duties& duties);

  // The path probes' counters. With a deadline, asks again until all agents have answered or it is
  // over.
  PathSnapshot poll_paths(std::optional<MonoTime> complete_until = std::nullopt);
  // The same; latencies are counted anew from there on.
  PathSnapshot begin_stage(std::optional<MonoTime> complete_until = std::nullopt);
  // Returns the last counters of a stage without faults. If an agent stalled meanwhile, which looks
  // like loss, measures a short new stage instead, at most twice, and replaces `first`. Errors as of wait().
  Result<PathSnapshot> end_stage(PathSnapshot& first, const Duties& duties);
  // How many have begun.
  [[nodiscard]] std::uint32_t stages() const { return stage_; }
  // The next poll begins a new stretch: probes that were still on their way do not count as lost.
  void forget_last_poll() { last_poll_ = {}; }

  // The nodes are armed: from now on their gates follow addresses that move. See AddressFollower.
  void follow_addresses(const Plan& plan, const Inventories& inventories) {
    addresses_.emplace(run_, plan, inventories);
  }
  // None before that.
  [[nodiscard]] const std::optional<AddressFollower>& addresses() const { return addresses_; }

  // Measures the agents' silence from now on: until here they were allowed to be slow.
  void excuse_silence();
  // Returns how long to wait for an answer that normally takes less than `timeout`. It is longer
  // while waiting harms nothing: no fault can be in force, no agent is lost and the user has not
  // stopped the run.
  [[nodiscard]] Nanos allow(Nanos timeout) const;
  [[nodiscard]] bool has_lost(const std::string& node) const { return lost_.contains(node); }
  void give_up(const std::string& node) { lost_.insert(node); }

 private:
  Status check_agents();
  // A fault that proves nothing any more must not last: takes the findings that say so.
  Status check_findings();
  // Notes steps of the nodes' clocks and of this machine's.
  Status check_clocks(const std::vector<AgentHealth>& health);
  PathSnapshot poll(std::optional<std::uint32_t> begins_stage,
                    std::optional<MonoTime> complete_until);

  RunContext& run_;
  PathSnapshot last_poll_;  // the last one that samples were made of
  MonoTime last_poll_at_;
  MonoTime next_poll_;
  MonoTime next_record_;
  MonoTime next_limit_check_;
  MonoTime last_look_;      // a gap means that this process stood still
  MonoTime patient_until_;  // silence before it is excused
  std::uint32_t stage_ = 0;
  bool stage_has_stall_ = false;
  std::set<std::string> lost_;          // nodes whose agent is gone
  std::optional<Error> found_in_poll_;  // what ends the next wait()
  std::optional<AddressFollower> addresses_;
  ClockWatch own_clocks_;
  std::vector<ClockWatch> clocks_;  // by node
};

}  // namespace zq
