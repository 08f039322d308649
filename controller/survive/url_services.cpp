#include "controller/survive/url_services.h"

#include <absl/strings/numbers.h>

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

namespace zq {
namespace {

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
  return fail(ErrorCode::kInput,
              "cannot send requests to '{}': it is not a URL that zonequake knows; write one like "
              "http://shop.internal/ or tcp://db:5432, or name a .toml file of services, which can run your own client",
              url);
}

Result<std::vector<ServiceSpec>> read_service_file(const Cluster& cluster, const std::string& path) {
  ZQ_TRY(const std::string text, read_file_without_secrets(path));
  ZQ_RETURN_IF_ERROR(check_trusted(path));  // it can start programs and read secrets
  return parse_service_file(text, path, cluster);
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
  }
  return {};
}

Result<std::vector<ServiceSpec>> services_for_urls(const Cluster& cluster, const std::vector<std::string>& urls) {
  std::vector<ServiceSpec> services = cluster.services;
  std::erase_if(services,
                [&](const ServiceSpec& service) { return !service.steps.empty() || !contains(urls, service.http); });
  for (const std::string& path : urls | std::views::filter(names_service_file)) {
    ZQ_TRY(std::vector<ServiceSpec> listed, read_service_file(cluster, path));
    for (ServiceSpec& service : listed) {
      if (contains(names_of(services), service.name))
        return fail(ErrorCode::kInput, "{}: there is another service '{}'; rename one", service.position.to_string(),
                    service.name);
      services.push_back(std::move(service));
    }
  }
  for (const std::string& url : urls) {
    if (names_service_file(url)) continue;
    ZQ_TRY(ServiceSpec added, service_for_url(url));
    const auto is_same = [&](const ServiceSpec& service) { return service.steps.empty() && service.http == url; };
    if (std::ranges::any_of(services, is_same)) continue;
    std::vector<std::string> taken = names_of(services);
    for (const SignalSpec& signal : cluster.signals) taken.push_back(signal.name);
    added.name = service_name_for(parse_url(url).host, taken);
    services.push_back(std::move(added));
  }
  return services;
}

}  // namespace zq
