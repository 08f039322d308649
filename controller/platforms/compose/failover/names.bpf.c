// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// Edits the answers of Docker's resolver on a container's loopback device; see names.h.
#include "controller/platforms/compose/failover/failover_shared.h"
#include "controller/platforms/compose/sandbox/helpers.bpf.h"

ZQ_MAP(targets, BPF_MAP_TYPE_HASH, struct zq_firewall_address, struct zq_name_target, 65536, BPF_F_NO_PREALLOC);

const volatile __u16 ttl_seconds = 0;

enum {
  ZQ_GO_ON = -1,
  ZQ_ETHERNET_HEADER = 14,
  ZQ_UDP_HEADER = 8,
  ZQ_TCP_LENGTH_AT = 12,
  ZQ_DOCKER_RESOLVER = 0x7f00000b
};

// `at` is the offset of the record. Loopback verifies no checksum, so none is updated.
static __always_inline void edit_answer(struct __sk_buff* skb, __u32 at, struct zq_dns_record* record) {
  const __u32 data = at + sizeof *record;
  const bool is_v4 = record->type == bpf_htons(ZQ_DNS_A);
  if (!is_v4 && record->type != bpf_htons(ZQ_DNS_AAAA)) return;
  struct zq_firewall_address address = mapped(0);
  if (is_v4 ? bpf_skb_load_bytes(skb, data, &address.words[3], 4) : bpf_skb_load_bytes(skb, data, &address, 16)) return;
  struct zq_name_target* target = bpf_map_lookup_elem(&targets, &address);
  if (!target) return;
  __sync_fetch_and_add(&target->answers, 1);
  address = target->address;
  record->ttl[0] = 0;
  record->ttl[1] = bpf_htons(ttl_seconds);
  bpf_skb_store_bytes(skb, at, record, sizeof *record, 0);
  if (is_v4) {
    bpf_skb_store_bytes(skb, data, &address.words[3], 4, 0);
  } else {
    bpf_skb_store_bytes(skb, data, &address, 16, 0);
  }
}

__attribute__((noinline)) int zq_edit_answers(struct __sk_buff* skb, __u32 message) {
  struct zq_dns_header header;
  if (bpf_skb_load_bytes(skb, message, &header, sizeof header) != 0 || header.questions != bpf_htons(1)) return 0;
  __u32 at = zq_after_name(skb, message + ZQ_DNS_HEADER) + 4;  // after the question's type and class
  for (int i = 0; i < ZQ_MOST_ANSWERS && i < bpf_ntohs(header.answers); ++i) {
    struct zq_dns_record record;
    at = zq_after_name(skb, at);
    if (at == 0 || bpf_skb_load_bytes(skb, at, &record, sizeof record) != 0) return 0;
    edit_answer(skb, at, &record);
    at += sizeof record + bpf_ntohs(record.size);
  }
  return 0;
}

SEC("tc")
int zq_edit_names(struct __sk_buff* skb) {
  struct iphdr ip;
  if (bpf_skb_load_bytes(skb, ZQ_ETHERNET_HEADER, &ip, sizeof ip) != 0) return ZQ_GO_ON;
  if (ip.version != 4 || ip.saddr != bpf_htonl(ZQ_DOCKER_RESOLVER)) return ZQ_GO_ON;
  const __u32 transport = ZQ_ETHERNET_HEADER + 4 * ip.ihl;
  __be16 port;
  if (bpf_skb_load_bytes(skb, transport, &port, sizeof port) != 0 || port != bpf_htons(ZQ_DNS_PORT)) return ZQ_GO_ON;
  __u8 length;
  if (ip.protocol == IPPROTO_UDP) {
    zq_edit_answers(skb, transport + ZQ_UDP_HEADER);
  } else if (ip.protocol == IPPROTO_TCP && bpf_skb_load_bytes(skb, transport + ZQ_TCP_LENGTH_AT, &length, 1) == 0) {
    zq_edit_answers(skb, transport + 4 * (length >> 4) + sizeof(__be16));  // the message follows its size
  }
  return ZQ_GO_ON;
}

char zq_names_license[] SEC("license") = "Dual BSD/GPL";
