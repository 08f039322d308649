// What zonequake knows about a kind of system beside its adapter's code. Each folder here fills one
// in, and registry.cpp lists it; README.md says how.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "controller/systems/adapter.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/options.h"
#include "controller/systems/common/placement.h"
#include "experiments/format/cluster/system_traits.h"

namespace zq {

// A TCP port of the system's own, that its nodes must reach on each other.
struct PeerPort {
  std::string_view role;  // of the nodes that listen; empty: all
  std::uint16_t port;
};

// kInput with the spec's position when the spec is not good.
using MakeAdapter = Result<std::unique_ptr<Adapter>>(const Cluster& cluster,
                                                     const SystemSpec& system,
                                                     const Options& options);
// `places` is how many the system has. The cluster must outlive it.
using MakeScheduler = std::unique_ptr<Scheduler>(const Cluster& cluster, const SystemSpec& system,
                                                 std::size_t places, AskScheduler ask);
// The system's servers, each with the endpoint that writes from its node go to.
using FindWriteServers = Result<std::vector<SystemNode>>(const Cluster& cluster,
                                                         const SystemSpec& system);

// Tasks that are launched through the system for the whole run: launch.accepts, launch.started and
// launch.untracked of each node that launches. Both functions do what the adapter's do.
class LaunchWorkload {
 public:
  virtual ~LaunchWorkload() = default;
  [[nodiscard]] virtual std::vector<NodeProbe> probes() const = 0;
  virtual std::vector<Sample> interpret(const Answer& answer) = 0;
};
// Each node of `from` launches one task `every` so often, in its own zone. kInput where it cannot.
using MakeLaunches = Result<std::unique_ptr<LaunchWorkload>>(const Cluster& cluster,
                                                             const SystemSpec& system,
                                                             const NodeSet& from, Nanos every);

// A file of the agents' user that the workload's client reads a password from.
struct SecretFile {
  std::string_view variable;  // of the client's environment, which names the file
  std::string_view path;      // empty: there is none
};

struct SystemKind {
  std::string_view name;      // `kind` in cluster files
  std::string_view software;  // with the versions that were really run: "etcd 3.4"
  // `writes`, `launches` and `endpoint` are left out here: they follow from write_servers, make_launches and endpoint.
  SystemTraits traits;

  std::string_view endpoint;  // what `endpoint` is, and which roles its nodes need; for users
  std::string_view notes{};   // what else users should know; may be empty
  std::span<const Option> options{};

  std::span<const PeerPort> ports{};
  // False: only some of its nodes answer at the endpoint, and `ports` has its port.
  bool all_answer_endpoint = true;
  // False: each server tells Adapter::members() of itself alone, so that all have to be asked.
  bool servers_know_each_other = true;
  // The kind of the systems on whose agents its apps run; empty: on its own nodes only.
  std::string_view apps_run_on{};

  // The adapter's probes, without the system's name, whose answers Adapter::members() needs. They
  // only read. Empty: it cannot tell who belongs to it.
  std::span<const std::string_view> member_probes{};
  // The adapter's probes, without the system's name, that a process on the probing node answers
  // itself, also during a partition. A kill, stop or pause must silence one of them on that node.
  std::span<const std::string_view> liveness_probes{};

  MakeAdapter* make_adapter;
  MakeScheduler* make_scheduler = nullptr;    // null: it cannot be given canaries to run
  std::string_view canaries{};                // as what they run there; for users
  FindWriteServers* write_servers = nullptr;  // null: there is no workload of writes
  SecretFile write_secret{};
  MakeLaunches* make_launches = nullptr;  // null: there is no workload of launches
};

}  // namespace zq
