// Parsers for the responses of Marathon's REST API (1.4 to 1.11). They return nullopt for a malformed body. A malformed
// entry of a list is marked, and does not affect the other entries. Durations are in seconds.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/systems/facts.h"

namespace zq {

// Parses the response to GET /v2/leader. Returns "host:port".
std::optional<std::string> parse_marathon_leader(const std::string& body);
// Returns whether a 404 response to GET /v2/leader is Marathon's "There is no leader", and not another program's 404.
[[nodiscard]] bool says_there_is_no_leader(const std::string& body);

using MarathonRelease = std::array<unsigned, 3>;  // {1, 11, 26}

// The response to GET /v2/info. What this version does not report is unset or empty.
struct MarathonInfo {
  std::string version, framework;
  std::optional<MarathonRelease> release;
  std::string leader;        // "host:port"
  std::string mesos_leader;  // "http://host:5050/"
  std::string zookeeper;     // --zk: "zk://host:2181,host:2181/marathon"
  std::string mesos_role;    // --mesos_role
  std::optional<bool> checkpoint;
  std::optional<double> failover_timeout;
  std::optional<double> reconciliation;   // --reconciliation_interval
  std::optional<double> scale_apps;       // --scale_apps_interval
  std::optional<double> elected_prepare;  // --on_elected_prepare_timeout
  std::optional<double> revive;           // --min_revive_offers_interval
  std::optional<double> zk_session;       // --zk_session_timeout
};
std::optional<MarathonInfo> parse_marathon_info(const std::string& body);

// A task of an app, or an instance of a pod.
struct MarathonTask {
  std::string id, host, agent;
  std::string host_address;  // known only for a task on the network of its host
  // "running", "staging", "unreachable", ...; UnreachableInactive is "unreachable". A pod's instance is running if all
  // of its unfinished containers are. Empty if the entry is malformed.
  std::string state;
  std::vector<IpAddress> addresses;  // only if the task has its own addresses
  std::string region, zone;          // from its node's fault domain, or empty
  std::optional<bool> healthy;       // whether it passes all health checks; unset without checks or results
};

struct SystemNode;
// Returns the node that runs a task, or null if it is not known to be in the cluster file.
using HostOf = std::function<const SystemNode*(const MarathonTask&)>;

struct MarathonHealthCheck {
  bool run_by_leader = false;  // over the network, so that a partition makes it fail; Mesos runs the others locally
  double interval = 60, timeout = 20;
  unsigned max_failures = 3;  // consecutive failures until the task is killed; 0 for never
};

// An app or a pod.
struct MarathonApp {
  std::string path;  // "/group/web"
  bool pod = false;
  unsigned instances = 0;
  Resources each;                           // includes the executor of a pod; `ports` counts host ports
  std::string role;                         // empty before Marathon 1.9
  std::vector<std::string> accepted_roles;  // acceptedResourceRoles; empty for Marathon's default
  // The unreachableStrategy stored with the app. Its default depends on the Marathon version that created the app.
  // `unreachable` is unset if the strategy is "disabled".
  struct Unreachable {
    double inactive_after = 0, expunge_after = 0;
  };
  std::optional<Unreachable> unreachable;
  std::optional<double> kill_grace;
  std::vector<PlacementConstraint> constraints;
  bool local_volumes = false;     // keeps data on its node: persistent volumes or writable host paths
  bool resident = false;          // has persistent volumes, for which Marathon reserves the node
  bool external_volumes = false;  // has volumes that a driver attaches
  std::map<std::string, std::string> labels;
  bool has_env = false;
  std::vector<std::uint16_t> fixed_ports;  // those host ports for which no other number will do
  std::uint16_t port = 0;                  // TCP port at the tasks' own addresses; 0 if unknown
  std::vector<MarathonHealthCheck> health_checks;
  std::vector<MarathonTask> tasks;
  // Whether the number of instances or a task could not be read. Nothing may be concluded from counts of such an app.
  bool malformed = false;

  // Returns whether Marathon lists the task as running, and as healthy if the app has health checks.
  [[nodiscard]] bool ready(const MarathonTask& task) const {
    return task.state == "running" && task.healthy.value_or(health_checks.empty());
  }
  // Nothing tells a quorum from independent replicas with data of their own, and two gain nothing by voting.
  [[nodiscard]] bool may_be_quorum() const { return resident && instances > 2; }
};
// Parses the response to GET /v2/apps/{id}?embed=app.tasks.
std::optional<MarathonApp> parse_marathon_app(const std::string& body);
// Parses the response to GET /v2/apps?embed=apps.tasks. An entry without an id is malformed and has an empty path.
std::optional<std::vector<MarathonApp>> parse_marathon_apps(const std::string& body);
// Parses the response to GET /v2/pods/::status, likewise.
std::optional<std::vector<MarathonApp>> parse_marathon_pods(const std::string& body);

// Parses the response to GET /v2/deployments. Returns the paths of the apps and pods that are being deployed.
std::optional<std::set<std::string>> parse_marathon_deployments(const std::string& body);

// The instances of an app or pod that wait for an offer.
struct MarathonQueued {
  double count = 0;
  double delay = 0;  // what is left of the back-off after failed launches
  // How many agents' last offers were declined, by the first reason, such as "InsufficientCpus". Never 0.
  std::map<std::string, unsigned> declined;
};
using MarathonQueue = std::map<std::string, MarathonQueued>;  // by path
// Parses the response to GET /v2/queue. Any malformed entry gives nullopt, because absence from the queue is evidence.
std::optional<MarathonQueue> parse_marathon_queue(const std::string& body);

// An event from GET /v2/events, in the form that StreamQuery delivers.
struct MarathonEvent {
  // Both are empty, except in an instance_changed_event.
  std::string instance;   // as instance_of_task() returns it
  std::string condition;  // "UnreachableInactive"
};
std::optional<MarathonEvent> parse_marathon_event(const std::string& body);

}  // namespace zq
