/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Finds the segment (time window and packet scope) of a schedule entry that applies to a packet, and its counters. */
#pragma once

#include "bpf/gate_maps.h"
#include "bpf/gate_older.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_pods.h"

#define NO_SEGMENT 0xffffffffU
// Bit positions in the result of transport_word().
#define NETWORKS_SHIFT 41
#define SIZE_SHIFT 49

// Returns a fault schedule segment. `index` is masked in assembly, so the verifier sees the bound on the register used.
static __always_inline const struct zq_segment* segment_at(const struct zq_schedule_entry* entry, __u32 index) {
  _Static_assert((ZQ_MAX_SEGMENTS & (ZQ_MAX_SEGMENTS - 1)) == 0, "the mask");
  __u64 place = index;
  asm volatile("%0 &= %1" : "+r"(place) : "i"(ZQ_MAX_SEGMENTS - 1));
  return &entry->segment[place];
}

// Packs the fields that scopes match on into 64 bits: both ports (host byte order), the protocol, whether there are
// ports, and the networks of both ends (one bit each). Returns 0 if no scope can match. with_size() adds the packet
// size.
static __always_inline __u64 transport_word(const struct packet* packet, __u64 networks) {
  if (packet->neighbour_discovery) return 0;
  __u64 protocol = packet->truncated ? IPPROTO_RAW : packet->protocol;
  if (!packet->v4 && protocol == IPPROTO_ICMPV6) protocol = IPPROTO_ICMP;
  __u64 word = 1ULL << 63 | (networks & 0xff) << NETWORKS_SHIFT | protocol << 32;
  if (packet->has_ports) {
    word |= 1ULL << 40 | (__u64)bpf_ntohs(packet->port[0]) << 16 | bpf_ntohs(packet->port[1]);
  }
  return word;
}

static __always_inline __u64 with_size(__u64 transport, __u64 size) {
  return transport == 0 ? 0 : transport | (size & ZQ_MAX_SIZE) << SIZE_SHIFT;
}

static __always_inline bool is_too_small(const struct zq_segment* segment, __u64 transport) {
  return segment->larger_than != 0 && (transport >> SIZE_SHIFT & ZQ_MAX_SIZE) <= segment->larger_than;
}

// Returns `side` and ZQ_EITHER if the range contains the port, else 0. It has no branch, because the verifier would
// follow every combination of the ranges' branches.
static __always_inline __u64 sides_in(const struct zq_ports* range, __u64 port, const __u64 side) {
  __s64 outside = (__s64)((port - range->first) | (range->last - port));  // negative if so
  asm volatile("%0 s>>= 63" : "+r"(outside));
  return ~(__u64)outside & (side | ZQ_EITHER);
}

ZQ_LENDABLE(zq_segment)

__attribute__((noinline)) int zq_matches(zq_segment_ref lent, __u64 transport) {
  const struct zq_segment* segment = zq_segment_at(lent);
  if (!segment || transport == 0) return 0;
  const __u32 protocol = (__u32)(transport >> 32) & 0xff;
  const __u32 source = (__u32)(transport >> 16) & 0xffff;
  const __u32 destination = (__u32)transport & 0xffff;
  const __u32 networks = (__u32)(transport >> NETWORKS_SHIFT) & 0xff;
  if (is_too_small(segment, transport)) return 0;
  if (segment->protocol != 0 && segment->protocol != protocol) return 0;
  if (segment->networks != 0 && (segment->networks & networks) == 0) return 0;
  if (segment->pod_set != 0) {
    const __u32* sets = current_pod_sets();
    if (!sets || (*sets & segment->pod_set) == 0) return 0;
  }
  if (segment->sides == 0) return 1;
  if ((transport & 1ULL << 40) == 0) return 0;
  __u32 met = 0;
  for (__u32 i = 0; i < ZQ_MAX_RANGES; ++i) {
    if (i >= segment->ranges) break;
    const struct zq_ports* range = &segment->port[i];
    met |= range->side & (sides_in(range, source, ZQ_SOURCE) | sides_in(range, destination, ZQ_DESTINATION));
  }
  return met == segment->sides;
}

static __always_inline bool in_force(const struct zq_segment* segment, __u64 now) {
  if (now < segment->from || now >= segment->until) return false;
  return segment->period == 0 || (now - segment->from) % segment->period < segment->on;
}

struct search {
  const struct zq_schedule_entry* entry;
  __u64 transport;
  __u64 now;
  __u64 newest;
  __u32 class_id;
  __u32 found;
  __u32 flags;  // search_flag bits
};

ZQ_LENDABLE(zq_schedule_entry)

#ifdef ZQ_OLDER_KERNEL
#define EACH_SEGMENT(step, search) \
  for (__u32 i = 0; i < ZQ_MAX_SEGMENTS && i < search.entry->segments && !step(i, &search);) ++i
#else
// With bpf_loop() the verifier checks only one iteration.
#define EACH_SEGMENT(step, search) bpf_loop(search.entry->segments, step, &search, 0)
#endif

enum search_flag { TO_MANY = 1, ENCRYPTED = 2 };

