#include "agent/processes/pods.h"

#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <vector>

#include "agent/os/cgroup.h"

namespace zq {
namespace {

bool is_in_pod_cgroup(int process) { return cgroup_of(process).find("kubepods") != std::string::npos; }

}  // namespace

Result<std::string> find_pod_cgroup(const std::string& uid) {
  namespace fs = std::filesystem;
  ZQ_TRY(const std::string root, cgroup2_mount());
  std::string slice = "pod" + uid + ".slice";
  std::ranges::replace(slice, '-', '_');
  // A recursive iterator would give up when any cgroup is removed during the search.
  std::vector<fs::path> cgroups{root};
  for (std::size_t i = 0; i < cgroups.size(); ++i) {
    const std::string name = cgroups[i].filename();
    if (name == "pod" + uid || name.ends_with("-" + slice)) return cgroups[i].string().substr(root.size());
    std::error_code code, ignored;
    for (fs::directory_iterator it(cgroups[i], code), end; !code && it != end; it.increment(code)) {
      if (it->is_directory(ignored)) cgroups.push_back(it->path());
    }
  }
  return fail(ErrorCode::kRefused,
              "cannot find the pod with UID {} below {}: it has ended, or its runtime does not use cgroup v2", uid,
              root);
}

bool handles_sigterm(int process) {
  std::ifstream status(fmt::format("/proc/{}/status", process));
  std::uint64_t caught = 0;
  for (std::string word; status >> word;) {
    if (word == "SigCgt:") status >> std::hex >> caught;
  }
  return (caught >> (SIGTERM - 1) & 1U) != 0;
}

Status check_on_host() {
  // A container with its own cgroup namespace does not see the name of its cgroup.
  if (std::getenv("KUBERNETES_SERVICE_HOST") == nullptr && !is_in_pod_cgroup(::getpid())) return {};
  return fail(ErrorCode::kRefused, "the agent runs in a pod");
}

Status check_guardian_survives() {
  if (check_on_host()) return {};
  // The runtime ends a container by killing its PID namespace, or else the processes in its cgroups.
  const bool sees_host = is_in_pod_cgroup(::getpid()) && !is_in_pod_cgroup(1);
  if (sees_host &&
      ::access(fmt::format("{}{}", cgroup2_mount().value_or(""), cgroup_of(::getpid())).c_str(), W_OK) == 0)
    return {};
  return fail(ErrorCode::kRefused,
              "the agent's pod does not share the node's PIDs and cgroups, so the guardian, which undoes process "
              "faults, would die with the agent");
}

}  // namespace zq
