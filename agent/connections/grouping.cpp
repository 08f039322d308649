#include "agent/connections/grouping.h"

#include <netinet/in.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "agent/base/list.h"
#include "agent/base/scope.h"
#include "agent/base/text.h"

namespace zq {
namespace {

using WireGroup = zonequake::NodeConnections::Group;
using WireListener = zonequake::NodeConnections::Listener;
using SocketState = KernelSocket::State;

constexpr int kMostListenerAddresses = 16;

template <class Key, class Value>
Value mapped_or(const std::map<Key, Value>& map, const Key& key, const std::type_identity_t<Value>& otherwise) {
  const auto found = map.find(key);
  return found == map.end() ? otherwise : found->second;
}

// Every container has its own loopback, which gets the container's address to be unique on the node.
Flow flow_on_node(Flow flow, const NamespaceSockets& netns) {
  if (!netns.is_container || netns.addresses.empty()) return flow;
  for (IpAddress* address : {&flow.first.address, &flow.second.address}) {
    if (address->means_this_machine()) *address = netns.addresses.front();
  }
  return flow;
}

// IpAddress() stands for all addresses of the host.
std::vector<IpAddress> listening_addresses(const Flow& flow, const NamespaceSockets& netns) {
  if (netns.is_container && flow.first.address == IpAddress()) return netns.addresses;
  return {flow_on_node(flow, netns).first.address};
}

void count_socket(const OwnedSocket& owned, WireGroup& group) {
  const KernelSocket& socket = owned.socket;
  if (socket.state == SocketState::kEstablished) group.set_established(group.established() + 1);
  if (socket.state == SocketState::kConnecting) group.set_connecting(group.connecting() + 1);
  if (socket.state == SocketState::kClosed) group.set_closed(group.closed() + 1);
  if (socket.is_stalled) group.set_stalled(group.stalled() + 1);
  if (socket.is_awaiting && !socket.is_stalled) group.set_awaiting(group.awaiting() + 1);
  if (owned.is_new) group.set_opened(group.opened() + 1);
  group.set_sent(group.sent() + socket.sent);
  group.set_received(group.received() + socket.received);
}

auto importance_of(const WireGroup& group) {
  const bool has_trouble = group.dropped() > 0 || group.stalled() > 0 || group.connecting() > 0;
  // Each client of a server has an inbound group, and all those of a lost zone have trouble.
  return std::tuple(has_trouble && !group.inbound(), !group.inbound(), has_trouble,
                    group.sent() + group.opened() + group.attempts(), group.established());
}
auto importance_of(const WireListener& listener) {
  return std::tuple(listener.queued(), listener.established(), listener.protocol() == IPPROTO_TCP);
}

// Copies the most important rows, and returns the number of the others.
template <class Key, class Row>
std::size_t keep_important(const std::map<Key, Row>& rows, std::size_t most,
                           google::protobuf::RepeatedPtrField<Row>& kept) {
  std::vector<const Row*> ranked;
  for (const auto& [key, row] : rows) ranked.push_back(&row);
  std::ranges::sort(ranked, std::greater{}, [](const Row* row) { return importance_of(*row); });
  ranked.resize(std::min(most, ranked.size()));
  for (const Row* row : ranked) *kept.Add() = *row;
  return rows.size() - ranked.size();
}

// All flows have the local end first, and the addresses that its socket shows.
class ConnectionGrouping {
 public:
  explicit ConnectionGrouping(const NodeTraffic& traffic) : ephemeral_(traffic.ephemeral) {
    for (const NodeTraffic::Translated& translated : traffic.translated) index_translation(translated.connection);
    for (const NamespaceSockets& netns : traffic.namespaces) index_namespace(netns);
    for (const NodeTraffic::Outgoing& outgoing : traffic.outgoing) senders_[before_nat(outgoing)] = outgoing.owner;
    for (const NamespaceSockets& netns : traffic.namespaces) {
      for (const OwnedSocket& owned : netns.sockets) add_connection(owned, netns);
    }
    for (const NodeTraffic::Translated& translated : traffic.translated) add_forwarded(translated);
    for (const NodeTraffic::Outgoing& outgoing : traffic.outgoing) add_outgoing(outgoing);
    remove_own_groups();
    add_unix_listeners_of_callers();
  }

