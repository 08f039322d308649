// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// The gate: a BPF packet filter that passes, drops, rejects or impairs every packet on a node's uplinks (its NICs).
// It uses no kernel types and no feature newer than Linux 5.17; gate_older.h describes the build for 5.10.
// libbpf's headers need linux/bpf.h first.
// clang-format off
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <linux/pkt_cls.h>
#include <stdbool.h>
#include <stddef.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>
// clang-format on

#include "bpf/gate_address_map.h"
#include "bpf/gate_backstop.h"
#include "bpf/gate_claim.h"
#include "bpf/gate_forget.h"
#include "bpf/gate_many.h"
#include "bpf/gate_maps.h"
#include "bpf/gate_outgoing.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_probability.h"
#include "bpf/gate_probe.h"
#include "bpf/gate_schedule.h"
#include "bpf/gate_segment.h"
#include "bpf/gate_server.h"
#include "bpf/gate_shaping_device.h"
#include "bpf/gate_shared.h"
#include "bpf/gate_sighting.h"
#include "bpf/gate_size.h"
#include "bpf/gate_tunnel.h"
#include "bpf/gate_unattributed.h"

#define FIRST_PASS 0xffffffffU
#define FAMILY_V4 2  // AF_INET, for which BPF has no header

char zq_license[] SEC("license") = "Dual BSD/GPL";

// Reports a rejected packet to the agent, which sends the TCP reset or ICMP error. See zq_rejected for `reset_at`.
__attribute__((noinline)) int report_rejected(struct __sk_buff* skb, packet_ref lent, __u32 direction, __u64 reset_at) {
  struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  struct zq_rejected* event = bpf_ringbuf_reserve(&zq_rejects, sizeof *event, 0);
  if (!event) {
    __sync_fetch_and_add(&rejects_unheard, 1);
    return 0;
  }
  // Copy the largest of the sizes below that the packet has. That is enough to build the TCP reset or ICMP error.
  __u32 length = 0;
  const __u32 start = packet->start;
  const __u32 at = packet->header;
  if (read_bytes(skb, start, at, event->bytes, ZQ_REJECTED_BYTES)) {
    length = ZQ_REJECTED_BYTES;
  } else if (read_bytes(skb, start, at, event->bytes, 80)) {
    length = 80;
  } else if (read_bytes(skb, start, at, event->bytes, 60)) {
    length = 60;
  } else if (read_bytes(skb, start, at, event->bytes, 48)) {
    length = 48;
  } else if (read_bytes(skb, start, at, event->bytes, 40)) {
    length = 40;
  } else if (read_bytes(skb, start, at, event->bytes, 28)) {
    length = 28;
  }
  event->direction = direction;
  event->ifindex = skb->ifindex;
  event->length = length;
  event->reserved = 0;
  event->reset_at = reset_at;
  bpf_ringbuf_submit(event, 0);
  return 0;
}

// Duplicates a packet. The copy passes the gate again, and its tc_index stamp keeps the gate from impairing it twice.
static __always_inline bool send_copy(struct __sk_buff* skb, __u32 direction, __u32 class_id) {
  const __u16 before = (__u16)skb->tc_index;
  skb->tc_index = (__u16)(ZQ_STAMP_COPY | class_id);
  const long failed = bpf_clone_redirect(skb, skb->ifindex, direction == ZQ_INGRESS ? BPF_F_INGRESS : 0);
  skb->tc_index = before;
  return failed == 0;
}

