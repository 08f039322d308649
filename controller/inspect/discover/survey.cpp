#include "controller/inspect/discover/survey.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "agent/api/address_map_codec.h"
#include "agent/api/protocol.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "agent/os/unix_socket.h"
#include "agent/toml/names.h"
#include "controller/check/rules.h"
#include "controller/fleet/credentials.h"
#include "controller/fleet/session.h"
#include "controller/inspect/discover/cluster_text.h"
#include "controller/inspect/discover/crawl.h"
#include "controller/inspect/query_once.h"
#include "controller/inspect/roll_call.h"
#include "controller/systems/common/endpoint.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

constexpr Nanos kSurveyTimeout = std::chrono::seconds(5);
constexpr const char* kFileToBe = "the generated cluster file";
constexpr const char* kUnnamed = "the node";
// Placeholder for a machine whose address is unknown, from the documentation range of RFC 5737.
constexpr const char* kNoAddress = "192.0.2.1";

// Returns whether the endpoint is a Unix socket, which is local to each node.
bool is_on_node(const SystemSource& source) { return source.endpoint.starts_with("unix:"); }

// Builds a minimal cluster for querying a system: all nodes are in one zone and have every role.
Result<Cluster> cluster_for_query(const std::vector<AgentNode>& nodes, const SystemSource& system) {
  Draft draft;
  DraftSystem& requested = draft.systems.emplace_back();
  requested.source = system;
  for (const AgentNode& node : nodes) {
    requested.nodes.insert(draft.nodes.size());
    draft.nodes.push_back({.name = node.name,
                           .agent = node.agent,
                           .addresses = node.addresses,
                           .roles = {"master", "scheduler", "coordinator", "agent"},
                           .zone = "discovery",
                           .region = "discovery"});
  }
  return parse_cluster(cluster_text(draft, "discover", "itself"), kFileToBe);
}

// Queries each agent for its node's name and addresses. Before it answers, only its certificate gives the name.
Result<std::vector<AgentNode>> describe_agents(const std::vector<std::string>& agents,
                                               std::vector<std::string>& notes) {
  Cluster unknown;
  std::vector<std::string> addresses;
  for (const std::string& agent : agents) addresses.push_back(agent.starts_with('/') ? "unix:" + agent : agent);
  for (std::string& name : names_of_agents(addresses, kSurveyTimeout)) {
    unknown.nodes.emplace_back().name = name.empty() ? kUnnamed : std::move(name);
  }
  FleetSession fleet(unknown, addresses, "discover");
  std::vector<AgentNode> nodes;
  std::map<IpAddress, std::size_t> holders;
  std::set<std::string> names;
  for (const NodeDiagnosis& reported : fleet.describe(kSurveyTimeout)) {
    const zonequake::DescribeReply& reply = reported.reply;
    const bool is_another = reported.node != kUnnamed && reported.node != reply.node();
    if (reply.node().empty() || reply.protocol() != kProtocol || is_another) {
      notes.push_back(fmt::format("the agent at {} did not describe its node: {}", reported.address, reported.error));
      continue;
    }
    if (!is_name(reply.node(), NameRule::kHost)) {
      return fail(
          ErrorCode::kInput,
          "the agent at {} reports the node name {}, which is not valid in a cluster file; start it with --node {}",
          reported.address, reply.node(), plain_name(reply.node(), NameRule::kHost));
    }
    if (!names.insert(reply.node()).second) {
      return fail(ErrorCode::kInput, "two agents report the node name {}; start each with a unique --node",
                  reply.node());
    }
    std::set<std::string> uplinks;
    for (const zonequake::Uplink& uplink : reply.uplinks()) uplinks.insert(uplink.device());
    const Inventory inventory = read_inventory(reply.inventory()).value_or(Inventory());
    nodes.push_back(agent_node(reply.node(), reported.address, inventory, uplinks));
    for (const IpAddress& address : nodes.back().addresses) ++holders[address];
  }
  // Drop addresses that several nodes have, such as that of a container bridge, because they identify no node.
  for (AgentNode& node : nodes) {
    const auto is_shared = [&](const IpAddress& address) { return holders[address] > 1; };
    std::erase_if(node.addresses, is_shared);
    std::erase_if(node.rivals, is_shared);
    if (!node.addresses.empty()) continue;
    return fail(ErrorCode::kUnavailable, "{} has no address of its own that other nodes could reach", node.name);
  }
  return nodes;
}

// Queries a system at its endpoint, through the agent `through` or, if that is null, from this machine.
Result<RollCall> query_endpoint(const SystemSource& source, const std::optional<IpAddress>& address,
                                const AgentNode* through, const std::stop_token& stop) {
  const std::string host = host_of_address(source.endpoint);
  const bool known = address && !rules::is_unroutable(*address);
  const AgentNode there{.name = "there",
                        .agent = through == nullptr ? "unix:/unused" : through->agent,
                        .addresses = {known ? *address : *IpAddress::parse(kNoAddress)}};
  ZQ_TRY(const Cluster cluster, cluster_for_query({there}, source));
  Cluster agent_cluster = cluster;  // the node name must match the agent's certificate
  if (through != nullptr) agent_cluster.nodes[0].name = through->name;
  FleetSession fleet(agent_cluster, {through == nullptr ? "" : through->agent}, "discover");
  ZQ_TRY(RollCall roll, call_roll(cluster, {}, [&](const std::vector<NodeQuery>& queries) {
           return through == nullptr ? query_from_controller(queries) : query_once(fleet, agent_cluster, queries, stop);
         }));
  for (auto& [system, members] : roll.members) {
    for (Member& member : members) {
      member.node.reset();
      if (member.name == there.name) {
        member.name = is_on_node(source) ? "" : host;
        if (is_host_name(member.name)) member.addresses.clear();  // a system may know a better one than DNS
      }
      std::erase(member.addresses, *IpAddress::parse(kNoAddress));
    }
  }
  return roll;
}

