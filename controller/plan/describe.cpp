#include "controller/plan/describe.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "agent/api/launch_limits.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/wan_links.h"
#include "controller/plan/apps.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/faults.h"
#include "controller/plan/safety/evictions.h"
#include "controller/plan/safety/limits.h"
#include "controller/plan/scopes.h"
#include "controller/plan/services.h"
#include "controller/plan/zone_hooks.h"
#include "experiments/format/experiment/client_nodes.h"

namespace zq {

namespace {

// Formats a time relative to the fault start T, as in "T", "T-10s" or "T+1m30s".
std::string describe_instant(Nanos at) {
  if (at == Nanos{0}) return "T";
  // format_duration() would round it.
  if (at > std::chrono::minutes(1) && at % std::chrono::seconds(1) != Nanos{0}) {
    return fmt::format("T+{:.9g}s", to_seconds(at));
  }
  return at < Nanos{0} ? "T-" + format_duration(-at) : "T+" + format_duration(at);
}

constexpr std::size_t kStepsShown = 4;

using Segments = std::vector<FaultSegment>;

// Returns the timed filter rules for each ordered pair of node groups. They come from the sender's fault schedule, or
// from the receiver's if the sender has no agent. All nodes of a group have the same schedule.
std::map<std::pair<GroupId, GroupId>, Segments> boundaries_of(const Plan& plan) {
  std::map<std::pair<GroupId, GroupId>, Segments> boundaries;
  for (GroupId group = 0; group < plan.groups.size(); ++group) {
    for (const ScheduleEntry& entry : plan.schedules[plan.groups[group].front()].entries) {
      if (entry.direction == Direction::kEgress) {
        boundaries[{group, entry.peer}] = entry.segments;
      } else if (!plan.has_agent(entry.peer)) {
        boundaries[{entry.peer, group}] = entry.segments;
      }
    }
  }
  return boundaries;
}

// Returns whether both directions have the same filter rules, after swapping source and destination ports.
bool alike(const Segments& there, Segments back) {
  for (FaultSegment& segment : back) segment.scope = reversed(std::move(segment.scope));
  const auto matches = [&](const FaultSegment& candidate) { return contains(back, candidate); };
  return there.size() == back.size() && std::ranges::all_of(there, matches);
}

bool is_next_step(const Plan& plan, const FaultSegment& before, const FaultSegment& next) {
  const Nanos difference = (next.window.until - next.window.from) - (before.window.until - before.window.from);
  if (before.treatment != Treatment::kImpair || next.treatment != Treatment::kImpair) return false;
  return before.scope == next.scope && before.period == next.period && before.on == next.on &&
         before.window.until == next.window.from && difference >= Nanos{-1} && difference <= Nanos{1} &&
         same_parts(plan.impairments[before.impairment], plan.impairments[next.impairment]);
}

std::string action(const Plan& plan, const FaultSegment& segment) {
  switch (segment.treatment) {
    case Treatment::kDrop:
      return "dropped";
    case Treatment::kReject:
      return "rejected";
    case Treatment::kForget:
      return fmt::format("dropped for {}; the old connections then {}", format_duration(segment.away),
                         segment.resets ? "are reset" : "stay silent");
    case Treatment::kImpair:
      break;
  }
  const Impairment& impairment = plan.impairments[segment.impairment];
  return to_string(impairment) + (impairment.rate_bps > 0 ? " for each node" : "");
}

// Formats the filter rules [first, last) as one line. Several rules are the steps of a gradually changing fault.
std::string line(const Plan& plan, const Segments& segments, std::size_t first, std::size_t last) {
  const FaultSegment& segment = segments[first];
  const std::size_t steps = last - first;
  std::string text = fmt::format("    {} to {}", describe_instant(segment.window.from),
                                 describe_instant(segments[last - 1].window.until));
  if (steps > 1) {
    text += fmt::format(", {} steps of {}", steps, format_duration(segment.window.until - segment.window.from));
  }
  if (segment.period > Nanos{0}) {
    text += fmt::format(", for {} of every {}", format_duration(segment.on), format_duration(segment.period));
  }
  text += segment.scope.everything() ? ": everything" : ": " + to_string(segment.scope);
  text += segment.treatment == Treatment::kImpair ? ": " : " ";
  for (std::size_t i = first; i < last; ++i) {
    if (i > first) text += "; ";
    if (steps > kStepsShown && i == first + 2) {
      text += "...; ";
      i = last - 1;
    }
    text += action(plan, segments[i]);
  }
  return text + "\n";
}

// Describes the network faults per pair of node groups, one line per filter rule or ramp. Two directions with the same
// faults are shown once.
std::string describe_boundaries(const Plan& plan) {
  auto boundaries = boundaries_of(plan);
  if (boundaries.empty()) return "  no packets are affected\n";
  std::string text;
  for (auto& [pair, segments] : boundaries) {
    const auto [from, to] = pair;
    const auto back = boundaries.find({to, from});
    const bool both = from != to && back != boundaries.end() && alike(segments, back->second);
    if (both && to < from) continue;  // already printed with the other direction
    text += from == to ? fmt::format("  within group {}", from)
                       : fmt::format("  group {} {} group {}", from, both ? "<->" : "-->", to);
    constexpr std::string_view kReceived = ", group {} has no agent: receivers filter its packets";
    if (!plan.has_agent(from)) text += fmt::format(kReceived, from);
    if (both && !plan.has_agent(to)) text += fmt::format(kReceived, to);
    text += "\n";
    // Show the filter rules in order of time, not of precedence.
    std::ranges::stable_sort(segments, {}, [](const FaultSegment& segment) { return segment.window.from; });
    for (std::size_t first = 0; first < segments.size();) {
      std::size_t last = first + 1;
      while (last < segments.size() && is_next_step(plan, segments[last - 1], segments[last])) ++last;
      text += line(plan, segments, first, last);
      first = last;
    }
  }
  return text;
}

// Describes the process faults, with one line per action, such as a kill.
std::string describe_processes(const Plan& plan, const Cluster& cluster) {
  std::string text;
  for (const ProcessStep& step : plan.processes) {
    const std::string what = !step.hook.empty()            ? fmt::format("hook {}", step.hook)
                             : facts_of(step.verb).on_disk ? "disks"
                             : !step.part.empty()          ? step.part
                             : step.system.empty()         ? "all processes"
                                                           : "processes of " + step.system;
    const std::string_view done = step.hook.empty() ? facts_of(step.verb).as_fault : "run, and undone";
    text += fmt::format("  {}: {} {}", describe_instant(step.at), what, done);
    if (step.undo_at > step.at) text += " at " + describe_instant(step.undo_at);
    text += fmt::format(": {}\n", list_nodes(cluster, step.nodes, kNodesShown));
  }
  for (const std::string& line : describe_zone_hooks(cluster, plan)) text += "  " + line + "\n";
  if (std::ranges::any_of(plan.processes, &ProcessStep::kills_whole_nodes)) {
    text +=
        "  this also kills every container and VM on these nodes; zonequake does not restart "
        "them\n";
  }
  return text;
}

std::string zones_of_group(const Cluster& cluster, const std::vector<NodeId>& nodes) {
  std::vector<std::string> zones;
  for (const NodeId node : nodes) add_once(zones, cluster.nodes[node].zone);
  return fmt::format("{} {}", zones.size() == 1 ? "zone" : "zones", fmt::join(zones, ", "));
}

std::string describe_phases(const Plan& plan, const Cluster& cluster) {
  std::size_t name_width = 0;
  for (const PlannedPhase& phase : plan.phases) name_width = std::max(name_width, phase.name.size());
  std::string text;
  for (const PlannedPhase& phase : plan.phases) {
    text += fmt::format("  {:<{}}  {} to {}, {}", phase.name, name_width, describe_instant(phase.from),
                        describe_instant(phase.until), format_duration(phase.until - phase.from));
    if (!phase.down.empty()) {
      text += fmt::format(", down: {}", list_nodes(cluster, phase.down, kNodesShown));
      if (phase.kill_after > Nanos{0}) {
        text += fmt::format(" (killed {} after its start)", format_duration(phase.kill_after));
      }
    }
    for (const auto& [system, leader] : phase.leaders) {
      text += fmt::format(", with {} as the leader of {} (queried again when the phase starts)",
                          cluster.nodes[leader].name, system);
    }
    text += '\n';
  }
  return text;
}

std::string describe_bulk(const Cluster& cluster, const Experiment& experiment) {
  std::string text;
  const auto flows = bulk_flows(cluster, experiment);
  if (!flows) return text;
  for (const BulkFlow& flow : *flows) {
    text += fmt::format("  {} -> {} ({}), {}, {}\n", cluster.nodes[flow.from].name, cluster.nodes[flow.to].name,
                        flow.to_address.to_string(), plural(flow.streams, "stream"),
                        flow.rate_bps == 0 ? "unlimited" : "at most " + format_rate(flow.rate_bps));
  }
  return text;
}

// Describes the clients that write values, or those that launch tasks, with one line each.
std::string describe_clients(const Cluster& cluster, const Experiment& experiment, LoadKind kind) {
  std::string text;
  for (const ExperimentClient& client : experiment.clients) {
    if (client.kind != kind) continue;
    const auto system = find_system_by(cluster, client.system);
    const auto nodes = client_nodes(cluster, experiment, client);
    if (!system || !nodes) continue;
    text += fmt::format("  one every {} {} {} from each of {}\n", format_duration(client.every),
                        kind == LoadKind::kWrites ? "into" : "through", (*system)->name,
                        list_nodes(cluster, *nodes, kNodesShown));
    if (kind != LoadKind::kLaunches) continue;
    text += fmt::format("  each keeps at most {} tasks of {:g} MiB on an agent, and {:g} % of its free room\n",
                        kMostTasksOnAgent, kTaskMemoryMib, 100 * kLaunchShare);
  }
  return text;
}

// Lists the nodes that the faults disconnect from the controller, with one line per time of disconnection.
std::string describe_disconnected(const Plan& plan, const Cluster& cluster) {
  if (plan.disconnected.empty()) return "  none\n";
  std::map<Nanos, std::vector<NodeId>> nodes;
  for (const auto& [node, from] : plan.disconnected) nodes[from].push_back(node);
  std::string text;
  for (const auto& [from, disconnected] : nodes) {
    text += fmt::format("  {} to {}: {}\n", describe_instant(from), describe_instant(plan.phases.back().from),
                        list_nodes(cluster, disconnected, kNodesShown));
  }
  return text +
         "  their agents keep running and send their observations after the heal;\n  until then, they cannot be halted "
         "remotely\n";
}

std::string join_or_none(const std::vector<std::string>& names) {
  return names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", "));
}

