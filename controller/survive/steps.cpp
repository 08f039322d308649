#include "controller/survive/steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/plan/services.h"
#include "controller/systems/files.h"
#include "experiments/format/expression/signal_names.h"
#include "results/verdict/services/objective.h"

namespace zq {
namespace {

// Over the requests that an objective needs, because a recovery and the end of a stage take some.
constexpr double kSpareRequests = 1.5;
// All clients count after the heal. At the default rate, they send 600 requests in this time.
constexpr Nanos kTimeToMeasureHeal = std::chrono::seconds(20);
// The least that a fault goes on after the time to recover, if evictions leave no more.
constexpr Nanos kLeastTimeToMeasure = std::chrono::seconds(15);

constexpr const char* kSurviveFile = R"toml(# Written by `zonequake survive`. The services' objectives decide.
title = "The {event} of {level} {place}"
{replacements}
[limits]
quorum_loss = true  # if the cluster's limits allow it

[verify]
service_paths = true
{steady}
[[phase]]
name  = "baseline"
lasts = "5s"

[[phase]]
name  = "fault"
{length}
[[phase.fault]]
{fault}

[[phase]]
name  = "recovery"
lasts = "recover_max + {after:.0f}s"
{until})toml";

const std::string& place_of_node(const Node& node, const SurviveSpec& spec) {
  return spec.regions ? node.region : node.zone;
}

// Returns whether the answer rests on a scheduler, because that routes the requests or reports on the workloads.
bool needs_scheduler(const Cluster& cluster) {
  return cluster.workload_traits().routes_requests || (cluster.workload_system() != nullptr && cluster.has_own_apps());
}

// Returns the roles of the nodes that the scheduler needs.
std::vector<std::string> control_roles(const WorkloadTraits& traits) {
  std::vector<std::string> roles(traits.voting_roles.begin(), traits.voting_roles.end());
  if (traits.standby_role != nullptr) roles.emplace_back(traits.standby_role);
  return roles;
}

Result<std::vector<std::string>> places_to_lose(const Cluster& cluster, const SurviveSpec& spec) {
  std::vector<std::string> zones, all, chosen;
  for (const Node& node : cluster.nodes) {
    if (node.has_role("agent") || !needs_scheduler(cluster)) add_once(all, place_of_node(node, spec));
    if (node.zone == kNeverLostZone) continue;
    add_once(zones, node.zone);
    if (spec.zones.empty() || contains(spec.zones, node.zone)) add_once(chosen, place_of_node(node, spec));
  }
  for (const std::string& zone : spec.zones) {
    if (contains(zones, zone)) continue;
    return fail(ErrorCode::kInput, "cannot lose zone '{}': cluster '{}' has no node there{}", zone, cluster.name,
                nearest_hint(zone, zones, "it has"));
  }
  if (all.size() > 1) return chosen;
  return fail(ErrorCode::kInput, "cannot lose a {0}: cluster '{1}' has only one{2}; add nodes in another {0}{3}",
              spec.level(), cluster.name, needs_scheduler(cluster) ? " with usable workers" : "",
              cluster.has_file ? " to the cluster file" : "");
}

// Returns the roles that the control plane cannot do without in the place. An isolated quorum would mark all other
// zones unreachable, and no scheduler would remove the lost endpoints or report on the workloads.
std::vector<std::string> roles_to_spare(const Cluster& cluster, const SurviveSpec& spec, const std::string& place,
                                        const ControlPath& control) {
  if (spec.fault == SurviveSpec::kSlow) return {};
  if (control.through_api) return {"master"};
  if (cluster.limits.quorum_loss.value_or(false)) return {};
  const WorkloadTraits traits = cluster.workload_traits();
  std::vector<std::string> roles = control_roles(traits);
  std::erase_if(roles, [&](const std::string& role) {
    std::size_t there = 0, elsewhere = 0;
    for (const Node& node : cluster.nodes) {
      if (node.has_role(role)) ++(place_of_node(node, spec) == place ? there : elsewhere);
    }
    return elsewhere > (contains(traits.voting_roles, role) ? there : 0);
  });
  return roles;
}

// Returns the selector of what a step takes away, or nothing for a place that has only nodes of a control plane to
// spare.
Result<std::string> nodes_to_lose(const Cluster& cluster, const SurviveSpec& spec, const std::string& place,
                                  const ControlPath& control) {
  std::string whole = spec.level() + ":" + place;
  if (!needs_scheduler(cluster)) return whole;
  const std::vector<std::string> roles = roles_to_spare(cluster, spec, place, control);
  std::string spared;
  bool loses_any = false, has_workers = false;
  for (const Node& node : cluster.nodes) {
    if (place_of_node(node, spec) != place) continue;
    has_workers |= node.has_role("agent");
    if (!node.has_agent() || std::ranges::find_first_of(node.roles, roles) != node.roles.end()) {
      spared += " & !node:" + node.name;
    } else {
      loses_any = true;
    }
  }
  if (loses_any) return spared.empty() ? whole : "(" + whole + spared + ")";
  if (!has_workers && spec.zones.empty()) return std::string();
  return fail(ErrorCode::kInput,
              "cannot lose {} {}: its nodes have no agents, or run a control plane that must stay; {}", spec.level(),
              place,
              control.through_api ? "run zonequake on a machine that reaches the nodes' addresses"
                                  : "choose other zones with --zone, or see `zonequake help survive`");
}

// Returns the time by which the instances on the lost nodes have replacements, whichever of the nodes lead.
const char* time_to_replace(const Cluster& cluster, const std::string& lost) {
  const Result<NodeSet> nodes = Selector::parse(lost, {}).and_then(
      [&](const Selector& selector) { return selector.resolve(cluster, {}, nullptr); });
  const WorkloadTraits traits = cluster.workload_traits();
  const auto may_lead = [&, roles = control_roles(traits)](NodeId id) {
    return std::ranges::any_of(roles, [&](const std::string& role) { return cluster.nodes[id].has_role(role); });
  };
  if (traits.replaced_after_election != nullptr && nodes && std::ranges::any_of(*nodes, may_lead))
    return traits.replaced_after_election;
  return "unreachable_max + reschedule_max";
}

// Returns the keys for the length of the fault. `seconds` is the time that the clients need.
std::string survive_length(const Cluster& cluster, const SurviveSpec& spec, const std::string& lost, double seconds) {
  const double during = std::max(seconds, to_seconds(spec.measure));
  const double least = std::max(seconds, to_seconds(kLeastTimeToMeasure));
  if (spec.replacements) {
    // A replacement is ready only after its first health check.
    const Nanos checked = std::ranges::max_element(cluster.apps, {}, &AppSpec::health_delay)->health_delay;
    return fmt::format("lasts = \"max(recover_max, {}) + {:.0f}s\"", time_to_replace(cluster, lost),
                       to_seconds(checked) + std::max(during, least));
  }
  std::string keys = fmt::format("lasts = \"recover_max + {:.0f}s\"", during);
  if (cluster.workload_system() != nullptr && (cluster.is_real() || !cluster.workload_traits().replaces_at_once))
    keys +=
        fmt::format("\nshorten_to = \"recover_max + {:.0f}s\"  # if pods would be evicted", std::min(during, least));
  return keys;
}

std::string survive_fault(const SurviveSpec& spec, const std::string& lost) {
  if (spec.fault == SurviveSpec::kDown) return fmt::format("kind  = \"zone-down\"\nnodes = \"{}\"", lost);
  // `outside` takes the zone from load balancers and from the controller's client too.
  if (spec.fault == SurviveSpec::kIsolate)
    return fmt::format("kind    = \"partition\"\nbetween = [\"{0}\", \"!{0} | outside\"]", lost);
  // The figures are those of the DC/OS guide.
  return fmt::format(R"(kind          = "impair"
between       = ["{0}", "!{0}"]
externals     = "!{0}"
rtt           = "{1}"
cross_section = "{2}")",
                     lost, spec.regions ? "100ms" : "10ms", spec.regions ? "10mbit" : "1gbit");
}

