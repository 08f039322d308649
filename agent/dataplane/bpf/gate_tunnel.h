/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* What tunnels carry: containers' networks go through the cards in envelopes of VXLAN, Geneve, GRE and IP in IP or UDP.
 * Ports and connections are those within; and where the envelope goes to a hub that is no node, so are the ends. */
#pragma once

#include "bpf/gate_book.h"
#include "bpf/gate_chance.h"
#include "bpf/gate_many.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_segment.h"

#define MAX_ENVELOPES 3
#define TUNNEL_HEADER 8         /* of UDP, VXLAN and Geneve alike */
#define GRE_FIELDS 0xb000       /* flags of the checksum, the key and the number, four bytes each */
#define VXLAN_FIXED 0x7fb70000  /* bits of the first word that group policies leave as they are */
#define VXLAN_FLAGS 0x08000000  /* RFC 7348 */
#define GENEVE_FIXED 0xc03f0000 /* version and reserved bits, all 0: RFC 8926 */
#define WIREGUARD_DATA 0x04000000
#define WIREGUARD_EMPTY 32

/* What the next header is, and where. */
struct next {
  __u32 offset;
  __u16 protocol; /* as the wire has it; ETH_P_TEB: a frame */
};

static __always_inline bool skip_gre(struct __sk_buff* skb, const struct packet* packet,
                                     struct next* next) {
  __u16 header[2];
  if (!read_bytes(skb, packet->start, next->offset, header, sizeof header)) return false;
  const __u16 flags = bpf_ntohs(header[0]) & GRE_FIELDS;
  next->offset += 4 + 4 * ((flags >> 15) + (flags >> 13 & 1) + (flags >> 12 & 1));
  next->protocol = header[1];
  return true;
}

// Tunnels have any port, so they are known by their headers, and by what follows these.
static __always_inline bool skip_udp(struct __sk_buff* skb, struct packet* packet,
                                     struct next* next) {
  // The header of UDP, and two words behind it.
  __u32 header[4];
  if (!packet->has_ports || !read_bytes(skb, packet->start, next->offset, header, sizeof header))
    return false;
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
  // WireGuard fills up its messages to whole blocks. One without content keeps the way open.
  packet->sealed = first == WIREGUARD_DATA && length > WIREGUARD_EMPTY && length % 16 == 0;
  if ((__u8)second != 0) return false;
  next->offset += TUNNEL_HEADER;
  if ((first & VXLAN_FIXED) == VXLAN_FLAGS) {
    next->protocol = bpf_htons(ETH_P_TEB);
    return true;
  }
  next->protocol = bpf_htons(type);
  next->offset += (first >> 24 & 0x3f) * 4;
  return (first & GENEVE_FIXED) == 0 &&
         (type == ETH_P_TEB || type == ETH_P_IP || type == ETH_P_IPV6);
}

static __always_inline bool skip_envelope(struct __sk_buff* skb, struct packet* packet,
                                          struct next* next) {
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

// The transport header has been read. If this returns IP_INSIDE, the packet has become the one inside.
__attribute__((noinline)) int open_envelope(struct __sk_buff* skb, packet_ref lent) {
  struct packet* packet = packet_at(lent);
  if (!packet || packet->truncated || packet->later_fragment) return NOTHING_INSIDE;
  struct next next = {.offset = packet->payload};
  if (!skip_envelope(skb, packet, &next)) return NOTHING_INSIDE;
  if (next.protocol == bpf_htons(ETH_P_TEB)) {
    __u16 types[1 + 2];  // with a tag's
    if (!read_bytes(skb, packet->start, next.offset + 12, types, sizeof types))
      return NOTHING_INSIDE;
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

// The transport header has been read. Returns transport_word() of the innermost packet, or 0 if there is none, and notes
// in the envelope what it is. One whose ports cannot be found leaves those of the envelope unknown too.
__attribute__((noinline)) __u64 read_inside(struct __sk_buff* skb, packet_ref lent, __u64 networks,
                                            __u32 direction) {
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

// For a packet whose far end is no node. If it is an envelope with a packet between this node and another, it becomes
// that, and the place of the other is returned; else NO_GROUP.
__attribute__((noinline)) __u32 find_relayed(struct __sk_buff* skb, packet_ref lent,
                                             __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return NO_GROUP;
  read_transport(skb, ref_of(packet));
  struct packet* inside = keep_packet(packet, INSIDE);
  if (!inside || open_envelope(skb, ref_of(inside)) != IP_INSIDE) return NO_GROUP;
  const struct zq_address* near = direction == ZQ_EGRESS ? &inside->source : &inside->destination;
  const struct zq_address* far = direction == ZQ_EGRESS ? &inside->destination : &inside->source;
  // Networks of others may have the same addresses as some node.
  if (group_at(find_place(near, inside->v4)) != own_group && !is_of_many(near, inside->v4))
    return NO_GROUP;
  const __u32 place = find_place(far, inside->v4);
  if (place != NO_GROUP) copy_packet(packet, inside);
  return place;
}
