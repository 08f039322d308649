// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// The firewall of a copy; see firewall.h.
#include "controller/platforms/compose/sandbox/helpers.bpf.h"

// The controller fills these. `inside` has 1 for the copy's subnets, and 0 for the machine's own addresses.
ZQ_MAP(inside, BPF_MAP_TYPE_LPM_TRIE, struct zq_firewall_prefix, __u8, 65536, BPF_F_NO_PREALLOC);
ZQ_MAP(open_ports, BPF_MAP_TYPE_HASH, struct zq_firewall_endpoint, __u8, 65536, BPF_F_NO_PREALLOC);
ZQ_MAP(externals, BPF_MAP_TYPE_LPM_TRIE, struct zq_firewall_prefix, __u8, 65536, BPF_F_NO_PREALLOC);
ZQ_MAP(external_names, BPF_MAP_TYPE_HASH, struct zq_firewall_name, __u8, 4096, BPF_F_NO_PREALLOC);
// The programs fill these.
ZQ_MAP(names, BPF_MAP_TYPE_LRU_HASH, struct zq_firewall_address, struct zq_firewall_name, 8192, 0);
ZQ_MAP(udp_callers, BPF_MAP_TYPE_LRU_HASH, struct zq_firewall_endpoint, __u8, 8192, 0);
ZQ_MAP(blocked, BPF_MAP_TYPE_HASH, struct zq_firewall_endpoint, __u8, 1024, 0);

enum { ZQ_FAIL_SEND = 0, ZQ_PASS = 1, ZQ_DROP_SILENTLY = 2 };
enum { ZQ_SOCK_STREAM = 1, ZQ_TCP_FLAGS_AT = 13, ZQ_TCP_SYN = 0x02, ZQ_TCP_ACK = 0x10, ZQ_UDP_HEADER = 8 };

static __always_inline bool has_external_name(const struct zq_firewall_address* address) {
  const struct zq_firewall_name* name = bpf_map_lookup_elem(&names, address);
  return name && bpf_map_lookup_elem(&external_names, name);
}

static __always_inline bool is_allowed(const struct zq_firewall_endpoint* to) {
  const struct zq_firewall_prefix host = {128, to->address};
  const __u8* is_inside = bpf_map_lookup_elem(&inside, &host);
  if (is_inside && *is_inside) return true;
  return bpf_map_lookup_elem(&open_ports, to) || bpf_map_lookup_elem(&externals, &host) ||
         has_external_name(&to->address) || bpf_map_lookup_elem(&udp_callers, to);
}

static __always_inline bool blocks(const struct zq_firewall_endpoint* to) {
  if (is_allowed(to)) return false;
  const __u8 seen = 1;
  bpf_map_update_elem(&blocked, to, &seen, BPF_NOEXIST);
  return true;
}

// Nothing can listen on port 0, so a blocked connection ends with the error that programs expect of a closed port.
SEC("cgroup/connect4")
int zq_connect4(struct bpf_sock_addr* call) {
  const struct zq_firewall_endpoint to = {mapped(call->user_ip4), bpf_ntohs(call->user_port), IPPROTO_TCP};
  // Programs connect a UDP socket to a public address only to learn their own.
  if (call->type != ZQ_SOCK_STREAM || !blocks(&to)) return ZQ_PASS;
  call->user_ip4 = bpf_htonl(INADDR_LOOPBACK);
  call->user_port = 0;
  return ZQ_PASS;
}

SEC("cgroup/connect6")
int zq_connect6(struct bpf_sock_addr* call) {
  const struct zq_firewall_endpoint to = {
      {{call->user_ip6[0], call->user_ip6[1], call->user_ip6[2], call->user_ip6[3]}},
      bpf_ntohs(call->user_port),
      IPPROTO_TCP};
  if (call->type != ZQ_SOCK_STREAM || !blocks(&to)) return ZQ_PASS;
  const __u32* words = to.address.words;
  const bool is_v4 = words[0] == 0 && words[1] == 0 && words[2] == bpf_htonl(0xffff);
  call->user_ip6[0] = 0;
  call->user_ip6[1] = 0;
  call->user_ip6[2] = is_v4 ? bpf_htonl(0xffff) : 0;
  call->user_ip6[3] = bpf_htonl(is_v4 ? INADDR_LOOPBACK : 1);
  call->user_port = 0;
  return ZQ_PASS;
}

