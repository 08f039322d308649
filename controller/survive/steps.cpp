#include "controller/survive/steps.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "agent/toml/toml_writer.h"
#include "controller/plan/services.h"
#include "controller/survive/failover/failover_cases.h"
#include "controller/survive/zone_fault.h"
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

// Outlasts the caches and tokens of a few minutes. Those of hours need --measure.
constexpr Nanos kLongerMeasure = kTimeToMeasure + std::chrono::minutes(3);

constexpr Nanos kAssumedFailover = std::chrono::seconds(5);
constexpr double kToleratedChurnPercent = 10;

constexpr const char* kBeforeFault = R"toml(title = {title}
{replacements}
[[phase]]
name  = "baseline"
lasts = "5s"
)toml";
// The cluster's limits still decide on the quorum.
constexpr const char* kAfterFault = R"toml(limits.quorum_loss = true
{churn}verify.service_paths = {paths}
verify.zone_rules = true
{steady}
[[phase]]
name  = "recovery"
lasts = "recover_max + {after:.0f}s"
{until})toml";

// The cuts follow the last phase, which is judged like any other.
constexpr const char* kBeforeCuts = R"toml(
[[phase]]
name  = "recovery"
lasts = "{:.0f}s"
)toml";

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
  if (!cluster.has_file && cluster.nodes.size() == 1) {
    return fail(ErrorCode::kInput,
                "cannot lose a zone: there is only one container or node, {}, so none would be left; add "
                "its store or a replica",
                cluster.nodes.front().name);
  }
  return fail(ErrorCode::kInput, "cannot lose a {0}: cluster '{1}' has only one{2}; add nodes in another {0}{3}",
              spec.level(), cluster.name, needs_scheduler(cluster) ? " with usable workers" : "",
              cluster.has_file ? " to the cluster file" : "");
}