  [[nodiscard]] zonequake::NodeConnections sample(std::size_t most_rows) const {
    zonequake::NodeConnections result;
    const std::size_t omitted = keep_important(groups_, most_rows, *result.mutable_groups()) +
                                keep_important(listeners_, most_rows, *result.mutable_listeners());
    result.set_omitted(static_cast<std::uint32_t>(omitted));
    return result;
  }

 private:
  struct GroupKey {
    std::string owner;
    bool is_agent = false, inbound = false;
    std::uint8_t protocol = 0;
    Flow::End peer = {}, dialed = {};
    std::string path = {};
    auto operator<=>(const GroupKey&) const = default;
  };

  [[nodiscard]] bool is_ephemeral(const Flow::End& end) const {
    return end.port >= ephemeral_.first && end.port <= ephemeral_.last;
  }

  void index_translation(const TranslatedConnection& connection) {
    const Flow of_client = connection.flow_of(connection.client);
    const Flow of_server = connection.flow_of(connection.server);
    for (const auto& [own, other] : {std::pair(of_client, of_server), std::pair(of_server, of_client)}) {
      true_peers_[own] = other.first;
      before_nat_[Flow{other.second, other.first, other.protocol}] = own;
    }
  }

  void index_namespace(const NamespaceSockets& netns) {
    for (const IpAddress& address : netns.addresses) namespaces_[address] = &netns;
    for (const OwnedSocket& owned : netns.sockets) {
      const KernelSocket& socket = owned.socket;
      if (socket.state != SocketState::kListening) continue;
      if (socket.flow.protocol == kUnixProtocol) {
        unix_listeners_[socket.path] = &owned;
        continue;
      }
      const bool is_reported = is_server(owned) && !owned.owner.is_agent;
      if (is_reported) add_queue(owned);
      for (const IpAddress& address : listening_addresses(socket.flow, netns)) {
        bound_[Flow{{address, socket.flow.first.port}, {}, socket.flow.protocol}] = &owned;
        if (is_reported && address != IpAddress()) add_address(listener_row(owned), address.to_string());
      }
    }
  }

  // Resolvers send each query from a new socket, whose random port need not be ephemeral.
  [[nodiscard]] bool is_server(const OwnedSocket& bound) const {
    return bound.socket.flow.protocol != IPPROTO_UDP || (!bound.is_new && !is_ephemeral(bound.socket.flow.first));
  }

  WireListener& listener_row(const OwnedSocket& listener) {
    const Flow& flow = listener.socket.flow;
    const bool is_wildcard = flow.first.address == IpAddress();
    WireListener& row =
        listeners_[{listener.owner.name, flow.protocol, flow.first.port, is_wildcard, listener.socket.path}];
    row.set_owner(listener.owner.name);
    row.set_program(listener.owner.program);
    row.set_protocol(flow.protocol);
    row.set_port(flow.first.port);
    return row;
  }

  void add_queue(const OwnedSocket& listener) {
    WireListener& row = listener_row(listener);
    row.set_queued(row.queued() + listener.socket.queued);
    row.set_backlog(row.backlog() + listener.socket.backlog);
  }

  static void add_address(WireListener& row, const std::string& address) {
    if (row.addresses_size() < kMostListenerAddresses && !contains(row.addresses(), address))
      row.add_addresses(address);
  }

  // Returns the listener or the unconnected UDP socket that has the flow's local port, or null.
  [[nodiscard]] const OwnedSocket* find_bound(const Flow& flow) const {
    if (const OwnedSocket* exact = mapped_or(bound_, Flow{flow.first, {}, flow.protocol}, nullptr)) return exact;
    const NamespaceSockets* const netns = mapped_or(namespaces_, flow.first.address, nullptr);
    if (netns != nullptr && netns->is_container) return nullptr;
    return mapped_or(bound_, Flow{{IpAddress(), flow.first.port}, {}, flow.protocol}, nullptr);
  }

