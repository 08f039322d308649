#include "controller/platforms/kubernetes/current_nodes.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agent/base/text.h"
#include "agent/toml/names.h"
#include "controller/fleet/credentials.h"
#include "controller/inspect/discover/cluster_text.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/site/files.h"
#include "controller/systems/files.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/cluster/signal_parse.h"

namespace zq {
namespace {

constexpr Nanos kUrgentTimeout = std::chrono::seconds(2);
const std::string kNodesHeading = std::string(kListedHeading) + "`nodes_from`.\n";

// What listing the nodes needs from the file. The parser reports the other mistakes once the file has its nodes.
struct NodeSource {
  AccessSpec access;
  std::string name_space = kOwnNamespace;
  std::vector<IpPrefix> externals;
  DraftHints hints;
  bool has_file = false;
};

Result<NodeSource> read_node_source(const std::string& text, const std::string& path) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the cluster file", report);
  for (const char* const key : {"region", "testbed"})
    root.refuse(key, "'{}' cannot be combined with 'nodes_from'; remove one of them", key);
  const std::string name = root.optional_text("nodes_from", "the name of a [[system]]");
  NodeSource source;
  source.has_file = !path.starts_with(kContextPrefix);
  source.hints.pod_cidrs = root.boolean("pod_cidrs").value_or(false);
  for (TomlTable& system : root.tables("system")) {
    if (system.optional_text("name", "a name") != name || system.optional_text("kind", "a kind") != "kubernetes")
      continue;
    read_kubeconfig(system, path, source.access);
    source.name_space = system.scalars("options").try_emplace("namespace", kOwnNamespace).first->second;
  }
  if (source.access.kubeconfig.empty())
    report.add(root.value_position("nodes_from"), "no [[system]] of kind kubernetes has the name '{}'", name);
  for (TomlTable& external : root.tables("external")) {
    for (const TomlString& address : external.strings("addresses")) {
      if (const auto prefix = IpPrefix::parse(address.value)) source.externals.push_back(*prefix);
    }
  }
  ZQ_RETURN_IF_ERROR(report.status());
  return source;
}

Result<Draft> query_nodes(const NodeSource& source, bool is_urgent, const std::stop_token& stop = {}) {
  ZQ_TRY(auto client, kubernetes::Client::connect(source.access.kubeconfig, source.access.context, stop));
  if (is_urgent) client.set_timeout(kUrgentTimeout);
  ZQ_TRY(kubernetes::Listing listing, kubernetes::list_nodes(client, source.name_space));
  listing.expects_agents = source.has_file;  // otherwise the commands that need them call require_chart()
  if (!is_urgent) kubernetes::find_api(client, listing);
  return kubernetes::draft_of(listing, source.hints, source.externals);
}

Result<Cluster> list_urgently(const std::string& text, const std::string& path, const std::stop_token& stop) {
  ZQ_TRY(NodeSource source, read_node_source(text, path));
  source.hints.keeps = [](const std::string&) { return true; };  // the nodes to heal are not Ready
  ZQ_TRY(const Draft draft, query_nodes(source, /*is_urgent=*/true, stop));
  return parse_cluster_offline(text + kNodesHeading + topology_text(draft), path);
}

std::string default_kubeconfigs() {
  return fmt::to_string(fmt::join(kubernetes::kubeconfig_paths(kDefaultKubeconfig), ":"));
}

std::string saved_nodes_path(const std::string& path) {
  std::error_code error;
  // A context has the same name in the kubeconfig of every kubeadm cluster.
  const std::string key = path.starts_with(kContextPrefix) ? path + default_kubeconfigs()
                                                           : std::filesystem::weakly_canonical(path, error).string();
  return std::filesystem::path(audit_path()).replace_filename(fmt::format("nodes-{:016x}.toml", short_hash(key)));
}

Result<Cluster> with_draft(const std::string& text, const std::string& path, const Draft& draft) {
  ZQ_TRY(Cluster cluster, parse_cluster(text + kNodesHeading + topology_text(draft), path));
  ZQ_RETURN_IF_ERROR(refuse_health_checks(cluster));
  cluster.warnings.insert(cluster.warnings.end(), draft.notes.begin(), draft.notes.end());
  if (const Status saved = testbed::write_file(saved_nodes_path(path), cluster.text); !saved) {
    cluster.warnings.push_back(
        fmt::format("cannot save the nodes for `zonequake halt`: {}; set XDG_STATE_HOME to a writable directory",
                    saved.error().message));
  }
  return cluster;
}

}  // namespace

