// The guardian is a helper process that reverts process faults when the agent cannot, because it is dead, stopped or
// hung. Like packet faults, process faults are held by a lease: the agent keeps extending it, and also sets the
// deadline of the next revert. An expired lease is never renewed.
//
// The guardian runs in its own cgroup, so that killing the agent's cgroup does not kill it. If both die, the next agent
// process reverts the records in the journal.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct GuardianSettings;  // memory shared by the agent and the guardian

// The agent's handle of the guardian. keep() is not thread-safe; the other methods are, and never block.
class Guardian {
 public:
  // `program` is the agent's executable, run with the command `guard`. `life` identifies this agent process's journal.
  Guardian(std::string program, std::string state_dir, std::string life);
  Guardian(const Guardian&) = delete;
  Guardian& operator=(const Guardian&) = delete;
  ~Guardian();  // the guardian process reverts any faults that are left and exits

  // Ensures that a guardian process runs. Replaces one that has died or is stopped. Only after a call `with_disks` does
  // it have the capability to thaw a disk.
  Status keep(bool with_disks = false);

  // Extends the lease: after `until` the guardian reverts all process faults. With no lease, only if the agent dies.
  void hold_until(MonoTime until);
  // Sets when the agent must have begun its next planned revert; after that the guardian reverts all process faults.
  void expect_undone_by(MonoTime deadline);
  // Returns why no more process actions are allowed, or "". Either the guardian has reverted the faults,
  // or the lease (a deadline that the agent must keep extending) has expired, even if no guardian process runs.
  [[nodiscard]] std::string objection() const;
  // Returns why the guardian reverted the faults of a living agent, or an empty string. After an intervention the
  // guardian also reverts every later action of this agent.
  [[nodiscard]] std::string intervention() const;

 private:
  [[nodiscard]] bool runs();
  void end();  // kills and reaps the process, if any

  struct Unmap {
    void operator()(GuardianSettings* settings) const;
  };

  const std::string program_;
  const std::string state_dir_;
  const std::string life_;
  UniqueFd memory_;  // backs settings_
  std::unique_ptr<GuardianSettings, Unmap> settings_;
  pid_t pid_ = -1;  // -1 = reaped, or never started
  UniqueFd pipe_;   // closes however the agent ends, which notifies the guardian
};

// Runs the guardian process, with the descriptors that Guardian::keep() passes to it. Returns when the agent has exited
// and all faults are reverted.
Status run_guardian(const std::string& state_dir, const std::string& life);

}  // namespace zq
