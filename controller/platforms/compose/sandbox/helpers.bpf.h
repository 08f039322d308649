// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// What the BPF programs of a copy share. They use no kernel types and no feature newer than Linux 5.10.
#pragma once
#ifdef __bpf__  // libbpf's headers are no valid C++

// libbpf's headers need linux/bpf.h first.
// clang-format off
#include <linux/bpf.h>
#include <linux/in.h>
#include <linux/ip.h>
#include <linux/ipv6.h>
#include <stdbool.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>
// clang-format on

#include "controller/platforms/compose/sandbox/firewall_shared.h"

#define ZQ_MAP(name, map_type, key_type, value_type, entries, flags) \
  struct {                                                           \
    __uint(type, map_type);                                          \
    __uint(max_entries, entries);                                    \
    __uint(map_flags, flags);                                        \
    __type(key, key_type);                                           \
    __type(value, value_type);                                       \
  } name SEC(".maps")

enum { ZQ_DNS_PORT = 53, ZQ_DNS_HEADER = 12, ZQ_DNS_A = 1, ZQ_DNS_AAAA = 28, ZQ_DNS_POINTER = 0xc0 };
enum { ZQ_MOST_LABELS = 128, ZQ_MOST_ANSWERS = 64 };

struct zq_dns_header {
  __be16 id, flags, questions, answers;
};

// What follows the name of an answer.
struct zq_dns_record {
  __be16 type, class, ttl[2], size;
};

static __always_inline struct zq_firewall_address mapped(__u32 v4) {
  return (struct zq_firewall_address){{0, 0, bpf_htonl(0xffff), v4}};
}

// Returns the offset after the DNS name at `at`, or 0. The functions with loops are global, so that the verifier
// follows each once.
__attribute__((noinline)) int zq_after_name(struct __sk_buff* skb, __u32 at) {
  for (int label = 0; label < ZQ_MOST_LABELS; ++label) {
    __u8 length;
    if (bpf_skb_load_bytes(skb, at, &length, sizeof length) != 0) return 0;
    if (length == 0) return at + 1;
    if (length >= ZQ_DNS_POINTER) return at + 2;
    at += 1 + length;
  }
  return 0;
}

#endif
