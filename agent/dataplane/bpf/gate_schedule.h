/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Reads the fault schedule and the lease that keeps it active, and updates the packet counters. */
#pragma once

#include "bpf/gate_maps.h"

// Returns the fault schedule's entry for a peer group and direction, or NULL.
static __always_inline const struct zq_schedule_entry* find_entry(__u32 group, const __u32 direction) {
  if (!scheduled[(group * ZQ_DIRECTIONS + direction) % ZQ_SCHEDULE_FLAGS]) return NULL;
  __u32 zero = 0;
  void* schedule = bpf_map_lookup_elem(&zq_schedule, &zero);
  const struct zq_schedule_key key = {.direction = direction, .group = group};
  return schedule ? bpf_map_lookup_elem(schedule, &key) : NULL;
}

enum lease_state { LEASE_HELD, LEASE_NONE_YET, LEASE_LAPSED };

static __always_inline enum lease_state read_lease(__u64 now) {
  __u32 zero = 0;
  volatile struct zq_lease* lease = bpf_map_lookup_elem(&zq_lease, &zero);
  if (!lease) return LEASE_NONE_YET;
  const __u64 until = lease->until_ns;
  if (until == 0) return LEASE_NONE_YET;
  // Mark an expired lease permanently, so that a concurrent renewal finds the mark after its write and fails.
  if (now >= until) lease->lapsed = 1;
  return lease->lapsed ? LEASE_LAPSED : LEASE_HELD;
}

static __always_inline void count_passed(struct zq_counter* counter, const struct __sk_buff* skb) {
  counter->passed_packets += 1;
  counter->passed_bytes += skb->len;
}

static __always_inline void count_exempted(int found, const struct __sk_buff* skb) {
  const __u32 index = (__u32)found - 1;
  struct zq_exempted* exempted = bpf_map_lookup_elem(&zq_exempted, &index);
  if (!exempted) return;
  exempted->packets += 1;
  exempted->bytes += skb->len;
}

static __always_inline void note_dropped(struct zq_evidence* evidence, struct zq_counter* counter,
                                         const struct __sk_buff* skb, __u64 now) {
  evidence->dropped_packets += 1;
  evidence->dropped_bytes += skb->len;
  if (evidence->first_dropped_mono_ns == 0) evidence->first_dropped_mono_ns = now;
  evidence->last_dropped_mono_ns = now;
  counter->dropped_packets += 1;
  counter->dropped_bytes += skb->len;
}
