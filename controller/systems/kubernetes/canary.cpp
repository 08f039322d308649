#include "controller/systems/kubernetes/canary.h"

#include <map>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "agent/os/subprocess.h"
#include "agent/toml/hint.h"
#include "controller/systems/common/canary_scheduler.h"

namespace zq::kubernetes {
namespace {

using nlohmann::json;
using CanaryOptions = std::map<std::string, std::string>;

constexpr int kCanaryPort = 8080;
constexpr int kServicePort = 80;

Result<CanaryOptions> canary_options(const AppSpec& app) {
  // The first value is the default. An option with only that one accepts any text.
  const std::map<std::string, std::vector<std::string>> known{{"kind", {"Deployment", "StatefulSet"}},
                                                              {"spread", {"honor", "ignore", "none"}},
                                                              {"budget", {"false", "true"}},
                                                              {"zone", {""}},
                                                              {"cpu", {"10m"}}};
  CanaryOptions options = app.options;
  std::vector<std::string> keys;
  for (const auto& [key, values] : known) {
    keys.push_back(key);
    const std::string& value = options.emplace(key, values.front()).first->second;
    if (values.size() == 1 || contains(values, value)) continue;
    return fail(ErrorCode::kInput, "{}: option '{}' of app '{}' is '{}'; expected {}", app.position.to_string(), key,
                app.name, value, join_or(values));
  }
  for (const auto& [key, value] : options) {
    if (known.contains(key)) continue;
    return fail(ErrorCode::kInput, "{}: app '{}' has no option '{}'{}", app.position.to_string(), app.name, key,
                nearest_hint(key, keys, "known options"));
  }
  return options;
}

// Meets the Pod Security Standard "restricted".
json restricted_context() {
  return {{"runAsNonRoot", true},
          {"runAsUser", kNobody},
          {"allowPrivilegeEscalation", false},
          {"capabilities", {{"drop", {"ALL"}}}},
          {"seccompProfile", {{"type", "RuntimeDefault"}}}};
}

json canary_container(const AppSpec& app, const CanaryImage& image, const std::string& cpu) {
  const std::string port = std::to_string(kCanaryPort);
  return {{"name", "canary"},
          {"image", image.name},
          {"imagePullPolicy", "IfNotPresent"},
          {"command",
           {"zonequake-load", "canary", "--app", app.name, "--bind", "$(POD_IP)", "--port-first", port, "--port-last",
            port}},
          {"env", {{{"name", "POD_IP"}, {"valueFrom", {{"fieldRef", {{"fieldPath", "status.podIP"}}}}}}}},
          {"readinessProbe", {{"httpGet", {{"path", "/healthz"}, {"port", kCanaryPort}}}, {"periodSeconds", 2}}},
          {"resources", {{"requests", {{"cpu", cpu}, {"memory", "16Mi"}}}}},
          {"securityContext", restricted_context()}};
}

json spread_constraints(const json& selector, const std::string& zone_label, bool honors_taints) {
  const auto spread = [&](const std::string& key, const char* otherwise) {
    return json{{"maxSkew", 1},
                {"topologyKey", key},
                {"whenUnsatisfiable", otherwise},
                {"nodeTaintsPolicy", honors_taints ? "Honor" : "Ignore"},
                {"labelSelector", selector}};
  };
  return {spread(zone_label, "DoNotSchedule"), spread("kubernetes.io/hostname", "ScheduleAnyway")};
}

}  // namespace

json run_config_map() {
  return {{"apiVersion", "v1"},
          {"kind", "ConfigMap"},
          {"metadata", {{"name", kRunConfigMap}, {"labels", {{kCanaryLabel, kCanaryLabelValue}}}}},
          {"data", {{"a", "0"}, {"b", "1"}}}};
}

std::string run_config_map_path(const std::string& name_space) {
  return collection_path("v1", name_space, "configmaps/") + kRunConfigMap;
}

std::string collection_path(const std::string& api_version, const std::string& name_space,
                            const std::string& resource) {
  return fmt::format("/{}/{}/namespaces/{}/{}", api_version == "v1" ? "api" : "apis", api_version, name_space,
                     resource);
}

std::string workload_name(const AppSpec& app) { return (app.is_canary() ? "zonequake-" : "") + app.name; }

std::string pods_query(const AppSpec& app) {
  return "labelSelector=" + percent_encoded(app.is_canary() ? fmt::format("{}={}", kAppLabel, app.name) : app.selector);
}

Result<std::vector<json>> canary_objects(const AppSpec& app, const CanaryImage& image, const std::string& zone_label) {
  ZQ_TRY(const CanaryOptions options, canary_options(app));
  const std::string name = workload_name(app);
  const json labels{{kCanaryLabel, kCanaryLabelValue}, {kAppLabel, app.name}};
  const json selector{{"matchLabels", labels}};
  json pod{{"containers", json::array({canary_container(app, image, options.at("cpu"))})},
           {"imagePullSecrets", image.pull_secrets},
           {"nodeSelector", {{"kubernetes.io/os", "linux"}}},
           {"automountServiceAccountToken", false},
           {"terminationGracePeriodSeconds", 2}};
  if (!options.at("zone").empty()) pod["nodeSelector"][zone_label] = options.at("zone");
  if (options.at("spread") != "none")
    pod["topologySpreadConstraints"] = spread_constraints(selector, zone_label, options.at("spread") == "honor");
  json workload{{"replicas", app.replicas},
                {"selector", selector},
                {"template", {{"metadata", {{"labels", labels}}}, {"spec", pod}}}};
  if (options.at("kind") == "StatefulSet")
    workload.update({{"serviceName", name}, {"podManagementPolicy", "Parallel"}});

  std::vector<json> objects;
  const auto add = [&](const char* api_version, const std::string& kind, const json& spec) {
    objects.push_back({{"apiVersion", api_version},
                       {"kind", kind},
                       {"metadata", {{"name", name}, {"labels", labels}}},
                       {"spec", spec}});
  };
  add("v1", "Service", {{"selector", labels}, {"ports", {{{"port", kServicePort}, {"targetPort", kCanaryPort}}}}});
  add("apps/v1", options.at("kind"), workload);
  if (options.at("budget") == "true")
    add("policy/v1", "PodDisruptionBudget", {{"minAvailable", app.replicas}, {"selector", selector}});
  return objects;
}

json client_job(const ClientPods& pods, const std::string& node, const CanaryImage& image) {
  const json container{
      {"name", "client"},
      {"image", image.name},
      {"imagePullPolicy", "IfNotPresent"},
      {"command", {"zonequake-load", "pod", pods.socket_on(node)}},
      // It must fit on a full node, and a quota may demand all four.
      {"resources", {{"requests", {{"cpu", "0"}, {"memory", "0"}}}, {"limits", {{"cpu", "100m"}, {"memory", "64Mi"}}}}},
      {"securityContext", restricted_context()}};
  // A mesh's proxy would keep a completed pod running. After a failure and a restart, the Job deletes it instead.
  const json pod{{"containers", json::array({container})},
                 {"restartPolicy", "OnFailure"},
                 {"nodeName", node},
                 {"tolerations", json::array({{{"operator", "Exists"}}})},
                 {"serviceAccountName", pods.account},
                 {"automountServiceAccountToken", false},
                 {"imagePullSecrets", image.pull_secrets},
                 {"terminationGracePeriodSeconds", 2}};
  return {{"apiVersion", "batch/v1"},
          {"kind", "Job"},
          {"metadata", {{"generateName", "zonequake-client-"}, {"labels", {{kCanaryLabel, kClientLabelValue}}}}},
          {"spec",
           {{"backoffLimit", 0},
            {"ttlSecondsAfterFinished", 0},
            {"template", {{"metadata", {{"labels", pods.labels}}}, {"spec", pod}}}}}};
}

}  // namespace zq::kubernetes
