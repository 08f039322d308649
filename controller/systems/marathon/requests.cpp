#include "controller/systems/marathon/requests.h"

#include <algorithm>

#include "controller/systems/common/canary_scheduler.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/options.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/marathon/app_names.h"

namespace zq::marathon {
namespace {

constexpr const char* kViaHeader = "X-Marathon-Via";
constexpr std::size_t kMostAppLists = 8;  // with more top-level groups, one list has them all

using NamesByPath = std::map<std::string, std::string>;

zonequake::HttpQuery put_request(const HttpEndpoint& endpoint, const std::string& path, const nlohmann::json& body) {
  zonequake::HttpQuery request = api_request(endpoint, path);
  post_json(request, body.dump());
  request.set_method("PUT");
  return request;
}

// The filter `id` selects the apps whose paths contain it.
AppRequest app_list_request(const std::string& group, const NamesByPath& apps) {
  const std::string& first = apps.begin()->first;
  const std::string prefix(first.begin(), std::ranges::mismatch(first, apps.rbegin()->first).in1);
  return {AppRequest::Kind::kApps, "group-apps" + group, fmt::format("{}&id={}", kAllApps, prefix), apps};
}

}  // namespace

zonequake::HttpQuery api_request(const HttpEndpoint& endpoint, std::string_view path, const char* accept) {
  zonequake::HttpQuery request;
  address_to(request, endpoint, path).add_want_headers(kViaHeader);
  (*request.mutable_headers())["Accept"] = accept;
  return request;
}

bool is_proxied(const zonequake::Observation& seen) { return seen.headers().contains(kViaHeader); }

zonequake::HttpQuery dry_run_request(const HttpEndpoint& endpoint, const std::string& group) {
  return put_request(endpoint, "/v2/groups" + group + "?dryRun=true", {{"id", group}});
}

zonequake::HttpQuery update_request(const HttpEndpoint& endpoint, const std::string& app) {
  // Without `env`, Marathon 1.8 wraps the app's old one in further lazy views, until its stack overflows.
  return put_request(endpoint, "/v2/apps" + app, {{"id", app}, {"env", nlohmann::json::object()}});
}

bool may_update(const MarathonApp& app) {
  const auto label = app.labels.find(kCanaryLabel);
  return label != app.labels.end() && label->second == kCanaryLabelValue && !app.has_env;
}

std::string describe_stored_updates(const Cluster& cluster, const SystemSpec& system) {
  const bool is_allowed = option_text(system, "accepts") == "true" && option_text(system, "store_updates") == "true";
  if (!is_allowed || AppNames::of_scheduler(cluster, system).canaries().apps().empty()) return "";
  return fmt::format(
      "store_updates makes the run update a canary {} times a minute. Each update is a deployment with events, and a "
      "version of the root group. Marathon keeps only the newest of these (--zk_max_versions, 50 by default), so it "
      "deletes the rollback history of all groups",
      std::ssize(system_nodes(cluster, system)) * (std::chrono::minutes(1) / kUpdateInterval));
}

std::optional<std::vector<MarathonApp>> AppRequest::read(const Answer& answer) const {
  if (is_proxied(answer.observation)) return std::nullopt;
  if (kind != Kind::kCanary)
    return read_answer(answer, kind == Kind::kPods ? parse_marathon_pods : parse_marathon_apps);
  if (answer.observation.status() == 404) return std::vector<MarathonApp>();
  const auto app = read_answer(answer, parse_marathon_app);
  if (!app) return std::nullopt;
  return std::vector<MarathonApp>{*app};
}

std::vector<AppRequest> app_requests(const Cluster& cluster, const SystemSpec& system) {
  const AppNames names = AppNames::of_scheduler(cluster, system);
  std::vector<AppRequest> requests;
  NamesByPath apps, pods;
  std::map<std::string, NamesByPath> groups;
  for (std::size_t i = 0; i < names.apps().size(); ++i) {
    const std::string& path = names.paths()[i];
    const AppSpec& app = *std::ranges::find(cluster.apps, names.apps()[i], &AppSpec::name);
    if (app.is_canary()) {
      requests.push_back(
          {AppRequest::Kind::kCanary, "app/" + app.name, "/v2/apps" + path + "?embed=app.tasks", {{path, app.name}}});
    } else if (app.owner.kind == AppOwner::kGroupPod) {
      pods[path] = app.name;
    } else {
      apps[path] = groups[path.substr(0, path.find('/', 1))][path] = app.name;
    }
  }
  if (groups.size() > kMostAppLists) groups = {{"", apps}};
  for (const auto& [group, members] : groups) requests.push_back(app_list_request(group, members));
  if (!pods.empty()) requests.push_back({AppRequest::Kind::kPods, "group-pods", kAllPods, pods});
  return requests;
}

}  // namespace zq::marathon