static __always_inline int impair(struct __sk_buff* skb, const struct packet* packet,
                                  const struct zq_schedule_entry* entry, const struct zq_segment* segment,
                                  struct zq_evidence* evidence, struct zq_counter* counter, __u64 transport, __u64 now,
                                  const __u32 direction) {
  const __u32 wire_packets = skb->gso_segs;
  evidence->impaired_packets += 1;
  evidence->impaired_bytes += skb->len;
  evidence->impaired_segments += count_wire_packets(skb);
  if (evidence->first_impaired_mono_ns == 0) evidence->first_impaired_mono_ns = now;
  evidence->last_impaired_mono_ns = now;

  __u32 class_id = segment->class_id & ZQ_CLASS_MASK;
  // A decrypted packet would lose its IPsec state in a shaping device or in a copy, and the kernel would then drop it.
  const bool unserved = class_id != 0 && (packet->unwrapped || !shaping_device_alive(direction, now));
  if (unserved) class_id = 0;
  if (segment->probability != 0) {
    __u32 key = segment->probability - 1;
    volatile struct zq_probability* probability = bpf_map_lookup_elem(&zq_loss_models, &key);
    if (!probability) return TC_ACT_UNSPEC;
    const __u32 gray = probability->gray;
    if (gray != 0 && !entry->scoped) read_inside(skb, ref_of(packet), 0, direction);
    if (gray != 0 && in_gray_connection(skb, packet, gray, entry, segment, evidence, direction)) {
      evidence->gray_packets += 1;
      counter->lost_packets += 1;
      return TC_ACT_STOLEN;
    }
    const bool twice = !packet->unwrapped && happens(probability->duplicate);
    const bool lost = loses(key);
    if (lost) {
      evidence->lost_packets += 1;
      if (!twice) {
        counter->lost_packets += 1;
        return TC_ACT_STOLEN;
      }
    }
    // As in netem, a packet that is both lost and duplicated is delivered once.
    if (twice && (lost || send_copy(skb, direction, class_id))) {
      evidence->duplicated_packets += 1;
      if (!lost) {
        counter->duplicated_packets += 1;
        if (class_id != 0) evidence->queued_segments += wire_packets ? wire_packets : 1;
      }
    }
  }
  if (entry->noted) note_passage(entry, transport, now);
  count_passed(counter, skb);
  if (unserved) counter->unqueued_packets += 1;
  if (class_id != 0) {
    counter->queued_packets += 1;
    evidence->queued_segments += wire_packets ? wire_packets : 1;
    skb->tc_index = (__u16)(ZQ_STAMP_QUEUE | class_id);
  }
  return TC_ACT_UNSPEC;
}

static __always_inline int treat(struct __sk_buff* skb, struct packet* packet, const struct zq_schedule_entry* entry,
                                 const struct zq_segment* segment, struct zq_counter* counter, __u64 transport,
                                 __u64 now, const __u32 direction) {
  struct zq_evidence* evidence = find_evidence(entry, segment);
  if (!evidence) return TC_ACT_UNSPEC;
  const enum lease_state lease = read_lease(now);
  const int exempt = find_exemption(skb, ref_of(packet), direction);
  if (exempt) {
    evidence->exempt_packets += 1;
    counter->exempt_packets += 1;
    count_exempted(exempt, skb);
    return TC_ACT_UNSPEC;
  }
  if (lease != LEASE_HELD) {
    evidence->passed_packets += 1;
    if (lease == LEASE_LAPSED && evidence->first_passed_mono_ns == 0) evidence->first_passed_mono_ns = now;
    count_passed(counter, skb);
    return TC_ACT_UNSPEC;
  }
  if (segment->treatment == ZQ_IMPAIR)
    return impair(skb, packet, entry, segment, evidence, counter, transport, now, direction);
  if (segment->treatment == ZQ_REJECT) {
    counter->rejected_packets += 1;
    report_rejected(skb, ref_of(packet), direction, 0);
  }
  if (segment->treatment == ZQ_FORGET) {
    const int age = find_age(skb, ref_of(packet), direction, now >= segment->back);
    // The run is then invalid, instead of blaming a program for a connection that should work.
    if (age == IS_UNLISTED) evidence->passed_packets += 1;
    if (age >= IS_NEW) {
      count_passed(counter, skb);
      return TC_ACT_UNSPEC;
    }
    if (age == IS_FORGOTTEN)
      report_rejected(skb, ref_of(packet), direction, segment->resets ? segment->back : segment->until);
  }
  note_dropped(evidence, counter, skb, now);
  if (direction == ZQ_EGRESS) {
    read_transport(skb, ref_of(packet));
    const bool has_inside = read_inside(skb, ref_of(packet), 0, direction) != 0;
    count_dropped_flow(skb, ref_of(packet), has_inside);
  }
  return TC_ACT_STOLEN;
}

// Returns the verdict for a packet that comes back from a delay or rate queue. The gate counted it before queueing it.
static __always_inline int second_pass(struct __sk_buff* skb, struct packet* packet,
                                       const struct zq_schedule_entry* entry, __u32 found, __u32 class_id, __u64 now,
                                       const __u32 direction) {
  if (found != NO_SEGMENT) {
    const struct zq_segment* segment = segment_at(entry, found);
    if (segment->treatment != ZQ_IMPAIR && read_lease(now) == LEASE_HELD &&
        !find_exemption(skb, ref_of(packet), direction)) {
      struct zq_evidence* evidence = find_evidence(entry, segment);
      if (evidence) {
        evidence->held_dropped_packets += 1;
        evidence->last_held_mono_ns = now;
      }
      return TC_ACT_STOLEN;
    }
  }
  const __u32 ended = class_id != 0 ? find_ended(entry, class_id, now) : NO_SEGMENT;
  if (ended != NO_SEGMENT) {
    struct zq_evidence* evidence = find_evidence(entry, segment_at(entry, ended));
    if (evidence) {
      evidence->held_passed_packets += 1;
      evidence->last_held_mono_ns = now;
    }
  }
  return TC_ACT_UNSPEC;
}

