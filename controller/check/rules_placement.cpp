#include "controller/check/rules_placement.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/check/rules.h"
#include "controller/check/workload_losses.h"
#include "controller/plan/faults.h"
#include "controller/systems/topology_labels.h"

namespace zq::rules {
namespace {

bool runs_members(const CheckInput& input, CheckResult& result) {
  if (!input.facts.members.empty()) return true;
  const bool any = std::ranges::any_of(input.cluster.nodes, [](const Node& node) { return node.has_role("agent"); });
  report_missing_input(input, result, any, "no scheduler or master reported agents that run apps",
                       "no node of this cluster runs apps");
  return false;
}

std::string name_of(const CheckInput& input, const MemberFacts& member) {
  if (member.node) return input.cluster.nodes[*member.node].name;
  return member.hostname.empty() ? member.id : member.hostname;
}

// Returns each system's voters: its member list, or else those that have answered and those of the cluster file.
std::map<std::string, std::vector<NodeId>> voters_by_system(const CheckInput& input) {
  std::map<std::string, std::vector<NodeId>> systems;
  for (const VoterFacts& voter : input.facts.voters) systems[voter.system].push_back(voter.node);
  for (const SystemSpec& system : input.cluster.systems) {
    if (system.traits.pods) continue;  // its store votes, which need not run on its masters
    const auto voters = voters_of(input.cluster, system);
    if (!voters || voters->empty()) continue;
    auto& known = systems[system.name];
    // Add the voters from the cluster file: one that is down still counts towards the quorum size.
    for (const NodeId id : *voters) add_once(known, id);
    if (input.facts.voter_nodes.contains(system.name)) known = input.facts.voter_nodes.at(system.name);
  }
  return systems;
}

void check_system(const CheckInput& input, CheckResult& result, const std::string& system,
                  const std::vector<NodeId>& voters) {
  const auto zones = by_zone(input.cluster, voters);
  const std::size_t n = voters.size();
  std::size_t quorum = n / 2 + 1;
  result.seen.push_back(fmt::format("{}: {} voters, quorum {} ({})", system, n, quorum, zones_text(zones)));
  for (const VoterFacts& voter : input.facts.voters) {
    if (voter.system != system || !voter.quorum || *voter.quorum == quorum) continue;
    blame(result, fmt::format("{}: {} is set to a quorum of {}, but the majority of {} voters is {}", system,
                              input.cluster.nodes[voter.node].name, *voter.quorum, n, quorum));
    quorum = std::max<std::size_t>(quorum, *voter.quorum);
  }
  if (n % 2 == 0) {
    blame(result, fmt::format("{}: {} voters are an even number: one adds no failure tolerance", system, n));
  }
  for (const auto& [zone, names] : zones) {
    if (names.size() >= quorum) {
      blame(result, fmt::format("{}: zone {} holds a full quorum ({})", system, zone, fmt::join(names, " ")));
    }
    if (n - names.size() < quorum) {
      blame(result, fmt::format("{}: losing zone {} leaves {} of {} voters, fewer than the quorum of {}", system, zone,
                                n - names.size(), n, quorum));
    }
  }
}

// Returns, by framework, the zones (or regions) of the framework schedulers that run as apps.
std::map<std::string, std::set<std::string>> framework_places(const CheckInput& input, bool regions) {
  std::map<std::string, std::set<std::string>> frameworks;
  for (const AppFacts& app : input.facts.apps) {
    if (!app.framework.empty()) frameworks[app.framework].merge(places_of(input, app, regions));
  }
  return frameworks;
}

bool none_reported(const CheckInput& input, CheckResult& result) {
  if (!input.facts.schedulers.empty()) return false;
  const bool any =
      std::ranges::any_of(input.cluster.systems, [](const SystemSpec& system) { return system.traits.scheduler; });
  report_missing_input(input, result, any, "no [[system]] of the cluster file reported its schedulers",
                       "no [[system]] of the cluster file schedules apps");
  return true;
}

// Returns whether there are apps to check.
bool runs_apps_here(const CheckInput& input, CheckResult& result) {
  if (!runs_members(input, result)) return false;
  if (!input.facts.apps.empty()) return true;
  if (input.facts.missing.empty()) {
    result.seen.push_back("no app runs");
  } else {
    result.unknown.push_back("no scheduler reported its apps");
    copy_missing(input, result);
  }
  return false;
}

// Returns the zones of the pods if there are several. Otherwise records why not. A node without a label proves no zone.
std::set<std::string> expect_several_zones(const CheckInput& input, CheckResult& result, const std::string& name,
                                           const std::vector<std::string>& running_on) {
  std::set<std::string> zones;
  for (const std::string& id : running_on) {
    const auto member = std::ranges::find(input.facts.members, id, &MemberFacts::id);
    zones.insert(member == input.facts.members.end() ? "" : member->zone.value_or(""));
  }
  const bool has_unknown = zones.erase("") > 0;
  if (zones.size() > 1) return zones;
  if (has_unknown) {
    result.unknown.push_back(name + " runs on a node whose zone is unknown");
  } else {
    blame(result, name + (zones.empty() ? " has no ready pod" : " runs only in zone " + *zones.begin()));
  }
  return {};
}

void check_services(const CheckInput& input, CheckResult& result, ServiceFacts::Kind kind) {
  for (const ServiceFacts& service : input.facts.services) {
    if (service.kind != kind) continue;
    if (!service.unknown.empty()) {
      result.unknown.push_back(fmt::format("{}: {}", service.name, service.unknown));
      continue;
    }
    const auto zones = expect_several_zones(input, result, service.name, service.running_on);
    if (!zones.empty()) result.seen.push_back(fmt::format("{} runs in zones {}", service.name, fmt::join(zones, ", ")));
  }
}

void copy_unknown_restrictions(const CheckInput& input, CheckResult& result) {
  for (const AppFacts& app : input.facts.apps) {
    if (!app.reschedules) continue;
    for (const std::string& why : app.unknown) result.unknown.push_back(fmt::format("{}: {}", app.id, why));
  }
}

}  // namespace

void zone_tags(const CheckInput& input, CheckResult& result) {
  if (!runs_members(input, result)) return;
  using NodeOfSystem = std::pair<std::string_view, NodeId>;
  std::set<NodeOfSystem> with_zone;
  for (const TopologyClaim& claim : input.facts.topology_labels) {
    if (!claim.where.zone.empty()) with_zone.emplace(claim.system, claim.node);
  }
  const std::vector<MisplacedNode> misplaced = find_misplaced(input.cluster, input.facts.topology_labels);
  std::map<NodeOfSystem, const TopologyLabels*> wrong_zones;
  for (const MisplacedNode& mismatch : misplaced) {
    if (mismatch.what == "zone")
      wrong_zones.try_emplace({mismatch.claim.system, mismatch.claim.node}, &mismatch.claim.where);
  }
  std::size_t right = 0;
  bool domains = false;
  std::set<NodeId> reported;
  for (const MemberFacts& member : input.facts.members) {
    const std::string name = name_of(input, member);
    if (!member.node) {
      if (!is_external(input.cluster, member.advertised))
        blame(result, fmt::format("{}: its node {} is not in the cluster file", member.system, name));
      continue;
    }
    reported.insert(*member.node);
    domains = domains || member.zone.has_value();
    // Nodes that run no apps, such as drained managers, need no zone label. But Kubernetes counts unlabelled Nodes as
    // a zone of their own when it decides how fast to evict.
    if (!input.cluster.nodes[*member.node].has_role("agent") && !runs_pods(input.cluster)) continue;
    const std::string& zone = input.cluster.nodes[*member.node].zone;
    const NodeOfSystem its{member.system, *member.node};
    const auto wrong = wrong_zones.find(its);
    if (!with_zone.contains(its)) {
      blame(result, fmt::format("{} in zone {} has no zone attribute", name, zone));
    } else if (wrong != wrong_zones.end()) {
      blame(result,
            fmt::format("{} is in zone {}, but its {} says {}", name, zone, wrong->second->by, wrong->second->zone));
    } else {
      ++right;
    }
  }
  result.seen.push_back(fmt::format("{} agents have the correct zone label", right));
  for (std::size_t i = 0; i < input.cluster.nodes.size(); ++i) {
    const Node& node = input.cluster.nodes[i];
    if (node.has_role("agent") && !reported.contains(static_cast<NodeId>(i))) {
      result.unknown.push_back(node.name + ": no scheduler or master reported this agent");
    }
  }
  // A Mesos master without a fault domain rejects agents that have one.
  for (const VoterFacts& voter : input.facts.voters) {
    const bool with_domains = std::ranges::any_of(input.facts.members, [&](const MemberFacts& member) {
      return member.system == voter.system && member.zone.has_value();
    });
    if (domains && with_domains && !voter.zone) {
      blame(result, fmt::format("master {} has no fault domain, so it rejects the agents that have one",
                                input.cluster.nodes[voter.node].name));
    }
  }
}

void zone_level_resources(const CheckInput& input, CheckResult& result) {
  if (!runs_apps_here(input, result)) return;
  copy_unknown_restrictions(input, result);
  std::size_t free = 0;
  for (const AppFacts& app : input.facts.apps) {
    std::map<std::string, std::vector<std::string>> bound;  // why -> zones
    for (const std::string& zone : places_of(input, app, false)) {
      const std::string why = why_bound(input.cluster, input.facts, app, zone);
      if (!why.empty()) bound[why].push_back(zone);
    }
    if (bound.empty()) ++free;
    for (const auto& [why, where] : bound) {
      blame(result,
            fmt::format("{} does not move when zone {} is lost: {}", app.id, fmt::join(where, ", or zone "), why));
    }
  }
  result.seen.push_back(fmt::format("{} of {} apps can move out of any zone", free, input.facts.apps.size()));
}

void spare_capacity(const CheckInput& input, CheckResult& result) {
  if (!runs_apps_here(input, result)) return;
  copy_unknown_restrictions(input, result);
  for (const ZonePrediction& loss : predict_losses(input.cluster, input.facts)) {
    unsigned lost = 0, moved = 0;
    for (const auto& [key, app] : loss.prediction.apps) {
      lost += app.lost;
      moved += app.moved;
    }
    for (const std::string& unknown : loss.prediction.unknown) {
      result.unknown.push_back(fmt::format("loss of zone {}: {}", loss.zone, unknown));
    }
    result.seen.push_back(
        fmt::format("loss of zone {}: {} of {} instances can be rescheduled", loss.zone, moved, lost));
    for (const auto& [key, app] : loss.prediction.apps) {
      if (app.left > 0) {
        result.seen.push_back(fmt::format("loss of zone {}: {} instances of {} are not replaced: {}", loss.zone,
                                          app.left, key.second, app.why));
      }
      if (app.waiting == 0) continue;
      blame(result, fmt::format("loss of zone {}: {} instances of {} cannot be placed: {}", loss.zone, app.waiting,
                                key.second, app.why));
    }
  }
}

void scheduler_place(const CheckInput& input, CheckResult& result) {
  if (none_reported(input, result)) return;
  const bool region = input.topology == Topology::kT3;
  const char* const what = region ? "region" : "zone";
  std::set<std::string> home;
  for (const NodeId id : master_nodes(input.cluster)) {
    const Node& node = input.cluster.nodes[id];
    home.insert(region ? node.region : node.zone);
  }
  result.seen.push_back(fmt::format("the masters are in {} {}", what, fmt::join(home, ", ")));
  std::size_t inside = 0;
  for (const SchedulerFacts& scheduler : input.facts.schedulers) {
    const std::string name = fmt::format("{} on {}", scheduler.name, scheduler.where);
    if (region && scheduler.region_aware == false) {
      result.seen.push_back(
          fmt::format("{} ({}) is not REGION_AWARE: agents outside the masters' region are not "
                      "offered to it, so that its tasks never run there",
                      name, scheduler.system));
    }
    if (!scheduler.node) {
      result.unknown.push_back(fmt::format("{} ({}): its host is not in the cluster file", name, scheduler.system));
      continue;
    }
    const Node& node = input.cluster.nodes[*scheduler.node];
    const std::string& place = region ? node.region : node.zone;
    if (home.contains(place)) {
      ++inside;
    } else {
      blame(result, fmt::format("{} ({}) is in {} {}", name, scheduler.system, what, place));
    }
  }
  result.seen.push_back(fmt::format("{} schedulers are in the masters' {}", inside, what));
  for (const auto& [framework, places] : framework_places(input, region)) {
    for (const std::string& place : places) {
      if (!home.contains(place)) {
        blame(result, fmt::format("the scheduler of {} runs in {} {}", framework, what, place));
      }
    }
  }
}

void quorum_placement(const CheckInput& input, CheckResult& result) {
  const auto systems = voters_by_system(input);
  if (systems.empty() && runs_pods(input.cluster)) {
    result.unknown.emplace_back(
        "the members of the control plane's store are not visible as static pods; if you run them, add them as a "
        "[[system]]");
    return;
  }
  if (systems.empty()) {
    result.status = CheckStatus::kNotApplicable;
    result.seen.push_back("no [[system]] of the cluster file has a quorum");
    return;
  }
  for (const auto& [system, voters] : systems) {
    check_system(input, result, system, voters);
    const bool reported = std::ranges::count(input.facts.voters, system, &VoterFacts::system) > 0;
    if (!reported) result.unknown.push_back(system + " did not report its voters");
  }
}

void scheduler_quorum(const CheckInput& input, CheckResult& result) {
  if (none_reported(input, result)) return;
  std::map<std::string, std::vector<const SchedulerFacts*>> schedulers;
  for (const SchedulerFacts& scheduler : input.facts.schedulers) schedulers[scheduler.name].push_back(&scheduler);
  for (const auto& [name, all] : schedulers) {
    std::vector<NodeId> nodes;
    bool is_registered_framework = false;
    for (const SchedulerFacts* scheduler : all) {
      const SystemSpec* const system = input.cluster.find_system(scheduler->system);
      // A Mesos master reports only the registered instance of a framework, not its standbys.
      is_registered_framework = is_registered_framework || (system != nullptr && !system->traits.scheduler);
      if (scheduler->node) nodes.push_back(*scheduler->node);
    }
    if (is_registered_framework) {
      result.seen.push_back(fmt::format(
          "{}: the master reports only this scheduler's active instance; standbys cannot be checked", name));
      continue;
    }
    const auto zones = by_zone(input.cluster, nodes);
    result.seen.push_back(fmt::format("{}: {} instances ({})", name, nodes.size(), zones_text(zones)));
    const bool lopsided =
        std::ranges::any_of(zones, [&](const auto& zone) { return 2 * zone.second.size() > nodes.size(); });
    if (nodes.size() < 2) {
      blame(result, fmt::format("{}: a single instance does not survive the loss of its zone", name));
    } else if (lopsided) {
      blame(result, fmt::format("{}: more than half of its instances are in one zone", name));
    }
  }
}

void masters_in_zones(const CheckInput& input, CheckResult& result) {
  const std::vector<NodeId> masters = master_nodes(input.cluster);
  const auto zones = by_zone(input.cluster, masters);
  const std::size_t quorum = masters.size() / 2 + 1;
  result.seen.push_back(fmt::format("{} masters in {} zones ({})", masters.size(), zones.size(), zones_text(zones)));
  for (const auto& [zone, names] : zones) {
    const std::size_t left = masters.size() - names.size();
    if (left >= quorum) continue;
    blame(result, fmt::format("losing zone {} ({}) leaves {} of {} masters, fewer than the quorum of {}", zone,
                              fmt::join(names, " "), left, masters.size(), quorum));
  }
}

void workloads(const CheckInput& input, CheckResult& result) {
  if (input.facts.apps.empty() && !input.facts.missing.empty()) return copy_missing(input, result);
  result.unknown = input.facts.missing_rows;
  if (!input.facts.apps.empty() && input.facts.members.empty()) {
    result.unknown.emplace_back("no master reported the agents; the cluster file needs a [[system]] for the masters");
    return copy_missing(input, result);
  }
  if (input.facts.apps.empty() && !result.unknown.empty()) return;
  if (!runs_apps_here(input, result)) return;
  result.table = predict_survival(input.cluster, input.facts, {.replacements = input.replacements});
  for (const std::string& line : result.table.findings()) blame(result, line);
  if (std::ranges::any_of(result.table.workloads, &PredictedWorkload::uses_offers)) {
    result.seen.emplace_back(
        "assumed: the scheduler has the default accepted roles and GPU policy, no plugin declines offers, and no "
        "other framework takes the free resources");
  }
  for (const std::string& line : result.table.unknown()) result.unknown.push_back(line);
  if (std::ranges::all_of(result.table.workloads, [](const PredictedWorkload& row) { return row.losses.empty(); }))
    result.unknown.emplace_back(
        "no workload runs on a node whose zone is known; label the nodes, or add them to the `nodes` of their "
        "[[system]]");
  if (!result.unknown.empty()) copy_missing(input, result);
}

void webhooks(const CheckInput& input, CheckResult& result) {
  check_services(input, result, ServiceFacts::Kind::kWebhook);
  if (!result.seen.empty() || !result.unknown.empty()) return;
  result.status = CheckStatus::kNotApplicable;
  result.seen.emplace_back("no webhook with failurePolicy Fail depends on pods");
}

void cluster_dns(const CheckInput& input, CheckResult& result) {
  check_services(input, result, ServiceFacts::Kind::kDns);
  if (result.seen.empty() && result.unknown.empty())
    result.unknown.emplace_back("kube-system has no Service of kube-dns or CoreDNS");
}

void start_at_boot(const CheckInput& input, CheckResult& result) {
  std::map<std::string, std::size_t> enabled;  // number of nodes by unit
  for (const BootUnit& unit : input.facts.units) {
    const std::string& node = input.cluster.nodes[unit.node].name;
    if (unit.starts.value_or(false)) {
      ++enabled[unit.name];
    } else if (unit.starts.has_value()) {
      blame(result, fmt::format("{}: a boot would not start {}", node, unit.name));
    } else if (!unit.is_default) {
      result.unknown.push_back(fmt::format("{}: no agent found the unit {} there", node, unit.name));
    }
  }
  for (const auto& [unit, nodes] : enabled) {
    result.seen.push_back(fmt::format("a boot starts {} on {}", unit, plural(nodes, "node")));
  }
  if (!result.seen.empty() || !result.unknown.empty()) return;
  result.status = CheckStatus::kNotApplicable;
  result.seen.emplace_back("no [[system]] names a systemd unit");
}

void managed_parts(const CheckInput& input, CheckResult& result) {
  for (const External& part : input.cluster.externals) {
    if (!part.kind || part.zone.empty()) continue;
    const std::string what = fmt::format(
        "the {} {} in zone {}", kExternalKindNames.at(static_cast<std::size_t>(*part.kind)), part.name, part.zone);
    if (part.fails_over || part.kind != ExternalKind::kGateway) {
      expect(result, part.fails_over, what + (part.fails_over ? " fails over" : " does not fail over"));
    } else if (!part.backends) {
      result.unknown.push_back(what + " has no `backends`");
    } else {
      std::set<std::string> others = zones_of_nodes(input.cluster, *part.backends);
      others.erase(part.zone);
      expect(result, others.empty(),
             what + (others.empty() ? " serves no other zone"
                                    : " also serves zone " + join_and({others.begin(), others.end()})));
    }
  }
  if (!result.seen.empty() || !result.unknown.empty()) return;
  result.status = CheckStatus::kNotApplicable;
  result.seen.emplace_back("no [[external]] has a kind and a zone");
}

}  // namespace zq::rules
