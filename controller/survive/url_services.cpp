#include "controller/survive/url_services.h"

#include <absl/strings/numbers.h>

#include <algorithm>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/inline_secrets.h"

namespace zq {
namespace {

Status check_service_url(const std::string& url) {
  if (!find_inline_secrets(url).empty()) {
    return fail(ErrorCode::kInput,
                "cannot use a URL that contains a secret: the results would store it; write a [[service]] with "
                "`credentials` or `headers`");
  }
  std::string example = url;
  replace_all(example, "{ip}", "10.0.0.1");
  replace_all(example, "{name}", "node");
  if (is_http_url(example)) return {};
  return fail(ErrorCode::kInput, "cannot send requests to '{}': it is not a URL; write one like http://shop.internal/",
              url);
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
  }
  return {};
}

Result<std::vector<ServiceSpec>> services_for_urls(const Cluster& cluster, const std::vector<std::string>& urls) {
  std::vector<ServiceSpec> services = cluster.services;
  std::erase_if(services, [&](const ServiceSpec& service) { return !contains(urls, service.http); });
  for (const std::string& url : urls) {
    ZQ_RETURN_IF_ERROR(check_service_url(url));
    if (std::ranges::count(services, url, &ServiceSpec::http) > 0) continue;
    std::vector<std::string> taken = names_of(services);
    for (const SignalSpec& signal : cluster.signals) taken.push_back(signal.name);
    ServiceSpec& added = services.emplace_back();
    added.name = service_name_for(parse_http_url(url).host, taken);
    added.http = url;
  }
  return services;
}

}  // namespace zq
