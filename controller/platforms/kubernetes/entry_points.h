// Finds where the requests of customers enter a namespace, and which Services of other namespaces they pass. Does no
// I/O.
#pragma once

#include "controller/platforms/kubernetes/probe_requests.h"

namespace zq::kubernetes {

// Arrays of objects. Any of them may be left empty.
struct EntryObjects {
  nlohmann::json ingresses = {}, routes = {};        // of the namespace
  nlohmann::json gateways = {}, listener_sets = {};  // the parents of the routes, and those of the sets
};

// The way from one address to one Service: through an Ingress or an HTTPRoute, or as a LoadBalancer.
struct EntryPoint {
  std::string kind, name;
  std::string service = {};        // to which it leads
  std::string host = {};           // empty = any
  std::string path = "/";          // a prefix
  std::string address = {};        // an IP address or a DNS name; empty if it has none apart from those of nodes
  std::string ingress_class = {};  // or the name of its Gateway
  std::string accepted = {};       // accepted_risk_of() itself, or of all workloads behind its Service
  // The requests that may show whether it serves, with the most telling first. They have no names.
  std::vector<ServiceSpec> requests = {};

  [[nodiscard]] std::string title() const { return kind + " " + name; }
};

[[nodiscard]] std::vector<EntryPoint> find_entry_points(const Cluster& cluster, const NamespaceListing& listing,
                                                        const EntryObjects& objects);

// Returns the Services whose pods may forward the requests of an Ingress or a route: the one that has its address, or
// without an address those that are open to the outside and named like its class. A cloud's own balancer has none.
[[nodiscard]] std::vector<const nlohmann::json*> controllers_of(const EntryPoint& entry,
                                                                const nlohmann::json& services);

// Returns the outside addresses of the Services that kube-proxy translates, so that no packet from a node goes there.
[[nodiscard]] std::set<IpAddress> translated_addresses(const nlohmann::json& services);

}  // namespace zq::kubernetes
