/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* The drop-only gate on the loopback device, and on a tunnel whose content and remote endpoint are unknown. See
 * Backstop in gate/uplink.h. */
#pragma once

#include "bpf/gate_address_map.h"
#include "bpf/gate_many.h"
#include "bpf/gate_schedule.h"
#include "bpf/gate_segment.h"
#include "bpf/gate_size.h"
#include "bpf/gate_unattributed.h"

#define DNS_PORT 53

static __always_inline bool is_backstop(const struct __sk_buff* skb) {
  return has_backstops && role_of_device(skb) >= ZQ_BACKSTOP;
}

// Drops or passes a packet on a tunnel that the gate on the NIC cannot parse. Passing packets are counted on the NIC.
__attribute__((noinline)) int stop_in_tunnel(struct __sk_buff* skb, __u32 direction) {
  const struct packet blank = {};
  struct packet* packet = keep_packet(&blank, DECIDED);
  if (!packet || !parse(skb, ref_of(packet))) return TC_ACT_UNSPEC;
  const bool egress = direction == ZQ_EGRESS;
  // Docker translates the port of a query before it reaches the device, so only the reply shows that it is DNS.
  const bool on_loopback = role_of_device(skb) == ZQ_LOOPBACK;
  if (on_loopback && egress) return TC_ACT_UNSPEC;
  const __u32 peer =
      on_loopback ? outside_group : find_place(egress ? &packet->destination : &packet->source, packet->v4);
  const __u32 local = find_near_place(packet, egress);
  if (peer == NO_GROUP || (local != NO_GROUP && group_at(local) != own_group)) return TC_ACT_UNSPEC;
  const struct zq_schedule_entry* entry = find_entry(group_at(peer), direction);
  if (!entry) return TC_ACT_UNSPEC;
  const __u64 now = bpf_ktime_get_ns();
  read_transport(skb, ref_of(packet));
  if (on_loopback && packet->port[0] != bpf_htons(DNS_PORT)) return TC_ACT_UNSPEC;
  if (entry->pod_sets) find_pod_sets(ref_of(packet), false, entry->pod_sets, direction);
  const __u32 size = entry->sized ? find_wire_size(skb, ref_of(packet)) : 0;
  const __u64 transport = with_size(transport_word(packet, network_bit(peer) | network_bit(local)), size);
  const bool to_many = !egress && local == NO_GROUP && is_sent_to_many(skb, packet, direction);
  const __u32 found = find_segment(entry, transport, now, to_many);
  if (found == NO_SEGMENT || read_lease(now) != LEASE_HELD || find_exemption(skb, ref_of(packet), direction)) {
    return TC_ACT_UNSPEC;
  }
  const struct zq_segment* segment = segment_at(entry, found);
  // A node that has lost everything outside it still reaches itself.
  if (on_loopback && (segment->sides == 0 || segment->treatment == ZQ_IMPAIR)) return TC_ACT_UNSPEC;
  if (segment->treatment == ZQ_IMPAIR) {
    const bool is_proven = role_of_device(skb) == ZQ_PROBED_BACKSTOP && segment->protocol == 0 && segment->sides == 0 &&
                           segment->pod_set == 0;
    struct zq_unattributed* counts = is_proven ? NULL : find_unattributed(skb);
    if (counts) counts->tunnelled_packets += 1;
    return TC_ACT_UNSPEC;
  }
  const __u32 index = group_at(peer) * ZQ_DIRECTIONS + direction;
  struct zq_counter* counter = bpf_map_lookup_elem(&zq_counters, &index);
  struct zq_evidence* evidence = find_evidence(entry, segment);
  if (counter && evidence) note_dropped(evidence, counter, skb, now);
  return bpf_redirect(0, 0);
}
