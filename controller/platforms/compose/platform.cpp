#include "controller/platforms/compose/platform.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include "agent/base/url.h"
#include "agent/os/file.h"
#include "agent/toml/hint.h"
#include "agent/toml/toml_document.h"
#include "controller/platforms/compose/cluster.h"
#include "controller/platforms/compose/container_events.h"
#include "controller/platforms/compose/container_programs.h"
#include "controller/platforms/compose/failover/means.h"
#include "controller/platforms/compose/fix/container_libraries.h"
#include "controller/platforms/compose/last_lines.h"
#include "controller/platforms/compose/running.h"
#include "controller/platforms/compose/sandbox/exposure.h"
#include "controller/platforms/compose/sandbox/inside.h"
#include "controller/platforms/testbed/project.h"
#include "controller/platforms/testbed/sandbox.h"
#include "controller/platforms/testbed/testbed.h"
#include "controller/run/context.h"
#include "controller/systems/client_libraries.h"
#include "controller/systems/files.h"
#include "results/records/replicas.h"

namespace zq::compose {
namespace {

// The host translates the ports that a Compose project publishes, where no agent sees it.
void follow_published_ports(const Cluster& cluster, std::vector<ConnectionGroup>& groups) {
  std::set<std::string> of_host;
  for (const IpAddress& address : addresses_of_machine()) of_host.insert(address.to_string());
  for (const Container& container : planned_containers(parse_json(cluster.compose()->model))) {
    const Node* const node = cluster.find_node(container.node);
    if (node == nullptr || node->addresses.empty()) continue;
    for (ConnectionGroup& group : groups) {
      if (group.inbound || !group.peer_node.empty() || !of_host.contains(group.address)) continue;
      const auto target = container.published.find(std::to_string(group.port));
      if (target == container.published.end()) continue;
      group.dialed_address = group.address;
      group.dialed_port = group.port;
      group.address = node->addresses.front().address().to_string();
      group.port = parse_port(target->second).value_or(group.port);
      group.peer_node = node->name;
    }
  }
}

// The role of a node is its Compose service. Sidecars are told apart by their programs.
void name_owners_by_service(const Cluster& cluster, auto& records) {
  for (auto& record : records) {
    const std::vector<std::string>& roles = cluster.find_node(record.node)->roles;
    if (record.owner.starts_with(kContainerOwner)) record.owner = roles.size() == 1 ? roles.front() : record.program;
  }
}

// Only a run shows whether they are the members of one store. Two instances are mostly none, and have no better place.
std::vector<std::string> describe_lost_majorities(const Cluster& cluster) {
  constexpr std::size_t kLeastMembers = 3;
  std::map<std::string, std::size_t> members;
  std::map<std::pair<std::string, std::string>, std::vector<std::string>> chosen;  // by family and zone
  for (const Node& node : cluster.nodes) {
    ++members[without_numbers(node.name)];
    if (cluster.placed.contains(node.name)) chosen[{without_numbers(node.name), node.zone}].push_back(node.name);
  }
  std::vector<std::string> lines;
  for (const auto& [place, nodes] : chosen) {
    const auto& [family, zone] = place;
    if (members[family] < kLeastMembers || 2 * nodes.size() < members[family]) continue;
    lines.push_back(fmt::format(
        "warning: zonequake has put {} of the {} instances of {} into zone {}; if they need a majority, spread them "
        "with --place",
        nodes.size(), members[family], family, zone));
  }
  return lines;
}

class ContainerWatch final : public PlatformWatch {
 public:
  ContainerWatch(const RunContext& run, std::vector<Container> inspected, std::span<const LibrarySpec> known)
      : run_(run),
        inspected_(std::move(inspected)),
        programs_(read_container_programs(inspected_)),
        libraries_(read_container_libraries(inspected_, known)) {}

  [[nodiscard]] std::optional<ProjectContainers> containers() const override {
    ProjectContainers described = describe_containers(run_.cluster, testbed::running_containers(run_.site, inspected_));
    described.libraries = libraries_;
    return described;
  }
  // Without an answer from Docker, the connections still show a server that is gone.
  void add_ended_instances(RecordedInstances& records) const override {
    const auto now = testbed::project_containers(run_.cluster);
    if (!now) return;
    add_container_events(inspected_, *now, {to_ns(run_.clock.now()), run_.clock.wall_ns()}, records);
    add_ended_programs(*now, programs_, read_container_programs(*now), run_.clock.now(), records);
  }

 private:
  const RunContext& run_;
  std::vector<Container> inspected_;
  ContainerPrograms programs_;
  std::vector<UsedLibrary> libraries_;
};

class ComposePlatform final : public Platform {
 public:
  Result<std::optional<Cluster>> read(const ClusterChoice& choice, const std::string& text) const override {
    if (!is_compose_file(choice.cluster) && !has_compose_table(text)) return std::nullopt;
    if (is_compose_file(choice.cluster) &&
        ("\n" + read_text_file(choice.cluster).value_or("")).find("\napiVersion:") != std::string::npos) {
      return fail(ErrorCode::kInput,
                  "cannot use {}: it has Kubernetes manifests, not a Compose project; apply them, and pass --namespace",
                  choice.cluster);
    }
    const std::vector<std::string> removed =
        ::geteuid() == 0 ? remove_abandoned_testbeds() : std::vector<std::string>();
    ZQ_TRY(Cluster cluster,
           read_cluster(choice.cluster, text,
                        {choice.more_files, choice.zones, choice.urls, choice.lost_entries, choice.base}));
    cluster.warnings.insert(cluster.warnings.begin(), removed.begin(), removed.end());
    const Result<Testbed> running = Testbed::open(cluster);
    if (running && running->check_environment(cluster)) ZQ_RETURN_IF_ERROR(update_nodes(cluster));
    return cluster;
  }

