/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* The BPF maps and global variables of the gate. The loader, which configures them, is GateObject in the agent. */
#pragma once

#include "bpf/gate_shared.h"

// The agent sets the following constants before it loads the gate, so the verifier removes disabled features' code.
const volatile __u32 own_group = 0;
// See ExternalGroups in agent/base/address_map.h; 0 = there is no such group.
const volatile __u32 first_external_group = 0;
const volatile __u32 outside_group = 0;
const volatile __u32 forwarded_group = 0;
const volatile __u32 flow_seed = 0;
const volatile __u32 transit_zones = 0;
const volatile __u8 has_prefixes6 = 0;
const volatile __u8 knows_ipsec = 0;    // the kernel supports IPsec
const volatile __u8 knows_cgroups = 0;  // the kernel records the cgroup of each socket
const volatile __u16 seen_here = 0;     // tc_index mark: skip this packet once IPsec decrypts it
const volatile __u32 exemptions = 0;
// Set if the gate is also on the bridge port of a container or VM that is a node, whose packets may pass this NIC too.
const volatile __u8 has_container_ports = 0;
const volatile struct zq_exemption exemption[ZQ_MAX_EXEMPTIONS] = {};
const volatile __u32 bare_uplink[ZQ_MAX_UPLINKS] = {};  // uplinks without a link-layer header
// The ephemeral port range (ip_local_port_range).
const volatile __u16 first_client_port = 0;
const volatile __u16 last_client_port = 0;

volatile __u32 uplink_slot[ZQ_MAX_UPLINKS] = {};  // ifindex by uplink number in delay line tags
// The time from the start of the first fault to the end of the last, in CLOCK_MONOTONIC ns.
volatile __u64 faults_from_ns = 0;
volatile __u64 faults_until_ns = 0;
// The last expired heartbeat of the user-space delay queue, and when the gate first saw it: a grace period starts then.
volatile __u64 doubted_stamp = 0;
volatile __u64 doubted_since_ns = 0;
volatile __u16 probe_port = 0;  // port of path probes in network byte order; 0 = do not count
// Whether the fault schedule may have an entry for a zq_counters index (modulo the size). Saves most packets a lookup.
volatile __u8 scheduled[ZQ_SCHEDULE_FLAGS] = {};
volatile __u8 has_backstops = 0;
volatile __u8 has_sightings = 0;  // saves the agent from reading an empty zq_sightings
// Rejected packets that the gate could not report because the ring buffer was full.
volatile __u64 rejects_unheard = 0;

// The IPv4 part of the address map. The loader writes it while the gate reads it.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, struct zq_address_node);
} zq_addresses4 SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(max_entries, 1);
  __type(key, struct zq_address);
  __type(value, __u32);
} zq_hosts6 SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_LPM_TRIE);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, 1);
  __type(key, struct zq_prefix6);
  __type(value, __u32);
} zq_prefixes6 SEC(".maps");

// The group of each pair of zones. The index is source zone * transit_zones + destination zone.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, __u32);
} zq_transit SEC(".maps");

// The fault schedule. The loader swaps it by replacing the inner map, and chooses the inner map's size. The inner map
// is declared with sizes instead of types because clang 14 leaves inner types undefined in the BTF.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS);
  __uint(max_entries, 1);
  __type(key, __u32);
  __array(
      values, struct {
        __uint(type, BPF_MAP_TYPE_HASH);
        __uint(max_entries, 1);
        __uint(key_size, sizeof(struct zq_schedule_key));
        __uint(value_size, sizeof(struct zq_schedule_entry));
      });
} zq_schedule SEC(".maps");

// Packet counters and timestamps of each fault schedule segment. With two slots, a new schedule's map exists
// before the schedule takes effect, and a packet that still uses the old schedule writes to the old map.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY_OF_MAPS);
  __uint(max_entries, 2);
  __type(key, __u32);
  __array(
      values, struct {
        __uint(type, BPF_MAP_TYPE_PERCPU_HASH);
        __uint(max_entries, 1);
        __uint(key_size, sizeof(__u32));
        __uint(value_size, sizeof(struct zq_evidence));
      });
} zq_evidences SEC(".maps");

// Loss and duplication settings, in two halves that successive fault schedules use in turn. The map is not per CPU
// because a Markov loss model has a single state.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, 2 * ZQ_MAX_LOSS_MODELS);
  __type(key, __u32);
  __type(value, struct zq_probability);
} zq_loss_models SEC(".maps");

// A connection that a gray failure has already classified. `since` is the low half of the failure's zq_segment::from,
// which stays the same when a new schedule only moves its end.
struct zq_connection {
  __u32 since;
  __u32 direction;
  __u32 number;
};
struct zq_connection_fate {
  __u32 gray;
  __u32 counted_in;  // the zq_schedule_entry::load whose evidence has it
};
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, 16384);
  __type(key, struct zq_connection);
  __type(value, struct zq_connection_fate);
} zq_connections SEC(".maps");

