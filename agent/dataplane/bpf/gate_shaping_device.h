/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Moves packets that need a queue from the gate to a shaping device, whose root qdisc holds the queues, and back to
 * the gate on their original device. */
#pragma once

#include "bpf/gate_jitter.h"
#include "bpf/gate_maps.h"

// Returns the zq_shaping_devs entry of the device that queues (delays or rate-limits) this direction's packets, or 0.
static __always_inline __u32 shaping_device_of(__u32 direction) {
  volatile __u32* shaping_device = bpf_map_lookup_elem(&zq_shaping_devs, &direction);
  return shaping_device ? *shaping_device : 0;
}

// Returns whether the shaping device exists and is being served. After a stall of the whole machine, which is common in
// VMs, a packet may find the heartbeat expired before the delay line's thread runs again. The thread therefore gets a
// grace period from the first such packet.
static __always_inline bool shaping_device_alive(__u32 direction, __u64 now) {
  const __u32 shaping_device = shaping_device_of(direction);
  if (!(shaping_device & ZQ_IS_DELAY_LINE)) return shaping_device != 0;
  __u32 zero = 0;
  volatile __u64* alive_until = bpf_map_lookup_elem(&zq_line, &zero);
  if (!alive_until) return false;
  const __u64 until = *alive_until;
  if (until == 0) return false;  // the delay line has shut down
  if (now < until) return true;
  if (doubted_stamp != until) {
    doubted_since_ns = now;
    doubted_stamp = until;
  }
  return now < doubted_since_ns + ZQ_LINE_GRACE_NS;
}

// Pushes a VLAN tag from which the delay line reads the packet's class and uplink.
static __always_inline bool tag_for_line(struct __sk_buff* skb) {
  const __u32 device = skb->ifindex;
  const __u32 class_id = skb->tc_index & ZQ_CLASS_MASK;
  for (__u32 slot = 0; slot < ZQ_MAX_UPLINKS; ++slot) {
    if (uplink_slot[slot] != device) continue;
    return bpf_skb_vlan_push(skb, bpf_htons(ETH_P_8021AD), (__u16)(slot << 10 | class_id)) == 0;
  }
  return false;
}

// Adds an Ethernet header to a packet without one, as shaping devices require. The kernel removes it on the way back.
static __always_inline bool add_link_header(struct __sk_buff* skb) {
  const __u32 device = skb->ifindex;
  bool bare = false;
  for (__u32 i = 0; i < ZQ_MAX_UPLINKS; ++i) {
    if (bare_uplink[i] != 0 && bare_uplink[i] == device) bare = true;
  }
  if (!bare) return true;
  const __u16 protocol = (__u16)skb->protocol;
  return bpf_skb_change_head(skb, ETH_HLEN, 0) == 0 &&
         bpf_skb_store_bytes(skb, offsetof(struct ethhdr, h_proto), &protocol, sizeof protocol, 0) == 0;
}

// Sends a packet to the shaping device with its queue. This is a tail call, as the kernel clears the program array when
// the agent dies. The shaping devices are gone then too, and packets pass without them.
static __always_inline int queue_up(struct __sk_buff* skb, const __u32 direction) {
  if (direction == ZQ_EGRESS) {
    skb->tc_index = (__u16)(ZQ_STAMP_HELD | (skb->tc_index & ZQ_CLASS_MASK));
  }
  bpf_tail_call(skb, &zq_tails, ZQ_ENTER_SHAPER);
  skb->tc_index = 0;
  return TC_ACT_UNSPEC;
}

SEC("tc")
int zq_enter_shaper(struct __sk_buff* skb) {
  const __u32 direction = stamp_of(skb) == ZQ_STAMP_HELD ? ZQ_EGRESS : ZQ_INGRESS;
  const __u32 shaping_device = shaping_device_of(direction);
  if (shaping_device == 0) {
    skb->tc_index = 0;
    return TC_ACT_UNSPEC;
  }
  const __u32 class_id = skb->tc_index & ZQ_CLASS_MASK;
  const bool timed = !(shaping_device & ZQ_IS_DELAY_LINE) && bpf_map_lookup_elem(&zq_jitters, &class_id) != NULL;
  const __u32 flow = timed ? flow_of(skb, direction) : 0;
  if (!add_link_header(skb)) return bpf_redirect(0, 0);  // out of memory
  if (timed) {
    mark_as_timed(skb, flow);
    // Queue a clone, which belongs to no socket. The original would count as unsent while it waits, and TCP limits the
    // amount of unsent data per socket.
    bpf_clone_redirect(skb, shaping_device, 0);
    return bpf_redirect(0, 0);
  }
  if (!(shaping_device & ZQ_IS_DELAY_LINE)) {
    bpf_set_hash(skb, skb->ifindex);
  } else if (!tag_for_line(skb)) {
    return bpf_redirect(0, 0);
  }
  return bpf_redirect(shaping_device & ~ZQ_IS_DELAY_LINE, 0);
}

// Redirects a packet that leaves a shaping device back to its original device. Runs on the exit device, zq-exit.
SEC("tc")
int zq_leave_shaper(struct __sk_buff* skb) {
  if (is_timed(skb)) {
    const __u32 next_shaping_device = end_wait(skb);
    if (next_shaping_device != 0) return bpf_redirect(next_shaping_device, 0);
  }
  const __u32 device = skb->hash;
  const __u32 stamp = stamp_of(skb);
  if (stamp != ZQ_STAMP_HELD && stamp != ZQ_STAMP_QUEUE) {
    return bpf_redirect(0, 0);  // drop the kernel's own packets, which the gate did not queue
  }
  bpf_set_hash_invalid(skb);
  if (stamp == ZQ_STAMP_HELD) return bpf_redirect(device, 0);
  // Use the mark, which is cleared between namespaces, so that another node's gate cannot misread it.
  skb->mark = ZQ_LINE_MARK | (skb->tc_index & ZQ_CLASS_MASK);
  skb->tc_index = 0;
  return bpf_redirect(device, BPF_F_INGRESS);
}

// Classifies packets on the root qdisc of a shaping device.
SEC("tc")
int zq_class(struct __sk_buff* skb) {
  const __u32 class_id = skb->tc_index & ZQ_CLASS_MASK;
  if (is_timed(skb)) {
    skb->tstamp = time_to_leave(class_id, skb->hash, bpf_ktime_get_ns());
    return (int)(ZQ_SHAPING_MAJOR | ZQ_TIMED_CLASS | class_id);
  }
  const __u32 stamp = stamp_of(skb);
  if (stamp != ZQ_STAMP_QUEUE && stamp != ZQ_STAMP_HELD) return 0;  // no match
  return (int)(ZQ_SHAPING_MAJOR | class_id);
}
