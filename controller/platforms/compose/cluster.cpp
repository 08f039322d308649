#include "controller/platforms/compose/cluster.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_writer.h"
#include "controller/platforms/compose/inputs.h"
#include "controller/platforms/compose/model_yaml.h"
#include "controller/platforms/compose/project_secrets.h"
#include "controller/platforms/compose/sandbox/exposure.h"
#include "controller/platforms/compose/sandbox/host_paths.h"
#include "controller/platforms/compose/stores.h"
#include "controller/systems/common/json.h"
#include "controller/systems/files.h"
#include "experiments/format/cluster/compose_parse.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/cluster/signal_parse.h"
#include "experiments/format/recording/import.h"
#include "results/records/replicas.h"
#include "results/store/redact.h"

namespace zq::compose {
namespace {

constexpr std::uint32_t kFirstPlaceholder = 0xc6120001;  // 198.18.0.1, which RFC 2544 reserves for tests
constexpr std::size_t kDefaultZones = 3;
constexpr std::size_t kPathsInWarning = 5;

std::string toml_list(std::vector<std::string> texts) {
  for (std::string& text : texts) text = toml_string(text);
  return fmt::format("[{}]", fmt::join(texts, ", "));
}

std::string listed_text(const ComposeSpec& spec, const std::vector<Node>& nodes,
                        const std::map<std::string, std::vector<IpPrefix>>& networks = {}) {
  std::string text = fmt::format("{}[compose].\n[compose.listed]\nattached = {}\n", kListedHeading, spec.is_attached);
  for (const auto& [network, subnets] : networks) {
    for (const IpPrefix& subnet : subnets)
      text += fmt::format("subnets.\"{}\" = {}\n", subnet.to_string(), toml_string(network));
  }
  std::map<std::string, std::string> zones;
  for (const Node& node : nodes) {
    std::vector<std::string> addresses;
    for (const IpPrefix& host : node.addresses) addresses.push_back(host.address().to_string());
    zones[node.zone] += fmt::format("  {{ name = \"{}\", roles = {}, addresses = {} }},\n", node.name,
                                    toml_list(node.roles), toml_list(addresses));
  }
  text += "\n[[region]]\nname = \"local\"\n";
  for (const auto& [zone, lines] : zones)
    text += fmt::format("\n[[region.zone]]\nname = \"{}\"\nnode = [\n{}]\n", zone, lines);
  return text;
}

// Returns the nodes that a URL or a HOST:PORT names.
Result<std::set<std::string>> entry_points(const std::string& target, const std::vector<Container>& containers) {
  std::set<std::string> nodes;
  const Url url = parse_url(target);
  if (url.host.empty() || target.find("//{") != std::string::npos || !is_name_character(target.front())) return nodes;
  std::vector<std::string> services;
  std::string hint;
  for (const Container& container : containers) {
    if (!container.owns_network) continue;
    if (container.host_names.contains(lower_case(url.host))) nodes.insert(container.node);
    add_once(services, container.service);
    if (const auto port = container.published.find(std::to_string(url.port)); port != container.published.end())
      hint = fmt::format("; the clients run inside its networks, so write {}:{}", container.service, port->second);
  }
  if (!nodes.empty()) return nodes;
  if (const auto sharer = std::ranges::find(containers, lower_case(url.host), &Container::service);
      sharer != containers.end() && !sharer->owns_network) {
    const auto owner = std::ranges::find(containers, sharer->node, &Container::name);
    return fail(ErrorCode::kInput,
                "cannot send requests to '{}': its `network_mode` leaves it no network of its own; {}", url.host,
                owner == containers.end() ? "remove that key in a further --compose file"
                                          : "it listens in that of " + owner->service + ", so use that name");
  }
  return fail(ErrorCode::kInput, "cannot send requests to '{}': no container of the project has that name{}", url.host,
              hint.empty() ? nearest_hint(url.host, services, "it has") : hint);
}

// Returns the zones that the user has chosen, by node. An option beats a label, and that of a node beats its service's.
Result<std::map<std::string, std::string>> chosen_zones(const ComposeSpec& spec,
                                                        const std::vector<Container>& containers) {
  std::map<std::string, std::string> zones;
  std::vector<std::string> names;
  for (const Container& container : containers) {
    if (!container.zone.empty() && (container.owns_network || !zones.contains(container.node)))
      zones[container.node] = container.zone;
  }
  for (const Container& container : containers) {
    for (const std::string& name : {container.service, container.name()}) {
      add_once(names, name);
      if (spec.zones.contains(name)) zones[container.node] = spec.zones.at(name);
    }
  }
  zones.erase("");
  for (const std::string& name : names_of(spec.zones)) {
    if (contains(names, name)) continue;
    return fail(ErrorCode::kInput, "cannot place or exclude '{}': the project has no such service or container{}", name,
                nearest_hint(name, names, "it has"));
  }
  for (auto& [node, zone] : zones) {
    zone = plain_name(zone, NameRule::kPlain);
    if (zone.empty())
      return fail(ErrorCode::kInput, "cannot place {}: its zone has no name; use letters and digits", node);
  }
  return zones;
}

// Returns what replicas have in common.
std::string family_of(const Node& node) { return without_numbers(node.name); }

// Each family of containers is an application, unless one of them may be a store or runs a [[system]].
void add_applications(Cluster& cluster, const std::vector<Container>& containers, const nlohmann::json& model) {
  NodeSet stores;
  for (const SystemSpec& system : cluster.systems)
    stores.merge(system.nodes.resolve(cluster, {}, nullptr).value_or(NodeSet()));
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    cluster.applications[family_of(cluster.nodes[id])].insert(id);
    for (const Container& container : containers) {
      if (container.node == cluster.nodes[id].name && may_be_store(model, container.service)) stores.insert(id);
    }
  }
  for (const NodeId id : stores) cluster.applications.erase(family_of(cluster.nodes[id]));
}

// Gives the remaining nodes a zone in turn, but keeps those of a family apart. The entry points come last, so that the
// others have the same zones whether or not those are spared.
void spread_over_zones(std::vector<Node>& nodes, const std::set<std::string>& entries) {
  std::set<std::string> names;
  for (const Node& node : nodes) {
    if (!node.zone.empty() && node.zone != kNeverLostZone) names.insert(node.zone);
  }
  if (names.size() < 2) {
    for (char letter = 'a'; names.size() < kDefaultZones; ++letter) names.emplace(1, letter);
  }
  std::vector<std::string> turns(names.begin(), names.end());
  std::vector<std::reference_wrapper<Node>> order(nodes.begin(), nodes.end());
  std::ranges::stable_partition(order, [&](const Node& node) { return !entries.contains(node.name); });
  for (Node& node : order) {
    if (!node.zone.empty()) continue;
    const auto relatives_in = [&](const std::string& zone) {
      return std::ranges::count_if(
          nodes, [&](const Node& other) { return other.zone == zone && family_of(other) == family_of(node); });
    };
    const auto best = std::ranges::min_element(turns, {}, relatives_in);
    node.zone = *best;
    std::rotate(best, best + 1, turns.end());
  }
}

std::vector<Node> nodes_of(const std::vector<Container>& containers, std::map<std::string, std::string> zones,
                           const std::set<std::string>& entries) {
  std::vector<Node> nodes;
  for (const Container& owner : containers) {
    if (!owner.owns_network) continue;
    const IpAddress placeholder = IpAddress::from_v4(kFirstPlaceholder + static_cast<std::uint32_t>(nodes.size()));
    Node& node = nodes.emplace_back();
    node.name = owner.node;
    node.zone = zones[owner.node];
    node.addresses = {IpPrefix::host(placeholder)};
    for (const Container& container : containers) {
      // The role `master` would make the node a voter.
      if (container.node == node.name && container.service != "master")
        add_once(node.roles, plain_name(container.service, NameRule::kPlain));
    }
  }
  spread_over_zones(nodes, entries);
  return nodes;
}

// Returns the entry points that stay outside the zones, although the user has not said so. A balancer is no store, and
// has servers in several zones. Only the runs can show that it connects to them.
std::set<std::string> entries_to_spare(const ComposeSpec& spec, const std::vector<Container>& containers,
                                       const std::set<std::string>& entries, std::map<std::string, std::string> zones) {
  std::set<std::string> spared = entries;
  std::erase_if(spared, [&](const std::string& node) { return zones.contains(node); });
  if (!spec.lost_entries) return spared;
  const nlohmann::json model = parse_json(spec.model);
  for (const Container& container : containers) {
    if (container.owns_network &&
        (spec.lost_entries->contains(container.node) || may_be_store(model, container.service)))
      spared.erase(container.node);
  }
  for (const std::string& node : spared) zones.emplace(node, kNeverLostZone);
  std::set<std::string> behind;
  for (const Node& node : nodes_of(containers, zones, entries)) behind.insert(node.zone);
  behind.erase(kNeverLostZone);
  return behind.size() > 1 ? spared : std::set<std::string>();
}

// The callers of an entry point are outside the zones, so its clients run beside it. A name of a container that can be
// lost is an internal one, which all containers on its networks may call.
void add_host_names(Cluster& cluster, const std::vector<Container>& containers) {
  std::map<std::string, NodeSet>&clients = cluster.callers, &servers = cluster.servers;
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    const Container& client = *std::ranges::find(containers, cluster.nodes[id].name, &Container::name);
    for (const std::string& name : client.host_names) servers[name].insert(id);
    const auto is_shared = [&](const auto& network) { return client.networks.contains(network.first); };
    for (const Container& server : containers) {
      if (std::ranges::none_of(server.networks, is_shared)) continue;
      for (const std::string& name : server.host_names) clients[name].insert(id);
    }
  }
  for (const auto& [name, nodes] : servers) {
    if (std::ranges::all_of(nodes, [&](NodeId id) { return cluster.nodes[id].zone == kNeverLostZone; }))
      clients[name] = nodes;
  }
}

