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
