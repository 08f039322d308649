// Decides which resets end the TCP connections that a peer has forgotten; see Treatment::kForget.
//
// The peer's end is reset at once, so that it keeps no lock. The node's end must notice nothing until a given time, and
// may be waiting for a reply by then, without a packet to answer. So its reset is made at once too, and kept.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <vector>

#include "agent/base/flow.h"
#include "agent/base/schedule.h"
#include "agent/base/time.h"

namespace zq {

// An IP packet to send, in its own direction.
struct PacketToSend {
  Direction direction;
  std::uint32_t device;  // that of the packet which it answers
  std::vector<std::uint8_t> bytes;
};

// Not thread-safe.
class ForgottenConnections {
 public:
  // Takes the start of a dropped packet, from its IP header on. The node's end is to be reset at `due`. Returns the
  // resets for the peer.
  [[nodiscard]] std::vector<PacketToSend> forget(std::span<const std::uint8_t> packet, Direction direction,
                                                 std::uint32_t device, MonoTime due);
  // Returns the resets for the node's ends that are due, each once.
  [[nodiscard]] std::vector<PacketToSend> take_due(MonoTime now);
  // Returns MonoTime::max() if nothing is kept.
  [[nodiscard]] MonoTime next_due() const { return next_due_; }

 private:
  struct Kept {
    PacketToSend reset;
    MonoTime due;
  };

  std::map<Flow, Kept> kept_;  // the node's end first
  MonoTime next_due_ = MonoTime::max();
};

}  // namespace zq
