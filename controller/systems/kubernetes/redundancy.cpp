#include "controller/systems/kubernetes/redundancy.h"

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/plan/apps.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

bool balances_over_nodes(const json* service) {
  if (text_at(*service, {"spec", "clusterIP"}) == "None") return false;
  return text_at(*service, {"spec", "internalTrafficPolicy"}) != "Local";
}

// Returns a budget's number of pods. Kubernetes rounds a percentage of `all` up.
std::optional<double> budget_amount(const json& budget, const char* key, double all) {
  const std::string percent = text_at(budget, {"spec", key});
  if (!percent.ends_with('%')) return json_number(budget, {"spec", key});
  return std::ceil(all * quantity_value(percent.substr(0, percent.size() - 1)) / 100);
}

// Returns the pods of the workloads that have the Service or the budget in that list.
PodList pods_behind(const json* object, std::vector<const json*> PodWorkload::* list,
                    std::span<const PodWorkload> all) {
  PodList pods;
  for (const PodWorkload& other : all) {
    if (contains(other.*list, object)) pods.append_range(other.pods);
  }
  return pods;
}

bool budget_asks_for_majority(const json& budget, const PodWorkload& workload, const PodList& neighbours) {
  const auto is_covered = [&](const json* pod) {
    return selects(json_at(budget, {"spec", "selector"}), object_labels(*pod));
  };
  // A budget for one role, such as a database's primary, says nothing about the whole.
  if (!std::ranges::all_of(workload.pods, is_covered)) return false;
  const auto covered = static_cast<unsigned>(std::ranges::count_if(neighbours, is_covered));
  const double all = std::max(workload.desired, covered);
  const double spare = budget_amount(budget, "maxUnavailable", all).value_or(all);
  return 2 * budget_amount(budget, "minAvailable", all).value_or(all - spare) > all;
}

// Without a budget, nothing tells a quorum from independent replicas. Two members gain nothing by voting, and a single
// ready one has standbys.
bool may_be_quorum(const PodWorkload& workload, std::span<const PodWorkload> all) {
  const auto asks = [&](const json* budget) {
    return budget_asks_for_majority(*budget, workload, pods_behind(budget, &PodWorkload::budgets, all));
  };
  if (!workload.budgets.empty()) return std::ranges::any_of(workload.budgets, asks);
  PodList members = workload.pods;
  for (const PodWorkload& other : all) {
    if (stands_in_for(other, workload)) members.insert(members.end(), other.pods.begin(), other.pods.end());
  }
  return members.size() > 2 && std::ranges::count_if(members, is_pod_ready) > 1;
}

std::vector<json> container_programs(const PodWorkload& workload) {
  std::vector<json> programs;
  for (const json& container : json_list(workload.sample(), {"spec", "containers"})) {
    programs.push_back(json::array(
        {text_at(container, {"image"}), json_list(container, {"command"}), json_list(container, {"args"})}));
  }
  return programs;
}

// Returns "cnpg" if the pod's owner is of the API group "postgresql.cnpg.io", and nothing for a built-in kind.
std::string vendor_of_owner(const json& pod) {
  const std::string version = text_at(first_at(pod, {"metadata", "ownerReferences"}), {"apiVersion"});
  const std::vector<std::string_view> labels = split(split(version, '/').front(), '.');
  return labels.size() < 2 ? "" : std::string(labels[labels.size() - 2]);
}

// Nothing links an object to its operator, but that is usually named after the vendor.
void find_operator(const PodWorkload& workload, std::span<const PodWorkload> all, AppFacts& app) {
  const std::string vendor = workload.pods.size() > 1 ? vendor_of_owner(workload.sample()) : "";
  if (vendor.empty()) return;
  for (const json* pod : workload.pods) {
    const auto is_primary = [](const auto& label) { return label.second == "primary" || label.second == "master"; };
    if (std::ranges::any_of(object_labels(*pod), is_primary)) app.primary_on = text_at(*pod, {"spec", "nodeName"});
  }
  for (const PodWorkload& other : all) {
    if (other.owner.kind != "Deployment" || other.owner.name.find(vendor) == std::string::npos) continue;
    app.operator_name = other.name_space + "/" + other.owner.name;
    for (const json* pod : other.pods) {
      if (is_pod_ready(pod)) app.operator_on.push_back(text_at(*pod, {"spec", "nodeName"}));
    }
  }
}

// Both spread constraints and anti-affinities have a topologyKey.
bool has_rule_on_zones(const json& part) {
  return text_at(part, {"topologyKey"}).ends_with("/zone") ||
         (part.is_structured() && std::ranges::any_of(part, has_rule_on_zones));
}

}  // namespace

void read_redundancy(const PodWorkload& workload, std::span<const PodWorkload> all, AppFacts& app) {
  find_operator(workload, all, app);
  app.accepted = workload.accepted_risk();
  app.has_members =
      workload.owner.kind != "DaemonSet" && workload.owner.kind != "Pod" && !keeps_replica_count(workload.owner);
  app.is_spread_by_chance =
      workload.owner.kind == "Deployment" && workload.desired > 1 && !has_rule_on_zones(workload.sample());
  if (workload.owner.kind == "DaemonSet") {
    app.serves_own_node = std::ranges::none_of(workload.services, balances_over_nodes);
  } else if (!keeps_replica_count(workload.owner)) {
    app.needs_majority = may_be_quorum(workload, all);
  }
  for (const json* service : workload.services) {
    const auto is_endpoint = [&](const json* pod) { return service_selects(*service, object_labels(*pod)); };
    // Like a headless Service, one for a single pod only gives a member a stable address.
    const bool keeps_unready =
        json_bool(*service, {"spec", "publishNotReadyAddresses"}) == true && balances_over_nodes(service) &&
        std::ranges::count_if(pods_behind(service, &PodWorkload::services, all), is_endpoint) > 1;
    if (!keeps_unready && !ServiceState::parse(*service).is_pinned) continue;
    for (const json* pod : workload.pods) {
      if (is_endpoint(pod)) app.kept_endpoints[object_name(*service)].push_back(text_at(*pod, {"spec", "nodeName"}));
    }
  }
}

bool stands_in_for(const PodWorkload& other, const PodWorkload& workload) {
  if (&other == &workload || std::ranges::find_first_of(workload.services, other.services) == workload.services.end())
    return false;
  const bool is_balanced = std::ranges::any_of(workload.services, balances_over_nodes);
  // A headless Service may only collect metrics.
  if (!is_balanced && std::ranges::find_first_of(workload.budgets, other.budgets) == workload.budgets.end())
    return false;
  const bool shares_services = std::ranges::all_of(workload.services, [&](const json* service) {
    return contains(other.services, service) || (is_balanced && !balances_over_nodes(service));
  });
  return shares_services && container_programs(other) == container_programs(workload);
}

}  // namespace zq::kubernetes
