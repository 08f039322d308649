#include "controller/systems/kubernetes/workloads.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "agent/base/text.h"
#include "agent/toml/names.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/label_index.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

// An empty one selects no pod.
LabelMap selector_of_service(const json& service) {
  return text_at(service, {"spec", "type"}) == "ExternalName" ? LabelMap() : json_texts(service, {"spec", "selector"});
}

void add_selecting_objects(const WorkloadObjects& objects, std::vector<PodWorkload>& workloads) {
  std::map<std::string, LabelIndex> by_namespace;
  for (std::size_t i = 0; i < workloads.size(); ++i) {
    std::set<LabelMap> all{object_labels(workloads[i].sample())};
    for (const json* pod : workloads[i].pods) all.insert(object_labels(*pod));
    for (const LabelMap& labels : all) by_namespace[workloads[i].name_space].add(i, labels);
  }
  for (const json& service : objects.services) {
    const json selector{{"matchLabels", selector_of_service(service)}};
    if (selector["matchLabels"].empty()) continue;
    for (const std::size_t i : by_namespace[object_namespace(service)].selected_by(&selector))
      workloads[i].services.push_back(&service);
  }
  for (const json& budget : objects.budgets) {
    for (const std::size_t i :
         by_namespace[object_namespace(budget)].selected_by(json_at(budget, {"spec", "selector"})))
      workloads[i].budgets.push_back(&budget);
  }
}

// Owners of different kinds can have the same name, and so can long names once they are shortened.
void name_workloads(std::vector<PodWorkload>& workloads) {
  std::map<std::string, std::set<std::string>> by_namespace;
  for (PodWorkload& workload : workloads) {
    std::set<std::string>& taken = by_namespace[workload.name_space];
    const std::string stem = plain_name(workload.owner.name, NameRule::kPlain);
    workload.name = unused_name(stem, NameRule::kPlain, {});
    if (taken.contains(workload.name))
      workload.name = unused_name(stem, NameRule::kPlain, {taken.begin(), taken.end()});
    taken.insert(workload.name);
  }
}

}  // namespace

AppOwner owner_of(const json& pod) {
  for (const json& owner : json_list(pod, {"metadata", "ownerReferences"})) {
    if (json_bool(owner, {"controller"}) != true) continue;
    AppOwner direct{.kind = text_at(owner, {"kind"}), .name = text_at(owner, {"name"})};
    for (const auto& [kind, label] :
         {std::pair{"Deployment", "pod-template-hash"}, std::pair{"Rollout", "rollouts-pod-template-hash"}}) {
      const std::string hash = "-" + text_at(pod, {"metadata", "labels", label});
      if (direct.name.ends_with(hash)) return {kind, direct.name.substr(0, direct.name.size() - hash.size())};
    }
    return direct;
  }
  return {.kind = "Pod", .name = object_name(pod)};
}

bool is_live(const json& pod) { return !has_pod_ended(pod) && !json_string(pod, {"metadata", "deletionTimestamp"}); }

unsigned desired_pods(const json& controller) {
  return static_cast<unsigned>(
      json_number(controller, {"spec", "replicas"})
          .value_or(json_number(controller, {"status", "desiredNumberScheduled"}).value_or(0)));
}

bool service_selects(const json& service, const LabelMap& labels) {
  const LabelMap selector = selector_of_service(service);
  return !selector.empty() && std::ranges::includes(labels, selector);
}

bool is_instance_of(const AppSpec& app, const AppOwner& owner, const LabelMap& labels) {
  if (app.selector.empty()) return app.owner == owner;
  const Result<json> selector = parse_label_selector(app.selector);
  return selector && selects(&*selector, labels);
}

std::string accepted_risk_of(const json& object) {
  return to_plain_text(text_at(object, {"metadata", "annotations", "zonequake/accept"}));
}

// An EndpointSlice has the labels of its Service. These are those of kubeadm, CoreDNS's chart and OpenShift.
bool is_cluster_dns(const json& object) {
  LabelMap labels = object_labels(object);
  if (object_namespace(object) != "kube-system") return labels.contains("dns.operator.openshift.io/owning-dns");
  return labels["k8s-app"] == "kube-dns" || labels["k8s-app"] == "coredns" ||
         labels["kubernetes.io/service-name"] == "kube-dns" || object_name(object) == "kube-dns";
}

Result<WorkloadObjects> list_workload_objects(const ListObjects& list, const std::string& name_space, bool with_pods) {
  const std::string scope = name_space.empty() ? "/" : "/namespaces/" + name_space + "/";
  WorkloadObjects objects;
  if (with_pods) {
    ZQ_TRY(objects.pods, list("/api/v1" + scope + "pods"));
  }
  ZQ_TRY(objects.services, list("/api/v1" + scope + "services"));
  ZQ_TRY(objects.deployments, list("/apis/apps/v1" + scope + "deployments"));
  ZQ_TRY(objects.stateful_sets, list("/apis/apps/v1" + scope + "statefulsets"));
  ZQ_TRY(objects.daemon_sets, list("/apis/apps/v1" + scope + "daemonsets"));
  ZQ_TRY(objects.budgets, list("/apis/policy/v1" + scope + "poddisruptionbudgets"));
  return objects;
}

const json& PodWorkload::sample() const {
  if (pods.empty()) {
    const json* const from_template = json_at(*controller, {"spec", "template"});
    return from_template == nullptr ? *controller : *from_template;
  }
  return *std::ranges::max(pods, {}, [](const json* pod) { return text_at(*pod, {"metadata", "creationTimestamp"}); });
}

std::string PodWorkload::accepted_risk() const {
  const std::string own = controller == nullptr ? "" : accepted_risk_of(*controller);
  return own.empty() ? accepted_risk_of(sample()) : own;
}

std::vector<PodWorkload> find_workloads(const WorkloadObjects& objects) {
  std::map<std::tuple<std::string, std::string, std::string>, PodWorkload> found;
  const auto entry = [&](const json& object, const AppOwner& owner) -> PodWorkload& {
    const PodWorkload empty{.name_space = object_namespace(object), .owner = owner};
    return found.try_emplace(std::tuple(empty.name_space, owner.name, owner.kind), empty).first->second;
  };
  // The items of a list do not state their kind.
  for (const auto& [kind, list] :
       {std::pair{"Deployment", &objects.deployments}, std::pair{"StatefulSet", &objects.stateful_sets},
        std::pair{"DaemonSet", &objects.daemon_sets}}) {
    for (const json& controller : *list) entry(controller, {kind, object_name(controller)}).controller = &controller;
  }
  for (const json& pod : objects.pods) {
    const AppOwner owner = owner_of(pod);
    if (is_live(pod) && owner.kind != "Job" && owner.kind != "Node") entry(pod, owner).pods.push_back(&pod);
  }
  std::vector<PodWorkload> workloads;
  for (auto& [key, workload] : found) {
    workload.desired = workload.controller == nullptr ? static_cast<unsigned>(workload.pods.size())
                                                      : desired_pods(*workload.controller);
    if (workload.desired > 0) workloads.push_back(std::move(workload));
  }
  add_selecting_objects(objects, workloads);
  std::erase_if(workloads, [](const PodWorkload& workload) {
    const bool may_complete = json_string(workload.sample(), {"spec", "restartPolicy"}).value_or("Always") != "Always";
    return may_complete && workload.services.empty();
  });
  name_workloads(workloads);
  return workloads;
}

}  // namespace zq::kubernetes
