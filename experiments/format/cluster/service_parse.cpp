#include "experiments/format/cluster/service_parse.h"

#include <ranges>
#include <set>
#include <string>
#include <utility>

#include "agent/api/protocol.h"
#include "agent/base/store_url.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/value_reader.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/cluster/step_parse.h"
#include "experiments/format/expression/signal.h"
#include "experiments/format/expression/signal_names.h"

namespace zq {
namespace {

class ServiceReader {
 public:
  ServiceReader(TomlTable& table, RequestContext& context)
      : table_(table), context_(context), request_(table, context, "service", spec_) {}

  ServiceSpec read() {
    spec_.from = request_.read_from();
    spec_.from_controller = table_.boolean("from_controller").value_or(false);
    read_secrets();
    read_request();
    read_checks_of_writes();
    read_rate();
    read_objective();
    read_accepted();
    spec_.logs = read_log_names(table_);
    // Discovery adds further apps, so the names are checked after it.
    for (const TomlString& app : table_.strings("apps")) spec_.apps.push_back(app.value);
    table_.finish();
    return std::move(spec_);
  }

 private:
  void read_request() {
    const std::string chosen = request_.choose({"http", "grpc", "tcp", "command", "client", "store", "step"});
    request_.read_request(chosen, !spec_.from_controller);
    if (table_.has("step")) read_journey();
    if (const auto url = table_.string("store")) {
      if (const Status used = use_store(url->value, spec_); !used)
        table_.report().add(url->position, "{}", used.error().message);
    }
    if (std::string url = request_.read_url("grpc", !spec_.from_controller); !url.empty()) {
      spec_.protocol = ServiceSpec::Protocol::kGrpcHealth;
      spec_.http = std::move(url);
    }
    if (auto program = read_command(table_, "client", context_.folder, {}); !program.empty()) {
      spec_.protocol = ServiceSpec::Protocol::kProgram;
      spec_.command = std::move(program);
    }
    if (!spec_.tcp.empty() || !spec_.command.empty()) {
      request_.refuse("wait_forever", chosen);
    } else {
      spec_.waits_forever = table_.boolean("wait_forever").value_or(false);
    }
    if (!chosen.empty() && chosen != "http" && chosen != "step") {
      request_.refuse("http2", chosen);
    } else if (table_.boolean("http2").value_or(false)) {
      spec_.protocol = ServiceSpec::Protocol::kHttp2;
    }
  }

  void read_journey() {
    spec_.base = request_.read_url("base", !spec_.from_controller);
    if (spec_.base.empty()) spec_.base = context_.cluster.service_options.base;
    while (spec_.base.ends_with('/')) spec_.base.pop_back();
    if (const std::optional<TomlString> accounts = table_.string("accounts")) {
      spec_.accounts = accounts->value;
      if (!is_secret_reference(accounts->value))
        table_.report().add(accounts->position,
                            R"(expected "env:NAME" or "file:/PATH", which has a line USER:PASSWORD for each account)");
      if (spec_.secrets.contains("user") || spec_.secrets.contains("password"))
        table_.report().add(accounts->position, "'accounts' sets {{user}} and {{password}}; remove those 'secrets'");
    }
    read_steps(table_, context_.folder, spec_);
  }

  void read_secrets() {
    if (!table_.has("step") && !table_.has("store"))
      return table_.refuse("secrets", "'secrets' are for steps and stores");
    std::optional<TomlTable> secrets = table_.table("secrets");
    if (!secrets) return;
    for (const auto& [name, reference] : secrets->named_strings()) {
      check_name(name, NameRule::kSignal, "secret", table_.report());
      if (!is_secret_reference(reference.value))
        table_.report().add(reference.position, R"(expected "env:NAME" or "file:/PATH" as the secret '{}')",
                            name.value);
      spec_.secrets[name.value] = reference.value;
    }
  }

  void read_checks_of_writes() {
    if (!spec_.steps.empty()) spec_.new_login = table_.boolean("new_login").value_or(false);
    if (!spec_.command.empty()) {
      for (const TomlString& name : table_.strings("operations")) spec_.operations.push_back(name.value);
      const std::set<std::string> given(spec_.operations.begin(), spec_.operations.end());
      if (!given.empty() && given != std::set<std::string>{"read_back"} &&
          given != std::set<std::string>{"read_back", "remove"})
        table_.report().add(table_.value_position("operations"),
                            R"(expected ["read_back"] or ["read_back", "remove"])");
    }
    if (!spec_.checks_writes()) {
      for (const char* const key : {"settle", "allowed_loss"})
        table_.refuse(key, "'{}' needs writes that are read back", key);
      return;
    }
    spec_.settle = read_bounded_time(table_, "settle", std::chrono::seconds(1)).value_or(spec_.settle);
    spec_.allowed_loss = read_bounded_time(table_, "allowed_loss", kShortestTimeout);
  }

  void read_rate() {
    if (const TomlValue* const share = spec_.command.empty() ? table_.raw("new_sessions") : nullptr)
      read_value(*share, "new_sessions", table_.report(), spec_.new_sessions);
    spec_.every = request_.read_every();
    spec_.rate = table_.number("rate");
    if (!spec_.rate) return;
    if (spec_.every) {
      table_.report().add(table_.key_position("rate"), "'rate' and 'every' in one [[service]]; expected one of them");
    }
    if (*spec_.rate >= kLowestServiceRate && *spec_.rate <= kMostRequestRate) return;
    table_.report().add(table_.value_position("rate"), "'rate' is {}; expected {} to {} requests a second", *spec_.rate,
                        kLowestServiceRate, kMostRequestRate);
  }

