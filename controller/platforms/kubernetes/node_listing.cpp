#include "controller/platforms/kubernetes/node_listing.h"

#include <algorithm>
#include <map>
#include <set>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "controller/check/rules.h"
#include "controller/systems/common/json.h"
#include "controller/systems/kubernetes/components.h"
#include "controller/systems/kubernetes/fields.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

constexpr double kChartPort = 7667, kUsualApiPort = 6443;
constexpr std::size_t kNamedNodes = 3;
constexpr const char* kNoZonePrefix = "no-zone-";

// Returns the first address of each IP family, which Kubernetes uses. Clouds also list those of further interfaces.
std::vector<IpAddress> primary_addresses(const json& node) {
  std::vector<IpAddress> addresses;
  for (const char* const type : {"InternalIP", "ExternalIP"}) {
    for (const json& entry : json_list(node, {"status", "addresses"})) {
      const auto address = IpAddress::parse(text_at(entry, {"address"}));
      if (text_at(entry, {"type"}) == type && address && !rules::is_unroutable(*address) &&
          std::ranges::count(addresses, address->is_v4(), &IpAddress::is_v4) == 0)
        addresses.push_back(*address);
    }
    if (!addresses.empty()) break;
  }
  return addresses;
}

// Returns the platform of a node that cannot run an agent, or an empty string.
std::string closed_platform_of(const json& node) {
  auto labels = object_labels(node);
  if (labels["kubernetes.io/os"] == "windows") return "Windows";
  if (labels["type"] == "virtual-kubelet") return "virtual kubelets";
  if (labels["eks.amazonaws.com/compute-type"] == "fargate") return "Fargate";
  return object_name(node).starts_with("gk3-") ? "GKE Autopilot" : "";  // no label shows that
}

bool can_run_agent(const json& node) { return closed_platform_of(node).empty(); }

std::vector<std::string> node_roles(const json& node, bool serves_api) {
  bool is_master = serves_api;
  for (const char* const label : {kControlPlaneLabel, "node-role.kubernetes.io/master"})
    is_master |= object_labels(node).contains(label);
  if (!is_master) return {"agent"};
  for (const json& taint : json_list(node, {"spec", "taints"})) {
    if (text_at(taint, {"effect"}) != "PreferNoSchedule") return {"master", "scheduler"};
  }
  return {"master", "scheduler", "agent"};
}

// Returns the agents' ports by Node. A DaemonSet names the Node in the pod's affinity, even before the pod is
// scheduled.
std::map<std::string, double> agent_ports(const json& pods) {
  std::map<std::string, double> ports;
  for (const json& pod : pods) {
    const json& container = first_at(pod, {"spec", "containers"});
    const json& term = first_at(pod, {"spec", "affinity", "nodeAffinity", kRequired, "nodeSelectorTerms"});
    ports[text_at(first_at(first_at(term, {"matchFields"}), {"values"}), {})] =
        json_number(first_at(container, {"ports"}), {"containerPort"}).value_or(kChartPort);
  }
  return ports;
}

class Drafter {
 public:
  Drafter(const Listing& listing, const std::vector<IpPrefix>& declared)
      : listing_(listing), taken_(declared), ports_(agent_ports(listing.agents.value_or(json()))) {
    system_.source.name = system_.source.kind = "kubernetes";
    if (listing.name_space != kOwnNamespace) system_.source.settings["namespace"] = listing.name_space;
    const json slice = listing.api_servers.value_or(json());
    for (const json& endpoint : json_list(slice, {"endpoints"})) {
      if (const auto address = IpAddress::parse(text_at(first_at(endpoint, {"addresses"}), {})))
        api_servers_.push_back(*address);
    }
    api_port_ = json_number(first_at(slice, {"ports"}), {"port"}).value_or(kUsualApiPort);
  }

  Draft draft(const DraftHints& hints) {
    for (const json& node : listing_.nodes) add_node(node, hints);
    draft_ = make_draft(agents_, {system_}, hints);
    move_unfit_nodes();
    if (hints.pod_cidrs) add_pod_prefixes();
    add_api(hints);
    add_notes();
    return std::move(draft_);
  }

