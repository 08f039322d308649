// Merges what agents and systems report about nodes into a draft of a cluster file. Does no I/O.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/inventory.h"
#include "agent/base/ip.h"
#include "controller/systems/adapter.h"

namespace zq {

// A system as the command line names it: "KIND=ENDPOINT", and any ",KEY=VALUE" of a [[system]].
struct SystemSource {
  std::string name;  // of the [[system]]
  std::string kind, endpoint;
  std::map<std::string, std::string> settings;

  bool operator==(const SystemSource&) const = default;
};
// Parses a system argument of `discover`. Fails with kInput if it is malformed or the kind is unknown.
Result<SystemSource> parse_source(const std::string& argument);

// A node whose agent answered.
struct AgentNode {
  std::string name;                  // the node name that the agent reports
  std::string agent;                 // the agent's listen address
  std::vector<IpAddress> addresses;  // most likely primary address first
  // The addresses most likely to be the node's primary one. All but one may be virtual IPs that move between nodes.
  std::vector<IpAddress> rivals = {};
};
// Builds an AgentNode from an agent's inventory. `uplinks` names the interfaces that connect to other nodes.
[[nodiscard]] AgentNode agent_node(const std::string& name, const std::string& agent, const Inventory& inventory,
                                   const std::set<std::string>& uplinks);

struct DraftNode {
  std::string name;
  std::string agent;                 // empty if unknown
  std::vector<IpAddress> addresses;  // empty if unknown
  std::set<std::string> roles;
  std::string zone, region;                // empty if unknown
  std::vector<IpAddress> candidates = {};  // possible addresses, if `addresses` is empty
  std::vector<IpPrefix> pod_prefixes = {};
};

struct DraftSystem {
  SystemSource source;
  std::set<std::size_t> nodes;  // indices into Draft::nodes
  std::set<std::string> roles;  // the roles that the system gives its nodes
};

struct Draft {
  std::vector<DraftNode> nodes;  // sorted by region, zone and name
  std::vector<DraftSystem> systems;
  std::vector<std::string> notes = {};  // warnings, such as conflicting --zone hints
  std::vector<External> externals = {};
  std::string nodes_from = {};  // the system that lists the nodes and externals at each run; may be empty
};

// Zones and the region that the user gave on the command line.
struct DraftHints {
  std::vector<std::pair<IpPrefix, std::string>> zones;  // address prefix and its zone
  std::string region;                                   // default region
  bool pod_cidrs = false;                               // pods get addresses from their Node's spec.podCIDRs
  // Returns whether a Kubernetes Node with this name stays a node although it is not Ready. May be empty.
  std::function<bool(const std::string&)> keeps = {};
};

struct ListedSystem {
  SystemSource source;
  std::vector<Member> members;  // Member::node, if set, is an index into the list of agents
};

// Merges the agents and the systems' members into one list of nodes. Two are the same node if they share an address, or
// share a name and one has no address. The first system that reports a node's zone or region wins.
[[nodiscard]] Draft make_draft(const std::vector<AgentNode>& agents, const std::vector<ListedSystem>& systems,
                               const DraftHints& hints);

// Replaces the host by "{ip}" or "{name}", if it is the first address or the name of a node.
[[nodiscard]] std::string general_endpoint(const std::string& endpoint, const std::vector<DraftNode>& nodes);

}  // namespace zq
