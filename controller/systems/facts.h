// The input of `zonequake check`: the inventory that the systems report (Adapter::add_facts) and the agents'
// measurements. Any fact may be missing. A check that needs a missing fact reports "unknown" instead of guessing.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/ip.h"
#include "agent/base/scope.h"
#include "controller/site/boot_unit.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/connections.h"

namespace zq {

// Scalar resources of an agent or task: cores, MiB, MiB, devices, number of ports, number of pods.
struct Resources {
  double cpus = 0, memory_mib = 0, disk_mib = 0, gpus = 0, ports = 0, pods = 0;
};

struct ResourcePart {
  const char* name;  // as in Mesos
  double Resources::* amount;
};
inline constexpr std::array<ResourcePart, 6> kResourceParts{{{"cpus", &Resources::cpus},
                                                             {"mem", &Resources::memory_mib},
                                                             {"disk", &Resources::disk_mib},
                                                             {"gpus", &Resources::gpus},
                                                             {"ports", &Resources::ports},
                                                             {"pods", &Resources::pods}}};

// The part of a Mesos agent that is reserved for one role, or for none.
struct RolePool {
  Resources unused = {};
  std::vector<PortRange> ports = {};  // includes those in use
};
inline constexpr const char* kUnreservedRole = "*";

// A member that runs apps, as reported by its master.
struct MemberFacts {
  std::string system;
  std::string id;              // assigned by the system
  std::optional<NodeId> node;  // unset if it is not in the cluster file
  std::string hostname;
  std::map<std::string, std::string> attributes;  // labels, in Swarm
  std::optional<std::string> zone, region;        // as configured on the member itself
  bool active = true;
  std::vector<IpAddress> advertised;  // addresses that it advertises
  std::optional<Resources> total;
  std::optional<Resources> unused;     // not allocated
  std::vector<IpPrefix> subnets = {};  // from which its instances get their addresses
  // Only Mesos reports these. The pools divide `unused` by role; a role without resources here has none.
  std::map<std::string, RolePool> pools = {};
  std::vector<PortRange> used_ports = {};
};

// A quorum member (a master, or a voting server of a coordinator such as etcd), as it reports itself.
struct VoterFacts {
  std::string system;
  NodeId node = 0;
  std::optional<std::string> zone = {}, region = {};  // as configured on the voter itself
  std::optional<unsigned> quorum = {};                // as configured
  std::vector<IpAddress> advertised = {};             // addresses that it advertises
  // The leader's heartbeat interval, and how long a follower waits for a heartbeat before it starts an election.
  std::optional<double> heartbeat_s = {}, election_timeout_s = {};
};

// A scheduler, or a framework that is registered with a master.
struct SchedulerFacts {
  std::string system;          // the system that reported it
  std::string name;            // "marathon"
  std::string where;           // host name or address as reported
  std::optional<NodeId> node;  // unset if it is not in the cluster file
  bool leads = true;           // false for a standby
  std::optional<bool> checkpoint, partition_aware, region_aware;
  std::optional<double> failover_timeout_s;
};

struct PlacementConstraint {
  std::string field;  // "@zone", "hostname", an attribute
  std::string op;     // operator: IS, IS_NOT, CLUSTER, LIKE, UNLIKE, UNIQUE, GROUP_BY or MAX_PER
  std::string value;  // may be empty
};

// A limit on how much an app's number of instances may differ between domains, which are the values of an attribute.
struct SpreadLimit {
  std::string field;
  unsigned max_skew = 1;
  unsigned min_domains = 1;  // with fewer domains, each may have only `max_skew` instances
  bool counts_lost = true;   // a lost member's domain still counts, with no instances
  // The MemberFacts::id of those that form the domains. Apps with the same rules share them.
  std::shared_ptr<const std::set<std::string>> members = {};
};

// How a scheduler that is offered resources, as Marathon is by Mesos, matches the offers with an app.
struct OfferRules {
  std::set<std::string> roles = {};            // the pools whose resources it accepts
  std::vector<std::uint16_t> host_ports = {};  // those with a fixed number
  bool avoids_gpus = false;                    // by default, it declines agents with GPUs
  bool fixed_groups = false;  // GROUP_BY gives each group a fixed share, instead of filling the smallest
  bool counts_lost = false;   // lost instances still count in constraints when they are replaced
};

// What may go wrong for an app in the loss of a zone, even if all of its replacements have a place.
struct AppRisk {
  std::string text;               // for the user, with the remedy
  unsigned min_replacements = 0;  // it exists only if one loss starts at least so many
  // If set, it exists only if the masters can take longer than this to mark a lost member unreachable.
  std::optional<double> unnoticed_s = {};
};

// An app's definition in its scheduler, and the members that run it.
struct AppFacts {
  std::string system;
  std::string id;
  unsigned instances = 0;
  Resources each;
  std::vector<PlacementConstraint> constraints;
  bool local_volumes = false;  // persistent volumes or bind mounts of the node's own files
  // Whether the scheduler waits for the local volumes of a lost instance. If false, the replacement starts elsewhere
  // without the data.
  bool bound_to_volumes = true;
  bool reschedules = true;                    // its scheduler replaces lost instances on other nodes
  std::optional<double> replaced_after = {};  // seconds from marking a member unreachable until then; empty = unknown
  bool home_region_only = false;              // its scheduler keeps it in the region of the masters
  bool io_intensive = false;                  // has the label ZONEQUAKE_IO_INTENSIVE=true
  std::string framework;                      // framework name, if the app is itself a scheduler
  std::vector<std::string> running_on;        // MemberFacts::id, one entry per instance
  std::vector<IpAddress> addresses;           // instance IPs, unless they use their node's IP
  std::uint16_t port = 0;                     // listening port at the instance IPs; 0 if unknown
  std::set<std::string> excluded = {};        // the MemberFacts::id of those that may not run it
  std::vector<SpreadLimit> spread = {};
  std::string stays_because = {};         // for the user: why `reschedules` is false; may be empty
  std::vector<std::string> unknown = {};  // what else may restrict its placement, for the user
  bool incomplete = false;                // some of its instances could not be read
  std::optional<OfferRules> offers = {};
  std::vector<AppRisk> risks = {};

