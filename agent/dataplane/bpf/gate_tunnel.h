/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Parses tunnels (VXLAN, Geneve, GRE, IP in IP, IP in UDP), which carry container networks over the NICs. Faults
 * match the ports and connections of the inner packet. If the tunnel leads to a hub that is not a node, they also
 * match the inner addresses. An "envelope" is the outer packet. */
#pragma once

#include "bpf/gate_address_map.h"
#include "bpf/gate_many.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_probability.h"
#include "bpf/gate_segment.h"

#define MAX_ENVELOPES 3
#define TUNNEL_HEADER 8         /* header size of UDP, VXLAN and Geneve */
#define GRE_FIELDS 0xb000       /* flags for checksum, key and sequence number (4 bytes each) */
#define VXLAN_FIXED 0x7fb70000  /* bits of the first word that VXLAN-GBP does not change */
#define VXLAN_FLAGS 0x08000000  /* RFC 7348 */
#define GENEVE_FIXED 0xc03f0000 /* version and reserved bits, all 0: RFC 8926 */
#define WIREGUARD_DATA 0x04000000
#define WIREGUARD_EMPTY 32

/* The offset and type of the next header. */
struct next {
  __u32 offset;
  __u16 protocol; /* network byte order; ETH_P_TEB = an Ethernet frame */
};

static __always_inline bool skip_gre(struct __sk_buff* skb, const struct packet* packet, struct next* next) {
  __u16 header[2];
  if (!read_bytes(skb, packet->start, next->offset, header, sizeof header)) return false;
  const __u16 flags = bpf_ntohs(header[0]) & GRE_FIELDS;
  next->offset += 4 + 4 * ((flags >> 15) + (flags >> 13 & 1) + (flags >> 12 & 1));
  next->protocol = header[1];
  return true;
}

// Skips the headers of a UDP tunnel. Tunnels can use any port, so this recognises them by their headers.
static __always_inline bool skip_udp(struct __sk_buff* skb, struct packet* packet, struct next* next) {
  // The UDP header and the 8 bytes after it.
  __u32 header[4];
  if (!packet->has_ports || !read_bytes(skb, packet->start, next->offset, header, sizeof header)) return false;
  const __u32 length = (bpf_ntohl(header[1]) >> 16) - TUNNEL_HEADER;
  const __u32 first = bpf_ntohl(header[2]);
  const __u32 second = bpf_ntohl(header[3]);
  const __u16 type = (__u16)first;
  next->offset += TUNNEL_HEADER;
  if (first >> 24 == 0x45 && (__u16)first == length) {
    next->protocol = bpf_htons(ETH_P_IP);
    return true;
  }
  if (first >> 28 == 6 && (second >> 16) + sizeof(struct ipv6hdr) == length) {
    next->protocol = bpf_htons(ETH_P_IPV6);
    return true;
  }
  // WireGuard pads its messages to 16-byte blocks. An empty message is a keepalive.
  packet->sealed = first == WIREGUARD_DATA && length > WIREGUARD_EMPTY && length % 16 == 0;
  if ((__u8)second != 0) return false;
  next->offset += TUNNEL_HEADER;
  if ((first & VXLAN_FIXED) == VXLAN_FLAGS) {
    next->protocol = bpf_htons(ETH_P_TEB);
    return true;
  }
  next->protocol = bpf_htons(type);
  next->offset += (first >> 24 & 0x3f) * 4;
  return (first & GENEVE_FIXED) == 0 && (type == ETH_P_TEB || type == ETH_P_IP || type == ETH_P_IPV6);
}

// Returns false for the common protocols that carry no tunnel, which spares them the copy in find_relayed().
static __always_inline bool may_be_envelope(const struct packet* packet) {
  return packet->protocol != IPPROTO_TCP && packet->protocol != IPPROTO_ICMP && packet->protocol != IPPROTO_ICMPV6;
}

static __always_inline bool skip_envelope(struct __sk_buff* skb, struct packet* packet, struct next* next) {
  switch (packet->protocol) {
    case IPPROTO_IPIP:
      next->protocol = bpf_htons(ETH_P_IP);
      return true;
    case IPPROTO_IPV6:
      next->protocol = bpf_htons(ETH_P_IPV6);
      return true;
    case IPPROTO_GRE:
      return skip_gre(skb, packet, next);
    case IPPROTO_UDP:
      return skip_udp(skb, packet, next);
    default:
      return false;
  }
}

