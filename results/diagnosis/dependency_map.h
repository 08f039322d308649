// Sums the links between programs up by zone, for the page of a run and for `zonequake check`. It has no side effects.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "results/diagnosis/diagnosis.h"
#include "results/records/recorded_plan.h"

namespace zq {

// A box of the map.
struct MapComponent {
  enum class Kind {
    kService,  // zonequake's clients of a [[service]]
    kProgram,  // the owners with the same name and ports; pods go by their workloads, if known
    kUnknown,  // all clients without an owner, or all such servers on one port
    kOutside,  // the servers on one port that belong to no node
  };

  Kind kind = Kind::kProgram;
  std::string name = {};
  std::set<std::uint16_t> ports = {};                       // those that a client was seen to use
  std::map<std::string, std::set<std::string>> nodes = {};  // by zone
  std::set<std::string> addresses = {};                     // of kOutside
};

// The connections of one component to one port of another.
struct MapDependency {
  // The zones of a client and of its server. A zone is empty outside the cluster, and for the clients of a service.
  using Route = std::pair<std::string, std::string>;

  std::size_t client = 0, server = 0;  // indexes of components
  SocketKind kind = SocketKind::kTcp;
  std::uint16_t port = 0;                   // 0 for kUnix, and behind the translated address of a service
  std::map<Route, bool> routes = {};        // true if a fault came between a client and its server
  std::uint64_t dropped = 0;                // packets of the clients
  std::optional<std::size_t> suspect = {};  // its best rank in a diagnosis, from 1
  std::optional<unsigned> hops = {};        // from the clients of a service, if observed connections lead here
  std::string only_zone = {};               // the zone of all its servers, if that is one and a client is elsewhere
};

struct MapSources {
  const RecordedConnections& connections;
  std::map<std::string, std::string> zones;  // of each node of the cluster
  std::vector<RecordedFault> faults = {};    // those that were injected
  std::vector<Diagnosis> diagnoses = {};
  RecordedInstances instances = {};
  std::set<std::uint16_t> system_ports = {};  // of all [[system]]s
};

struct DependencyMap {
  [[nodiscard]] static DependencyMap of(const MapSources& sources);
  [[nodiscard]] static DependencyMap of_run(const RecordedRun& recorded, std::vector<Diagnosis> diagnoses);

  std::set<std::string> zones;
  std::vector<MapComponent> components;
  // Suspects come first, then those nearest to a service, then those with an `only_zone`.
  std::vector<MapDependency> dependencies;
  std::size_t nodes = 0, sampled_nodes = 0;
  std::set<std::string> missing;  // why samples are incomplete
};

}  // namespace zq
