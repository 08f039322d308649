// What a platform offers in order to imitate the failover of a store that has only one server.
//
// The gates take the store away, as for any partition. The rest is no fault that ends: it is the world after the
// failover, in which the store is another server. So it lasts until the end of the run.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agent/base/error.h"
#include "agent/base/store_protocol.h"
#include "controller/run/cuts/message_gate.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/failover.h"

namespace zq {

// One store in one run. The destructor gives it its address, its name and its callers back.
class StoreImitation {
 public:
  virtual ~StoreImitation() = default;

  // The run calls these three in turn: while the store is away, when it is back, and if its name moves.
  virtual Status lose() = 0;
  virtual Status bring_back() = 0;
  virtual Status move_name() = 0;

  // Afterwards, calls the store as a client would. Fails if its name or one of its addresses answers otherwise.
  virtual Status check() = 0;
  // Sets the counts. With an old primary, call it every few seconds.
  virtual void read(FailoverRecord& record) = 0;

  // Ends the clients' sockets that wait for the store in vain, and that the kernel would end within `horizon`. Returns
  // the longest of their times, or nothing if there is no such socket.
  virtual Result<std::optional<Nanos>> expire_timers(Nanos horizon) = 0;
};

struct ServerFacts {
  StoreProtocol protocol = StoreProtocol::kUnknown;
  std::string why_name_stays = {};  // why no failover can move its name; empty if one can
};

// Has no state.
class FailoverMeans {
 public:
  virtual ~FailoverMeans() = default;

  // Fails with kInput if the cluster, which need not be up, allows no imitation.
  virtual Status check(const Cluster& cluster) const = 0;
  // Finds out what a server speaks on the ports that its clients call.
  virtual Result<ServerFacts> inspect(const Cluster& cluster, const Node& node,
                                      const std::set<std::uint16_t>& ports) const = 0;
  // Prepares a failover, and changes nothing that a client sees. The cluster must outlive the result.
  virtual Result<std::unique_ptr<StoreImitation>> imitate(const Cluster& cluster, const Node& store,
                                                          const Failover& failover) const = 0;
  // Begins to watch the messages between the store and its clients.
  virtual Result<std::unique_ptr<MessageGate>> open_gate(const Cluster& cluster, const Node& store) const = 0;
};

}  // namespace zq
