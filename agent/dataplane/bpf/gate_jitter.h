/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Jitter that preserves packet order within a flow. sch_netem reorders packets, so the gate gives each packet a
 * departure time that is never earlier than that of the flow's previous packet, and sch_fq holds it until then. */
#pragma once

#include "agent/base/flow_hash.h"
#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_probability.h"

#define PRIORITY_MASK 15
#define PRIORITY_CONTROL 7     /* TC_PRIO_CONTROL */
#define DEVICE_WORD 4          /* index in skb->cb; qdiscs use the words before it */
#define WAS_CONTROL (1U << 31) /* flag in that word: the priority was PRIORITY_CONTROL */

static __always_inline bool is_timed(const struct __sk_buff* skb) {
  const __u32 stamp = stamp_of(skb);
  return stamp == ZQ_STAMP_TIMED || stamp == ZQ_STAMP_TIMED_IN;
}

// Returns the packet's flow hash. The two directions of a connection are separate flows.
static __always_inline __u32 flow_of(struct __sk_buff* skb, __u32 direction) {
  struct packet blank = {};
  struct packet* packet = begin_packet(&blank, QUEUED);
  if (!packet) return 0;
  if (parse(skb, ref_of(packet))) read_transport(skb, ref_of(packet));
  return zq_mix((__u32)connection_number(ref_of(packet)), direction);
}

static __always_inline void mark_as_timed(struct __sk_buff* skb, __u32 flow) {
  const __u32 class_id = skb->tc_index & ZQ_CLASS_MASK;
  const bool out = stamp_of(skb) == ZQ_STAMP_HELD;
  skb->tc_index = (__u16)((out ? ZQ_STAMP_TIMED : ZQ_STAMP_TIMED_IN) | class_id);
  __u32 device = skb->ifindex;
  // sch_fq does not hold packets of this priority at all.
  if ((skb->priority & PRIORITY_MASK) == PRIORITY_CONTROL) {
    skb->priority -= 1;
    device |= WAS_CONTROL;
  }
  skb->cb[DEVICE_WORD] = device;
  bpf_set_hash(skb, flow);  // sch_fq identifies flows by this hash
}

// Returns the departure time of a packet that arrives now. The caller holds the queue's lock.
static __always_inline __u64 time_to_leave(__u32 class_id, __u32 flow, __u64 now) {
  struct zq_jitter* jitter = bpf_map_lookup_elem(&zq_jitters, &class_id);
  const __u32 place = flow % ZQ_FLOWS;
  struct zq_flow* last = bpf_map_lookup_elem(&zq_flows, &place);
  if (!jitter || !last) return now;
  const __u64 random = next_random(jitter->correlation, &jitter->last);
  const __s64 value = jitter->value[random * ZQ_JITTER_VALUES >> 32];
  const __s64 offset = (__s64)jitter->jitter_ns * value >> 13;
  const __s64 delay = (__s64)jitter->delay_ns + offset;
  const __u64 leaves = delay > 0 ? now + (__u64)delay : now;
  if (last->flow != flow || leaves > last->leaves_ns) {
    last->flow = flow;
    last->leaves_ns = leaves;
  }
  return last->leaves_ns;
}

// Ends a packet's delay. Returns the index of the device on which it has to queue next, or 0.
static __always_inline __u32 end_wait(struct __sk_buff* skb) {
  const __u32 class_id = skb->tc_index & ZQ_CLASS_MASK;
  const bool out = stamp_of(skb) == ZQ_STAMP_TIMED;
  skb->tc_index = (__u16)((out ? ZQ_STAMP_HELD : ZQ_STAMP_QUEUE) | class_id);
  skb->tstamp = 0;  // receivers would take this departure time for the arrival time
  const __u32 device = skb->cb[DEVICE_WORD];
  if (device & WAS_CONTROL) skb->priority += 1;
  bpf_set_hash(skb, device & ~WAS_CONTROL);
  const struct zq_jitter* jitter = bpf_map_lookup_elem(&zq_jitters, &class_id);
  return jitter ? jitter->next_shaping_device : 0;
}
