// Parses and validates cluster files.
#include "experiments/format/cluster/cluster_parse.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "agent/toml/value_reader.h"
#include "experiments/format/cluster/address_check.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/cluster/compose_parse.h"
#include "experiments/format/cluster/notice_parse.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/cluster/signal_parse.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

constexpr std::size_t kLongestUnixPath = 107;  // sun_path holds 108 bytes, including the NUL
constexpr std::int64_t kMostReplicas = 100'000;

// Accepts "host:port", "[v6]:port" and "unix:/path".
bool is_agent_endpoint(std::string_view text) {
  if (text.starts_with("unix:")) {
    const std::string_view path = text.substr(5);
    return path.starts_with('/') && path.size() <= kLongestUnixPath;
  }
  return split_host_port(text).has_value();
}

class ClusterReader {
 public:
  ClusterReader(Cluster& cluster, const KnownKinds& kinds, const LookUpNames& look_up, TomlReport& report)
      : cluster_(cluster), kinds_(kinds), look_up_(look_up), report_(report) {}

  void read(TomlTable root) {
    UniqueNames own_name("cluster");
    cluster_.name = read_name(root, "name", NameRule::kPlain, "cluster", own_name);
    auto testbed = root.table("testbed");
    has_testbed_ = root.has("testbed") || root.has("compose");
    if (testbed) read_testbed(*testbed);
    if (auto table = root.table("compose")) read_compose(*table, cluster_);
    if (root.has("nodes_from")) root.ignore("pod_cidrs");
    root.ignore("nodes_from");       // controller/platforms/kubernetes/current_nodes.h has appended the nodes
    root.strings("system_folders");  // controller/systems/files.h has added them to the kinds
    read_regions(root);
    cluster_.externals = externals_.read_externals(root, cluster_);
    if (testbed) {
      auto links = read_links(*testbed, cluster_);
      if (cluster_.testbed) cluster_.testbed->links = std::move(links);
      testbed->finish();
    }
    // Node references are checked only if all nodes parsed, to avoid follow-up errors.
    const bool nodes_known = report_.empty();
    read_systems(root, nodes_known);
    read_apps(root);
    read_exemptions(root);
    if (auto limits = root.table("limits")) read_limits(*limits);
    const std::filesystem::path folder = std::filesystem::path(cluster_.path).parent_path();
    cluster_.hooks = read_hooks(root, folder);
    cluster_.inventory = read_command(root, "inventory", folder, {});
    RequestContext requests{.cluster = cluster_, .folder = folder, .nodes_known = nodes_known};
    cluster_.services = read_services(root, requests);
    cluster_.signals = read_signals(root, requests);
    cluster_.notices = read_notices(root, folder, /*of_game_day=*/false);
    root.finish();
  }

 private:
  void read_testbed(TomlTable& table) {
    const auto recipe = table.required_string("recipe", "the path of the testbed's recipe");
    auto parameters = table.scalars("parameters");
    if (!recipe) return;
    const std::filesystem::path folder = std::filesystem::path(cluster_.path).parent_path();
    const std::filesystem::path path = folder / recipe->value;
    std::error_code error;
    const std::filesystem::path whole = std::filesystem::absolute(path, error);
    cluster_.testbed = TestbedSpec{(error ? path : whole).lexically_normal(), {}, recipe->position};
    cluster_.testbed->parameters = std::move(parameters);
  }

  void read_limits(TomlTable& table) {
    ClusterLimits& limits = cluster_.limits;
    limits.max_zones_cut = table.integer("max_zones_cut", {0, 1000});
    limits.quorum_loss = table.boolean("quorum_loss");
    limits.node_kills = table.boolean("node_kills");
    limits.evictions = table.boolean("evictions");
    limits.sparing = table.boolean("sparing");
    limits.lost_writes = table.boolean("lost_writes");
    limits.bystanders = table.boolean("bystanders");
    limits.max_fault_length = table.duration("max_fault_length");
    table.finish();
  }

  void read_regions(TomlTable& root) {
    if (root.lacks("region")) {
      report_.add(root.position(),
                  "the cluster has no [[region]]; expected at least one, with "
                  "[[region.zone]] and [[region.zone.node]] in it");
    }
    for (TomlTable& region : root.tables("region")) {
      const std::string name = read_name(region, "name", NameRule::kPlain, "region", region_names_);
      cluster_.regions.push_back(name);
      if (region.lacks("zone")) {
        report_.add(region.position(), "region '{}' has no [[region.zone]]", name);
      }
      for (TomlTable& zone : region.tables("zone")) read_zone(zone, name);
      region.finish();
    }
    look_up_addresses();
    check_addresses_apart(std::move(addresses_), cluster_, report_);
  }