  void read_accepted() {
    std::optional<TomlTable> accepted = table_.table("accept");
    if (!accepted) return;
    for (const auto& [fault, reason] : accepted->named_strings()) {
      if (reason.value.empty())
        table_.report().add(reason.position, "expected the reason why '{}' may fail", fault.value);
      spec_.accepted[fault.value] = reason.value;
    }
  }

  void read_objective() {
    spec_.recover_within = read_bounded_time(table_, "recover_within", Nanos{});
    const TomlValue* const success = table_.raw("success");
    if (success == nullptr || !read_value(*success, "success", table_.report(), spec_.success)) return;
    if (spec_.success > 0 && spec_.success < 1) return;
    table_.report().add(success->position,
                        "'success' must be above 0% and below 100%, which no sample of requests can show");
  }

  TomlTable& table_;
  const RequestContext& context_;
  ServiceSpec spec_;
  RequestReader request_;
};

}  // namespace

std::vector<ServiceSpec> read_services(TomlTable& root, RequestContext& context) {
  std::vector<ServiceSpec> services;
  for (TomlTable& table : root.tables("service")) services.push_back(ServiceReader(table, context).read());
  return services;
}

Result<std::vector<ServiceSpec>> parse_service_file(const std::string& text, const std::string& path,
                                                    const Cluster& cluster) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "a file of services", report);
  RequestContext context{.cluster = cluster, .folder = std::filesystem::path(path).parent_path(), .nodes_known = true};
  for (const SignalSpec& signal : cluster.signals) context.names.add({signal.name, signal.position}, report);
  std::vector<ServiceSpec> services = read_services(root, context);
  if (services.empty()) root.add_missing("service", "a [[service]]");
  root.finish();
  ZQ_RETURN_IF_ERROR(report.status());
  return services;
}

std::vector<std::string> targets_of_services(TomlTable& root) {
  std::vector<std::string> targets;
  const auto add = [&](TomlTable& table) {
    for (const char* const key : {"base", "http", "grpc", "tcp", "store", "stream"}) {
      if (const auto target = table.string(key)) targets.push_back(target->value);
    }
  };
  for (TomlTable& service : root.tables("service")) {
    add(service);
    for (TomlTable& step : service.tables("step")) {
      add(step);
      for (const char* const key : {"read_back", "remove"}) {
        if (std::optional<TomlTable> part = step.table(key)) add(*part);
      }
    }
  }
  return targets;
}

void replace_base(const std::string& base, bool only_in_urls, ServiceSpec& service) {
  if (service.http.empty()) return;
  const std::string old = !service.base.empty() ? service.base : server_of_url(service.http);
  const auto replace_in = [&](std::string& text) {
    // The port 80 is not the port 8080.
    if (text.starts_with(old) && (text.size() == old.size() || std::string_view("/?#").contains(text[old.size()])))
      text.replace(0, old.size(), base);
  };
  const auto replace_in_request = [&](HttpSpec& request) {
    replace_in(request.http);
    if (only_in_urls) return;
    for (std::string& value : request.headers | std::views::values) replace_in(value);
  };
  replace_in_request(service);
  for (StepSpec* const step : service.all_steps()) {
    replace_in_request(*step);
    if (only_in_urls) continue;
    for (std::string& value : step->form | std::views::values) replace_in(value);
  }
  if (!service.steps.empty()) service.http = server_of_journey(service.steps);
  service.base = base;
}

Status use_store(const std::string& text, ServiceSpec& service) {
  const std::optional<StoreUrl> url = StoreUrl::parse(text);
  const bool lacks_database = url && url->protocol == StoreProtocol::kMysql && url->rest.size() < 2;
  if (!url || lacks_database) {
    return fail(ErrorCode::kInput,
                "'{}' is not the URL of a store; expected one like postgres://USER@HOST/DATABASE, "
                "mysql://USER@HOST/DATABASE or redis://HOST",
                text);
  }
  const std::string path = url->rest.substr(0, url->rest.find('?'));
  if (url->protocol == StoreProtocol::kRedis && !path.empty() && path != "/" && path != "/0")
    return fail(ErrorCode::kInput, "cannot choose a database of Redis; remove {} from the URL", path);
  if (url->protocol == StoreProtocol::kMysql && path != url->rest)
    return fail(ErrorCode::kInput, "cannot pass options to MySQL; remove {} from the URL",
                url->rest.substr(path.size()));
  service.tcp = join_host_port(url->servers.front().host, url->servers.front().port);
  service.store = url->protocol == StoreProtocol::kRedis ? url->to_string() : text;
  return {};
}

std::string service_name_for(std::string_view host, const std::vector<std::string>& taken) {
  if (host.starts_with("www.")) host.remove_prefix(host.find('.') + 1);
  std::string stem = plain_name(host.substr(0, host.find('.')), NameRule::kPlain);
  replace_all(stem, "-", "_");
  if (!is_name(stem, NameRule::kSignal) || !own_signal(stem + signals::kOwnOk)) stem = "service";
  return unused_name(stem, NameRule::kSignal, taken);
}

}  // namespace zq
