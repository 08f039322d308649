#include "controller/platforms/kubernetes/namespace_apps.h"

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"
#include "controller/plan/apps.h"
#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/service_requests.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"
#include "controller/systems/kubernetes/redundancy.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

// Affinities and spread constraints all have a labelSelector.
bool has_rule_about(const json& part, const LabelMap& labels) {
  const auto has_it = [&](const json& inner) { return has_rule_about(inner, labels); };
  return selects(json_at(part, {"labelSelector"}), labels) ||
         (part.is_structured() && std::ranges::any_of(part, has_it));
}

bool is_own_app_in(const NamespaceListing& listing, const AppSpec& app) {
  return !app.is_canary() && app.name_space == listing.name;
}

// A Service would send real requests to the clients, a budget would take them for healthy replicas, and an
// anti-affinity would keep replacements off their nodes.
Status check_client_labels(const Cluster& cluster, const NamespaceListing& listing) {
  const LabelMap& labels = listing.client_pods->labels;
  std::vector<std::string> counting;
  for (const json& service : listing.objects.services) {
    if (service_selects(service, labels)) counting.push_back("Service " + object_name(service));
  }
  for (const json& budget : listing.objects.budgets) {
    if (selects(json_at(budget, {"spec", "selector"}), labels))
      counting.push_back("PodDisruptionBudget " + object_name(budget));
  }
  for (const PodWorkload& workload : find_workloads(listing.objects)) {
    if (has_rule_about(workload.sample().value("spec", json()), labels))
      counting.push_back("the placement rules of " + workload.name);
  }
  for (const AppSpec& app : cluster.apps) {
    if (is_own_app_in(listing, app) && is_instance_of(app, {}, labels)) counting.push_back("app " + app.name);
  }
  if (counting.empty()) return {};
  return fail(ErrorCode::kInput,
              "cannot run the clients as pods of namespace {}: {} would count them; choose other labels", listing.name,
              join_and(counting));
}

class NamespaceReader {
 public:
  NamespaceReader(Cluster& cluster, const NamespaceListing& listing)
      : cluster_(cluster), listing_(listing), workloads_(find_workloads(listing.objects)) {}

  Status read() {
    for (AppSpec& app : cluster_.apps) {
      if (is_here(app)) ZQ_RETURN_IF_ERROR(find_owner(app));
    }
    if (contains(pod_system(cluster_)->namespaces, listing_.name)) ZQ_RETURN_IF_ERROR(add_apps());
    for (AppSpec& app : cluster_.apps) {
      if (is_here(app)) find_services(app);
    }
    ServiceRequests requests(cluster_, listing_);
    for (ServiceSpec& service : cluster_.services) ZQ_RETURN_IF_ERROR(requests.resolve(service));
    for (AppSpec& app : cluster_.apps) {
      if (!is_here(app)) continue;
      app.no_requests = requests.add_probes(app, pods_of(app));
      find_redundancy(app, requests);
      find_leases(app);
    }
    return {};
  }

 private:
  [[nodiscard]] bool is_here(const AppSpec& app) const { return is_own_app_in(listing_, app); }

  [[nodiscard]] std::vector<const json*> pods_of(const AppSpec& app) const {
    std::vector<const json*> pods;
    for (const PodWorkload& workload : workloads_) {
      if (app.selector.empty() && app.owner != workload.owner) continue;
      for (const json* pod : workload.pods) {
        if (is_instance_of(app, workload.owner, object_labels(*pod))) pods.push_back(pod);
      }
    }
    return pods;
  }

  Status find_owner(AppSpec& app) const {
    const std::string context = fmt::format("{}: cannot observe app '{}'", app.position.to_string(), app.name);
    if (const auto selector = parse_label_selector(app.selector); !selector)
      return fail(ErrorCode::kInput, "{}: {}", context, selector.error().message);
    const std::vector<const json*> pods = pods_of(app);
    if (pods.empty()) {
      return fail(ErrorCode::kInput, "{}: no pod in namespace {} matches '{}'; see `kubectl get pods -n {}`", context,
                  listing_.name, app.selector.empty() ? app.owner.kind + "/" + app.owner.name : app.selector,
                  listing_.name);
    }
    const auto workload = std::ranges::find(workloads_, pods, &PodWorkload::pods);
    if (workload != workloads_.end()) app.owner = workload->owner;
    return {};
  }

  Status add_apps() {
    if (workloads_.empty()) {
      return fail(ErrorCode::kInput,
                  "cannot find workloads in namespace {} of cluster {}: it does not exist, or has no pods that keep "
                  "running; check the name with `kubectl get pods -A`",
                  listing_.name, cluster_.name);
    }
    for (const PodWorkload& workload : workloads_) {
      const auto is_same = [&](const AppSpec& app) { return is_here(app) && app.owner == workload.owner; };
      if (std::ranges::any_of(cluster_.apps, is_same)) continue;
      if (const std::string reason = workload.accepted_risk(); !reason.empty()) {
        cluster_.not_judged[workload.owner.kind + " " + workload.owner.name] = "accepted: " + reason;
        continue;
      }
      AppSpec app;
      app.name = unused_name(workload.name, NameRule::kPlain, names_of(cluster_.apps));
      app.system = pod_system(cluster_)->name;
      app.position = pod_system(cluster_)->position;
      app.name_space = listing_.name;
      app.owner = workload.owner;
      // A run stores the text, and only runs with the same text resume each other.
      add_tables(cluster_, fmt::format("\n[[app]]\nname = {}\nsystem = {}\nnamespace = {}\nowner = {}\n",
                                       toml_string(app.name), toml_string(app.system), toml_string(app.name_space),
                                       toml_string(app.owner.kind + "/" + app.owner.name)));
      cluster_.apps.push_back(std::move(app));
    }
    note_other_work();
    return {};
  }

