#include "agent/dataplane/netlink/links.h"

#include <linux/if_ether.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <net/if_arp.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "agent/base/list.h"

namespace zq {
namespace {

// The attributes that hold a tunnel's remote endpoint. The numbers are from linux/if_tunnel.h, which conflicts with
// net/if.h.
constexpr int kGreRemote = 7;
constexpr int kVtiRemote = 5;

// Returns whether the address identifies a single host, which the unspecified address and multicast groups do not.
bool is_one_host(const IpAddress& address) {
  const auto& bytes = address.bytes();
  if (address.is_v4()) return bytes[12] != 0 && bytes[12] < 224;
  return bytes[0] != 0xff && address != IpAddress();
}

void add_far_end(Link& link, const std::optional<IpAddress>& address) {
  if (address && is_one_host(*address)) add_once(link.far_ends, *address);
}

void decode_kind(nlattr* nest, Link& link) {
  const auto info = Attributes<IFLA_INFO_MAX + 1>::nested(nest);
  link.kind = info.string(IFLA_INFO_KIND);
  if (info[IFLA_INFO_DATA] == nullptr) return;
  constexpr std::size_t kOptions = 64;  // more than any tunnel has attributes
  const auto options = Attributes<kOptions>::nested(info[IFLA_INFO_DATA]);
  if (link.kind == "erspan" || link.kind == "ip6erspan") add_far_end(link, options.address(kGreRemote));
  if (link.kind == "vti" || link.kind == "vti6") add_far_end(link, options.address(kVtiRemote));
}

constexpr unsigned short kIp6Gre = 823;  // from linux/if_arp.h, which conflicts with net/if.h

// Returns the link-layer header of a device type (ARPHRD_*). The types without one are as in dev_is_mac_header_xmit().
LinkFraming framing_of(unsigned short type) {
  switch (type) {
    case ARPHRD_ETHER:
    case ARPHRD_LOOPBACK:
      return LinkFraming::kEthernet;
    case ARPHRD_TUNNEL:
    case ARPHRD_TUNNEL6:
    case ARPHRD_SIT:
    case ARPHRD_IPGRE:
    case kIp6Gre:
    case ARPHRD_VOID:
    case ARPHRD_NONE:
    case ARPHRD_RAWIP:
    case ARPHRD_PPP:
      return LinkFraming::kBare;
    default:
      return LinkFraming::kOther;
  }
}

std::optional<IpAddress> decode_hardware(nlattr* attribute) {
  std::array<std::uint8_t, ETH_ALEN> address{};
  if (attribute == nullptr || nla_len(attribute) != ETH_ALEN) return std::nullopt;
  std::memcpy(address.data(), nla_data(attribute), address.size());
  return address_by_hardware(address);
}

Link decode_link(const nlmsghdr* header) {
  const auto* info = static_cast<const ifinfomsg*>(nlmsg_data(header));
  const auto attributes = Attributes<IFLA_MAX + 1>::of(header, sizeof(ifinfomsg));
  Link link;
  link.index = static_cast<unsigned>(info->ifi_index);
  link.flags = info->ifi_flags;
  link.framing = framing_of(info->ifi_type);
  link.name = attributes.string(IFLA_IFNAME);
  link.by_hardware = info->ifi_type == ARPHRD_ETHER ? decode_hardware(attributes[IFLA_ADDRESS]) : std::nullopt;
  link.mtu = attributes.u32(IFLA_MTU);
  link.master = attributes.u32(IFLA_MASTER);
  link.lower_away = attributes[IFLA_LINK_NETNSID] != nullptr;
  if (link.lower_away) {
    link.away_netns = static_cast<int>(attributes.u32(IFLA_LINK_NETNSID));
    link.away_index = attributes.u32(IFLA_LINK);
  } else {
    link.lower = attributes.u32(IFLA_LINK);
  }
  if (nlattr* nest = attributes[IFLA_LINKINFO]; nest != nullptr) decode_kind(nest, link);
  if (nlattr* counts = attributes[IFLA_STATS64]; counts != nullptr) {
    rtnl_link_stats64 stats{};
    nla_memcpy(&stats, counts, sizeof stats);
    link.tx_dropped = stats.tx_dropped;
  }
  if (nlattr* nest = attributes[IFLA_XDP]; nest != nullptr) {
    const auto xdp = Attributes<IFLA_XDP_MAX + 1>::nested(nest);
    for (const int type : {IFLA_XDP_PROG_ID, IFLA_XDP_DRV_PROG_ID, IFLA_XDP_SKB_PROG_ID, IFLA_XDP_HW_PROG_ID}) {
      const std::uint32_t id = xdp.u32(type);
      if (id != 0) add_once(link.xdp_programs, id);
    }
  }
  return link;
}

Result<std::vector<Link>> dump_links(NetlinkSocket& socket, const NetlinkMessage& message) {
  std::vector<Link> links;
  const NetlinkAnswer answer = socket.dump(
      message, [&] { links.clear(); },
      [&](const nlmsghdr* header) {
        if (header->nlmsg_type == RTM_NEWLINK) links.push_back(decode_link(header));
      });
  ZQ_RETURN_IF_ERROR(answer.status("cannot list network devices"));
  std::ranges::sort(links, {}, &Link::index);
  return links;
}

}  // namespace

IpAddress address_by_hardware(const std::array<std::uint8_t, 6>& hardware) {
  const auto& [a, b, c, d, e, f] = hardware;
  const auto first = static_cast<std::uint8_t>(a ^ 2U);
  return IpAddress::from_bytes({0xfe, 0x80, 0, 0, 0, 0, 0, 0, first, b, c, 0xff, 0xfe, d, e, f});
}

Result<std::vector<Link>> list_links(NetlinkSocket& socket) {
  NetlinkMessage message(RTM_GETLINK, 0);
  message.header(ifinfomsg{});
  return dump_links(socket, message);
}

Result<std::vector<Link>> list_links_of(NetlinkSocket& socket, int netns) {
  NetlinkMessage message(RTM_GETLINK, 0);
  message.header(ifinfomsg{}).put(IFLA_TARGET_NETNSID, netns);
  message.put(IFLA_EXT_MASK, std::uint32_t{RTEXT_FILTER_SKIP_STATS});
  return dump_links(socket, message);
}

const Link* find_link(const std::vector<Link>& links, unsigned index) {
  const auto found = std::ranges::lower_bound(links, index, {}, &Link::index);
  return found == links.end() || found->index != index ? nullptr : &*found;
}

bool is_port(const std::vector<Link>& links, unsigned index) {
  const Link* link = find_link(links, index);
  const Link* master = link == nullptr ? nullptr : find_link(links, link->master);
  return master != nullptr && master->kind != "vrf";
}

ifinfomsg link_header(unsigned index, unsigned flags, unsigned change) {
  ifinfomsg header{};
  header.ifi_family = AF_UNSPEC;
  header.ifi_index = static_cast<int>(index);
  header.ifi_flags = flags;
  header.ifi_change = change;
  return header;
}

}  // namespace zq
