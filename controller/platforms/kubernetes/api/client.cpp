#include "controller/platforms/kubernetes/api/client.h"

#include <algorithm>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/clocks.h"
#include "agent/os/netns.h"
#include "agent/query/dispatch.h"
#include "controller/systems/common/json.h"

namespace zq::kubernetes {
namespace {

using nlohmann::json;

constexpr int kPageSize = 200;    // objects of up to 40 KiB then fit the HTTP client's 8 MiB
constexpr int kMostRetries = 10;  // as for kubectl

ErrorCode code_of(int status) {
  if (status == 400 || status == 422) return ErrorCode::kInput;
  if (status == 401 || status == 403) return ErrorCode::kRefused;
  if (status == 404) return ErrorCode::kNotFound;
  return status == 409 ? ErrorCode::kExists : ErrorCode::kUnavailable;
}

// Returns how long the server asks to wait before the request is sent again, or nothing. It has then not acted on it.
std::optional<Nanos> asked_pause(const QueryResult& result) {
  constexpr int kTooManyRequests = 429;
  if (result.status != kTooManyRequests && result.status / 100 != 5) return std::nullopt;
  std::optional<unsigned> seconds = result.status == kTooManyRequests ? std::optional(1U) : std::nullopt;
  for (const auto& [name, value] : result.headers) seconds = parse_integer<unsigned>(value).value_or(1);
  return seconds.transform([](unsigned whole) { return Nanos(std::chrono::seconds(whole)); });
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
  ZQ_TRY(Context context, load_context(kubeconfig, system->access.context));
  return connect(std::move(context), cluster, site);
}

Result<Client> Client::connect(Context context, const Cluster& cluster, const Site* site) {
  if (site != nullptr && site->is_testbed()) context.proxy.clear();  // no proxy of the user can reach a testbed
  ZQ_TRY(auto credentials, Credentials::make(std::move(context)));
  return Client(std::move(credentials), cluster, site);
}

Client::Client(std::shared_ptr<const Credentials> credentials, const Cluster& cluster, const Site* site)
    : credentials_(std::move(credentials)) {
  if (site != nullptr && site->is_testbed()) netns_ = site->netns(cluster.nodes.front().name);
}

Result<json> Client::list(const std::string& path) const {
  json items = json::array();
  ZQ_RETURN_IF_ERROR(for_each(path, [&items](json item) { items.push_back(std::move(item)); }));
  return items;
}

Status Client::for_each(const std::string& path, const std::function<void(json item)>& visit) const {
  std::string next;
  do {
    ZQ_TRY(json page, get(fmt::format("{}{}limit={}&continue={}", path, path.find('?') == std::string::npos ? '?' : '&',
                                      kPageSize, percent_encoded(next))));
    if (json_array(page, {"items"}) != nullptr) {
      for (json& item : page["items"]) visit(std::move(item));
    }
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
  request.add_want_headers("Retry-After");
  credentials_->attach(request);
  QueryResult result;
  const auto attempt = [&]() -> Status {
    const MonoTime last_retry = mono_now() + retry_timeout_;
    for (int retries = 0;; ++retries) {
      result = attempt_until(query, mono_now() + timeout_);
      const std::optional<Nanos> pause = asked_pause(result);
      if (!pause || retries == kMostRetries || mono_now() + *pause > last_retry) return {};
      (void)sleep_unless_stopped(*pause, {});
    }
  };
  if (netns_.empty()) {
    ZQ_RETURN_IF_ERROR(attempt());
  } else {
    ZQ_TRY(const UniqueFd netns, open_netns(netns_));
    ZQ_RETURN_IF_ERROR(in_netns(netns.get(), attempt));
  }
  if (result.outcome != zonequake::Observation::ANSWER) {
    return fail(ErrorCode::kUnavailable,
                "cannot reach the Kubernetes API at {}{}: {}; check that `kubectl get nodes` works",
                credentials_->context().server,
                request.proxy().empty() ? "" : " through " + parse_url(request.proxy()).server, result.error);
  }
  if (result.status / 100 == 2) return std::move(result.body);
  const json reply = parse_json(result.body);
  return fail(
      code_of(result.status), "cannot {} {}: status {}: {}", method, path.substr(0, path.find('?')), result.status,
      json_string(reply, {"message"})
          .value_or(asked_pause(result) ? "it is too busy; try again later" : "the response is not from Kubernetes"));
}

}  // namespace zq::kubernetes
