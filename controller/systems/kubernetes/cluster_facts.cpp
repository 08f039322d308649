#include "controller/systems/kubernetes/cluster_facts.h"

#include <algorithm>
#include <iterator>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "controller/plan/apps.h"
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/redundancy.h"
#include "controller/systems/kubernetes/scheduling.h"
#include "controller/systems/topology_labels.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

std::string workload_fact_id(const PodWorkload& workload) {
  return fmt::format("{} {}/{}", workload.owner.kind, workload.name_space, workload.owner.name);
}

std::string why_owner_leaves_pods(const AppOwner& owner) {
  if (owner.kind == "StatefulSet" || owner.kind == "DaemonSet")
    return fmt::format("a {} does not replace the pods of unreachable nodes", owner.kind);
  return owner.kind == "Pod" ? "no controller replaces it" : "only its operator can replace its pods";
}

bool webhook_rule_covers_new_pods(const json& rule) {
  const auto has = [&](const char* key, const char* value) {
    return std::ranges::any_of(json_list(rule, {key}), [&](const json& entry) {
      const std::string text = text_at(entry, {});
      return text == value || text == "*" || text == "*/*";
    });
  };
  return has("apiGroups", "") && has("operations", "CREATE") &&
         (has("resources", "pods") || has("resources", "pods/*") || has("resources", "pods/binding"));
}

class FactReader {
 public:
  FactReader(const Cluster& cluster, const SystemSpec& system, const ListObjects& list, Facts& facts)
      : cluster_(cluster), system_(system), list_(list), facts_(facts) {}

  Status read_workloads() {
    ZQ_TRY(nodes_, list_("/api/v1/nodes"));
    const std::size_t first = facts_.members.size();
    add_members();
    ZQ_TRY(const bool has_all_pods, list_objects());
    list_volumes();
    std::map<std::string, PodList> by_node;
    std::map<std::string, LabelIndex> by_namespace;
    for (std::size_t number = 0; const json& pod : objects_.pods) {
      const std::string node = text_at(pod, {"spec", "nodeName"});
      if (node.empty() || !is_live(pod)) continue;
      by_node[node].push_back(&pod);
      by_namespace[object_namespace(pod)].add(number++, object_labels(pod));
      if (owner_of(pod).kind == "Node") add_static_pod(object_labels(pod)["component"], node);
    }
    for (std::size_t i = 0; has_all_pods && i < nodes_.size(); ++i)
      facts_.members[first + i].unused = unrequested(nodes_[i], by_node[object_name(nodes_[i])]);
    workloads_ = find_workloads(objects_);
    for (const std::string& name_space : system_.namespaces) {
      if (std::ranges::count(workloads_, name_space, &PodWorkload::name_space) > 0) continue;
      return fail(ErrorCode::kInput,
                  "cannot check namespace {}: it has no workload, or does not exist; see `kubectl get pods -A`",
                  name_space);
    }
    for (const PodWorkload& workload : workloads_) {
      AppFacts app = read_app(workload, by_namespace[workload.name_space]);
      if (is_in_scope(workload)) add_table_facts(workload, app);
      facts_.apps.push_back(std::move(app));
    }
    return {};
  }

  void read_services() {
    using enum ServiceFacts::Kind;
    slices_ = list_("/apis/discovery.k8s.io/v1/endpointslices");
    // Some providers serve DNS without pods.
    if (!slices_ || std::ranges::any_of(*slices_, is_cluster_dns))
      add_service({kDns, "the cluster's DNS"}, is_cluster_dns);
    const json namespaces = system_.namespaces.empty() ? json() : list_("/api/v1/namespaces").value_or(json());
    for (const std::string type : {"mutating", "validating"}) {
      const auto all = list_("/apis/admissionregistration.k8s.io/v1/" + type + "webhookconfigurations");
      if (!all) facts_.services.push_back({kWebhook, type + " webhooks", {}, all.error().message});
      for (const json& configuration : all.value_or(json())) {
        for (const json& hook : json_list(configuration, {"webhooks"})) {
          if (can_reject(hook, namespaces)) add_webhook(hook);
        }
      }
    }
  }

 private:
  [[nodiscard]] bool is_in_scope(const PodWorkload& workload) const {
    return system_.namespaces.empty() || contains(system_.namespaces, workload.name_space);
  }

  // Returns whether the pods of all namespaces are known, without which the free resources are not.
  Result<bool> list_objects() {
    if (system_.namespaces.empty()) {
      ZQ_TRY(objects_, list_workload_objects(list_, ""));
      return true;
    }
    // Pods are most of the data, so a namespace is asked for its own only if the user may not list them all.
    Result<json> pods = list_("/api/v1/pods?fieldSelector=status.phase!=Succeeded,status.phase!=Failed");
    for (const std::string& name_space : system_.namespaces) {
      ZQ_TRY(WorkloadObjects listed, list_workload_objects(list_, name_space, /*with_pods=*/!pods));
      for (const auto kind : {&WorkloadObjects::pods, &WorkloadObjects::deployments, &WorkloadObjects::stateful_sets,
                              &WorkloadObjects::daemon_sets, &WorkloadObjects::services, &WorkloadObjects::budgets}) {
        for (json& object : listed.*kind) (objects_.*kind).push_back(std::move(object));
      }
    }
    if (!pods) {
      facts_.missing.push_back(pods.error().message);
      return false;
    }
    objects_.pods = std::move(*pods);
    return true;
  }