// Reads what listing the containers needs. The parser reports the other mistakes once the file has its nodes.
Result<ComposeSpec> read_head(const std::string& path, const std::string& text, std::vector<std::string>& urls) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the cluster file", report);
  for (const char* const key : {"region", "testbed", "nodes_from"})
    root.refuse(key, "'{}' cannot be combined with [compose]; remove one of them", key);
  Cluster head;
  head.path = path;
  if (auto table = root.table("compose")) read_compose(*table, head);
  std::ranges::move(targets_of_services(root), std::back_inserter(urls));
  ZQ_RETURN_IF_ERROR(report.status());
  return head.compose() != nullptr ? *head.compose() : ComposeSpec();
}

Result<std::vector<std::string>> targets_of_arguments(const std::vector<std::string>& arguments) {
  std::vector<std::string> targets = arguments;
  std::erase_if(targets, names_steps);
  for (const std::string& path : arguments | std::views::filter(names_steps)) {
    ZQ_TRY(const std::string text,
           names_service_file(path)
               ? read_text_file(path)
               : import_recording(path).transform([](const ImportedSteps& steps) { return steps.text; }));
    ZQ_TRY(const TomlValue document, parse_toml(text, path));
    TomlReport report(text);  // parsing the services reports their mistakes
    TomlTable root(document, "", report);
    std::ranges::move(targets_of_services(root), std::back_inserter(targets));
  }
  return targets;
}

