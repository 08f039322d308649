#include "controller/platforms/kubernetes/namespace_apps.h"

#include <algorithm>
#include <set>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"
#include "controller/kubernetes/client.h"
#include "controller/plan/apps.h"
#include "controller/run/services/service_clients.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"
#include "controller/systems/kubernetes/redundancy.h"
#include "experiments/format/cluster/service_parse.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

HostPort server_of_request(const std::string& http, const std::string& tcp) {
  const Url url = parse_http_url(http);
  return split_host_port(tcp).value_or(HostPort{url.host, url.port});
}

// A promotion may empty such a Service, and its endpoints then show whether that was the cause.
bool is_for_replicas(const json& service, const std::vector<const json*>& pods) {
  constexpr std::array kRoles{"replica", "secondary", "slave", "standby"};
  const auto names_role = [&](const auto& label) { return contains(kRoles, label.second); };
  const auto is_behind = [&](const json* pod) { return service_selects(service, object_labels(*pod)); };
  return std::ranges::any_of(json_texts(service, {"spec", "selector"}), names_role) &&
         !std::ranges::all_of(pods, is_behind);
}

// Affinities and spread constraints all have a labelSelector.
bool has_rule_about(const json& part, const LabelMap& labels) {
  const auto has_it = [&](const json& inner) { return has_rule_about(inner, labels); };
  return selects(json_at(part, {"labelSelector"}), labels) ||
         (part.is_structured() && std::ranges::any_of(part, has_it));
}

const char* describe_obstacle(NoRequests obstacle) {
  if (obstacle == NoRequests::kHeadless) return "is headless; use a Service with a cluster IP";
  if (obstacle == NoRequests::kNotReady) return "has no ready pod; see `kubectl get pods`";
  if (obstacle == NoRequests::kNodeLocal) return "serves only the nodes that have one of its pods; use another Service";
  if (obstacle == NoRequests::kNeedsClientPods)
    return "is behind a NetworkPolicy or a mesh; pass --client-labels or --client-account that it admits";
  return "is closed to the clients by a NetworkPolicy; let it admit pods with a label, and pass that to "
         "--client-labels";
}

class NamespaceReader {
 public:
  NamespaceReader(Cluster& cluster, const NamespaceListing& listing)
      : cluster_(cluster), listing_(listing), workloads_(find_workloads(listing.objects)) {}

  Status read() {
    if (listing_.client_pods) ZQ_RETURN_IF_ERROR(check_client_labels(listing_.client_pods->labels));
    for (AppSpec& app : cluster_.apps) {
      if (is_here(app)) ZQ_RETURN_IF_ERROR(find_owner(app));
    }
    if (contains(pod_system(cluster_)->namespaces, listing_.name)) ZQ_RETURN_IF_ERROR(add_apps());
    for (AppSpec& app : cluster_.apps) {
      if (is_here(app)) find_services(app);
    }
    for (ServiceSpec& service : cluster_.services) ZQ_RETURN_IF_ERROR(resolve(service));
    for (AppSpec& app : cluster_.apps) {
      if (!is_here(app)) continue;
      app.no_requests = add_probes(app);
      find_redundancy(app);
      find_leases(app);
    }
    return {};
  }

 private:
  [[nodiscard]] bool is_here(const AppSpec& app) const { return !app.is_canary() && app.name_space == listing_.name; }

  [[nodiscard]] std::vector<const json*> pods_of(const AppSpec& app) const {
    std::vector<const json*> pods;
    for (const PodWorkload& workload : workloads_) {
      for (const json* pod : workload.pods) {
        if (is_instance_of(app, workload.owner, object_labels(*pod))) pods.push_back(pod);
      }
    }
    return pods;
  }

