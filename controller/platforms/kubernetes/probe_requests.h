// Decides which requests clients may send to a Kubernetes workload: those of its readiness probe, through its Services.
// Does no I/O.
#pragma once

#include <variant>

#include "controller/systems/kubernetes/workloads.h"

namespace zq::kubernetes {

// What the API lists in one namespace.
struct NamespaceListing {
  std::string name;
  WorkloadObjects objects = {};
  nlohmann::json policies = {};  // its NetworkPolicies
  nlohmann::json leases = {};    // those that are being renewed
  nlohmann::json cron_jobs = {}, slices = {};
  bool is_foreign = false;                     // only URLs lead into it, and must name it
  LabelMap labels = {};                        // of the namespace itself
  std::optional<ClientPods> client_pods = {};  // without them, the clients use their nodes' networks
};

// Returns whether a Service selects the pod, or has no selector and lists it as an endpoint, as Patroni's does.
[[nodiscard]] bool leads_to_pod(const NamespaceListing& listing, const nlohmann::json& service,
                                const nlohmann::json& pod);

// Returns a path as the kubelet would send it.
[[nodiscard]] std::string escaped_probe_path(const std::string& path);

// One Service of a namespace, as the clients see it.
class ServiceRoute {
 public:
  // All arguments must outlive this object.
  ServiceRoute(const Cluster& cluster, const NamespaceListing& listing, const nlohmann::json& service);

  // Returns the live pods that the Service leads to.
  [[nodiscard]] const std::vector<const nlohmann::json*>& pods() const { return pods_; }
  // Returns nothing for a headless Service.
  [[nodiscard]] std::optional<IpAddress> cluster_ip() const;
  // Returns why the clients cannot use an entry of the Service's `ports`, if they cannot.
  [[nodiscard]] std::optional<NoRequests> obstacle(const nlohmann::json& port) const;
  // Returns whether a proxy of Istio or Linkerd handles the connections to its pods.
  [[nodiscard]] bool is_meshed() const;
  // Returns a service without a name that repeats the readiness probe of all of pods(), or why there is none.
  [[nodiscard]] std::variant<ServiceSpec, NoRequests> probe_service() const;
  // Returns such a service for a client that is outside the cluster, and reaches the ports at `host`.
  [[nodiscard]] std::optional<ServiceSpec> probe_from_outside(const std::string& host) const;

 private:
  [[nodiscard]] bool has_pod_on_each_client() const;
  using PeerTest = std::function<bool(const nlohmann::json& peers)>;
  [[nodiscard]] bool admits(const nlohmann::json& port, const PeerTest& covers_client) const;
  [[nodiscard]] bool lets_out(const nlohmann::json& port, const LabelMap& client) const;
  [[nodiscard]] bool covers_nodes(const nlohmann::json& peers) const;
  // Null stands for any labels.
  [[nodiscard]] bool covers_pod(const nlohmann::json& peers, const LabelMap* labels) const;

  const NamespaceListing& listing_;
  const nlohmann::json& service_;
  std::vector<const nlohmann::json*> pods_;
  std::vector<const Node*> clients_;
};

}  // namespace zq::kubernetes
