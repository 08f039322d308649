/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Computes the number and size of packets on the wire. With segmentation offload (GSO, TSO, GRO) the kernel carries
 * many packets as one unit, with a single set of headers and gso_size bytes of payload for each packet. */
#pragma once

#include "bpf/gate_packet.h"

#define UDP_HEADER 8
#define TCP_DATA_OFFSET 12 /* the upper four bits of this byte hold the header length */

// Returns the number of packets that an skb becomes on the wire. Offloaded (GSO) skbs from VMs do not set gso_segs.
static __always_inline __u32 count_wire_packets(const struct __sk_buff* skb) {
  const __u32 counted = skb->gso_segs, each = skb->gso_size;
  if (counted != 0) return counted;
  return each == 0 || skb->len <= each ? 1 : (skb->len - 1) / each + 1;
}

// Returns the size in bytes of the outermost IP packet, at most ZQ_MAX_SIZE. For an offloaded unit, returns the size of
// its first packet. Call read_transport() and read_inside() first.
__attribute__((noinline)) __u32 find_wire_size(struct __sk_buff* skb, packet_ref lent) {
  const struct packet* packet = packet_at(lent);
  __u8 ip[6];
  if (!packet || !read_bytes(skb, packet->start, packet->outermost, ip, sizeof ip)) return 0;
  __u32 size =
      ip[0] >> 4 == 4 ? (__u32)ip[2] << 8 | ip[3] : ((__u32)ip[4] << 8 | ip[5]) + (__u32)sizeof(struct ipv6hdr);
  const __u32 payload = skb->gso_size;
  if (payload != 0) {
    // Each wire packet of an offloaded (GSO) skb repeats all headers up to those of the innermost transport.
    const __u32 role = INSIDE;
    const struct packet* inside = bpf_map_lookup_elem(&zq_packets, &role);
    if (!inside) return 0;
    const bool tunnelled = packet->inside == IP_INSIDE;
    const __u32 transport = tunnelled ? inside->payload : packet->payload;
    const bool tcp = (tunnelled ? inside->protocol : packet->protocol) == IPPROTO_TCP;
    __u8 words = 0;
    if (tcp && !read_bytes(skb, packet->start, transport + TCP_DATA_OFFSET, &words, 1)) return 0;
    const __u32 first = transport - packet->outermost + (tcp ? (words >> 4) * 4U : UDP_HEADER) + payload;
    // An offloaded (GSO) skb of more than 64 KiB has a length of 0 in its IP header.
    if (first < size || size <= sizeof(struct ipv6hdr)) size = first;
  }
  return size < ZQ_MAX_SIZE ? size : ZQ_MAX_SIZE;
}