// A client's host and a server, by the hashes of their addresses. The value is the number of the first open connection
// between them that a gray failure has seen.
struct zq_server_use {
  __u32 since;
  __u32 client;
  __u32 server;
  __u32 port;
};
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, 4096);
  __type(key, struct zq_server_use);
  __type(value, __u32);
} zq_first_connections SEC(".maps");

// Packet counters. The index is group * ZQ_DIRECTIONS + direction.
struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, struct zq_counter);
} zq_counters SEC(".maps");

// Identifies a fragmented datagram. Later fragments carry no ports, so the gate keeps those of the first fragment.
struct zq_datagram {
  struct zq_address source;
  struct zq_address destination;
  __u32 identification;
  __u32 protocol; /* IPv4 only, where IDs are unique per protocol; otherwise 0 */
};
struct zq_first_fragment {
  __u16 port[2]; /* network byte order */
  __u8 protocol;
  __u8 has_ports;
  __u8 inside; /* as in struct packet */
  __u8 reserved;
  __u32 connection;
};
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, 4096);
  __type(key, struct zq_datagram);
  __type(value, struct zq_first_fragment);
} zq_fragments SEC(".maps");

// Counters of exempt packets, by the index of the exemption. The last entry counts neighbour discovery.
struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_ARRAY);
  __uint(max_entries, ZQ_MAX_EXEMPTIONS + 1);
  __type(key, __u32);
  __type(value, struct zq_exempted);
} zq_exempted SEC(".maps");

// Counters of packets that the gate cannot attribute to a peer group, by device index. Each uplink has an entry.
struct {
  __uint(type, BPF_MAP_TYPE_PERCPU_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, struct zq_unattributed);
} zq_unattributed SEC(".maps");

// The role of each network device for the gate. The key is the device's index, the value a zq_role.
struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, __u32);
} zq_roles SEC(".maps");

// Traffic with undeclared addresses, which belong to no node, zone or [[external]].
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, 4096);
  __type(key, struct zq_undeclared_peer);
  __type(value, struct zq_talk);
} zq_undeclared SEC(".maps");
struct zq_talk no_talk = {};  // initial zq_undeclared entry; too large for the BPF stack

// Source addresses of outgoing packets that are not in this node's group.
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, ZQ_MAX_SIGHTINGS);
  __type(key, struct zq_address);
  __type(value, struct zq_sighting);
} zq_sightings SEC(".maps");

// A client's request to an exempt port. The gate records it if nothing else shows which end is the server.
struct zq_request {
  struct zq_address client;
  struct zq_address server;
  __u16 client_port; /* both ports in network byte order */
  __u16 server_port;
  __u32 protocol;
};
struct {
  __uint(type, BPF_MAP_TYPE_LRU_HASH);
  __uint(max_entries, 4096);
  __type(key, struct zq_request);
  __type(value, __u32);
} zq_requests SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, struct zq_lease);
} zq_lease SEC(".maps");

// The shaping device of each direction: a device index, possibly with ZQ_IS_DELAY_LINE set, or 0 if there is none.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, ZQ_DIRECTIONS);
  __type(key, __u32);
  __type(value, __u32);
} zq_shaping_devs SEC(".maps");

// The jitter settings of each queue, by class id.
struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, ZQ_CLASS_MASK);
  __type(key, __u32);
  __type(value, struct zq_jitter);
} zq_jitters SEC(".maps");

// The last departure time of each flow, by flow hash modulo ZQ_FLOWS. On a collision the latest flow takes the slot.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(max_entries, ZQ_FLOWS);
  __type(key, __u32);
  __type(value, struct zq_flow);
} zq_flows SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_PROG_ARRAY);
  __uint(max_entries, ZQ_TAILS);
  __type(key, __u32);
  __type(value, __u32);
} zq_tails SEC(".maps");

// The heartbeat of the user-space delay queue: the time until which its thread counts as alive, in CLOCK_MONOTONIC ns.
struct {
  __uint(type, BPF_MAP_TYPE_ARRAY);
  __uint(map_flags, BPF_F_MMAPABLE);
  __uint(max_entries, 1);
  __type(key, __u32);
  __type(value, __u64);
} zq_line SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_HASH);
  __uint(map_flags, BPF_F_NO_PREALLOC);
  __uint(max_entries, 1 << 18);
  __type(key, struct zq_probe_key);
  __type(value, struct zq_probe_count);
} zq_probes SEC(".maps");

struct {
  __uint(type, BPF_MAP_TYPE_RINGBUF);
  __uint(max_entries, 1 << 20);
} zq_rejects SEC(".maps");
