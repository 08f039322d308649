// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// Chooses the socket for each TCP packet to a store that belongs to no connection; see old_address.h.
#include "controller/platforms/compose/failover/failover_shared.h"
#include "controller/platforms/compose/sandbox/helpers.bpf.h"

ZQ_MAP(sockets, BPF_MAP_TYPE_SOCKMAP, __u32, __u64, ZQ_OLD_ADDRESS_SOCKETS, 0);
// The values are keys of `sockets`. In `servers`, port 0 stands for all others.
ZQ_MAP(callers, BPF_MAP_TYPE_HASH, struct zq_firewall_endpoint, __u32, 65536, BPF_F_NO_PREALLOC);
ZQ_MAP(servers, BPF_MAP_TYPE_HASH, struct zq_firewall_endpoint, __u32, 1024, 0);

__u64 ignored_packets = 0;

enum { ZQ_FAMILY_V4 = 2 };

SEC("sk_lookup")
int zq_old_address(struct bpf_sk_lookup* packet) {
  if (packet->protocol != IPPROTO_TCP) return SK_PASS;
  // Before Linux 5.18, the port can only be read as part of a word.
  const __u32 port_word = *(volatile __u32*)((char*)packet + __builtin_offsetof(struct bpf_sk_lookup, remote_port));
  struct zq_firewall_endpoint from = {mapped(packet->remote_ip4), bpf_ntohs((__u16)port_word), IPPROTO_TCP};
  struct zq_firewall_endpoint to = {mapped(packet->local_ip4), (__u16)packet->local_port, IPPROTO_TCP};
  bool is_local = true;
#pragma unroll
  for (int i = 0; i < 4; ++i) {
    if (packet->family != ZQ_FAMILY_V4) {
      from.address.words[i] = packet->remote_ip6[i];
      to.address.words[i] = packet->local_ip6[i];
    }
    is_local &= from.address.words[i] == to.address.words[i];
  }
  if (is_local) return SK_PASS;  // as the container's health check
  const __u32* chosen = bpf_map_lookup_elem(&callers, &from);
  if (!chosen) chosen = bpf_map_lookup_elem(&servers, &to);
  to.port = 0;
  if (!chosen) chosen = bpf_map_lookup_elem(&servers, &to);
  if (!chosen) return SK_PASS;
  __u32 key = *chosen;
  struct bpf_sock* socket = bpf_map_lookup_elem(&sockets, &key);
  if (!socket) return SK_DROP;
  const long failed = bpf_sk_assign(packet, socket, 0);
  bpf_sk_release(socket);
  if (!failed && key == ZQ_SILENT_SOCKET) __sync_fetch_and_add(&ignored_packets, 1);
  return failed ? SK_DROP : SK_PASS;
}

char zq_old_address_license[] SEC("license") = "Dual BSD/GPL";
