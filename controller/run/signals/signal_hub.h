// Turns observations into signals. It routes each query result to the adapter that defined the query, and passes the
// resulting samples to series().
// Threading: any thread may call on_batch() and add(). Call everything else from one thread.
//
// This folder converts query results into stored signals, and provides the queries' credentials.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "controller/plan/fault_outlook.h"
#include "controller/run/hosting.h"
#include "controller/run/services/service_clients.h"
#include "controller/run/signals/access.h"
#include "controller/run/signals/adapter_queue.h"
#include "controller/run/signals/client_log.h"
#include "controller/run/signals/liveness_log.h"
#include "controller/run/signals/member_lists.h"
#include "controller/run/signals/series_cache.h"
#include "controller/run/signals/systems_view.h"
#include "controller/systems/adapter.h"
#include "controller/systems/common/own_signal.h"
#include "controller/systems/common/write_clients.h"
#include "controller/systems/registry.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/expression/signal.h"
#include "results/verdict/expectations/judge.h"

namespace zq {

// Replaces "{dir}" in the endpoint and "{cluster_data}" in the kubeconfig by directories of the testbed, which may be
// null.
[[nodiscard]] SystemSpec with_dir(SystemSpec spec, const Site* testbed);

class SignalHub {
 public:
  using MakeAdapter = std::function<Result<std::unique_ptr<Adapter>>(const Cluster&, const SystemSpec&)>;
  // Creates the adapters for the cluster's systems and apps and the experiment's clients, and reads the credentials.
  // Fails with kInput if an adapter rejects its settings, or with an error of resolve_access().
  // `probe_port` is the agents' port to which bulk clients send their data.
  // Without `may_write`, it leaves out kUpdateQuery, requests with a method other than GET or HEAD, and the load of
  // services. The user's own apps are queried only if the experiment or one of the game day's `guards` needs that.
  static Result<std::unique_ptr<SignalHub>> make(const Cluster& cluster, const Experiment& experiment,
                                                 const std::string& run, const Hosting& hosting,
                                                 std::uint16_t probe_port = 0,
                                                 const MakeAdapter& adapter_for = make_adapter, bool may_write = true,
                                                 const std::vector<Expression>& guards = {});

  // The following functions wait for the adapters, so they must not be called during a fault.

  // Returns each node's queries. They contain credentials, so never record them.
  [[nodiscard]] std::vector<zonequake::QuerySet> query_sets(const zonequake::RunRef& run) const;
  // Returns the controller's own queries, also with credentials. Their results are those of the node kController.
  [[nodiscard]] std::vector<zonequake::Query> own_queries() const;
  // A host name that a node's queries use. `user` says where: "FILE:LINE:COLUMN: system 'x' with ...".
  struct UsedName {
    std::string name, user;
    auto operator<=>(const UsedName&) const = default;
  };
  [[nodiscard]] std::vector<std::set<UsedName>> used_names() const;  // by node
  // Sets the resolved addresses of host names, by node. query_sets() passes them to the agents.
  void pin_names(std::vector<std::vector<zonequake::HostName>> names) { pinned_ = std::move(names); }
  // Starts every query's series with an unknown value. Those of a member without an agent stay unknown.
  void seed(MonoTime now);
  // Adds the write clients on the nodes whose members serve clients; see take_changed_queries(). Call it once the
  // systems have listed their members.
  void start_clients(MonoTime now);
  // Waits until all batches that have arrived so far are processed and published.
  void catch_up() { queue_.catch_up(); }

  // Describes the systems that have not fully reported yet, for messages: "cluster.toml:20:14: system 'swarm' with
  // endpoint 'unix:/run/docker.sock' (m1: connect: No such file or directory)". It leaves out the system named
  // `except`.
  [[nodiscard]] std::vector<std::string> not_ready(const std::string& except = {}) const;
  // A host name or address that a system's query or a check on `node` connects to.
  struct Target {
    NodeId node = 0;
    std::string host;
    std::string use;           // "the endpoint of system 'etcd'"
    std::string service = {};  // set if it is that of a service
  };
  [[nodiscard]] std::vector<Target> targets() const;
  // Returns the user-defined signals that are OwnSignal::silent() or OwnSignal::unhealthy() now, as pairs of the
  // querying node (empty for the controller) and the reason: "errors: connection refused".
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> own_signals(
      std::map<NodeId, std::string> (OwnSignal::*which)() const) const;
  [[nodiscard]] const SystemsView& systems() const { return view_; }

  // The following functions do not wait for an adapter. They queue work, or read what the adapters last published.

