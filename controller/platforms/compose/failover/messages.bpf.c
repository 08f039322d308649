// SPDX-License-Identifier: GPL-2.0 OR BSD-2-Clause
// Follows the exchanges on the connections to a store, and loses one; see message_gate_in_copy.h.
#include "controller/platforms/compose/failover/failover_shared.h"
#include "controller/platforms/compose/sandbox/helpers.bpf.h"

enum { ZQ_DROP, ZQ_PASS };
enum { ZQ_SYN = 2, ZQ_RST = 4 };
enum { ZQ_OPEN, ZQ_LOSES_REPLY, ZQ_CUT };
// Data after such a pause is a new message, also if the other end has sent nothing in between.
#define ZQ_PAUSE_NS 20000000ULL

struct zq_tcp_start {
  __be16 source, destination;
  __be32 sequence, acknowledged;
  __u8 length, flags;
};

struct zq_conversation {
  struct zq_message_head previous;
  __u64 sent_ns, received_ns;
  __u32 next_sequence;  // of the client
  __u8 has_sent, awaits_reply, state;
};

struct zq_spoken_segment {
  struct zq_firewall_endpoint client;
  __u32 sequence, data_at, size;
  __u8 flags;
};

ZQ_MAP(ports, BPF_MAP_TYPE_HASH, __u16, __u8, 256, 0);
ZQ_MAP(connections, BPF_MAP_TYPE_LRU_HASH, struct zq_firewall_endpoint, struct zq_conversation, 16384, 0);
struct {
  __uint(type, BPF_MAP_TYPE_RINGBUF);
  __uint(max_entries, 1 << 23);
} messages SEC(".maps");

struct zq_message_aim aim = {};
static const struct zq_conversation new_connection = {};

// Returns whether it is a segment between one of the store's ports and another container.
static __always_inline bool read_segment(struct __sk_buff* skb, bool is_from_client,
                                         struct zq_spoken_segment* segment) {
  struct zq_firewall_address from, to;
  __u32 transport;
  struct iphdr ip;
  if (bpf_skb_load_bytes(skb, 0, &ip, sizeof ip) != 0) return false;
  if (ip.version == 4) {
    if (ip.protocol != IPPROTO_TCP || bpf_ntohl(ip.saddr) >> 24 == 127) return false;
    from = mapped(ip.saddr);
    to = mapped(ip.daddr);
    transport = 4 * ip.ihl;
  } else {
    struct ipv6hdr ip6;
    if (bpf_skb_load_bytes(skb, 0, &ip6, sizeof ip6) != 0 || ip6.nexthdr != IPPROTO_TCP) return false;
    __builtin_memcpy(&from, &ip6.saddr, sizeof from);
    __builtin_memcpy(&to, &ip6.daddr, sizeof to);
    transport = sizeof ip6;
  }
  __u32 difference = 0;
#pragma unroll
  for (int i = 0; i < 4; ++i) difference |= from.words[i] ^ to.words[i];
  struct zq_tcp_start tcp;
  if (difference == 0 || bpf_skb_load_bytes(skb, transport, &tcp, sizeof tcp) != 0) return false;
  const __u16 port = bpf_ntohs(is_from_client ? tcp.destination : tcp.source);
  if (!bpf_map_lookup_elem(&ports, &port)) return false;
  segment->client.address = is_from_client ? from : to;
  segment->client.port = bpf_ntohs(is_from_client ? tcp.source : tcp.destination);
  segment->sequence = bpf_ntohl(tcp.sequence);
  segment->flags = tcp.flags;
  segment->data_at = transport + 4 * (tcp.length >> 4);
  segment->size = skb->len > segment->data_at ? skb->len - segment->data_at : 0;
  return true;
}

static __always_inline bool matches(const struct zq_message_pattern* pattern, const struct zq_message_head* head) {
  __u64 difference = 0;
#pragma unroll
  for (int i = 0; i < 16; ++i) difference |= (head->words[i] ^ pattern->bytes.words[i]) & pattern->mask.words[i];
  return difference == 0;
}