  Status choose(const ClusterChoice& choice, Cluster& cluster) const override {
    if (has(cluster) || choice.zones.empty()) return {};
    return fail(ErrorCode::kInput,
                "cannot place or exclude '{}': it is no address or DNS name, and {} is no Compose project",
                choice.zones.begin()->first, cluster.path);
  }

  [[nodiscard]] bool has(const Cluster& cluster) const override { return cluster.compose() != nullptr; }

  [[nodiscard]] std::vector<std::string> describe_choices(const Cluster& cluster,
                                                          bool has_managed_stores) const override {
    std::map<std::string, std::vector<std::string>> zones;
    for (const Node& node : cluster.nodes) zones[node.zone].push_back(node.name);
    std::vector<std::string> lines;
    for (const auto& [zone, nodes] : zones) lines.push_back(fmt::format("zone {}: {}", zone, fmt::join(nodes, ", ")));
    if (const ProjectContainers containers = describe_containers(cluster, {}); !containers.not_nodes.empty())
      lines.push_back("in no zone, because of `network_mode`: " + join_and(containers.not_nodes));
    lines.append_range(describe_lost_majorities(cluster));
    const std::vector<std::string> singles = single_containers(cluster);
    if (singles.empty() || has_managed_stores || cluster.nodes.size() == 1) return lines;
    constexpr std::size_t kSinglesShown = 8;
    lines.push_back(
        fmt::format("without a replica: {}; if a store is managed in production, test it with `zonequake failover`, "
                    "or pass --managed NAME",
                    join_and(singles, kSinglesShown)));
    if (singles.size() + zones[kNeverLostZone].size() == cluster.nodes.size())
      lines.emplace_back(
          "no container seems to have a replica that could take over; the test shows what each loss does");
    return lines;
  }

  [[nodiscard]] std::vector<std::string> describe_exposure(const Cluster& cluster) const override {
    return compose::describe_exposure(cluster);
  }

  // A declared address is a server outside the project, and a container at its CPU limit hides other waits.
  [[nodiscard]] bool can_run_side_by_side(const Cluster& cluster) const override {
    const nlohmann::json model = parse_json(cluster.compose()->model);
    const auto has_own_ports = [](const nlohmann::json& service) { return service.contains("ports"); };
    const auto has_own_addresses = [](const nlohmann::json& network) {
      return members_at(network, {"ipam"}).contains("config");
    };
    return cluster.externals.empty() && cluster.compose()->unfiltered.empty() && !limits_cpu(model) &&
           (!cluster.testbed->publishes_ports ||
            std::ranges::none_of(members_at(model, {"services"}), has_own_ports)) &&
           std::ranges::none_of(members_at(model, {"networks"}), has_own_addresses);
  }

  [[nodiscard]] const FailoverMeans* failover_means() const override { return &means_of_copy(); }

  Status choose_like(const RunRecord& original, Cluster& cluster) const override {
    if (!has_compose_table(original.cluster_text)) return {};
    ZQ_TRY(const Cluster stored, parse_cluster_offline(original.cluster_text, original.cluster_path));
    ZQ_TRY(cluster, arranged_like(stored, cluster));
    return {};
  }

  Status allow_declared_hosts(const Cluster& cluster) const override {
    if (cluster.is_attached()) return {};
    ZQ_TRY(testbed::State state, testbed::load_state(cluster.testbed_name()));
    return testbed::allow_declared_hosts(cluster, state);
  }

  [[nodiscard]] std::set<BlockedCall> blocked_calls(const Cluster& cluster) const override {
    const Result<testbed::State> state = testbed::load_state(cluster.testbed_name());
    return state && state->project ? testbed::blocked_calls(*state->project) : std::set<BlockedCall>();
  }

  [[nodiscard]] std::vector<std::string> last_lines(const Cluster& cluster, const std::string& url) const override {
    std::set<std::string> entries;
    if (const auto named = cluster.servers.find(lower_case(parse_url(url).host)); named != cluster.servers.end()) {
      for (const NodeId id : named->second) entries.insert(cluster.nodes[id].name);
    }
    return last_lines_of_failed(testbed::project_containers(cluster).value_or(std::vector<Container>()), entries);
  }

  Status update_nodes(Cluster& cluster) const override {
    ZQ_TRY(const std::vector<Container> containers, testbed::project_containers(cluster));
    ZQ_TRY(cluster, with_addresses(cluster, containers));
    return {};
  }

  Result<std::unique_ptr<PlatformWatch>> watch(const RunContext& run) const override {
    ZQ_TRY(std::vector<Container> inspected, testbed::project_containers(run.cluster));
    ZQ_TRY(const std::vector<LibrarySpec> known, load_client_libraries(run.options.library_files));
    return std::make_unique<ContainerWatch>(run, std::move(inspected), known);
  }

  void complete_connections(const Cluster& cluster, RecordedConnections& records) const override {
    name_owners_by_service(cluster, records.groups);
    name_owners_by_service(cluster, records.listeners);
    follow_published_ports(cluster, records.groups);
  }
};

}  // namespace

const Platform& platform() {
  static const ComposePlatform instance;
  return instance;
}

}  // namespace zq::compose
