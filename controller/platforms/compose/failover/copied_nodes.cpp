#include "controller/platforms/compose/failover/copied_nodes.h"

#include <filesystem>

#include "agent/base/capability.h"
#include "agent/base/list.h"
#include "agent/os/netns.h"
#include "controller/site/layout.h"

namespace zq::compose {
namespace {

// Returns the address that is `steps` before the last of the subnet, which must have more.
IpAddress address_from_end(const IpPrefix& subnet, std::size_t steps) {
  constexpr unsigned kBitsOfAddress = 128, kBitsOfByte = 8;
  std::array<std::uint8_t, 16> bytes = subnet.address().bytes();
  for (unsigned bit = 0; bit < kBitsOfAddress - subnet.mapped_length(); ++bit) {
    const bool is_in_steps = bit < std::numeric_limits<std::size_t>::digits && (steps >> bit & 1U) != 0;
    if (!is_in_steps)
      bytes.at(bytes.size() - 1 - bit / kBitsOfByte) |= static_cast<std::uint8_t>(1U << bit % kBitsOfByte);
  }
  return IpAddress::from_bytes(bytes);
}

}  // namespace

Result<CopiedNodes> CopiedNodes::open(const Cluster& cluster) {
  ZQ_TRY(testbed::State state, testbed::load_state(cluster.testbed_name()));
  if (state.project && !state.agents.empty()) return CopiedNodes(std::move(state));
  return fail(ErrorCode::kUnavailable, "the copy {} is not up", cluster.testbed_name());
}

std::string CopiedNodes::network_of(const Node& node) const {
  return testbed::Layout{state_.cluster}.node_netns(node.name);
}

Status CopiedNodes::enter(const Node& node, const std::function<Status()>& work) const {
  ZQ_TRY(const UniqueFd network, open_netns(network_of(node)));
  return in_netns(network.get(), work);
}

std::vector<ProcessCgroup> CopiedNodes::cgroups_of(const Node& node) const {
  std::vector<ProcessCgroup> cgroups;
  for (const testbed::ProjectState::Container& container : state_.project->containers) {
    if (container.node != node.name) continue;
    if (const auto cgroup = ProcessCgroup::find(container.cgroup)) cgroups.push_back(*cgroup);
  }
  return cgroups;
}

std::vector<int> CopiedNodes::processes_of(const Node& node) const {
  std::vector<int> processes;
  for (const ProcessCgroup& cgroup : cgroups_of(node)) processes.append_range(cgroup.processes());
  return processes;
}

std::string CopiedNodes::load_program() const {
  return std::filesystem::path(state_.agents.front().request.argv.front()).replace_filename(capability::kLoadProgram);
}

Result<std::vector<KernelSocket>> CopiedNodes::sockets_of(const Node& node, const SocketFilter& is_wanted) const {
  std::vector<KernelSocket> sockets;
  ZQ_RETURN_IF_ERROR(enter(node, [&]() -> Status {
    ZQ_TRY(NetlinkSocket diag, NetlinkSocket::open(NETLINK_SOCK_DIAG));
    return list_tcp_sockets(diag, [&](KernelSocket socket) {
      if (is_wanted(socket)) sockets.push_back(std::move(socket));
    });
  }));
  return sockets;
}

Status CopiedNodes::destroy(const Node& node, const std::vector<KernelSocket>& sockets) const {
  return enter(node, [&]() -> Status {
    ZQ_TRY(NetlinkSocket diag, NetlinkSocket::open(NETLINK_SOCK_DIAG));
    for (const KernelSocket& socket : sockets) {
      // Older kernels cannot end one in TIME_WAIT, which does no harm.
      const Status destroyed = destroy_tcp_socket(diag, socket);
      if (!destroyed && socket.state != KernelSocket::State::kClosed) return destroyed;
    }
    return {};
  });
}

Result<std::map<IpAddress, IpAddress>> choose_new_addresses(const Cluster& cluster, const Node& store) {
  // Each node has a step of its own, so that several stores can fail over at once. The last address is for broadcasts,
  // and the one before it is a common choice for the gateway.
  const auto steps = static_cast<std::size_t>(&store - cluster.nodes.data()) + 2;
  std::map<IpAddress, IpAddress> addresses;
  for (const IpPrefix& subnet : cluster.networks | std::views::values | std::views::join) {
    const IpPrefix chosen = IpPrefix::host(address_from_end(subnet, steps));
    const auto has_it = [&](const Node& node) { return contains(node.addresses, chosen); };
    const unsigned host_bits = 128 - subnet.mapped_length();
    const bool is_free =
        std::ranges::none_of(cluster.nodes, has_it) && std::cmp_less(std::bit_width(steps + 2), host_bits + 1);
    for (const IpPrefix& own : store.addresses) {
      if (!subnet.contains(own.address())) continue;
      if (!is_free) return fail(ErrorCode::kInput, "the subnet {} has no room for a new address", subnet.to_string());
      addresses.emplace(own.address(), chosen.address());
    }
  }
  return addresses;
}

}  // namespace zq::compose
