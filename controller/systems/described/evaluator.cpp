#include "controller/systems/described/evaluator.h"

#include <fmt/ranges.h>

#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "controller/systems/common/request_query.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/files.h"
#include "controller/systems/registry.h"

namespace zq::described {
namespace {

using nlohmann::json;

json node_json(const SystemNode& node) {
  json addresses = json::array();
  for (const IpAddress& address : node.addresses) addresses.push_back(address.to_string());
  return {{"name", node.name}, {"zone", node.zone}, {"roles", node.roles}, {"addresses", addresses}};
}

// Prefers IPv4, like {ip} in cluster files.
std::string ip_of(const SystemNode& node) {
  if (node.addresses.empty()) return "";
  const auto v4 = std::ranges::find_if(node.addresses, &IpAddress::is_v4);
  return (v4 == node.addresses.end() ? node.addresses.front() : *v4).to_string();
}

std::string ips_of(const std::vector<SystemNode>& nodes) {
  std::vector<std::string> all;
  for (const SystemNode& node : nodes) all.push_back(ip_of(node));
  return fmt::to_string(fmt::join(all, ","));
}

// The agents that query pods run in the image of scripts/package, which has the shipped files.
std::string folder_on_nodes(const SystemFile& file, const SystemSpec& system) {
  if (system.is_in_pods() && shipped_files("systems")[system.kind] == file.path) return "/usr/share/zonequake/systems";
  return std::filesystem::absolute(file.path).lexically_normal().parent_path().string();
}

}  // namespace

Result<Jq> compile(const SystemFile& file) {
  std::vector<std::string> texts;
  for (const JqText& expression : file.expressions) texts.push_back(expression.value);
  Jq jq(file.functions.value, std::move(texts));
  const auto checked = jq.check();
  if (!checked) return fail(ErrorCode::kInput, "cannot compile {}: {}", file.path, checked.error().message);
  if (!*checked) return jq;
  const auto& [index, offset, message] = **checked;
  TomlReport report(file.text);
  report.add_in(index ? file.expressions[*index] : file.functions, offset, "jq: {}", message);
  return std::unexpected(report.status().error());
}

Result<Evaluator> Evaluator::make(const Cluster& cluster, const SystemSpec& system) {
  ZQ_TRY(Options options, Options::of(system));
  const SystemFile& file = *find_kind(system.kind)->file;
  ZQ_TRY(std::vector<SystemNode> nodes, nodes_with_endpoints(cluster, system));
  ZQ_TRY(Jq jq, compile(file));
  Evaluator evaluator{file, system, std::move(options), std::move(nodes), std::move(jq)};
  evaluator.jq.share(evaluator.shared_context().dump());
  return evaluator;
}

json Evaluator::shared_context() const {
  json all = json::array();
  for (const SystemNode& node : nodes) all.push_back(node_json(node));
  return {{"nodes", std::move(all)}};
}

json Evaluator::context(const SystemNode& node) const {
  json input{{"node", node_json(node)}, {"options", json::object()}};
  for (const Option& option : file.options) {
    json& value = input["options"][std::string(option.key)] = options.text(option.key);
    if (option.type == Option::Type::kBoolean) {
      value = options.flag(option.key);
    } else if (option.type != Option::Type::kText && option.type != Option::Type::kNamePairs) {
      value = options.number(option.key);
    }
  }
  return input;
}

Result<json> Evaluator::evaluate(const JqText& expression, const std::string& input) {
  if (expression.value.empty()) return json();
  return jq.evaluate(expression.value, input).transform_error([&](Error error) {
    return std::move(error).with_context(expression.position.to_string() + ": jq");
  });
}

std::string Evaluator::expand(const std::string& text, const SystemNode& node) const {
  // The options come first, because their values may contain other placeholders.
  PlaceholderValues of_options;
  for (const Option& option : file.options) of_options[fmt::format("option:{}", option.key)] = options.text(option.key);
  const auto value_of = [&](const Placeholder& placeholder) -> std::optional<std::string> {
    const std::string_view name = placeholder.name;
    if (name == "name") return node.name;
    if (name == "zone") return node.zone;
    if (name == "ip") return ip_of(node);
    if (name == "ips") return ips_of(nodes);
    if (name == "endpoint") return node.endpoint.substr(0, node.endpoint.find_last_not_of('/') + 1);
    if (name == "host") return host_in_url(parse_url(node.endpoint).host);
    if (name == "port") return std::to_string(parse_url(node.endpoint).port);
    if (name == "file_dir") return folder_on_nodes(file, system);
    return std::nullopt;  // the node fills in the others
  };
  return expand_template(expand_template(text, of_options, TemplatePass::kPartial), value_of);
}

zonequake::Login Evaluator::login(const std::map<std::string, std::string>& env, const SystemNode& node) const {
  zonequake::Login built;
  for (const auto& [name, value] : env) (*built.mutable_variables())[name] = expand(value, node);
  return built;
}

Result<zonequake::HttpQuery> Evaluator::relative_request(const HttpSpec& http, const SystemNode& node,
                                                         const json& input, const PlaceholderValues& more) {
  zonequake::HttpQuery built = to_http_query(
      http, [&](const std::string& text) { return expand(expand_template(text, more, TemplatePass::kPartial), node); });
  for (const std::string& name : file.response_headers) built.add_want_headers(name);
  if (http.json.empty() || input.is_null()) return built;
  ZQ_TRY(const json body, evaluate(*std::ranges::find(file.expressions, http.json, &JqText::value), input.dump()));
  built.set_body(body.dump());
  return built;
}

Result<zonequake::HttpQuery> Evaluator::request(const HttpSpec& http, const SystemNode& node, const json& input) {
  ZQ_TRY(zonequake::HttpQuery built, relative_request(http, node, input));
  if (built.url().starts_with("http://") || built.url().starts_with("https://")) return built;
  if (!built.url().starts_with('/'))
    return fail(ErrorCode::kInput, "{}: 'http' must be a URL or begin with '/', unlike '{}'", file.path, built.url());
  ZQ_TRY(const HttpEndpoint endpoint, parse_http_endpoint(system, node.endpoint));
  return address_to(built, endpoint, built.url());
}

}  // namespace zq::described
