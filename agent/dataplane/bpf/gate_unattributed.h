/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* What passes while faults are in force, and could be about none of them: it is counted, so that the run can
 * say so. */
#pragma once

#include "bpf/gate_book.h"
#include "bpf/gate_many.h"
#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"

// To name strangers costs more than to count them: of each CPU the first are all named, then one of so many
// stands for all.
#define STRANGERS_NAMED 4096
#define STRANGERS_SAMPLED 64

// Each device has counters of its own. NULL while no fault is in force.
static __always_inline struct zq_unattributed* find_unattributed(const struct __sk_buff* skb) {
  if (faults_until_ns == 0) return NULL;
  const __u64 now = bpf_ktime_get_ns();
  if (now < faults_from_ns || now >= faults_until_ns) return NULL;
  const __u32 device = skb->ifindex;
  return bpf_map_lookup_elem(&zq_unattributed, &device);
}

// What machines tell their switch, and how they find each other, is no traffic between nodes.
static __always_inline bool is_of_the_link(__u16 protocol) {
  switch (protocol) {
    case ETH_P_ARP:
    case ETH_P_RARP:
    case ETH_P_SLOW:
    case ETH_P_PAE:
    case ETH_P_LLDP:
    case ETH_P_CFM:
    case ETH_P_1588:
    case ETH_P_LOOPBACK:
      return true;
    default:
      return protocol < ETH_P_802_3_MIN;  // a length: spanning tree and the like
  }
}

static __always_inline void count_unreadable(const struct __sk_buff* skb) {
  const __u16 protocol = bpf_ntohs((__u16)skb->protocol);
  if (is_of_the_link(protocol)) return;
  struct zq_unattributed* counts = find_unattributed(skb);
  if (!counts) return;
  counts->unreadable_packets += 1;
  counts->unreadable_protocol = protocol;
}

// A fault is about some ports, and nobody can say whether the packet has them.
__attribute__((noinline)) int count_hidden(struct __sk_buff* skb, packet_ref lent) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  struct zq_unattributed* counts = find_unattributed(skb);
  if (!counts) return 0;
  counts->hidden_packets += 1;
  counts->hidden_protocol = packet->protocol;
  return 0;
}

// A peer that is exempt by its address, like the controller, is no stranger.
static __always_inline bool is_exempt_address(const struct zq_address* address, bool v4) {
  for (__u32 i = 0; i < ZQ_MAX_EXEMPTIONS; ++i) {
    if (i >= exemptions) break;
    const volatile struct zq_exemption* rule = &exemption[i];
    if (!rule->any_address && rule->v4 == v4 && in_prefix(address, rule)) return true;
  }
  return false;
}

// The packet's far end is in no group.
__attribute__((noinline)) int count_stranger(struct __sk_buff* skb, packet_ref lent,
                                             __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  struct zq_unattributed* counts = find_unattributed(skb);
  if (!counts) return 0;
  const bool to_many = is_sent_to_many(skb, packet, direction);
  if (!packet->v4) read_transport(skb, ref_of(packet));
  // Neighbours and groups are found by these.
  if (packet->neighbour_discovery || packet->protocol == IPPROTO_IGMP ||
      (to_many && packet->protocol == IPPROTO_ICMPV6)) {
    return 0;
  }
  if (to_many && direction == ZQ_EGRESS) {
    if (!find_exemption(skb, ref_of(packet), direction)) counts->group_packets += 1;
    return 0;
  }
  struct zq_stranger stranger = {.ifindex = skb->ifindex};
  stranger.address = direction == ZQ_EGRESS ? packet->destination : packet->source;
  if (is_exempt_address(&stranger.address, packet->v4)) return 0;
  const __u64 before = counts->stranger_packets++;
  __u64 weight = 1;
  if (before >= STRANGERS_NAMED) {
    if (before % STRANGERS_SAMPLED != 0) return 0;
    weight = STRANGERS_SAMPLED;
  }
  __u64* known = bpf_map_lookup_elem(&zq_strangers, &stranger);
  if (known) {
    __sync_fetch_and_add(known, weight);
  } else {
    bpf_map_update_elem(&zq_strangers, &stranger, &weight, BPF_ANY);
  }
  return 0;
}
