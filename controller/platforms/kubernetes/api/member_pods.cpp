#include "controller/platforms/kubernetes/api/member_pods.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/base64.h"
#include "agent/base/url.h"
#include "agent/os/clocks.h"
#include "controller/platforms/kubernetes/api/fault_targets.h"
#include "controller/systems/kubernetes/fields.h"

namespace zq::kubernetes {
namespace {

// The default time that a pod has to terminate. The previous run may have evicted one.
constexpr Nanos kMembersSettleWithin = std::chrono::seconds(30);
constexpr Nanos kMembersRetry = std::chrono::seconds(1);

std::string cannot_find_members(const SystemSpec& system) {
  return fmt::format("{}: cannot find the members of system '{}'", system.position.to_string(), system.name);
}

}  // namespace

Result<ListedMembers> parse_member_pods(const Cluster& cluster, const SystemSpec& system, const nlohmann::json& items) {
  ListedMembers listed;
  for (const nlohmann::json& item : items) {
    if (fields::has_pod_ended(item)) continue;
    MemberPod pod{.name = text_at(item, {"metadata", "name"}), .uid = text_at(item, {"metadata", "uid"})};
    pod.addresses = fields::ips_of_pod(item);
    if (pod.addresses.empty()) {
      listed.starting.push_back(pod.name);
      continue;
    }
    const std::string node_name = node_name_of_pod(cluster, item);
    const Node* const node = cluster.find_node(node_name);
    if (node == nullptr) {
      return fail(ErrorCode::kInput,
                  "{}: pod {} is on node {}, which the cluster file lacks; add it, or use 'nodes_from'",
                  cannot_find_members(system), pod.name, node_name);
    }
    pod.node = static_cast<NodeId>(node - cluster.nodes.data());
    if (const auto subdomain = json_string(item, {"spec", "subdomain"}))
      pod.dns_name = json_string(item, {"spec", "hostname"}).value_or(pod.name) + "." + *subdomain;
    listed.has_terminating |= !text_at(item, {"metadata", "deletionTimestamp"}).empty();
    listed.pods.push_back(std::move(pod));
  }
  std::ranges::sort(listed.pods, {}, &MemberPod::name);
  return listed;
}

Result<ListedMembers> list_member_pods(const Client& client, const Cluster& cluster, const SystemSpec& system) {
  auto items = client.list(fmt::format("/api/v1/namespaces/{}/pods?labelSelector={}",
                                       percent_encoded(system.name_space), percent_encoded(system.selector)));
  if (!items) return std::unexpected<Error>(std::move(items).error().with_context(cannot_find_members(system)));
  return parse_member_pods(cluster, system, *items);
}

Status set_members(const Cluster& cluster, SystemSpec& system, const ListedMembers& listed) {
  if (!listed.starting.empty()) {
    return fail(ErrorCode::kUnavailable, "{0}: pod {1} has not started; see `kubectl describe pod -n {2} {1}`",
                cannot_find_members(system), listed.starting.front(), system.name_space);
  }
  if (listed.pods.empty()) {
    return fail(ErrorCode::kInput,
                "{0}: no pod in namespace {1} matches '{2}'; see `kubectl get pods -n {1} --show-labels`",
                cannot_find_members(system), system.name_space, system.selector);
  }
  std::set<std::string> nodes;
  for (const MemberPod& pod : listed.pods) nodes.insert("node:" + cluster.nodes[pod.node].name);
  ZQ_TRY(system.nodes, Selector::parse(fmt::to_string(fmt::join(nodes, " | ")), system.position));
  system.members = listed.pods;
  return {};
}

Result<Cluster> with_member_pods(Cluster cluster, const Site* site, const std::stop_token& stop) {
  if (std::ranges::none_of(cluster.systems, &SystemSpec::is_in_pods)) return cluster;
  ZQ_TRY(const Client client, Client::connect(cluster, site));
  const MonoTime deadline = mono_now() + kMembersSettleWithin;
  for (SystemSpec& system : cluster.systems) {
    if (!system.is_in_pods()) continue;
    ListedMembers listed;
    do {
      ZQ_TRY(listed, list_member_pods(client, cluster, system));
    } while ((listed.has_terminating || !listed.starting.empty()) && mono_now() < deadline &&
             sleep_unless_stopped(kMembersRetry, stop));
    ZQ_RETURN_IF_ERROR(set_members(cluster, system, listed));
  }
  return cluster;
}

Result<std::map<std::string, std::string>> read_secret_entries(const Client& client, const std::string& name_space,
                                                               const std::string& name) {
  ZQ_TRY(const nlohmann::json secret,
         client.get(fmt::format("/api/v1/namespaces/{}/secrets/{}", percent_encoded(name_space), name)));
  std::map<std::string, std::string> entries = json_texts(secret, {"data"});
  for (auto& [key, value] : entries) value = from_base64(value);
  return entries;
}

}  // namespace zq::kubernetes