 private:
  void add_node(const json& node, const DraftHints& hints) {
    const std::string name = object_name(node);
    const std::vector<IpAddress> addresses = primary_addresses(node);
    if (addresses.empty()) return noted_["have no address and are left out"].push_back(name);
    for (const IpAddress& address : addresses) taken_.push_back(IpPrefix::host(address));
    const IpAddress& own = addresses.front();
    std::string agent =
        fmt::format("{}:{:g}", host_in_url(own.to_string()), ports_.contains(name) ? ports_[name] : kChartPort);
    const bool serves_api = contains(api_servers_, own);
    const std::vector<std::string> roles = node_roles(node, serves_api);
    const bool is_master = roles.front() == "master";
    // The adapter counts a Node with this label as a voter that is down, even if it is left out.
    const bool may_be_left_out = !is_master || object_labels(node).contains(kControlPlaneLabel);
    const bool is_ready = condition_of(node, "Ready") == "True";
    if (!can_run_agent(node) || !is_name(name, NameRule::kHost)) {
      agent.clear();
      noted_["are never lost, because no agent runs on Windows, on virtual nodes or with a name of over 63 characters"]
          .push_back(name);
    } else if (!is_ready && may_be_left_out && !(hints.keeps && hints.keeps(name))) {
      agent.clear();
      noted_["are not Ready, and are left out"].push_back(name);
    } else if (!ports_.empty() && !ports_.contains(name)) {
      agent = is_master ? kNoAgent : "";
      if (roles.back() == "agent")
        noted_["have no agent; check the chart's nodeSelector and tolerations"].push_back(name);
    }
    if (!is_ready && !may_be_left_out)
      noted_[fmt::format("are not Ready, which prevents runs until they have the label {}", kControlPlaneLabel)]
          .push_back(name);
    if (serves_api && api_port_ != kUsualApiPort)
      system_.source.endpoint = fmt::format("https://{{ip}}:{:g}", api_port_);
    system_.members.push_back({.node = static_cast<NodeId>(agents_.size()),
                               .name = name,
                               .addresses = addresses,
                               .roles = roles,
                               .where = {node_topology(node)}});
    agents_.push_back({.name = name, .agent = agent, .addresses = {}});
  }

  void add_pod_prefixes() {
    std::map<std::string, std::vector<IpPrefix>> prefixes;
    for (const json& node : listing_.nodes) {
      for (const json& text : json_list(node, {"spec", "podCIDRs"})) {
        if (const auto prefix = IpPrefix::parse(text_at(text, {}))) prefixes[object_name(node)].push_back(*prefix);
      }
    }
    for (DraftNode& node : draft_.nodes) node.pod_prefixes = prefixes[node.name];
  }

  // Nodes that are left out become external addresses. As nodes, two of them would prevent every partition. They
  // get no zone: no gate could separate them from a managed control plane, so their pods would stay ready endpoints.
  void move_unfit_nodes() {
    for (DraftNode& node : draft_.nodes) {
      if (node.agent.empty()) continue;
      if (node.zone.empty()) {
        node.zone = plain_name(kNoZonePrefix + node.region, NameRule::kPlain);
        noted_[fmt::format("are in zone {}; give them the label {}", node.zone, kZoneKey)].push_back(node.name);
      }
    }
    for (const DraftNode& node : draft_.nodes) {
      if (!node.agent.empty()) continue;
      for (const IpAddress& address : node.addresses) {
        taken_.erase(std::ranges::find(taken_, IpPrefix::host(address)));
        add_external("nodes", "", address);
      }
    }
    std::erase_if(draft_.nodes, [](const DraftNode& node) { return node.agent.empty(); });
    std::erase_if(draft_.systems.front().nodes, [&](std::size_t i) { return i >= draft_.nodes.size(); });
  }

  void add_external(const std::string& kind, const std::string& zone, const IpAddress& address) {
    const auto covers = [&](const IpPrefix& prefix) { return prefix.contains(address); };
    if (rules::is_unroutable(address) || std::ranges::any_of(taken_, covers)) return;
    const std::string name = plain_name(kind + "-" + zone, NameRule::kPlain);
    auto found = std::ranges::find(draft_.externals, name, &External::name);
    if (found == draft_.externals.end()) found = draft_.externals.insert(found, {.name = name, .zone = zone});
    if (kind != "nodes") found->backends = NodeSet();  // the API carries no requests of services
    found->addresses.push_back(taken_.emplace_back(IpPrefix::host(address)));
    std::ranges::sort(found->addresses);  // DNS rotates its answers
  }

  void add_api(const DraftHints& hints) {
    for (const IpAddress& address : api_servers_) {
      const auto hint = std::ranges::find_if(hints.zones, [&](const auto& entry) {
        return entry.first.contains(address) && std::ranges::count(draft_.nodes, entry.second, &DraftNode::zone) > 0;
      });
      add_external("api-servers", hint == hints.zones.end() ? "" : hint->second, address);
    }
    std::vector<std::string> causes;
    bool knows_host = false;
    for (const FoundName& host : listing_.api_hosts) {
      if (!host.error.empty()) causes.push_back(fmt::format("cannot resolve {}: {}", host.name, host.error));
      for (const IpAddress& address : host.addresses) add_external("api-load-balancer", "", address);
      knows_host |= !std::ranges::all_of(host.addresses, rules::is_unroutable);
    }
    if (!knows_host && causes.empty()) causes.emplace_back("zonequake reaches it through a tunnel or a Service");
    if (!listing_.api_servers) causes.push_back(listing_.api_servers.error().message);
    for (const std::string& cause : causes) {
      draft_.notes.push_back(fmt::format(
          "cannot find all addresses of the Kubernetes API: {}; if the nodes reach it through a load balancer, "
          "declare that as [[external]]",
          cause));
    }
  }

