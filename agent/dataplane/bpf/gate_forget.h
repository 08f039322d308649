/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Tells the TCP connections that were opened after a peer's return from those that it has forgotten. The gate cannot
 * know the earlier ones, so it lists the later ones. See Treatment::kForget in agent/base/schedule.h. */
#pragma once

#include "bpf/gate_packet.h"
#include "bpf/gate_server.h"

// The key has the node's end first. No entry is evicted, because its connection would count as forgotten.
struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, 1 << 16);
  __type(key, struct zq_outgoing_flow);
  __type(value, __u8);
} zq_reopened SEC(".maps");

enum connection_age { IS_FORGOTTEN, IS_TOO_EARLY, IS_NEW, IS_UNLISTED };

// Returns a connection_age. `is_back` says that the peer accepts connections again.
__attribute__((noinline)) int find_age(struct __sk_buff* skb, packet_ref lent, __u32 direction, __u32 is_back) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return IS_TOO_EARLY;
  if (!packet->has_ports) return is_back ? IS_NEW : IS_TOO_EARLY;
  const bool opens = (tcp_flags(skb, packet) & (TCP_SYN | TCP_ACK)) == TCP_SYN;
  if (!is_back) return opens ? IS_TOO_EARLY : IS_FORGOTTEN;
  struct zq_outgoing_flow flow = {packet->source, packet->destination, {packet->port[0], packet->port[1]}, 0};
  if (direction == ZQ_INGRESS)
    flow = (struct zq_outgoing_flow){packet->destination, packet->source, {flow.port[1], flow.port[0]}, 0};
  if (!opens) return bpf_map_lookup_elem(&zq_reopened, &flow) ? IS_NEW : IS_FORGOTTEN;
  const __u8 listed = 1;
  return bpf_map_update_elem(&zq_reopened, &flow, &listed, BPF_ANY) == 0 ? IS_NEW : IS_UNLISTED;
}