  // Queues an agent's observations (see AdapterQueue). `offset` is the agent's clock minus the controller's.
  void on_batch(NodeId node, const zonequake::ObservationBatch& batch, Nanos offset, Nanos uncertainty = {});
  // Adds samples, and returns them as interned points.
  std::vector<SeriesPoint> add(const std::vector<Sample>& samples, Nanos stale_after);
  // Sets the faults by which failures and alerts are interpreted. Call it before they start, and when they change.
  void expect_faults(FaultOutlook faults, std::vector<ServiceStage> stages = {},
                     std::vector<PlannedService> services = {});
  // Changes the write clients' queries, so that they stop and read their writes back.
  void read_back(ReadBackScope scope);
  // Returns the queries that are new, or whose requests or credentials have changed since the last call, oldest first.
  [[nodiscard]] std::vector<NodeQuery> take_changed_queries();
  // Moves out the path probe counts that these nodes buffered while disconnected, on the controller's clock. Returns
  // nothing until all of them have sent their whole buffer.
  using KeptPaths = std::map<NodeId, std::vector<zonequake::PathsReply>>;
  [[nodiscard]] std::optional<KeptPaths> take_kept_paths(const std::set<NodeId>& nodes);
  // Returns why the user-defined signals in the condition are unhealthy now, as a suffix for a message: " (shop from
  // b1: status 503)". Returns an empty string if all are healthy.
  [[nodiscard]] std::string own_troubles(const Expression& condition, const JudgeContext& context,
                                         std::span<const Series> series) const;
  // Fails with kUnavailable if the system has no leader, or if the adapters are too far behind to know it.
  [[nodiscard]] Result<NodeId> leader(const std::string& system) const;
  [[nodiscard]] MemberLists& members() { return members_; }
  struct Summary {
    std::vector<ObserverProblem> problems;  // of all adapters and clients, the final ones first
    std::map<std::string, std::optional<NodeId>> leaders, scheduler_leaders;  // see leader()
    bool clients_complete = true;
    Findings unfinished_read_backs;
    Findings keys_left = {};
    std::uint64_t dropped_observations = 0;  // by the agents
  };
  [[nodiscard]] Summary summary() const;
  [[nodiscard]] SeriesCache& series() { return series_; }
  [[nodiscard]] ClientLog& clients() { return clients_; }
  [[nodiscard]] const LivenessLog& liveness() const { return liveness_; }

 private:
  SignalHub(const Cluster& cluster, const Experiment& experiment);

  struct Source {
    std::shared_ptr<QuerySource> producer;
    Access access = {};
    std::string user = {};  // what uses the queries' host names, for messages; empty if they have none
    std::string use = {};   // Target::use; empty if the queries have no targets()
    std::string name = {};  // of a [[service]] or [[signal]]
    bool is_started = false;
    std::uint64_t access_revision = 0;  // of the credentials that the agents have
  };
  struct Writes {
    WriteClients& writers;
    Source& source;
    const Adapter& system;
  };
  struct QueryState {
    const Source* source = nullptr;
    Nanos stale_after{};
    std::vector<SeriesPoint> newest;       // repeated by each Confirmation
    std::optional<Labels> latency = {};    // labels of the query's latency series, if any
    std::string trouble = {};              // the error of the query's last result
    bool is_stream = false;                // the query streams timestamped events
    bool has_latency = false;              // the last of `newest` is the latency
    std::set<std::string> addresses = {};  // all IPs that its host and redirects resolved to
  };
  using System = SystemsView::System;

  // The queries of a source do not run before start_source().
  Source& add_source(Source source) ZQ_REQUIRES(mutex_) { return sources_.emplace_back(std::move(source)); }
  void start_source(Source& source) ZQ_REQUIRES(mutex_);
  // Returns those of the queries that an agent or the controller runs, with their credentials.
  [[nodiscard]] std::vector<NodeQuery> runnable(std::vector<NodeQuery> queries, const Source& source) const;
  [[nodiscard]] bool is_made_by_agent(const NodeQuery& query) const;
  void batch_locked(NodeId node, const zonequake::ObservationBatch& batch, Nanos offset, Nanos uncertainty)
      ZQ_REQUIRES(mutex_);
  void publish_locked() ZQ_REQUIRES(mutex_);
  void publish_queries(std::vector<NodeQuery> queries);
  void confirm_locked(QueryState& state, const zonequake::Confirmation& confirmation, Nanos offset) ZQ_REQUIRES(mutex_);
  void answer_locked(QueryState& state, const Answer& answer) ZQ_REQUIRES(mutex_);

  const Cluster& cluster_;
  LivenessLog liveness_;
  SeriesCache series_;
  ClientLog clients_;
  std::vector<System> systems_ ZQ_GUARDED_BY(mutex_);
  std::vector<Writes> writes_ ZQ_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<OwnSignal>> own_ ZQ_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<ServiceClients>> services_ ZQ_GUARDED_BY(mutex_);
  std::deque<Source> sources_ ZQ_GUARDED_BY(mutex_);
  std::vector<std::vector<zonequake::HostName>> pinned_;  // resolved host names by node, if any

  mutable Mutex mutex_;  // also guards the adapters and the clients
  std::map<std::pair<NodeId, std::string>, QueryState> queries_ ZQ_GUARDED_BY(mutex_);
  std::uint64_t dropped_ ZQ_GUARDED_BY(mutex_) = 0;
  FaultOutlook faults_ ZQ_GUARDED_BY(mutex_);
  const SystemsView view_{cluster_, systems_, mutex_};
  MemberLists members_{&systems_, &queue_};

  mutable Mutex published_mutex_;  // never held while an adapter runs
  Summary summary_ ZQ_GUARDED_BY(published_mutex_);
  // By [[service]] or [[signal]], and node.
  std::map<std::pair<std::string, NodeId>, std::string> own_troubles_ ZQ_GUARDED_BY(published_mutex_);
  std::vector<NodeQuery> changed_queries_ ZQ_GUARDED_BY(published_mutex_);
  KeptPaths kept_paths_ ZQ_GUARDED_BY(published_mutex_);
  // The nodes that have sent all data that they buffered while disconnected.
  std::set<NodeId> caught_up_ ZQ_GUARDED_BY(published_mutex_);

  // Declared last, because it uses the other members.
  AdapterQueue queue_{mutex_, std::bind_front(&SignalHub::publish_locked, this)};
};

// Makes the hub of a command that promises to change nothing.
Result<std::unique_ptr<SignalHub>> make_read_only_hub(const Cluster& cluster, const Hosting& hosting);

}  // namespace zq
