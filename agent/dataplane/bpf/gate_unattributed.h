/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Counts packets that pass during a fault and that the gate cannot attribute to a group, so that the run reports
 * them. */
#pragma once

#include "bpf/gate_address_map.h"
#include "bpf/gate_claim.h"
#include "bpf/gate_many.h"
#include "bpf/gate_maps.h"
#include "bpf/gate_outgoing.h"
#include "bpf/gate_packet.h"

// To limit contention on an address's counter, each CPU counts its first packets exactly and then samples one in N.
#define UNDECLARED_PEERS_COUNTED 4096
#define UNDECLARED_PEERS_SAMPLED 64

// A payload's hash covers its length and first 16-byte pieces. Payloads below FEWEST_PIECES would collide too often.
#define PIECE_BYTES 16
#define FEWEST_PIECES 2
#define MOST_PIECES 8

#define ECHO_REQUEST_V4 8
#define ECHO_REQUEST_V6 128

// Returns the device's counters of packets that the gate cannot attribute to a group, or NULL while no fault is active.
static __always_inline struct zq_unattributed* find_unattributed(const struct __sk_buff* skb) {
  if (faults_until_ns == 0) return NULL;
  const __u64 now = bpf_ktime_get_ns();
  if (now < faults_from_ns || now >= faults_until_ns) return NULL;
  const __u32 device = skb->ifindex;
  return bpf_map_lookup_elem(&zq_unattributed, &device);
}

// Returns whether the EtherType is a link control protocol such as ARP or LLDP, which is not traffic between nodes.
static __always_inline bool is_of_the_link(__u16 protocol) {
  switch (protocol) {
    case ETH_P_ARP:
    case ETH_P_RARP:
    case ETH_P_SLOW:
    case ETH_P_PAE:
    case ETH_P_LLDP:
    case ETH_P_CFM:
    case ETH_P_1588:
    case ETH_P_LOOPBACK:
      return true;
    default:
      return protocol < ETH_P_802_3_MIN;  // an 802.3 length field, as in spanning tree frames
  }
}

// Returns whether routers use this EtherType to carry IP packets.
static __always_inline bool may_carry_ip(__u16 protocol) {
  return protocol == ETH_P_MPLS_UC || protocol == ETH_P_MPLS_MC || protocol == ETH_P_PPP_SES ||
         protocol == ETH_P_8021Q || protocol == ETH_P_8021AD || protocol == ETH_P_IP || protocol == ETH_P_IPV6;
}

// Counts a frame that the gate cannot parse, if a node may have sent it. Switches send frames of their own types.
__attribute__((noinline)) int count_unreadable(struct __sk_buff* skb, __u32 direction) {
  const __u16 protocol = bpf_ntohs((__u16)skb->protocol);
  if (is_of_the_link(protocol)) return 0;
  struct zq_unattributed* counts = find_unattributed(skb);
  if (!counts) return 0;
  const __u32 came_by = skb->ingress_ifindex;
  const bool starts_here = direction == ZQ_EGRESS && bpf_map_lookup_elem(&zq_unattributed, &came_by) == NULL;
  if (!starts_here && !may_carry_ip(protocol) && find_frame_sender(skb) == NO_GROUP) return 0;
  counts->unreadable_packets += 1;
  counts->unreadable_protocol = protocol;
  return 0;
}

// Counts a packet with unknown ports that a port-scoped fault might have matched.
__attribute__((noinline)) int count_hidden(struct __sk_buff* skb, packet_ref lent) {
  const struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  struct zq_unattributed* counts = find_unattributed(skb);
  if (!counts) return 0;
  counts->hidden_packets += 1;
  counts->hidden_protocol = packet->protocol;
  return 0;
}

// Returns whether an exemption names this host, such as the controller. Its traffic never counts as undeclared.
static __always_inline bool is_exempt_host(const struct zq_address* address, bool v4) {
  for (__u32 i = 0; i < ZQ_MAX_EXEMPTIONS; ++i) {
    if (i >= exemptions) break;
    const volatile struct zq_exemption* rule = &exemption[i];
    if (rule->any_address || rule->mask.word[3] != 0xffffffffU) continue;
    if (rule->v4 == v4 && in_prefix(address, rule)) return true;
  }
  return false;
}

enum audience { FOR_ONE, FOR_MANY, FOR_THE_LINK };

// Classifies a packet whose remote address belongs to no node. FOR_MANY is multicast and broadcast at egress.
// FOR_THE_LINK is neighbour discovery and multicast group management, which no fault affects.
__attribute__((noinline)) int find_audience(struct __sk_buff* skb, packet_ref lent, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return FOR_ONE;
  const bool to_many = is_sent_to_many(skb, packet, direction);
  read_transport(skb, ref_of(packet));
  if (packet->neighbour_discovery || packet->protocol == IPPROTO_IGMP ||
      (to_many && packet->protocol == IPPROTO_ICMPV6)) {
    return FOR_THE_LINK;
  }
  return to_many && direction == ZQ_EGRESS ? FOR_MANY : FOR_ONE;
}

