// Describes a kind of system. It comes from a system file, or from a folder in this directory that registry.cpp lists.
// docs/CONTRIBUTING.md explains how to add one.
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

namespace described {
struct SystemFile;
}

// Creates the adapter. Fails with kInput if the [[system]] is invalid.
using MakeAdapter = Result<std::unique_ptr<Adapter>>(const Cluster& cluster, const SystemSpec& system,
                                                     const Options& options);
// Creates the client that deploys canaries. `node_count` is the system's node count. The cluster must outlive the
// client.
using MakeScheduler = std::unique_ptr<Scheduler>(const Cluster& cluster, const SystemSpec& system,
                                                 std::size_t node_count, SendToScheduler send);
// The write client of one node.
struct WriteClient {
  SystemNode node;
  std::string store, endpoint;          // the arguments of `zonequake-load write`
  zonequake::LoadClient settings = {};  // all but the arguments
};
using FindWriteClients = Result<std::vector<WriteClient>>(const Cluster& cluster, const SystemSpec& system);

// Creates a client on each node of `from`, which launches a task per `every` in its own zone. May fail with kInput.
// It reports launch.accepts, launch.started and launch.untracked for each of those nodes.
using MakeLaunches = Result<std::unique_ptr<QuerySource>>(const Cluster& cluster, const SystemSpec& system,
                                                          const NodeSet& from, Nanos every);

// Returns the body of the answer to a GET request for a path of the system's API.
using GetFromSystem = std::function<Result<std::string>(const std::string& path)>;
// Returns the workloads of a group and its subgroups, without names, systems and positions. Leaves out the cluster's
// canaries and what is scaled to 0. Fails like `get`, or with kUnavailable for a malformed answer.
using ListGroup = Result<std::vector<AppSpec>>(const Cluster& cluster, const SystemSpec& system,
                                               const std::string& group, const GetFromSystem& get);

// Returns a sentence on what observing the system in a run changes for good, or "" if it changes nothing.
using DescribeSideEffect = std::string(const Cluster& cluster, const SystemSpec& system);

struct SystemKind {
  std::string_view name;      // `kind` in cluster files
  std::string_view software;  // name and tested versions: "etcd 3.4"
  // Leave `writes`, `launches` and `endpoint` unset: known_kinds() derives them from the members below.
  SystemTraits traits;

  std::string_view endpoint;  // help text for `endpoint` and the required node roles
  std::string_view notes{};   // additional help text; may be empty
  std::span<const Option> options{};

  std::span<const PeerPort> ports{};
  // False if only some nodes listen at the endpoint. `ports` must then include the endpoint's port.
  bool all_answer_endpoint = true;
  // False if each server reports only itself, so that Adapter::members() needs answers from all of them.
  bool servers_know_each_other = true;
  // The kind of system whose agents run this system's apps. Empty if the apps run only on its own nodes.
  std::string_view apps_run_on{};

  // The read-only queries whose answers Adapter::members() needs, named without the "SYSTEM/" prefix. Empty if the
  // system cannot list its members.
  std::span<const std::string_view> member_queries{};
  // The queries that a local process answers even during a partition, named without the "SYSTEM/" prefix. After a
  // kill, stop or pause, at least one of them must get no response on that node.
  std::span<const std::string_view> liveness_queries{};

  MakeAdapter* make_adapter;
  MakeScheduler* make_scheduler = nullptr;      // null if canaries are not supported
  std::string_view canaries{};                  // help text on deploying canaries
  ListGroup* list_group = nullptr;              // required with SystemTraits::groups
  FindWriteClients* write_clients = nullptr;    // null if there is no write client
  MakeLaunches* make_launches = nullptr;        // null if there is no launch client
  DescribeSideEffect* side_effect = nullptr;    // null if there is never one
  const described::SystemFile* file = nullptr;  // null if the adapter is written in C++
};

}  // namespace zq
