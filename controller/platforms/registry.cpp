#include "controller/platforms/registry.h"

#include <filesystem>

#include "agent/base/text.h"
#include "agent/toml/toml_document.h"
#include "controller/platforms/compose/platform.h"
#include "controller/platforms/declarations.h"
#include "controller/platforms/hosts/platform.h"
#include "controller/platforms/kubernetes/platform.h"
#include "controller/platforms/marathon/platform.h"
#include "controller/platforms/testbed/platform.h"
#include "controller/platforms/testbed/testbed.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/file_secrets.h"

namespace zq {
namespace {

// The first that can read a cluster does so. Hosts take any file.
Platforms all_platforms() {
  return {&compose::platform(), &kubernetes::platform(), &marathon::platform(), &testbed::platform(),
          &hosts::platform()};
}

// Returns the text of the cluster file, or nothing if the choice names no regular one.
Result<std::string> read_chosen_file(const ClusterChoice& choice) {
  const std::string& name = choice.cluster;
  std::error_code error;
  if (!names_a_file(name) || is_compose_file(name) || !std::filesystem::is_regular_file(name, error))
    return std::string();
  // A halt must work with the file of a colleague. It checks the trust only before it undoes a hook.
  if (choice.is_urgent) return read_text_file(name);
  ZQ_RETURN_IF_ERROR(check_trusted(name));
  return read_file_without_secrets(name);
}

Result<Cluster> with_listed_members(Cluster cluster) {
  if (std::ranges::none_of(cluster.systems, &SystemSpec::is_in_pods)) return cluster;
  if (!cluster.testbed) return hosting_of(cluster, nullptr).with_members(cluster, {});
  // The command may be about to start the testbed. Each run lists the pods again.
  const auto running = Testbed::open(cluster);
  return running ? hosting_of(cluster, &*running).with_members(cluster, {}).value_or(cluster) : cluster;
}

}  // namespace

Platforms platforms_of(const Cluster& cluster) {
  Platforms platforms = all_platforms();
  std::erase_if(platforms, [&](const Platform* platform) { return !platform->has(cluster); });
  return platforms;
}

Hosting hosting_of(const Cluster& cluster, const Site* site) { return {platforms_of(cluster), site}; }

bool names_a_file(const std::string& name) {
  return name.find('/') != std::string::npos || has_extension(name, ".toml") || is_compose_file(name);
}

Result<Cluster> read_cluster(const ClusterChoice& choice) {
  ZQ_TRY(const std::string text, read_chosen_file(choice));
  for (const Platform* const platform : all_platforms()) {
    ZQ_TRY(std::optional<Cluster> cluster, platform->read(choice, text));
    if (!cluster) continue;
    if (choice.is_urgent) return *std::move(cluster);
    ZQ_RETURN_IF_ERROR(follow_declared_names(*cluster));
    return with_listed_members(*std::move(cluster));
  }
  return fail(ErrorCode::kInternal, "no platform can read {}", choice.cluster);
}

Status apply_choice(const ClusterChoice& choice, Cluster& cluster) {
  for (const Platform* const platform : all_platforms()) ZQ_RETURN_IF_ERROR(platform->choose(choice, cluster));
  return declare_addresses(choice.addresses, cluster);
}

Result<Cluster> with_updated_nodes(Cluster cluster) {
  for (const Platform* const platform : platforms_of(cluster)) ZQ_RETURN_IF_ERROR(platform->update_nodes(cluster));
  ZQ_RETURN_IF_ERROR(follow_declared_names(cluster));
  ZQ_RETURN_IF_ERROR(take_inventory(cluster));
  return cluster;
}

}  // namespace zq
