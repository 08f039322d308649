#include "controller/check/check.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/check/rules.h"
#include "controller/check/rules_network.h"
#include "controller/check/rules_placement.h"
#include "controller/check/rules_timeouts.h"
#include "controller/systems/topology_labels.h"

namespace zq {
namespace {

using enum Topology;

struct Entry {
  const char* id;
  const char* title;
  const char* recommendation;
  std::set<Topology> topologies;  // empty for a check of workloads, which applies in all
  // Runs the check. It records observations, failures and missing data in the result; these determine the status.
  void (*rule)(const CheckInput& input, CheckResult& result);
  const char* to_do;  // the remedy; empty if each finding has its own
  // The remedy for Kubernetes. With one, the check applies to Kubernetes in every topology.
  const char* to_do_for_pods = nullptr;
};

constexpr const char* kNotRecommended =
    "This setup is typically not recommended because of how difficult it is to guarantee the "
    "latency and addressing requirements.";

const std::vector<Entry> kEntries{
    {"P-01",
     "zone tags",
     "All agents within a zone should be tagged with an attribute (e.g., `zone:us-east-1a`) to "
     "easily constrain apps and services to specific zones.",
     {kT1},
     rules::zone_tags,
     "set the attribute or label `zone` on each worker node; if the workers have a fault "
     "domain (a configured region and zone), give the masters one too",
     "give every Node its label topology.kubernetes.io/zone, and run `zonequake discover kubernetes` again"},
    {"P-02",
     "schedulers next to the masters",
     "Any DC/OS service schedulers should be scheduled to the same zone as masters (e.g., by "
     "using constraints). / DC/OS service schedulers should be constrained to the region which "
     "contains the masters.",
     {kT1, kT3},
     rules::scheduler_place,
     "constrain the schedulers named above to the masters' zone (topology T1) or region (topology T3)"},
    {"P-03",
     "zone-level resources",
     "For ease of failover of apps between zones, ensure that apps do not depend on zone level "
     "resources or that those resources are properly replicated and migrated on failover.",
     {kT1, kT2},
     rules::zone_level_resources,
     "loosen the constraints or move the volumes of the apps named above, or accept that they "
     "are down while their zone is"},
    {"P-04",
     "spare capacity",
     "Also ensure there is enough spare capacity in each zone to handle failover workload.",
     {kT1, kT2},
     rules::spare_capacity,
     "add agents, or lower the reservations, until all instances still fit after the loss of any zone"},
    {"P-05",
     "quorum of masters",
     "Quorum size and placement of masters should tolerate zone failure. For example, for a "
     "quorum size of two, place each of the three masters in a separate zone. Do not place a "
     "quorum of masters into a single zone.",
     {kT2},
     rules::quorum_placement,
     "place an odd number of voting members so that no zone holds a quorum of them, and set the quorum "
     "to half their number plus one",
     "run three or five members, in at least three zones"},
    {"P-06",
     "quorum of schedulers",
     "Quorum size and placement of masters should tolerate zone failure for DC/OS service "
     "schedulers. This can be achieved using constraints.",
     {kT2},
     rules::scheduler_quorum,
     "run at least two instances of each scheduler, in different zones"},
    {"P-07",
     "masters in different zones",
     "Masters within the region should be placed in different zones to tolerate zone failures.",
     {kT3},
     rules::masters_in_zones,
     "spread the masters over at least three zones of their region"},
    {"P-08",
     "latency",
     "DC/OS master nodes should be connected to each other via highly available and low latency "
     "network links. / For this to be effective, service schedulers should be connected to the "
     "ZooKeeper ensemble via a highly available, low-latency network link.",
     {kT1, kT2, kT3, kT4},
     rules::latency,
     "inspect the links named above; the DC/OS guide expects an RTT of up to 1 ms within a zone, "
     "10 ms within a region and 500 ms between regions"},
    {"P-09",
     "addresses",
     "DC/OS networking requires a unique address space. Cluster entities cannot share the same "
     "IP address. For example, apps and DC/OS agents must have unique IP addresses. / All IP "
     "addresses should be routable within the cluster.",
     {kT1, kT2, kT3, kT4},
     rules::addresses,
     "give each node and instance a unique address; fix the routes and firewall rules for the failed connections"},
    {"P-10",
     "bandwidth",
     "The total cross-sectional bandwidth between zones is limited. This means that performance "
     "can be degraded for data (I/O) intensive DC/OS services if deployed across zones. / We do "
     "not recommend deploying single data (I/O) intensive DC/OS services across multiple regions",
     {kT1, kT2, kT3},
     rules::bandwidth,
     "keep each data-intensive service in one zone (label ZONEQUAKE_IO_INTENSIVE=true marks "
     "them); measure "
     "with --throughput"},
    {"P-11",
     "timeouts",
     "This is required because some of the coordinating components running on these nodes use "
     "quorum writes for high availability. For example, Mesos masters, Marathon schedulers, and "
     "ZooKeeper use quorum writes.",
     {kT1, kT2, kT3, kT4},
     rules::bounds,
     "set the timeouts so that ZooKeeper sessions expire before agents are marked unreachable, "
     "and synchronise the clocks"},
    {"P-12",
     "dedicated links",
     "This setup should only be considered if dedicated private connections between regions is "
     "available. For example, AWS Direct Connect or Azure Express Route.",
     {kT3, kT4},
     rules::dedicated_links,
     "if dedicated links connect the regions, label the nodes of each region in the cluster file (labels = { link = "
     "\"dedicated\" }), and "
     "give all masters the same region in their fault domain, or none; `zonequake explore limits` measures which "
     "latency, loss "
     "and bandwidth this cluster needs"},
    {"P-13", "workloads after the loss of a zone", "", {}, rules::workloads, ""},
    {"P-14",
     "admission webhooks",
     "",
     {},
     rules::webhooks,
     nullptr,
     "run each webhook in at least two zones, or set failurePolicy: Ignore; a lost webhook can block the pods that "
     "should replace it"},
    {"P-15",
     "cluster DNS",
     "",
     {},
     rules::cluster_dns,
     nullptr,
     "run the DNS pods in at least two zones, with a topology spread constraint"},
    {"P-16",
     "start at boot",
     "",
     {kT1, kT2, kT3, kT4},
     rules::start_at_boot,
     "enable these units with systemctl, or they stay down after a power failure"},
    {"P-17",
     "managed parts",
     "",
     {kT1, kT2, kT3, kT4},
     rules::managed_parts,
     "give each database a standby in another zone, each balancer a second zone, and each zone its own gateway"},
};

// Without masters in the cluster file, these checks would find nothing wrong.
constexpr std::array kNeedMasters{rules::scheduler_place, rules::quorum_placement, rules::scheduler_quorum,
                                  rules::masters_in_zones, rules::latency};

bool hides_masters(const Cluster& cluster) { return rules::runs_pods(cluster) && rules::master_nodes(cluster).empty(); }

// Returns why a Kubernetes cluster cannot answer the check however sound it is, or null. A missing permission is no
// such reason.
const char* why_unanswerable(const CheckInput& input, const Entry& entry) {
  constexpr std::array kNeedAgents{rules::latency, rules::addresses, rules::bounds, rules::start_at_boot};
  if (entry.rule == rules::bandwidth && !input.throughput_requested) return "--throughput was not given";
  if (entry.rule == rules::cluster_dns &&
      std::ranges::count(input.facts.services, ServiceFacts::Kind::kDns, &ServiceFacts::kind) == 0)
    return "kube-system has no DNS Service";
  // Further systems run on the nodes, so that the agents could answer for them.
  const bool asks_masters =
      input.cluster.systems.size() == 1 && (entry.rule == rules::addresses || entry.rule == rules::bounds);
  if (hides_masters(input.cluster) && (asks_masters || contains(kNeedMasters, entry.rule)))
    return "the provider runs the control plane";
  if (input.facts.unchecked.size() == input.cluster.nodes.size() && contains(kNeedAgents, entry.rule))
    return "no agent answers";
  return nullptr;
}

void settle(const char* remedy, CheckResult& result) {
  if (!result.wrong.empty()) {
    result.status = CheckStatus::kFailed;
    result.to_do = remedy;
  } else if (!result.unknown.empty()) {
    result.status = CheckStatus::kUnknown;
    result.to_do = "resolve what is listed above as unknown, and run the check again";
  }
}

CheckResult run_check(const CheckInput& input, const Entry& entry) {
  const bool for_pods = entry.to_do_for_pods != nullptr && rules::runs_pods(input.cluster);
  CheckResult result;
  result.id = entry.id;
  result.title = entry.title;
  if (!rules::runs_pods(input.cluster)) result.recommendation = entry.recommendation;
  result.topologies = for_pods || entry.topologies.empty() ? std::set{kT1, kT2, kT3, kT4} : entry.topologies;
  if (!result.topologies.contains(input.topology)) {
    result.status = CheckStatus::kNotApplicable;
    std::vector<std::string> names;
    for (const Topology topology : entry.topologies) names.push_back(to_string(topology));
    result.seen.push_back(fmt::format("the DC/OS guide wants this in topology {}; this is {}: {}",
                                      fmt::join(names, " and "), to_string(input.topology), describe(input.topology)));
  } else if (hides_masters(input.cluster) && contains(kNeedMasters, entry.rule)) {
    result.status = CheckStatus::kUnknown;
    result.unknown.emplace_back("the control plane runs on no node of the cluster file");
    result.to_do = "make sure that your provider spreads the control plane over zones";
  } else {
    entry.rule(input, result);
    // A check's function sets kNotApplicable itself if the cluster has nothing for it to check.
    if (result.status != CheckStatus::kNotApplicable) settle(for_pods ? entry.to_do_for_pods : entry.to_do, result);
  }
  return result;
}

// Returns whether P-13 does the work of the check for some of the cluster's apps.
bool is_part_of_table(const Cluster& cluster, const Entry& entry) {
  return (entry.rule == rules::zone_level_resources || entry.rule == rules::spare_capacity) &&
         std::ranges::any_of(cluster.systems, rules::has_workload_table);
}

bool is_chosen_check(const Cluster& cluster, const Entry& entry, const std::set<std::string>& only) {
  const bool has_other_apps = std::ranges::any_of(cluster.systems, [](const SystemSpec& system) {
    return system.traits.scheduler && !rules::has_workload_table(system);
  });
  if (is_part_of_table(cluster, entry) && !has_other_apps) return false;
  const auto is_managed = [](const External& external) { return external.kind.has_value(); };
  if (entry.rule == rules::managed_parts && only.empty()) return std::ranges::any_of(cluster.externals, is_managed);
  if (only.empty() || only.contains(entry.id)) return true;
  const auto is_chosen_part = [&](const Entry& part) {
    return only.contains(part.id) && is_part_of_table(cluster, part);
  };
  return entry.rule == rules::workloads && std::ranges::any_of(kEntries, is_chosen_part);
}

Status require_matching_platform(const Cluster& cluster, const Entry& entry) {
  if (entry.rule == rules::workloads) {
    if (std::ranges::none_of(cluster.systems, rules::has_workload_table))
      return fail(ErrorCode::kInput, "check {} needs a scheduler with namespaces or groups", entry.id);
  } else if (entry.topologies.empty() && !rules::runs_pods(cluster)) {
    return fail(ErrorCode::kInput, "check {} is only for Kubernetes clusters", entry.id);
  }
  return {};
}

std::vector<std::string> warnings_for(Topology topology) {
  std::vector<std::string> warnings;
  if (topology == kT3 || topology == kT4) {
    warnings.push_back(fmt::format("{}: \"{}\"", to_string(topology), kNotRecommended));
  }
  if (topology == kT4) {
    warnings.push_back(
        "T4: \"This setup should only be considered if dedicated private connections between "
        "regions is available.\"");
  }
  return warnings;
}

// Adds one warning for each risk, which names the affected workloads.
void warn_of_app_risks(const Facts& facts, CheckReport& report) {
  constexpr std::size_t kAppsInWarning = 10;
  double noticed_s = 0;  // stays 0 if no master reports it
  for (const auto& [key, bound] : facts.bounds) {
    if (key.second == "unreachable_max") noticed_s = std::max(noticed_s, bound);
  }
  std::map<std::string, std::vector<std::string>> affected;
  for (const AppFacts& app : facts.apps) {
    if (app.table_name.empty()) continue;
    unsigned replacements = 0;
    for (const ZonePrediction& loss : report.losses)
      replacements = std::max(replacements, loss.prediction.apps.at({app.system, app.id}).moved);
    for (const AppRisk& risk : app.risks) {
      const bool is_noticed_first = noticed_s > 0 && noticed_s <= risk.unnoticed_s.value_or(0);
      if (replacements >= risk.min_replacements && !is_noticed_first) affected[risk.text].push_back(app.table_name);
    }
  }
  for (const auto& [risk, names] : affected)
    report.warnings.push_back(fmt::format("{}: {}", join_first(names, kAppsInWarning), risk));
}

}  // namespace

std::string to_string(Topology topology) {
  constexpr std::array kNames{"T1", "T2", "T3", "T4"};
  return kNames.at(static_cast<std::size_t>(topology));
}

std::string describe(Topology topology) {
  constexpr std::array kHeadings{"Single-zone masters and cross-zone agents within a region",
                                 "Cross-zone masters and cross-zone agents within a region",
                                 "Single region masters and cross-region agents",
                                 "Cross-region masters and cross-region agents"};
  return kHeadings.at(static_cast<std::size_t>(topology));
}

Result<Topology> parse_topology(const std::string& text) {
  for (const Topology topology : {kT1, kT2, kT3, kT4}) {
    const std::string name = to_string(topology);
    if (text == name || (text.size() == 2 && text[0] == 't' && text[1] == name[1])) return topology;
  }
  return fail(ErrorCode::kInput, "unknown topology '{}'; known are T1, T2, T3 and T4", text);
}

Result<Topology> detect_topology(const Cluster& cluster) {
  if (hides_masters(cluster)) return cluster.regions.size() > 1 ? kT3 : kT2;
  const std::vector<NodeId> masters = rules::master_nodes(cluster);
  if (masters.empty()) {
    return fail(ErrorCode::kInput,
                "{}: cannot detect the topology: no node has the role master or coordinator; "
                "assign these roles, or pass --topology",
                cluster.path);
  }
  std::set<std::string> zones, regions, all_regions;
  for (const NodeId id : masters) {
    zones.insert(cluster.nodes[id].zone);
    regions.insert(cluster.nodes[id].region);
  }
  for (const Node& node : cluster.nodes) all_regions.insert(node.region);
  if (regions.size() > 1) return kT4;
  if (all_regions.size() > 1) return kT3;
  return zones.size() > 1 ? kT2 : kT1;
}

std::string to_string(CheckStatus status) {
  constexpr std::array kNames{"passed", "failed", "unknown", "not applicable"};
  return kNames.at(static_cast<std::size_t>(status));
}

CheckReport check_without_topology(const Cluster& cluster, const Facts& facts, const std::set<std::string>& only) {
  const Entry& entry = *std::ranges::find(kEntries, &rules::managed_parts, &Entry::rule);
  CheckReport report;
  if (is_chosen_check(cluster, entry, only))
    report.checks.push_back(run_check({.cluster = cluster, .facts = facts, .topology = kT2}, entry));
  return report;
}

Result<CheckReport> run_checks(const CheckInput& input, const std::set<std::string>& only) {
  std::vector<std::string> known;
  for (const Entry& entry : kEntries) known.emplace_back(entry.id);
  for (const std::string& id : only) {
    if (contains(known, id)) continue;
    return fail(ErrorCode::kInput, "there is no check '{}'{}", id, nearest_hint(id, known, "known checks"));
  }
  CheckReport report;
  report.topology = input.topology;
  if (!input.workloads_only) report.warnings = warnings_for(input.topology);
  if (!input.workloads_only && hides_masters(input.cluster))
    report.warnings.emplace_back("the control plane is hidden, so the topology is an assumption");
  for (MisplacedNode& mismatch : find_misplaced(input.cluster, input.facts.topology_labels)) {
    report.misplaced.push_back(std::move(mismatch.text));
  }
  report.losses = predict_losses(input.cluster, input.facts);
  const bool omits = only.empty() && rules::runs_pods(input.cluster);
  for (const Entry& entry : kEntries) {
    if (!is_chosen_check(input.cluster, entry, only)) continue;
    if (input.workloads_only && !entry.topologies.empty()) continue;
    const Status matching = require_matching_platform(input.cluster, entry);
    if (!matching && only.empty()) continue;
    ZQ_RETURN_IF_ERROR(matching);
    CheckResult result = run_check(input, entry);
    std::ranges::move(result.table.warnings(), std::back_inserter(report.warnings));
    if (entry.rule == rules::workloads) warn_of_app_risks(input.facts, report);
    const char* const why = omits && result.status == CheckStatus::kUnknown ? why_unanswerable(input, entry) : nullptr;
    if (why != nullptr) {
      report.omitted[why].push_back(result.title);
    } else if (!omits || result.status != CheckStatus::kNotApplicable) {
      report.checks.push_back(std::move(result));
    }
  }
  return report;
}

std::vector<ZonePrediction> predict_losses(const Cluster& cluster, const Facts& facts) {
  std::vector<ZonePrediction> losses;
  if (facts.apps.empty()) return losses;
  for (const Zone& zone : cluster.zones) {
    const bool has_members = std::ranges::any_of(
        facts.members, [&](const MemberFacts& member) { return zone_of_member(cluster, member) == zone.name; });
    if (has_members) losses.push_back({zone.name, predict_loss(cluster, facts, {zone.name})});
  }
  return losses;
}

}  // namespace zq
