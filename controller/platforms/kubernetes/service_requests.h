// Chooses the requests that clients send to the Services of a namespace: the user's own, or else readiness probes. Does
// no I/O.
#pragma once

#include <set>

#include "agent/base/url.h"
#include "controller/platforms/kubernetes/probe_requests.h"
#include "controller/systems/adapter.h"

namespace zq::kubernetes {

class ServiceRequests {
 public:
  // Both must outlive this object. The cluster's apps must already have their `services`.
  ServiceRequests(Cluster& cluster, const NamespaceListing& listing) : cluster_(cluster), listing_(listing) {}

  // Gives each request that names one of the Services its cluster IP, and the service the apps behind that. Fails with
  // kInput if the clients cannot use the Service.
  Status resolve(ServiceSpec& spec);
  // Adds the app's readiness probe for each of its Services that gets no requests yet. Returns why the app gets none,
  // or why one of its Services is closed.
  std::optional<NoRequests> add_probes(const AppSpec& app, const std::vector<const nlohmann::json*>& pods);
  // Returns whether an element of the listing's Services gets requests.
  [[nodiscard]] bool measures(const nlohmann::json& service) const { return measured_.contains(&service); }

 private:
  // Takes the URL or the address of one of the service's requests.
  Status resolve(ServiceSpec& spec, const std::string& http, const std::string& tcp,
                 std::optional<IpAddress>& cluster_ip);
  [[nodiscard]] std::vector<std::string> apps_behind(const nlohmann::json& service) const;

  Cluster& cluster_;
  const NamespaceListing& listing_;
  std::set<const nlohmann::json*> measured_;
};

// Adds a service that discovery has found, under an unused name like `name`.
void add_discovered_service(Cluster& cluster, ServiceSpec service, const std::string& name);

// Returns the servers of the service's requests.
[[nodiscard]] std::vector<HostPort> servers_of(const ServiceSpec& service);
// Returns whether a pod of any namespace would reach the Service under that name or address.
[[nodiscard]] bool is_host_of(const nlohmann::json& service, const std::string& host);

// Returns a query for each client that tries the service once, with the service's name as its ID.
[[nodiscard]] std::vector<NodeQuery> trial_queries(const Cluster& cluster, ServiceSpec service);

// Removes a service that repeats a probe. Its apps become NoRequests::kUnanswered.
void remove_unanswered(Cluster& cluster, const std::string& service);

}  // namespace zq::kubernetes
