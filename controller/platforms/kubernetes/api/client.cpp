#include "controller/platforms/kubernetes/api/client.h"

#include <algorithm>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/netns.h"
#include "agent/query/dispatch.h"
#include "controller/systems/common/json.h"

namespace zq::kubernetes {
namespace {

using nlohmann::json;

constexpr int kPageSize = 200;  // objects of up to 40 KiB then fit the HTTP client's 8 MiB

ErrorCode code_of(int status) {
  if (status == 400 || status == 422) return ErrorCode::kInput;
  if (status == 401 || status == 403) return ErrorCode::kRefused;
  if (status == 404) return ErrorCode::kNotFound;
  return status == 409 ? ErrorCode::kExists : ErrorCode::kUnavailable;
}

}  // namespace

const SystemSpec* pod_system(const Cluster& cluster) {
  const auto found = std::ranges::find_if(cluster.systems, [](const SystemSpec& system) { return system.traits.pods; });
  return found == cluster.systems.end() ? nullptr : &*found;
}

Result<Client> Client::connect(const std::string& kubeconfig, const std::string& context, const std::stop_token& stop) {
  ZQ_TRY(Context loaded, load_context(kubeconfig, context));
  ZQ_TRY(auto credentials, Credentials::log_in(std::move(loaded), stop));
  return Client(std::move(credentials));
}

Result<Client> Client::connect(const Cluster& cluster, const Site* site) {
  const SystemSpec* const system = pod_system(cluster);
  if (system == nullptr)
    return fail(ErrorCode::kInput, "cluster '{}' has no [[system]] of kind kubernetes", cluster.name);
  const bool is_testbed = site != nullptr && site->is_testbed();
  std::string kubeconfig = system->access.kubeconfig;
  if (is_testbed) kubeconfig = expand_template(kubeconfig, {{"cluster_data", site->cluster_data()}});
  ZQ_TRY(const Client client, connect(kubeconfig, system->access.context));
  return Client(client.credentials_, cluster, site);
}

Client::Client(std::shared_ptr<const Credentials> credentials, const Cluster& cluster, const Site* site)
    : credentials_(std::move(credentials)) {
  if (site != nullptr && site->is_testbed()) netns_ = site->netns(cluster.nodes.front().name);
}

Result<json> Client::list(const std::string& path) const {
  json items = json::array();
  ZQ_RETURN_IF_ERROR(for_each(path, [&items](const json& item) { items.push_back(item); }));
  return items;
}

Status Client::for_each(const std::string& path, const std::function<void(const json& item)>& visit) const {
  std::string next;
  do {
    ZQ_TRY(const json page,
           get(fmt::format("{}{}limit={}&continue={}", path, path.find('?') == std::string::npos ? '?' : '&', kPageSize,
                           percent_encoded(next))));
    for (const json& item : json_list(page, {"items"})) visit(item);
    next = text_at(page, {"metadata", "continue"});
  } while (!next.empty());
  return {};
}

Result<bool> Client::may(const std::string& verb, const std::string& group, const std::string& resource,
                         const std::string& name_space) const {
  const std::size_t slash = resource.find('/');
  json review;
  review["spec"]["resourceAttributes"] = {{"verb", verb},
                                          {"group", group},
                                          {"resource", resource.substr(0, slash)},
                                          {"subresource", slash == std::string::npos ? "" : resource.substr(slash + 1)},
                                          {"namespace", name_space}};
  ZQ_TRY(review, send("POST", "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review));
  return json_bool(review, {"status", "allowed"}) == true;
}

Result<json> Client::send(const std::string& method, const std::string& path, const json& body) const {
  ZQ_TRY(const std::string text, exchange(method, path, body));
  json reply = parse_json(text);
  if (reply.is_object()) return reply;
  return fail(ErrorCode::kUnavailable, "cannot {} {}: the response is not from Kubernetes", method,
              path.substr(0, path.find('?')));
}

Result<std::string> Client::exchange(const std::string& method, const std::string& path, const json& body) const {
  zonequake::Query query;
  zonequake::HttpQuery& request = *query.mutable_http();
  request.set_url(credentials_->context().server + path);
  request.set_method(method);
  if (!body.is_null()) request.set_body(body.dump());
  if (method == "PATCH") (*request.mutable_headers())["Content-Type"] = "application/merge-patch+json";
  credentials_->attach(request);
  QueryResult result;
  const auto attempt = [&]() -> Status {
    result = attempt_until(query, mono_now() + timeout_);
    return {};
  };
  if (netns_.empty()) {
    ZQ_RETURN_IF_ERROR(attempt());
  } else {
    ZQ_TRY(const UniqueFd netns, open_netns(netns_));
    ZQ_RETURN_IF_ERROR(in_netns(netns.get(), attempt));
  }
  if (result.outcome != zonequake::Observation::ANSWER) {
    return fail(ErrorCode::kUnavailable,
                "cannot reach the Kubernetes API at {}: {}; check that `kubectl get nodes` works",
                credentials_->context().server, result.error);
  }
  if (result.status / 100 == 2) return std::move(result.body);
  const json reply = parse_json(result.body);
  return fail(code_of(result.status), "cannot {} {}: status {}: {}", method, path.substr(0, path.find('?')),
              result.status, json_string(reply, {"message"}).value_or("the response is not from Kubernetes"));
}

}  // namespace zq::kubernetes
