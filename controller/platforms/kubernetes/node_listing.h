// Discovers the nodes of a Kubernetes cluster and the addresses of its API. It only reads, and needs no agents.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "agent/os/names.h"
#include "controller/inspect/discover/draft.h"
#include "controller/platforms/kubernetes/api/client.h"

namespace zq::kubernetes {

// The API's responses. An error in an optional one becomes a note of the draft.
struct Listing {
  std::string name_space;  // of zonequake's Helm release
  nlohmann::json nodes;
  Result<nlohmann::json> agents;            // the pods of the chart's DaemonSet
  Result<nlohmann::json> api_servers = {};  // the EndpointSlice of the Service `kubernetes`
  std::vector<FoundName> api_hosts = {};    // where zonequake and the nodes reach the API
  bool expects_agents = true;               // whether the draft notes that there are none
};

// Lists the Nodes and the agents' pods. Fails like the client if the Nodes cannot be listed.
Result<Listing> list_nodes(const Client& client, const std::string& name_space);
// Lists only the agents' pods.
Result<nlohmann::json> list_agents(const Client& client, const std::string& name_space);
// Returns the message for a result of that function without pods.
[[nodiscard]] std::string describe_missing_agents(const Listing& listing);
// Fills in `api_servers` and `api_hosts`. Resolving host names takes at most 10 s.
void find_api(const Client& client, Listing& listing);

// Returns the nodes, the external addresses and one system. It omits the external addresses in `declared`. Fails with
// kUnavailable if no Node can run an agent. Does no I/O.
Result<Draft> draft_of(const Listing& listing, DraftHints hints, const std::vector<IpPrefix>& declared = {});

// Fails with kInput if the zone of a worker was not found. Its pods would seem to survive the loss of every zone.
Status require_zones(const Cluster& cluster);

// Returns the [[app]] table of a canary with two pods in each zone, and a hint about the user's own pods.
[[nodiscard]] std::string apps_text(const Draft& draft);

}  // namespace zq::kubernetes
