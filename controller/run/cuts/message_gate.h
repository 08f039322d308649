// What a platform offers in order to lose a single message between a store and its clients. It knows no protocol: a
// request is what a client sends before the store answers.
//
// This folder aims that gate at each exchange of a journey in turn; cuts.h is its entrance.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/flow.h"
#include "agent/base/time.h"

namespace zq {

struct Node;

// The first bytes of a request, padded with zeros. They may have secrets, and stay in memory.
using MessageHead = std::array<std::uint8_t, 128>;

struct MessagePattern {
  MessageHead bytes = {}, mask = {};  // by default it matches all

  [[nodiscard]] bool matches(const MessageHead& head) const {
    for (std::size_t at = 0; at < head.size(); ++at) {
      if (((head[at] ^ bytes[at]) & mask[at]) != 0) return false;
    }
    return true;
  }
};

struct MessageAim {
  MessagePattern request = {};
  MessagePattern previous = {};  // the request before it on the same connection, since the aim was set
  std::uint32_t passes = 0;      // so many that match go through first
  bool loses_reply = false;
  bool is_delivery = false;  // it hits the next data of the store on a connection whose last request matches
};

struct SeenMessage {
  enum class Kind { kRequest, kReply };

  Kind kind = Kind::kRequest;
  MonoTime at = {};
  Flow::End client = {};
  bool is_hit = false;    // it is the request that was aimed at, or the reply to it
  MessageHead head = {};  // for a reply, that of the connection's last request
};

// The destructor lets everything through again.
class MessageGate {
 public:
  virtual ~MessageGate() = default;

  // Loses the next such request or its reply, and all that follows on that connection. It hits once.
  virtual void aim(const std::optional<MessageAim>& aim) = 0;
  // Returns what has passed or was dropped since the last call, in order.
  [[nodiscard]] virtual std::vector<SeenMessage> take() = 0;
  // Returns whether the client still waits on the connection. Its FIN does not show that, as it queues behind the data
  // that the store has not acknowledged.
  virtual Result<bool> is_kept_open(const Node& caller, const Flow::End& client) = 0;
  // Ends the store's side of a connection, and sends its client a reset.
  virtual Status reset(const Flow::End& client) = 0;
};

}  // namespace zq