  void list_volumes() {
    volumes_ = list_("/api/v1/persistentvolumes");
    if (!volumes_) return;
    for (const json& volume : *volumes_) {
      if (text_at(volume, {"status", "phase"}) != "Bound") continue;
      volume_by_claim_.try_emplace(
          {text_at(volume, {"spec", "claimRef", "namespace"}), text_at(volume, {"spec", "claimRef", "name"})}, &volume);
    }
  }

  void add_members() {
    const std::vector<Member> members = node_members(cluster_, system_, nodes_);
    std::erase_if(facts_.topology_labels, [&](const auto& claim) { return claim.system == system_.name; });
    std::ranges::move(claims_of(system_.name, members), std::back_inserter(facts_.topology_labels));
    for (std::size_t i = 0; i < members.size(); ++i) {
      MemberFacts& member = facts_.members.emplace_back();
      member.system = system_.name;
      member.id = member.hostname = object_name(nodes_[i]);
      member_by_id_.emplace(member.id, facts_.members.size() - 1);
      member.node = members[i].node;
      if (!member.node) member.advertised = members[i].addresses;
      member.attributes = object_labels(nodes_[i]);
      member.active = condition_of(nodes_[i], "Ready") == "True";
      for (const TopologyLabels& where : members[i].where) {
        if (!where.zone.empty()) member.zone = where.zone;
      }
      // Where the deprecated label is set, the node controller uses it instead.
      const std::string old = text_at(nodes_[i], {"metadata", "labels", "failure-domain.beta.kubernetes.io/zone"});
      if (member.node && member.zone && !old.empty() && old != member.zone)
        facts_.topology_labels.push_back({system_.name, *member.node, {"deprecated label", old, ""}});
      for (const json& subnet : json_list(nodes_[i], {"spec", "podCIDRs"})) {
        if (const auto prefix = IpPrefix::parse(text_at(subnet, {}))) member.subnets.push_back(*prefix);
      }
    }
  }

  void add_static_pod(const std::string& component, const std::string& node) {
    const auto member = std::ranges::find(facts_.members, node, &MemberFacts::id);
    if (member == facts_.members.end() || !member->node) return;
    if (component == "etcd" && std::ranges::count(cluster_.systems, component, &SystemSpec::kind) == 0) {
      facts_.voters.push_back({.system = component, .node = *member->node});
    } else if (component == "kube-scheduler" || component == "kube-controller-manager") {
      // The node's agent may have reported it too.
      std::erase_if(facts_.schedulers, [&](const auto& scheduler) {
        return scheduler.name == component && scheduler.node == member->node;
      });
      facts_.schedulers.push_back({system_.name, component, node, member->node, true, {}, {}, {}, {}});
    }
  }

  [[nodiscard]] AppFacts read_app(const PodWorkload& workload, const LabelIndex& neighbours) {
    AppFacts app;
    app.system = system_.name;
    app.id = workload_fact_id(workload);
    app.instances = workload.desired;
    app.io_intensive = object_labels(workload.sample())["ZONEQUAKE_IO_INTENSIVE"] == "true";
    PodList pods = workload.pods;
    std::erase_if(pods, [](const json* pod) { return text_at(*pod, {"spec", "nodeName"}).empty(); });
    if (!keeps_replica_count(workload.owner)) {
      app.stays_because = why_owner_leaves_pods(workload.owner);
    } else if (!pods.empty()) {
      placement_.read(pods, neighbours, app);
    }
    for (const json* pod : pods) {
      app.running_on.push_back(text_at(*pod, {"spec", "nodeName"}));
      for (const json& volume : json_list(*pod, {"spec", "volumes"})) {
        if (const auto claim = json_string(volume, {"persistentVolumeClaim", "claimName"}))
          add_claim(workload.name_space, *claim, app);
      }
    }
    app.reschedules = app.stays_because.empty();
    return app;
  }

  void add_table_facts(const PodWorkload& workload, AppFacts& app) const {
    app.table_name = system_.namespaces.size() == 1 ? workload.name : workload.name_space + "/" + workload.name;
    for (const AppSpec& spec : cluster_.apps) {
      if (spec.name_space == workload.name_space && spec.owner == workload.owner) app.spec_name = spec.name;
    }
    read_redundancy(workload, workloads_, app);
    std::set<std::string> zones;
    for (const json* pod : workload.pods) {
      const auto found = member_by_id_.find(text_at(*pod, {"spec", "nodeName"}));
      if (found == member_by_id_.end()) continue;
      const MemberFacts& member = facts_.members[found->second];
      zones.insert(member.zone.value_or(""));
      if (member.active && is_pod_ready(pod)) app.ready_on.push_back(member.id);
    }
    if (zones.size() != 1) return;
    for (const PodWorkload& other : workloads_) {
      if (stands_in_for(other, workload)) app.peers.push_back(workload_fact_id(other));
    }
  }

