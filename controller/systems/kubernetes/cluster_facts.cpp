#include "controller/systems/kubernetes/cluster_facts.h"

#include <algorithm>
#include <iterator>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/zone_labels.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/scheduling.h"
#include "controller/systems/topology_labels.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

class FactReader {
 public:
  FactReader(const Cluster& cluster, const SystemSpec& system, const ListObjects& list, Facts& facts)
      : cluster_(cluster), system_(system), list_(list), facts_(facts) {}

  Status read_workloads() {
    ZQ_TRY(nodes_, list_("/api/v1/nodes"));
    const std::size_t first = facts_.members.size();
    add_members();
    ZQ_TRY(const json pods, list_("/api/v1/pods?fieldSelector=status.phase!=Succeeded,status.phase!=Failed"));
    volumes_ = list_("/api/v1/persistentvolumes");
    std::map<std::string, PodList> by_node, by_namespace, by_app;
    for (const json& pod : pods) {
      const std::string node = text_at(pod, {"spec", "nodeName"});
      if (node.empty() || json_at(pod, {"metadata", "deletionTimestamp"}) != nullptr) continue;
      const std::string name_space = text_at(pod, {"metadata", "namespace"});
      by_node[node].push_back(&pod);
      by_namespace[name_space].push_back(&pod);
      const auto [kind, name] = owner_of(pod);
      if (kind == "Node") {
        add_static_pod(object_labels(pod)["component"], node);
      } else if (kind != "DaemonSet") {
        by_app[fmt::format("{} {}/{}", kind, name_space, name)].push_back(&pod);
      }
    }
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      facts_.members[first + i].unused = unrequested(nodes_[i], by_node[object_name(nodes_[i])]);
    for (const auto& [id, own] : by_app)
      add_app(id, own, by_namespace[text_at(*own.front(), {"metadata", "namespace"})]);
    return {};
  }

  void read_services() {
    using enum ServiceFacts::Kind;
    slices_ = list_("/apis/discovery.k8s.io/v1/endpointslices");
    add_service({kDns, "the cluster's DNS"}, "kube-system", "k8s-app", "kube-dns");
    for (const std::string type : {"mutating", "validating"}) {
      const auto all = list_("/apis/admissionregistration.k8s.io/v1/" + type + "webhookconfigurations");
      if (!all) facts_.services.push_back({kWebhook, type + " webhooks", {}, all.error().message});
      for (const json& configuration : all.value_or(json())) {
        for (const json& hook : json_list(configuration, {"webhooks"})) {
          if (text_at(hook, {"failurePolicy"}) == "Ignore") continue;
          const std::string name = "webhook " + text_at(hook, {"name"});
          auto service = json_texts(hook, {"clientConfig", "service"});
          const std::string host = parse_url(text_at(hook, {"clientConfig", "url"})).host;
          if (!service.empty()) {
            add_service({kWebhook, name}, service["namespace"], "kubernetes.io/service-name", service["name"]);
          } else if (host != "localhost" && host != "127.0.0.1") {  // these run next to each API server
            facts_.services.push_back({kWebhook, name, {}, host + " is outside the cluster"});
          }
        }
      }
    }
  }

 private:
  void add_members() {
    const std::vector<Member> members = node_members(cluster_, system_, nodes_);
    std::erase_if(facts_.topology_labels, [&](const auto& claim) { return claim.system == system_.name; });
    std::ranges::move(claims_of(system_.name, members), std::back_inserter(facts_.topology_labels));
    for (std::size_t i = 0; i < members.size(); ++i) {
      MemberFacts& member = facts_.members.emplace_back();
      member.system = system_.name;
      member.id = member.hostname = object_name(nodes_[i]);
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

  void add_app(const std::string& id, const PodList& pods, const PodList& neighbours) {
    AppFacts& app = facts_.apps.emplace_back();
    app.system = system_.name;
    app.id = id;
    app.instances = static_cast<unsigned>(pods.size());
    app.io_intensive = object_labels(*pods.front())["ZONEQUAKE_IO_INTENSIVE"] == "true";
    read_placement(pods, neighbours, nodes_, app);
    const std::string kind = owner_of(*pods.front()).kind;
    if (kind == "StatefulSet") {
      app.stays_because = "Kubernetes does not replace its pods while their nodes are unreachable";
    } else if (kind == "Pod") {
      app.stays_because = "no controller replaces it";
    } else if (kind != "Deployment" && kind != "ReplicaSet" && kind != "Job") {
      app.unknown.emplace_back("its operator decides whether to replace its pods");
    }
    for (const json* pod : pods) {
      app.running_on.push_back(text_at(*pod, {"spec", "nodeName"}));
      for (const json& volume : json_list(*pod, {"spec", "volumes"})) {
        if (const auto claim = json_string(volume, {"persistentVolumeClaim", "claimName"}))
          add_claim(text_at(*pod, {"metadata", "namespace"}), *claim, app);
      }
    }
    app.reschedules = app.stays_because.empty();
  }

  void add_claim(const std::string& name_space, const std::string& claim, AppFacts& app) const {
    if (!volumes_) return add_once(app.unknown, volumes_.error().message);
    const auto volume = std::ranges::find_if(*volumes_, [&](const json& candidate) {
      return text_at(candidate, {"spec", "claimRef", "name"}) == claim &&
             text_at(candidate, {"spec", "claimRef", "namespace"}) == name_space &&
             text_at(candidate, {"status", "phase"}) == "Bound";
    });
    if (volume == volumes_->end()) return add_once(app.unknown, "no volume is bound to its claim " + claim);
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
    if (zones.size() == 1)
      app.stays_because = fmt::format("the volume of its claim {} exists only in zone {}", claim, *zones.begin());
  }

  // An EndpointSlice has the labels of its Service.
  void add_service(ServiceFacts service, const std::string& name_space, const char* label, const std::string& value) {
    if (!slices_) return facts_.services.push_back({service.kind, service.name, {}, slices_.error().message});
    bool exists = false;
    for (const json& slice : *slices_) {
      if (text_at(slice, {"metadata", "namespace"}) != name_space ||
          text_at(slice, {"metadata", "labels", label}) != value)
        continue;
      exists = true;
      for (const json& endpoint : json_list(slice, {"endpoints"})) {
        if (json_bool(endpoint, {"conditions", "ready"}) != false)
          service.running_on.push_back(text_at(endpoint, {"nodeName"}));
      }
    }
    if (!exists) service.unknown = fmt::format("Service {}/{} has no EndpointSlice", name_space, value);
    facts_.services.push_back(std::move(service));
  }

  const Cluster& cluster_;
  const SystemSpec& system_;
  const ListObjects& list_;
  Facts& facts_;
  json nodes_;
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
