// A platform provides the nodes of a cluster, runs its workloads, or both. It turns what it knows into plain data, and
// no other code asks which one it is. A cluster may be on several, such as Kubernetes in a testbed.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "controller/fleet/api_use.h"
#include "controller/fleet/managed_agents.h"
#include "controller/run/cluster_api.h"
#include "controller/site/blocked_call.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/scope.h"

namespace zq {

struct Facts;
class FailoverMeans;
struct LiveReading;
struct RecordedConnections;
struct RecordedInstances;
struct RunContext;
class RunListener;
struct RunRecord;
class Site;

// What a command says about its cluster.
struct ClusterChoice {
  std::string cluster = {};                       // a path, a built-in name, or kContextPrefix and a context of kubectl
  std::string name_space = {};                    // replaces the `namespaces` of its scheduler; may be empty
  std::string group = {};                         // likewise for `workload_groups`
  std::string testbed_name = {};                  // see TestbedSpec::name
  std::vector<std::string> more_files = {};       // of a Compose project
  std::map<std::string, std::string> zones = {};  // see ComposeSpec::zones
  std::map<std::string, std::string> addresses = {};       // see declare_addresses()
  std::vector<std::string> urls = {};                      // of the services to test
  std::optional<std::set<std::string>> lost_entries = {};  // see ComposeSpec
  // The command needs only the agents, and must work during a fault, which may have taken DNS or an API away. It does
  // not store the file, which may therefore contain secrets.
  bool is_urgent = false;
  std::string base = {};  // see ServiceOptions
};

// The part of a run's setup that has SystemSpec::namespaces, separated by spaces.
inline constexpr const char* kNamespaceOption = "--namespace";
// Likewise for SystemSpec::groups.
inline constexpr const char* kGroupOption = "--group";

// Whether a command goes on to use the agents. One that only plans must work without them.
enum class AgentUse { kNeeded, kNone };

// What a platform has created in the cluster for one run. The destructor removes it.
class Deployment {
 public:
  virtual ~Deployment() = default;
};

// What a platform observes in one run, from the start of the baseline.
class PlatformWatch {
 public:
  virtual ~PlatformWatch() = default;
  // Returns them if the nodes are the containers of a project. It must not block.
  [[nodiscard]] virtual std::optional<ProjectContainers> containers() const { return std::nullopt; }
  // Adds the instances that have ended since the baseline, and that nothing is going to start again.
  virtual void add_ended_instances(RecordedInstances& /*records*/) const {}
  // Adds all that happened to the instances. It is called after disarming.
  virtual void add_instances(MonoTime /*fault_at*/, RecordedInstances& records) const { add_ended_instances(records); }
};

// Has no state. Each function does nothing unless the platform overrides it, and each `Site` may be null.
class Platform {
 public:
  virtual ~Platform() = default;

  // Returns the cluster if this platform lists its nodes. `text` is that of its file, or empty if it has none.
  virtual Result<std::optional<Cluster>> read(const ClusterChoice& /*choice*/, const std::string& /*text*/) const {
    return std::nullopt;
  }
  // Applies the options that belong to this platform. Fails with kInput if the cluster is not on it.
  virtual Status choose(const ClusterChoice& /*choice*/, Cluster& /*cluster*/) const { return {}; }
  // Returns whether the cluster is on this platform. Only then are the remaining functions called.
  [[nodiscard]] virtual bool has(const Cluster& cluster) const = 0;