// A HOST:PORT such as httpd:80 is no URL, and neither is the path of a step.
bool is_http_target(const std::string& target) {
  const std::string lower = lower_case(target);
  return lower.starts_with("http://") || lower.starts_with("https://");
}

// Returns nothing if there are several, because one base cannot stand for them all.
std::string only_http_server(const std::vector<std::string>& targets) {
  std::set<std::string> servers;
  for (const std::string& url : targets | std::views::filter(is_http_target)) servers.insert(parse_url(url).server);
  return servers.size() == 1 ? *servers.begin() : "";
}

// A browser has used the port that the project publishes. Returns nothing if the URL is not on such a port.
std::string base_behind_port(const std::string& target, const std::vector<Container>& containers) {
  const Url url = parse_http_url(target);
  const Result<IpAddress> address = IpAddress::parse(url.host);
  if (url.host != "localhost" && !url.host.ends_with(".localhost") && !(address && address->means_this_machine()))
    return "";
  for (const Container& container : containers) {
    if (const auto port = container.published.find(std::to_string(url.port)); port != container.published.end())
      return fmt::format("{}://{}:{}", url.scheme, container.service, port->second);
  }
  return "";
}

Status read_model(const Engine& engine, ComposeSpec& spec) {
  const std::vector<std::string>& files = spec.files;
  std::vector<std::string> arguments;
  for (const std::string& file : files) {
    if (std::error_code error; !std::filesystem::is_regular_file(file, error))
      return fail(ErrorCode::kInput, "there is no Compose file {}", file);
    arguments.insert(arguments.end(), {"--file", file});
  }
  ZQ_TRY(const VariableFiles variables, check_project_files(files, std::bind_front(interpolate, engine)));
  arguments.emplace_back("config");
  const Result<nlohmann::json> model = engine.compose(arguments).and_then(model_of_yaml);
  if (!model) {
    return fail(ErrorCode::kInput, "cannot read the Compose project of {}: {}", files.front(),
                without_values_of(variables.all, model.error().message));
  }
  for (const std::string& secret : secrets_of(*model, variables.all)) remember_secret(secret);
  spec.model = json_indented(*model);
  spec.env_files = variables.of_projects;
  return {};
}

