/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Looks up the group of a packet's addresses in the address map, and checks whether the packet is exempt from
 * faults. */
#pragma once

#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"
#include "bpf/gate_server.h"

#define NO_GROUP 0xffffffffU

// Returns the address map value (group and network) of an IPv4 address in network byte order, or NO_GROUP.
__attribute__((noinline)) __u32 find_place4(__u32 address) {
  __u32 index = 0;
  for (int i = 0; i < 4; ++i) {
    const volatile struct zq_address_node* node = bpf_map_lookup_elem(&zq_addresses4, &index);
    if (!node) break;
    const __u32 slot = node->slot[((const __u8*)&address)[i]];
    if (!(slot & ZQ_DEEPER)) return slot - 1;
    index = slot & ~ZQ_DEEPER;
  }
  return NO_GROUP;
}

// Returns the address map value of any address, or NO_GROUP. IPv6 host entries take precedence over prefixes.
static __always_inline __u32 find_place(const struct zq_address* address, bool v4) {
  if (v4) return find_place4(address->word[3]);
  const __u32* place = bpf_map_lookup_elem(&zq_hosts6, address);
  if (!place && has_prefixes6) {
    const struct zq_prefix6 key = {.length = 128, .address = *address};
    place = bpf_map_lookup_elem(&zq_prefixes6, &key);
  }
  return place ? *place : NO_GROUP;
}

static __always_inline __u32 group_at(__u32 place) { return place == NO_GROUP ? NO_GROUP : place & ZQ_GROUP_MASK; }

// Returns whether an address map value is that of an address that belongs to no node.
static __always_inline bool is_external(__u32 place) {
  return place == NO_GROUP || (first_external_group != 0 && (place & ZQ_GROUP_MASK) >= first_external_group);
}

// Returns the address map value of a packet's local end. A node treats packets that it forwards for an external address
// as its own.
static __always_inline __u32 find_near_place(const struct packet* packet, bool egress) {
  const __u32 place = find_place(egress ? &packet->source : &packet->destination, packet->v4);
  return is_external(place) ? NO_GROUP : place;
}

static __always_inline __u32 network_bit(__u32 place) {
  return place == NO_GROUP ? 0 : (1U << (place >> ZQ_NETWORK_SHIFT)) >> 1;
}

// Returns the group of a pair of zones, for a gate on a router.
static __always_inline __u32 find_transit(__u32 source, __u32 destination) {
  if (source >= transit_zones || destination >= transit_zones) return NO_GROUP;
  const __u32 pair = source * transit_zones + destination;
  const __u32* group = bpf_map_lookup_elem(&zq_transit, &pair);
  return group ? *group : NO_GROUP;
}

static __always_inline bool in_prefix(const struct zq_address* address, const volatile struct zq_exemption* rule) {
  __u32 difference = 0;
  for (int i = 0; i < 4; ++i) {
    difference |= (address->word[i] & rule->mask.word[i]) ^ rule->address.word[i];
    // Otherwise clang 19 first copies all words to the stack, and the callers exceed the kernel's 512 bytes.
    barrier_var(difference);
  }
  return difference == 0;
}

// Returns 1 + the index in zq_exempted of the rule that exempts the packet, or 0 if there is none. The loop is bounded
// by kMaxExemptions, and runs only for packets that a fault matches.
__attribute__((noinline)) int find_exemption(struct __sk_buff* skb, packet_ref lent, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  if (packet->exempt) return packet->exempt;
  read_transport(skb, ref_of(packet));
  if (packet->truncated) return 0;
  if (packet->neighbour_discovery) return 1 + ZQ_MAX_EXEMPTIONS;
  for (__u32 i = 0; i < ZQ_MAX_EXEMPTIONS; ++i) {
    if (i >= exemptions) break;
    const volatile struct zq_exemption* rule = &exemption[i];
    if (rule->protocol != 0 && rule->protocol != packet->protocol) continue;
    const __u16 port = rule->port;
    if (port != 0 && port != packet->port[0] && port != packet->port[1]) continue;
    if (!rule->any_address) {
      if (rule->v4 != packet->v4) continue;
      if (!in_prefix(&packet->source, rule) && !in_prefix(&packet->destination, rule)) continue;
    }
    if (port == 0 || is_served(skb, ref_of(packet), port, direction)) return 1 + (int)i;
  }
  return 0;
}
