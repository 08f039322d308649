// Many simulated agents behind one gRPC server, for an unchanged controller. Each agent has a TCP connection of its own
// with TLS; the name that the controller calls selects the agent. One thread answers for all.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agent/base/time.h"

namespace zq::test {

struct SimulatedCluster {
  std::size_t agents = 0;
  std::uint32_t pods = 0;  // on each node
  double pod_churn = 0;    // pods that are replaced each second, in the whole cluster
  Nanos delay{};           // of every reply
  Nanos arming{};          // additional delay of Arm
  // These agents fail this long after the fault's start: they close their streams, or stop answering.
  std::set<std::size_t> dying = {}, hanging = {};
  Nanos fail_after = std::chrono::seconds(3);
  std::optional<std::size_t> leaking = {};  // probes to this node pass the gates
  std::size_t joining = 0;                  // new members in zone b, listed from `fail_after` on
  bool unix_sockets = false;                // instead of TCP with TLS
};

class SimulatedAgents {
 public:
  // Starts serving on loopback. Writes cluster.toml and the controller's identity.pem to the existing `folder`.
  SimulatedAgents(const SimulatedCluster& cluster, const std::string& folder);
  ~SimulatedAgents();

  struct Received {
    std::size_t messages = 0, bytes = 0;
    MonoTime first, last;
  };
  // Returns what all agents together have received for an RPC, such as "Heal".
  [[nodiscard]] Received received(const std::string& rpc) const;
  // Returns when the loaded faults start.
  [[nodiscard]] std::optional<MonoTime> fault_at() const;

 private:
  class Server;
  const std::unique_ptr<Server> server_;
};

}  // namespace zq::test
