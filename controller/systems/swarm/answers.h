// Parsers for the responses of the Docker Engine API (1.41). They read only the fields that the adapter needs, and
// return nullopt for a malformed body.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/ip.h"

namespace zq {

struct SwarmMember {
  std::string id, hostname;
  std::vector<IpAddress> addresses;
  std::optional<bool> healthy;  // unset if the manager reports "unknown"
  bool leader = false;
  bool manager = false;
  bool takes_tasks = true;  // not paused, not drained
  std::map<std::string, std::string> labels;
};
std::optional<std::vector<SwarmMember>> parse_swarm_nodes(const std::string& body);

struct SwarmTask {
  std::string service_id;
  std::string node_id;  // empty: not placed yet
  std::string state;
};
std::optional<std::vector<SwarmTask>> parse_swarm_tasks(const std::string& body);

struct SwarmService {
  std::string id, name;
  std::optional<double> restart_delay, stop_grace;  // seconds; unset means swarmkit's default
  bool is_global = false;                           // one task on each node, which never moves
};
std::optional<std::vector<SwarmService>> parse_swarm_services(const std::string& body);

// The response to GET /info. It has the cluster spec without the join tokens, which GET /swarm would reveal.
struct SwarmInfo {
  std::string version;
  // The cluster's timeouts. `spec` is unset while the node reports an error, because all its values are zero then,
  // although ControlAvailable stays true.
  struct Spec {
    std::optional<double> heartbeat, election_tick;  // in s and raft ticks; unset: default
  };
  std::optional<Spec> spec;
};
std::optional<SwarmInfo> parse_swarm_info(const std::string& body);

struct SwarmContainer {
  std::string service;  // service name
  std::string state;
};
std::optional<std::vector<SwarmContainer>> parse_swarm_containers(const std::string& body);

}  // namespace zq
