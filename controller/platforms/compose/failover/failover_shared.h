// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// The values of the maps that imitate a failover, for both the BPF programs and the controller.
#pragma once

#include "controller/platforms/compose/sandbox/firewall_shared.h"

// What the names of a container's address lead to.
struct zq_name_target {
  struct zq_firewall_address address;
  __u64 answers;  // since this value was set
};

// The sockets that take the packets for a store's old address.
enum zq_old_address_socket { ZQ_SILENT_SOCKET, ZQ_OLD_PRIMARY_SOCKET, ZQ_OLD_ADDRESS_SOCKETS };

// The first bytes of a request; see MessageHead.
struct zq_message_head {
  __u64 words[16];
};

struct zq_message_pattern {
  struct zq_message_head bytes, mask;
};

// See MessageAim.
struct zq_message_aim {
  struct zq_message_pattern request, previous;
  __u64 since_ns;  // when it was set
  __u32 passes, loses_reply, is_delivery, is_armed;
};

// See SeenMessage, which has the kinds in the same order.
enum { ZQ_MESSAGE_REQUEST, ZQ_MESSAGE_REPLY };
struct zq_message {
  struct zq_message_head head;
  __u64 at_ns;
  struct zq_firewall_endpoint client;
  __u8 kind, is_hit;
};
