#include "controller/plan/safety/limits.h"

#include <fmt/ranges.h>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/plan/faults.h"
#include "controller/plan/safety/evictions.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

constexpr Nanos kLongestRealFault = std::chrono::hours(1);
constexpr std::size_t kBystandersShown = 5;

struct ExceededLimit {
  RefusalCode code;
  std::string effect;         // completes "the faults ..."
  std::string setting, flag;  // either would allow it
  bool is_set;                // so the flag does not help
};

std::vector<ExceededLimit> exceeded_limits(const Cluster& cluster, const BlastRadius& blast) {
  const EffectiveLimits allowed = limits_of(cluster);
  const ClusterLimits& given = cluster.limits;
  std::vector<ExceededLimit> exceeded;
  if (!allowed.quorum_loss && !blast.quorum_at_risk.empty()) {
    exceeded.push_back({RefusalCode::kQuorumAtRisk,
                        fmt::format("take the quorum of {}", fmt::join(blast.quorum_at_risk, ", ")),
                        "quorum_loss = true", "--allow quorum_loss", given.quorum_loss.has_value()});
  }
  if (const std::size_t zones = blast.zones_cut.size(); zones > allowed.max_zones_cut) {
    exceeded.push_back({RefusalCode::kBeyondLimits,
                        fmt::format("cut off {} ({})", plural(zones, "zone"), fmt::join(blast.zones_cut, ", ")),
                        fmt::format("max_zones_cut = {}", zones), fmt::format("--max-zones-cut {}", zones),
                        given.max_zones_cut.has_value()});
  }
  if (!allowed.node_kills && !blast.nodes_killed.empty()) {
    exceeded.push_back({RefusalCode::kBeyondLimits,
                        fmt::format("can kill whole nodes ({})", list_nodes(cluster, blast.nodes_killed, kNodesShown)),
                        "node_kills = true", "--allow node_kills", given.node_kills.has_value()});
  }
  if (!allowed.evictions && !blast.evicting.empty()) {
    // The numbers of an offline plan are only assumed.
    const bool is_read = blast.eviction && (!blast.eviction->killed.empty() || !blast.eviction->pods.empty() ||
                                            !blast.eviction->incomplete.empty());
    const std::string systems = join_and(blast.evicting);
    exceeded.push_back(
        {RefusalCode::kBeyondLimits,
         blast.eviction && blast.eviction->evicts()
             ? fmt::format("last until {} evicts {}s{}", systems, blast.workloads.unit,
                           is_read ? " (" + describe_eviction(*blast.eviction) + ")" : "")
             : fmt::format("may make {} move its tasks, as zonequake cannot tell how soon it does", systems),
         "evictions = true", "--allow evictions", given.evictions.has_value()});
  }
  if (!allowed.node_kills && blast.nodes_killed.empty() && blast.takes_nodes &&
      blast.lasts >= blast.workloads.repairs_nodes_after) {
    exceeded.push_back({RefusalCode::kBeyondLimits,
                        fmt::format("last {}, and node repair may reboot or replace a node after {}",
                                    format_duration(blast.lasts), format_duration(blast.workloads.repairs_nodes_after)),
                        "node_kills = true", "--allow node_kills", given.node_kills.has_value()});
  }
  if (const std::vector<std::string> names = blast.bystanders(); !allowed.bystanders && !names.empty()) {
    const char* const advice =
        blast.name_servers.empty() ? "" : " (declare a regional one as an [[external]] without a zone)";
    exceeded.push_back({RefusalCode::kBeyondLimits, "also take down " + join_and(names, kBystandersShown) + advice,
                        "bystanders = true", "--allow bystanders", given.bystanders.has_value()});
  }
  if (blast.lasts > allowed.max_fault_length) {
    const std::string length = format_duration(std::chrono::ceil<std::chrono::minutes>(blast.lasts));
    exceeded.push_back({RefusalCode::kBeyondLimits, "last " + format_duration(blast.lasts),
                        "max_fault_length = \"" + length + "\"", "--max-fault-length " + length,
                        given.max_fault_length.has_value()});
  }
  return exceeded;
}

std::string limit_text(Nanos limit) { return "\"" + format_duration(limit) + "\""; }
std::string limit_text(const auto& limit) { return fmt::to_string(limit); }

}  // namespace

EffectiveLimits limits_of(const Cluster& cluster) {
  const ClusterLimits& given = cluster.limits;
  const bool is_testbed = !cluster.is_real();
  return {.max_zones_cut = given.max_zones_cut.value_or(is_testbed ? static_cast<unsigned>(cluster.zones.size()) : 1U),
          .quorum_loss = given.quorum_loss.value_or(is_testbed),
          .node_kills = given.node_kills.value_or(is_testbed),
          .evictions = given.evictions.value_or(is_testbed),
          .bystanders = given.bystanders.value_or(is_testbed),
          .max_fault_length = given.max_fault_length.value_or(is_testbed ? Nanos::max() : kLongestRealFault)};
}

