#include "controller/campaign/catalogue.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <tuple>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/services.h"
#include "controller/platforms/testbed/disks.h"
#include "controller/run/offline_plan.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/experiment/fault_parse.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

std::string topology_of(const std::string& caveat) { return caveat.substr(0, caveat.find('-')); }

// Returns the distinct lines of an error message without their "FILE:LINE:COLUMN: " prefix.
std::vector<std::string> reasons(const std::string& message) {
  const std::string folder = data_dir();
  std::vector<std::string> result;
  for (std::string_view line : lines_of(message)) {
    if (line.starts_with(folder)) {
      const std::size_t text = line.find(": ", folder.size());
      if (text != std::string_view::npos) line.remove_prefix(text + 2);
    }
    add_once(result, std::string(line));
  }
  return result;
}

Result<CatalogueEntry> entry_of(Experiment experiment, std::map<std::string, double> bounds, const Cluster* cluster) {
  if (cluster != nullptr) add_recovery_bound(*cluster, bounds);
  CatalogueEntry entry;
  entry.name = std::filesystem::path(experiment.path).stem().string();
  entry.topology = topology_of(experiment.caveat);
  entry.experiment = std::move(experiment);
  for (const Phase& phase : entry.experiment.phases) {
    for (const std::string& name : phase.lasts.variables()) {
      if (bounds.emplace(name, kAssumedBound).second) entry.assumed_bounds.push_back(name);
    }
    ZQ_TRY(const double seconds, evaluate_number(phase.lasts, bounds));
    entry.lasts += from_seconds(seconds);
  }
  return entry;
}

// Plans the experiment on the cluster and fills in its blast radius. An error explains why it cannot run there.
Status plan_there(CatalogueEntry& entry, const Cluster& cluster, const std::map<std::string, double>& bounds) {
  ZQ_RETURN_IF_ERROR(check_against(entry.experiment, cluster));
  ZQ_RETURN_IF_ERROR(testbed::check_recipe_disks(entry.experiment, cluster));
  ZQ_TRY(OfflinePlan planned, plan_for_any_leader(entry.experiment, cluster, bounds));
  for (const PlannedPhase& phase : planned.plan.phases) {
    for (const auto& [system, leader] : phase.leaders) {
      add_once(entry.leaders, cluster.nodes[leader].name);
    }
  }
  entry.blast = std::move(planned.plan.blast);
  return {};
}

// The kinds of faults that an experiment injects, regardless of their targets.
struct InjectedKinds {
  bool partitions = false;
  std::vector<std::string> others;  // {"impairs links", "kills"}
};

InjectedKinds fault_kinds_of(const Experiment& experiment) {
  InjectedKinds kinds;
  std::map<std::pair<FaultKind, ProcessVerb>, std::string> others;
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) {
      if (fault.failover) {
        others[{fault.kind, fault.verb}] = "fails a store over";
      } else if (fault.kind == FaultKind::kPartition || fault.kind == FaultKind::kOneWay) {
        kinds.partitions = true;
      } else {
        others[{fault.kind, fault.verb}] = fault.kind == FaultKind::kImpair ? "impairs links"
                                           : fault.kind == FaultKind::kDns  ? "blocks DNS"
                                                                            : fmt::format("{}s", kind_name(fault));
      }
    }
  }
  for (const auto& [kind, label] : others) kinds.others.push_back(label);
  return kinds;
}

}  // namespace

Result<std::vector<CatalogueEntry>> read_catalogue(const std::map<std::string, double>& bounds,
                                                   const Cluster* cluster) {
  std::vector<CatalogueEntry> entries;
  for (const auto& [name, path] : shipped_files("catalogue")) {
    ZQ_TRY(Experiment experiment, load_experiment(path));
    ZQ_TRY(CatalogueEntry entry, entry_of(std::move(experiment), bounds, cluster));
    const Status placed = cluster == nullptr ? Status{} : plan_there(entry, *cluster, bounds);
    if (!placed) {
      entry.why_not = reasons(placed.error().message);
      entry.refusal = placed.error().refusal;
    }
    entries.push_back(std::move(entry));
  }
  if (entries.empty()) {
    return fail(
        ErrorCode::kInput,
        "cannot find experiments in {}/catalogue; set $ZONEQUAKE_DATA to the directory that contains the catalogue",
        data_dir());
  }
  std::sort(entries.begin(), entries.end(), [](const CatalogueEntry& a, const CatalogueEntry& b) {
    return std::tie(a.topology, a.experiment.caveat, a.name) < std::tie(b.topology, b.experiment.caveat, b.name);
  });
  return entries;
}