// No sandbox holds a provider, which may make a database in a cloud.
Status refuse_providers(const nlohmann::json& model) {
  for (const auto& service : members_at(model, {"services"}).items()) {
    if (!service.value().contains("provider")) continue;
    return fail(ErrorCode::kInput,
                "cannot copy the service {}: its `provider` would make resources outside the copy; replace it with a "
                "container in a further --compose file, or start the project yourself",
                service.key());
  }
  return {};
}

// Projects in two folders can have the same name.
Status check_origin(const Engine& engine, const Container& container, const std::vector<std::string>& files) {
  constexpr const char* kFormat = R"(--format={{index .Config.Labels "com.docker.compose.project.config_files"}})";
  ZQ_TRY(const std::string origin, engine.docker({"inspect", kFormat, container.id}));
  for (const std::string_view file : split(trim(origin), ',')) {
    if (std::error_code missing; std::filesystem::equivalent(file, files.front(), missing)) return {};
  }
  return fail(
      ErrorCode::kInput,
      "cannot use {}: a running project of the same name comes from {}; pass that file, or set COMPOSE_PROJECT_NAME",
      files.front(), to_plain_text(trim(origin)));
}

// Compose reads an override file by itself only if no file is named.
void warn_of_override(Cluster& cluster) {
  const std::vector<std::string>& files = cluster.compose()->files;
  for (const char* const ending : {".override.yaml", ".override.yml"}) {
    const std::string file = std::filesystem::path(files.front()).replace_extension(ending);
    if (std::error_code missing; std::filesystem::exists(file, missing) && !contains(files, file))
      cluster.warnings.push_back(
          fmt::format("{} is not used; add it with --compose, or to `files` in [compose]", file));
  }
}

// The prompt for a copy lists all that it shares; see describe_exposure().
void warn_of_mounts(Cluster& cluster, const ComposeSpec& spec) {
  if (const std::vector<std::string> lacking = lacking_files(parse_json(spec.model)); !lacking.empty()) {
    cluster.warnings.push_back(
        fmt::format("cannot find {} for the project's `secrets` or `configs`; a copy needs each file that it uses",
                    join_and(lacking, kPathsInWarning)));
  }
  if (spec.shared.empty()) return;
  cluster.warnings.push_back(
      fmt::format("a copy of the project counts as a real cluster, because it can change your {}",
                  join_and(spec.shared, kPathsInWarning)));
}

void warn_of_gaps(Cluster& cluster, const std::vector<Container>& planned, const std::vector<Container>& running) {
  for (const Container& container : planned) {
    const auto found = std::ranges::find(running, container.service, &Container::service);
    if (found == running.end()) {
      add_once(cluster.warnings, "the project runs without its service " + container.service);
    } else if (found->log.empty()) {
      add_once(cluster.warnings,
               fmt::format("cannot read the logs of {}: its driver is not json-file", found->service));
    }
  }
}

}  // namespace

Result<std::string> interpolate(const Engine& engine, const std::string& text,
                                const std::vector<std::string>& env_files) {
  std::vector<std::string> arguments{"--env-file=/dev/null"};
  for (const std::string& file : env_files) arguments.push_back("--env-file=" + file);
  arguments.insert(arguments.end(), {"--project-name=text", "--file=-", "config", "--format=json"});
  nlohmann::json project;
  project["services"]["text"] = {{"image", "none"}, {"hostname", text}};
  const Result<std::string> model = engine.compose(arguments, {.input = json_line(project)});
  if (model) return text_at(parse_json(*model), {"services", "text", "hostname"});
  return fail(ErrorCode::kInput, "cannot resolve the path {} of a Compose file: {}", text, model.error().message);
}

