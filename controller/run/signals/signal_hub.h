// Turns observations into signals. It routes each probe result to the adapter that defined the probe, and passes the
// resulting samples to series().
// Threading: any thread may call on_batch() and add(). Call everything else from one thread.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/run/signals/access.h"
#include "controller/run/signals/liveness_log.h"
#include "controller/run/signals/series_cache.h"
#include "controller/run/signals/systems_view.h"
#include "controller/systems/adapter.h"
#include "controller/systems/common/own_signal.h"
#include "controller/systems/common/write_workload.h"
#include "controller/testbed/site.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/signal.h"
#include "results/judge/judge.h"

namespace zq {

// Replaces "{dir}" in the endpoint and "{cluster_data}" in the kubeconfig by directories of the testbed, which may be null.
[[nodiscard]] SystemSpec with_dir(SystemSpec spec, const Site* testbed);

class SignalHub {
 public:
  // Creates the adapters for the cluster's systems and apps and the experiment's workloads, and reads the credentials.
  // Fails with kInput if an adapter rejects its settings, or with an error of resolve_access(). `testbed` may be null.
  // `probe_port` is the agents' port to which bulk traffic workloads send their data.
  static Result<std::unique_ptr<SignalHub>> make(const Cluster& cluster,
                                                 const Experiment& experiment,
                                                 const std::string& run, const Site* testbed,
                                                 std::uint16_t probe_port = 0);

  // Returns each node's probes. They contain credentials, so never record them.
  [[nodiscard]] std::vector<zonequake::ProbeSet> probe_sets(const zonequake::RunRef& run,
                                                            bool read_back) const;
  // Returns the controller's own probes, also with credentials. Pass their results to on_batch() as node kController.
  [[nodiscard]] std::vector<zonequake::Probe> own_probes() const;
  // A host name that a node's probes use. `user` says where: "FILE:LINE:COLUMN: system 'x' with ...".
  struct UsedName {
    std::string name, user;
    auto operator<=>(const UsedName&) const = default;
  };
  [[nodiscard]] std::vector<std::set<UsedName>> used_names() const;  // by node
  // Sets the resolved addresses of host names, by node. probe_sets() passes them to the agents.
  void pin_names(std::vector<std::vector<zonequake::HostName>> names) {
    pinned_ = std::move(names);
  }
  // Starts every probe's series with an unknown value.
  void seed(MonoTime now);
  // Passes the start of the first fault on to the [[signal]]s. Call it before that instant.
  void expect_fault(MonoTime at);
  // Processes an agent's observations. `offset` is the agent's clock minus the controller's.
  void on_batch(NodeId node, const zonequake::ObservationBatch& batch, Nanos offset,
                Nanos uncertainty = {});
  // Moves out the path probe counts that these nodes buffered while disconnected, on the controller's clock. Returns
  // nothing until all of them have sent their whole buffer.
  using KeptPaths = std::map<NodeId, std::vector<zonequake::PathsReply>>;
  [[nodiscard]] std::optional<KeptPaths> take_kept_paths(const std::set<NodeId>& nodes);
  void add(const std::vector<Sample>& samples, Nanos stale_after);

  // Describes the systems that have not fully reported yet, for messages: "cluster.toml:20:14: system 'swarm' with
  // endpoint 'unix:/run/docker.sock' (m1: connect: No such file or directory)".
  [[nodiscard]] std::vector<std::string> not_ready() const;
  // A host name or address that a system's probe or a check on `node` connects to.
  struct Target {
    NodeId node = 0;
    std::string host;
    std::string use;  // "the endpoint of system 'etcd'"
  };
  [[nodiscard]] std::vector<Target> targets() const;
  // Returns why the user-defined signals in the condition are unhealthy now, as a suffix for a message: " (shop from
  // b1: status 503)". Returns an empty string if all are healthy.
  [[nodiscard]] std::string own_troubles(const Expression& condition, const JudgeContext& context,
                                         std::span<const Series> series) const;
  // Returns the user-defined signals that have no data now, as pairs of the querying node (empty for the controller)
  // and the reason: "errors: connection refused".
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> silent_signals() const;
  // Returns the querying node and the reason for each user-defined signal that reports the service as unhealthy.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> unhealthy_signals() const;
  [[nodiscard]] bool workloads_complete() const;
  [[nodiscard]] Findings unfinished_read_backs() const;
  // Moves out the operations that the workloads have reported since the last call.
  [[nodiscard]] std::vector<Operation> take_operations();
  // Returns the problems of all adapters and workloads, the final ones first.
  [[nodiscard]] std::vector<ObserverProblem> problems() const;
  [[nodiscard]] std::uint64_t dropped_observations() const;
  [[nodiscard]] const SystemsView& systems() const { return view_; }
  [[nodiscard]] SeriesCache& series() { return series_; }
  [[nodiscard]] const LivenessLog& liveness() const { return liveness_; }

 private:
  SignalHub(const Cluster& cluster, const Experiment& experiment);

  using Interpreter = std::function<std::vector<Sample>(const Answer&)>;
  // A source of probes: a system's adapter or a workload.
  struct Source {
    std::function<std::vector<NodeProbe>(bool read_back)> probes;
    Access access;
    std::string user;  // what uses the probes' host names, for messages; may be empty
  };
  struct ProbeState {
    Interpreter interpret;
    Nanos stale_after{};
    std::vector<Sample> newest;            // repeated by each Confirmation
    std::optional<Labels> latency = {};    // labels of the probe's latency series, if any
    std::string user = {};                 // Source::user
    std::string trouble = {};              // the error of the probe's last result
    bool is_stream = false;                // the probe streams timestamped events
    std::set<std::string> addresses = {};  // all IPs that its host and redirects resolved to
  };
  using System = SystemsView::System;

  // Registers an adapter or workload, which must have probes() and interpret(), and keeps a reference to it.
  template <class Prober>
  void add_source(std::shared_ptr<Prober> prober, const Access& access, const std::string& user);
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> own_signals(
      std::map<NodeId, std::string> (OwnSignal::*which)() const) const;
  [[nodiscard]] bool is_made_by_agent(const NodeProbe& probe) const;
  void confirm_locked(ProbeState& state, const zonequake::Confirmation& confirmation, Nanos offset);
  void answer_locked(ProbeState& state, const Answer& answer);

  const Cluster& cluster_;
  LivenessLog liveness_;
  SeriesCache series_;
  std::vector<System> systems_;
  std::vector<std::shared_ptr<WriteWorkload>> workloads_;
  std::vector<std::pair<std::shared_ptr<OwnSignal>, Access>> own_;
  std::vector<Source> sources_;
  std::vector<std::vector<zonequake::HostName>> pinned_;  // resolved host names by node, if any

  mutable std::mutex mutex_;
  std::map<std::pair<NodeId, std::string>, ProbeState> probes_;
  std::uint64_t dropped_ = 0;
  KeptPaths kept_paths_;
  std::set<NodeId> caught_up_;  // nodes that have sent all data buffered while disconnected
  const SystemsView view_{cluster_, systems_, mutex_};
};

}  // namespace zq
