#include "controller/platforms/kubernetes/platform.h"

#include <algorithm>
#include <functional>

#include "controller/platforms/kubernetes/api/fault_targets.h"
#include "controller/platforms/kubernetes/api/member_pods.h"
#include "controller/platforms/kubernetes/current_nodes.h"
#include "controller/platforms/kubernetes/current_workloads.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/platforms/kubernetes/pod_api.h"
#include "controller/platforms/kubernetes/pod_canaries.h"
#include "controller/platforms/kubernetes/pod_evidence.h"
#include "controller/platforms/kubernetes/prerequisites.h"
#include "controller/platforms/kubernetes/release_agents.h"
#include "controller/run/live_reading.h"
#include "controller/systems/kubernetes/cluster_facts.h"

namespace zq::kubernetes {
namespace {

SystemSpec* find_pod_system(Cluster& cluster) {
  const auto found = std::ranges::find_if(cluster.systems, [](const SystemSpec& system) { return system.traits.pods; });
  return found == cluster.systems.end() ? nullptr : &*found;
}

class KubernetesPlatform final : public Platform {
 public:
  Result<std::optional<Cluster>> read(const ClusterChoice& choice, const std::string& text) const override {
    const std::string& name = choice.cluster;
    if (name.starts_with(kContextPrefix))
      return cluster_of_context(name.substr(kContextPrefix.size()), choice.is_urgent);
    if (!has_nodes_from(text)) return std::nullopt;
    return choice.is_urgent ? with_last_nodes(text, name) : with_current_nodes(text, name);
  }

  Status choose(const ClusterChoice& choice, Cluster& cluster) const override {
    SystemSpec* const system = find_pod_system(cluster);
    if (system == nullptr) {
      if (choice.name_space.empty()) return {};
      return fail(ErrorCode::kInput,
                  "cannot use --namespace: {} has no [[system]] that runs pods; choose the cluster with --context",
                  cluster.path);
    }
    if (!choice.name_space.empty()) system->namespaces = {choice.name_space};
    return system->namespaces.empty() ? Status() : require_zones(cluster);
  }

  [[nodiscard]] bool has(const Cluster& cluster) const override { return pod_system(cluster) != nullptr; }

  Status choose_like(const RunRecord& original, Cluster& cluster) const override {
    const std::vector<std::string> namespaces = option_values(original.setup, kNamespaceOption);
    if (!namespaces.empty()) find_pod_system(cluster)->namespaces = namespaces;
    return {};
  }

  Status add_workloads(Cluster& cluster, const Site* testbed, AgentUse agents) const override {
    ZQ_RETURN_IF_ERROR(add_current_workloads(cluster, testbed));
    for (const AppSpec& app : cluster.apps) {
      if (app.no_requests != NoRequests::kNeedsClientPods) continue;
      cluster.warnings.push_back(
          fmt::format("cannot send requests to {}: a NetworkPolicy or a mesh admits only certain pods; pass their "
                      "--client-labels or --client-account to `zonequake survive`",
                      app.name));
    }
    if (agents == AgentUse::kNone) return {};
    if (cluster.path.starts_with(kContextPrefix)) ZQ_RETURN_IF_ERROR(require_chart(cluster));
    for (std::string& warning : remove_unanswered_probes(cluster, testbed))
      cluster.warnings.push_back(std::move(warning));
    return {};
  }

  Status update_nodes(Cluster& cluster) const override {
    ZQ_TRY(cluster, refresh_nodes(cluster));
    return {};
  }

  Status add_members(Cluster& cluster, const Site* site, const std::stop_token& stop) const override {
    ZQ_TRY(cluster, with_member_pods(cluster, site, stop));
    return {};
  }

  [[nodiscard]] std::unique_ptr<ManagedAgents> find_agents(const Cluster& cluster,
                                                           const std::vector<std::string>& addresses,
                                                           const ApiUse& api) const override {
    return find_release_agents(cluster, addresses, api);
  }

  [[nodiscard]] std::unique_ptr<ClusterApi> open_api(const Cluster& cluster, const Site* site) const override {
    return open_pod_api(cluster, site);
  }

  Status add_facts(const Cluster& cluster, const Site* site, const std::stop_token& stop, Facts& facts) const override {
    ZQ_TRY(const auto client, Client::connect(cluster, site));
    Status usable;  // after one timeout, the other requests need not wait for theirs
    const auto list = [&](const std::string& path) -> Result<nlohmann::json> {
      if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
      ZQ_RETURN_IF_ERROR(usable);
      auto items = client.list(path);
      if (!items && items.error().code == ErrorCode::kUnavailable) usable = std::unexpected(items.error());
      return items;
    };
    add_cluster_facts(cluster, *pod_system(cluster), list, facts);
    return {};
  }

  [[nodiscard]] std::vector<std::string> diagnose(const Cluster& cluster, const Site* testbed) const override {
    return find_missing_prerequisites(cluster, testbed);
  }

  Result<std::unique_ptr<Deployment>> deploy(const Cluster& cluster, const Site* testbed, RunListener& listener,
                                             const std::stop_token& stop) const override {
    return deploy_pod_canaries(cluster, testbed, listener, stop);
  }

  Status read_placement(const RunContext& run, LiveReading& reading) const override {
    ZQ_TRY(const auto client, Client::connect(run.cluster, &run.site));
    ZQ_TRY(PodPlacement placement, read_pod_placement(run.cluster, std::bind_front(&Client::for_each, &client)));
    placement.detection_is_assumed =
        !assumptions_by_variable(reading.settings)[pod_system(run.cluster)->name + ".unreachable_min"].empty();
    reading.pods.placement = std::move(placement);
    return {};
  }

  Result<std::unique_ptr<PlatformWatch>> watch(const RunContext& run) const override { return watch_pods(run); }
};

}  // namespace

const Platform& platform() {
  static const KubernetesPlatform instance;
  return instance;
}

}  // namespace zq::kubernetes
