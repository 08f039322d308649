/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Finds the sets of pods to which the ends of a packet belong, for faults that select pods. */
#pragma once

#include "bpf/gate_packet.h"

// See PodAddresses in agent/base/address_map.h.
struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, ZQ_MAX_PODS);
  __type(key, struct zq_address);
  __type(value, __u8);
} zq_pods SEC(".maps");

// For each local address, the sets of pods whose faults have spared one of its packets. The gate learns of a
// new pod with a delay, and this shows whether the pod used that time.
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, ZQ_MAX_SPARED);
  __type(key, struct zq_address);
  __type(value, __u8);
} zq_spared SEC(".maps");

// The sets of the packet that this CPU is matching. transport_word() has no room for them.
struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, __u32);
} zq_pod_sets SEC(".maps");

static __always_inline __u32* current_pod_sets(void) { return bpf_map_lookup_elem(&zq_pod_sets, &(__u32){0}); }

static __always_inline __u32 pod_sets_of(const struct packet* packet) {
  const __u8* source = bpf_map_lookup_elem(&zq_pods, &packet->source);
  const __u32 sets = source ? *source : 0;
  const __u8* destination = bpf_map_lookup_elem(&zq_pods, &packet->destination);
  return destination ? sets | *destination : sets;
}

// Sets current_pod_sets(). `has_inside` says that read_inside() has found an inner packet. `selected` has the sets
// that faults on the packet's path select.
__attribute__((noinline)) int find_pod_sets(packet_ref lent, __u32 has_inside, __u32 selected, __u32 direction) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  __u32* sets = current_pod_sets();
  if (!sets) return 0;
  // Older kernels take a map's key only from the stack or from another map.
  packet = keep_packet(packet, DECIDED);
  if (!packet) return 0;
  *sets = pod_sets_of(packet);
  if (has_inside) {
    packet = bpf_map_lookup_elem(&zq_packets, &(__u32){INSIDE});
    if (!packet) return 0;
    *sets |= pod_sets_of(packet);
  }
  const __u64 now = bpf_ktime_get_ns();
  if ((*sets & selected) == selected || now < faults_from_ns || now >= faults_until_ns) return 0;
  const struct zq_address* near = direction == ZQ_EGRESS ? &packet->source : &packet->destination;
  const __u8* known = bpf_map_lookup_elem(&zq_spared, near);
  const __u8 before = known ? *known : 0;
  const __u8 spared = before | (selected & ~*sets);
  if (spared != before) bpf_map_update_elem(&zq_spared, near, &spared, BPF_ANY);
  return 0;
}
