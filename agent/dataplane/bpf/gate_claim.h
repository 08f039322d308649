/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Detects address claims in ARP and neighbour discovery. These protocols pass every partition, because senders would
 * otherwise get "no route to host" errors. But both sides may hold the same address, such as a virtual IP. The gate
 * then drops the other side's claims, so that a node does not send its packets to an owner that it cannot reach. */
#pragma once

#include "bpf/gate_address_map.h"
#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_segment.h"

#define ARP_SENDER 14 /* offset of the sender's IPv4 address */
#define ND_SOLICITATION 135
#define ND_ADVERTISEMENT 136
#define ND_TARGET 8 /* offset of the target address */

// Returns the group of the node that sent the frame. The address map stores each node's MAC address as the IPv6
// link-local address derived from it; see address_by_hardware().
static __always_inline __u32 find_frame_sender(struct __sk_buff* skb) {
  struct ethhdr frame;
  if (!read_bytes(skb, BPF_HDR_START_MAC, 0, &frame, sizeof frame)) return NO_GROUP;
  if (frame.h_proto != (__u16)skb->protocol) return NO_GROUP;  // no Ethernet header, as on a tunnel
  const __u8* from = frame.h_source;
  const struct zq_address sender = {
      .word = {bpf_htonl(0xfe800000), 0,
               bpf_htonl((from[0] ^ 2U) << 24 | (__u32)from[1] << 16 | (__u32)from[2] << 8 | 0xff),
               bpf_htonl(0xfe000000 | (__u32)from[3] << 16 | (__u32)from[4] << 8 | from[5])}};
  const __u32* place = bpf_map_lookup_elem(&zq_hosts6, &sender);  // exact match only
  return place ? group_at(*place) : NO_GROUP;
}

// Returns whether the packet announces an IP address as its sender's (ARP, NDP). Sets `holder` to that address's group.
static __always_inline bool read_claim(struct __sk_buff* skb, const struct packet* packet, __u32* holder) {
  if ((__u16)skb->protocol == bpf_htons(ETH_P_ARP)) {
    __u32 address;
    if (!read_bytes(skb, BPF_HDR_START_NET, ARP_SENDER, &address, sizeof address)) return false;
    *holder = group_at(find_place4(address));
    return true;
  }
  __u8 type = 0;
  if (packet->v4 || packet->protocol != IPPROTO_ICMPV6 ||
      !read_bytes(skb, packet->start, packet->payload, &type, sizeof type))
    return false;
  struct zq_address address = packet->source;
  if (type == ND_ADVERTISEMENT) {
    if (!read_bytes(skb, packet->start, packet->payload + ND_TARGET, &address, sizeof address)) return false;
  } else if (type != ND_SOLICITATION) {
    return false;
  }
  *holder = group_at(find_place(&address, false));
  return true;
}

// Returns the group of a sender whose ARP or NDP message announces another group's address, or NO_GROUP. Ingress only.
__attribute__((noinline)) __u32 find_claimant(struct __sk_buff* skb, packet_ref lent) {
  struct packet* packet = packet_at(lent);
  __u32 holder = NO_GROUP;
  if (!packet || !read_claim(skb, packet, &holder)) return NO_GROUP;
  const __u32 sender = find_frame_sender(skb);
  return sender == holder ? NO_GROUP : sender;
}
