/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* The packet parser. It always reads the addresses, and reads the transport header on demand. */
#pragma once

#include "bpf/gate_maps.h"

#define MAX_VLAN_TAGS 2
#define MAX_EXTENSION_HEADERS 6
#define PULLED_BYTES 256U
#define ND_FIRST 133 /* router solicitation */
#define ND_LAST 137  /* redirect */
#define IP_MORE 0x2000
#define IP_OFFSET 0x1fff
#define IPV6_MORE 0x0001
#define IPV6_OFFSET 0xfff8
#define PORT_ESP_IN_UDP 4500

enum inside { NOTHING_INSIDE, IP_INSIDE, NO_IP_INSIDE };

struct packet {
  struct zq_address source;
  struct zq_address destination;
  __u16 start;           // BPF_HDR_START_*: the base of the offsets
  __u16 ip_length;       // the IP header's length field, which includes that header only in IPv4
  __u32 header;          // offset of the IP header
  __u32 payload;         // offset of the data after the IP header
  __u32 identification;  // IP ID, or for unfragmented IPv6 the end of the flow label; in network byte order
  __u32 connection;      // connection hash of a tunnel's inner packet
  __u8 protocol;
  __u8 series;  // IPv4 only: the header's protocol, within which IP IDs are unique
  bool v4;
  bool to_many;         // multicast or broadcast; set at ingress only
  bool unwrapped;       // decrypted by IPsec before the gate
  bool first_fragment;  // the first of several fragments
  bool later_fragment;
  // read_transport() sets the following members.
  bool transport_read;
  bool truncated;  // the transport header cannot be found
  bool neighbour_discovery;
  bool has_ports;
  // The following members describe the inner packet of a tunnel; see gate_tunnel.h.
  __u8 inside;     // enum inside
  bool sealed;     // the inner packet is unreadable
  __u8 exempt;     // 1 + index of the rule that exempts the inner packet; 0 = none
  __u8 role;       // enum packet_role
  __u8 outermost;  // offset of the outermost IP header, even after decapsulation
  __u16 port[2];   // source and destination, in network byte order
};

// Each CPU has one buffer for a parsed packet per packet_role. Only a duplicated packet can overwrite a buffer that is
// in use, so the code must not read the original packet after send_copy().
enum packet_role { DECIDED, INSIDE, QUEUED, PACKET_ROLES };
struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
  __uint(max_entries, PACKET_ROLES);
  __type(key, __u32);
  __type(value, struct packet);
} zq_packets SEC(".maps");

static __always_inline void copy_packet(struct packet* to, const struct packet* from) {
  const __u8 role = to->role;
  *to = *from;
  to->role = role;
}

// Copies a packet into the per-CPU map, because the BPF stack has no room for two. The caller must check for NULL.
static __always_inline struct packet* keep_packet(const struct packet* from, const __u32 role) {
  struct packet* packet = bpf_map_lookup_elem(&zq_packets, &role);
  if (!packet) return NULL;
  *packet = *from;
  packet->role = (__u8)role;
  return packet;
}

// A packet_ref passes a parsed packet to a global function without a copy. begin_packet() returns storage for parsing.
#ifdef ZQ_OLDER_KERNEL
typedef __u32 packet_ref;
#define begin_packet(blank, role) keep_packet(blank, role)
#define ref_of(packet) ((packet)->role)
#define packet_at(ref) ((struct packet*)bpf_map_lookup_elem(&zq_packets, &(__u32){ref}))
#else
typedef struct packet* packet_ref;
#define begin_packet(blank, role) (blank)
#define ref_of(pointer) ((struct packet*)(pointer))
#define packet_at(ref) (ref)
#endif

// Returns the zq_role of the packet's device, or 0 if it has none.
static __always_inline __u32 role_of_device(const struct __sk_buff* skb) {
  const __u32 device = skb->ifindex;
  const __u32* role = bpf_map_lookup_elem(&zq_roles, &device);
  return role ? *role : 0;
}

static __always_inline __u32 stamp_of(const struct __sk_buff* skb) { return skb->tc_index & ZQ_STAMP_MASK; }

