#include "controller/confirm/same_inputs.h"

#include <algorithm>

#include "agent/base/text.h"
#include "controller/platforms/declarations.h"
#include "controller/platforms/registry.h"
#include "controller/survive/url_services.h"
#include "controller/systems/common/json.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/inline_secrets.h"

namespace zq {

Result<Experiment> experiment_to_repeat(const RecordedRun& original) {
  ZQ_TRY(Experiment experiment, parse_experiment(original.run.experiment_text, original.run.experiment_path));
  if (original.plan.seed) set_seed(experiment, *original.plan.seed);
  return experiment;
}

Result<Cluster> cluster_to_repeat(const RunRecord& original, Cluster cluster) {
  if (cluster.name != original.cluster_name) {
    return fail(ErrorCode::kInput, "cannot repeat run {} on cluster '{}': it ran on '{}'; pass that with --cluster",
                original.id, cluster.name, original.cluster_name);
  }
  for (const Platform* const platform : platforms_of(cluster))
    ZQ_RETURN_IF_ERROR(platform->choose_like(original, cluster));
  for (const SetupPart& part : original.setup) {
    if (part.kind == SetupKind::kOption)
      ZQ_RETURN_IF_ERROR(set_service_option(part.name, part.value, cluster.service_options));
  }
  std::map<std::string, std::string> zones;
  for (const std::string& pair : option_values(original.setup, kPlaceOption))
    zones[pair.substr(0, pair.find('='))] = pair.substr(pair.find('=') + 1);
  ZQ_RETURN_IF_ERROR(declare_addresses(zones, cluster));
  const std::vector<std::string> urls = option_values(original.setup, kUrlOption);
  if (std::ranges::any_of(urls, [](const std::string& url) { return url.find(kRedacted) != std::string::npos; })) {
    return fail(ErrorCode::kInput,
                "cannot repeat run {}: the key in its URL, or its curl command, was not stored; write a [[service]], "
                "and run it again",
                original.id);
  }
  ZQ_TRY(cluster.services, services_for_urls(cluster, urls));
  return cluster;
}

Status check_same_parameters(const RunRecord& original, const RunSetup& setup) {
  std::string options;
  for (const SetupPart& part : original.setup) {
    if (part.kind != SetupKind::kParameter || part.value == kRedacted || setup.contains(part)) continue;
    options += " --set " + shell_word(part.name + "=" + part.value);
  }
  if (options.empty()) return {};
  return fail(ErrorCode::kInput, "cannot repeat run {}: its testbed had other parameters; pass --testbed{}",
              original.id, options);
}

std::string options_to_repeat(const RunRecord& original, const std::string& cluster_name_or_path) {
  std::string options = "-c " + shell_word(cluster_name_or_path);
  const Result<Cluster> cluster = parse_cluster_offline(original.cluster_text, original.cluster_path);
  if (!cluster || !cluster->is_real()) {
    const bool has_recipe = std::ranges::count(original.setup, SetupKind::kRecipe, &SetupPart::kind) > 0;
    return has_recipe ? options + " --testbed" : options;
  }
  if (!cluster->has_file) options += " --allow sparing";
  const nlohmann::json plan = parse_json(original.plan_json);
  const auto count = [&](const char* harm) { return json_list(plan, {"blast", harm}).size(); };
  if (count("zones_cut") > 1) options += fmt::format(" --max-zones-cut {}", count("zones_cut"));
  if (count("quorum_at_risk") > 0) options += " --allow quorum_loss";
  if (count("nodes_killed") > 0) options += " --allow node_kills";
  if (count("evicting") > 0) options += " --allow evictions";
  return options;
}

}  // namespace zq
