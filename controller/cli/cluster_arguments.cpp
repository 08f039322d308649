#include "controller/cli/cluster_arguments.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/platforms/declarations.h"
#include "controller/survive/failover/used_stores.h"
#include "controller/systems/common/request_query.h"
#include "experiments/format/cluster/cluster_parts.h"

namespace zq {
namespace {

Status list_workloads(Cluster& cluster, AgentUse agents) {
  const bool has_all_apps = std::ranges::all_of(
      cluster.systems, [](const SystemSpec& system) { return system.namespaces.empty() && system.groups.empty(); });
  if (has_all_apps && !cluster.has_own_apps()) return {};
  const auto testbed = running_testbed(cluster, "its workloads must run before they can be listed, so ");
  // The apps of a file can be planned as they are, and a recipe may be about to deploy them.
  if (has_all_apps && (agents == AgentUse::kNone || !testbed)) return {};
  if (!testbed) return std::unexpected(testbed.error());
  const std::size_t printed = cluster.warnings.size();
  for (const Platform* const platform : platforms_of(cluster))
    ZQ_RETURN_IF_ERROR(platform->add_workloads(cluster, testbed->get(), agents));
  print_warnings(std::span(cluster.warnings).subspan(printed));
  return {};
}

}  // namespace

void add_cluster_options(CLI::App& command, ClusterChoice& arguments) {
  command.add_option("--cluster,-c", arguments.cluster, kClusterHelp)->required();
  add_context_option(command);
  add_workload_options(command, arguments.name_space, arguments.group);
}

void add_context_option(CLI::App& command) {
  command.add_option("--context")
      ->description("Use this context of kubectl instead of a cluster file")
      ->option_text("NAME")
      ->excludes("--cluster");
}

void add_workload_options(CLI::App& command, std::string& name_space, std::string& group) {
  command.add_option("--namespace,-n", name_space, "The workloads of this Kubernetes namespace")
      ->option_text("NAME")
      ->check([](const std::string& name) -> std::string {
        return is_namespace_name(name) ? "" : "expected lower-case letters, digits and '-'";
      });
  command.add_option("--group", group, "The apps and pods of this Marathon group")->option_text("PATH");
}

void ComposeArguments::add_options(CLI::App& command) {
  const auto add = [&](const char* name, std::vector<std::string>& values, const char* value, const char* help) {
    return command.add_option(name, values, help)->option_text(value)->allow_extra_args(false);
  };
  CLI::Option* const project = add("--compose", files, "FILE", "A Compose project; may be repeated; requires root");
  project->check([](const std::string& file) -> std::string {
    return is_compose_file(file) ? "" : "expected a file that ends with .yaml or .yml";
  });
  for (const char* const name : {"--cluster", "--context", "--namespace"}) {
    if (CLI::Option* const other = command.get_option_no_throw(name)) project->excludes(other);
  }
  add("--place", places, "NAME=ZONE",
      "Put an address, a DNS name, or a service or container of Compose into a zone; may be repeated");
  add("--exclude", excluded, "NAME", "Likewise, but it is independent of zones and never lost");
}

Status ComposeArguments::add_to(ClusterChoice& choice) const {
  if (!files.empty()) choice.more_files.assign(files.begin() + 1, files.end());
  ZQ_TRY(auto zones, parse_pairs(places, kPlaceOption));
  for (const std::string& name : excluded) zones[name] = kNeverLostZone;
  for (const auto& [name, zone] : zones) (names_an_address(name) ? choice.addresses : choice.zones)[name] = zone;
  return {};
}

Result<Cluster> find_cluster(const ClusterChoice& choice) {
  ZQ_TRY(Cluster cluster, read_cluster(choice));
  print_warnings(cluster.warnings);
  ZQ_RETURN_IF_ERROR(apply_choice(choice, cluster));
  return cluster;
}

Result<std::map<std::string, std::string>> declare_stores(const std::vector<std::string>& stores, Cluster& cluster) {
  std::map<std::string, std::string> zones;
  for (const std::string& store : stores) {
    if (names_an_address(store) && !stores_named(cluster, {store})) zones[store] = kStoreWithoutZone;
  }
  return declare_addresses(zones, cluster).transform([&] { return zones; });
}

Status add_workloads(Cluster& cluster, AgentUse agents) {
  for (const ServiceSpec& service : cluster.services) ZQ_RETURN_IF_ERROR(check_expressions(service));
  ZQ_RETURN_IF_ERROR(list_workloads(cluster, agents));
  const ServiceOptions& options = cluster.service_options;
  if (!(options.client_labels + options.client_account).empty() &&
      std::ranges::none_of(cluster.services,
                           [](const ServiceSpec& service) { return service.client_pods.has_value(); })) {
    return fail(ErrorCode::kInput,
                "cannot run the clients as pods: they have no request to a Kubernetes Service that admits them; check "
                "the labels against the NetworkPolicies, or pass a URL");
  }
  const std::vector<std::string> known = names_of(cluster.apps);
  for (const ServiceSpec& service : cluster.services) {
    for (const std::string& app : service.apps) {
      if (contains(known, app)) continue;
      return fail(ErrorCode::kInput, "{}: no app or workload has the name '{}'{}", service.position.to_string(), app,
                  nearest_hint(app, known, "there are"));
    }
  }
  return {};
}

}  // namespace zq