static __always_inline void report(struct zq_message* message, const struct zq_spoken_segment* segment, __u8 kind) {
  message->at_ns = bpf_ktime_get_ns();
  message->client = segment->client;
  message->kind = kind;
  bpf_ringbuf_output(&messages, message, sizeof *message, BPF_RB_NO_WAKEUP);
}

static __always_inline bool is_aimed_at(const struct zq_message_head* head, const struct zq_conversation* connection,
                                        bool is_delivery) {
  if (!aim.is_armed || (aim.is_delivery != 0) != is_delivery || connection->state != ZQ_OPEN) return false;
  if (!matches(&aim.request, head) || !matches(&aim.previous, &connection->previous)) return false;
  if (aim.passes > 0) {
    --aim.passes;
    return false;
  }
  aim.is_armed = false;
  return true;
}

SEC("cgroup_skb/ingress")
int zq_from_client(struct __sk_buff* skb) {
  struct zq_spoken_segment segment = {};
  struct zq_message message = {};
  if (!read_segment(skb, true, &segment)) return ZQ_PASS;
  // A new connection may have the port of one that was cut.
  bpf_map_update_elem(&connections, &segment.client, &new_connection, segment.flags & ZQ_SYN ? BPF_ANY : BPF_NOEXIST);
  struct zq_conversation* connection = bpf_map_lookup_elem(&connections, &segment.client);
  if (!connection) return ZQ_PASS;
  if (connection->state == ZQ_CUT) return ZQ_DROP;
  const bool is_repeated = connection->has_sent && (__s32)(segment.sequence - connection->next_sequence) < 0;
  if (segment.size == 0 || is_repeated) return ZQ_PASS;

  const __u64 now = bpf_ktime_get_ns();
  const bool continues = connection->awaits_reply && now - connection->sent_ns < ZQ_PAUSE_NS;
  // The last request of an earlier journey precedes nothing in this one.
  if (!continues && connection->sent_ns < aim.since_ns && connection->received_ns < aim.since_ns)
    connection->previous = new_connection.previous;
  connection->next_sequence = segment.sequence + segment.size;
  connection->sent_ns = now;
  connection->has_sent = connection->awaits_reply = true;
  if (continues) return ZQ_PASS;
  // The verifier must see both bounds on the very register that is passed.
  __u64 length = segment.size < sizeof message.head ? segment.size : sizeof message.head;
  asm volatile("" : "+r"(length));
  if (length < 1 || length > sizeof message.head) return ZQ_PASS;
  bpf_skb_load_bytes(skb, segment.data_at, &message.head, length);
  message.is_hit = is_aimed_at(&message.head, connection, false);
  if (message.is_hit) connection->state = aim.loses_reply ? ZQ_LOSES_REPLY : ZQ_CUT;
  connection->previous = message.head;
  report(&message, &segment, ZQ_MESSAGE_REQUEST);
  return connection->state == ZQ_CUT ? ZQ_DROP : ZQ_PASS;
}

SEC("cgroup_skb/egress")
int zq_to_client(struct __sk_buff* skb) {
  struct zq_spoken_segment segment = {};
  if (!read_segment(skb, false, &segment) || segment.flags & ZQ_RST) return ZQ_PASS;
  // A subscriber may have sent nothing since the gate was opened.
  bpf_map_update_elem(&connections, &segment.client, &new_connection, BPF_NOEXIST);
  struct zq_conversation* connection = bpf_map_lookup_elem(&connections, &segment.client);
  if (!connection) return ZQ_PASS;
  if (segment.size > 0 && connection->state != ZQ_CUT) {
    const __u64 now = bpf_ktime_get_ns();
    const bool is_new = connection->awaits_reply || now - connection->received_ns >= ZQ_PAUSE_NS;
    connection->received_ns = now;
    connection->awaits_reply = false;
    if (!is_new) return ZQ_PASS;
    struct zq_message message = {.head = connection->previous};
    message.is_hit = connection->state == ZQ_LOSES_REPLY || is_aimed_at(&message.head, connection, true);
    if (message.is_hit) connection->state = ZQ_CUT;
    report(&message, &segment, ZQ_MESSAGE_REPLY);
  }
  return connection->state == ZQ_CUT ? ZQ_DROP : ZQ_PASS;
}

char zq_messages_license[] SEC("license") = "Dual BSD/GPL";
