#include "controller/platforms/kubernetes/prerequisites.h"

#include <fmt/ranges.h>

#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/current_workloads.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/systems/common/options.h"

namespace zq::kubernetes {
namespace {

struct Permission {
  std::string verb, group, resource, name_space;
  const char* chart_value;  // that grants it
};

std::vector<Permission> permissions_of_run(const SystemSpec& system) {
  std::vector<Permission> all{{"watch", "", "nodes", "", "operators"},
                              {"watch", "coordination.k8s.io", "leases", "kube-node-lease", "operators"},
                              {"create", "", "configmaps", option_text(system, "namespace"), "operators"},
                              {"list", "", "pods", "", "listAllPods"},
                              {"list", "", "services", "", "listAllPods"}};
  const bool has_client_pods =
      !option_text(system, "client_labels").empty() || !option_text(system, "client_account").empty();
  for (const std::string& name : system.namespaces) {
    all.insert(all.end(), {{"watch", "", "pods", name, "appNamespaces"},
                           {"watch", "apps", "replicasets", name, "appNamespaces"},
                           {"watch", "discovery.k8s.io", "endpointslices", name, "appNamespaces"},
                           {"list", "networking.k8s.io", "ingresses", name, "appNamespaces"},
                           {"get", "", "pods/log", name, "appNamespaces"}});
    if (has_client_pods) all.push_back({"create", "batch", "jobs", name, "clientPods"});
  }
  return all;
}

}  // namespace

std::vector<std::string> find_missing_prerequisites(const Cluster& cluster, const Site* testbed) {
  const Result<Client> client = Client::connect(cluster, testbed);
  if (!client) return {client.error().message};
  std::vector<std::string> problems;
  const bool needs_chart = cluster.path.starts_with(kContextPrefix);
  for (const Status& checked : {require_zones(cluster), needs_chart ? require_chart(cluster) : Status()}) {
    if (!checked) problems.push_back(checked.error().message);
  }
  std::map<std::string, std::vector<std::string>> denied;  // by the chart's value
  for (const Permission& needed : permissions_of_run(*pod_system(cluster))) {
    const Result<bool> allowed = client->may(needed.verb, needed.group, needed.resource, needed.name_space);
    if (!allowed) return {allowed.error().message};
    if (*allowed) continue;
    denied[needed.chart_value].push_back(fmt::format("{} {}{}{}", needed.verb, needed.resource,
                                                     needed.name_space.empty() ? "" : " in ", needed.name_space));
  }
  for (const auto& [value, requests] : denied)
    problems.push_back(fmt::format("you may not {}; see the chart's value {}", fmt::join(requests, ", "), value));
  return problems;
}

}  // namespace zq::kubernetes