std::string describe_blast_and_limits(const Plan& plan, const Cluster& cluster) {
  std::string text = "\nBlast radius\n" + describe_radius(plan.blast, cluster);
  for (const auto& [system, voters] : plan.voters) {
    if (!are_all_up(voters) || needs_more_than_majority(voters))
      text += fmt::format("  {} has {}\n", system, describe_voters(cluster, voters));
  }
  text += fmt::format("  every fault ends by {}\n", describe_instant(plan.fault_end()));
  text += fmt::format("\nLimits of the cluster\n  {}\n", describe_limits(cluster));
  if (!plan.impairments.empty()) {
    const PartitionThreshold& threshold = plan.threshold;
    text += fmt::format(
        "  an impairment counts as a partition from {} loss, a rate of {}, or a delay of {} (an eighth of the live "
        "election_max, and at most {})\n",
        format_share(threshold.loss), format_rate(threshold.rate_bps), format_duration(threshold.delay),
        format_duration(PartitionThreshold().delay));
  }
  return text;
}

}  // namespace

std::string describe_seed(std::uint32_t seed) {
  return fmt::format("random() used seed {0}; --seed {0} selects the same nodes", seed);
}

std::string describe_radius(const BlastRadius& blast, const Cluster& cluster) {
  std::string text = fmt::format("  zones cut off: {}\n", join_or_none(blast.zones_cut));
  text += fmt::format("  nodes impaired: {} of {}\n", blast.nodes_impaired.size(), cluster.nodes.size());
  if (blast.pairs_total > 0) {
    text += fmt::format("  ordered pairs of nodes impaired: {} of {}\n", blast.pairs_impaired, blast.pairs_total);
  }
  if (!blast.nodes_killed.empty())
    text += fmt::format("  whole nodes that can go down: {}\n", list_nodes(cluster, blast.nodes_killed, kNodesShown));
  for (const std::string& line : describe_harm_to_pods(blast)) text += "  " + line + "\n";
  if (!blast.quorum_not_counted.empty())
    text +=
        fmt::format("  not counted, as no fault reaches their voters: {}\n", join_or_none(blast.quorum_not_counted));
  return text + fmt::format("  systems that lose their quorum: {}\n", join_or_none(blast.quorum_at_risk));
}

