/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Detects multicast and broadcast packets. One such packet reaches nodes of all groups, so the sender's gate passes
 * it and each receiver's gate applies the fault instead. */
#pragma once

#include <linux/if_packet.h>

#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"

// Returns whether the address is a multicast address or 255.255.255.255.
static __always_inline bool is_of_many(const struct zq_address* address, bool v4) {
  if (!v4) return (bpf_ntohl(address->word[0]) >> 24) == 0xff;
  const __u32 number = bpf_ntohl(address->word[3]);
  return number >> 28 == 0xe || number == 0xffffffffU;
}

// Returns whether the frame is a link-layer multicast or broadcast. This covers subnet broadcast addresses too.
static __always_inline bool is_frame_for_many(struct __sk_buff* skb, __u32 direction) {
  if (direction == ZQ_INGRESS) {
    return skb->pkt_type == PACKET_BROADCAST || skb->pkt_type == PACKET_MULTICAST;
  }
  // The link header of an outgoing frame is always in the linear part of the skb.
  const struct ethhdr* frame = (void*)(long)skb->data;
  if ((const void*)(frame + 1) > (void*)(long)skb->data_end) return false;
  // Tunnels have no Ethernet header, so check that these bytes really are one.
  return frame->h_proto == (__u16)skb->protocol && (frame->h_dest[0] & 1);
}

// Returns whether a packet whose destination is in no group is a multicast or a broadcast.
static __always_inline bool is_sent_to_many(struct __sk_buff* skb, const struct packet* packet, __u32 direction) {
  return is_of_many(&packet->destination, packet->v4) || is_frame_for_many(skb, direction);
}