// A service may be well while the previous zone has not rejoined its systems. Every run waits for the services anyway.
std::string survive_steady_table(const Cluster& cluster) {
  std::string holds;
  for (const SystemSpec& system : cluster.systems) {
    const auto require = [&](const char* function, const char* signal) {
      holds += fmt::format("  '{}(known {}{{system=\"{}\"}}) == 1',\n", function, signal, system.name);
    };
    if (system.traits.coordinator) {
      require("min", signals::kCoordinatorServes);
      require("sum", signals::kCoordinatorLeads);
    } else if (system.traits.masters) {
      require("min", signals::kMemberState);
    } else if (system.traits.workloads != nullptr) {
      require("sum", signals::kSchedulerLeads);
    }
  }
  // After a long partition, TCP may wait for two minutes before it retransmits.
  return holds.empty() ? "" : fmt::format("\n[steady]\nholds = [\n{}]\ntimeout = \"3m\"\n", holds);
}

// Returns the seconds in which the clients that count during the fault send enough requests to each service.
Result<double> seconds_for_requests(const Cluster& cluster, const SurviveSpec& spec, const std::string& place) {
  double seconds = 0;
  for (const PlannedService& service : plan_services(cluster, {})) {
    const auto is_there = [&](const PlannedClient& client) {
      const Node* const node = cluster.find_node(client.node);
      return node != nullptr && place_of_node(*node, spec) == place;
    };
    if (std::ranges::all_of(service.clients, is_there)) {
      return fail(ErrorCode::kInput,
                  "cannot judge service '{}' without {} {}: all its clients are there; widen its `from`, or set "
                  "`from_controller`",
                  service.name, spec.level(), place);
    }
    // A journey that ends only after the heal shows nothing about the fault.
    const double journey = service.has_steps ? to_seconds(service.objective.timeout) : 0;
    seconds = std::max(
        seconds, journey + kSpareRequests * static_cast<double>(requests_needed(service.objective)) / service.rate());
  }
  return std::ceil(seconds);
}

}  // namespace

