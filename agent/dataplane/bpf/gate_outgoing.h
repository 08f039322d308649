/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Counts the dropped outgoing packets of each flow. That shows what a list of sockets misses: short attempts to
 * connect, and the destinations of unconnected UDP sockets. Packets that pass never run this code. */
#pragma once

#include "bpf/gate_packet.h"
#include "bpf/gate_server.h"

// The agent empties the map whenever it reads it.
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, ZQ_MAX_OUTGOING_FLOWS);
  __type(key, struct zq_outgoing_flow);
  __type(value, struct zq_flow_facts);
} zq_outgoing SEC(".maps");

static __always_inline bool opens_connection(struct __sk_buff* skb, const struct packet* packet) {
  __u8 flags = 0;
  return packet->protocol == IPPROTO_TCP &&
         read_bytes(skb, packet->start, packet->payload + TCP_FLAGS_OFFSET, &flags, sizeof flags) &&
         (flags & (TCP_SYN | TCP_ACK)) == TCP_SYN;
}

// `has_inside` says that read_inside() has found an inner packet, which then counts instead of the tunnel.
__attribute__((noinline)) int count_dropped_flow(struct __sk_buff* skb, packet_ref lent, __u32 has_inside) {
  const struct packet* packet = packet_at(lent);
  if (!packet || packet->inside == NO_IP_INSIDE) return 0;
  // Older kernels do not let one instruction read from both an argument and a map.
  packet = has_inside ? bpf_map_lookup_elem(&zq_packets, &(__u32){INSIDE}) : keep_packet(packet, INSIDE);
  if (!packet || !packet->has_ports || packet->later_fragment) return 0;
  const struct zq_outgoing_flow flow = {.source = packet->source,
                                        .destination = packet->destination,
                                        .port = {packet->port[0], packet->port[1]},
                                        .protocol = packet->protocol};
  struct zq_flow_facts* known = bpf_map_lookup_elem(&zq_outgoing, &flow);
  if (known) {
    __sync_fetch_and_add(&known->packets, 1);
    return 0;
  }
  struct zq_flow_facts first = {.packets = 1, .opens = opens_connection(skb, packet)};
  if (knows_cgroups && !has_inside) first.cgroup = bpf_skb_cgroup_id(skb);
  bpf_map_update_elem(&zq_outgoing, &flow, &first, BPF_NOEXIST);
  return 0;
}