  void read_zone(TomlTable& table, const std::string& region) {
    Zone zone;
    zone.position = table.position();
    zone.region = region;
    zone.name = read_name(table, "name", NameRule::kPlain, "zone", zone_names_);
    zone.subnets = externals_.read_prefixes(table, "subnets");
    if (table.lacks("node")) {
      report_.add(table.position(), "zone '{}' has no [[region.zone.node]]", zone.name);
    }
    for (TomlTable& node : table.tables("node")) read_node(node, zone);
    cluster_.zones.push_back(std::move(zone));
    table.finish();
  }

  void read_node(TomlTable& table, const Zone& zone) {
    Node node;
    node.position = table.position();
    node.zone = zone.name;
    node.region = zone.region;
    node.name = read_name(table, "name", NameRule::kHost, "node", node_names_);
    std::set<std::string> roles;
    for (const TomlString& role : table.strings("roles")) {
      check_name(role, NameRule::kPlain, "role", report_);
      if (!roles.insert(role.value).second) {
        report_.add(role.position, "role '{}' is listed twice", role.value);
      }
      node.roles.push_back(role.value);
    }
    read_addresses(table, node);
    read_agent(table, node);
    if (const auto port = table.integer("tcp_probe_port", {1, 65535})) {
      node.tcp_probe_port = static_cast<std::uint16_t>(*port);
      if (node.has_agent()) {
        report_.add(table.key_position("tcp_probe_port"),
                    "'tcp_probe_port' is only for nodes with agent = \"none\"; on other nodes the "
                    "agent answers path probes (zonequake's reachability tests)");
      }
    }
    node.labels = table.scalars("labels");
    table.finish();
    cluster_.nodes.push_back(std::move(node));
  }

  void read_addresses(TomlTable& table, Node& node) {
    const auto id = static_cast<NodeId>(cluster_.nodes.size());
    const auto texts = table.strings("addresses");
    for (const TomlString& text : texts) {
      const auto prefix = IpPrefix::parse(text.value);
      if (!prefix && look_up_ && is_host_name(text.value)) {
        names_.push_back({text, id, node.addresses.size()});
      } else if (!prefix) {
        report_.add_inside(text, prefix.error());
      } else {
        node.addresses.push_back(*prefix);
        place(*prefix, id, text.position);
      }
    }
    if (!table.has("addresses")) {
      table.add_missing("addresses", "at least one, like [\"10.0.0.1\"]");
    } else if (node.addresses.size() == texts.size() && !node.host(true) && !node.host(false)) {
      report_.add(table.value_position("addresses"),
                  "node '{}' needs at least one host address, which path probes are sent to (zonequake's reachability "
                  "tests); a subnet is not enough",
                  node.name);
    }
  }

  struct ListedName {
    TomlString name;
    NodeId node;
    std::size_t before;  // index of the name in the node's addresses
  };

  void place(const IpPrefix& prefix, NodeId node, const Position& position) {
    check_address_usable(prefix, position, report_);
    addresses_.push_back(PlacedAddress{prefix, node, position});
  }

  // Resolves the host names in the nodes' address lists and inserts their addresses.
  void look_up_addresses() {
    if (names_.empty()) return;
    std::vector<std::string> names;
    for (const ListedName& listed : names_) names.push_back(listed.name.value);
    const std::vector<FoundName> found = look_up_(names);
    // Inserting addresses from the last host name to the first keeps the list positions of earlier names valid.
    for (std::size_t i = names_.size(); i-- > 0;) {
      const auto& [name, node, before] = names_[i];
      check_found_name(found[i], name.position, report_);
      std::vector<IpPrefix> addresses;
      for (const IpAddress& address : found[i].addresses) {
        addresses.push_back(IpPrefix::host(address));
        place(addresses.back(), node, name.position);
      }
      std::vector<IpPrefix>& all = cluster_.nodes[node].addresses;
      all.insert(all.begin() + static_cast<std::ptrdiff_t>(before), addresses.begin(), addresses.end());
    }
  }

  void read_agent(TomlTable& table, Node& node) {
    const auto agent = table.string("agent");
    if (!agent) {
      if (!table.has("agent") && !has_testbed_) {
        report_.add(table.position(),
                    "node '{}' has no 'agent', and the file has no [testbed] that would start one; "
                    "expected agent = \"HOST:PORT\", \"unix:/PATH\" or \"none\"",
                    node.name);
      }
      return;
    }
    node.agent = agent->value;
    if (!node.has_agent()) return;
    if (agent->value == kToFillIn) {
      report_.add(agent->position,
                  "the agent address of '{}' is still to be filled in; use \"none\" if the node has no "
                  "agent",
                  node.name);
    } else if (is_agent_endpoint(agent->value)) {
      agents_.add(*agent, report_);
    } else {
      report_.add(agent->position,
                  "'{}' is not an agent address; expected HOST:PORT, [IPV6]:PORT, none or "
                  "unix:/PATH with at most {} characters in PATH",
                  agent->value, kLongestUnixPath);
    }
  }

