/* SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause */
/* Definitions shared by the gate's BPF programs and their loader in the agent. This header is plain C. */
#pragma once

#include <linux/types.h>

#define ZQ_MAX_SEGMENTS 64
#define ZQ_MAX_RANGES 8
#define ZQ_MAX_SIZE 0x3fffU /* larger packets count as this size */
#define ZQ_MAX_EXEMPTIONS 32
#define ZQ_MAX_LOSS_MODELS 1000
#define ZQ_MAX_UPLINKS 16
#define ZQ_REJECTED_BYTES 128
#define ZQ_MAX_SIGHTINGS 1024
#define ZQ_MAX_OUTGOING_FLOWS 8192
#define ZQ_JITTER_VALUES 1024
#define ZQ_FLOWS 65536
#define ZQ_MAX_PODS 65536
#define ZQ_MAX_SPARED 8192
#define ZQ_SCHEDULE_FLAGS 1024

/* Stamps in skb->tc_index carry a packet's state between the gate and its queues: the kind in the upper six bits,
 * the class id in the lower ten. The gate clears the stamp when the packet returns, and on incoming packets. */
#define ZQ_STAMP_MASK 0xfc00U
#define ZQ_STAMP_QUEUE 0xa400U    /* to be queued, or in the ingress shaping device */
#define ZQ_STAMP_HELD 0xa800U     /* in the egress shaping device, or back from it */
#define ZQ_STAMP_COPY 0xac00U     /* a duplicate that passes the gate again */
#define ZQ_STAMP_SEEN 0xb000U     /* passed ingress; the lower bits identify the gate */
#define ZQ_STAMP_TIMED 0xb400U    /* waits for its departure time at egress, then becomes HELD */
#define ZQ_STAMP_TIMED_IN 0xb800U /* the same at ingress, then becomes QUEUE */
#define ZQ_STAMP_ROUTED 0xbc00U   /* like SEEN, but forwarded: the sender's gate has treated it */
#define ZQ_CLASS_MASK 0x03ffU
/* The handle of the root qdisc of shaping devices. It avoids the common 1:, because HTB reads a packet's priority as
 * a class when the major numbers match. */
#define ZQ_SHAPING_MAJOR 0x7a710000U
/* Flag in a class id: the class in which packets wait for their departure time before they enter the main class. */
#define ZQ_TIMED_CLASS 0x0400U

/* Packet marks that the gate recognises and clears. ZQ_LINE_MARK is on frames from the delay line and from the
 * ingress shaping device; its lower ten bits hold the class or 0. ZQ_REPLY_MARK is on replies to rejected packets.
 * These are routed, so it avoids the mark bits of Cilium (0xf00) and kube-proxy (0xc000). */
#define ZQ_LINE_MARK 0x7a716c00U
#define ZQ_REPLY_MARK 0x7a713000U

/* Flag in the index of a shaping device: the delay line serves the device. */
#define ZQ_IS_DELAY_LINE 0x80000000U

/* Indexes in the tail call array zq_tails. Entries 0 and 1 are the gate's programs, by direction. */
enum zq_tail { ZQ_ENTER_SHAPER = 2, ZQ_TAILS = 3 };

/* How long the gate keeps sending packets to the delay line after it first finds the heartbeat expired. */
#define ZQ_LINE_GRACE_NS 20000000ULL

enum zq_direction { ZQ_EGRESS = 0, ZQ_INGRESS = 1, ZQ_DIRECTIONS = 2 };

/* The return values of zq_lease_renew. */
enum zq_renewal { ZQ_RENEWED = 0, ZQ_LAPSED = 1, ZQ_BAD_REQUEST = 2 };

/* zq_lease_renew reads the lease duration (__u64, in ns) after an Ethernet header. A duration of 0 ends the lease. */
#define ZQ_REQUEST_OFFSET 14

/* An address map value ("place") holds the group in the lower bits and, above them, the network: 1 to 8, or 0 for
 * none. */
#define ZQ_GROUP_MASK 0x00ffffffU
#define ZQ_NETWORK_SHIFT 24

/* An IP address in network byte order. IPv4 addresses are mapped (::ffff:a.b.c.d). */
struct zq_address {
  __u32 word[4];
};

/* A node of the trie that holds the IPv4 part of the address map. Each level is indexed by one byte of the address.
 * A slot holds ZQ_DEEPER plus the index of the next node, or 1 + the value of all addresses below it, or 0 for no
 * group. */
#define ZQ_DEEPER 0x80000000U
struct zq_address_node {
  __u32 slot[256];
};

struct zq_prefix6 {
  __u32 length;
  struct zq_address address;
};

struct zq_schedule_key {
  __u32 direction;
  __u32 group;
};

enum zq_treatment { ZQ_DROP = 0, ZQ_REJECT = 1, ZQ_IMPAIR = 2, ZQ_FORGET = 3 };

/* The end of a packet that a port list applies to. The values are also the bits of zq_segment.sides. */
enum zq_side { ZQ_EITHER = 1, ZQ_SOURCE = 2, ZQ_DESTINATION = 4 };

