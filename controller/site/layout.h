// The names and paths of a testbed's directories, namespaces and cgroups, derived from the cluster and node names.
#pragma once

#include <string>

#include "agent/base/error.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::testbed {

inline constexpr const char* kRunRoot = "/run/zonequake/testbed";
// Container images and logs need a disk file system, because overlayfs does not work on every tmpfs.
inline constexpr const char* kDataRoot = "/var/lib/zonequake/testbed";
inline constexpr const char* kCgroupRoot = "zonequake";
// The pseudo node name of the core namespace, which routes between the zones. A real node cannot have this name.
inline constexpr const char* kCoreNode = "core";

struct Layout {
  std::string cluster;

  [[nodiscard]] std::string run_dir() const { return std::string(kRunRoot) + "/" + cluster; }
  [[nodiscard]] std::string state_file() const { return run_dir() + "/state.json"; }
  // Returns the directory with the file that processes on the nodes see as /etc/hosts.
  [[nodiscard]] std::string etc_dir() const { return run_dir() + "/.etc"; }
  [[nodiscard]] std::string data_dir() const;  // without symbolic links, as mounts and Docker have it
  [[nodiscard]] std::string shared_dir() const { return data_dir() + "/.shared"; }
  [[nodiscard]] std::string node_dir(const std::string& node) const { return run_dir() + "/" + node; }
  [[nodiscard]] std::string node_data_dir(const std::string& node) const { return data_dir() + "/" + node; }
  // Returns the directory with the resolver files of a node that is a container.
  [[nodiscard]] std::string node_etc_dir(const std::string& node) const { return node_dir(node) + "/etc"; }
  // Returns the directory with a Compose copy's version of the user's files.
  [[nodiscard]] std::string overlays_dir() const { return data_dir() + "/.overlays"; }
  // Returns the directory for the output of the recipe's steps.
  [[nodiscard]] std::string steps_dir() const { return run_dir() + "/.steps"; }

  // These return the names of the testbed's network namespaces, as listed in /run/netns.
  [[nodiscard]] std::string core_netns() const { return "zq-" + cluster + "-" + kCoreNode; }
  [[nodiscard]] std::string zone_netns(const std::string& zone) const { return "zq-" + cluster + "-zone-" + zone; }
  [[nodiscard]] std::string node_netns(const std::string& node) const { return "zq-" + cluster + "-" + node; }

  // These return paths below the root of a cgroup hierarchy, without a leading slash. A node's recipe processes are
  // below nodes_cgroup() and its agent is not, so killing a node does not kill its agent.
  [[nodiscard]] std::string cgroup() const { return std::string(kCgroupRoot) + "/" + cluster; }
  [[nodiscard]] std::string nodes_cgroup() const { return cgroup() + "/nodes"; }
  [[nodiscard]] std::string node_cgroup(const std::string& node) const { return nodes_cgroup() + "/" + node; }
  [[nodiscard]] std::string agents_cgroup() const { return cgroup() + "/agents"; }
  [[nodiscard]] std::string agent_cgroup(const std::string& node) const { return agents_cgroup() + "/" + node; }
  [[nodiscard]] std::string core_cgroup() const { return cgroup() + "/core"; }
  [[nodiscard]] std::string steps_cgroup() const { return cgroup() + "/steps"; }
  [[nodiscard]] std::string exec_cgroup() const { return cgroup() + "/exec"; }
};

// Returns kInput if the name cannot be used in paths, namespace names, host names and cgroups.
Status check_name(const std::string& what, const std::string& name, const Position& position);
// Checks all names of a cluster, and that no two zones or nodes would share a network namespace.
Status check_names(const Cluster& cluster);

}  // namespace zq::testbed
