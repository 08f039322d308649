#include "controller/run/causes/connections.h"

#include <netinet/in.h>

#include <algorithm>
#include <map>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/base/prefix_map.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/run/services/service_clients.h"

namespace zq {
namespace {

using zonequake::ConnectionsRequest;

constexpr Nanos kConnectionsTimeout = std::chrono::seconds(5);
constexpr std::size_t kRowsOfAllNodes = 10'000;  // in one round of samples
constexpr int kMostServiceHops = 5;
// It answers inside each container, on a random port. That is no dependency that a zone could take away.
constexpr const char* kDockerResolver = "127.0.0.11";

// Finds the node that has an address, on itself or in a container.
class AddressHolders {
 public:
  // An address that has moved stays with the node that had it `before`, where its dead connections lead.
  AddressHolders(const Cluster& cluster, const std::vector<AgentHealth>& health, const Inventories& before) {
    Inventories latest;
    for (const AgentHealth& agent : health) latest.push_back(agent.inventory);
    add_reported(cluster, latest);
    add_reported(cluster, before);
    for (const Node& node : cluster.nodes) {
      for (const IpPrefix& prefix : node.addresses) names_.set(prefix, node.name);
    }
  }

  // Returns "" for an address outside the cluster, and for one that several nodes have.
  [[nodiscard]] std::string node_of(const std::string& text) const {
    const auto address = IpAddress::parse(text);
    const std::string* const name = address ? names_.find(*address) : nullptr;
    return name != nullptr ? *name : "";
  }

 private:
  void add_reported(const Cluster& cluster, const Inventories& inventories) {
    const Inventories nodes = attribute_containers(cluster, inventories).nodes;
    std::map<IpAddress, std::size_t> first;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      if (!nodes[i]) continue;
      for (const LocalAddress& local : nodes[i]->addresses) {
        const bool is_shared = first.try_emplace(local.address, i).first->second != i;
        names_.set(IpPrefix::host(local.address), is_shared ? "" : cluster.nodes[i].name);
      }
    }
  }