// Returns whether a router may forward the multicast or broadcast packet to another link.
static __always_inline bool may_leave_link(struct __sk_buff* skb, const struct packet* packet) {
  const __u32 first = bpf_ntohl(packet->destination.word[packet->v4 ? 3 : 0]);
  // 224.0.0.0/24 and the limited broadcast address; the IPv6 scopes up to link-local.
  if (packet->v4 ? first >> 8 == 0xe00000 || first == 0xffffffffU : (first >> 16 & 0xf) <= 2) {
    return false;
  }
  // A subnet broadcast is a link-layer broadcast only on the subnet's own link, so it cannot leave that link.
  if (!is_of_many(&packet->destination, packet->v4)) return false;
  const __u32 at = packet->v4 ? offsetof(struct iphdr, ttl) : offsetof(struct ipv6hdr, hop_limit);
  __u8 hops = 0;
  return !read_bytes(skb, packet->start, packet->header + at, &hops, sizeof hops) || hops > 1;
}

static __always_inline __u64 mix_into(__u64 hash, __u64 value) {
  hash = (hash ^ value) * 0x9e3779b97f4a7c15ULL;
  return hash ^ hash >> 32;
}

// Returns how many bytes follow `header_bytes` of transport header. It exceeds skb->len if the packet is malformed.
static __always_inline __u32 payload_length(const struct packet* packet, __u32 header_bytes) {
  const __u32 end = packet->header + packet->ip_length + (packet->v4 ? 0 : sizeof(struct ipv6hdr));
  return end - packet->payload - header_bytes;
}

// Returns a hash of the packet's last `length` bytes, or 0 if they cannot identify a message.
static __always_inline __u64 hash_payload(struct __sk_buff* skb, __u32 length) {
  if (length < FEWEST_PIECES * PIECE_BYTES || length > skb->len) return 0;
  const __u32 from = skb->len - length;
  __u64 hash = length;
  for (__u32 i = 0; i < MOST_PIECES; ++i) {
    __u64 piece[2];
    if (bpf_skb_load_bytes(skb, from + i * PIECE_BYTES, piece, sizeof piece) != 0) break;
    // Unrelated programs send the same "HTTP/1.1 200", HTTP/2 preface "PRI " and "SSH-" banner.
    const __u32 word = (__u32)(bpf_be64_to_cpu(piece[0]) >> 32);
    if (i == 0 && (word == 0x48545450 || word == 0x50524920 || word == 0x5353482d)) return 0;
    hash = mix_into(mix_into(hash, bpf_be64_to_cpu(piece[0])), bpf_be64_to_cpu(piece[1]));
  }
  return hash & ~(ZQ_OF_HEADER | ZQ_OF_RESPONSE);
}

// Returns a hash of a payload that is too short for hash_payload(), or 0 for a longer one. Unrelated senders repeat
// such payloads, so it includes the packet's identification, which a NAT gateway keeps.
static __always_inline __u64 hash_short_datagram(struct __sk_buff* skb, const struct packet* packet, __u32 header_bytes,
                                                 __u32 length) {
  if (length >= FEWEST_PIECES * PIECE_BYTES) return 0;
  __u64 hash = mix_into(packet->protocol, (__u64)bpf_ntohl(packet->identification) << 16 | length << 8);
  // Ethernet pads short frames, so the payload may not be the end of the packet.
  for (__u32 i = 0; i < FEWEST_PIECES * PIECE_BYTES; i += sizeof(__u64)) {
    barrier_var(length);  // or clang knows that it is short, and removes the bound that the verifier needs
    if (i >= length) break;
    __u64 word = 0;
    __u32 last = length - i < sizeof word ? length - i - 1 : sizeof word - 1;
    barrier_var(last);  // or clang removes the remainder below, from which the verifier learns the size's range
    if (!read_bytes(skb, packet->start, packet->payload + header_bytes + i, &word, last % sizeof word + 1)) return 0;
    hash = mix_into(hash, bpf_be64_to_cpu(word));
  }
  return (hash & ~ZQ_OF_RESPONSE) | ZQ_OF_HEADER;
}

