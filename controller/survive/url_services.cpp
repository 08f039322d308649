#include "controller/survive/url_services.h"

#include <absl/strings/numbers.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <ranges>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/base/store_url.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/file_secrets.h"
#include "experiments/format/inline_secrets.h"
#include "experiments/format/recording/import.h"

namespace zq {
namespace {

// Returns nothing unless the name is that of a test or a description that a team may already have.
std::string advice_for_file(const std::string& path) {
  static constexpr auto kRunners = std::to_array<std::pair<std::string_view, std::string_view>>({
      {".py", "pytest"},
      {".spec.js", "npx playwright test"},
      {".spec.ts", "npx playwright test"},
      {".js", "k6 run"},
      {"collection.json", "newman run"},
      {".hurl", "hurl --test"},
      {".sh", "sh"},
  });
  const std::string name = lower_case(path);
  for (const auto& [ending, runner] : kRunners) {
    if (name.ends_with(ending))
      return fmt::format("that is a test, so pass a URL of the service and {} {}; see `zonequake help suites`",
                         kSuiteOption, shell_word(fmt::format("{} {}", runner, path)));
  }
  if (has_extension(name, ".yaml") || has_extension(name, ".yml") || has_extension(name, ".json"))
    return "zonequake reads no descriptions of APIs; pass one of its URLs, or a curl command or a .har file that uses "
           "it";
  return has_extension(name, ".zip") ? "unpack the archive, and pass the .har file in it" : "";
}

Result<ServiceSpec> service_for_url(const std::string& url) {
  if (!find_inline_secrets(url).empty()) {
    return fail(ErrorCode::kInput,
                "cannot use a URL that contains a secret: the results would store it; set PGPASSWORD, MYSQL_PWD or "
                "REDISCLI_AUTH for a store, or write a [[service]] with `credentials` or `headers`");
  }
  ServiceSpec service;
  const std::string scheme = url.substr(0, url.find("://")), rest = url.substr(std::min(url.size(), scheme.size() + 3));
  if (StoreUrl::protocol_of(url) != StoreProtocol::kUnknown) {
    ZQ_RETURN_IF_ERROR(use_store(url, service));
    const char* const variable = StoreUrl::parse(url).value().password_variable();
    if (std::getenv(variable) != nullptr) service.secrets["password"] = fmt::format("env:{}", variable);
    return service;
  }
  const auto example = [](const std::string& text) {
    return expand_template(text, {{"ip", "10.0.0.1"}, {"name", "node"}});
  };
  if (scheme == "tcp" && split_host_port(example(rest))) {
    service.tcp = rest;
    return service;
  }
  if (scheme == "grpc" || scheme == "grpcs") service.protocol = ServiceSpec::Protocol::kGrpcHealth;
  service.http = scheme == "grpc" ? "http://" + rest : scheme == "grpcs" ? "https://" + rest : url;
  if (is_http_url(example(service.http))) return service;
  if (const std::string advice = advice_for_file(url); !advice.empty())
    return fail(ErrorCode::kInput, "cannot send requests to '{}': {}", url, advice);
  return fail(
      ErrorCode::kInput,
      "cannot send requests to '{}': it is not a URL that zonequake knows; write one like "
      "http://shop.internal/ or tcp://db:5432, or give a .har file, a curl command in quotes, or a .toml file of "
      "services, which can run your own client",
      url);
}

Result<std::vector<ServiceSpec>> read_service_file(const Cluster& cluster, const std::string& argument) {
  if (names_service_file(argument)) {
    ZQ_TRY(const std::string text, read_file_without_secrets(argument));
    ZQ_RETURN_IF_ERROR(check_trusted(argument));  // it can start programs and read secrets
    return parse_service_file(text, argument, cluster);
  }
  ZQ_TRY(const ImportedSteps imported, import_recording(argument));
  ZQ_TRY(std::vector<ServiceSpec> services, parse_service_file(imported.text, imported.origin, cluster));
  services.front().recorded_secrets = imported.secrets;
  services.front().doubts = imported.doubts;
  return services;
}

Status read_header_option(const std::string& lines, std::map<std::string, std::string>& headers) {
  for (const std::string_view line : lines_of(lines)) {
    const std::string_view name = line.substr(0, line.find(':'));
    if (name.empty() || name == line || !std::ranges::all_of(name, is_name_character) || line.contains('\r'))
      return fail(ErrorCode::kInput, "cannot use {}: expected 'NAME: VALUE'", kHeaderOption);
    const std::string value(trim(line.substr(name.size() + 1)));
    if (secret_of_setting(name, value) || !find_inline_secrets(value).empty()) {
      return fail(ErrorCode::kInput,
                  "cannot use {0} with a secret: the results would store it; put the value into a variable, and write "
                  "{0} '{1}: env:NAME'",
                  kHeaderOption, name);
    }
    headers[std::string(name)] = value;
  }
  return {};
}

void apply_request_options(const ServiceOptions& options, ServiceSpec& service) {
  if (service.is_probe) return;
  if (!options.base.empty()) replace_base(options.base, options.headers.contains("Host"), service);
  service.timeout = options.timeout.value_or(service.timeout);
  for (StepSpec& step : service.steps) step.timeout = options.timeout.value_or(step.timeout);
  for (const auto& [name, value] : service.http.empty() ? std::map<std::string, std::string>() : options.headers) {
    const auto set_in = [&](HttpSpec& request) {
      std::erase_if(request.headers, [&](const auto& header) { return lower_case(header.first) == lower_case(name); });
      request.headers[name] = value;
    };
    set_in(service);
    for (StepSpec* const step : service.all_steps()) set_in(*step);
  }
}

}  // namespace

Status set_service_option(const std::string& name, const std::string& value, ServiceOptions& options) {
  if (name == kRateOption) {
    double rate = 0;
    const bool is_valid = absl::SimpleAtod(value, &rate) && rate >= kLowestServiceRate && rate <= kMostRequestRate;
    if (!is_valid) {
      return fail(ErrorCode::kInput, "cannot use {} {}: expected {} to {} requests a second", name, value,
                  kLowestServiceRate, kMostRequestRate);
    }
    options.rate = rate;
  } else if (name == kRecoverOption) {
    const Result<Nanos> time = parse_duration(value);
    if (!time || *time > std::chrono::hours(1))
      return fail(ErrorCode::kInput, "cannot use {} {}: expected a duration like 10s, up to 1h", name, value);
    options.recover_within = *time;
  } else if (name == kClientLabelsOption) {
    options.client_labels = value;
  } else if (name == kClientAccountOption) {
    options.client_account = value;
  } else if (name == kBaseOption) {
    if (!is_http_url(value) || !find_inline_secrets(value).empty() || value.find_first_of("?#{ ") != value.npos)
      return fail(ErrorCode::kInput, "cannot use {}: expected a URL like http://web:3000, without a login", name);
    options.base = value.substr(0, value.find_last_not_of('/') + 1);
  } else if (name == kTimeoutOption) {
    const Result<Nanos> time = parse_duration(value);
    if (!time || *time < kShortestTimeout || *time > std::chrono::hours(1))
      return fail(ErrorCode::kInput, "cannot use {} {}: expected a duration like 5s, from 10ms to 1h", name, value);
    options.timeout = *time;
  } else if (name == kHeaderOption) {
    return read_header_option(value, options.headers);
  } else if (name == kSuiteOption) {
    if (trim(value).empty()) return fail(ErrorCode::kInput, "cannot use {}: the command is empty", name);
    if (!find_inline_secrets(value).empty())
      return fail(ErrorCode::kInput, "cannot use {} with a secret: the results would store it; export it instead",
                  name);
    options.suite = value;
  }
  return {};
}

Result<std::vector<ServiceSpec>> services_for_urls(const Cluster& cluster, const std::vector<std::string>& urls) {
  std::vector<ServiceSpec> services = cluster.services;
  std::erase_if(services, [&](const ServiceSpec& service) {
    return !urls.empty() && (!service.steps.empty() || !contains(urls, service.http));
  });
  for (const std::string& path : urls | std::views::filter(names_steps)) {
    ZQ_TRY(std::vector<ServiceSpec> listed, read_service_file(cluster, path));
    for (ServiceSpec& service : listed) {
      if (!names_service_file(path)) service.name = unused_name(service.name, NameRule::kSignal, names_of(services));
      if (contains(names_of(services), service.name))
        return fail(ErrorCode::kInput, "{}: there is another service '{}'; rename one", service.position.to_string(),
                    service.name);
      services.push_back(std::move(service));
    }
  }
  for (const std::string& url : urls) {
    if (names_steps(url)) continue;
    ZQ_TRY(ServiceSpec added, service_for_url(url));
    const auto is_same = [&](const ServiceSpec& service) { return service.steps.empty() && service.http == url; };
    if (std::ranges::any_of(services, is_same)) continue;
    std::vector<std::string> taken = names_of(services);
    for (const SignalSpec& signal : cluster.signals) taken.push_back(signal.name);
    added.name = service_name_for(parse_url(url).host, taken);
    services.push_back(std::move(added));
  }
  for (ServiceSpec& service : services) apply_request_options(cluster.service_options, service);
  return services;
}

std::string urls_to_store(std::vector<std::string> urls) {
  std::ranges::replace_if(urls, is_curl_command, std::string(kRedacted));
  return fmt::to_string(fmt::join(urls, " "));
}

}  // namespace zq
