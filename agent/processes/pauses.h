// Verifies that the cgroups that a run has paused stay frozen, because the run's result is invalid otherwise.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/os/cgroup.h"
#include "agent/os/unique_fd.h"

namespace zq {

// Not thread-safe.
class Pauses {
 public:
  // Starts watching a cgroup that is completely frozen now. With `may_end`, it need not keep any process.
  void add(const ProcessCgroup& cgroup, bool may_end = false);
  // Checks the matching cgroups one last time and stops watching them. Call it before the run itself acts on them.
  void forget(const std::function<bool(const ProcessCgroup&)>& which);
  // Returns one message, once, for each pause that another program interrupted, even briefly or for a single process,
  // and for each pause that cannot be watched.
  std::vector<std::string> take_disturbed();

 private:
  struct Pause {
    ProcessCgroup cgroup;
    int watch = -1;                  // watch descriptor in `writes_`
    std::optional<Nanos> cpu_time;   // CPU time of the cgroup at the last check
    std::map<int, Nanos> processes;  // CPU time of each paused PID at the last check
    bool may_end = false;
    bool has_run = false;

    [[nodiscard]] bool has_lost_one() const;
    bool ran_elsewhere();  // whether a process ran outside the cgroup since the last check
  };
  // Checks the matching pauses. Removes the interrupted ones, or all of them with `for_the_last_time`.
  void check_pauses(const std::function<bool(const ProcessCgroup&)>& which, bool for_the_last_time);

  UniqueFd writes_;  // inotify on cgroup.freeze, to catch a thaw between two checks
  std::vector<Pause> pauses_;
  std::vector<std::string> unreported_;
};

}  // namespace zq
