#include "agent/dataplane/reject/forgotten_connections.h"

#include <algorithm>

#include "agent/dataplane/reject/reject_answer.h"

namespace zq {

std::vector<PacketToSend> ForgottenConnections::forget(std::span<const std::uint8_t> packet, Direction direction,
                                                       std::uint32_t device, MonoTime due) {
  std::optional<ConnectionResets> resets = connection_resets(packet);
  if (!resets) return {};
  const bool is_from_node = direction == Direction::kEgress;
  Flow flow = resets->flow;
  if (!is_from_node) std::swap(flow.first, flow.second);
  std::vector<PacketToSend> for_peer;
  if (is_from_node) {
    for_peer = {{Direction::kEgress, device, std::move(resets->for_receiver)},
                {Direction::kEgress, device, std::move(resets->for_receiver_of_keepalive)}};
    // The node's own packet says exactly what it expects next, unlike one of the peer, which may follow a dropped one.
    kept_.erase(flow);
    if (resets->for_sender) kept_.insert({flow, {{Direction::kIngress, device, *std::move(resets->for_sender)}, due}});
  } else {
    if (resets->for_sender) for_peer.push_back({Direction::kEgress, device, *std::move(resets->for_sender)});
    kept_.insert({flow, {{Direction::kIngress, device, std::move(resets->for_receiver)}, due}});
  }
  next_due_ = std::min(next_due_, due);
  return for_peer;
}

std::vector<PacketToSend> ForgottenConnections::take_due(MonoTime now) {
  std::vector<PacketToSend> due;
  if (now < next_due_) return due;
  next_due_ = MonoTime::max();
  std::erase_if(kept_, [&](const auto& entry) {
    const Kept& kept = entry.second;
    if (kept.due <= now) {
      due.push_back(kept.reset);
    } else {
      next_due_ = std::min(next_due_, kept.due);
    }
    return kept.due <= now;
  });
  return due;
}

}  // namespace zq
