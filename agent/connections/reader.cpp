#include "agent/connections/reader.h"

#include <algorithm>

#include "agent/api/protocol.h"
#include "agent/base/text.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

constexpr std::size_t kMostMissingParts = 8;
constexpr Nanos kUnusedNatInterval = std::chrono::seconds(30);

Result<NetlinkSocket> open_diag_socket(const std::string& netns_path) {
  ZQ_TRY(const UniqueFd netns, open_netns(netns_path));
  std::optional<NetlinkSocket> diag;
  const auto open_inside = [&]() -> Status {
    ZQ_TRY(diag, NetlinkSocket::open(NETLINK_SOCK_DIAG));
    return {};
  };
  ZQ_RETURN_IF_ERROR(in_netns(netns.get(), open_inside));
  return std::move(*diag);
}

NamespaceSockets namespace_with(const std::vector<LocalAddress>& addresses, bool is_container) {
  NamespaceSockets netns{.is_container = is_container};
  for (const LocalAddress& local : addresses) netns.addresses.push_back(local.address);
  return netns;
}

// A socket in TIME_WAIT has lost its counters.
std::uint32_t counter_growth(std::uint32_t before, std::uint32_t now) { return now - std::min(before, now); }

}  // namespace

// The state of one call of read().
struct ConnectionReader::Reading {
  OwnerContext context = OwnerContext::read();
  std::map<std::uint64_t, VisibleNetns> visible;  // by Container::netns
  std::map<std::uint64_t, KnownSockets> known;    // likewise
  std::optional<NamespaceOwners> of_host;
  NodeTraffic traffic;
  std::size_t sockets = 0;
  std::set<std::string> missing;

  void note(const Status& status) {
    if (!status && missing.size() < kMostMissingParts) missing.insert(to_plain_text(status.error().message));
  }

  std::vector<OwnedSocket> list_sockets(NetlinkSocket& diag) {
    std::vector<OwnedSocket> all;
    const SocketVisitor add = [&](KernelSocket socket) {
      if (++sockets <= kMostSockets) all.push_back({.socket = std::move(socket)});
    };
    note(list_unix_sockets(diag, add));
    note(list_udp_sockets(diag, add));
    note(list_tcp_sockets(diag, add));
    if (sockets > kMostSockets) note(fail(ErrorCode::kRefused, "cannot read more than {} sockets", kMostSockets));
    return all;
  }
};

ConnectionReader::ConnectionReader(std::size_t most_rows, std::optional<OutgoingFlows> outgoing)
    : most_rows_(std::min(most_rows, kMostRows)), outgoing_(std::move(outgoing)) {}

zonequake::NodeConnections ConnectionReader::read(const Inventory& inventory) {
  const MonoTime now = mono_now();
  Reading reading;
  reading.traffic.ephemeral = client_ports();
  for (const auto& [inode, netns] : list_visible_namespaces()) reading.visible[netns_number(inode).value_or(0)] = netns;
  reading.note(add_namespace(inventory.netns, namespace_with(inventory.addresses, /*is_container=*/false), reading));
  for (const Container& container : inventory.containers) {
    if (container.addresses.empty()) continue;
    reading.note(add_namespace(container.netns, namespace_with(container.addresses, /*is_container=*/true), reading));
  }
  reading.note(add_outgoing(reading));
  reading.note(add_translated(reading));
  needs_nat_ = needs_nat_ || may_need_nat(reading.traffic);

  zonequake::NodeConnections sample = group_connections(reading.traffic, most_rows_);
  sample.set_at_mono_ns(to_ns(now));
  sample.set_interval_ns(to_ns(now) - to_ns(previous_at_.value_or(now)));
  for (const std::string& text : reading.missing) sample.add_missing(text);
  sockets_ = std::move(reading.known);
  previous_at_ = now;
  return sample;
}

Status ConnectionReader::add_namespace(std::uint64_t number, NamespaceSockets netns, Reading& reading) {
  const VisibleNetns& visible = reading.visible[number];
  if (netns.is_container && visible.path.empty()) {
    return fail(ErrorCode::kNotFound,
                "cannot enter some containers: the agent sees neither their processes nor their "
                "names in /run/netns");
  }
  const NamespaceOwners owners(visible.processes, reading.context);
  if (netns.is_container) {
    const std::string by_address = fmt::format("{} {}", kContainerOwner, netns.addresses.front().to_string());
    netns.owner = owners.of_all().value_or(ConnectionOwner{.name = by_address});
  } else {
    reading.of_host = owners;
  }
  ZQ_TRY(auto diag, netns.is_container ? open_diag_socket(visible.path) : NetlinkSocket::open(NETLINK_SOCK_DIAG));
  netns.sockets = reading.list_sockets(diag);

  // Search for the owners at once, because many sockets exist only for a moment.
  KnownSockets& before = sockets_[number];
  std::unordered_set<std::uint32_t> unknown;
  for (OwnedSocket& owned : netns.sockets) {
    owned.is_new = previous_at_.has_value() && !before.contains(owned.socket.cookie);
    owned.owner = before[owned.socket.cookie].owner;
    if (owned.owner.name.empty() && owned.socket.inode != 0) unknown.insert(owned.socket.inode);
  }
  const auto found = owners.find(std::move(unknown));

  KnownSockets& known = reading.known[number];
  for (OwnedSocket& owned : netns.sockets) {
    KernelSocket& socket = owned.socket;
    if (found.contains(socket.inode)) owned.owner = found.at(socket.inode);
    if (owned.owner.name.empty()) owned.owner = owners.of_cgroup(socket.cgroup);
    if (owned.owner.name.empty()) owned.owner = netns.owner;
    known[socket.cookie] = {owned.owner, socket.sent, socket.received};
    const KnownSocket& start = previous_at_ ? before[socket.cookie] : known[socket.cookie];
    socket.sent = counter_growth(start.sent, socket.sent);
    socket.received = counter_growth(start.received, socket.received);
  }
  reading.traffic.namespaces.push_back(std::move(netns));
  return {};
}

Status ConnectionReader::add_translated(Reading& reading) {
  const std::set<Flow> before = std::exchange(translated_, {});
  // The kernel walks the table of the whole machine, which costs more than the rest of a sample.
  if ((!needs_nat_ && mono_now() < next_nat_check_) || !tracks_connections()) return {};
  ZQ_TRY(const auto connections, list_translated_connections());
  next_nat_check_ = mono_now() + kUnusedNatInterval;
  for (const TranslatedConnection& connection : connections) {
    if (translated_.size() == kMostSockets) {
      return fail(ErrorCode::kRefused, "cannot read more than {} translated connections", kMostSockets);
    }
    const Flow flow = connection.flow_of(connection.client);
    translated_.insert(flow);
    reading.traffic.translated.push_back({connection, previous_at_.has_value() && !before.contains(flow)});
  }
  return {};
}

Status ConnectionReader::add_outgoing(Reading& reading) const {
  if (!outgoing_) return {};
  ZQ_TRY(const auto flows, outgoing_->take());
  for (const OutgoingFlow& flow : flows)
    reading.traffic.outgoing.push_back({flow, reading.of_host->of_sender(flow.cgroup)});
  return {};
}

}  // namespace zq
