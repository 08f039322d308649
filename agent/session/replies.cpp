#include "agent/session/replies.h"

#include "agent/api/address_codec.h"

namespace zq {
namespace {

zonequake::FlowDirection to_wire(Direction direction) { return static_cast<zonequake::FlowDirection>(direction); }

}  // namespace

zonequake::Uplink to_wire(const Uplink& uplink) {
  zonequake::Uplink message;
  message.set_device(uplink.device);
  message.set_index(uplink.index);
  return message;
}

zonequake::GateCounter to_wire(const GateCounter& counter) {
  zonequake::GateCounter message;
  message.set_direction(to_wire(counter.direction));
  message.set_group(counter.group);
#define ZQ_SET(name) message.set_##name(counter.name);
  ZQ_COUNTER_FIELDS(ZQ_SET)
#undef ZQ_SET
  return message;
}

zonequake::WindowEvidence to_wire(const WindowEvidence& evidence) {
  zonequake::WindowEvidence message;
  message.set_direction(to_wire(evidence.direction));
  message.set_group(evidence.group);
  message.set_segment(evidence.segment);
  message.set_treatment(static_cast<zonequake::Treatment>(evidence.planned.treatment));
  message.set_impairment(evidence.planned.impairment);
  message.set_from_mono_ns(to_ns(evidence.start + evidence.planned.window.from));
  message.set_until_mono_ns(to_ns(evidence.start + evidence.planned.window.until));
#define ZQ_SET(name) message.set_##name(evidence.name);
  ZQ_EVIDENCE_FIELDS(ZQ_SET, ZQ_SET, ZQ_SET)
#undef ZQ_SET
  return message;
}

zonequake::QueueEvidence to_wire(const QueueState& state) {
  zonequake::QueueEvidence message;
  message.set_direction(to_wire(state.queue.direction));
  message.set_group(state.queue.group);
  message.set_impairment(state.queue.impairment_index);
  message.set_shaping_device(state.shaping_device);
  message.set_limit_packets(state.limit_packets);
  message.set_burst_bytes(state.burst_bytes);
  message.set_quantum_bytes(state.quantum_bytes);
  message.set_drain_ns(state.drain.count());
  message.set_sent_packets(state.sent_packets);
  message.set_sent_bytes(state.sent_bytes);
  message.set_dropped_packets(state.dropped_packets);
  message.set_backlog_packets(state.backlog_packets);
  message.set_discarded_packets(state.discarded_packets);
  message.set_excess_packets(state.excess_packets);
  return message;
}

zonequake::Unattributed to_wire(const UnattributedPackets& traffic) {
  zonequake::Unattributed message;
  message.set_device(traffic.device);
  message.set_unreadable_packets(traffic.unreadable_packets);
  message.set_unreadable_protocol(static_cast<std::uint32_t>(traffic.unreadable_protocol));
  message.set_group_packets(traffic.group_packets);
  message.set_routable_group_packets(traffic.routable_group_packets);
  message.set_hidden_packets(traffic.hidden_packets);
  message.set_hidden_protocol(static_cast<std::uint32_t>(traffic.hidden_protocol));
  message.set_tunnelled_packets(traffic.tunnelled_packets);
  message.set_undeclared_packets(traffic.undeclared_packets);
  for (const auto& [address, packets, sent, received, only_sent_to_nodes] : traffic.undeclared_peers) {
    zonequake::Unattributed::UndeclaredPeer& undeclared_peer = *message.add_undeclared_peers();
    undeclared_peer.set_address(to_wire(address));
    undeclared_peer.set_packets(packets);
    undeclared_peer.set_only_sent_to_nodes(only_sent_to_nodes);
    undeclared_peer.mutable_sent()->Add(sent.begin(), sent.end());
    undeclared_peer.mutable_received()->Add(received.begin(), received.end());
  }
  return message;
}

zonequake::ExemptionEvidence to_wire(const zq_exempted& exempted, std::uint32_t exemption) {
  zonequake::ExemptionEvidence message;
  message.set_exemption(exemption);
  message.set_packets(exempted.packets);
  message.set_bytes(exempted.bytes);
  return message;
}

}  // namespace zq
