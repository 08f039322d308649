#include "controller/survive/url_services.h"

#include <algorithm>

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