  // Without a listener, which may have ended or be on another node, the ports decide.
  [[nodiscard]] bool is_inbound(const Flow& flow) const {
    const OwnedSocket* const bound = find_bound(flow);
    if (bound == nullptr) return !is_ephemeral(flow.first) && is_ephemeral(flow.second);
    // A UDP server may send requests of its own from its port.
    return flow.protocol == IPPROTO_TCP || (is_server(*bound) && flow.first.port < flow.second.port);
  }

  [[nodiscard]] Flow before_nat(const NodeTraffic::Outgoing& outgoing) const {
    return mapped_or(before_nat_, outgoing.seen.flow, outgoing.seen.flow);
  }

  [[nodiscard]] ConnectionOwner owner_without_socket(const Flow& flow) const {
    const NamespaceSockets* const netns = mapped_or(namespaces_, flow.first.address, nullptr);
    if (netns == nullptr && !flow.first.address.means_this_machine()) return {};  // forwarded
    if (const OwnedSocket* bound = find_bound(flow)) return bound->owner;
    return netns != nullptr && netns->is_container ? netns->owner : mapped_or(senders_, flow, {});
  }

  WireGroup& group_row(const GroupKey& key, const std::string& program) {
    const auto [entry, is_new] = groups_.try_emplace(key);
    WireGroup& row = entry->second;
    if (row.program().empty()) row.set_program(program);
    if (!is_new) return row;
    row.set_owner(key.owner);
    row.set_protocol(key.protocol);
    row.set_inbound(key.inbound);
    row.set_address(key.path.empty() ? key.peer.address.to_string() : to_plain_text(key.path));
    row.set_port(key.peer.port);
    row.set_is_local(key.peer.address.means_this_machine() || namespaces_.contains(key.peer.address));
    if (key.dialed.port != 0) row.set_dialed_address(key.dialed.address.to_string());
    row.set_dialed_port(key.dialed.port);
    return row;
  }

  WireGroup& group_of_flow(const Flow& flow, bool inbound, const ConnectionOwner& known) {
    const ConnectionOwner owner = known.name.empty() ? owner_without_socket(flow) : known;
    GroupKey key{owner.name, owner.is_agent, inbound, flow.protocol, mapped_or(true_peers_, flow, flow.second)};
    if (inbound) key.peer.port = flow.first.port;
    if (!inbound && key.peer != flow.second) key.dialed = flow.second;
    // The translation shows where a service's clients enter the cluster, so it stays as an anonymous flow.
    if (key.is_agent && key.dialed.port != 0) {
      return group_row({.owner = "", .protocol = key.protocol, .peer = key.peer, .dialed = key.dialed}, "");
    }
    return group_row(key, owner.program);
  }

  void add_connection(const OwnedSocket& owned, const NamespaceSockets& netns) {
    const KernelSocket& socket = owned.socket;
    if (socket.state == SocketState::kListening) return;
    if (socket.flow.protocol == kUnixProtocol) return add_unix_client(owned);
    const Flow flow = flow_on_node(socket.flow, netns);
    const OwnedSocket* const listener = find_bound(flow);
    // A container may have other ephemeral ports than the node, so they decide only about a closed socket.
    const bool inbound = (listener != nullptr || socket.state == SocketState::kClosed) && is_inbound(flow);
    WireGroup& group = group_of_flow(flow, inbound, owned.owner);
    groups_of_sockets_[flow] = &group;
    count_socket(owned, group);
    if (!inbound || socket.state != SocketState::kEstablished || listener->owner.is_agent) return;
    WireListener& row = listener_row(*listener);
    row.set_established(row.established() + 1);
    if (socket.queued > 0) row.set_unread(row.unread() + 1);
  }

  void add_unix_client(const OwnedSocket& client) {
    const std::string& path = client.socket.path;
    const OwnedSocket* const listener = mapped_or(unix_listeners_, path, nullptr);
    if (listener == nullptr || listener->owner.name == client.owner.name) return;
    if (listener->owner.is_agent || client.owner.is_agent) return;
    // Every unit is connected to the journal, and many to the system bus.
    if (path.starts_with("/run/systemd/journal") || path.starts_with("/run/dbus/")) return;
    count_socket(client, group_row({.owner = client.owner.name, .path = path}, client.owner.program));
    WireListener& row = unix_listener_row(*listener);
    row.set_established(row.established() + 1);
  }