bool has_compose_table(const std::string& text) {
  const auto document = parse_toml(text, "");
  TomlReport report(text);
  return document && TomlTable(*document, "", report).has("compose");
}

std::string likely_entry(const Cluster& cluster) {
  const nlohmann::json model = parse_json(cluster.compose()->model);
  for (const Container& container : planned_containers(model)) {
    if (!container.published.empty() && !may_be_store(model, container.service))
      return container.service + ":" + container.published.begin()->second;
  }
  return "SERVICE:PORT";
}

std::vector<std::string> single_containers(const Cluster& cluster) {
  std::vector<std::string> names;
  for (const Node& node : cluster.nodes) {
    if (node.zone != kNeverLostZone && std::ranges::count(cluster.nodes, family_of(node), family_of) == 1)
      names.push_back(node.name);
  }
  return names;
}

Result<Cluster> read_cluster(const std::string& path, const std::string& text, const Options& options) {
  ComposeSpec spec{.files = {path}};
  ZQ_TRY(std::vector<std::string> urls, targets_of_arguments(options.urls));
  if (!text.empty()) {
    ZQ_TRY(spec, read_head(path, text, urls));
  }
  spec.files.insert(spec.files.end(), options.more_files.begin(), options.more_files.end());
  for (std::error_code error; std::string & file : spec.files)
    file = std::filesystem::absolute(file, error).lexically_normal();
  for (const auto& [name, zone] : options.zones) spec.zones[name] = zone;
  spec.lost_entries = options.lost_entries;
  ZQ_TRY(const Engine engine, Engine::connect());
  spec.engine = engine.host;
  spec.has_systemd_cgroups = engine.has_systemd_cgroups;
  ZQ_RETURN_IF_ERROR(read_model(engine, spec));
  const nlohmann::json model = parse_json(spec.model);
  ZQ_RETURN_IF_ERROR(check_dockerfiles(model));
  const std::string project = text_at(model, {"name"});
  const std::vector<Container> planned = planned_containers(model);
  ZQ_TRY(std::vector<Container> running, read_containers(engine, project));
  std::erase_if(running, [](const Container& container) { return container.has_ended(); });
  spec.is_attached = !running.empty();
  if (!spec.is_attached) ZQ_RETURN_IF_ERROR(refuse_providers(model));
  std::vector<std::string> excluded = names_of(spec.zones);
  std::erase_if(excluded, [&](const std::string& name) { return spec.zones.at(name) != kNeverLostZone; });
  const std::string head = !text.empty() ? text
                                         : fmt::format("name = \"{}\"\n\n[compose]\nfiles = {}\nexclude = {}\n",
                                                       short_name(project), toml_list(spec.files), toml_list(excluded));
  // A file of steps may have been imported from a recording.
  const bool are_recorded = !options.urls.empty() && std::ranges::all_of(options.urls, names_steps);
  const std::string recorded = are_recorded ? only_http_server(urls) : "";
  const std::string base = options.base.empty() ? base_behind_port(recorded, planned) : options.base;
  if (!base.empty()) std::ranges::replace_if(urls, is_http_target, base);
  ZQ_TRY(Cluster cluster, cluster_of(path, head, spec, spec.is_attached ? running : planned, urls));
  cluster.service_options.base = base;
  // Many applications accept only the address that they are set up for.
  if (base != options.base) cluster.service_options.headers["Host"] = recorded.substr(recorded.rfind('/') + 1);
  warn_of_override(cluster);
  if (!spec.is_attached) return cluster;
  ZQ_RETURN_IF_ERROR(check_origin(engine, running.front(), spec.files));
  warn_of_gaps(cluster, planned, running);
  return with_addresses(std::move(cluster), running);
}