Result<std::vector<SurviveStep>> survive_steps(const Cluster& cluster, const SurviveSpec& spec,
                                               const ControlPath& control) {
  const bool has_workloads = cluster.has_own_apps();
  if (spec.replacements && (!has_workloads || spec.fault == SurviveSpec::kSlow)) {
    return fail(ErrorCode::kInput, "cannot wait for replacements: {}",
                has_workloads ? "a slow zone loses no pods; choose another fault"
                              : "there is no workload; name a namespace or a group");
  }
  const auto is_replaced = [](const AppSpec& app) { return !app.is_canary() && !app.is_never_replaced; };
  if (spec.replacements && std::ranges::none_of(cluster.apps, is_replaced))
    return fail(ErrorCode::kInput, "cannot wait for replacements: no workload gets any; omit --replacements");
  if (cluster.services.empty() && !has_workloads) {
    return fail(ErrorCode::kInput,
                "cannot tell what has to survive: cluster '{}' has no [[service]]; add one, or pass a URL or a file to "
                "`zonequake survive`",
                cluster.name);
  }
  ZQ_TRY(const std::vector<std::string> places, places_to_lose(cluster, spec));
  std::vector<SurviveStep> steps;
  for (const std::string& place : places) {
    ZQ_TRY(const std::string lost, nodes_to_lose(cluster, spec, place, control));
    if (lost.empty()) continue;
    ZQ_TRY(const double seconds, seconds_for_requests(cluster, spec, place));
    std::string text = fmt::format(
        fmt::runtime(kSurviveFile), fmt::arg("event", spec.event()), fmt::arg("level", spec.level()),
        fmt::arg("place", place), fmt::arg("steady", survive_steady_table(cluster)),
        fmt::arg("fault", survive_fault(spec, lost)), fmt::arg("length", survive_length(cluster, spec, lost, seconds)),
        fmt::arg("replacements", spec.replacements ? "expects_replacements = true\n" : ""),
        fmt::arg("until", has_workloads ? "until = \"steady\"\n" : ""),
        fmt::arg("after", std::max(seconds, to_seconds(kTimeToMeasureHeal))));
    ZQ_TRY(Experiment experiment, parse_experiment(std::move(text), spec.name_for(place) + ".toml"));
    steps.push_back({place, std::move(experiment)});
  }
  if (!steps.empty()) return steps;
  return fail(ErrorCode::kInput, "cannot lose a {}: cluster '{}' has no worker with an agent; install the agents",
              spec.level(), cluster.name);
}

}  // namespace zq