// Queries a system through every agent, because any of their nodes may be a member.
Result<RollCall> query_through_agents(const std::vector<AgentNode>& nodes, const SystemSource& source,
                                      const std::stop_token& stop) {
  ZQ_TRY(const Cluster cluster, cluster_for_query(nodes, source));
  std::vector<std::string> addresses;
  for (const AgentNode& node : nodes) addresses.push_back(node.agent);
  FleetSession fleet(cluster, addresses, "discover");
  return call_roll(cluster, {},
                   [&](const std::vector<NodeQuery>& queries) { return query_once(fleet, cluster, queries, stop); });
}

// Implements CrawlWorld::look_up on the machine that sends the queries.
std::map<std::string, IpAddress> resolve_hosts(const std::vector<std::string>& names,
                                               const std::vector<AgentNode>& nodes) {
  std::map<std::string, IpAddress> addresses;
  const auto add = [&](const std::string& name, const IpAddress& address) {
    if (rules::is_unroutable(address)) return;
    IpAddress& known = addresses.emplace(name, address).first->second;
    if (address.is_v4() && !known.is_v4()) known = address;
  };
  if (nodes.empty()) {
    for (const FoundName& found : look_up_names(names, kLookUpTimeout)) {
      for (const IpAddress& address : found.addresses) add(found.name, address);
    }
    return addresses;
  }
  Cluster cluster;
  cluster.nodes.emplace_back().name = nodes.front().name;
  const auto replies = FleetSession(cluster, {nodes.front().agent}, "discover").look_up({names}, kLookUpTimeout);
  if (!replies.front()) return addresses;
  for (const zonequake::HostName& found : replies.front()->names()) {
    for (const std::string& text : found.addresses()) {
      if (const auto address = IpAddress::parse(text)) add(found.name(), *address);
    }
  }
  return addresses;
}

// Implements CrawlWorld::query.
Result<RollCall> query_system(const SystemSource& source, const std::optional<IpAddress>& address,
                              const std::vector<AgentNode>& nodes, const std::stop_token& stop) {
  if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  const bool has_placeholder = source.endpoint.find('{') != std::string::npos;
  if (!nodes.empty() && (has_placeholder || is_on_node(source))) {
    return query_through_agents(nodes, source, stop);
  }
  if (!has_placeholder) return query_endpoint(source, address, nodes.empty() ? nullptr : nodes.data(), stop);
  return fail(ErrorCode::kInput,
              "'{}={}' has a per-node placeholder in its endpoint, which requires --agents; pass --agents, or write "
              "the address of one server in the endpoint",
              source.kind, source.endpoint);
}

// Returns the endpoint's TCP port or the path of its Unix socket.
std::string socket_of_endpoint(std::string endpoint) {
  if (const auto path = unix_path(endpoint)) return std::filesystem::path(*path).lexically_normal();
  for (const char* const placeholder : {"{ip}", "{name}"}) replace_all(endpoint, placeholder, "localhost");
  return std::to_string(parse_url(endpoint).port);
}

// Sets the system's `unit` if the same service has its endpoint on all its nodes with an agent.
void add_unit(const std::vector<DraftNode>& nodes, DraftSystem& system) {
  const std::string socket = socket_of_endpoint(system.source.endpoint);
  if (socket.empty() || system.source.settings.contains("unit")) return;
  Cluster cluster;
  std::vector<std::string> addresses;
  for (const std::size_t node : system.nodes) {
    if (nodes[node].agent.empty()) continue;
    cluster.nodes.emplace_back().name = nodes[node].name;
    addresses.push_back(nodes[node].agent);
  }
  const auto services = FleetSession(cluster, addresses, "discover").find_services(socket, kSurveyTimeout);
  const std::set<std::string> units(services.begin(), services.end());
  if (units.size() == 1 && !units.contains("")) system.source.settings["unit"] = *units.begin();
}

}  // namespace

Result<Survey> survey(const std::vector<SystemSource>& systems, const std::vector<std::string>& agents,
                      const DraftHints& hints, const std::stop_token& stop) {
  Survey result;
  ZQ_TRY(const std::vector<AgentNode> nodes, describe_agents(agents, result.notes));
  const auto query = [&](const SystemSource& source, const std::optional<IpAddress>& address) {
    return query_system(source, address, nodes, stop);
  };
  const auto look_up = [&](const std::vector<std::string>& names) { return resolve_hosts(names, nodes); };
  const CrawlWorld world{.query = query, .look_up = look_up};
  ZQ_TRY(result.draft, crawl(systems, nodes, hints, world));
  for (DraftSystem& system : result.draft.systems) add_unit(result.draft.nodes, system);
  std::ranges::move(result.draft.notes, std::back_inserter(result.notes));
  if (!result.draft.nodes.empty()) return result;
  return fail(ErrorCode::kUnavailable, "no agent or system reported a node: {}", fmt::join(result.notes, "; "));
}

}  // namespace zq
