// A session with the agents of a cluster over gRPC. Runs, `check`, `agents doctor` and canaries all use it. All calls
// are asynchronous, so the thread count does not grow with the number of agents.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/os/audit_log.h"
#include "controller/fleet/fleet.h"
#include "controller/fleet/life_signs.h"
#include "controller/fleet/managed_agents.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

class Connector;
class PushedPaths;

// A callback that receives each node's reply as it arrives. Several threads may call it.
template <class Reply>
using ReplyCallback = std::function<void(std::size_t node, const Reply& reply)>;

class FleetSession final : public Fleet {
 public:
  // `addresses` has each node's agent address as agent_addresses() returns it: "unix:/path", "host:port", or empty for
  // a node without an agent. The session's ID starts with `name`. The cluster must outlive the session.
  FleetSession(const Cluster& cluster, const std::vector<std::string>& addresses, const std::string& name,
               std::unique_ptr<ManagedAgents> managed = nullptr);
  ~FleetSession() override;  // calls close()

  AgentStreams& streams() override { return *streams_; }
  FaultControl& faults() override { return *faults_; }
  FaultMeters& meters() override { return *meters_; }
  [[nodiscard]] const zonequake::RunRef& run() const override { return run_; }
  [[nodiscard]] bool has_agent(std::size_t node) const override;
  std::vector<NodeDiagnosis> describe(Nanos timeout, std::chrono::milliseconds listen = {}) override;
  PerAgent<zonequake::LookUpReply> look_up(const std::vector<std::vector<std::string>>& names, Nanos timeout) override;
  [[nodiscard]] Result<ControlPath> control_path() const override;
  void note(std::string_view what, std::string_view came_of_it) const override;

  // Returns, by node, the systemd service that listens on a TCP port or a Unix socket's path; "" where it is unknown.
  std::vector<std::string> find_services(const std::string& socket, Nanos timeout);
  // Sends all further requests as another session, whose controller has exited. Agents obey, as this session is newer.
  void speak_for(const std::string& run) { run_.set_run(run); }
  // Ends the faults of any run on every node, and makes the agents reject runs until resume(). It does not need hold().
  PerAgent<zonequake::HaltReply> halt(const std::string& why, const ReplyCallback<zonequake::HaltReply>& answered);
  PerAgent<zonequake::ResumeReply> resume(const std::string& why);

 private:
  struct Connection;
  class Streams;
  class Faults;
  class Meters;

  // Writes a command and the number of nodes that executed it to the audit log, and returns `replies`.
  template <class Reply>
  PerAgent<Reply> noted(std::string_view what, PerAgent<Reply> replies) const;

  const Cluster& cluster_;
  const AuditLog audit_;
  zonequake::RunRef run_;
  const std::unique_ptr<Connector> connector_;
  std::vector<Connection> connections_;  // by node
  ArmRequests arming_;                   // kept for the agents that rejoin
  LifeSigns life_signs_;
  std::unique_ptr<PushedPaths> pushed_;  // null unless the agents push their path counters
  const std::unique_ptr<AgentStreams> streams_;
  const std::unique_ptr<FaultControl> faults_;
  const std::unique_ptr<FaultMeters> meters_;
};

}  // namespace zq
