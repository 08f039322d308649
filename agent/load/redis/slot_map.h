// Which server of a Redis Cluster has which keys, as far as the sessions of one client have learnt it.
//
// An application keeps that knowledge across connections. Otherwise it would depend on the one server in its URL.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/base/url.h"

namespace zq {

// Returns the slot of a key without braces, from 0 to 16,383.
[[nodiscard]] std::uint16_t redis_slot_of(std::string_view key);

// Thread-safe. Its layout stays empty for a server that is no member of a cluster.
class RedisSlotMap {
 public:
  struct Layout {
    std::map<std::uint16_t, HostPort> masters = {};  // by the last slot of each range
    std::set<HostPort> members = {};                 // with the replicas
  };

  [[nodiscard]] std::optional<HostPort> master_of(std::string_view key);
  void replace(Layout layout);
  // Notes that the layout may be outdated, because a server has failed or has sent a client on to `member`.
  void doubt(const std::optional<HostPort>& member = std::nullopt);
  // Returns the member to ask for the layout, if that is in doubt. It is another one each time, and at most a few times
  // a second.
  [[nodiscard]] std::optional<HostPort> next_to_ask(MonoTime now);

  // Whether a server has had the memory for the test keys. Each is asked once.
  [[nodiscard]] bool has_room(const HostPort& server);
  void note_room(const HostPort& server);

 private:
  Mutex mutex_;
  Layout layout_ ZQ_GUARDED_BY(mutex_);
  std::set<HostPort> with_room_ ZQ_GUARDED_BY(mutex_);
  bool is_in_doubt_ ZQ_GUARDED_BY(mutex_) = false;
  MonoTime next_question_ ZQ_GUARDED_BY(mutex_);
  std::size_t questions_ ZQ_GUARDED_BY(mutex_) = 0;
};

}  // namespace zq
