#include "agent/dataplane/netlink/wireguard.h"

#include <fmt/format.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>

#include <cerrno>
#include <cstddef>

#include "agent/base/prefix_map.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {
namespace {

using Key = std::vector<std::uint8_t>;

// Returns the id of WireGuard's generic netlink family, which the kernel assigns dynamically.
Result<int> find_family(NetlinkSocket& socket) {
  NetlinkMessage message(GENL_ID_CTRL, 0);
  message.header(genlmsghdr{.cmd = CTRL_CMD_GETFAMILY, .version = 1, .reserved = 0});
  message.put_string(CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
  int family = 0;
  const NetlinkAnswer answer = socket.request(message, [&](const nlmsghdr* header) {
    const auto attributes = Attributes<CTRL_ATTR_MAX + 1>::of(header, GENL_HDRLEN);
    if (nlattr* id = attributes[CTRL_ATTR_FAMILY_ID]; id != nullptr) family = nla_get_u16(id);
  });
  ZQ_RETURN_IF_ERROR(answer.status("cannot find WireGuard's netlink family"));
  return family;
}

// An endpoint is a sockaddr_in or a sockaddr_in6.
std::optional<IpAddress> decode_endpoint(const std::vector<std::uint8_t>& bytes) {
  const bool v6 = bytes.size() >= sizeof(sockaddr_in6);
  const std::size_t start = v6 ? offsetof(sockaddr_in6, sin6_addr) : offsetof(sockaddr_in, sin_addr);
  const std::size_t size = v6 ? sizeof(in6_addr) : sizeof(in_addr);
  if (bytes.size() < start + size) return std::nullopt;
  return decode_address({bytes.data() + start, size});
}

void decode_allowed(nlattr* list, WireguardPeer& peer) {
  int left = 0;
  nlattr* nested = nullptr;
  nla_for_each_nested(nested, list, left) {
    const auto attributes = Attributes<WGALLOWEDIP_A_MAX + 1>::nested(nested);
    const auto address = attributes.address(WGALLOWEDIP_A_IPADDR);
    nlattr* length = attributes[WGALLOWEDIP_A_CIDR_MASK];
    if (!address || length == nullptr) continue;
    const auto prefix = IpPrefix::parse(fmt::format("{}/{}", address->to_string(), nla_get_u8(length)));
    if (prefix) peer.allowed.push_back(*prefix);
  }
}

}  // namespace

Result<std::vector<WireguardPeer>> list_wireguard_peers(unsigned device) {
  ZQ_TRY(auto socket, NetlinkSocket::open(NETLINK_GENERIC));
  ZQ_TRY(const int family, find_family(socket));
  NetlinkMessage message(family, 0);
  message.header(genlmsghdr{.cmd = WG_CMD_GET_DEVICE, .version = WG_GENL_VERSION, .reserved = 0});
  message.put(WGDEVICE_A_IFINDEX, device);
  // A peer with many addresses comes in several messages, the later ones without its endpoint.
  std::map<Key, WireguardPeer> peers;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { peers.clear(); },
      [&](const nlmsghdr* header) {
        const auto attributes = Attributes<WGDEVICE_A_MAX + 1>::of(header, GENL_HDRLEN);
        nlattr* list = attributes[WGDEVICE_A_PEERS];
        if (list == nullptr) return;
        int left = 0;
        nlattr* nested = nullptr;
        nla_for_each_nested(nested, list, left) {
          const auto fields = Attributes<WGPEER_A_MAX + 1>::nested(nested);
          WireguardPeer& peer = peers[fields.bytes(WGPEER_A_PUBLIC_KEY)];
          if (const auto end = decode_endpoint(fields.bytes(WGPEER_A_ENDPOINT))) peer.endpoint = end;
          if (nlattr* allowed = fields[WGPEER_A_ALLOWEDIPS]; allowed != nullptr) {
            decode_allowed(allowed, peer);
          }
        }
      });
  if (answer.error == ENODEV) return std::vector<WireguardPeer>{};
  ZQ_RETURN_IF_ERROR(answer.status("cannot list the peers of a WireGuard device"));
  std::vector<WireguardPeer> list;
  for (auto& [key, peer] : peers) list.push_back(std::move(peer));
  return list;
}

std::map<IpAddress, IpAddress> find_outer_ends(const std::vector<WireguardPeer>& peers,
                                               const std::set<IpAddress>& inner) {
  PrefixMap<const WireguardPeer*> behind;
  for (const WireguardPeer& peer : peers) {
    for (const IpPrefix& prefix : peer.allowed) behind.set(prefix, &peer);
  }
  std::map<IpAddress, IpAddress> ends;
  for (const IpAddress& address : inner) {
    const auto* const peer = behind.find(address);
    if (peer != nullptr && (*peer)->endpoint) ends[address] = *(*peer)->endpoint;
  }
  return ends;
}

}  // namespace zq
