/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Counts path probes per device before any fault starts, to verify that each packet passes the gate exactly once. */
#pragma once

#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"

__attribute__((noinline)) int count_probe(struct __sk_buff* skb, packet_ref lent, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  read_transport(skb, ref_of(packet));
  const __u16 port = probe_port;
  const bool seen =
      packet->protocol == IPPROTO_UDP && packet->has_ports && packet->port[0] == port && packet->port[1] == port;
  if (!seen && !is_encrypted(packet)) return 0;
  struct zq_probe_key key = {.ifindex = skb->ifindex, .direction = direction};
  key.peer = direction == ZQ_EGRESS ? packet->destination : packet->source;
  struct zq_probe_count* count = bpf_map_lookup_elem(&zq_probes, &key);
  if (!count) {
    const struct zq_probe_count none = {};
    bpf_map_update_elem(&zq_probes, &key, &none, BPF_NOEXIST);
    count = bpf_map_lookup_elem(&zq_probes, &key);
    if (!count) return 0;
  }
  if (seen) {
    __sync_fetch_and_add(&count->seen, 1);
  } else {
    __sync_fetch_and_add(&count->veiled, 1);
  }
  return 0;
}