// Removes one tunnel layer. If this returns IP_INSIDE, `lent` describes the inner packet. Call read_transport() first.
__attribute__((noinline)) int open_envelope(struct __sk_buff* skb, packet_ref lent) {
  struct packet* packet = packet_at(lent);
  if (!packet || packet->truncated || packet->later_fragment) return NOTHING_INSIDE;
  struct next next = {.offset = packet->payload};
  if (!skip_envelope(skb, packet, &next)) return NOTHING_INSIDE;
  if (next.protocol == bpf_htons(ETH_P_TEB)) {
    __u16 types[1 + 2];  // the EtherType, and the one after a VLAN tag
    if (!read_bytes(skb, packet->start, next.offset + 12, types, sizeof types)) return NOTHING_INSIDE;
    next.protocol = is_vlan(types[0]) ? types[2] : types[0];
    next.offset += is_vlan(types[0]) ? ETH_HLEN + 4 : ETH_HLEN;
  }
  if (next.protocol == bpf_htons(ETH_P_ARP)) return NO_IP_INSIDE;
  const bool parsed = next.protocol == bpf_htons(ETH_P_IP)     ? parse_v4(skb, packet, next.offset)
                      : next.protocol == bpf_htons(ETH_P_IPV6) ? parse_v6(skb, packet, next.offset)
                                                               : false;
  if (!parsed) return NOTHING_INSIDE;
  packet->transport_read = false;
  packet->has_ports = false;
  packet->port[0] = 0;
  packet->port[1] = 0;
  read_transport(skb, ref_of(packet));
  return packet->neighbour_discovery ? NO_IP_INSIDE : IP_INSIDE;
}

// Returns transport_word() of the innermost packet, or 0 if there is none, and records its properties in the outer
// packet. If the inner ports are unknown, the outer packet counts as having unknown ports. Call read_transport() first.
__attribute__((noinline)) __u64 read_inside(struct __sk_buff* skb, packet_ref lent, __u64 networks, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet || packet->later_fragment) return 0;
  struct packet* inside = keep_packet(packet, INSIDE);
  if (!inside) return 0;
  int found = NOTHING_INSIDE;
  for (int i = 0; i <= MAX_ENVELOPES; ++i) {
    const int next = open_envelope(skb, ref_of(inside));
    if (next != NOTHING_INSIDE) found = next;
    if (next != IP_INSIDE) break;
    if (i == MAX_ENVELOPES) inside->sealed = true;
  }
  packet->sealed = found == IP_INSIDE ? hides_ports(inside) : inside->sealed;
  if (found == NOTHING_INSIDE) return 0;
  packet->connection = (__u32)connection_number(ref_of(inside));
  packet->inside = (__u8)found;
  if (packet->first_fragment) remember_first_fragment(packet);
  if (found != IP_INSIDE) return 0;
  packet->exempt = (__u8)find_exemption(skb, ref_of(inside), direction);
  return transport_word(inside, networks);
}

// Handles a packet whose remote address belongs to no node. If it tunnels a packet between this node and another,
// replaces it with the inner packet and returns the other node's address map value. Otherwise returns NO_GROUP.
__attribute__((noinline)) __u32 find_relayed(struct __sk_buff* skb, packet_ref lent, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return NO_GROUP;
  read_transport(skb, ref_of(packet));
  struct packet* inside = keep_packet(packet, INSIDE);
  if (!inside || open_envelope(skb, ref_of(inside)) != IP_INSIDE) return NO_GROUP;
  const struct zq_address* near = direction == ZQ_EGRESS ? &inside->source : &inside->destination;
  const struct zq_address* far = direction == ZQ_EGRESS ? &inside->destination : &inside->source;
  // Check the inner packet's local address too, because an unrelated overlay network may reuse a node's address.
  if (group_at(find_place(near, inside->v4)) != own_group && !is_of_many(near, inside->v4)) return NO_GROUP;
  const __u32 place = find_place(far, inside->v4);
  if (place != NO_GROUP) copy_packet(packet, inside);
  return place;
}
