// The properties of a kind of system that the file parsers need. The parsers know no system by name: the caller passes
// the known kinds. The built-in kinds are in controller/systems/registry.h, and controller/systems/files.h parses files
// with them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/cluster/promises.h"

namespace zq {

// Selects which nodes of a system count towards its quorum.
enum class Voters { kNone, kMasters, kAll };

// A program of a system that a process fault can name.
struct Component {
  std::string_view name;                          // also that of its process in a testbed, and of its systemd service
  std::string_view query = {};                    // the liveness query that it answers, if any
  bool votes = false;                             // it runs on the masters, and a master without it counts as down
  std::string_view name_space = {}, labels = {};  // select its pods, if it can run as a pod
};

// How a platform's scheduler runs the user's workloads. Other code reads this, and never asks which scheduler it is.
struct WorkloadTraits {
  const char* unit = "pod";         // what a workload consists of
  const char* scope = "namespace";  // what holds the workloads of one team
  bool has_api = false;             // the controller reads its nodes and workloads directly, without any agent
  bool hosts_agents = false;        // zonequake's agents and canaries are among its workloads
  bool routes_requests = false;     // it sends requests to the instances of a lost node until it detects the loss
  bool replaces_at_once = false;    // on a testbed, it replaces lost instances too soon for a verdict before that
  // It notices a lost node only while a majority of the nodes with each of these roles works.
  std::span<const char* const> voting_roles = {};
  const char* standby_role = nullptr;  // likewise, but one node is enough
  // The time until instances are replaced if one of those nodes is lost too, as an expression of its bounds. It is null
  // if the usual bounds cover that.
  const char* replaced_after_election = nullptr;
  Nanos repairs_nodes_after = Nanos::max();  // the shortest loss after which a node may be rebooted or replaced
};

// A TCP port that a system's nodes use to communicate with each other.
struct PeerPort {
  std::string_view role;  // role of the listening nodes; empty means all nodes
  std::uint16_t port;
};

struct SystemTraits {
  bool scheduler = false;    // runs apps, so an [[app]] may name it
  bool masters = false;      // has masters and master.* signals; may also be a scheduler
  bool coordinator = false;  // a consistent store with a leader; has coordinator.* signals
  Voters voters = Voters::kNone;
  bool writes = false;             // supports the "writes" client
  bool launches = false;           // supports the "launches" client
  std::string_view endpoint = {};  // describes the key `endpoint` in messages and help
  bool pods = false;               // runs apps as pods, which have namespaces, labels and addresses
  std::span<const Component> components = {};
  Promises promises = {};
  bool groups = false;                        // names its apps by paths, such as "/shop/web" in the group "/shop"
  const WorkloadTraits* workloads = nullptr;  // null unless zonequake can observe the user's own workloads on it
  std::span<const PeerPort> ports = {};
};

// Maps the `kind` of a [[system]] to its traits.
using KnownKinds = std::map<std::string, SystemTraits, std::less<>>;

// Returns the values of [needs] systems that match several kinds: "scheduler", "master" and "coordinator".
[[nodiscard]] const std::vector<std::string>& general_needs();
// Returns whether a system satisfies `need`, which is a kind or one of general_needs().
[[nodiscard]] bool meets_need(std::string_view kind, const SystemTraits& traits, std::string_view need);

}  // namespace zq