  PrefixMap<std::string> names_;
};

SocketKind socket_kind_of(std::uint32_t protocol) {
  if (protocol == IPPROTO_TCP) return SocketKind::kTcp;
  return protocol == IPPROTO_UDP ? SocketKind::kUdp : SocketKind::kUnix;
}

// Any process can choose its name and the path of its socket.
std::string plain_socket_name(std::string text) {
  std::ranges::replace_if(text, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
  return to_plain_text(text);
}

ConnectionGroup group_record(const ConnectionSample& sample, const zonequake::NodeConnections::Group& group,
                             const AddressHolders& holders) {
  return {.node = sample.node,
          .at_mono_ns = sample.at_mono_ns,
          .owner = plain_socket_name(group.owner()),
          .program = plain_socket_name(group.program()),
          .kind = socket_kind_of(group.protocol()),
          .inbound = group.inbound(),
          .address = plain_socket_name(group.address()),
          .port = static_cast<std::uint16_t>(group.port()),
          .peer_node = group.is_local() ? sample.node : holders.node_of(group.address()),
          .dialed_address = plain_socket_name(group.dialed_address()),
          .dialed_port = static_cast<std::uint16_t>(group.dialed_port()),
          .established = group.established(),
          .connecting = group.connecting(),
          .closed = group.closed(),
          .stalled = group.stalled(),
          .awaiting = group.awaiting(),
          .opened = group.opened(),
          .sent = group.sent(),
          .received = group.received(),
          .dropped = group.dropped(),
          .attempts = group.attempts()};
}

ListenerRecord listener_record(const ConnectionSample& sample, const zonequake::NodeConnections::Listener& listener) {
  ListenerRecord record{.node = sample.node,
                        .at_mono_ns = sample.at_mono_ns,
                        .owner = plain_socket_name(listener.owner()),
                        .program = plain_socket_name(listener.program()),
                        .kind = socket_kind_of(listener.protocol()),
                        .port = static_cast<std::uint16_t>(listener.port()),
                        .queued = listener.queued(),
                        .backlog = listener.backlog(),
                        .established = listener.established(),
                        .unread = listener.unread()};
  for (const std::string& address : listener.addresses()) record.addresses.push_back(plain_socket_name(address));
  return record;
}

// Returns the ports to which a service's clients connect; none if they run a command.
std::set<std::uint16_t> entry_ports(const Cluster& cluster, const ServiceSpec& service) {
  const zonequake::Query query = ServiceClients(cluster, service, nullptr).queries().front().query;
  std::set<std::uint16_t> ports{query.has_http() ? parse_http_url(query.http().url()).port
                                                 : static_cast<std::uint16_t>(query.tcp().port())};
  for (const StepSpec& step : service.steps) ports.insert(parse_http_url(step.http).port);
  ports.erase(0);
  return ports;
}

// Calls the agents, and converts their replies to records.
class ConnectionCollector {
 public:
  ConnectionCollector(const Cluster& cluster, const Platforms& platforms, Fleet& fleet, const Inventories& before = {})
      : cluster_(cluster),
        platforms_(platforms),
        fleet_(fleet),
        health_(fleet.streams().health()),
        holders_(cluster, health_, before) {}

  [[nodiscard]] RecordedConnections call(ConnectionsRequest::Step step, const NodeSet& nodes,
                                         const std::stop_token& stop, Nanos length = {}) const {
    const std::size_t sampled = std::clamp<std::size_t>(cluster_.nodes.size(), 1, kMostSampledNodes);
    ConnectionsRequest request;
    *request.mutable_run() = fleet_.run();
    request.set_step(step);
    request.set_most_rows(static_cast<std::uint32_t>(kRowsOfAllNodes / sampled));
    request.set_watch_ms(static_cast<std::uint32_t>(length / std::chrono::milliseconds(1)));
    const auto replies = fleet_.meters().read_connections(nodes, request, length + kConnectionsTimeout, stop);
    RecordedConnections records;
    for (const NodeId node : nodes) {
      if (!replies[node]) continue;
      for (const zonequake::NodeConnections& sample : replies[node]->samples()) add_sample(node, sample, records);
    }
    for (const Platform* const platform : platforms_) platform->complete_connections(cluster_, records);
    return records;
  }

  [[nodiscard]] std::vector<ServiceEntry> entries(const SignalHub& hub) const {
    const std::vector<SignalHub::Target> targets = hub.targets();
    std::vector<ServiceEntry> all;
    for (const ServiceSpec& service : cluster_.services) {
      const std::set<std::uint16_t> ports = entry_ports(cluster_, service);
      for (const SignalHub::Target& target : targets) {
        const auto address = IpAddress::parse(target.host);
        if (target.service != service.name || !address) continue;
        const bool is_local = address->means_this_machine() && target.node != kController;
        const std::string node = is_local ? cluster_.nodes[target.node].name : holders_.node_of(target.host);
        for (const std::uint16_t port : ports)
          add_once(all, ServiceEntry{service.name, address->to_string(), port, node});
      }
    }
    return all;
  }

 private:
  void add_sample(NodeId node, const zonequake::NodeConnections& reported, RecordedConnections& records) const {
    const Nanos offset = health_[node].clock.value_or(ClockEstimate{}).offset;
    ConnectionSample sample{.node = cluster_.nodes[node].name,
                            .at_mono_ns = reported.at_mono_ns() - offset.count(),
                            .interval_ns = reported.interval_ns(),
                            .omitted = reported.omitted()};
    for (const std::string& text : reported.missing()) sample.missing.push_back(to_plain_text(text));
    for (const auto& group : reported.groups()) {
      if (group.address() != kDockerResolver) records.groups.push_back(group_record(sample, group, holders_));
    }
    for (const auto& listener : reported.listeners()) records.listeners.push_back(listener_record(sample, listener));
    records.samples.push_back(std::move(sample));
  }

  const Cluster& cluster_;
  const Platforms platforms_;
  Fleet& fleet_;
  const std::vector<AgentHealth> health_;
  const AddressHolders holders_;
};

void append_samples(const RecordedConnections& more, RecordedConnections& all) {
  all.samples.insert(all.samples.end(), more.samples.begin(), more.samples.end());
  all.groups.insert(all.groups.end(), more.groups.begin(), more.groups.end());
  all.listeners.insert(all.listeners.end(), more.listeners.begin(), more.listeners.end());
}

// Begins with the services' entries and clients, and follows their connections.
SampledConnections begin_along_requests(const RunContext& run, const ConnectionCollector& collector) {
  std::set<std::string> reached;
  for (const ServiceEntry& entry : collector.entries(run.hub)) reached.insert(entry.node);
  for (const SignalHub::Target& target : run.hub.targets()) {
    if (!target.service.empty() && target.node != kController) reached.insert(run.cluster.nodes[target.node].name);
  }
  SampledConnections begun;
  for (int hop = 0; hop < kMostServiceHops; ++hop) {
    NodeSet next;
    for (NodeId node = 0; node < run.cluster.nodes.size() && begun.nodes.size() < kMostSampledNodes; ++node) {
      if (reached.contains(run.cluster.nodes[node].name) && begun.nodes.insert(node).second) next.insert(node);
    }
    if (next.empty()) break;
    const RecordedConnections first = collector.call(ConnectionsRequest::BEGIN, next, run.stop);
    for (const ConnectionGroup& group : first.groups) {
      if (!group.inbound) reached.insert(group.peer_node);
    }
    append_samples(first, begun.all);
  }
  return begun;
}

}  // namespace

NodeSet fill_sampled_nodes(const Cluster& cluster, NodeSet chosen) {
  std::map<std::string, std::size_t> in_zone;
  std::multimap<std::size_t, NodeId> by_turn;
  for (NodeId node = 0; node < cluster.nodes.size(); ++node) {
    if (cluster.nodes[node].has_agent()) by_turn.emplace(in_zone[cluster.nodes[node].zone]++, node);
  }
  for (const auto& [turn, node] : by_turn) {
    if (chosen.size() < kMostSampledNodes) chosen.insert(node);
  }
  return chosen;
}

SampledConnections begin_sampling_connections(const RunContext& run) {
  if (run.cluster.services.empty() && run.cluster.signals.empty() && !run.cluster.has_own_apps() &&
      !run.options.samples_connections)
    return {};
  const ConnectionCollector collector(run.cluster, run.platforms, run.fleet);
  SampledConnections begun;
  if (run.cluster.nodes.size() > kMostSampledNodes) begun = begin_along_requests(run, collector);
  NodeSet others = fill_sampled_nodes(run.cluster, begun.nodes);
  for (const NodeId node : begun.nodes) others.erase(node);
  append_samples(collector.call(ConnectionsRequest::BEGIN, others, run.stop), begun.all);
  begun.nodes.merge(others);
  run.recorder.add_connections(begun.all);
  begun.all.entries = collector.entries(run.hub);
  return begun;
}

void end_sampling_connections(const RunContext& run, const Inventories& before, SampledConnections& sampled) {
  if (sampled.nodes.empty() || std::exchange(sampled.has_ended, true)) return;
  const ConnectionCollector collector(run.cluster, run.platforms, run.fleet, before);
  RecordedConnections later = collector.call(ConnectionsRequest::END, sampled.nodes, run.stop);
  sampled.all.entries = later.entries = collector.entries(run.hub);
  append_samples(later, sampled.all);
  run.recorder.add_connections(std::move(later));
}

void sample_connections_again(const RunContext& run, const Inventories& before, Nanos length,
                              SampledConnections& sampled) {
  const ConnectionCollector collector(run.cluster, run.platforms, run.fleet, before);
  RecordedConnections later = collector.call(ConnectionsRequest::WATCH, sampled.nodes, run.stop, length);
  append_samples(later, sampled.all);
  run.recorder.add_connections(std::move(later));
}

RecordedConnections watch_connections(const Cluster& cluster, const Platforms& platforms, Fleet& fleet, Nanos length,
                                      const std::stop_token& stop) {
  const ConnectionCollector collector(cluster, platforms, fleet);
  return collector.call(ConnectionsRequest::WATCH, fill_sampled_nodes(cluster, {}), stop, length);
}

std::vector<ServiceEntry> service_entries(const Cluster& cluster, Fleet& fleet, const SignalHub& hub) {
  return ConnectionCollector(cluster, {}, fleet).entries(hub);
}

}  // namespace zq