Result<Cluster> cluster_of(const std::string& path, const std::string& head, ComposeSpec spec,
                           const std::vector<Container>& containers, const std::vector<std::string>& urls) {
  ZQ_TRY(auto zones, chosen_zones(spec, containers));
  std::set<std::string> entries;
  for (const std::string& url : urls) {
    ZQ_TRY(std::set<std::string> named, entry_points(url, containers));
    entries.merge(named);
  }
  std::set<std::string> spared = entries_to_spare(spec, containers, entries, zones);
  std::set<std::string> placed;
  for (const Container& container : containers) {
    if (container.owns_network && !zones.contains(container.node) && !spared.contains(container.node))
      placed.insert(container.node);
  }
  for (const std::string& node : spared) zones.emplace(node, kNeverLostZone);
  const std::vector<Node> nodes = nodes_of(containers, zones, entries);
  if (std::ranges::count(nodes, std::string(kNeverLostZone), &Node::zone) == std::ssize(nodes)) {
    return fail(ErrorCode::kInput,
                "cannot lose any container of {}: each is an entry point, is excluded or has no network of its own; "
                "add the stores as services, or give the containers zones with --place or the label "
                "topology.kubernetes.io/zone",
                path);
  }
  ZQ_TRY(Cluster cluster, parse_cluster(head + listed_text(spec, nodes), path));
  ZQ_RETURN_IF_ERROR(refuse_health_checks(cluster));
  cluster.placed = std::move(placed);
  cluster.spared_entries = std::move(spared);
  for (const Container& container : containers) {
    if (container.node.empty()) add_once(spec.unfiltered, container.service);
  }
  if (!spec.is_attached) {
    spec.shared = shared_with_copy(parse_json(spec.model));
    warn_of_mounts(cluster, spec);
  }
  add_host_names(cluster, containers);
  if (!spec.is_attached && spec.shared.empty()) add_applications(cluster, containers, parse_json(spec.model));
  cluster.testbed->compose = std::move(spec);
  return cluster;
}

Result<Cluster> with_addresses(Cluster cluster, const std::vector<Container>& containers) {
  const auto refuse = [&](const std::string& node, std::string_view why) {
    return fail(ErrorCode::kRefused,
                "cannot use the project {}: its container {} {}; repeat the command once `docker compose ps` shows no "
                "more changes",
                cluster.name, node, why);
  };
  cluster.networks.clear();
  for (Node& node : cluster.nodes) node.addresses.clear();
  for (const Container& container : containers) {
    if (!container.owns_network || container.has_ended()) continue;
    const auto node = std::ranges::find(cluster.nodes, container.node, &Node::name);
    if (node == cluster.nodes.end()) return refuse(container.node, "is new");
    for (const auto& [network, addresses] : container.networks) {
      for (const Container::Address& address : addresses) {
        node->addresses.push_back(IpPrefix::host(address.host));
        add_once(cluster.networks[network], address.subnet);
      }
    }
  }
  for (const Node& node : cluster.nodes) {
    if (node.addresses.empty()) return refuse(node.name, "is not running");
  }
  cluster.text = head_of(cluster) + listed_text(*cluster.compose(), cluster.nodes, cluster.networks);
  return cluster;
}

Result<Cluster> arranged_like(const Cluster& stored, const Cluster& given) {
  Options options{.zones = stored.compose()->zones};
  for (const Node& node : stored.nodes) options.zones[node.name] = node.zone;
  const std::vector<std::string>& files = stored.compose()->files;
  if (given.compose()->files == std::vector{files.front()}) options.more_files.assign(files.begin() + 1, files.end());
  ZQ_TRY(Cluster cluster, read_cluster(given.path, is_compose_file(given.path) ? "" : head_of(given), options));
  cluster.limits = given.limits;
  const bool is_running = !given.networks.empty();
  for (Node& node : cluster.nodes) {
    const Node* const before = stored.find_node(node.name);
    const Node* const now = given.find_node(node.name);
    const bool has_address = before != nullptr && (is_running ? now != nullptr && now->addresses == before->addresses
                                                              : !stored.is_attached());
    if (!has_address) {
      return fail(ErrorCode::kInput,
                  "cannot repeat the run: {} no longer has its address of that run; run `zonequake survive` again",
                  node.name);
    }
    node.addresses = before->addresses;
  }
  cluster.networks = stored.networks;
  return cluster;
}

}  // namespace zq::compose
