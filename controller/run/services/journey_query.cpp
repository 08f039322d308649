#include "controller/run/services/journey_query.h"

#include "agent/base/list.h"
#include "agent/base/store_url.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/systems/common/request_query.h"

namespace zq {
namespace {

using WireStep = zonequake::Journey::Step;

std::uint32_t whole_milliseconds(Nanos time) {
  return static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::milliseconds>(time).count());
}

// Leaves out its `read_back` and `remove`.
WireStep wire_step(const StepSpec& spec, const PlaceholderValues& of_node) {
  WireStep step;
  step.set_name(spec.name);
  step.set_kind(static_cast<WireStep::Kind>(spec.kind));
  step.set_once(spec.once);
  zonequake::HttpQuery& request = *step.mutable_http() = to_http_query(spec);
  request.set_url(expand_template(spec.http, of_node, TemplatePass::kPartial));
  request.set_follow_redirects(spec.status / 100 != 3);
  if (spec.cluster_ip) aim_at_cluster_ip(*spec.cluster_ip, request);
  for (const PartSpec& part : spec.parts) {
    zonequake::HttpQuery::Part& added = *request.add_parts();
    added.set_name(part.name);
    added.set_content(part.content);
    added.set_file_name(part.file_name);
    added.set_type(part.type);
    added.set_path(part.path);
  }
  step.set_json(spec.json);
  step.mutable_form()->insert(spec.form.begin(), spec.form.end());
  step.set_send(spec.send);
  step.set_status(spec.status);
  step.set_contains(spec.contains);
  step.set_expect(spec.expect);
  step.set_wrong(spec.wrong);
  step.mutable_keep()->insert(spec.keep.begin(), spec.keep.end());
  step.set_timeout_ms(whole_milliseconds(spec.timeout));
  step.set_within_ms(whole_milliseconds(spec.within));
  *step.mutable_unique() = {spec.unique.begin(), spec.unique.end()};
  step.set_refused(spec.refused);
  step.set_found(spec.found);
  *step.mutable_identity() = {spec.identity.begin(), spec.identity.end()};
  step.set_needs_response(spec.needs_response);
  return step;
}

// A program or a store is one step, which finds its writes by their unique value.
WireStep step_of_operations(const ServiceSpec& service) {
  const bool is_store = !service.store.empty();
  std::string url = service.store;
  if (std::optional<StoreUrl> parts = StoreUrl::parse(url); parts && service.cluster_ip) {
    parts->servers.front().host = service.cluster_ip->to_string();
    url = parts->to_string();
  }
  const auto step_for = [&](const char* operation, Nanos timeout) {
    WireStep step;
    step.set_kind(is_store ? WireStep::STORE : WireStep::PROGRAM);
    step.set_operation(operation);
    step.set_timeout_ms(whole_milliseconds(std::max(timeout, service.timeout)));
    if (is_store) step.mutable_http()->set_url(url);
    return step;
  };
  WireStep step = step_for("request", {});
  step.add_identity("unique");
  if (service.checks_writes()) *step.mutable_read_back() = step_for("read_back", kTimeoutOfReadBack);
  if (is_store || contains(service.operations, "remove"))
    *step.mutable_remove() = step_for("remove", kTimeoutOfReadBack);
  return step;
}

}  // namespace

std::optional<zonequake::Journey> journey_of(const ServiceSpec& service, const PlaceholderValues& of_node,
                                             const PlaceholderValues& of_reader) {
  if (service.steps.empty() && service.command.empty() && service.store.empty()) return std::nullopt;
  zonequake::Journey journey;
  for (const StepSpec& spec : service.steps) {
    WireStep& step = *journey.add_steps() = wire_step(spec, of_node);
    for (const StepSpec& part : spec.read_back) {
      *step.mutable_read_back() = wire_step(part, of_reader);
      if (WireStep own = wire_step(part, of_node); own.http().url() != step.read_back().http().url())
        *step.mutable_read_on_own_node() = std::move(own);
    }
    for (const StepSpec& part : spec.remove) *step.mutable_remove() = wire_step(part, of_reader);
  }
  for (const StepSpec& spec : service.steps) {
    if (!service.checks_writes() || !spec.once || spec.kind != StepSpec::Kind::kHttp) break;  // reads need no stream
    (*journey.add_steps() = wire_step(spec, of_reader)).set_operation("read_back");
  }
  if (service.steps.empty()) *journey.add_steps() = step_of_operations(service);
  journey.mutable_secrets()->insert(service.secrets.begin(), service.secrets.end());
  for (const auto& [expression, position] : service.expressions) journey.add_expressions(expression);
  journey.set_accounts(service.accounts);
  journey.set_new_login(service.new_login);
  journey.set_settle_ms(whole_milliseconds(service.settle));
  return journey;
}

void aim_at_cluster_ip(const IpAddress& address, zonequake::HttpQuery& request) {
  std::string text = request.url();
  const Url url = parse_http_url(text);
  const std::size_t from = text.find("//") + 2, length = text.substr(from).find_first_of("/?#");
  bool has_host = false;
  for (const auto& header : request.headers()) has_host |= lower_case(header.first) == "host";
  if (!has_host) (*request.mutable_headers())["Host"] = text.substr(from, length);
  if (url.scheme == "https" && !IpAddress::parse(url.host)) request.set_server_name(url.host);
  request.set_url(text.replace(from, length, join_host_port(address.to_string(), url.port)));
}

}  // namespace zq