Result<CatalogueEntry> plan_entry(Experiment experiment, const Cluster& cluster) {
  ZQ_TRY(CatalogueEntry entry, entry_of(std::move(experiment), {}, &cluster));
  ZQ_RETURN_IF_ERROR(plan_there(entry, cluster, {}));
  return entry;
}

bool is_selected(const Experiment& experiment, const std::vector<std::string>& selection) {
  return selection.empty() || std::ranges::any_of(selection, [&](const std::string& word) {
           return !word.empty() && (word == experiment.caveat || word == topology_of(experiment.caveat) ||
                                    contains(experiment.tags, word));
         });
}

Status check_selection(const std::vector<CatalogueEntry>& entries, const std::vector<std::string>& selection) {
  std::vector<std::string> known;
  for (const CatalogueEntry& entry : entries) {
    add_once(known, entry.topology);
    add_once(known, entry.experiment.caveat);
    for (const std::string& tag : entry.experiment.tags) add_once(known, tag);
  }
  for (const std::string& word : selection) {
    if (contains(known, word)) continue;
    return fail(ErrorCode::kInput, "no experiment in the catalogue has the topology, caveat or tag '{}'{}", word,
                nearest_hint(word, known, "valid values"));
  }
  return {};
}

std::string describe_fault_kinds(const Experiment& experiment) {
  const auto [partitions, others] = fault_kinds_of(experiment);
  std::vector<std::string> kinds;
  if (partitions) {
    const unsigned zones = experiment.limits.max_zones_cut.value_or(0);
    kinds.push_back(zones == 0 ? "partitions" : "partitions up to " + plural(zones, "zone"));
  }
  kinds.insert(kinds.end(), others.begin(), others.end());
  if (experiment.limits.quorum_loss) kinds.emplace_back("allows quorum loss");
  return kinds.empty() ? "nothing" : fmt::format("{}", fmt::join(kinds, ", "));
}

std::string describe_blast(const CatalogueEntry& entry) {
  const BlastRadius& blast = *entry.blast;
  std::string where = fmt::format("{}", fmt::join(blast.zones_cut, " and "));
  if (!entry.leaders.empty()) {
    where += fmt::format(" if {} lead{}", fmt::join(entry.leaders, " and "), entry.leaders.size() == 1 ? "s" : "");
  }
  const auto [partitions, others] = fault_kinds_of(entry.experiment);
  std::string text = plural(blast.nodes_impaired.size(), "node");
  if (partitions) text += ", partitions " + where;
  if (!others.empty()) text += fmt::format(", {}", fmt::join(others, ", "));
  if (!partitions && !blast.zones_cut.empty()) text += " in " + where;
  if (!blast.evicting.empty()) text += fmt::format(", evicts {}s", blast.workloads.unit);
  if (!blast.quorum_at_risk.empty()) {
    text += fmt::format(", quorum of {} lost", fmt::join(blast.quorum_at_risk, " "));
  }
  return text;
}

nlohmann::json as_json(const CatalogueEntry& entry, bool with_cluster) {
  const Experiment& experiment = entry.experiment;
  nlohmann::json document{{"name", entry.name},
                          {"path", experiment.path},
                          {"title", experiment.title},
                          {"topology", entry.topology},
                          {"caveat", experiment.caveat},
                          {"tags", experiment.tags},
                          {"quote", experiment.quote},
                          {"needs", experiment.needs.systems},
                          {"seconds", to_seconds(entry.lasts)},
                          {"assumed_bounds", entry.assumed_bounds},
                          {"does", describe_fault_kinds(experiment)},
                          {"quorum_loss", experiment.limits.quorum_loss}};
  if (experiment.limits.max_zones_cut) {
    document["max_zones_cut"] = *experiment.limits.max_zones_cut;
  }
  if (!with_cluster) return document;
  document["runs"] = entry.blast.has_value();
  document["why_not"] = entry.why_not;
  if (entry.refusal) document["refusal"] = type_of(*entry.refusal).code;
  if (entry.blast) {
    document["zones_cut"] = entry.blast->zones_cut;
    document["nodes_impaired"] = entry.blast->nodes_impaired.size();
    document["nodes_killed"] = entry.blast->nodes_killed.size();
    document["evicting"] = entry.blast->evicting;
    document["quorum_at_risk"] = entry.blast->quorum_at_risk;
  }
  return document;
}

}  // namespace zq
