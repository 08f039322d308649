// The cgroups that a run has paused. A verdict takes for granted that their processes stand still.
#pragma once

#include <functional>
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
  // Before the run itself does something to them.
  void forget(const std::function<bool(const ProcessCgroup&)>& which);
  // Pauses that somebody else has ended, for however short a time or for one process only, and pauses that cannot be
  // watched for that: a sentence each, once.
  std::vector<std::string> take_disturbed();

 private:
  struct Pause {
    ProcessCgroup cgroup;
    std::vector<int> processes;  // in it at the beginning
    int watch = -1;              // of `writes_`
  };
  void forget_if(const std::function<bool(const Pause&)>& which);

  UniqueFd writes_;  // inotify, of the files cgroup.freeze: a thaw may be over before the next look
  std::vector<Pause> pauses_;
  std::vector<std::string> unwatched_;  // sentences
};

}  // namespace zq
