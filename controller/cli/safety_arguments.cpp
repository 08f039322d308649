#include "controller/cli/safety_arguments.h"

#include <map>

#include "controller/cli/inputs.h"
#include "controller/plan/safety/limits.h"

namespace zq {

void add_limit_options(CLI::App& command, ClusterLimits& flags) {
  constexpr const char* kGroup = "Limits, where the cluster file sets none";
  static const std::map<std::string, std::optional<bool> ClusterLimits::*> kPermissions{
      {"quorum_loss", &ClusterLimits::quorum_loss}, {"node_kills", &ClusterLimits::node_kills},
      {"evictions", &ClusterLimits::evictions},     {"bystanders", &ClusterLimits::bystanders},
      {"lost_writes", &ClusterLimits::lost_writes}, {"sparing", &ClusterLimits::sparing}};
  const auto allow = [&flags](const std::vector<std::string>& keys) {
    for (const std::string& key : keys) flags.*kPermissions.at(key) = true;
  };
  command
      .add_option_function<std::vector<std::string>>(
          "--allow", allow, "Keys of [limits] to set, separated by commas; see `zonequake help cluster`")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->check(CLI::IsMember(kPermissions))
      ->option_text("KEYS")
      ->group(kGroup);
  command
      .add_option("--max-zones-cut", flags.max_zones_cut,
                  "Most zones that a run may cut off (default on a real cluster: 1)")
      ->group(kGroup);
  command
      .add_option_function<std::string>(
          "--max-fault-length",
          [&flags](const std::string& text) { flags.max_fault_length = parse_duration(text).value(); },
          "Longest time for the faults of a run (default on a real cluster: 1h)")
      ->option_text("TIME")
      ->check([](const std::string& text) -> std::string {
        return parse_duration(text) ? "" : "expected a duration like 2h";
      })
      ->group(kGroup);
}

Result<Cluster> find_limited_cluster(const ClusterChoice& arguments, const ClusterLimits& flags, AgentUse agents) {
  ZQ_TRY(Cluster cluster, find_cluster(arguments));
  ZQ_RETURN_IF_ERROR(add_limit_flags(cluster, flags));
  ZQ_RETURN_IF_ERROR(add_workloads(cluster, agents));
  return cluster;
}

void SafetyArguments::add_options(CLI::App& command) {
  constexpr const char* kGroup = "On a real cluster";
  add_yes_option(command, yes)->group(kGroup);
  command.add_flag("--keep-going", keep_going, "Continue after an abort, damage or a violation of safety")
      ->group(kGroup);
  add_limit_options(command, limits);
}

Status SafetyArguments::obtain_consent(ClusterTarget& target, Intent intent, std::FILE* out) const {
  const Cluster& cluster = target.cluster();
  if (cluster.is_real()) intent.text += fmt::format("Limits: {}\n", describe_limits(cluster));
  if (cluster.is_real() && !intent.is_named) {
    intent.text +=
        fmt::format("The runs end after {}.\n",
                    keep_going ? "a failed heal" : "an abort, damage, a violation of safety or a failed heal");
  }
  ZQ_RETURN_IF_ERROR(ask_for_consent(cluster, intent, yes, out));
  target.accept_consent();
  return {};
}

}  // namespace zq