  void read_systems(TomlTable& root, bool nodes_known) {
    for (TomlTable& table : root.tables("system")) {
      SystemSpec system;
      system.position = table.position();
      system.name = read_name(table, "name", NameRule::kPlain, "system", system_names_);
      const std::vector<std::string> kinds = names_of(kinds_);
      const auto kind = table.required_string("kind", join_or(kinds));
      if (kind) {
        system.kind = kind->value;
        if (!kinds_.contains(kind->value)) {
          report_.add(
              kind->position, "unknown kind of system '{}'{}", kind->value,
              nearest_hint(kind->value, kinds, "describe it in a file (see 'zonequake help system'), or use one of"));
        } else {
          system.traits = kinds_.find(kind->value)->second;
        }
      }
      read_pods_of_system(table, system);
      if (!system.is_in_pods()) read_system_nodes(table, system, nodes_known);
      read_endpoint(table, system);
      read_process_names(table, cluster_, system);
      system.logs = read_log_names(table);
      if (system.traits.pods) {
        read_kubeconfig(table, cluster_.path, system.access);
        system.namespaces = read_namespaces(table);
      } else {
        read_access(table, system.access);
      }
      if (system.traits.groups) system.groups = read_workload_groups(table);
      system.options = table.scalars("options");
      table.finish();
      cluster_.systems.push_back(std::move(system));
    }
  }

  void read_system_nodes(TomlTable& table, SystemSpec& system, bool nodes_known) {
    const auto nodes = table.required_string("nodes", "a selector, like \"role:master\"");
    if (!nodes) return;
    const std::string whose = fmt::format("system '{}'", system.name);
    auto selector = read_fixed_nodes(*nodes, cluster_, nodes_known, whose, report_);
    if (selector) system.nodes = std::move(*selector);
  }

  void read_endpoint(TomlTable& table, SystemSpec& system) {
    if (system.kind == kApplicationKind) return;
    if (system.traits.pods && !table.has("endpoint")) return;  // the adapter has a default
    const std::string_view of_kind = system.traits.endpoint;
    const auto endpoint = table.required_string(
        "endpoint",
        of_kind.empty() ? "the address at which a node's agent reaches the system; see 'zonequake systems'" : of_kind);
    if (!endpoint) return;
    system.endpoint = endpoint->value;
    system.endpoint_position = endpoint->position;
    check_placeholders(*endpoint, {"name", "ip", "dir"}, report_);
    if (const std::size_t dir = endpoint->value.find("{dir}"); dir != std::string::npos && !has_testbed_) {
      report_.add_in(*endpoint, dir,
                     "'{{dir}}' is a node's directory in the testbed, but the file has no "
                     "[testbed]");
    }
  }

  void read_apps(TomlTable& root) {
    for (TomlTable& table : root.tables("app")) {
      AppSpec app;
      app.position = table.position();
      app.name = read_name(table, "name", NameRule::kPlain, "app", app_names_);
      if (const auto system = table.required_string("system", "the name of a [[system]]")) {
        app.system = system->value;
        check_app_system(*system);
      }
      app.replicas = table.integer("replicas", {1, kMostReplicas}).value_or(app.replicas);
      const SystemSpec* const system = cluster_.find_system(app.system);
      if (system != nullptr && system->traits.pods) {
        read_pods_of_app(table, *system, app);
      } else if (system != nullptr && system->traits.groups && table.has("owner")) {
        app.owner = read_owner_in_group(table);
      } else if (const auto ports = table.required_string("ports", "a range, like \"18080-18089\"")) {
        read_ports(*ports, app);
      }
      app.labels = table.scalars("labels");
      table.finish();
      cluster_.apps.push_back(std::move(app));
    }
  }

  void check_app_system(const TomlString& name) {
    const SystemSpec* system = cluster_.find_system(name.value);
    if (system == nullptr) {
      report_.add(name.position, "no [[system]] has the name '{}'{}", name.value,
                  nearest_hint(name.value, names_of(cluster_.systems), "there are"));
      return;
    }
    if (kinds_.contains(system->kind) && !system->traits.scheduler) {
      report_.add(name.position, "system '{}' is of kind {}, which runs no apps", name.value, system->kind);
    }
  }

