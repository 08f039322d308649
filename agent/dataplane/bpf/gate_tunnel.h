/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* What tunnels carry: containers' networks go through the cards in envelopes of VXLAN, Geneve, GRE and IP in IP, and a
 * fault of some ports is about the ports within as well. */
#pragma once

#include "bpf/gate_book.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_segment.h"

/* As their RFCs say, and for VXLAN as Linux had it before there was one. */
#define PORT_VXLAN 4789
#define PORT_VXLAN_OF_LINUX 8472
#define PORT_GENEVE 6081
#define TUNNEL_HEADER 8   /* of UDP, VXLAN and Geneve alike */
#define GRE_FIELDS 0xb000 /* flags of the checksum, the key and the number, four bytes each */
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

static __always_inline bool skip_udp(struct __sk_buff* skb, struct packet* packet,
                                     struct next* next) {
  // The header of UDP, and the first word behind it.
  __u32 header[3];
  if (!packet->has_ports || !read_bytes(skb, packet->start, next->offset, header, sizeof header))
    return false;
  const __u32 word = bpf_ntohl(header[2]);
  next->offset += 2 * TUNNEL_HEADER;
  const __u16 port = bpf_ntohs(packet->port[1]);
  if (port == PORT_VXLAN || port == PORT_VXLAN_OF_LINUX) {
    next->protocol = bpf_htons(ETH_P_TEB);
    return true;
  }
  if (port == PORT_GENEVE) {
    next->protocol = bpf_htons((__u16)word);
    next->offset += (word >> 24 & 0x3f) * 4;
    return true;
  }
  // WireGuard has any port, but fills up its messages to whole blocks. One without content keeps the way open.
  const __u32 length = (bpf_ntohl(header[1]) >> 16) - TUNNEL_HEADER;
  packet->sealed = word == WIREGUARD_DATA && length > WIREGUARD_EMPTY && length % 16 == 0;
  return false;
}

static __always_inline bool open_envelope(struct __sk_buff* skb, struct packet* packet,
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

// The transport header has been read. Returns transport_word() of the packet that is inside, or 0 if there is none. One
// whose ports cannot be found leaves those of the envelope unknown too.
__attribute__((noinline)) __u64 read_inside(struct __sk_buff* skb, packet_ref lent, __u64 networks,
                                            __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet || packet->truncated || packet->later_fragment) return 0;
  struct next next = {.offset = packet->payload};
  if (!open_envelope(skb, packet, &next)) return 0;
  if (next.protocol == bpf_htons(ETH_P_TEB)) {
    if (!read_bytes(skb, packet->start, next.offset + 12, &next.protocol, sizeof next.protocol))
      return 0;
    next.offset += ETH_HLEN;
  }
  struct packet blank = {.start = packet->start};
  struct packet* inside = begin_packet(&blank, INSIDE);
  if (!inside) return 0;
  const bool parsed = next.protocol == bpf_htons(ETH_P_IP)     ? parse_v4(skb, inside, next.offset)
                      : next.protocol == bpf_htons(ETH_P_IPV6) ? parse_v6(skb, inside, next.offset)
                                                               : false;
  if (!parsed) return 0;  // ARP and the like
  read_transport(skb, ref_of(inside));
  packet->sealed = hides_ports(inside);
  packet->exempt = (__u8)find_exemption(skb, ref_of(inside), direction);
  return transport_word(inside, networks);
}