// Defines a global function that calls `step` on each segment until that returns 1, and returns search::found. Without
// the assembly, clang would not set the arguments that `step` ignores, and the verifier would reject the call.
#define SEARCH(name, step)                                                                                     \
  __attribute__((noinline)) __u32 name(zq_schedule_entry_ref lent, __u64 transport, __u64 now, __u32 class_id, \
                                       __u32 flags) {                                                          \
    asm volatile("" ::"r"(transport), "r"(class_id), "r"(flags));                                              \
    struct search search = {.transport = transport, .now = now, .class_id = class_id, .flags = flags};         \
    search.entry = zq_schedule_entry_at(lent);                                                                 \
    search.found = NO_SEGMENT;                                                                                 \
    if (search.entry) EACH_SEGMENT(step, search);                                                              \
    return search.found;                                                                                       \
  }

static long look_for_match(__u32 index, struct search* search) {
  const struct zq_segment* segment = segment_at(search->entry, index);
  if (!in_force(segment, search->now)) return 0;
  if (segment->to_many && !(search->flags & TO_MANY)) return 0;
  if (segment->scoped && !zq_matches(lend_zq_segment(segment), search->transport)) return 0;
  search->found = index;
  return 1;
}
SEARCH(search_match, look_for_match)

// Returns the index of the first fault schedule segment that is active and matches the packet, or NO_SEGMENT.
static __always_inline __u32 find_segment(const struct zq_schedule_entry* entry, __u64 transport, __u64 now,
                                          bool to_many) {
  return search_match(lend_zq_schedule_entry(entry), transport, now, 0, to_many ? TO_MANY : 0);
}

static long look_for_ports(__u32 index, struct search* search) {
  if (index == search->class_id) return 1;
  const struct zq_segment* segment = segment_at(search->entry, index);
  const bool encrypted = search->flags & ENCRYPTED;
  const bool hides_pods = encrypted && segment->pod_set != 0;
  if (segment->protocol == 0 && segment->sides == 0 && !hides_pods) return 0;
  if (!in_force(segment, search->now) || (segment->to_many && !(search->flags & TO_MANY))) return 0;
  const __u64 transport = search->transport;
  if (segment->networks != 0 && (segment->networks & (transport >> NETWORKS_SHIFT)) == 0) return 0;
  if (is_too_small(segment, transport)) return 0;
  if (!encrypted && segment->protocol != 0 && segment->protocol != ((transport >> 32) & 0xff)) return 0;
  search->found = index;
  return 1;
}
SEARCH(search_ports, look_for_ports)

// Returns whether a packet with unknown ports could match a port or protocol fault in a segment before index `decided`.
static __always_inline bool may_match(const struct zq_schedule_entry* entry, const struct packet* packet,
                                      __u64 transport, __u32 decided) {
  const __u32 flags = (packet->to_many ? TO_MANY : 0) | (packet->truncated || is_encrypted(packet) ? ENCRYPTED : 0);
  return search_ports(lend_zq_schedule_entry(entry), transport, bpf_ktime_get_ns(), decided, flags) != NO_SEGMENT;
}

static long look_for_end(__u32 index, struct search* search) {
  const struct zq_segment* segment = segment_at(search->entry, index);
  if (segment->class_id != search->class_id || search->now < segment->from) return 0;
  if (search->now < segment->until) {
    search->found = NO_SEGMENT;
    return 1;
  }
  if (segment->until >= search->newest) {
    search->newest = segment->until;
    search->found = index;
  }
  return 0;
}
SEARCH(search_end, look_for_end)

// Returns the fault schedule segment that filled queue `class_id` if its time window has ended, else NO_SEGMENT.
static __always_inline __u32 find_ended(const struct zq_schedule_entry* entry, __u32 class_id, __u64 now) {
  return search_end(lend_zq_schedule_entry(entry), 0, now, class_id, 0);
}

static __always_inline struct zq_evidence* find_evidence(const struct zq_schedule_entry* entry,
                                                         const struct zq_segment* segment) {
  __u32 slot = entry->evidence_slot;
  void* map = bpf_map_lookup_elem(&zq_evidences, &slot);
  if (!map) return NULL;
  __u32 key = segment->evidence;
  return bpf_map_lookup_elem(map, &key);
}

static long note_at(__u32 index, struct search* search) {
  const struct zq_segment* segment = segment_at(search->entry, index);
  const __u64 now = search->now;
  const bool before = now < segment->from && now >= segment->note_from;
  const bool after = now >= segment->until && now < segment->note_until;
  if (!before && !after) return 0;
  if (segment->scoped && !zq_matches(lend_zq_segment(segment), search->transport)) return 0;
  struct zq_evidence* evidence = find_evidence(search->entry, segment);
  if (!evidence) return 0;
  if (before) {
    evidence->last_passed_mono_ns = now;
  } else if (evidence->first_passed_mono_ns == 0) {
    evidence->first_passed_mono_ns = now;
  }
  return 0;
}
SEARCH(note_in_segments, note_at)

// Records a passing packet's time as the last one before upcoming fault windows, or the first one after past windows.
static __always_inline void note_passage(const struct zq_schedule_entry* entry, __u64 transport, __u64 now) {
  note_in_segments(lend_zq_schedule_entry(entry), transport, now, 0, 0);
}