  void read_ports(const TomlString& text, AppSpec& app) {
    const std::string& value = text.value;
    const auto range = parse_port_range(value);
    if (!range) {
      return report_.add(text.position,
                         "'{}' is not a port range; expected FIRST-LAST between 1 and 65535, "
                         "like 18080-18089",
                         value);
    }
    if (range->first > range->last) {
      return report_.add(text.position, "the port range {} ends before it starts", value);
    }
    // The port ranges of earlier apps are disjoint, so it is enough to check the nearest one.
    const auto next = apps_by_last_port_.lower_bound(range->first);
    if (next != apps_by_last_port_.end()) {
      const AppSpec& other = cluster_.apps[next->second];
      if (other.port_first <= range->last) {
        return report_.add(text.position, "the ports {} overlap those of app '{}' on line {}, {}-{}", value, other.name,
                           other.position.line, other.port_first, other.port_last);
      }
    }
    app.port_first = range->first;
    app.port_last = range->last;
    apps_by_last_port_.emplace(app.port_last, cluster_.apps.size());
  }

  void read_exemptions(TomlTable& root) {
    for (TomlTable& table : root.tables("exempt")) {
      Exemption exemption;
      exemption.position = table.position();
      const auto prefix = table.string("prefix");
      if (prefix) {
        if (const auto parsed = IpPrefix::parse(prefix->value)) {
          exemption.prefix = *parsed;
        } else {
          report_.add_inside(*prefix, parsed.error());
        }
      }
      if (const auto protocol = table.string("protocol")) {
        exemption.protocol = protocol->value;
        if (protocol->value != "tcp" && protocol->value != "udp") {
          report_.add(protocol->position, "unknown protocol '{}'; expected tcp or udp", protocol->value);
        }
      }
      exemption.port = static_cast<std::uint16_t>(table.integer("port", {1, 65535}).value_or(0));
      if (const auto why = table.string("why")) exemption.why = why->value;
      const bool narrowed = table.has("protocol") || table.has("port");
      if (!narrowed && !table.has("prefix")) {
        report_.add(table.position(),
                    "[[exempt]] would exempt everything; expected at least one "
                    "of prefix, protocol and port");
      }
      if (exemption.prefix && !narrowed) check_leaves_faults(*prefix, *exemption.prefix);
      check_leaves_evidence(exemption);
      table.finish();
      cluster_.exempt.push_back(std::move(exemption));
    }
  }

  void check_leaves_faults(const TomlString& text, const IpPrefix& prefix) {
    for (const Node& node : cluster_.nodes) {
      for (const IpPrefix& address : node.addresses) {
        if (!prefix.overlaps(address)) continue;
        return report_.add(text.position,
                           "exempting {} excludes address {} of node '{}' from every fault; "
                           "narrow it with protocol or port",
                           text.value, address.to_string(), node.name);
      }
    }
  }

  void check_leaves_evidence(const Exemption& exemption) {
    for (const Node& node : cluster_.nodes) {
      if (node.tcp_probe_port == 0 || exemption.protocol == "udp") continue;
      if (exemption.port != 0 && exemption.port != node.tcp_probe_port) continue;
      const bool meets_node = !exemption.prefix || std::ranges::any_of(node.addresses, [&](const IpPrefix& address) {
        return exemption.prefix->overlaps(address);
      });
      if (!meets_node) continue;
      return report_.add(
          exemption.position,
          "this exempts port {} of node '{}', which is its 'tcp_probe_port', so zonequake's probes to that port could "
          "not detect a partition",
          node.tcp_probe_port, node.name);
    }
  }

  Cluster& cluster_;
  const KnownKinds& kinds_;
  const LookUpNames& look_up_;
  TomlReport& report_;
  bool has_testbed_ = false;
  std::vector<PlacedAddress> addresses_;
  std::vector<ListedName> names_;
  ExternalReader externals_;
  std::map<std::uint16_t, std::size_t> apps_by_last_port_;
  UniqueNames region_names_{"region"};
  UniqueNames zone_names_{"zone"};
  UniqueNames node_names_{"node"};
  UniqueNames system_names_{"system"};
  UniqueNames app_names_{"app"};
  UniqueNames agents_{"node with the agent"};
};

}  // namespace

Result<Cluster> parse_cluster(std::string text, const std::string& path, const KnownKinds& kinds,
                              const LookUpNames& look_up) {
  Cluster cluster;
  cluster.path = path;
  cluster.has_file = !path.starts_with(kContextPrefix) && !is_compose_file(path);
  cluster.text = std::move(text);
  ZQ_TRY(const TomlValue document, parse_toml(cluster.text, path));
  TomlReport report(cluster.text);
  ClusterReader(cluster, kinds, look_up, report).read(TomlTable(document, "the cluster file", report));
  ZQ_RETURN_IF_ERROR(report.status());
  return cluster;
}

}  // namespace zq