bool has_nodes_from(const std::string& text) {
  const auto document = parse_toml(text, "");
  TomlReport report(text);
  return document && TomlTable(*document, "", report).has("nodes_from");
}

Result<Cluster> with_current_nodes(const std::string& text, const std::string& path, const Cluster* previous) {
  ZQ_TRY(NodeSource source, read_node_source(text, path));
  source.hints.keeps = [&](const std::string& name) {
    return previous != nullptr && previous->find_node(name) != nullptr;
  };
  ZQ_TRY(const Draft draft, query_nodes(source, /*is_urgent=*/false));
  return with_draft(text, path, draft);
}

Result<Cluster> with_last_nodes(const std::string& text, const std::string& path) {
  if (const auto saved = read_text_file(saved_nodes_path(path))) {
    if (Result<Cluster> last = parse_cluster_offline(*saved, path)) return last;
  }
  Result<Cluster> current = list_urgently(text, path, {});
  if (current) return current;
  return fail(ErrorCode::kUnavailable,
              "{}\nThis machine has no saved nodes of {}. To heal without the API, repeat the command as the user "
              "and on the machine that started the run, or end that run's zonequake process (in a pod: `crictl "
              "stop` on its node). Every node then heals itself.",
              current.error().message, path);
}

Result<Cluster> relist_nodes(const Cluster& last, const std::stop_token& stop) {
  if (!has_nodes_from(last.text)) return last;
  if (!last.has_file) return list_urgently(head_of(last), last.path, stop);
  ZQ_TRY(const std::string text, read_text_file(last.path));
  return list_urgently(text, last.path, stop);
}

Result<Cluster> cluster_of_context(const std::string& name, bool is_urgent) {
  ZQ_TRY(const kubernetes::Context context, kubernetes::load_context(kDefaultKubeconfig, name));
  Draft draft;
  SystemSource& system = draft.systems.emplace_back().source;
  draft.nodes_from = system.name = system.kind = "kubernetes";
  // Switching the context between two runs must not send faults to another cluster.
  if (!context.name.empty()) system.settings = {{"context", context.name}, {"kubeconfig", default_kubeconfigs()}};
  // The chart's Jobs run beside its agents.
  if (context.name.empty() && context.name_space != kOwnNamespace)
    system.settings = {{"namespace", context.name_space}};
  // The name of an EKS context is an ARN, which ends with that of the cluster.
  const std::string plain = plain_name(context.name.substr(context.name.rfind('/') + 1), NameRule::kPlain);
  const auto text = [&] { return cluster_text(draft, plain.empty() ? system.name : plain, "Kubernetes"); };
  const std::string path = std::string(kContextPrefix) + context.name;
  if (is_urgent) return with_last_nodes(text(), path);
  ZQ_TRY(const NodeSource source, read_node_source(text(), path));
  ZQ_TRY(const Draft listed, query_nodes(source, /*is_urgent=*/false));
  system.endpoint = listed.systems.front().source.endpoint;
  return with_draft(text(), path, listed);
}

Result<Cluster> refresh_nodes(const Cluster& cluster) {
  if (!has_nodes_from(cluster.text)) return cluster;
  ZQ_TRY(Cluster current, with_current_nodes(head_of(cluster), cluster.path, &cluster));
  current.limits = cluster.limits;  // with the command's flags
  current.service_options = cluster.service_options;
  current.apps = cluster.apps;
  current.not_judged = cluster.not_judged;
  current.cluster_ips = cluster.cluster_ips;
  for (std::size_t i = 0; i < cluster.systems.size(); ++i)
    current.systems[i].namespaces = cluster.systems[i].namespaces;
  ZQ_RETURN_IF_ERROR(keep_services(cluster, current));
  return current;
}

Status keep_services(const Cluster& last, Cluster& current) {
  const std::vector<ServiceSpec> listed = std::exchange(current.services, last.services);
  for (ServiceSpec& service : current.services) {
    if (service.from.empty()) continue;
    if (const auto same = std::ranges::find(listed, service.name, &ServiceSpec::name); same != listed.end()) {
      service.from = same->from;
      continue;
    }
    for (const NodeId before : std::exchange(service.from, {})) {
      if (const Node* node = current.find_node(last.nodes[before].name))
        service.from.insert(static_cast<NodeId>(node - current.nodes.data()));
    }
    if (service.from.empty()) {
      return fail(ErrorCode::kUnavailable,
                  "all nodes in 'from' of service '{}' have left the cluster; run the command again to select from "
                  "the current nodes",
                  service.name);
    }
  }
  return {};
}

}  // namespace zq
