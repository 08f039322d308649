/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Reading a packet: addresses always, the transport header when somebody asks for it. */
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
  __u32 start;           // BPF_HDR_START_*, what the offsets count from
  __u32 header;          // offset of the IP header
  __u32 payload;         // offset of what follows it
  __u32 identification;  // of a datagram in fragments
  __u32 connection;      // number of that of the packet inside, see `inside`
  __u8 protocol;
  __u8 series;  // IPv4: the protocol in the header, each of which numbers its datagrams by itself
  bool v4;
  bool to_many;         // at ingress: see gate_many.h
  bool unwrapped;       // by IPsec, ahead of the gate
  bool first_fragment;  // others follow
  bool later_fragment;
  // read_transport() sets what follows.
  bool transport_read;
  bool truncated;  // the transport header cannot be found
  bool neighbour_discovery;
  bool has_ports;
  // These describe what is inside a tunnel, see gate_tunnel.h:
  __u8 inside;     // enum inside
  bool sealed;     // what is in it cannot be read
  __u8 exempt;     // what is in it is exempt: as find_exemption()
  __u8 role;       // enum packet_role
  __u8 outermost;  // offset of the first IP header, whichever packet inside this has become
  __u16 port[2];   // source, destination; as the wire has them
};

// A CPU reads one packet of each role at a time. The only one that comes between is a duplicate: nothing of its
// original may be looked at after send_copy().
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

// Returns a copy that is not on the stack, which has no room for two. The verifier wants it to be checked for NULL.
static __always_inline struct packet* keep_packet(const struct packet* from, const __u32 role) {
  struct packet* packet = bpf_map_lookup_elem(&zq_packets, &role);
  if (!packet) return NULL;
  *packet = *from;
  packet->role = (__u8)role;
  return packet;
}

// As ZQ_LENDABLE, without a copy for each call. begin_packet() returns where a packet is to be read into.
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

// 0, or a zq_role.
static __always_inline __u32 role_of_device(const struct __sk_buff* skb) {
  const __u32 device = skb->ifindex;
  const __u32* role = bpf_map_lookup_elem(&zq_roles, &device);
  return role ? *role : 0;
}

static __always_inline __u32 stamp_of(const struct __sk_buff* skb) {
  return skb->tc_index & ZQ_STAMP_MASK;
}

static __always_inline bool read_bytes(struct __sk_buff* skb, __u32 start, __u32 offset, void* to,
                                       const __u32 size) {
  if (bpf_skb_load_bytes_relative(skb, offset, to, size, start) == 0) return true;
  // Headers are in the linear part as a rule; some drivers leave them in page fragments.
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
  packet->first_fragment = false;
  packet->later_fragment = false;
  return true;
}

static __always_inline bool parse(struct __sk_buff* skb, struct packet* packet) {
  __u16 protocol = (__u16)skb->protocol;
  __u32 offset = 0;
  packet->start = BPF_HDR_START_NET;
  if (is_vlan(protocol)) {
    // A tag in the payload: where the network header then points differs between the ways a packet
    // came, but only Ethernet carries such tags, and its header is where it always is.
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

// Walks the headers of IPsec and the extensions of IPv6 up to the transport header.
static __always_inline bool skip_extensions(struct __sk_buff* skb, struct packet* packet) {
  for (int i = 0; i < MAX_EXTENSION_HEADERS; ++i) {
    const __u8 kind = packet->protocol;
    if (kind != IPPROTO_AH && (packet->v4 || (kind != IPPROTO_HOPOPTS && kind != IPPROTO_ROUTING &&
                                              kind != IPPROTO_DSTOPTS && kind != IPPROTO_FRAGMENT)))
      return true;
    __u8 header[8];  // none is shorter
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

// What overtakes its first fragment stays without ports.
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

// Later fragments have the ports of their first. Like the gate's other global functions, this one is looked at by
// the verifier once and not at every call, and for each state there; it asks for the null check.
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
        read_bytes(skb, packet->start, packet->payload, &type, sizeof type) && type >= ND_FIRST &&
        type <= ND_LAST;
  } else if (carries_ports(kind)) {
    packet->has_ports =
        read_bytes(skb, packet->start, packet->payload, packet->port, sizeof packet->port);
  }
  if (packet->first_fragment) remember_first_fragment(packet);
  return 0;
}

// The transport header has been read, and is that of an envelope.
static __always_inline bool is_encrypted(const struct packet* packet) {
  const __u16 envelope = bpf_htons(PORT_ESP_IN_UDP);
  return packet->protocol == IPPROTO_ESP || packet->sealed ||
         (packet->protocol == IPPROTO_UDP && packet->has_ports &&
          (packet->port[0] == envelope || packet->port[1] == envelope));
}

// The transport header has been read; but the packet's ports, or those of what is in it, are not known.
static __always_inline bool hides_ports(const struct packet* packet) {
  return packet->truncated || is_encrypted(packet) ||
         (packet->later_fragment && !packet->has_ports && carries_ports(packet->protocol));
}