// Passes a duplicate packet that send_copy() made. If the duplicate must be queued, writes the queue's id to tc_index.
static __always_inline int pass_copy(struct __sk_buff* skb) {
  const __u32 class_id = skb->tc_index & ZQ_CLASS_MASK;
  skb->tc_index = class_id != 0 ? (__u16)(ZQ_STAMP_QUEUE | class_id) : 0;
  return TC_ACT_UNSPEC;
}

static __always_inline __u16 routed_here(void) { return ZQ_STAMP_ROUTED | (seen_here & ZQ_CLASS_MASK); }

// Sets the packet's source to that of its outer IPsec packet. Returns whether that address is IPv4.
static __always_inline bool take_sender(struct packet* packet, const struct bpf_xfrm_state* envelope) {
  packet->unwrapped = true;
  if (envelope->family == FAMILY_V4) {
    map_v4(&packet->source, envelope->remote_ipv4);
    return true;
  }
  __builtin_memcpy(&packet->source, envelope->remote_ipv6, sizeof packet->source);
  return false;
}

// Returns whether a fault currently drops or rejects all packets of the group in this direction.
__attribute__((noinline)) int drops_all(__u32 group, __u32 direction) {
  const struct zq_schedule_entry* entry = find_entry(group, direction);
  if (!entry) return false;
  const __u64 now = bpf_ktime_get_ns();
  const __u32 found = find_segment(entry, 0, now, true);
  return found != NO_SEGMENT && segment_at(entry, found)->treatment != ZQ_IMPAIR && read_lease(now) == LEASE_HELD;
}

// Returns whether to drop an ARP or NDP message because its sender claims an address from across a partition.
static __always_inline bool hides_claim(struct __sk_buff* skb, struct packet* packet) {
  const __u32 group = find_claimant(skb, ref_of(packet));
  return group != NO_GROUP && drops_all(group, ZQ_INGRESS);
}

// Chooses the group whose faults apply to a packet whose remote address belongs to no node. Returns it as an address
// map value (group and network), or NO_GROUP if no fault applies. `place` is that value for the remote address. Also
// counts traffic with undeclared addresses.
static __always_inline __u32 place_external(struct __sk_buff* skb, struct packet* packet, __u32 place,
                                            const bool first_pass, const __u32 direction) {
  if (first_external_group != 0) {
    const int audience = find_audience(skb, ref_of(packet), direction);
    if (audience == FOR_THE_LINK) return NO_GROUP;
    if (audience == FOR_ONE && place != NO_GROUP) return place;
    const __u32 group = audience == FOR_MANY ? forwarded_group : outside_group;
    if (group != 0 && drops_all(group, direction)) return group;
    place = audience == FOR_ONE && group != 0 ? group : NO_GROUP;
  }
  if (first_pass) count_undeclared_peer(skb, ref_of(packet), direction);
  return place;
}

// Returns the verdict for a packet whose group has a fault schedule. The `place` arguments are address map values
// (group and network). `held` is FIRST_PASS, or the class of the queue that the packet comes from.
static __always_inline int follow_schedule(struct __sk_buff* skb, struct packet* packet,
                                           const struct zq_schedule_entry* entry, struct zq_counter* counter,
                                           const __u32 peer_place, const __u32 local_place, const __u32 held,
                                           const __u32 direction) {
  const __u64 now = bpf_ktime_get_ns();
  __u64 transport = 0, inside = 0;
  if (entry->scoped) {
    const __u64 networks = network_bit(peer_place) | network_bit(local_place);
    read_transport(skb, ref_of(packet));
    transport = transport_word(packet, networks);
    inside = read_inside(skb, ref_of(packet), networks, direction);
    if (entry->pod_sets) find_pod_sets(ref_of(packet), inside != 0, entry->pod_sets, direction);
    const __u32 size = entry->sized ? find_wire_size(skb, ref_of(packet)) : 0;
    transport = with_size(transport, size);
    inside = with_size(inside, size);
  }
  __u32 found = find_segment(entry, transport, now, packet->to_many);
  if (inside != 0) {
    const __u32 other = find_segment(entry, inside, now, packet->to_many);
    if (other < found) found = other;
  }
  if (held != FIRST_PASS) return second_pass(skb, packet, entry, found, held, now, direction);
  if (entry->scoped && hides_ports(packet) && may_match(entry, packet, transport, found)) {
    count_hidden(skb, ref_of(packet));
  }
  if (found != NO_SEGMENT) {
    const struct zq_segment* segment = segment_at(entry, found);
    if (direction != ZQ_EGRESS || segment->treatment != ZQ_IMPAIR || skb->tc_index != routed_here()) {
      return treat(skb, packet, entry, segment, counter, transport, now, direction);
    }
  }
  if (entry->noted) note_passage(entry, transport, now);
  count_passed(counter, skb);
  return TC_ACT_UNSPEC;
}