  // The rest is the input of the table of workloads by zones.
  std::string table_name = {};             // empty if it has no row, and only competes for resources
  std::string spec_name = {};              // of its [[app]]; may be empty
  std::vector<std::string> ready_on = {};  // the part of `running_on` that is ready
  bool is_deploying = false;               // so `ready_on` may have instances that fail their readiness checks
  bool needs_majority = false;             // its instances, with those of its peers, likely form a quorum
  bool serves_own_node = false;            // no other node misses a lost instance
  // If it runs in only one zone, the ids of the apps that serve the same requests.
  std::vector<std::string> peers = {};
  // The load balancers that do not drop a lost instance, each with the part of `running_on` that it uses.
  std::map<std::string, std::vector<std::string>> kept_endpoints = {};
  // If an operator fails it over: the member with its primary, and those with the operator's ready pods.
  std::string primary_on = {}, operator_name = {};
  std::vector<std::string> operator_on = {};
  bool is_spread_by_chance = false;  // its replicas have no rule that keeps them in different zones
  bool has_members = false;          // its instances have identities, so more of them need not be redundant
  std::string accepted = {};         // the user's reason why it need not survive
};

// A service that the whole cluster depends on.
struct ServiceFacts {
  enum class Kind { kWebhook, kDns };
  Kind kind = Kind::kDns;
  std::string name;
  std::vector<std::string> running_on = {};  // MemberFacts::id, one entry per ready instance
  std::string unknown = {};                  // why its instances are unknown; empty if they are known

  bool operator==(const ServiceFacts&) const = default;
};

// A path between two nodes, measured by their agents.
struct PathFacts {
  NodeId from = 0, to = 0;
  std::string address;
  std::uint64_t sent = 0, received = 0;  // probe packets sent, and replies received
  std::optional<double> rtt_p50_ms, rtt_p99_ms;
  std::optional<double> throughput_mbps;
};

// A TCP connection attempt from a node to a system's port on another node, or to an app instance that has its own
// address.
struct PortFacts {
  NodeId from = 0;
  std::optional<NodeId> to;  // unset if the target is an instance of `app`
  std::string app;
  std::string address;
  std::uint16_t port = 0;
  bool connects = false;
  bool refused = false;  // connection refused, so the address is routable
  std::string error;
};

// The zone and region that a system reports for a node through one mechanism, such as labels.
struct TopologyLabels {
  std::string by;            // "label", "attribute", "fault domain"
  std::string zone, region;  // as the system names them; empty if not reported
};
struct TopologyClaim {
  std::string system;
  NodeId node = 0;
  TopologyLabels where;
};

struct Facts {
  std::vector<MemberFacts> members;
  std::vector<VoterFacts> voters;
  // The node of each voter, even if it is down, for the systems whose voters are all in the cluster file.
  std::map<std::string, std::vector<NodeId>> voter_nodes;
  std::vector<SchedulerFacts> schedulers;
  std::vector<AppFacts> apps;
  std::vector<ServiceFacts> services;
  std::vector<TopologyClaim> topology_labels;
  std::vector<PathFacts> paths;
  std::vector<PortFacts> ports;
  std::vector<BootUnit> units;
  RecordedConnections connections;
  // (system, name) -> seconds: ping timeouts, session timeouts, tick times.
  std::map<std::pair<std::string, std::string>, double> bounds;
  std::map<NodeId, std::vector<IpAddress>> held;  // addresses on the node's interfaces
  std::map<NodeId, double> clock_offset_s;        // wall clock, node minus controller
  std::map<std::string, double> snapshot_bytes;   // a coordinator's snapshot size, by system
  std::map<NodeId, std::string> unchecked;        // nodes that were not queried, and why
  // Messages about facts that could not be collected: "marathon: no leader reported its apps".
  std::vector<std::string> missing;
  std::vector<std::string> missing_rows;  // messages about workloads that belong in the table, but are not in `apps`
};

}  // namespace zq
