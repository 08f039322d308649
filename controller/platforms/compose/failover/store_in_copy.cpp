#include "controller/platforms/compose/failover/store_in_copy.h"

#include <fcntl.h>

#include <algorithm>
#include <ranges>

#include "agent/base/list.h"
#include "agent/os/file.h"
#include "agent/os/netns.h"
#include "controller/platforms/compose/failover/calls.h"
#include "controller/platforms/compose/failover/copied_nodes.h"
#include "controller/platforms/compose/failover/kernel_timers.h"
#include "controller/platforms/compose/failover/names.h"
#include "controller/platforms/compose/failover/old_address.h"
#include "controller/platforms/compose/failover/old_primary_process.h"
#include "controller/platforms/compose/failover/protocols.h"
#include "controller/platforms/testbed/netlink.h"
#include "controller/site/cgroups.h"
#include "controller/site/layout.h"

namespace zq::compose {
namespace {

using SocketState = KernelSocket::State;

// The kernel answers a call within the machine before connect() has begun to wait.
constexpr Nanos kCallTimeout = std::chrono::milliseconds(200);

class StoreInCopy final : public StoreImitation {
 public:
  StoreInCopy(const Cluster& cluster, const Node& store, const Failover& failover, CopiedNodes nodes)
      : cluster_(cluster), store_(store), failover_(failover), nodes_(std::move(nodes)) {}
  StoreInCopy(const StoreInCopy&) = delete;
  StoreInCopy& operator=(const StoreInCopy&) = delete;

  // A copy is usually removed next, so an error is of no interest. The resets send the clients back to the old address.
  ~StoreInCopy() override {
    old_primary_.reset();
    old_address_.reset();
    for (const auto& [own, added] : new_addresses_) {
      (void)names_->lead(own, own);
      const auto is_to_it = [&](const KernelSocket& socket) { return socket.flow.first.address == added; };
      (void)nodes_.destroy(store_, nodes_.sockets_of(store_, is_to_it).value_or(std::vector<KernelSocket>()));
      (void)with_netlink([&](testbed::Netlink& netlink) { return netlink.remove_address(added); });
    }
  }

  Status prepare() {
    ZQ_RETURN_IF_ERROR(find_listeners());
    if (listeners_.empty()) return fail(ErrorCode::kNotFound, "it listens on no TCP port");
    ZQ_RETURN_IF_ERROR(nodes_.enter(store_, [this]() -> Status {
      ZQ_TRY(old_address_, OldAddress::attach(!std::ranges::all_of(store_.addresses, &IpPrefix::is_v4)));
      return {};
    }));
    if (!failover_.moves_name) return {};
    ZQ_TRY(names_, ContainerNames::open(nodes_.network_of(store_)));
    ZQ_TRY(new_addresses_, choose_new_addresses(cluster_, store_));
    for (const auto& [own, added] : new_addresses_)
      ZQ_RETURN_IF_ERROR(
          with_netlink([&](testbed::Netlink& netlink) { return netlink.add_address_beside(own, added); }));
    return failover_.has_old_primary() ? start_old_primary() : Status();
  }

  Status lose() override {
    ZQ_RETURN_IF_ERROR(find_listeners());  // it may have opened further ports
    ZQ_TRY(old_connections_, nodes_.sockets_of(store_, std::bind_front(&StoreInCopy::is_of_client, this)));
    for (const IpAddress& own : new_addresses_ | std::views::keys) {
      ZQ_RETURN_IF_ERROR(old_address_->silence(own));
      for (const std::uint16_t port : read_only_ports_) ZQ_RETURN_IF_ERROR(old_address_->make_read_only({own, port}));
    }
    if (failover_.resets_connections) return {};
    // A silent address needs no list, which would also silence a new connection from the same port.
    for (const KernelSocket& socket : old_connections_) {
      if (!is_old_address_silent() && socket.state == SocketState::kEstablished)
        ZQ_RETURN_IF_ERROR(old_address_->forget(socket.flow.second));
    }
    return nodes_.destroy(store_, old_connections_);
  }

  // Nothing could use the locks of those connections meanwhile.
  Status bring_back() override {
    return failover_.resets_connections ? nodes_.destroy(store_, old_connections_) : Status();
  }

  Status move_name() override {
    for (const auto& [own, added] : new_addresses_) ZQ_RETURN_IF_ERROR(names_->lead(own, added));
    return {};
  }

