#include "controller/platforms/kubernetes/current_workloads.h"

#include <absl/time/clock.h>

#include <random>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/inspect/query_once.h"
#include "controller/platforms/kubernetes/customer_path.h"
#include "controller/platforms/kubernetes/namespace_apps.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/platforms/kubernetes/service_requests.h"
#include "controller/platforms/registry.h"
#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/options.h"
#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"

namespace zq {
namespace {

constexpr int kTrialRequests = 3;  // the kubelet's default failureThreshold
constexpr int kFirstFailedStatus = 400;

// A program that has stopped using a Lease leaves it behind.
bool is_being_renewed(const nlohmann::json& lease) {
  absl::Time renewed = absl::InfinitePast();
  absl::ParseTime(absl::RFC3339_full, text_at(lease, {"spec", "renewTime"}), &renewed, nullptr);
  return absl::Now() - renewed < absl::Seconds(kubernetes::LeaseState::parse(lease).lasts_s());
}

Result<std::optional<ClientPods>> client_pods_in(const Cluster& cluster, const std::string& name_space) {
  const auto option = [&](const std::string& given, const char* key) {
    return given.empty() ? option_text(*kubernetes::pod_system(cluster), key) : given;
  };
  const std::string labels = option(cluster.service_options.client_labels, "client_labels");
  ClientPods pods{.name_space = name_space,
                  .secret_name = fmt::format("zonequake-{:08x}{:08x}", std::random_device()(), std::random_device()()),
                  .account = option(cluster.service_options.client_account, "client_account")};
  if (labels.empty() && pods.account.empty()) return std::nullopt;
  for (const std::string_view label : labels.empty() ? std::vector<std::string_view>() : split(labels, ',')) {
    const std::vector<std::string_view> parts = split(label, '=');
    if (parts.size() != 2)
      return fail(ErrorCode::kInput, "cannot read the clients' label '{}'; write it like role=client", label);
    pods.labels[std::string(trim(parts[0]))] = trim(parts[1]);
  }
  pods.labels[kCanaryLabel] = kubernetes::kClientLabelValue;
  return pods;
}

Result<kubernetes::NamespaceListing> list_namespace(const kubernetes::Client& client, const std::string& name) {
  const auto list = [&](const std::string& path) -> Result<nlohmann::json> {
    Result<nlohmann::json> items = client.list(path);
    if (items || items.error().code != ErrorCode::kRefused) return items;
    return fail(ErrorCode::kRefused,
                "{}; add your user to the Helm chart's value 'operators', and {} to 'appNamespaces'",
                items.error().message, name);
  };
  kubernetes::NamespaceListing listing{.name = name};
  ZQ_TRY(listing.objects, kubernetes::list_workload_objects(list, name));
  ZQ_TRY(listing.policies, list("/apis/networking.k8s.io/v1/namespaces/" + name + "/networkpolicies"));
  ZQ_TRY(const nlohmann::json leases, list("/apis/coordination.k8s.io/v1/namespaces/" + name + "/leases"));
  std::ranges::copy_if(leases, std::back_inserter(listing.leases), is_being_renewed);
  ZQ_TRY(listing.cron_jobs, list("/apis/batch/v1/namespaces/" + name + "/cronjobs"));
  ZQ_TRY(listing.slices, list("/apis/discovery.k8s.io/v1/namespaces/" + name + "/endpointslices"));
  listing.labels =
      json_texts(client.get("/api/v1/namespaces/" + name).value_or(nlohmann::json()), {"metadata", "labels"});
  listing.labels["kubernetes.io/metadata.name"] = name;
  return listing;
}

std::vector<NodeQuery> trial_requests(const Cluster& cluster) {
  std::vector<NodeQuery> all;
  for (const ServiceSpec& service : cluster.services) {
    if (!service.is_probe || service.client_pods) continue;  // those exist only during a run
    std::ranges::move(kubernetes::trial_queries(cluster, service), std::back_inserter(all));
  }
  std::erase_if(all, [](const NodeQuery& trial) { return trial.node == kController; });
  return all;
}

// Returns the namespaces of the Services that the user's requests name.
std::set<std::string> namespaces_of_requests(const Cluster& cluster, const Result<nlohmann::json>& services) {
  std::set<std::string> names;
  for (const ServiceSpec& spec : cluster.services) {
    for (const HostPort& server : kubernetes::servers_of(spec)) {
      const std::vector<std::string_view> labels = split(server.host, '.');
      if (labels.size() > 2 && labels[2] == "svc") names.emplace(labels[1]);
      if (!services) continue;
      for (const nlohmann::json& service : *services) {
        if (kubernetes::is_host_of(service, server.host)) names.insert(kubernetes::fields::object_namespace(service));
      }
    }
  }
  return names;
}

std::vector<std::string> workload_namespaces(const Cluster& cluster) {
  const SystemSpec* const system = kubernetes::pod_system(cluster);
  std::vector<std::string> names = system->namespaces;
  for (const AppSpec& app : cluster.apps) {
    if (!app.is_canary() && app.system == system->name) add_once(names, app.name_space);
  }
  return names;
}

}  // namespace

Status add_current_workloads(Cluster& cluster, const Site* testbed) {
  const std::vector<std::string> own = workload_namespaces(cluster);
  if (own.empty()) return {};
  ZQ_TRY(const auto client, kubernetes::Client::connect(cluster, testbed));
  const Result<nlohmann::json> services = client.list("/api/v1/services");
  if (services) kubernetes::add_cluster_ips(*services, {}, cluster);
  for (const std::string& name : namespaces_of_requests(cluster, services)) {
    if (contains(own, name)) continue;
    ZQ_TRY(auto listing, list_namespace(client, name));
    listing.is_foreign = true;
    ZQ_RETURN_IF_ERROR(kubernetes::add_namespace(cluster, listing));
  }
  std::vector<kubernetes::NamespaceListing> tested;
  for (const std::string& name : own) {
    ZQ_TRY(auto listing, list_namespace(client, name));
    ZQ_TRY(listing.client_pods, client_pods_in(cluster, name));
    if (listing.client_pods && !client.may("create", "batch", "jobs", name).value_or(true)) {
      return fail(ErrorCode::kRefused,
                  "cannot run the clients as pods: you may not create Jobs in namespace {}; set the Helm chart's value "
                  "clientPods",
                  name);
    }
    ZQ_RETURN_IF_ERROR(kubernetes::add_namespace(cluster, listing));
    if (contains(kubernetes::pod_system(cluster)->namespaces, name)) tested.push_back(std::move(listing));
  }
  if (!cluster.service_options.follows_customers) return {};
  for (const auto& listing : tested)
    ZQ_RETURN_IF_ERROR(kubernetes::add_customer_path(client, listing, services, cluster));
  return {};
}

Status require_chart(const Cluster& cluster) {
  ZQ_TRY(const auto client, kubernetes::Client::connect(cluster, nullptr));
  const std::string own = option_text(*kubernetes::pod_system(cluster), "namespace");
  const auto agents = kubernetes::list_agents(client, own);
  if (agents && !agents->empty()) return {};
  ZQ_TRY(const kubernetes::Listing listing, kubernetes::list_nodes(client, own));
  return fail(ErrorCode::kInput, "{}", kubernetes::describe_missing_agents(listing));
}

std::vector<std::string> remove_unanswered_probes(Cluster& cluster, const Site* testbed) {
  std::vector<NodeQuery> open = trial_requests(cluster);
  if (open.empty()) return {};
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "discover-" + cluster.name);
  std::map<std::string, std::string> failures;  // of the last attempt, by service
  for (int attempt = 0; attempt < kTrialRequests && !open.empty(); ++attempt) {
    const std::vector<NodeQuery> sent = std::exchange(open, {});
    const auto answers = query_once(fleet, cluster, sent, {});
    failures.clear();
    for (std::size_t i = 0; i < sent.size(); ++i) {
      if (!answers[i]) continue;
      const bool is_answer = answers[i]->outcome() == zonequake::Observation::ANSWER;
      if (is_answer && answers[i]->status() < kFirstFailedStatus) continue;
      open.push_back(sent[i]);
      failures[sent[i].query.id()] =
          fmt::format("{}: {}", cluster.nodes[sent[i].node].name,
                      is_answer ? fmt::format("status {}", answers[i]->status()) : to_plain_text(answers[i]->error()));
    }
  }
  std::vector<std::string> warnings;
  for (const auto& [service, why] : failures) {
    warnings.push_back(
        fmt::format("cannot measure service '{}': without any fault, its readiness probe fails from {}", service, why));
    kubernetes::remove_unanswered(cluster, service);
  }
  return warnings;
}

}  // namespace zq