std::string describe_limits(const Cluster& cluster) {
  const EffectiveLimits allowed = limits_of(cluster);
  const auto no_unless = [](bool is_allowed) { return is_allowed ? "" : "no "; };
  return fmt::format(
      "at most {}, {}quorum loss, {}node kills, {}evictions, {}harm to bystanders{}",
      plural(allowed.max_zones_cut, "zone"), no_unless(allowed.quorum_loss), no_unless(allowed.node_kills),
      no_unless(allowed.evictions), no_unless(allowed.bystanders),
      allowed.max_fault_length == Nanos::max() ? "" : ", faults of up to " + format_duration(allowed.max_fault_length));
}

bool permits_quorum_loss(const Cluster& cluster, const Experiment& experiment) {
  return experiment.limits.quorum_loss && limits_of(cluster).quorum_loss;
}

Status add_limit_flags(Cluster& cluster, const ClusterLimits& flags) {
  const auto add = [&cluster](const char* key, auto& limit, const auto& flag) -> Status {
    if (flag && limit && *flag > *limit) {
      return fail(ErrorCode::kRefused,
                  "cannot raise {0} with a flag: {1} sets {0} = {2}; remove the flag, or have the cluster's owner "
                  "change the file",
                  key, cluster.path, limit_text(*limit));
    }
    if (flag) limit = flag;
    return {};
  };
  // Where there is a file, only its owner may allow sparing.
  if (!cluster.has_file) cluster.limits.sparing = flags.sparing;
  ZQ_RETURN_IF_ERROR(add("max_zones_cut", cluster.limits.max_zones_cut, flags.max_zones_cut));
  ZQ_RETURN_IF_ERROR(add("quorum_loss", cluster.limits.quorum_loss, flags.quorum_loss));
  ZQ_RETURN_IF_ERROR(add("node_kills", cluster.limits.node_kills, flags.node_kills));
  ZQ_RETURN_IF_ERROR(add("bystanders", cluster.limits.bystanders, flags.bystanders));
  ZQ_RETURN_IF_ERROR(add("max_fault_length", cluster.limits.max_fault_length, flags.max_fault_length));
  ZQ_RETURN_IF_ERROR(add("lost_writes", cluster.limits.lost_writes, flags.lost_writes));
  return add("evictions", cluster.limits.evictions, flags.evictions);
}

Status check_cluster_limits(const Cluster& cluster, const BlastRadius& blast, const std::string& source) {
  const std::vector<ExceededLimit> exceeded = exceeded_limits(cluster, blast);
  if (exceeded.empty()) return {};
  std::vector<std::string> lines;
  lines.reserve(exceeded.size());
  for (const ExceededLimit& limit : exceeded) {
    const std::string in_file =
        fmt::format("{} in [limits] of {}{}", limit.setting, cluster.path, limit.is_set ? "" : ", or " + limit.flag);
    lines.push_back(fmt::format("{}: the faults {}, which the limits of {} do not allow; that needs {}", source,
                                limit.effect, cluster.name, cluster.has_file ? in_file : limit.flag));
  }
  return fail(exceeded.front().code, "{}", fmt::join(lines, "\n"));
}

Status check_limits(const PlanInput& input, const BlastRadius& blast) {
  const Experiment& experiment = input.experiment;
  const Limits& limits = experiment.limits;
  if (limits.max_zones_cut && blast.zones_cut.size() > *limits.max_zones_cut) {
    return fail(RefusalCode::kBeyondLimits,
                "{}: the faults cut off {} ({}), but [limits] max_zones_cut allows {}; affect "
                "fewer zones, or set max_zones_cut = {} if that is intended",
                experiment.path, plural(blast.zones_cut.size(), "zone"), fmt::join(blast.zones_cut, ", "),
                *limits.max_zones_cut, blast.zones_cut.size());
  }
  if (!limits.quorum_loss && !blast.quorum_at_risk.empty()) {
    return fail(RefusalCode::kQuorumAtRisk,
                "{}: the faults leave no majority of {} alive and connected; isolate, stop or kill fewer "
                "voters, or set quorum_loss = true in [limits] if that is intended",
                experiment.path, fmt::join(blast.quorum_at_risk, ", "));
  }
  return check_cluster_limits(input.cluster, blast, experiment.path);
}

Status check_sparing_allowed(const Cluster& cluster) {
  if (cluster.limits.sparing.value_or(!cluster.is_real())) return {};
  return fail(RefusalCode::kBeyondLimits,
              "cannot spare a suspect on {}: an isolated primary could accept real writes and lose them; that needs "
              "{}",
              cluster.name, cluster.has_file ? "sparing = true in [limits] of " + cluster.path : "--allow sparing");
}

}  // namespace zq