// Returns the verdict for a packet. `held` is FIRST_PASS, or the class of the queue that the packet comes from (0 if
// unknown). `envelope` is the IPsec state of a packet that the kernel decrypted before the gate, otherwise NULL.
static __always_inline int decide(struct __sk_buff* skb, const __u32 direction, const __u32 held,
                                  const struct bpf_xfrm_state* envelope) {
  struct packet blank = {};
  struct packet* packet = begin_packet(&blank, DECIDED);
  if (!packet) return TC_ACT_UNSPEC;
  const bool first_pass = held == FIRST_PASS;
  const bool egress = direction == ZQ_EGRESS;
  const bool parsed = parse(skb, ref_of(packet));
  if (!parsed && first_pass) count_unreadable(skb, direction);
  const bool finds_neighbours =
      parsed ? !packet->v4 && packet->protocol == IPPROTO_ICMPV6 : (__u16)skb->protocol == bpf_htons(ETH_P_ARP);
  if (finds_neighbours && !egress && !transit_zones && !has_container_ports && hides_claim(skb, packet)) {
    return TC_ACT_STOLEN;
  }
  if (!parsed) return TC_ACT_UNSPEC;
  const bool peer_v4 = envelope ? take_sender(packet, envelope) : packet->v4;
  __u32 peer_place = find_place(egress ? &packet->destination : &packet->source, peer_v4);
  if (is_external(peer_place) && !transit_zones && may_be_envelope(packet)) {
    const __u32 relayed = find_relayed(skb, ref_of(packet), direction);
    if (relayed != NO_GROUP) peer_place = relayed;
  }
  if (is_external(peer_place) && !transit_zones) {
    peer_place = place_external(skb, packet, peer_place, first_pass, direction);
  }
  if (peer_place == NO_GROUP) {
    // Only forwarded packets need their source looked up in the address map too; locally generated ones skip that.
    if (first_pass && !transit_zones && egress && skb->ingress_ifindex != 0 &&
        group_at(find_place(&packet->source, packet->v4)) != own_group) {
      note_sighting(skb, ref_of(packet));
    }
    return TC_ACT_UNSPEC;
  }
  const __u32 local_place = find_near_place(packet, egress);
  __u32 group = group_at(peer_place);
  const __u32 local = group_at(local_place);
  if (transit_zones) {
    group = egress ? find_transit(local, group) : find_transit(group, local);
    if (group == NO_GROUP) return TC_ACT_UNSPEC;
  }
  if (egress && first_pass && !transit_zones && local != own_group) note_sighting(skb, ref_of(packet));
  const __u32 index = group * ZQ_DIRECTIONS + direction;
  struct zq_counter* counter = bpf_map_lookup_elem(&zq_counters, &index);
  if (!counter) return TC_ACT_UNSPEC;
  if (!transit_zones && local != NO_GROUP && local != own_group) {
    if (first_pass) counter->transit_packets += 1;
    if (forwarded_group == 0 || !drops_all(forwarded_group, direction)) {
      // Another node uses this node as its gateway, and the sender's gate has already impaired the packet.
      if (!egress && group == own_group && role_of_device(skb) == ZQ_FROM_OUTSIDE) {
        skb->tc_index = routed_here();
      }
      return TC_ACT_UNSPEC;
    }
    group = forwarded_group;
  }
  if (probe_port != 0) count_probe(skb, ref_of(packet), direction);
  packet->to_many = !egress && local == NO_GROUP && is_sent_to_many(skb, packet, direction);

  const struct zq_schedule_entry* entry = find_entry(group, direction);
  if (!entry) {
    if (first_pass) count_passed(counter, skb);
    return TC_ACT_UNSPEC;
  }

  return follow_schedule(skb, packet, entry, counter, peer_place, local_place, held, direction);
}

