/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Records outgoing packets whose source is not in this node's group. The source may be a VM or a user-space network
 * stack on this node, whose addresses are in no kernel table. The agent decides whether it belongs to the node. */
#pragma once

#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"

__attribute__((noinline)) int note_sighting(struct __sk_buff* skb, packet_ref lent) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  const struct zq_address source = packet->source;
  const struct zq_sighting sighting = {.at_ns = bpf_ktime_get_ns(), .from = skb->ingress_ifindex};
  struct zq_sighting* known = bpf_map_lookup_elem(&zq_sightings, &source);
  if (known) {
    known->at_ns = sighting.at_ns;
    known->from = sighting.from;
  } else {
    has_sightings = 1;
    bpf_map_update_elem(&zq_sightings, &source, &sighting, BPF_ANY);
  }
  return 0;
}