static __always_inline bool read_bytes(struct __sk_buff* skb, __u32 start, __u32 offset, void* to, const __u32 size) {
  if (bpf_skb_load_bytes_relative(skb, offset, to, size, start) == 0) return true;
  // Headers are usually in the linear part of the skb, but some drivers leave them in page fragments.
  if (bpf_skb_pull_data(skb, skb->len < PULLED_BYTES ? skb->len : PULLED_BYTES) != 0) return false;
  return bpf_skb_load_bytes_relative(skb, offset, to, size, start) == 0;
}

static __always_inline bool is_vlan(__u16 protocol) {
  return protocol == bpf_htons(ETH_P_8021Q) || protocol == bpf_htons(ETH_P_8021AD);
}

static __always_inline void map_v4(struct zq_address* to, __u32 address) {
  to->word[0] = 0;
  to->word[1] = 0;
  to->word[2] = bpf_htonl(0xffff);
  to->word[3] = address;
}

static __always_inline bool parse_v4(struct __sk_buff* skb, struct packet* packet, __u32 offset) {
  struct iphdr header;
  if (!read_bytes(skb, packet->start, offset, &header, sizeof header)) return false;
  if (header.version != 4) return false;
  map_v4(&packet->source, header.saddr);
  map_v4(&packet->destination, header.daddr);
  packet->v4 = true;
  packet->header = offset;
  packet->protocol = header.protocol;
  packet->series = header.protocol;
  packet->payload = offset + header.ihl * 4U;
  packet->ip_length = bpf_ntohs(header.tot_len);
  packet->identification = header.id;
  packet->later_fragment = (header.frag_off & bpf_htons(IP_OFFSET)) != 0;
  packet->first_fragment = !packet->later_fragment && (header.frag_off & bpf_htons(IP_MORE)) != 0;
  return true;
}

static __always_inline bool parse_v6(struct __sk_buff* skb, struct packet* packet, __u32 offset) {
  struct ipv6hdr header;
  if (!read_bytes(skb, packet->start, offset, &header, sizeof header)) return false;
  if (header.version != 6) return false;
  __builtin_memcpy(&packet->source, &header.saddr, sizeof packet->source);
  __builtin_memcpy(&packet->destination, &header.daddr, sizeof packet->destination);
  packet->v4 = false;
  packet->header = offset;
  packet->protocol = header.nexthdr;
  packet->series = 0;
  packet->payload = offset + sizeof header;
  packet->ip_length = bpf_ntohs(header.payload_len);
  packet->identification = bpf_htons(header.flow_lbl[1] << 8 | header.flow_lbl[2]);
  packet->first_fragment = false;
  packet->later_fragment = false;
  return true;
}

// Reads the IP header into the packet. Returns false if there is none.
__attribute__((noinline)) int parse(struct __sk_buff* skb, packet_ref lent) {
  struct packet* packet = packet_at(lent);
  if (!packet) return false;
  __u16 protocol = (__u16)skb->protocol;
  __u32 offset = 0;
  packet->start = BPF_HDR_START_NET;
  if (is_vlan(protocol)) {
    // With an inline VLAN tag, the network header offset depends on the path that the packet took. Only Ethernet
    // carries such tags, so parse from the MAC header instead.
    packet->start = BPF_HDR_START_MAC;
    offset = ETH_HLEN;
    for (int i = 0; i < MAX_VLAN_TAGS && is_vlan(protocol); ++i) {
      if (!read_bytes(skb, packet->start, offset + 2, &protocol, sizeof protocol)) return false;
      offset += 4;
    }
  }
  packet->outermost = (__u8)offset;
  if (protocol == bpf_htons(ETH_P_IP)) return parse_v4(skb, packet, offset);
  if (protocol == bpf_htons(ETH_P_IPV6)) return parse_v6(skb, packet, offset);
  return false;
}