  WireListener& unix_listener_row(const OwnedSocket& listener) {
    WireListener& row = listener_row(listener);
    if (row.addresses().empty()) add_queue(listener);
    add_address(row, to_plain_text(listener.socket.path));
    return row;
  }

  // Brief connections to a Unix socket leave no trace, so a program that calls other hosts may do so for unseen
  // clients.
  void add_unix_listeners_of_callers() {
    std::set<std::string> callers;
    for (const auto& [key, group] : groups_) {
      if (!key.inbound && !key.owner.empty() && key.protocol == IPPROTO_TCP && !group.is_local())
        callers.insert(key.owner);
    }
    for (const auto& [path, listener] : unix_listeners_) {
      if (callers.contains(listener->owner.name)) unix_listener_row(*listener);
    }
  }

  // Adds a translated flow whose client is on another node, or has closed its socket.
  void add_forwarded(const NodeTraffic::Translated& translated) {
    const Flow flow = translated.connection.flow_of(translated.connection.client);
    if (!is_tcp_or_udp(flow) || groups_of_sockets_.contains(flow)) return;
    add_closed(flow, translated.is_new);
  }

  void add_closed(const Flow& flow, bool is_new) {
    groups_of_sockets_[flow] = &group_of_flow(flow, /*inbound=*/false, {});
    count_socket({.socket = {}, .is_new = is_new}, *groups_of_sockets_[flow]);
  }

  void add_outgoing(const NodeTraffic::Outgoing& outgoing) {
    const OutgoingFlow& seen = outgoing.seen;
    const Flow flow = before_nat(outgoing);
    // A connection that its server closes first leaves no socket on the client's side.
    if (seen.connected && !groups_of_sockets_.contains(flow)) add_closed(flow, /*is_new=*/true);
    if (seen.dropped == 0 || !is_tcp_or_udp(flow)) return;
    WireGroup* group = mapped_or(groups_of_sockets_, flow, nullptr);
    if (group == nullptr) group = &group_of_flow(flow, !seen.opens && is_inbound(flow), {});
    group->set_dropped(group->dropped() + seen.dropped);
    if (seen.opens || flow.protocol == IPPROTO_UDP) group->set_attempts(group->attempts() + seen.dropped);
  }

  static bool is_tcp_or_udp(const Flow& flow) { return flow.protocol == IPPROTO_TCP || flow.protocol == IPPROTO_UDP; }

  // Sockets without an owner stay, even if they may be the agent's: an application's short connections look the same.
  void remove_own_groups() {
    groups_of_sockets_.clear();
    std::erase_if(groups_, [](const auto& entry) { return entry.first.is_agent; });
  }

  const PortRange ephemeral_;
  std::map<IpAddress, const NamespaceSockets*> namespaces_;
  std::map<Flow, const OwnedSocket*> bound_;  // the keys have no remote end
  std::map<std::string, const OwnedSocket*> unix_listeners_;
  std::map<Flow, Flow::End> true_peers_;     // the remote end without this node's NAT
  std::map<Flow, Flow> before_nat_;          // by the flow as the gate sees it
  std::map<Flow, ConnectionOwner> senders_;  // as the gate saw them
  std::map<Flow, WireGroup*> groups_of_sockets_;
  std::map<GroupKey, WireGroup> groups_;
  // By owner, protocol, port, whether the address is a wildcard, and path.
  std::map<std::tuple<std::string, std::uint8_t, std::uint16_t, bool, std::string>, WireListener> listeners_;
};

}  // namespace

bool may_need_nat(const NodeTraffic& traffic) {
  const auto is_local_query = [](const NodeTraffic::Translated& translated) {
    const TranslatedConnection& connection = translated.connection;
    return connection.client.peer_port == kDnsPort && connection.client.peer.means_this_machine() &&
           connection.server.address.means_this_machine();
  };
  return std::ranges::any_of(traffic.namespaces, &NamespaceSockets::is_container) ||
         !std::ranges::all_of(traffic.translated, is_local_query);
}

zonequake::NodeConnections group_connections(const NodeTraffic& traffic, std::size_t most_rows) {
  return ConnectionGrouping(traffic).sample(most_rows);
}

}  // namespace zq
