/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Records what samples of the sockets miss: the dropped outgoing packets of each flow, which include short attempts to
 * connect and the destinations of unconnected UDP sockets, and the connections to undeclared addresses, however brief.
 * Packets that pass between nodes never run this code. */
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

// Returns the SYN and ACK flags of a TCP segment, and 0 for other packets.
static __always_inline __u8 handshake_flags(struct __sk_buff* skb, const struct packet* packet) {
  return tcp_flags(skb, packet) & (TCP_SYN | TCP_ACK);
}

// Records an outgoing SYN with its socket's cgroup, and then the server's answer. Call read_transport() first.
__attribute__((noinline)) int note_handshake(struct __sk_buff* skb, packet_ref lent, __u32 direction) {
  const struct packet* packet = packet_at(lent);
  if (!packet || !packet->has_ports || packet->later_fragment) return 0;
  const bool egress = direction == ZQ_EGRESS;
  if (handshake_flags(skb, packet) != (egress ? TCP_SYN : TCP_SYN | TCP_ACK)) return 0;
  struct zq_outgoing_flow flow = {.source = packet->source,
                                  .destination = packet->destination,
                                  .port = {packet->port[0], packet->port[1]},
                                  .protocol = IPPROTO_TCP};
  if (egress) {
    const struct zq_flow_facts first = {.cgroup = knows_cgroups ? bpf_skb_cgroup_id(skb) : 0};
    bpf_map_update_elem(&zq_outgoing, &flow, &first, BPF_NOEXIST);
    return 0;
  }
  flow = (struct zq_outgoing_flow){packet->destination, packet->source, {flow.port[1], flow.port[0]}, IPPROTO_TCP};
  struct zq_flow_facts* known = bpf_map_lookup_elem(&zq_outgoing, &flow);
  if (known) known->connected = 1;
  return 0;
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
  const bool opens = handshake_flags(skb, packet) == TCP_SYN;
  struct zq_flow_facts* known = bpf_map_lookup_elem(&zq_outgoing, &flow);
  if (known) {
    if (known->dropped == 0) known->opens = opens;
    __sync_fetch_and_add(&known->dropped, 1);
    return 0;
  }
  struct zq_flow_facts first = {.dropped = 1, .opens = opens};
  if (knows_cgroups && !has_inside) first.cgroup = bpf_skb_cgroup_id(skb);
  bpf_map_update_elem(&zq_outgoing, &flow, &first, BPF_NOEXIST);
  return 0;
}
