// The cgroups that a run has paused. A verdict takes for granted that their processes stand still.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/os/cgroup.h"
#include "agent/os/unique_fd.h"

namespace zq {

// One thread.
class Pauses {
 public:
  // All of it stands still now, and has to.
  void add(const ProcessCgroup& cgroup);
  // Before the run itself does something to them. Takes a last look.
  void forget(const std::function<bool(const ProcessCgroup&)>& which);
  // Pauses that somebody else has ended, for however short a time or for one process only, and pauses that cannot be
  // watched for that: a sentence each, once.
  std::vector<std::string> take_disturbed();

 private:
  struct Pause {
    ProcessCgroup cgroup;
    int watch = -1;                 // of `writes_`
    std::optional<Nanos> cpu_time;  // at the last look
    std::map<int, Nanos>
        processes;  // in it at the beginning, with their processor times at the last look
    bool has_run = false;

    [[nodiscard]] bool has_lost_one() const;
    bool ran_elsewhere();  // since the last look, which this is then
  };
  // Forgets those of them that are disturbed, or all of them.
  void look_at(const std::function<bool(const ProcessCgroup&)>& which, bool for_the_last_time);

  UniqueFd writes_;  // inotify, of the files cgroup.freeze: a thaw may be over before the next look
  std::vector<Pause> pauses_;
  std::vector<std::string> untold_;
};

}  // namespace zq
