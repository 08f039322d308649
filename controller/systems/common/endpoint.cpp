#include "controller/systems/common/endpoint.h"

#include "agent/base/template.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

std::string where(const SystemSpec& system) {
  return fmt::format("{}: system '{}'", system.position.to_string(), system.name);
}

}  // namespace

Result<std::string> expand_endpoint(const SystemSpec& system, const Node& node) {
  const PlaceholderValues values = node.placeholders();
  std::string_view missing;
  std::string endpoint = expand_template(system.endpoint, [&](const Placeholder& placeholder) {
    if (const auto found = values.find(placeholder.name); found != values.end()) return found->second;
    missing = placeholder.text;
    return std::string();
  });
  if (missing.empty()) return endpoint;
  return fail(ErrorCode::kInput, "{}: cannot expand '{}' in the endpoint '{}' for node '{}'; {}", where(system),
              missing, system.endpoint, node.name,
              missing == "{ip}" ? "give the node a host address" : "use {name}, {ip} or, on a testbed, {dir}");
}

Result<HostPort> parse_host_port(const SystemSpec& system, const std::string& endpoint) {
  if (auto parsed = split_host_port(endpoint)) return std::move(*parsed);
  return fail(ErrorCode::kInput, "{}: invalid endpoint '{}'; expected HOST:PORT, such as {{ip}}:2181", where(system),
              endpoint);
}

Result<HttpEndpoint> parse_http_endpoint(const SystemSpec& system, const std::string& endpoint) {
  if (endpoint.starts_with("unix:")) {
    std::string path = endpoint.substr(5);
    path.erase(0, path.find_first_not_of('/'));
    if (path.empty()) {
      return fail(ErrorCode::kInput, "{}: the endpoint '{}' has no socket path; example: unix:{{dir}}/x.sock",
                  where(system), endpoint);
    }
    return HttpEndpoint{"/" + path, "http://localhost"};
  }
  const Url url = parse_http_url(endpoint);
  if (url.host.empty() || !endpoint.starts_with(url.scheme)) {  // adapters expect a lower-case scheme
    return fail(ErrorCode::kInput,
                "{}: invalid endpoint '{}'; expected http://HOST:PORT[/PATH], "
                "https://HOST:PORT[/PATH] or unix:PATH",
                where(system), endpoint);
  }
  HttpEndpoint result{"", endpoint};
  while (result.base.ends_with('/')) result.base.pop_back();
  return result;
}

Status refuse_tls(const SystemSpec& system) {
  const AccessSpec& access = system.access;
  if (access.ca.empty() && access.cert.empty() && access.tls_verify) return {};
  return fail(RefusalCode::kClusterUnusable,
              "{}: cannot use TLS: the client for {} lacks it; use a port without TLS, and remove 'ca', 'cert', 'key' "
              "and 'tls_verify'",
              where(system), system.kind);
}

std::string host_of_address(std::string_view text) {
  if (const auto at = text.find('@'); at != std::string_view::npos) {
    text.remove_prefix(at + 1);
  } else if (const auto slashes = text.find("//"); slashes != std::string_view::npos) {
    text.remove_prefix(slashes + 2);
  }
  if (text.starts_with('[')) {
    const auto end = text.find(']');
    return end == std::string_view::npos ? "" : std::string(text.substr(1, end - 1));
  }
  return std::string(text.substr(0, text.find_first_of(":/")));
}

}  // namespace zq
