// The facts from which the judge decides what a run's faults have left out. The controller only collects them, so a
// better rule also reaches a recorded run.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "experiments/format/cluster/cluster.h"
#include "results/records/fix.h"

namespace zq {

// Declared addresses: a node, an external, or the subnets of a zone.
struct DeclaredPlace {
  std::string name;
  std::string zone = {};  // empty: it is in no single zone
  std::vector<IpPrefix> addresses = {};
  bool has_agent = false;   // otherwise only its peers enforce faults
  bool is_covered = false;  // a hook takes it away with its zone
  std::vector<std::string> roles = {};
  // These two are those of an External.
  std::optional<ExternalKind> kind = {};
  std::optional<NodeSet> backends = {};
};

// See PlannedFault and Impact.
struct FaultReach {
  bool packets = false, processes = false;
  bool is_restart = false;  // of an instance in another zone
  std::vector<NodeSet> sides = {}, targets = {};
  std::set<std::string> lost = {};
};

// An address to which the clients of a service connect, or a program that their requests may reach.
struct UsedAddress {
  IpAddress address;
  std::uint16_t port = 0;        // 0 = unknown
  std::string user = {};         // "service 'shop'" or "orders on a1"
  bool is_entry = false;         // the clients are the user
  bool from_controller = false;  // and that runs on no node
  bool has_answered = true;
  bool is_needed = true;                     // false if nothing shows that the requests depend on it
  std::optional<std::size_t> external = {};  // an index into the externals, if it has that one's DNS name by now
};

struct UsedExemption {
  Exemption exemption;
  std::vector<std::string> nodes = {};  // on which it spared packets a fault
};

// What the clients on nodes have sent during the faults to a service whose entries are all externals.
struct EntryTraffic {
  std::string service, address;
  double requests = 0, packets = 0;
};

// An entry of the gates' address map.
struct GatedPrefix {
  IpPrefix prefix;
  bool has_agent = false;
};

struct ServicePaths {
  std::vector<UsedAddress> used = {};  // without the virtual addresses of nodes
  std::set<IpAddress> name_servers = {};
  std::vector<UsedExemption> exemptions = {};
  std::vector<EntryTraffic> entries = {};
  std::vector<GatedPrefix> address_map = {};
  std::vector<std::string> programs_at_controller = {};  // the services whose commands run beside no agent
};

// See PodPlacement::Host. The pods are "NAMESPACE/NAME".
struct SchedulerHost {
  std::string name, zone;
  std::optional<NodeId> node = {};
  bool is_ready = true;
  std::vector<std::string> apps = {}, servers = {};  // its tested pods, and the others that may serve those
};

struct SchedulerHosts {
  std::vector<SchedulerHost> all = {};
  std::string unit = {};      // "pod" or "instance"
  bool is_complete = true;    // otherwise only the pods of the apps' namespaces are known
  bool must_replace = false;  // the run expects replacements for lost pods
};

// A volume, or a path of the host, that several containers mount.
struct SharedVolume {
  std::string name;
  std::set<std::string> nodes = {};
  std::set<std::string> with_socket = {};  // the nodes that have a Unix socket in it
  bool is_written = false;
};

struct ProjectContainers {
  std::set<std::string> running = {};       // the nodes that have a process
  std::vector<std::string> not_nodes = {};  // the services without a network of their own
  std::vector<SharedVolume> volumes = {};
  std::vector<UsedLibrary> libraries = {};  // only a diagnosis reads these
};

// results/store/stored_scope.cpp lists the members of all these structs.
struct ScopeFacts {
  std::vector<DeclaredPlace> nodes = {};  // by NodeId
  std::vector<DeclaredPlace> externals = {}, subnets = {};
  std::vector<FaultReach> faults = {};
  bool has_outside = false;  // a fault includes the undeclared addresses
  // Set if the experiment has `[verify] service_paths`. The targets of each fault then stand for their zones.
  std::optional<ServicePaths> paths = {};
  std::optional<SchedulerHosts> hosts = {};
  std::optional<ProjectContainers> containers = {};

  [[nodiscard]] std::set<std::string> zones_of(const NodeSet& side) const {
    std::set<std::string> zones;
    for (const NodeId node : side) zones.insert(nodes.at(node).zone);
    return zones;
  }
};

}  // namespace zq