// Skips IPsec authentication headers and IPv6 extension headers, up to the transport header.
static __always_inline bool skip_extensions(struct __sk_buff* skb, struct packet* packet) {
  for (int i = 0; i < MAX_EXTENSION_HEADERS; ++i) {
    const __u8 kind = packet->protocol;
    if (kind != IPPROTO_AH && (packet->v4 || (kind != IPPROTO_HOPOPTS && kind != IPPROTO_ROUTING &&
                                              kind != IPPROTO_DSTOPTS && kind != IPPROTO_FRAGMENT)))
      return true;
    __u8 header[8];  // the minimum length of an extension header
    if (!read_bytes(skb, packet->start, packet->payload, header, sizeof header)) return false;
    packet->protocol = header[0];
    if (kind == IPPROTO_FRAGMENT) {
      packet->payload += 8;
      const int place = header[2] << 8 | header[3];
      __builtin_memcpy(&packet->identification, &header[4], sizeof packet->identification);
      packet->later_fragment = (place & IPV6_OFFSET) != 0;
      packet->first_fragment = !packet->later_fragment && (place & IPV6_MORE) != 0;
      if (packet->later_fragment) return true;
    } else if (kind == IPPROTO_AH) {
      packet->payload += (header[1] + 2U) * 4;
    } else {
      packet->payload += (header[1] + 1U) * 8;
    }
  }
  return false;
}

static __always_inline struct zq_datagram datagram_of(const struct packet* packet) {
  struct zq_datagram datagram = {.source = packet->source,
                                 .destination = packet->destination,
                                 .identification = packet->identification,
                                 .protocol = packet->series};
  return datagram;
}

static __always_inline void remember_first_fragment(const struct packet* packet) {
  const struct zq_datagram datagram = datagram_of(packet);
  const struct zq_first_fragment first = {.port = {packet->port[0], packet->port[1]},
                                          .protocol = packet->protocol,
                                          .has_ports = packet->has_ports,
                                          .inside = packet->inside,
                                          .connection = packet->connection};
  bpf_map_update_elem(&zq_fragments, &datagram, &first, BPF_ANY);
}

// Copies the ports from the datagram's first fragment. A fragment that arrives before the first one gets no ports.
static __always_inline void follow_first_fragment(struct packet* packet) {
  const struct zq_datagram datagram = datagram_of(packet);
  const struct zq_first_fragment* first = bpf_map_lookup_elem(&zq_fragments, &datagram);
  if (!first) return;
  packet->port[0] = first->port[0];
  packet->port[1] = first->port[1];
  packet->protocol = first->protocol;
  packet->has_ports = first->has_ports;
  packet->inside = first->inside;
  packet->connection = first->connection;
}

static __always_inline bool carries_ports(__u8 protocol) {
  return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP || protocol == IPPROTO_SCTP ||
         protocol == IPPROTO_UDPLITE || protocol == IPPROTO_DCCP;
}

// Reads the transport header; later fragments get the ports of the first one. The verifier checks a global function
// such as this one only once, without the caller's state, and therefore requires the NULL check.
__attribute__((noinline)) int read_transport(struct __sk_buff* skb, packet_ref lent) {
  struct packet* packet = packet_at(lent);
  if (!packet || packet->transport_read) return 0;
  packet->transport_read = true;
  if (!(packet->v4 && packet->later_fragment) && !skip_extensions(skb, packet)) {
    packet->truncated = true;
    return 0;
  }
  if (packet->later_fragment) {
    follow_first_fragment(packet);
    return 0;
  }
  const __u8 kind = packet->protocol;
  if (!packet->v4 && kind == IPPROTO_ICMPV6) {
    __u8 type = 0;
    packet->neighbour_discovery =
        read_bytes(skb, packet->start, packet->payload, &type, sizeof type) && type >= ND_FIRST && type <= ND_LAST;
  } else if (carries_ports(kind)) {
    packet->has_ports = read_bytes(skb, packet->start, packet->payload, packet->port, sizeof packet->port);
  }
  if (packet->first_fragment) remember_first_fragment(packet);
  return 0;
}

// Returns whether the packet is the outer packet of an encrypted tunnel. Call read_transport() first.
static __always_inline bool is_encrypted(const struct packet* packet) {
  const __u16 envelope = bpf_htons(PORT_ESP_IN_UDP);
  return packet->protocol == IPPROTO_ESP || packet->sealed ||
         (packet->protocol == IPPROTO_UDP && packet->has_ports &&
          (packet->port[0] == envelope || packet->port[1] == envelope));
}

// Returns whether the ports of the packet, or of its inner packet, are unknown. Call read_transport() first.
static __always_inline bool hides_ports(const struct packet* packet) {
  return packet->truncated || is_encrypted(packet) ||
         (packet->later_fragment && !packet->has_ports && carries_ports(packet->protocol));
}