// Returns how many bytes after the IP header a relay or a NAT gateway may change, or -1 if that is unknown.
static __always_inline int rewritten_bytes(struct __sk_buff* skb, const struct packet* packet) {
  __u8 byte = 0;
  switch (packet->protocol) {
    case IPPROTO_TCP:
      return read_bytes(skb, packet->start, packet->payload + 12, &byte, sizeof byte) ? (byte >> 4) * 4 : -1;
    case IPPROTO_UDP:
      return 8;
    case IPPROTO_ICMP:
    case IPPROTO_ICMPV6:
      if (!read_bytes(skb, packet->start, packet->payload, &byte, sizeof byte)) return -1;
      return byte == (packet->v4 ? ECHO_REQUEST_V4 : ECHO_REQUEST_V6) ? 6 : -1;  // all before the sequence number
    case IPPROTO_ESP:
    case IPPROTO_GRE:
    case IPPROTO_IPIP:
      return 0;
    default:
      return -1;
  }
}

// Returns a value by which another gate recognises the packet behind a relay or a NAT gateway, or 0 if there is none.
// Both keep the payload, and a gateway also keeps TCP's sequence numbers. Call read_transport() first.
__attribute__((noinline)) __u64 take_fingerprint(struct __sk_buff* skb, packet_ref lent) {
  const struct packet* packet = packet_at(lent);
  if (!packet || packet->truncated || packet->later_fragment) return 0;
  const int header_bytes = rewritten_bytes(skb, packet);
  if (header_bytes < 0) return 0;
  const __u32 length = payload_length(packet, (__u32)header_bytes);
  const __u64 hash = hash_payload(skb, length);
  if (hash != 0) return bpf_ntohs(packet->port[0]) < bpf_ntohs(packet->port[1]) ? hash | ZQ_OF_RESPONSE : hash;
  if (packet->protocol != IPPROTO_TCP) return hash_short_datagram(skb, packet, (__u32)header_bytes, length);
  // Only the two numbers together are unique. A SYN or a reset has just one of them.
  __u32 numbers[2];
  if (!read_bytes(skb, packet->start, packet->payload + 4, numbers, sizeof numbers)) return 0;
  if (numbers[0] == 0 || numbers[1] == 0) return 0;
  return (mix_into(mix_into(0, bpf_ntohl(numbers[0])), bpf_ntohl(numbers[1])) & ~ZQ_OF_RESPONSE) | ZQ_OF_HEADER;
}

static __always_inline bool is_sent_to_node(const struct packet* packet) {
  // Linux 6.1 does not accept the argument of a global function as the key of a map, so this copies it to the stack.
  const struct zq_address destination = packet->destination;
  return !is_external(find_place(&destination, packet->v4));
}

// Counts a packet whose remote address is undeclared, multicast or broadcast.
__attribute__((noinline)) int count_undeclared_peer(struct __sk_buff* skb, packet_ref lent, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet) return 0;
  read_transport(skb, ref_of(packet));
  note_handshake(skb, ref_of(packet), direction);
  struct zq_unattributed* counts = find_unattributed(skb);
  if (!counts) return 0;
  const int audience = find_audience(skb, ref_of(packet), direction);
  if (audience == FOR_THE_LINK || find_exemption(skb, ref_of(packet), direction)) return 0;
  if (audience == FOR_MANY) {
    counts->group_packets += 1;
    if (may_leave_link(skb, packet)) counts->routable_group_packets += 1;
    return 0;
  }
  struct zq_undeclared_peer undeclared_peer = {.ifindex = skb->ifindex};
  undeclared_peer.address = direction == ZQ_EGRESS ? packet->destination : packet->source;
  if (is_exempt_host(&undeclared_peer.address, packet->v4)) return 0;
  const __u64 before = counts->undeclared_packets++;
  __u64 weight = 1;
  if (before >= UNDECLARED_PEERS_COUNTED)
    weight = before % UNDECLARED_PEERS_SAMPLED == 0 ? UNDECLARED_PEERS_SAMPLED : 0;
  struct zq_talk* talk = bpf_map_lookup_elem(&zq_undeclared, &undeclared_peer);
  if (!talk) {
    // Record every undeclared address, even with little traffic, because one of the run's checks may target it.
    bpf_map_update_elem(&zq_undeclared, &undeclared_peer, &no_talk, BPF_NOEXIST);
    talk = bpf_map_lookup_elem(&zq_undeclared, &undeclared_peer);
    if (!talk) return 0;
    if (weight == 0) weight = 1;
  }
  if (weight != 0) __sync_fetch_and_add(&talk->packets, weight);
  if (!talk->unfiltered && (direction == ZQ_EGRESS || !is_sent_to_node(packet))) talk->unfiltered = 1;
  const __u64 fingerprint = take_fingerprint(skb, ref_of(packet));
  if (fingerprint == 0) return 0;
  __u64* kept = &talk->fingerprints[direction & 1][(fingerprint >> 1) % ZQ_FINGERPRINTS];
  if (*kept == 0 || (fingerprint ^ ZQ_OF_HEADER) > (*kept ^ ZQ_OF_HEADER)) *kept = fingerprint;
  return 0;
}