// Returns the roles that the control plane cannot do without in the place. An isolated quorum would mark all other
// zones unreachable, and no scheduler would remove the lost endpoints or report on the workloads.
std::vector<std::string> roles_to_spare(const Cluster& cluster, const SurviveSpec& spec, const std::string& place,
                                        const ControlPath& control) {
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
  const double during = std::max(seconds, to_seconds(spec.measure.value_or(kTimeToMeasure)));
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

// Returns the first surviving instance of each application that has two. The user's systems replace the platform's
// guess.
std::vector<ZoneFaultFrame::Instance> instances_to_restart(const Cluster& cluster, const SurviveSpec& spec,
                                                           const std::string& place) {
  std::vector<std::pair<std::string, NodeSet>> applications;  // each with its system
  for (const SystemSpec& system : cluster.systems) {
    if (system.kind == kApplicationKind)
      applications.emplace_back(system.name, system.nodes.resolve(cluster, {}, nullptr).value_or(NodeSet()));
  }
  if (applications.empty()) {
    for (const auto& [name, nodes] : cluster.applications) applications.emplace_back("", nodes);
  }
  std::vector<ZoneFaultFrame::Instance> instances;
  for (auto& [system, nodes] : applications) {
    std::erase_if(nodes, [&](NodeId id) { return place_of_node(cluster.nodes[id], spec) == place; });
    const auto first = std::ranges::find_if(nodes, [&](NodeId id) { return cluster.nodes[id].zone != kNeverLostZone; });
    if (nodes.size() > 1 && first != nodes.end()) instances.push_back({cluster.nodes[*first].name, system});
  }
  return instances;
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

// Autoscalers and spot markets take nodes at any time, and their agents with them.
std::string survive_churn_key(const Cluster& cluster) {
  if (!cluster.workload_traits().hosts_agents) return "";
  const double one_node = std::ceil(100 / static_cast<double>(cluster.nodes.size()));
  return fmt::format("limits.max_churn = \"{:.0f}%\"\n", std::max(one_node, kToleratedChurnPercent));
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
    // The survivors are asked for the earlier writes only once those have settled.
    const Nanos settling = std::ranges::find(cluster.services, service.name, &ServiceSpec::name)->settle -
                           service.objective.recover_within;
    if (service.checks_writes && settling > Nanos{})
      seconds = std::max(seconds, to_seconds(settling + kLeastTimeToMeasure));
  }
  return std::ceil(seconds);
}

class StepWriter {
 public:
  StepWriter(const Cluster& cluster, const SurviveSpec& spec, const StepFacts& facts)
      : cluster_(cluster), spec_(spec), facts_(facts) {}

  Result<std::vector<SurviveStep>> write() {
    ZQ_TRY(const std::vector<ZoneFault> faults, load_zone_faults(spec_.faults));
    ZQ_TRY(const std::vector<std::string> places, places_to_lose(cluster_, spec_));
    for (const ZoneFault& fault : faults) {
      std::vector<std::string> others{""};
      if (fault.uses(ZoneFault::kOther)) {
        ZQ_TRY(others, places_to_lose(cluster_, {.regions = spec_.regions}));
      }
      for (const std::string& place : places) {
        if (!fault.is_directed) std::erase(others, place);  // each link is tested once
        for (const std::string& other : others) {
          if (other != place) ZQ_RETURN_IF_ERROR(add_steps(fault, {place, fault.name, fault.event, other}));
        }
      }
    }
    return std::move(steps_);
  }

  Result<std::vector<SurviveStep>> write_failovers() {
    ZQ_TRY(const std::vector<FailoverCase> cases, failover_cases(*spec_.failover, spec_.faults, facts_.found.stores));
    for (const FailoverCase& each : cases)
      ZQ_RETURN_IF_ERROR(each.fault.cuts_messages() ? add_cuts(each) : add_failover(each));
    return std::move(steps_);
  }

 private:
  Status add_cuts(const FailoverCase& each) {
    const bool has_writes = std::ranges::any_of(cluster_.services, &ServiceSpec::checks_writes);
    if (each.fault.is_optional && (!has_writes || each.store.is_real)) return {};
    if (each.store.is_real)
      return fail(ErrorCode::kInput, "cannot cut the messages of {}: that needs a copy of a Compose project",
                  each.of.place);
    if (!has_writes) {
      return fail(ErrorCode::kInput,
                  "cannot judge a lost message: no write is read back; pass a recording or steps with a `read_back`");
    }
    SurviveStep& step = steps_.emplace_back(SurviveStep{each.of});
    step.is_optional = each.fault.is_optional;
    step.event = "the loss of single messages with";
    ZoneFaultFrame frame = frame_of(step, "", "", 0);
    frame.values.merge(each.values());
    const std::optional<CutChoice>& only = spec_.failover->cut;
    // A run prolongs its last phase for a few missing requests, so this needs none to spare.
    double seconds = 1;
    for (const PlannedService& service : plan_services(cluster_, {}))
      seconds = std::max(seconds, static_cast<double>(requests_needed(service.objective)) / service.rate());
    frame.after =
        (only ? fmt::format("cuts.only = \"{}\"\n", only->to_string()) : "") + fmt::format(kBeforeCuts, seconds);
    ZQ_TRY(step.experiment, each.fault.experiment(frame));
    step.experiment.path = spec_.name_for(step) + ".toml";
    return {};
  }

  Status add_failover(const FailoverCase& each) {
    SurviveStep& step = steps_.emplace_back(SurviveStep{each.of});
    step.is_optional = each.fault.is_optional;
    step.why_not = each.why_not;
    if (!step.why_not.empty() && !step.is_optional)
      return fail(ErrorCode::kInput, "cannot move the name of {}: {}", step.place, step.why_not);
    if (!step.why_not.empty()) return {};
    ZQ_TRY(const double seconds, seconds_for_requests(cluster_, spec_, ""));
    ZoneFaultFrame frame = frame_of(step, "", "", seconds);
    frame.values.merge(each.values());
    // Only a copy keeps the old connections lost after the heal, so a real store is judged before it.
    if (each.store.is_real) frame.failovers = each.added;
    ZQ_TRY(step.experiment, (each.store.is_real ? ZoneFault::none() : each.fault).experiment(frame));
    step.experiment.path = spec_.name_for(step) + ".toml";
    return {};
  }

  [[nodiscard]] std::vector<UsedStore> managed_stores_in(const std::string& place) const {
    std::vector<UsedStore> stores = facts_.found.stores;
    std::erase_if(stores, [&](const UsedStore& store) {
      const Zone& zone = *std::ranges::find(cluster_.zones, zone_of_store(cluster_, store), &Zone::name);
      return (spec_.regions ? zone.region : zone.name) != place;
    });
    return stores;
  }

  Status add_steps(const ZoneFault& fault, const ZoneCase& of) {
    ZQ_TRY(std::string lost, nodes_to_lose(cluster_, spec_, of.place, facts_.control));
    ZQ_TRY(const std::string other,
           of.other.empty() ? lost : nodes_to_lose(cluster_, {.regions = spec_.regions}, of.other, facts_.control));
    if (lost.empty() || other.empty()) return {};
    const std::vector<UsedStore> managed = fault.moves_stores ? managed_stores_in(of.place) : std::vector<UsedStore>();
    if (managed.empty()) return add_step(fault, {of, {}}, lost, other);
    for (const UsedStore& store : managed) {
      if (cluster_.find_node(store.node) != nullptr) lost = fmt::format("({} & !node:{})", lost, store.node);
    }
    ZQ_TRY(const Selector rest, Selector::parse(lost, {}));
    ZQ_TRY(const NodeSet nodes, rest.resolve(cluster_, {}, nullptr));
    ZQ_TRY(const std::vector<ZoneFailover> failovers, zone_failovers(spec_, of, managed));
    for (const ZoneFailover& each : failovers)
      ZQ_RETURN_IF_ERROR(add_step(nodes.empty() ? ZoneFault::none() : fault, each, lost, other));
    return {};
  }

  Status add_step(const ZoneFault& fault, const ZoneFailover& each, const std::string& lost, const std::string& other) {
    const ZoneCase& of = each.of;
    SurviveStep& step = steps_.emplace_back(SurviveStep{of});
    step.is_optional = fault.is_optional;
    step.why_not = each.why_not;
    if (!step.why_not.empty()) return {};
    step.is_timed_by_failover = fault.uses(ZoneFault::kFailover);
    const auto accepts = [&](const ServiceSpec& service) { return reason_to_accept(service, of) != nullptr; };
    step.outlasts_failure = cluster_.services.size() > 1 && std::ranges::any_of(cluster_.services, accepts);
    ZQ_TRY(const double seconds, seconds_for_requests(cluster_, spec_, of.place));
    ZoneFaultFrame frame = frame_of(step, lost, other, seconds);
    frame.failovers = each.added;
    if (fault.uses(ZoneFault::kInstance) && frame.instances.empty()) {
      step.why_not = fmt::format(
          "no application has two instances outside the {}; name what may restart as a [[system]] of kind \"{}\"",
          spec_.level(), kApplicationKind);
      if (step.is_optional) return {};
      return fail(ErrorCode::kInput, "cannot test {} in {} {}: {}", of.fault, spec_.level(), of.place, step.why_not);
    }
    ZQ_TRY(step.experiment, fault.experiment(frame));
    step.experiment.path = spec_.name_for(of) + ".toml";
    if (of.fault != ZoneCase::kIsolate || spec_.measure || spec_.replacements || facts_.has_fixed_lengths) return {};
    frame.length = survive_length(cluster_, {.measure = kLongerMeasure}, lost, seconds);
    ZQ_TRY(step.longer, fault.experiment(frame));
    step.longer->path = step.experiment.path;
    return {};
  }

  // `seconds` is the time that the clients need.
  [[nodiscard]] ZoneFaultFrame frame_of(const SurviveStep& step, const std::string& lost, const std::string& other,
                                        double seconds) const {
    const bool may_end_early = !spec_.measure && !facts_.has_fixed_lengths;
    std::string title = fmt::format("{} {} {}", step.event, spec_.noun_of(step), step.where());
    if (!step.stores.empty()) title += fmt::format(", with a failover of {} ({})", join_and(step.stores), step.label);
    if (spec_.tries_fix) title += ", with a tried fix";
    title.front() = absl::ascii_toupper(static_cast<unsigned char>(title.front()));
    const double sample = std::max(seconds, to_seconds(spec_.measure.value_or(kLeastTimeToMeasure)));
    const double after = std::max(seconds, to_seconds(spec_.measure.value_or(kTimeToMeasureHeal)));
    return ZoneFaultFrame{
        .values = {{ZoneFault::kZone, lost},
                   {ZoneFault::kOther, other},
                   {ZoneFault::kFailover,
                    fmt::format("{:.1f}s", to_seconds(facts_.failover.value_or(kAssumedFailover)))},
                   {ZoneFault::kSample, fmt::format("{:.0f}s", sample)}},
        .instances = instances_to_restart(cluster_, spec_, step.place),
        .before = fmt::format(fmt::runtime(kBeforeFault), fmt::arg("title", toml_string(title)),
                              fmt::arg("replacements", spec_.replacements ? "expects_replacements = true" : "")),
        .after = fmt::format(fmt::runtime(kAfterFault), fmt::arg("steady", survive_steady_table(cluster_)),
                             fmt::arg("churn", survive_churn_key(cluster_)), fmt::arg("after", after),
                             fmt::arg("paths", !spec_.failover),
                             fmt::arg("until", may_end_early ? "until = \"steady\"" : "")),
        .length = survive_length(cluster_, spec_, lost, seconds),
        .may_end_early = may_end_early && !step.outlasts_failure};
  }

  const Cluster& cluster_;
  const SurviveSpec& spec_;
  const StepFacts& facts_;
  std::vector<SurviveStep> steps_;
};

Result<std::vector<SurviveStep>> failover_steps(const Cluster& cluster, const SurviveSpec& spec,
                                                const StepFacts& facts) {
  ZQ_TRY(std::vector<SurviveStep> steps, StepWriter(cluster, spec, facts).write_failovers());
  if (facts.found.stores.empty() || std::ranges::contains(steps, "", &SurviveStep::why_not)) return steps;
  std::vector<std::string> stores;
  for (const UsedStore& store : facts.found.stores) {
    const auto step = std::ranges::find(steps, store.name, &SurviveStep::place);
    const StoreProtocol protocol = store.facts.value_or(ServerFacts()).protocol;
    stores.push_back(fmt::format("{} ({})", store.name, step != steps.end() ? step->why_not : to_string(protocol)));
  }
  return fail(ErrorCode::kInput, "none of the chosen failovers applies to {}; omit --fault and --like",
              join_or(stores));
}

}  // namespace

