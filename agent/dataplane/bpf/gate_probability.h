/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Random loss and duplication, with the algorithms of sch_netem, and the choice of connections for a gray failure. */
#pragma once

#include "agent/base/flow_hash.h"
#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_server.h"

static __always_inline bool happens(__u32 threshold) { return threshold != 0 && bpf_get_prandom_u32() <= threshold; }

// Returns a random number that is correlated with the previous one, like netem's get_crandom().
static __always_inline __u32 next_random(__u32 correlation, volatile __u32* last) {
  const __u64 value = bpf_get_prandom_u32();
  if (correlation == 0) return (__u32)value;
  const __u64 weight = (__u64)correlation + 1;
  const __u64 before = *last;
  const __u32 answer = (__u32)((value * ((1ULL << 32) - weight) + before * weight) >> 32);
  *last = answer;
  return answer;
}

static __always_inline bool random_loss(volatile struct zq_probability* probability) {
  const __u32 threshold = probability->parameter[0];
  return threshold != 0 && next_random(probability->parameter[1], &probability->last) <= threshold;
}

enum { GOOD = 0, BAD = 1 };

static __always_inline bool gilbert_elliott_loss(volatile struct zq_probability* probability) {
  if (probability->state == GOOD) {
    if (happens(probability->parameter[0])) probability->state = BAD;
    return happens(probability->parameter[3]);
  }
  if (happens(probability->parameter[1])) probability->state = GOOD;
  return happens(probability->parameter[2]);
}

enum { IN_GAP = 0, IN_BURST = 1, LOST_IN_BURST = 2, LOST_IN_GAP = 3 };

// Implements netem's four-state Markov loss model. The parameters are p13, p31, p32, p23 and p14.
static __always_inline bool four_state_loss(volatile struct zq_probability* probability) {
  const __u64 number = bpf_get_prandom_u32();
  const __u64 p13 = probability->parameter[0];
  const __u64 p31 = probability->parameter[1];
  const __u64 p32 = probability->parameter[2];
  const __u64 p23 = probability->parameter[3];
  const __u64 p14 = probability->parameter[4];
  switch (probability->state) {
    case IN_GAP:
      if (number < p14) {
        probability->state = LOST_IN_GAP;
        return true;
      }
      if (number < p14 + p13) {
        probability->state = LOST_IN_BURST;
        return true;
      }
      return false;
    case IN_BURST:
      if (number >= p23) return false;
      probability->state = LOST_IN_BURST;
      return true;
    case LOST_IN_BURST:
      if (number < p32) {
        probability->state = IN_BURST;
        return false;
      }
      if (number < p32 + p31) {
        probability->state = IN_GAP;
        return false;
      }
      return true;
    default:
      probability->state = IN_GAP;
      return false;
  }
}

// Returns whether the model at this index of zq_loss_models loses the next packet.
__attribute__((noinline)) int loses(__u32 index) {
  volatile struct zq_probability* probability = bpf_map_lookup_elem(&zq_loss_models, &index);
  if (!probability) return false;
  if (probability->loss == ZQ_RANDOM) return random_loss(probability);
  if (probability->loss == ZQ_GILBERT_ELLIOTT) return gilbert_elliott_loss(probability);
  if (probability->loss == ZQ_FOUR_STATE) return four_state_loss(probability);
  return false;
}

// Returns the hash of the packet's connection, or of the inner one in a parsed tunnel. Call read_transport() first.
__attribute__((noinline)) int connection_number(packet_ref lent) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  if (packet->inside == IP_INSIDE) return (int)packet->connection;
  const __u32 from = packet->has_ports ? bpf_ntohs(packet->port[0]) : 0;
  const __u32 to = packet->has_ports ? bpf_ntohs(packet->port[1]) : 0;
  return (int)zq_flow_hash(flow_seed, packet->protocol, zq_end_hash(flow_seed, packet->source.word, from),
                           zq_end_hash(flow_seed, packet->destination.word, to));
}

