#include "controller/systems/kubernetes/scheduling.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "agent/base/list.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/label_selector.h"

namespace zq::kubernetes {
namespace {

using namespace fields;
using nlohmann::json;

constexpr const char* kGpu = "nvidia.com/gpu";

// `amount` returns a value by its resource name.
Resources resources_from(const auto& amount) {
  constexpr double kMebibyte = 1 << 20;
  return {.cpus = amount("cpu"),
          .memory_mib = amount("memory") / kMebibyte,
          .disk_mib = amount("ephemeral-storage") / kMebibyte,
          .gpus = amount(kGpu),
          .pods = amount("pods")};
}

// Init containers run one at a time, next to the sidecars that started before them.
double pod_request(const json& pod, std::string_view resource) {
  if (resource == "pods") return 1;
  const auto of = [&](const json& part) { return quantity_value(text_at(part, {"resources", "requests", resource})); };
  double lasting = 0, peak = quantity_value(text_at(pod, {"spec", "resources", "requests", resource}));
  for (const json& container : json_list(pod, {"spec", "initContainers"})) {
    peak = std::max(peak, lasting + of(container));
    if (text_at(container, {"restartPolicy"}) == "Always") lasting += of(container);
  }
  for (const json& container : json_list(pod, {"spec", "containers"})) lasting += of(container);
  return std::max(peak, lasting) + quantity_value(text_at(pod, {"spec", "overhead", resource}));
}

bool tolerates_node(const json& pod, const json& node) {
  return std::ranges::all_of(json_list(node, {"spec", "taints"}), [&](const json& taint) {
    return text_at(taint, {"effect"}) == "PreferNoSchedule" || toleration_for(pod, taint) != nullptr;
  });
}

bool selects_node(const json& pod, const json& node) {
  const LabelMap wanted = json_texts(pod, {"spec", "nodeSelector"});
  return (wanted.empty() || std::ranges::includes(object_labels(node), wanted)) &&
         matches_terms(node, json_list(pod, {"spec", "affinity", "nodeAffinity", kRequired, "nodeSelectorTerms"}));
}

// Returns all that selects_node() and tolerates_node() read of a pod.
json rules_for_nodes(const json& pod) {
  return json::array({json_texts(pod, {"spec", "nodeSelector"}), json_list(pod, {"spec", "tolerations"}),
                      json_list(pod, {"spec", "affinity", "nodeAffinity", kRequired, "nodeSelectorTerms"})});
}

void read_containers(const json& pod, AppFacts& app) {
  app.each = resources_from([&](const char* resource) { return pod_request(pod, resource); });
  bool has_host_port = false;
  for (const json& container : lasting_containers(pod)) {
    for (const json& port : json_list(container, {"ports"})) has_host_port |= port.contains("hostPort");
    for (const auto& [resource, amount] : json_texts(container, {"resources", "requests"})) {
      if (resource.starts_with("hugepages") || (contains(resource, '/') && resource != kGpu))
        add_once(app.unknown, "zonequake does not model its request of " + resource);
    }
  }
  if (has_host_port) app.constraints.push_back({"hostname", "UNIQUE", ""});
}

}  // namespace

double quantity_value(const std::string& text) {
  double number = 0;
  const std::string_view suffix = std::from_chars(text.data(), text.data() + text.size(), number).ptr;
  if (suffix.empty()) return number;
  if (suffix.ends_with('i')) return number * std::pow(1024, std::string_view(" KMGTPE").find(suffix.front()));
  return number * std::pow(1000, static_cast<double>(std::string_view("num kMGTPE").find(suffix.front())) - 3);
}

Resources unrequested(const json& node, const PodList& pods) {
  return resources_from([&](const char* resource) {
    double left = quantity_value(text_at(node, {"status", "allocatable", resource}));
    for (const json* pod : pods) left -= pod_request(*pod, resource);
    return std::max(left, 0.0);
  });
}

bool matches_terms(const json& node, const json& terms) {
  return terms.empty() || std::ranges::any_of(terms, [&](const json& term) {
           return !term.empty() && meets_all(object_labels(node), json_list(term, {"matchExpressions"})) &&
                  meets_all({{"metadata.name", object_name(node)}}, json_list(term, {"matchFields"}));
         });
}

SpreadLimit PlacementReader::spread_limit(const json& pod, const json& rule) {
  const bool honors_taints = text_at(rule, {"nodeTaintsPolicy"}) == "Honor";
  SpreadLimit limit{.field = text_at(rule, {"topologyKey"}),
                    .max_skew = static_cast<unsigned>(json_number(rule, {"maxSkew"}).value_or(1)),
                    .min_domains = static_cast<unsigned>(json_number(rule, {"minDomains"}).value_or(1)),
                    .counts_lost = !honors_taints || toleration_for(pod, {{"key", kUnreachableTaint},
                                                                          {"effect", "NoSchedule"}}) != nullptr};
  const bool ignores_affinity = text_at(rule, {"nodeAffinityPolicy"}) == "Ignore";
  auto& known = members_of_domains_[json::array({rules_for_nodes(pod), limit.field, honors_taints, ignores_affinity})];
  if (!known) {
    std::set<std::string> members;
    for (const json& node : nodes_) {
      if (json_at(node, {"metadata", "labels", limit.field}) != nullptr &&
          (!honors_taints || tolerates_node(pod, node)) && (ignores_affinity || selects_node(pod, node)))
        members.insert(object_name(node));
    }
    known = std::make_shared<const std::set<std::string>>(std::move(members));
  }
  limit.members = known;
  return limit;
}

void PlacementReader::read(const PodList& pods, const LabelIndex& neighbours, AppFacts& app) {
  const json& pod = *std::ranges::max(
      pods, {}, [](const json* candidate) { return text_at(*candidate, {"metadata", "creationTimestamp"}); });
  read_containers(pod, app);
  const auto [excluded, is_new] = excluded_.try_emplace(rules_for_nodes(pod));
  for (std::size_t i = 0; is_new && i < nodes_.size(); ++i) {
    if (!selects_node(pod, nodes_[i]) || !tolerates_node(pod, nodes_[i]))
      excluded->second.insert(object_name(nodes_[i]));
  }
  app.excluded = excluded->second;
  app.replaced_after = seconds_until_eviction(pod, kUnreachableTaint);
  if (!app.replaced_after) app.stays_because = "its pods tolerate unreachable nodes forever";
  const auto counts_own_pods = [&](const json& rule, const char* what) {
    const auto is_selected = [&](const json* other) {
      return selects(json_at(rule, {"labelSelector"}), object_labels(*other));
    };
    if (!rule.contains("labelSelector")) return false;  // it selects no pod
    const bool is_own = std::ranges::all_of(pods, is_selected) &&
                        neighbours.selected_by(json_at(rule, {"labelSelector"})).size() == pods.size();
    if (!is_own || rule.contains("namespaces") || rule.contains("namespaceSelector"))
      add_once(app.unknown, fmt::format("its {} selects other pods than its own", what));
    return is_own;
  };
  for (const json& rule : json_list(pod, {"spec", "topologySpreadConstraints"})) {
    if (text_at(rule, {"whenUnsatisfiable"}) == "DoNotSchedule" && counts_own_pods(rule, "spread constraint"))
      app.spread.push_back(spread_limit(pod, rule));
  }
  for (const json& rule : json_list(pod, {"spec", "affinity", "podAntiAffinity", kRequired})) {
    if (counts_own_pods(rule, "anti-affinity"))
      app.constraints.push_back({text_at(rule, {"topologyKey"}), "UNIQUE", ""});
  }
  if (!json_list(pod, {"spec", "affinity", "podAffinity", kRequired}).empty())
    app.unknown.emplace_back("zonequake does not model its pod affinity");
  if (!json_list(pod, {"spec", "resourceClaims"}).empty())
    app.unknown.emplace_back("zonequake does not model its resource claims");
}

}  // namespace zq::kubernetes
