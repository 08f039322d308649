// What a testbed writes down before it makes anything, so that another process can use it, and can
// remove it whenever its maker died.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"
#include "controller/testbed/layout.h"
#include "controller/testbed/program.h"

namespace zq::testbed {

struct State {
  std::string cluster;
  bool complete = false;              // up() got to its end
  std::vector<std::string> netns;     // every namespace that it makes
  std::optional<Launch> environment;  // when there are links
  std::vector<Launch> agents;
  std::vector<Launch> launches;
  std::string bin_dir = {};  // as given to up(), absolute; may be empty
};

Status save_state(const State& state);
// kNotFound when there is no testbed of that name. A directory without a state file is one whose
// maker died at the very start: an empty, incomplete state.
Result<State> load_state(const std::string& cluster);

// The lock is held while a testbed is made or removed, as long as the descriptor lives; the kernel
// takes it from a holder that dies. kExists when somebody else keeps it for more than two seconds.
// Makes the testbed's directory if `create`; kNotFound if it is missing otherwise.
Result<UniqueFd> lock_testbed(const std::string& cluster, bool create);

// Others find this process with user_of_testbed() while the descriptor lives. kExists while they use it.
Result<UniqueFd> use_testbed(const std::string& cluster);
// The process that has a run there; nothing when none has. For others than that process, whose claim it would end.
std::optional<int> user_of_testbed(const std::string& cluster);

// Processes, mounts, namespaces, cgroups, files, in this order, and then a look at whether anything
// is left. All of it is tried whatever fails on the way; the error lists what could not be removed,
// and the state file stays until all else is gone. The caller
// holds lock_testbed(), unless the testbed has no directory.
Status tear_down(const State& state);

}  // namespace zq::testbed