struct zq_ports {
  __u16 first; /* host byte order */
  __u16 last;
  __u8 side;
  __u8 reserved;
};

/* One time window of a fault. It is active in [from, until), in CLOCK_MONOTONIC ns; with a period, only while (now -
 * from) % period < on. The gate records the last packet that passes in [note_from, from) and the first that passes
 * in [until, note_until). */
struct zq_segment {
  __u64 from;
  __u64 until;
  __u64 period;
  __u64 on;
  __u64 note_from;
  __u64 note_until;
  __u64 back;        /* ZQ_FORGET: new connections pass from then on */
  __u32 evidence;    /* key in the evidence map */
  __u32 probability; /* 1 + key in zq_loss_models; 0 = no random loss or duplication */
  __u16 class_id;    /* class of the queue; 0 = none */
  __u8 treatment;
  __u8 scoped;  /* 0 = matches every packet */
  __u8 to_many; /* matches only multicast and broadcast; see gate_many.h */
  __u8 protocol;
  __u8 ranges;
  __u8 sides;    /* zq_side bits that have a port list */
  __u8 networks; /* one bit per network, network 1 lowest; 0 = any */
  __u8 pod_set;  /* the bit of a set of pods; 0 = any packet */
  struct zq_ports port[ZQ_MAX_RANGES];
  __u16 larger_than; /* bytes of an IP packet on the wire; 0 = any size */
  __u8 resets;       /* ZQ_FORGET: the node's ends are reset from `back` on */
};

/* The fault schedule of one direction and group. The first segment that is active and matches a packet applies.
 * `evidence_slot` selects the map in zq_evidences that holds the segments' counters. */
struct zq_schedule_entry {
  __u32 segments;
  __u32 evidence_slot;
  __u8 scoped;   /* at least one segment has a scope */
  __u8 noted;    /* at least one segment has note_from or note_until */
  __u8 sized;    /* at least one segment has larger_than */
  __u8 pod_sets; /* the pod_set bits of all segments */
  __u32 load;    /* sequence number of the loaded schedule */
  struct zq_segment segment[ZQ_MAX_SEGMENTS];
};

enum zq_loss { ZQ_NO_LOSS = 0, ZQ_RANDOM = 1, ZQ_GILBERT_ELLIOTT = 2, ZQ_FOUR_STATE = 3 };

/* The random loss and duplication settings of one impairment, direction and group. Thresholds are fractions of
 * UINT32_MAX (0 = never), in the order of zq::LossModel. The kernel updates `state` and `last` without a lock; a
 * race between CPUs only costs a little randomness. */
struct zq_probability {
  __u32 loss;
  __u32 duplicate;
  __u32 parameter[5];
  __u32 state;
  __u32 last; /* previous random number, for the correlation */
  __u32 gray; /* gray failure threshold for connection hashes (flow_hash.h) */
};

/* The departure time of a flow's most recent packet. */
struct zq_flow {
  __u64 leaves_ns; /* CLOCK_MONOTONIC */
  __u32 flow;
  __u32 reserved;
};

/* The settings of a queue with order-preserving jitter. Each packet is held for delay + jitter * value / 8192, and
 * at least until the previous packet of its flow leaves. */
struct zq_jitter {
  __u64 delay_ns;
  __u64 jitter_ns;
  __u32 correlation;         /* correlation of successive delays, scaled as in zq_probability */
  __u32 last;                /* previous random number; updated in the kernel */
  __u32 next_shaping_device; /* device with the main class, which packets pass next; 0 = none */
  __u32 reserved;
  __s16 value[ZQ_JITTER_VALUES]; /* equally likely values, in ascending order */
};

/* Lists the gate's counters for each segment of a fault schedule. WindowEvidence in agent/api/agent.proto documents
 * the fields. Every field listed here is aggregated over the CPUs, sent, stored and exported. FIRST and LAST are
 * timestamps in CLOCK_MONOTONIC ns, 0 = never. */
#define ZQ_EVIDENCE_FIELDS(SUM, FIRST, LAST) \
  SUM(dropped_packets)                       \
  SUM(dropped_bytes)                         \
  SUM(passed_packets)                        \
  SUM(exempt_packets)                        \
  LAST(last_passed_mono_ns)                  \
  FIRST(first_dropped_mono_ns)               \
  LAST(last_dropped_mono_ns)                 \
  FIRST(first_passed_mono_ns)                \
  SUM(impaired_packets)                      \
  SUM(impaired_bytes)                        \
  SUM(impaired_segments)                     \
  SUM(lost_packets)                          \
  SUM(duplicated_packets)                    \
  FIRST(first_impaired_mono_ns)              \
  LAST(last_impaired_mono_ns)                \
  SUM(queued_segments)                       \
  SUM(held_dropped_packets)                  \
  SUM(held_passed_packets)                   \
  LAST(last_held_mono_ns)                    \
  SUM(gray_packets)                          \
  SUM(gray_connections)                      \
  SUM(spared_connections)