  void note_other_work() const {
    const char* const why = "it runs to completion";
    // find_leases() takes back those of the apps.
    for (const json& lease : listing_.leases)
      cluster_.not_judged["Lease " + object_name(lease)] = "its holder is no judged pod";
    std::vector<std::string> schedules;
    for (const json& job : listing_.cron_jobs) {
      if (json_bool(job, {"spec", "suspend"}) != true)
        cluster_.not_judged["CronJob " + schedules.emplace_back(object_name(job))] = why;
    }
    for (const json& pod : listing_.objects.pods) {
      const AppOwner owner = owner_of(pod);
      const bool is_scheduled = owner.kind == "Job" && contains(schedules, owner.name.substr(0, owner.name.rfind('-')));
      if (!is_live(pod) || is_scheduled || object_labels(pod).contains(kCanaryLabel) ||
          std::ranges::count(workloads_, owner, &PodWorkload::owner) > 0)
        continue;
      if (owner.kind == "Node") {
        cluster_.not_judged["Pod " + object_name(pod)] = "it is a static pod";
      } else {
        cluster_.not_judged[owner.kind + " " + owner.name] = why;
      }
    }
  }

  void find_redundancy(AppSpec& app, const ServiceRequests& requests) const {
    const auto workload = std::ranges::find(workloads_, app.owner, &PodWorkload::owner);
    if (workload == workloads_.end()) return;
    for (const PodWorkload& other : workloads_) {
      if (!stands_in_for(other, *workload)) continue;
      const auto is_other = [&](const AppSpec& spec) { return is_here(spec) && spec.owner == other.owner; };
      if (const auto found = std::ranges::find_if(cluster_.apps, is_other); found != cluster_.apps.end())
        app.stand_ins.push_back(found->name);
    }
    AppFacts facts;
    read_redundancy(*workload, workloads_, facts);
    app.needs_majority = facts.needs_majority;
    for (const json* service : workload->services) {
      if (ServiceState::parse(*service).is_pinned) continue;  // its ready endpoints show whether it moves
      // With affinity, each of our few clients may stay with a surviving pod.
      if (requests.measures(*service) && text_at(*service, {"spec", "sessionAffinity"}) != "ClientIP") continue;
      if (facts.kept_endpoints.contains(object_name(*service))) app.stale_balancers.push_back(object_name(*service));
    }
  }

  // If several of its pods hold Leases, those may be heartbeats, which no other pod takes over.
  void find_leases(AppSpec& app) const {
    std::set<std::string> holders;
    for (const json& object : listing_.leases) {
      const LeaseState lease = LeaseState::parse(object);
      if (std::ranges::none_of(pods_of(app), [&](const json* pod) { return object_name(*pod) == lease.holder; }))
        continue;
      holders.insert(lease.holder);
      app.leases.push_back(lease.name);
      cluster_.not_judged.erase("Lease " + lease.name);
    }
    if (holders.size() < 2) return;
    app.leases.clear();
    cluster_.not_judged["the Leases of " + app.name] = "several of its pods hold one";
  }

  void find_services(AppSpec& app) const {
    const std::vector<const json*> pods = pods_of(app);
    for (const json& service : listing_.objects.services) {
      if (std::ranges::any_of(pods, [&](const json* pod) { return leads_to_pod(listing_, service, *pod); }))
        app.services.push_back(object_name(service));
    }
  }

  Cluster& cluster_;
  const NamespaceListing& listing_;
  const std::vector<PodWorkload> workloads_;
};

}  // namespace

Status add_namespace(Cluster& cluster, const NamespaceListing& listing) {
  add_cluster_ips(listing.objects.services, listing.slices, cluster);
  if (listing.client_pods) ZQ_RETURN_IF_ERROR(check_client_labels(cluster, listing));
  return NamespaceReader(cluster, listing).read();
}

void add_cluster_ips(const json& services, const json& slices, Cluster& cluster) {
  std::map<std::string, bool> has_only_pods{{"default/kubernetes", true}};  // the API is declared with the nodes
  for (const json& slice : slices) {
    const std::string name = object_namespace(slice) + "/" + EndpointSliceState::parse(slice).service;
    for (const json& endpoint : name == "default/kubernetes" ? json() : json_list(slice, {"endpoints"}))
      has_only_pods.try_emplace(name, true).first->second &= text_at(endpoint, {"targetRef", "kind"}) == "Pod";
  }
  for (const json& service : services) {
    const auto address = IpAddress::parse(text_at(service, {"spec", "clusterIP"}));
    const bool has_selector = !json_texts(service, {"spec", "selector"}).empty();
    if (address && (has_selector || has_only_pods[object_namespace(service) + "/" + object_name(service)]))
      cluster.cluster_ips.insert(*address);
  }
}

}  // namespace zq::kubernetes
