/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Determines which end of a connection is the server. Port numbers are not enough, because a client's ephemeral port
 * may equal the port of a service. */
#pragma once

#include "bpf/gate_maps.h"
#include "bpf/gate_packet.h"

#define TCP_FLAGS_OFFSET 13
#define TCP_FIN 0x01
#define TCP_SYN 0x02
#define TCP_RST 0x04
#define TCP_ACK 0x10

// Returns the flags of a TCP segment, and 0 for other packets. Call read_transport() first.
static __always_inline __u8 tcp_flags(struct __sk_buff* skb, const struct packet* packet) {
  __u8 flags = 0;
  if (packet->protocol != IPPROTO_TCP || packet->later_fragment ||
      !read_bytes(skb, packet->start, packet->payload + TCP_FLAGS_OFFSET, &flags, sizeof flags))
    return 0;
  return flags;
}

#define SERVER_UNKNOWN 0

// Finds which end of a packet is the server from this node's sockets (not those of containers or VMs). A listening port
// means that this node is the server, because the kernel never assigns it to a client.
static __always_inline int server_by_sockets(struct __sk_buff* skb, const struct packet* packet, __u32 direction) {
  const bool egress = direction == ZQ_EGRESS;
  const struct zq_address* near = egress ? &packet->source : &packet->destination;
  const struct zq_address* far = egress ? &packet->destination : &packet->source;
  const __u16 near_port = packet->port[egress ? 0 : 1];
  const __u16 far_port = packet->port[egress ? 1 : 0];
  struct bpf_sock_tuple tuple;
  __builtin_memset(&tuple, 0, sizeof tuple);
  struct bpf_sock* found = NULL;
  // No connection has source port 0, so this lookup can only find a listener.
  if (packet->v4) {
    tuple.ipv4.saddr = far->word[3];
    tuple.ipv4.daddr = near->word[3];
    tuple.ipv4.dport = near_port;
    found = bpf_skc_lookup_tcp(skb, &tuple, sizeof tuple.ipv4, BPF_F_CURRENT_NETNS, 0);
  } else {
    __builtin_memcpy(tuple.ipv6.saddr, far, sizeof tuple.ipv6.saddr);
    __builtin_memcpy(tuple.ipv6.daddr, near, sizeof tuple.ipv6.daddr);
    tuple.ipv6.dport = near_port;
    found = bpf_skc_lookup_tcp(skb, &tuple, sizeof tuple.ipv6, BPF_F_CURRENT_NETNS, 0);
  }
  if (found) {
    bpf_sk_release(found);
    return egress ? ZQ_SOURCE : ZQ_DESTINATION;
  }
  if (packet->v4) {
    tuple.ipv4.sport = far_port;
    found = bpf_skc_lookup_tcp(skb, &tuple, sizeof tuple.ipv4, BPF_F_CURRENT_NETNS, 0);
  } else {
    tuple.ipv6.sport = far_port;
    found = bpf_skc_lookup_tcp(skb, &tuple, sizeof tuple.ipv6, BPF_F_CURRENT_NETNS, 0);
  }
  if (!found) return SERVER_UNKNOWN;
  bpf_sk_release(found);
  return egress ? ZQ_DESTINATION : ZQ_SOURCE;
}

static __always_inline bool is_clients(__u16 port) {
  const __u16 number = bpf_ntohs(port);
  return number >= first_client_port && number <= last_client_port;
}

// Returns which end of the packet is the server: ZQ_SOURCE, ZQ_DESTINATION or SERVER_UNKNOWN.
static __always_inline int find_server(struct __sk_buff* skb, const struct packet* packet, __u32 direction) {
  if (packet->protocol == IPPROTO_TCP) {
    const __u8 flags = tcp_flags(skb, packet);
    if (flags & TCP_SYN) return flags & TCP_ACK ? ZQ_SOURCE : ZQ_DESTINATION;
    const int server = server_by_sockets(skb, packet, direction);
    if (server != SERVER_UNKNOWN) return server;
  }
  const bool from_client = is_clients(packet->port[0]);
  if (from_client == is_clients(packet->port[1])) return SERVER_UNKNOWN;
  return from_client ? ZQ_DESTINATION : ZQ_SOURCE;
}

// Returns whether the end of the packet that uses `port` (network byte order) is the server.
__attribute__((noinline)) int is_served(struct __sk_buff* skb, packet_ref lent, __u32 port, __u32 direction) {
  struct packet* packet = packet_at(lent);
  if (!packet || !packet->has_ports) return false;
  const bool to = port == packet->port[1];
  if (to == (port == packet->port[0])) return to;
  const int server = find_server(skb, packet, direction);
  if (server != SERVER_UNKNOWN) return server == (to ? ZQ_DESTINATION : ZQ_SOURCE);
  // Assume yes for a container's established connection. New connections are decided correctly by their SYN packets.
  if (packet->protocol == IPPROTO_TCP) return true;
  // Without a connection, a packet counts as a reply only if the gate has seen the matching request.
  struct zq_request request = {.protocol = packet->protocol};
  request.client = to ? packet->source : packet->destination;
  request.server = to ? packet->destination : packet->source;
  request.client_port = packet->port[to ? 0 : 1];
  request.server_port = packet->port[to ? 1 : 0];
  if (!to) return bpf_map_lookup_elem(&zq_requests, &request) != NULL;
  const __u32 requested = 1;
  bpf_map_update_elem(&zq_requests, &request, &requested, BPF_ANY);
  return true;
}