  void add_claim(const std::string& name_space, const std::string& claim, AppFacts& app) const {
    if (!volumes_) return add_once(app.unknown, volumes_.error().message);
    const auto bound = volume_by_claim_.find({name_space, claim});
    if (bound == volume_by_claim_.end()) return add_once(app.unknown, "no volume is bound to its claim " + claim);
    const json* const volume = bound->second;
    const json& terms = json_list(*volume, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"});
    // Old volumes have a label instead of an affinity, with "__" between the zones.
    const std::string label = node_topology(*volume).zone;
    if (terms.empty() && label.empty()) return;
    std::set<std::string> zones;
    for (const json& node : nodes_) {
      const std::string zone = node_topology(node).zone;
      if (matches_terms(node, terms) &&
          (label.empty() || ("__" + label + "__").find("__" + zone + "__") != std::string::npos)) {
        zones.insert(zone);
      } else {
        app.excluded.insert(object_name(node));
      }
    }
    if (zones.size() == 1) app.stays_because = "its volume cannot leave the zone";
  }

  // Returns whether the loss of the webhook matters. Unknown labels of a namespace are assumed to match.
  [[nodiscard]] bool can_reject(const json& hook, const json& namespaces) const {
    if (text_at(hook, {"failurePolicy"}) == "Ignore") return false;
    if (system_.namespaces.empty()) return true;
    const auto matches = [&](const char* selector, const json& object) {
      return !hook.contains(selector) || selects(json_at(hook, {selector}), object_labels(object));
    };
    return std::ranges::any_of(json_list(hook, {"rules"}), webhook_rule_covers_new_pods) &&
           std::ranges::any_of(workloads_, [&](const PodWorkload& workload) {
             if (!is_in_scope(workload) || !matches("objectSelector", workload.sample())) return false;
             const auto its = std::ranges::find(namespaces, workload.name_space, object_name);
             return its == namespaces.end() || matches("namespaceSelector", *its);
           });
  }

  void add_webhook(const json& hook) {
    ServiceFacts webhook{ServiceFacts::Kind::kWebhook, "webhook " + text_at(hook, {"name"})};
    auto service = json_texts(hook, {"clientConfig", "service"});
    const std::string host = parse_url(text_at(hook, {"clientConfig", "url"})).host;
    if (!service.empty()) {
      add_service(webhook, [&](const json& slice) {
        return object_namespace(slice) == service["namespace"] &&
               text_at(slice, {"metadata", "labels", "kubernetes.io/service-name"}) == service["name"];
      });
    } else if (host != "localhost" && host != "127.0.0.1") {  // these run next to each API server
      webhook.unknown = host + " is outside the cluster";
      add_once(facts_.services, webhook);
    }
  }

  void add_service(ServiceFacts service, const std::function<bool(const json&)>& is_its_slice) {
    if (!slices_)
      return add_once(facts_.services, ServiceFacts{service.kind, service.name, {}, slices_.error().message});
    bool exists = false;
    for (const json& slice : *slices_) {
      if (!is_its_slice(slice)) continue;
      exists = true;
      for (const json& endpoint : json_list(slice, {"endpoints"})) {
        if (json_bool(endpoint, {"conditions", "ready"}) != false)
          service.running_on.push_back(text_at(endpoint, {"nodeName"}));
      }
    }
    if (!exists) service.unknown = "its Service has no EndpointSlice";
    add_once(facts_.services, service);
  }

  const Cluster& cluster_;
  const SystemSpec& system_;
  const ListObjects& list_;
  Facts& facts_;
  json nodes_;
  PlacementReader placement_{nodes_};
  std::map<std::string, std::size_t> member_by_id_;                             // positions in Facts::members
  std::map<std::pair<std::string, std::string>, const json*> volume_by_claim_;  // the bound ones
  WorkloadObjects objects_;
  std::vector<PodWorkload> workloads_;  // they point into objects_
  Result<json> volumes_, slices_;
};

}  // namespace

std::vector<Member> node_members(const Cluster& cluster, const SystemSpec& system, const json& nodes) {
  const std::vector<SystemNode> all_nodes = system_nodes(cluster, system);
  const MemberNodes known(all_nodes);
  const auto options = Options::of(system);
  std::vector<Member> members;
  for (const json& node : nodes) {
    std::vector<std::string> hosts{object_name(node)};
    for (const json& entry : json_list(node, {"status", "addresses"})) {
      if (text_at(entry, {"type"}) == "InternalIP") hosts.push_back(text_at(entry, {"address"}));
    }
    members.push_back(known.member(hosts, {}));
    if (options) ZoneLabels(*options, "label").read(object_labels(node), members.back());
  }
  return members;
}

void add_cluster_facts(const Cluster& cluster, const SystemSpec& system, const ListObjects& list, Facts& facts) {
  FactReader reader(cluster, system, list, facts);
  if (const Status read = reader.read_workloads(); !read) facts.missing.push_back(read.error().message);
  reader.read_services();
}

}  // namespace zq::kubernetes