// Returns whether the packet is from the middle of a TCP connection, and that is the first such connection between its
// client's host and its server. Either end may be the server, so both must be new.
__attribute__((noinline)) int is_first_to_its_server(struct __sk_buff* skb, packet_ref lent, __u32 since) {
  const struct packet* packet = packet_at(lent);
  if (!packet || (tcp_flags(skb, packet) & (TCP_SYN | TCP_ACK | TCP_FIN | TCP_RST)) != TCP_ACK) return false;
  const __u32 source = zq_end_hash(flow_seed, packet->source.word, 0);
  const __u32 destination = zq_end_hash(flow_seed, packet->destination.word, 0);
  const struct zq_server_use from = {.since = since, .client = destination, .server = source, .port = packet->port[0]};
  const struct zq_server_use to = {.since = since, .client = source, .server = destination, .port = packet->port[1]};
  const __u32 number = (__u32)connection_number(lent);
  bpf_map_update_elem(&zq_first_connections, &from, &number, BPF_NOEXIST);
  bpf_map_update_elem(&zq_first_connections, &to, &number, BPF_NOEXIST);
  const __u32* first_from = bpf_map_lookup_elem(&zq_first_connections, &from);
  const __u32* first_to = bpf_map_lookup_elem(&zq_first_connections, &to);
  return first_from && first_to && *first_from == number && *first_to == number;
}

enum connection_fate { FATE_GRAY = 1, FATE_UNCOUNTED = 2 };

// Returns the connection_fate bits of the packet's connection. It is gray by its hash, or as the first to its server of
// those that were already open, because chance alone would mostly spare a program that keeps a single one. `window` has
// zq_connection::since in its low half, and the direction in its high half. As a function of its own, this needs no
// room on the stack of the deepest calls.
__attribute__((noinline)) int classify_connection(struct __sk_buff* skb, packet_ref lent, __u64 window, __u32 load,
                                                  __u32 threshold) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  const struct zq_connection connection = {
      .since = (__u32)window, .direction = window >> 32, .number = (__u32)connection_number(lent)};
  struct zq_connection_fate* known = bpf_map_lookup_elem(&zq_connections, &connection);
  if (known) {
    const bool is_counted = known->counted_in == load;
    known->counted_in = load;
    return (known->gray ? FATE_GRAY : 0) | (is_counted ? 0 : FATE_UNCOUNTED);
  }
  const struct packet* inner =
      packet->inside == IP_INSIDE ? bpf_map_lookup_elem(&zq_packets, &(__u32){INSIDE}) : packet;
  const bool is_first =
      inner && !packet->later_fragment && is_first_to_its_server(skb, ref_of(inner), connection.since);
  const struct zq_connection_fate fate = {.gray = is_first || connection.number <= threshold, .counted_in = load};
  const bool is_new = bpf_map_update_elem(&zq_connections, &connection, &fate, BPF_NOEXIST) == 0;
  return (fate.gray ? FATE_GRAY : 0) | (is_new ? FATE_UNCOUNTED : 0);
}

// Returns whether a gray failure drops the packet's connection. A fragment that arrives before the first fragment has
// no known connection. It passes, because dropping the first fragment is enough to lose the datagram.
static __always_inline bool in_gray_connection(struct __sk_buff* skb, const struct packet* packet, __u32 threshold,
                                               const struct zq_schedule_entry* entry, const struct zq_segment* segment,
                                               struct zq_evidence* evidence, const __u32 direction) {
  if (packet->inside == NO_IP_INSIDE) return false;
  if (!packet->has_ports && (packet->truncated || carries_ports(packet->protocol))) return false;
  const int fate =
      classify_connection(skb, ref_of(packet), (__u64)direction << 32 | (__u32)segment->from, entry->load, threshold);
  if (fate == (FATE_UNCOUNTED | FATE_GRAY)) evidence->gray_connections += 1;
  if (fate == FATE_UNCOUNTED) evidence->spared_connections += 1;
  return fate & FATE_GRAY;
}
