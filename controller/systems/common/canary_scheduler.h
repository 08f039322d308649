// Deploys, removes and counts canary apps through a scheduler's API. Every object that zonequake creates has the label
// zonequake=canary, and objects without that label are never modified.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "controller/systems/facts.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

inline constexpr const char* kCanaryLabel = "zonequake";
inline constexpr const char* kCanaryLabelValue = "canary";

struct DeployOptions {
  std::string load_program = "/usr/bin/zonequake-load";  // path on the nodes
  std::string zone_field{};                              // Marathon: field to spread by, or "none"; empty to choose
  std::string image{};                                   // Swarm: if empty, all nodes import a minimal image
  std::vector<TopologyClaim> topology{};                 // the zones that the systems report for their nodes
};

// The ids of the instances that answer a query, by the cluster file's zone. Zones without one are left out.
using CanariesByZone = std::map<std::string, std::vector<std::string>>;
[[nodiscard]] std::size_t count_canaries(const CanariesByZone& zones);

// How a Scheduler observes the canaries of one app while it moves them.
struct CanaryWatch {
  std::function<Result<CanariesByZone>()> locate;
  std::function<bool()> pause;  // waits for the next poll; returns false if no time is left
};

struct SchedulerCount {
  unsigned wanted = 0;
  unsigned running = 0;  // as reported by the scheduler
};

struct SchedulerAnswer {
  int status = 0;
  std::string body;
};
// Sends a request to the system's node with index `node_index`. Only transport failures are errors; HTTP statuses are
// not.
using SendToScheduler =
    std::function<Result<SchedulerAnswer>(std::size_t node_index, const zonequake::HttpQuery& request)>;

class Scheduler {
 public:
  Scheduler(std::size_t node_count, SendToScheduler send) : node_count_(node_count), send_(std::move(send)) {}
  virtual ~Scheduler() = default;

  // Creates or updates the app, and returns a note for the user, which may be empty. The functions that take an app
  // fail with kExists if an app of that name lacks the canary label.
  virtual Result<std::string> deploy(const AppSpec& app, const DeployOptions& options) = 0;
  // Moves instances of a deployed app until each zone that may run one has one, unless the scheduler sees to that
  // itself. Returns why that did not succeed, for the user, or an empty string.
  virtual Result<std::string> spread(const AppSpec& /*app*/, const CanaryWatch& /*watch*/) { return std::string(); }
  // Removes the app. Returns false if it did not exist.
  virtual Result<bool> remove(const AppSpec& app) = 0;
  // Returns the desired and running instance counts, or nullopt if the app does not exist.
  virtual Result<std::optional<SchedulerCount>> count(const AppSpec& app) = 0;
  // Removes what deploy() created in addition to the apps, such as images. Call it after removing all apps. Returns
  // false if something is still in use; retry later.
  virtual Result<bool> tidy() { return true; }

 protected:
  // Sends the request to one node after another until one responds with a status below 500.
  Result<SchedulerAnswer> send_to_any(const zonequake::HttpQuery& request) const;

  const std::size_t node_count_;
  const SendToScheduler send_;
};

// Returns the client for the system's scheduler, or kInput if its kind does not support canaries. `node_count` is the
// number of the system's nodes. The cluster must outlive the client.
Result<std::unique_ptr<Scheduler>> make_scheduler(const Cluster& cluster, const SystemSpec& system,
                                                  std::size_t node_count, SendToScheduler send);

zonequake::HttpQuery scheduler_request(const std::string& method, const std::string& path,
                                       const std::string& body = "");
// Returns a kUnavailable error with the HTTP status and the start of the response body.
[[nodiscard]] std::unexpected<Error> unexpected_answer(const std::string& what, const SchedulerAnswer& answer);
std::unexpected<Error> not_ours(const AppSpec& app, const std::string& name);

}  // namespace zq
