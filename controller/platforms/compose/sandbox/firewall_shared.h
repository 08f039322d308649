// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// The keys and values of the firewall's maps, for both its BPF programs and the controller.
#pragma once

#include <linux/types.h>

// In network byte order. IPv4 addresses are mapped, as in ::ffff:10.0.0.1.
struct zq_firewall_address {
  __u32 words[4];
};

struct zq_firewall_prefix {
  __u32 length;  // of the mapped form
  struct zq_firewall_address address;
};

struct zq_firewall_endpoint {
  struct zq_firewall_address address;
  __u16 port;  // in host byte order; 0 for a protocol without ports
  __u16 protocol;
};

// A DNS name as in a message, where each label follows its length. It is in lower case, and padded with zeros.
struct zq_firewall_name {
  __u64 words[32];
};
