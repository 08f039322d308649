// The cgroups of a testbed. Every process starts in a cgroup v2 group, so one write kills all processes of a node and
// their children. Container runtimes create cgroups below ours in every hierarchy; teardown removes those too.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq::testbed {

// Creates the cgroup v2 group at the relative `path` (see layout.h) and returns its absolute path. Returns kKernel if
// cgroup v2 is not mounted or the kernel lacks cgroup.kill (before Linux 5.14).
Result<std::string> create_cgroup(const std::string& path);

// Kills all processes in these cgroups and their descendants at once, and waits until all are empty. Skips missing
// cgroups. Returns kRefused if the caller is in one of them, and otherwise calls `prepare` first.
Status kill_cgroups(const std::vector<std::string>& paths, Nanos time_limit, const std::function<void()>& prepare = {});

// Returns the total time for which all runnable processes of the cgroup waited for a CPU (PSI "full"), or nullopt if
// the kernel does not provide it.
std::optional<Nanos> cgroup_cpu_wait(const std::string& path);

// Removes the cgroup and everything below it from all hierarchies.
Status remove_cgroups(const std::string& path, Nanos time_limit);

}  // namespace zq::testbed