std::string describe_plan(const Plan& plan, const Cluster& cluster, const Experiment& experiment) {
  std::string text = fmt::format("{} on cluster {}\n\n", experiment.title, cluster.name);
  text += fmt::format("Node groups (all faults treat the nodes of a group alike): {}\n", plan.groups.size());
  for (std::size_t group = 0; group < plan.groups.size(); ++group) {
    const std::vector<NodeId>& nodes = plan.groups[group];
    text += fmt::format("  group {}: {} of {}: {}{}\n", group, plural(nodes.size(), "node"),
                        zones_of_group(cluster, nodes), list_nodes(cluster, nodes, kNodesShown),
                        cluster.nodes[nodes.front()].has_agent() ? "" : " (without an agent)");
  }
  if (!plan.externals.empty())
    text += "\nExternal addresses (faults affect only their traffic with nodes that have agents)\n";
  for (std::size_t i = 0; i < plan.externals.size(); ++i) {
    text += fmt::format("  group {}: {}", plan.groups.size() + i, plan.externals[i].name);
    for (const IpPrefix& prefix : plan.externals[i].prefixes) text += ", " + prefix.to_string();
    text += '\n';
  }
  if (!plan.selections.empty()) {
    text += "\nSelections\n";
    for (const auto& [name, nodes] : plan.selections) {
      text += fmt::format("  {} = {}\n", name, list_nodes(cluster, nodes, kNodesShown));
    }
  }
  if (plan.seed) text += fmt::format("\n{}\n", describe_seed(*plan.seed));
  if (cluster.testbed && !cluster.testbed->links.empty()) {
    text += "\nPermanent impairments between the testbed's zones\n";
    for (const TestbedLink& link : cluster.testbed->links) {
      text += fmt::format("  {}\n", describe_link(link.a, link.b, link.impairment));
    }
  }
  text += "\nNetwork faults (T is the start of the first fault phase)\n" + describe_boundaries(plan);
  for (const Exemption& exemption : cluster.exempt) {
    text += fmt::format("  exempt from all faults: {}\n", exemption.to_string());
  }
  for (const auto& [from, to, why] : plan.untreated) {
    text += fmt::format(
        "  multicast and broadcast packets from group {} reach group {} unfiltered ({}); if "
        "there are any, the run is inconclusive\n",
        from, to, why);
  }
  const auto section = [&text](std::string_view title, const std::string& body) {
    if (!body.empty()) text += fmt::format("\n{}\n{}", title, body);
  };
  std::string premises;
  for (const Premise& premise : experiment.premises) premises += fmt::format("  {}\n", premise.text);
  section("Premises, without which no fault is injected", premises);
  section("Process faults", describe_processes(plan, cluster));
  section("Services that clients measure during the whole run", describe_planned_services(plan, cluster));
  section("Workloads that are judged one by one", describe_planned_apps(plan));
  section("Bulk traffic during the whole run", describe_bulk(cluster, experiment));
  section("Tasks launched during the whole run, on agents in the launching node's zone",
          describe_clients(cluster, experiment, LoadKind::kLaunches));
  section("Values that the run writes, reads back after the heal, and removes",
          describe_clients(cluster, experiment, LoadKind::kWrites));
  text += "\nPhases\n" + describe_phases(plan, cluster);

  if (experiment.disconnects_agents)
    text += "\nNodes disconnected from the controller\n" + describe_disconnected(plan, cluster);

  if (!plan.without_tcx.empty()) {
    text += fmt::format(
        "\nAttaching the packet filter\n  {}: the kernel lacks tcx (Linux 6.6), so each "
        "interface drops outgoing packets for 0.5 to 12 ms when the filter is attached or "
        "detached; these nodes are set up one at a time\n",
        list_nodes(cluster, plan.without_tcx, kNodesShown));
  }

  return text + describe_blast_and_limits(plan, cluster);
}

std::vector<std::string> find_late_bounds(const Plan& plan, const Experiment& experiment,
                                          const std::map<std::string, double>& bounds) {
  std::vector<std::string> sentences;
  for (const Expectation& expectation : experiment.expectations) {
    if (!expectation.within) continue;
    const auto phase = std::ranges::find(plan.phases, expectation.during, &PlannedPhase::name);
    const auto within = evaluate_number(*expectation.within, bounds);
    if (phase == plan.phases.end() || !within) continue;
    // The expectation's `for` does not matter: a condition that starts to hold after `within` is too late anyway.
    const Nanos bound = phase->from + from_seconds(*within);
    const Nanos end = plan.phases.back().until;
    if (bound <= end) continue;
    sentences.push_back(
        fmt::format("{}: '{}' can be confirmed but never refuted: its time limit expires {} after the run ends; make "
                    "the last phase longer",
                    expectation.position.to_string(), expectation.id, format_duration(bound - end)));
  }
  return sentences;
}

}  // namespace zq
