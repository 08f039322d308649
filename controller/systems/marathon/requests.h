// The requests with which the adapter observes Marathon.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "controller/systems/adapter.h"
#include "controller/systems/common/endpoint.h"
#include "controller/systems/marathon/answers.h"

namespace zq::marathon {

inline constexpr const char* kAllApps = "/v2/apps?embed=apps.tasks";
inline constexpr const char* kAllPods = "/v2/pods/::status";
// How often each Marathon gets a dry run or an update. The tolerances of the catalogue rely on it.
inline constexpr std::chrono::seconds kUpdateInterval{5};

// Returns a GET request whose answer suits is_proxied().
[[nodiscard]] zonequake::HttpQuery api_request(const HttpEndpoint& endpoint, std::string_view path,
                                               const char* accept = "application/json");
// Returns whether a standby has passed on the leader's answer.
[[nodiscard]] bool is_proxied(const zonequake::Observation& seen);

// The group that dry runs pretend to create. No app is in it, so the request would change none even if a proxy dropped
// its query.
inline constexpr const char* kDryRunGroup = "zonequake-dry-run";
// The leader authorises, validates and plans this request in memory. It takes no lock and does not use ZooKeeper.
[[nodiscard]] zonequake::HttpQuery dry_run_request(const HttpEndpoint& endpoint, const std::string& group);
// This request neither changes nor creates the app, but is stored as a deployment and a version of the root group.
[[nodiscard]] zonequake::HttpQuery update_request(const HttpEndpoint& endpoint, const std::string& app);
// Returns whether the app is our canary, and has no environment variables, which that request would remove.
[[nodiscard]] bool may_update(const MarathonApp& app);
// See SystemKind::side_effect.
[[nodiscard]] std::string describe_stored_updates(const Cluster& cluster, const SystemSpec& system);

// A request that reports some apps of the cluster file, with their instances.
struct AppRequest {
  enum class Kind { kCanary, kApps, kPods };
  Kind kind = Kind::kCanary;
  std::string query;                        // without the name of the system
  std::string path;                         // with the query
  std::map<std::string, std::string> apps;  // their names by their paths; never empty

  // Returns what the leader lists, which may include other apps. Returns nullopt for the answer of a standby.
  [[nodiscard]] std::optional<std::vector<MarathonApp>> read(const Answer& answer) const;
};
// Returns one request for each canary, one for the other apps of each top-level group, and one for all pods.
[[nodiscard]] std::vector<AppRequest> app_requests(const Cluster& cluster, const SystemSpec& system);

}  // namespace zq::marathon