  // Returns lines about what it has chosen for the user, which no file shows.
  [[nodiscard]] virtual std::vector<std::string> describe_choices(const Cluster& /*cluster*/,
                                                                  bool /*has_managed_stores*/) const {
    return {};
  }
  // Returns why a command can change more than a testbed, although the cluster is on this machine. Each is a sentence
  // without a period.
  [[nodiscard]] virtual std::vector<std::string> describe_exposure(const Cluster& /*cluster*/) const { return {}; }
  // Returns whether several testbeds of the cluster share nothing but the machine, and a lack of CPU would be noticed.
  [[nodiscard]] virtual bool can_run_side_by_side(const Cluster& /*cluster*/) const { return false; }
  // Returns null if it cannot imitate the failover of a store.
  [[nodiscard]] virtual const FailoverMeans* failover_means() const { return nullptr; }
  // Makes the same choices as in a recorded run, in order to repeat it.
  virtual Status choose_like(const RunRecord& /*original*/, Cluster& /*cluster*/) const { return {}; }
  // Adds the user's workloads as apps, with their services and warnings. A command does that once, so that all its runs
  // judge the same ones.
  virtual Status add_workloads(Cluster& /*cluster*/, const Site* /*site*/, AgentUse /*agents*/) const { return {}; }
  // Lets a sandbox that another command has started call the hosts that this one declares.
  virtual Status allow_declared_hosts(const Cluster& /*cluster*/) const { return {}; }
  // Returns the calls to the outside that the running sandbox has refused since it started.
  [[nodiscard]] virtual std::set<BlockedCall> blocked_calls(const Cluster& /*cluster*/) const { return {}; }
  // Returns lines for the terminal from the logs of what may keep a URL from being served.
  [[nodiscard]] virtual std::vector<std::string> last_lines(const Cluster& /*cluster*/,
                                                            const std::string& /*url*/) const {
    return {};
  }
  // Lists the nodes and their addresses again, as before each run.
  virtual Status update_nodes(Cluster& /*cluster*/) const { return {}; }
  // Sets the members of the systems that run in its workloads. It may wait for some that are starting.
  virtual Status add_members(Cluster& /*cluster*/, const Site* /*site*/, const std::stop_token& /*stop*/) const {
    return {};
  }
  // Returns the agents that it has started, or null. `addresses` are those of agent_addresses().
  [[nodiscard]] virtual std::unique_ptr<ManagedAgents> find_agents(const Cluster& /*cluster*/,
                                                                   const std::vector<std::string>& /*addresses*/,
                                                                   const ApiUse& /*api*/) const {
    return nullptr;
  }
  // Returns its API, or null. The arguments must outlive the result.
  [[nodiscard]] virtual std::unique_ptr<ClusterApi> open_api(const Cluster& /*cluster*/, const Site* /*site*/) const {
    return nullptr;
  }
  // Adds what it reports without agents, for `check`. What it cannot list is recorded in `facts`.
  virtual Status add_facts(const Cluster& /*cluster*/, const Site* /*site*/, const std::stop_token& /*stop*/,
                           Facts& /*facts*/) const {
    return {};
  }

  // Returns what would keep a run from starting, apart from the agents, each with its remedy.
  [[nodiscard]] virtual std::vector<std::string> diagnose(const Cluster& /*cluster*/, const Site* /*site*/) const {
    return {};
  }

  // Creates what a run needs, such as canaries. The arguments must outlive the result, which may be null.
  virtual Result<std::unique_ptr<Deployment>> deploy(const Cluster& /*cluster*/, const Site* /*site*/,
                                                     RunListener& /*listener*/, const std::stop_token& /*stop*/) const {
    return nullptr;
  }
  // Sets PodReading::placement: where the instances of all workloads run, and how long each may be lost.
  virtual Status read_placement(const RunContext& /*run*/, LiveReading& /*reading*/) const { return {}; }
  // The run must outlive the result, which may be null.
  virtual Result<std::unique_ptr<PlatformWatch>> watch(const RunContext& /*run*/) const { return nullptr; }
  // Adds what no agent can see to the sampled connections.
  virtual void complete_connections(const Cluster& /*cluster*/, RecordedConnections& /*records*/) const {}
};

using Platforms = std::vector<const Platform*>;
using PlatformWatches = std::vector<std::shared_ptr<const PlatformWatch>>;

}  // namespace zq
