#include "controller/platforms/testbed/arrangement.h"

#include <algorithm>
#include <set>
#include <thread>

namespace zq::testbed {
namespace {

// Of an agent, so that two instances fit beside its small ones, but not three.
constexpr unsigned kCrowdedPercent = 40;

// With one free place, every agent has an instance, and every loss leaves one waiting.
void crowd_agents(const Cluster& cluster, bool is_in_pods, AppSpec& app) {
  const auto agents = std::ranges::count_if(cluster.nodes, [](const Node& node) { return node.has_role("agent"); });
  app.replicas = 2 * static_cast<unsigned>(std::max<std::ptrdiff_t>(agents, 1)) - 1;
  if (!is_in_pods) {
    app.labels["share"] = std::to_string(kCrowdedPercent);
    return;
  }
  // Each kubelet offers all cores of this machine.
  constexpr unsigned kMillicoresPerPercent = 10;
  app.options["cpu"] =
      fmt::format("{}m", kCrowdedPercent * kMillicoresPerPercent * std::thread::hardware_concurrency());
  app.options["spread"] = "none";
}

void tie_to_zone(const Cluster& cluster, bool is_in_pods, AppSpec& app) {
  std::set<std::string> with_masters;
  for (const Node& node : cluster.nodes) {
    if (node.has_role("master")) with_masters.insert(node.zone);
  }
  const auto first = std::ranges::find_if(
      cluster.nodes, [&](const Node& node) { return node.has_role("agent") && !with_masters.contains(node.zone); });
  if (first != cluster.nodes.end()) (is_in_pods ? app.options["zone"] : app.labels["tied_to"]) = first->zone;
}

}  // namespace

std::vector<AppSpec> arrange_apps(const Cluster& cluster, const Recipe& recipe, Arrangement arrangement) {
  const bool deploys_anew = std::ranges::any_of(recipe.before_run, &StepRecipe::per_app);
  std::vector<AppSpec> apps = cluster.apps;
  for (AppSpec& app : apps) {
    const bool is_in_pods = cluster.find_system(app.system)->traits.pods;
    if (!app.is_canary() || !(is_in_pods || deploys_anew)) continue;
    if (arrangement == Arrangement::kTied) tie_to_zone(cluster, is_in_pods, app);
    if (arrangement != Arrangement::kCrowded) continue;
    crowd_agents(cluster, is_in_pods, app);
    break;  // one app takes all the room
  }
  return apps;
}

}  // namespace zq::testbed