/* Lists the counters for each direction and group since the gate was attached; see GateCounter in agent.proto. Every
 * packet that the address map covers counts in exactly one of passed, dropped, lost, exempt and transit. */
#define ZQ_COUNTER_FIELDS(SUM) \
  SUM(passed_packets)          \
  SUM(passed_bytes)            \
  SUM(dropped_packets)         \
  SUM(dropped_bytes)           \
  SUM(exempt_packets)          \
  SUM(transit_packets)         \
  SUM(rejected_packets)        \
  SUM(lost_packets)            \
  SUM(duplicated_packets)      \
  SUM(queued_packets)          \
  SUM(unqueued_packets)

#define ZQ_COUNT(name) __u64 name;
#define ZQ_INSTANT(name) __s64 name;
struct zq_evidence {
  ZQ_EVIDENCE_FIELDS(ZQ_COUNT, ZQ_INSTANT, ZQ_INSTANT)
};
struct zq_counter {
  ZQ_COUNTER_FIELDS(ZQ_COUNT)
};
#undef ZQ_COUNT
#undef ZQ_INSTANT

/* The key under which the gate counts the path probes that one uplink exchanges with one peer. */
struct zq_probe_key {
  struct zq_address peer;
  __u32 ifindex;
  __u32 direction;
};
struct zq_probe_count {
  __u64 seen;
  __u64 veiled; /* encrypted packets, which may contain probes */
};

/* The first bytes of a rejected packet, starting at its IP header. */
struct zq_rejected {
  __u32 direction;
  __u32 ifindex;
  __u32 length; /* number of valid bytes */
  __u32 reserved;
  __u64 reset_at; /* 0, or its connection is forgotten, and the node's end is to be reset then */
  __u8 bytes[ZQ_REJECTED_BYTES];
};

/* The lease that keeps faults active. until_ns is 0 before the first renewal. lapsed is set once and never cleared. */
struct zq_lease {
  __u64 until_ns;
  __u64 lapsed;
};

/* Counts the traffic that one exemption let through during a fault; see ExemptionEvidence in agent.proto. */
struct zq_exempted {
  __u64 packets;
  __u64 bytes;
};

/* Counts the packets on an uplink that the gate could not attribute during faults; see Unattributed in agent.proto. */
struct zq_unattributed {
  __u64 unreadable_packets;
  __u64 unreadable_protocol; /* EtherType of one unreadable packet, in host byte order */
  __u64 group_packets;
  __u64 routable_group_packets;
  __u64 undeclared_packets;
  __u64 hidden_packets;
  __u64 hidden_protocol; /* IPPROTO_* of one packet with unknown ports */
  __u64 tunnelled_packets;
};

/* The special role of a device that has the gate. */
enum zq_role {
  ZQ_FROM_OUTSIDE = 1,    /* see Uplink::from_outside */
  ZQ_BACKSTOP = 2,        /* see gate_backstop.h */
  ZQ_PROBED_BACKSTOP = 3, /* a backstop that path probes pass through */
  ZQ_LOOPBACK = 4         /* a backstop for the replies of name servers on this node */
};

/* An undeclared address and the uplink that carried its packets. */
struct zq_undeclared_peer {
  struct zq_address address;
  __u32 ifindex;
};

/* The traffic of one uplink with one undeclared address. Each slot keeps the largest payload fingerprint that maps
 * to it, so that two nodes that see the same payloads keep the same sample. */
#define ZQ_FINGERPRINTS 16
#define ZQ_OF_RESPONSE 1ULL /* set in the fingerprint of a payload that a server sent */
/* Set in a fingerprint that includes header fields. It never takes the slot of a payload's fingerprint. */
#define ZQ_OF_HEADER (1ULL << 63)
struct zq_talk {
  __u64 packets;
  __u64 unfiltered; /* 1 once there was any other packet than one from this address to the address of a node */
  __u64 fingerprints[ZQ_DIRECTIONS][ZQ_FINGERPRINTS]; /* 0 = none */
};

/* Describes the most recent outgoing packet from a source address that is not in this node's group. */
struct zq_sighting {
  __u64 at_ns; /* CLOCK_MONOTONIC */
  __u32 from;  /* index of the ingress device; 0 = generated locally */
  __u32 reserved;
};

/* See OutgoingFlow in gate/outgoing_flows.h. */
struct zq_outgoing_flow {
  struct zq_address source;
  struct zq_address destination;
  __u16 port[2]; /* source and destination, in network byte order */
  __u32 protocol;
};
struct zq_flow_facts {
  __u64 cgroup;
  __u32 dropped;
  __u16 opens, connected;
};

/* A rule that exempts packets from faults. It matches if either address is in the prefix and the server end uses the
 * port. A port or protocol of 0 matches any. */
struct zq_exemption {
  struct zq_address address;
  struct zq_address mask;
  __u8 any_address;
  __u8 v4;
  __u8 protocol;
  __u8 reserved;
  __u16 port; /* network byte order */
  __u16 reserved2;
};