// Converts a decision to the hook's return value. A drop is silent, as in a real partition, so it is a redirect to
// device 0: other verdicts return an error to the local sender, or tcx ignores them.
static __always_inline int conclude(struct __sk_buff* skb, int decision, const __u32 direction) {
  if (decision == TC_ACT_STOLEN) return bpf_redirect(0, 0);
  if (stamp_of(skb) == ZQ_STAMP_QUEUE) return queue_up(skb, direction);
  const bool is_routed = skb->tc_index == routed_here();
  if (direction == ZQ_EGRESS && is_routed) skb->tc_index = 0;
  if (direction == ZQ_INGRESS && !is_routed && knows_ipsec) skb->tc_index = seen_here;
  return TC_ACT_UNSPEC;
}

SEC("tc")
int zq_gate_egress(struct __sk_buff* skb) {
  if (is_backstop(skb)) return stop_in_tunnel(skb, ZQ_EGRESS);
  const __u32 mark = skb->mark;
  if (mark == ZQ_REPLY_MARK) {
    skb->mark = 0;
    return TC_ACT_UNSPEC;
  }
  __u32 held = FIRST_PASS;
  if ((mark & ~ZQ_CLASS_MASK) == ZQ_LINE_MARK) {
    skb->mark = 0;
    held = mark & ZQ_CLASS_MASK;
  } else {
    const __u32 stamp = stamp_of(skb);
    if (stamp == ZQ_STAMP_COPY) return conclude(skb, pass_copy(skb), ZQ_EGRESS);
    if (stamp == ZQ_STAMP_HELD) held = skb->tc_index & ZQ_CLASS_MASK;
    if (stamp == ZQ_STAMP_HELD || stamp == ZQ_STAMP_QUEUE || stamp == ZQ_STAMP_SEEN) {
      skb->tc_index = 0;
    }
  }
  return conclude(skb, decide(skb, ZQ_EGRESS, held, NULL), ZQ_EGRESS);
}

SEC("tc")
int zq_gate_ingress(struct __sk_buff* skb) {
  if (is_backstop(skb)) return stop_in_tunnel(skb, ZQ_INGRESS);
  const __u32 mark = skb->mark;
  __u32 held = FIRST_PASS;
  if ((mark & ~ZQ_CLASS_MASK) == ZQ_LINE_MARK) {
    skb->mark = 0;
    held = mark & ZQ_CLASS_MASK;
  }
  // The gate sees a packet of an IPsec tunnel twice: encrypted, then decrypted. But if the kernel's ESP offload modules
  // are loaded, it sees only the decrypted packet.
  struct bpf_xfrm_state envelope = {};
  const bool unwrapped = knows_ipsec && bpf_skb_get_xfrm_state(skb, 0, &envelope, sizeof envelope, 0) == 0;
  if (unwrapped && skb->tc_index == seen_here) return TC_ACT_UNSPEC;
  const __u32 stamp = stamp_of(skb);
  if (stamp == ZQ_STAMP_COPY) return conclude(skb, pass_copy(skb), ZQ_INGRESS);
  // tc_index survives a move between namespaces, so clear any stamp that another node's gate has set.
  if (stamp == ZQ_STAMP_QUEUE || stamp == ZQ_STAMP_HELD || stamp == ZQ_STAMP_ROUTED) skb->tc_index = 0;
  return conclude(skb, decide(skb, ZQ_INGRESS, held, unwrapped ? &envelope : NULL), ZQ_INGRESS);
}

// Renews or ends the lease. The agent runs this program with BPF_PROG_TEST_RUN; it is never attached. The check and the
// write run in the kernel, where a signal cannot stop the process between them.
SEC("tc")
int zq_lease_renew(struct __sk_buff* skb) {
  __u64 length = 0;
  __u32 zero = 0;
  if (bpf_skb_load_bytes(skb, ZQ_REQUEST_OFFSET, &length, sizeof length) != 0) return ZQ_BAD_REQUEST;
  volatile struct zq_lease* lease = bpf_map_lookup_elem(&zq_lease, &zero);
  if (!lease) return ZQ_BAD_REQUEST;
  const __u64 now = bpf_ktime_get_ns();
  const __u64 until = lease->until_ns;
  if (length == 0) {
    lease->lapsed = 1;
    if (until == 0 || until > now) lease->until_ns = now;
    return ZQ_LAPSED;
  }
  if (until != 0 && now >= until) lease->lapsed = 1;
  if (lease->lapsed) return ZQ_LAPSED;
  lease->until_ns = now + length;
  return lease->lapsed ? ZQ_LAPSED : ZQ_RENEWED;
}
