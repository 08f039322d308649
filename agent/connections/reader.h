// Takes samples of who talks to whom on this node and in its containers.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <unordered_map>

#include "agent.pb.h"
#include "agent/base/inventory.h"
#include "agent/connections/grouping.h"
#include "agent/dataplane/netlink/namespaces.h"

namespace zq {

// It remembers the previous sample's sockets, for their counters and owners. Not thread-safe.
class ConnectionReader {
 public:
  // A sample has at most `most_rows` groups and as many listeners, and never more than kMostRows.
  explicit ConnectionReader(std::size_t most_rows, std::optional<OutgoingFlows> outgoing = std::nullopt);
  static constexpr std::size_t kMostRows = 1000;
  // Limits the memory of a sample to about 100 MB. It applies to sockets and to translated connections.
  static constexpr std::size_t kMostSockets = 100'000;

  // Call it in the node's network namespace. What cannot be read is in the sample's `missing`.
  // `scripts/bench connections` measures its cost.
  [[nodiscard]] zonequake::NodeConnections read(const Inventory& inventory);

 private:
  struct KnownSocket {
    ConnectionOwner owner = {};
    std::uint32_t sent = 0, received = 0;
  };
  using KnownSockets = std::unordered_map<std::uint64_t, KnownSocket>;  // by cookie
  struct Reading;

  Status add_namespace(std::uint64_t number, NamespaceSockets netns, Reading& reading);
  Status add_translated(Reading& reading);
  Status add_outgoing(Reading& reading) const;

  std::size_t most_rows_;
  std::optional<OutgoingFlows> outgoing_;
  std::optional<MonoTime> previous_at_;
  std::map<std::uint64_t, KnownSockets> sockets_;  // by Container::netns
  std::set<Flow> translated_;
  bool needs_nat_ = false;     // may_need_nat() was true for a sample
  MonoTime next_nat_check_{};  // applies until then
};

}  // namespace zq