  Status check() override {
    ZQ_TRY(const auto kept, nodes_.sockets_of(store_, [this](const KernelSocket& socket) {
      return socket.state == SocketState::kEstablished &&
             std::ranges::contains(old_connections_, socket.cookie, &KernelSocket::cookie);
    }));
    if (!kept.empty()) return fail(ErrorCode::kUnavailable, "it has kept {}", plural(kept.size(), "old connection"));
    if (old_primary_ && old_primary_->has_ended()) return fail(ErrorCode::kUnavailable, "its old primary has ended");
    for (NodeId id = 0; id < cluster_.nodes.size(); ++id) {
      const std::optional<IpAddress> own = cluster_.address_between(id, id_of_store());
      if (id == id_of_store() || !own) continue;
      return nodes_.enter(cluster_.nodes[id], [&] { return check_as_client(*own); });
    }
    return fail(ErrorCode::kUnavailable, "no other container shares a network with it");
  }

  void read(FailoverRecord& record) override {
    record.ended_connections = static_cast<std::uint64_t>(
        std::ranges::count(old_connections_, SocketState::kEstablished, &KernelSocket::state));
    record.ignored_packets = old_address_->ignored_packets();
    record.new_answers = 0;
    for (const IpAddress& own : new_addresses_ | std::views::keys) record.new_answers += names_->answers(own);
    if (!old_primary_) return;
    record.old_primary = old_primary_->read();
    for (const auto& [address, at] : std::exchange(record.old_primary.last_refusals, {})) {
      const auto prefix = IpPrefix::host(IpAddress::parse(address).value_or(IpAddress()));
      for (const Node& node : cluster_.nodes) {
        if (contains(node.addresses, prefix)) record.old_primary.last_refusals[node.name] = at;
      }
    }
  }

  Result<std::optional<Nanos>> expire_timers(Nanos horizon) override {
    std::optional<Nanos> longest;
    for (const Node& node : cluster_.nodes) {
      if (&node == &store_) continue;
      ZQ_TRY(std::vector<KernelSocket> dead,
             nodes_.sockets_of(node, std::bind_front(&StoreInCopy::waits_in_vain, this)));
      if (dead.empty()) continue;
      std::map<std::uint32_t, TcpSettings> settings;
      ZQ_RETURN_IF_ERROR(nodes_.enter(node, [&] {
        settings = read_tcp_settings(nodes_.processes_of(node), dead);
        return Status();
      }));
      std::erase_if(dead, [&](const KernelSocket& socket) {
        const std::optional<Nanos> left = time_until_kernel_ends(socket, settings[socket.inode]);
        if (left > horizon || !left) return true;
        longest = std::max(longest, left);
        return false;
      });
      ZQ_RETURN_IF_ERROR(nodes_.destroy(node, dead));
    }
    return longest;
  }

 private:
  [[nodiscard]] NodeId id_of_store() const { return static_cast<NodeId>(&store_ - cluster_.nodes.data()); }
  [[nodiscard]] bool is_own(const IpAddress& address) const {
    return contains(store_.addresses, IpPrefix::host(address));
  }
  [[nodiscard]] bool is_old_address_silent() const { return failover_.moves_name && !failover_.has_old_primary(); }

  // Takes a socket of the store.
  [[nodiscard]] bool is_of_client(const KernelSocket& socket) const {
    const auto has_its_port = [&](const KernelSocket& listener) {
      return listener.flow.first.port == socket.flow.first.port;
    };
    return socket.state != SocketState::kListening && is_own(socket.flow.first.address) &&
           !is_own(socket.flow.second.address) && std::ranges::any_of(listeners_, has_its_port);
  }

  // Takes a socket of another container. No program waits for one that it has closed.
  [[nodiscard]] bool waits_in_vain(const KernelSocket& socket) const {
    const auto is_its_peer = [&](const KernelSocket& old) { return old.flow.second == socket.flow.first; };
    return socket.inode != 0 && is_own(socket.flow.second.address) &&
           (is_old_address_silent() ||
            (!failover_.resets_connections && std::ranges::any_of(old_connections_, is_its_peer)));
  }

  Status find_listeners() {
    ZQ_TRY(listeners_, nodes_.sockets_of(store_, [](const KernelSocket& socket) {
      const IpAddress& address = socket.flow.first.address;
      return socket.state == SocketState::kListening && (address == IpAddress() || !address.means_this_machine());
    }));
    return {};
  }

