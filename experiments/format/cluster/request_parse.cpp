#include "experiments/format/cluster/request_parse.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/os/names.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/expression/signal.h"

namespace zq {
namespace {

constexpr Nanos kShortestPause = std::chrono::milliseconds(100);
constexpr Nanos kLongest = std::chrono::hours(1);

}  // namespace

// Error messages never quote a header's value, which may be a secret.
void read_headers(TomlTable& table, const std::vector<std::string>* known, HttpSpec& request) {
  auto headers = table.table("headers");
  if (!headers) return;
  std::vector<std::string> with_login{"user", "password"};
  if (known != nullptr) with_login.insert(with_login.end(), known->begin(), known->end());
  for (const auto& [name, value] : headers->named_strings()) {
    if (name.value.empty() || !std::ranges::all_of(name.value, is_name_character))
      table.report().add(name.position, "'{}' is not a header name; expected one like Content-Type", name.value);
    if (value.value.find_first_of("\r\n") != std::string::npos)
      table.report().add(value.position, "the header '{}' contains a line break", name.value);
    if (known != nullptr) check_placeholders(value, with_login, table.report());
    request.headers[name.value] = value.value;
  }
}

std::optional<Nanos> read_bounded_time(TomlTable& table, std::string_view key, Nanos shortest) {
  const auto time = table.duration(key);
  if (time && (*time < shortest || *time > kLongest)) {
    table.report().add(table.value_position(key), "'{}' is {}; expected {} to {}", key, format_duration(*time),
                       format_duration(shortest), format_duration(kLongest));
  }
  return time;
}

bool is_http_url(std::string_view text) {
  const Url url = parse_http_url(text);
  const auto address = IpAddress::parse(url.host);
  // libcurl reads the mistyped address "10.0.1" as 10.0.0.1.
  if (address && address->is_v4() && text.find(url.host) == text.npos) return false;
  return url.port != 0 && (address || is_host_name(url.host));
}

void read_http_request(TomlTable& table, const std::vector<std::string>* known, HttpSpec& request) {
  table.refuse("endpoint",
               "a request has no 'endpoint'; write its whole URL as 'http', or give a service of steps a 'base'");
  if (table.has("body")) table.refuse("json", "a request has either 'body' or 'json'");
  request.http = table.optional_text("http", "a URL");
  request.body = table.optional_text("body", "the request's body");
  request.json = table.optional_text("json", "a jq expression");
  request.method = table.optional_text("method", "a method like \"POST\"");
  if (!std::ranges::all_of(request.method, [](char letter) { return letter >= 'A' && letter <= 'Z'; }))
    table.report().add(table.value_position("method"), "'{}' is not an HTTP method; expected one like \"POST\"",
                       request.method);
  if (request.method.empty() && (table.has("body") || table.has("json"))) request.method = "POST";
  read_headers(table, known, request);
  if (known == nullptr) return;
  check_placeholders({request.http, table.value_position("http")}, *known, table.report());
  check_placeholders({request.body, table.value_position("body")}, *known, table.report());
}

RequestReader::RequestReader(TomlTable& table, RequestContext& context, std::string_view what, RequestSpec& spec)
    : table_(table), context_(context), what_(what), spec_(spec) {
  spec_.position = table_.position();
  spec_.name = read_name(table_, "name", NameRule::kSignal, what, context.names);
  if (!spec_.name.empty() && !own_signal(spec_.name + signals::kOwnOk)) {
    report().add(table_.value_position("name"), "'{}' is the prefix of built-in signals; choose another name",
                 spec_.name);
  }
  spec_.timeout = read_bounded_time(table_, "timeout", kShortestTimeout).value_or(spec_.timeout);
}

std::string RequestReader::choose(const std::vector<std::string>& keys) {
  std::vector<std::string> given = keys;
  std::erase_if(given, [this](const std::string& key) { return !table_.has(key); });
  if (given.size() == 1) return given.front();
  if (given.empty()) {
    table_.add_missing(keys.front(), fmt::format("a URL, or one of {} and {} instead",
                                                 fmt::join(keys.begin() + 1, keys.end() - 1, ", "), keys.back()));
  } else {
    report().add(table_.key_position(given[1]), "'{}' and '{}' in one [[{}]]; expected one of them", given[0], given[1],
                 what_);
  }
  return "";
}

void RequestReader::read_request(const std::string& chosen, bool on_nodes) {
  read_tcp(on_nodes);
  spec_.command = read_command(table_, "command", context_.folder, {});
  if (chosen.empty() || chosen == "http") {
    read_http_request(table_, nullptr, spec_);
    if (!spec_.http.empty()) read_url("http", on_nodes);
    table_.refuse("json", "a [[{}]] has no input for the expression 'json'; write 'body'", what_);
    spec_.status = table_.integer("status", {100, 599}).value_or(0);
    spec_.contains = table_.optional_text("contains", "text that a healthy response contains");
    return read_access(table_, spec_.access);
  }
  for (const char* const key : {"status", "contains", "method", "body"}) refuse(key, chosen);
  if (chosen == "step") table_.refuse("endpoint", "a service has no 'endpoint'; the start of its URLs is 'base'");
  if (chosen == "grpc" || chosen == "prometheus" || chosen == "step") return read_headers_and_access();
  for (const char* const key : {"credentials", "auth", "ca", "tls_verify", "cert", "key", "headers"})
    refuse(key, chosen);
}

void RequestReader::refuse(std::string_view key, std::string_view chosen) {
  table_.refuse(key, "'{}' does not apply to a [[{}]] with '{}'", key, what_, chosen);
}

void RequestReader::read_headers_and_access() {
  read_access(table_, spec_.access);
  read_headers(table_, nullptr, spec_);
}

std::optional<std::string> RequestReader::example_of(const TomlString& text, bool on_nodes) {
  const auto known = on_nodes ? std::vector<std::string>{"ip", "name"} : std::vector<std::string>{};
  if (!check_placeholders(text, known, report())) return std::nullopt;
  return expand_template(text.value, {{"ip", "10.0.0.1"}, {"name", "node"}});
}

std::string RequestReader::read_url(std::string_view key, bool on_nodes) {
  const auto url = table_.string(key);
  if (!url) return "";
  if (const auto example = example_of(*url, on_nodes); example && !is_http_url(*example)) {
    report().add(url->position, "'{}' is not a URL; expected one like http://10.1.0.11:8080/health", url->value);
  }
  return url->value;
}

void RequestReader::read_tcp(bool on_nodes) {
  const auto place = table_.string("tcp");
  if (!place) return;
  spec_.tcp = place->value;
  const auto example = example_of(*place, on_nodes);
  if (!example) return;
  const auto read = split_host_port(*example);
  if (!read || !(IpAddress::parse(read->host) || is_host_name(read->host))) {
    report().add(place->position, "'{}' is not HOST:PORT, like 10.1.0.12:5432", place->value);
  }
}

NodeSet RequestReader::read_from() {
  const auto from = table_.string("from");
  if (!from) return {};
  const Cluster& cluster = context_.cluster;
  const std::string whose = fmt::format("{} '{}'", what_, spec_.name);
  const auto selector = read_fixed_nodes(*from, cluster, context_.nodes_known, whose, report());
  if (!selector || !context_.nodes_known) return {};
  NodeSet nodes = selector->resolve(cluster, {}, nullptr).value_or(NodeSet{});
  const std::size_t agentless = std::erase_if(nodes, [&](NodeId node) { return !cluster.nodes[node].has_agent(); });
  if (nodes.empty() && agentless > 0) {
    report().add(from->position, "none of the nodes '{}' has an agent that could run the check", from->value);
  }
  return nodes;
}

std::optional<Nanos> RequestReader::read_every() { return read_bounded_time(table_, "every", kShortestPause); }

}  // namespace zq
