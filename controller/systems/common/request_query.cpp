#include "controller/systems/common/request_query.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/jq/expressions.h"
#include "controller/systems/common/text.h"

namespace zq {
namespace {

constexpr std::size_t kMaxExcerptLength = 200;  // limit for external text quoted in a message

std::uint32_t milliseconds(Nanos time) {
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}

}  // namespace

zonequake::HttpQuery to_http_query(const HttpSpec& request, const FillText& fill) {
  zonequake::HttpQuery query;
  query.set_url(fill(request.http));
  query.set_method(request.method);
  query.set_body(fill(request.body));
  for (const auto& [name, value] : request.headers) (*query.mutable_headers())[name] = fill(value);
  return query;
}

zonequake::Query request_query(const Cluster& cluster, const RequestSpec& spec, NodeId node, Nanos every) {
  const auto filled = [&](const std::string& text) {
    return expand_template(text, node == kController ? PlaceholderValues{} : cluster.nodes[node].placeholders());
  };
  zonequake::Query query;
  query.set_interval_ms(milliseconds(every));
  query.set_timeout_ms(milliseconds(spec.timeout));
  query.set_as_client(spec.command.empty());
  if (!spec.command.empty()) {
    for (const std::string& word : spec.command) query.mutable_exec()->add_argv(word);
    return query;
  }
  if (!spec.tcp.empty()) {
    const HostPort target = split_host_port(filled(spec.tcp)).value_or(HostPort{});
    query.mutable_tcp()->set_host(target.host);
    query.mutable_tcp()->set_port(target.port);
    return query;
  }
  zonequake::HttpQuery& request = *query.mutable_http() = to_http_query(spec);
  request.set_follow_redirects(spec.status / 100 != 3);
  request.set_url(filled(spec.http));  // the body stays as it is, since GraphQL has braces too
  request.set_look_for(spec.contains);
  return query;
}

Labels request_labels(const Cluster& cluster, NodeId node) {
  if (node == kController) return {};
  return {{"node", cluster.nodes[node].name}, {"zone", cluster.nodes[node].zone}};
}

std::string printable_excerpt(std::string_view text) {
  std::string excerpt(first_line(text).substr(0, kMaxExcerptLength));
  std::ranges::replace_if(excerpt, [](char letter) { return letter < ' ' || letter > '~'; }, '?');
  return excerpt;
}

Status check_expressions(const ServiceSpec& service) {
  if (service.expressions.empty()) return {};
  const std::vector<std::string> expressions = names_of(service.expressions);
  ZQ_TRY(const std::optional<Jq::Mistake> mistake, Jq("", expressions).check());
  if (!mistake) return {};
  const Position& position =
      mistake->expression ? service.expressions.at(expressions[*mistake->expression]) : service.position;
  return fail(ErrorCode::kInput, "{}: jq: {}", position.to_string(), mistake->message);
}

}  // namespace zq