  Status with_netlink(const std::function<Status(testbed::Netlink&)>& work) const {
    return nodes_.enter(store_, [&]() -> Status {
      ZQ_TRY(testbed::Netlink netlink, testbed::Netlink::connect());
      return work(netlink);
    });
  }

  // Returns the port that most clients had called.
  [[nodiscard]] std::uint16_t main_port() const {
    const auto port_of = [](const KernelSocket& socket) { return socket.flow.first.port; };
    const auto callers = [&](const KernelSocket& of) {
      return std::ranges::count(old_connections_, port_of(of), port_of);
    };
    return port_of(*std::ranges::max_element(listeners_, {}, callers));
  }

  Status check_as_client(const IpAddress& own) const {
    const IpAddress serving = failover_.moves_name ? new_addresses_.at(own) : own;
    const auto is_its_name = [&](const std::string& name) {
      return cluster_.servers.at(name).contains(id_of_store()) && name_leads_to(name, serving);
    };
    if (failover_.moves_name && std::ranges::none_of(cluster_.servers | std::views::keys, is_its_name))
      return fail(ErrorCode::kUnavailable, "its name does not lead to its new address, {}", serving.to_string());
    ZQ_RETURN_IF_ERROR(call({serving, main_port()}, kCallTimeout));
    if (!is_old_address_silent()) return {};
    const Result<UniqueFd> old = call({own, main_port()}, kCallTimeout);
    if (!old && old.error().code == ErrorCode::kTimeout) return {};
    return fail(ErrorCode::kUnavailable, "its old address, {}, still answers", own.to_string());
  }

  Status start_old_primary() {
    const IpAddress server = new_addresses_.begin()->second;
    StoreProtocol protocol = StoreProtocol::kUnknown;
    ZQ_RETURN_IF_ERROR(nodes_.enter(store_, [&] {
      std::set<std::uint16_t> ports;
      for (const KernelSocket& listener : listeners_) ports.insert(listener.flow.first.port);
      for (const std::uint16_t port : ports) {
        const StoreProtocol spoken = protocol_of({server, port});
        if (!has_read_only_form(spoken) || (!read_only_ports_.empty() && spoken != protocol)) continue;
        protocol = spoken;
        read_only_ports_.push_back(port);
      }
      return Status();
    }));
    const std::vector<int> processes = nodes_.processes_of(store_);
    if (read_only_ports_.empty() || processes.empty())
      return fail(ErrorCode::kNotFound,
                  "only PostgreSQL, MySQL and Redis have a read-only form, and it speaks none of them");
    ZQ_TRY(const UniqueFd network, open_netns(nodes_.network_of(store_)));
    ZQ_TRY(const std::string cgroup, testbed::create_cgroup(testbed::Layout{cluster_.testbed_name()}.steps_cgroup()));
    ZQ_TRY(const UniqueFd members, open_file(cgroup + "/cgroup.procs", O_WRONLY));
    ZQ_TRY(old_primary_, OldPrimaryProcess::start({nodes_.load_program(), protocol, server,
                                                   find_private_keys(fmt::format("/proc/{}/root", processes.front())),
                                                   old_address_->old_primary_socket(), network.get(), members.get(),
                                                   failover_.closes_after_refusal}));
    return {};
  }

  const Cluster& cluster_;
  const Node& store_;
  const Failover failover_;
  const CopiedNodes nodes_;
  std::vector<KernelSocket> listeners_, old_connections_;
  std::optional<OldAddress> old_address_;
  // These are only for a name that moves.
  std::optional<ContainerNames> names_;
  std::map<IpAddress, IpAddress> new_addresses_;  // by the old ones
  std::vector<std::uint16_t> read_only_ports_;
  std::optional<OldPrimaryProcess> old_primary_;
};

}  // namespace

Result<std::unique_ptr<StoreImitation>> imitate_in_copy(const Cluster& cluster, const Node& store,
                                                        const Failover& failover) {
  ZQ_TRY(CopiedNodes nodes, CopiedNodes::open(cluster));
  auto imitation = std::make_unique<StoreInCopy>(cluster, store, failover, std::move(nodes));
  if (Status prepared = imitation->prepare(); !prepared)
    return std::unexpected(std::move(prepared).error().with_context("cannot imitate the failover of " + store.name));
  return imitation;
}

}  // namespace zq::compose
