#include "controller/confirm/same_inputs.h"

#include "agent/base/text.h"
#include "controller/campaign/cluster_target.h"
#include "controller/compose/cluster.h"
#include "controller/survive/url_services.h"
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
  if (cluster.compose() != nullptr && compose::has_compose_table(original.cluster_text)) {
    ZQ_TRY(const Cluster stored, parse_cluster_offline(original.cluster_text, original.cluster_path));
    ZQ_TRY(cluster, compose::arranged_like(stored, cluster));
  }
  for (const SetupPart& part : original.setup) {
    if (part.kind != SetupKind::kOption) continue;
    std::vector<std::string> values;
    for (const std::string_view value : split(part.value, ' ')) values.emplace_back(value);
    if (part.name == kUrlOption) {
      ZQ_TRY(cluster.services, services_for_urls(cluster, values));
    }
    for (SystemSpec& system : cluster.systems) {
      if (part.name == kNamespaceOption && system.traits.pods) system.namespaces = values;
    }
  }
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

}  // namespace zq
