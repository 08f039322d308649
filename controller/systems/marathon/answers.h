// Parsers for the responses of Marathon's REST API (1.4 to 1.11). They read only the fields that the adapter needs, and
// return nullopt for a malformed body.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "controller/systems/facts.h"

namespace zq {

// Parses the response to GET /v2/leader. Returns "host:port".
std::optional<std::string> parse_marathon_leader(const std::string& body);
// Returns whether a 404 response to GET /v2/leader is Marathon's "There is no leader", and not another program's 404.
[[nodiscard]] bool says_there_is_no_leader(const std::string& body);

// The response to GET /v2/info. Durations are in seconds, and unset if this version does not report them.
struct MarathonInfo {
  std::string version, framework;
  std::optional<bool> checkpoint;
  std::optional<double> failover_timeout;
  std::optional<double> reconciliation, scale_apps, zk_session;
};
std::optional<MarathonInfo> parse_marathon_info(const std::string& body);

struct MarathonTask {
  std::string id, host, agent;
  std::string state;                 // "running", "unreachable", ...; UnreachableInactive is "unreachable"
  std::vector<IpAddress> addresses;  // only if the task has its own addresses
  std::string region, zone;          // from its node's fault domain, or empty
};

struct MarathonApp {
  std::string path;  // "/group/web"
  unsigned instances = 0;
  Resources each;
  // The unreachableStrategy stored with the app, in seconds. Its default depends on the Marathon version that created
  // the app. `unreachable` is unset if the strategy is "disabled".
  struct Unreachable {
    double inactive_after = 0, expunge_after = 0;
  };
  std::optional<Unreachable> unreachable;
  std::optional<double> kill_grace;  // seconds
  std::vector<PlacementConstraint> constraints;
  bool local_volumes = false;  // keeps data on its node: persistent volumes or host paths
  std::map<std::string, std::string> labels;
  std::uint16_t port = 0;  // TCP port at the tasks' own addresses; 0 if unknown
  std::vector<MarathonTask> tasks;
};
// Parses the response to GET /v2/apps/{id}?embed=app.tasks.
std::optional<MarathonApp> parse_marathon_app(const std::string& body);
// Parses the response to GET /v2/apps?embed=apps.tasks.
std::optional<std::vector<MarathonApp>> parse_marathon_apps(const std::string& body);

// Parses the response to GET /v2/deployments. Returns the paths of the apps that are being deployed.
std::optional<std::set<std::string>> parse_marathon_deployments(const std::string& body);

// Parses the response to GET /v2/queue. Returns the number of instances that wait for an offer, by app path.
std::optional<std::map<std::string, double>> parse_marathon_queue(const std::string& body);

// An event from GET /v2/events, in the form that StreamProbe delivers.
struct MarathonEvent {
  std::string type;  // "instance_changed_event", ...
  std::string instance, app, host,
      condition;  // of an instance_changed_event: "UnreachableInactive"
};
std::optional<MarathonEvent> parse_marathon_event(const std::string& body);

}  // namespace zq