  void add_notes() {
    for (const auto& [what, names] : noted_)
      draft_.notes.push_back(fmt::format("some nodes ({}) {}", join_first(names, kNamedNodes), what));
    if (ports_.empty() && listing_.expects_agents) draft_.notes.push_back(describe_missing_agents(listing_));
  }

  const Listing& listing_;
  std::vector<IpPrefix> taken_;  // a cluster file may list each address only once
  std::map<std::string, double> ports_;
  std::vector<IpAddress> api_servers_;
  double api_port_ = 0;
  std::vector<AgentNode> agents_;
  ListedSystem system_;
  std::map<std::string, std::vector<std::string>> noted_;  // node names, by the end of their note
  Draft draft_;
};

}  // namespace

Result<Listing> list_nodes(const Client& client, const std::string& name_space) {
  Result<json> listed = client.list("/api/v1/nodes");
  if (!listed && listed.error().code == ErrorCode::kRefused)
    listed.error().message += "; check your login, or add your user to the Helm chart's value 'operators'";
  ZQ_TRY(json nodes, std::move(listed));
  return Listing{.name_space = name_space, .nodes = std::move(nodes), .agents = list_agents(client, name_space)};
}

Result<json> list_agents(const Client& client, const std::string& name_space) {
  return client.list(fmt::format("/api/v1/namespaces/{}/pods?labelSelector=app.kubernetes.io/name=zonequake-agent",
                                 percent_encoded(name_space)));
}

std::string describe_missing_agents(const Listing& listing) {
  if (!listing.nodes.empty() && std::ranges::none_of(listing.nodes, can_run_agent)) {
    return fmt::format(
        "cannot inject faults on {}, which admits no agent that may change a node's network; `zonequake check` works "
        "here, but runs need ordinary Linux nodes",
        closed_platform_of(listing.nodes.front()));
  }
  const Result<json>& agents = listing.agents;
  return fmt::format(
      "cannot find the agents in namespace {0}: {1}; runs need them: `helm install zonequake zonequake-chart.tar.gz "
      "--namespace {0} --create-namespace`, or pass the namespace of your release to `zonequake discover kubernetes`",
      listing.name_space, agents ? "DaemonSet zonequake-agent has no pods there" : agents.error().message);
}

Status require_zones(const Cluster& cluster) {
  std::vector<std::string> names;
  for (const Node& node : cluster.nodes) {
    if (node.has_role("agent") && node.zone.starts_with(kNoZonePrefix)) names.push_back(node.name);
  }
  if (names.empty()) return {};
  return fail(ErrorCode::kInput,
              "cannot tell which pods share a zone: some nodes ({}) have no zone; run `kubectl label node {} {}=ZONE`",
              join_first(names, kNamedNodes), names.front(), kZoneKey);
}

void find_api(const Client& client, Listing& listing) {
  listing.api_servers = client.get("/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes");
  std::vector<std::string> hosts;
  // A pod uses the Service's address, which its node translates before the packet leaves.
  const Context& context = client.credentials().context();
  if (!context.name.empty()) hosts.push_back(parse_http_url(context.server).host);
  // kubeadm and EKS publish the nodes' own server there. It may differ from the user's.
  for (const char* const path : {"kube-public/configmaps/cluster-info", "kube-system/configmaps/kube-proxy"}) {
    const json map = client.get(fmt::format("/api/v1/namespaces/{}", path)).value_or(json());
    for (const auto& [key, text] : json_texts(map, {"data"})) add_once(hosts, parse_http_url(first_server(text)).host);
  }
  std::erase(hosts, "");
  listing.api_hosts = look_up_names(hosts, kLookUpTimeout);
}

Result<Draft> draft_of(const Listing& listing, DraftHints hints, const std::vector<IpPrefix>& declared) {
  if (hints.region.empty()) {
    // A second region would change the topology, so nodes without the label join the others.
    for (const json& node : listing.nodes)
      hints.region = std::max(hints.region, plain_name(node_topology(node).region, NameRule::kPlain));
    if (hints.region.empty()) hints.region = "default";
  }
  Draft draft = Drafter(listing, declared).draft(hints);
  if (!draft.nodes.empty()) return draft;
  return fail(ErrorCode::kUnavailable,
              "cannot use this Kubernetes cluster: none of its {} Nodes can run an agent, which needs a Ready Linux "
              "node with an address other than loopback",
              listing.nodes.size());
}

std::string apps_text(const Draft& draft) {
  std::set<std::string> zones;
  for (const DraftNode& node : draft.nodes) {
    if (node.roles.contains("agent")) zones.insert(node.zone);
  }
  constexpr const char* kApps = R"(
# A canary. zonequake deploys it before each run and removes it afterwards.
[[app]]
name = "web"
system = "kubernetes"
replicas = {}

# For your own workloads, add namespaces = ["shop"] to the [[system]].
)";
  return zones.empty() ? "" : fmt::format(kApps, 2 * zones.size());
}

}  // namespace zq::kubernetes