  // A Service would send real requests to the clients, a budget would take them for healthy replicas, and an
  // anti-affinity would keep replacements off their nodes.
  Status check_client_labels(const LabelMap& labels) const {
    std::vector<std::string> counting;
    for (const json& service : listing_.objects.services) {
      if (service_selects(service, labels)) counting.push_back("Service " + object_name(service));
    }
    for (const json& budget : listing_.objects.budgets) {
      if (selects(json_at(budget, {"spec", "selector"}), labels))
        counting.push_back("PodDisruptionBudget " + object_name(budget));
    }
    for (const PodWorkload& workload : workloads_) {
      if (has_rule_about(workload.sample().value("spec", json()), labels))
        counting.push_back("the placement rules of " + workload.name);
    }
    for (const AppSpec& app : cluster_.apps) {
      if (is_here(app) && is_instance_of(app, {}, labels)) counting.push_back("app " + app.name);
    }
    if (counting.empty()) return {};
    return fail(ErrorCode::kInput,
                "cannot run the clients as pods of namespace {}: {} would count them; choose other labels",
                listing_.name, join_and(counting));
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

  void find_redundancy(AppSpec& app) const {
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
      if (measured_.contains(service) && text_at(*service, {"spec", "sessionAffinity"}) != "ClientIP") continue;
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

  [[nodiscard]] std::vector<std::string> apps_behind(const json& service) const {
    std::vector<std::string> names;
    for (const AppSpec& app : cluster_.apps) {
      if (is_here(app) && contains(app.services, object_name(service))) names.push_back(app.name);
    }
    return names;
  }

  Status resolve(ServiceSpec& spec) {
    for (StepSpec* const step : spec.all_steps()) ZQ_RETURN_IF_ERROR(resolve(spec, step->http, "", step->cluster_ip));
    return resolve(spec, spec.http, spec.tcp, spec.cluster_ip);
  }

  // Takes the URL or the address of one of the service's requests.
  Status resolve(ServiceSpec& spec, const std::string& http, const std::string& tcp,
                 std::optional<IpAddress>& cluster_ip) {
    const HostPort target = server_of_request(http, tcp);
    for (const json& service : listing_.objects.services) {
      const bool is_meant =
          is_host_of(service, target.host) || (!listing_.is_foreign && target.host == object_name(service));
      if (!is_meant) continue;
      const ServiceRoute route(cluster_, listing_, service);
      if (route.pods().empty() && json_texts(service, {"spec", "selector"}).empty()) continue;  // it leads outside
      const auto refuse = [&](const std::string& why) {
        return fail(ErrorCode::kInput, "cannot send requests to {}{}: Service {}/{} {}", http, tcp, listing_.name,
                    object_name(service), why);
      };
      if (cluster_ip) return refuse("is not the only one of that name; write NAME.NAMESPACE");
      const json& ports = json_list(service, {"spec", "ports"});
      const auto port =
          std::ranges::find_if(ports, [&](const json& entry) { return json_number(entry, {"port"}) == target.port; });
      if (port == ports.end()) return refuse(fmt::format("has no port {}; see `kubectl get services`", target.port));
      // With `from`, the user has chosen nodes that can use it.
      if (const auto obstacle = route.obstacle(*port); obstacle && (spec.from.empty() || !route.cluster_ip()))
        return refuse(describe_obstacle(*obstacle));
      if (!tcp.empty() && spec.store.empty() && route.is_meshed())
        return refuse("is in a mesh, whose proxy accepts every connection; use a URL that sends a request");
      cluster_ip = route.cluster_ip();
      if (listing_.client_pods) spec.client_pods = listing_.client_pods;
      measured_.insert(&service);
      if (spec.apps.empty()) spec.apps = apps_behind(service);
    }
    return {};
  }

  // Returns why the app gets no requests, if it gets none.
  std::optional<NoRequests> add_probes(const AppSpec& app) {
    const std::vector<const json*> pods = pods_of(app);
    if (std::ranges::none_of(pods, is_pod_ready)) return NoRequests::kNotReady;
    const bool has_port = std::ranges::any_of(lasting_containers(*pods.front()),
                                              [](const json& container) { return container.contains("ports"); });
    NoRequests why = has_port ? NoRequests::kNoService : NoRequests::kNoPort;
    bool is_measured = false;
    for (const json& service : listing_.objects.services) {
      if (!contains(app.services, object_name(service))) continue;
      is_measured |= measured_.contains(&service);
      // The Service of one member is lost with that member's zone by design.
      if (measured_.contains(&service) || (ServiceState::parse(service).is_member_address && pods.size() > 1)) continue;
      auto found = ServiceRoute(cluster_, listing_, service).probe_service();
      if (ServiceSpec* const spec = std::get_if<ServiceSpec>(&found)) {
        if (is_for_replicas(service, pods)) continue;
        add_probe(std::move(*spec), service);
        is_measured = true;
      } else if (std::get<NoRequests>(found) != NoRequests::kNotReady) {  // the app has ready pods elsewhere
        why = std::max(why, std::get<NoRequests>(found));
      }
    }
    // An open Service must not hide that another was not measured.
    if (is_measured && !closes_service(why)) return std::nullopt;
    return why;
  }

  void add_probe(ServiceSpec spec, const json& service) {
    measured_.insert(&service);
    std::vector<std::string> taken = names_of(cluster_.services);
    for (const SignalSpec& signal : cluster_.signals) taken.push_back(signal.name);
    spec.name = service_name_for(object_name(service), taken);
    spec.position = pod_system(cluster_)->position;
    spec.apps = apps_behind(service);
    cluster_.services.push_back(std::move(spec));
  }

  Cluster& cluster_;
  const NamespaceListing& listing_;
  const std::vector<PodWorkload> workloads_;
  std::set<const json*> measured_;  // the Services that get requests
};

}  // namespace

Status add_namespace(Cluster& cluster, const NamespaceListing& listing) {
  add_cluster_ips(listing.objects.services, listing.slices, cluster);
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

std::vector<HostPort> servers_of(const ServiceSpec& service) {
  std::vector<HostPort> servers{server_of_request(service.http, service.tcp)};
  for (const StepSpec* const step : service.all_steps()) add_once(servers, server_of_request(step->http, ""));
  std::erase(servers, HostPort());
  return servers;
}

bool is_host_of(const json& service, const std::string& host) {
  const std::string qualified = object_name(service) + "." + object_namespace(service);
  return host == qualified || host == qualified + ".svc" || host.starts_with(qualified + ".svc.") ||
         host == json_string(service, {"spec", "clusterIP"});
}

std::vector<NodeQuery> trial_queries(const Cluster& cluster, ServiceSpec service) {
  if (service.protocol == ServiceSpec::Protocol::kGrpcHealth) {  // only a run's clients speak it
    const Url url = parse_http_url(std::exchange(service.http, ""));
    service.tcp = join_host_port(url.host, url.port);
  }
  std::vector<NodeQuery> trials = ServiceClients(cluster, service, nullptr).queries();
  for (NodeQuery& trial : trials) {
    trial.query.set_id(service.name);
    if (!service.access.tls_verify) trial.query.mutable_http()->set_insecure(true);
  }
  return trials;
}

void remove_unanswered(Cluster& cluster, const std::string& service) {
  const auto found = std::ranges::find(cluster.services, service, &ServiceSpec::name);
  for (AppSpec& app : cluster.apps) {
    if (contains(found->apps, app.name)) app.no_requests = NoRequests::kUnanswered;
  }
  cluster.services.erase(found);
}

}  // namespace zq::kubernetes