Result<std::vector<SurviveStep>> survive_steps(const Cluster& cluster, const SurviveSpec& spec,
                                               const StepFacts& facts) {
  if (spec.failover) return failover_steps(cluster, spec, facts);
  const bool has_workloads = cluster.has_own_apps();
  if (spec.replacements && !has_workloads)
    return fail(ErrorCode::kInput, "cannot wait for replacements: there is no workload; name a namespace or a group");
  const auto is_replaced = [](const AppSpec& app) { return !app.is_canary() && !app.is_never_replaced; };
  if (spec.replacements && std::ranges::none_of(cluster.apps, is_replaced))
    return fail(ErrorCode::kInput, "cannot wait for replacements: no workload gets any; omit --replacements");
  if (cluster.services.empty() && !has_workloads) {
    return fail(ErrorCode::kInput,
                "cannot tell what has to survive: cluster '{}' has no [[service]]; add one, or pass a URL or a file to "
                "`zonequake survive`",
                cluster.name);
  }
  ZQ_TRY(std::vector<SurviveStep> steps, StepWriter(cluster, spec, facts).write());
  if (!steps.empty()) return steps;
  return fail(ErrorCode::kInput, "cannot lose a {}: cluster '{}' has no worker with an agent; install the agents",
              spec.level(), cluster.name);
}

const std::string* reason_to_accept(const ServiceSpec& service, const ZoneCase& of) {
  for (const std::string& key : {of.fault + ":" + of.where(), of.fault}) {
    if (const auto found = service.accepted.find(key); found != service.accepted.end()) return &found->second;
  }
  return nullptr;
}

}  // namespace zq