// Reads one end of a packet. Returns the offset after its IP header, or 0 if it is too short.
static __always_inline __u32 read_peer(struct __sk_buff* skb, bool is_source, struct zq_firewall_endpoint* peer) {
  union {
    struct iphdr v4;
    struct ipv6hdr v6;
  } ip;
  __u32 payload = sizeof ip.v6;
  if (bpf_skb_load_bytes(skb, 0, &ip, sizeof ip.v4) != 0) return 0;
  if (ip.v4.version == 4) {
    peer->address = mapped(is_source ? ip.v4.saddr : ip.v4.daddr);
    peer->protocol = ip.v4.protocol;
    payload = 4 * ip.v4.ihl;
  } else {
    if (bpf_skb_load_bytes(skb, 0, &ip, sizeof ip.v6) != 0) return 0;
    __builtin_memcpy(&peer->address, is_source ? &ip.v6.saddr : &ip.v6.daddr, sizeof peer->address);
    peer->protocol = ip.v6.nexthdr;
  }
  if (peer->protocol != IPPROTO_TCP && peer->protocol != IPPROTO_UDP) return payload;
  __be16 port;
  if (bpf_skb_load_bytes(skb, payload + (is_source ? 0 : sizeof port), &port, sizeof port) != 0) return 0;
  peer->port = bpf_ntohs(port);
  return payload;
}

SEC("cgroup_skb/egress")
int zq_send(struct __sk_buff* skb) {
  struct zq_firewall_endpoint to = {};
  const __u32 payload = read_peer(skb, false, &to);
  if (payload == 0) return ZQ_FAIL_SEND;
  // Only a SYN begins a call. Other segments belong to an allowed one, or answer a call to a published port.
  __u8 flags = ZQ_TCP_SYN;
  if (to.protocol == IPPROTO_TCP) bpf_skb_load_bytes(skb, payload + ZQ_TCP_FLAGS_AT, &flags, sizeof flags);
  if ((flags & (ZQ_TCP_SYN | ZQ_TCP_ACK)) != ZQ_TCP_SYN || !blocks(&to)) return ZQ_PASS;
  // As at a closed port, only a connected UDP socket gets an error. Senders of metrics and logs expect none.
  const struct bpf_sock* socket = skb->sk;
  if (to.protocol == IPPROTO_UDP && socket && socket->state != BPF_TCP_ESTABLISHED) return ZQ_DROP_SILENTLY;
  return ZQ_FAIL_SEND;
}

// Converts eight bytes without a branch. The length of a label is below 'A'.
static __always_inline __u64 lower_case(__u64 bytes) {
  const __u64 each = 0x0101010101010101, low = bytes & (0x7f * each);
  const __u64 is_upper = ((low + (0x80 - 'A') * each) ^ (low + (0x7f - 'Z') * each)) & ~bytes & (0x80 * each);
  return bytes | (is_upper >> 2);
}

// Notes the name in the question of the DNS response at `message` for each address in its answers.
__attribute__((noinline)) int zq_note_names(struct __sk_buff* skb, __u32 message) {
  struct zq_dns_header header;
  if (bpf_skb_load_bytes(skb, message, &header, sizeof header) != 0 || header.questions != bpf_htons(1)) return 0;
  const __u32 question = message + ZQ_DNS_HEADER;
  __u32 at = zq_after_name(skb, question);
  struct zq_firewall_name name = {};
  // Older verifiers learn no lower bound from a test for zero, but they do from this sum, if the compiler keeps it.
  __u64 last = at - question - 1;
  asm volatile("" : "+r"(last));
  if (last >= sizeof name - 1 || bpf_skb_load_bytes(skb, question, &name, last + 1) != 0) return 0;
  for (__u32 i = 0; i < sizeof name / sizeof *name.words; ++i) name.words[i] = lower_case(name.words[i]);

  at += 4;  // the question's type and class
  for (int i = 0; i < ZQ_MOST_ANSWERS && i < bpf_ntohs(header.answers); ++i) {
    struct zq_dns_record record;
    at = zq_after_name(skb, at);
    if (at == 0 || bpf_skb_load_bytes(skb, at, &record, sizeof record) != 0) return 0;
    at += sizeof record;
    struct zq_firewall_address address = mapped(0);
    long failed = 1;
    if (record.type == bpf_htons(ZQ_DNS_A)) failed = bpf_skb_load_bytes(skb, at, &address.words[3], 4);
    if (record.type == bpf_htons(ZQ_DNS_AAAA)) failed = bpf_skb_load_bytes(skb, at, &address, sizeof address);
    // Two names may share an address, and the allowed one must keep it.
    if (!failed && !has_external_name(&address)) bpf_map_update_elem(&names, &address, &name, BPF_ANY);
    at += bpf_ntohs(record.size);
  }
  return 0;
}

SEC("cgroup_skb/ingress")
int zq_receive(struct __sk_buff* skb) {
  struct zq_firewall_endpoint from = {};
  const __u32 payload = read_peer(skb, true, &from);
  if (payload == 0 || from.protocol != IPPROTO_UDP) return ZQ_PASS;
  if (from.port == ZQ_DNS_PORT) zq_note_names(skb, payload + ZQ_UDP_HEADER);
  const __u8 seen = 1;
  if (!is_allowed(&from)) bpf_map_update_elem(&udp_callers, &from, &seen, BPF_ANY);
  return ZQ_PASS;
}

char zq_firewall_license[] SEC("license") = "Dual BSD/GPL";
