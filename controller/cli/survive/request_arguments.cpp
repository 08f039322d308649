#include "controller/cli/survive/request_arguments.h"

#include "controller/cli/inputs.h"
#include "controller/survive/url_services.h"

namespace zq {

void RequestArguments::add_option(CLI::App& command, const char* name, const char* kind, const char* help) {
  const auto keep = [this, name](const std::string& value) { options[name] = value; };
  command.add_option_function<std::string>(name, keep, help)->option_text(kind);
}

void RequestArguments::add_options(CLI::App& command) {
  add_option(command, kBaseOption, "URL", "Send the requests here, in place of their own base or server");
  const auto keep_headers = [this](const std::vector<std::string>& headers) {
    for (const std::string& header : headers) options[kHeaderOption] += header + "\n";
  };
  command
      .add_option_function<std::vector<std::string>>(fmt::format("{},-H", kHeaderOption), keep_headers,
                                                     "'NAME: VALUE' or 'NAME: env:VARIABLE'; may be repeated")
      ->allow_extra_args(false)
      ->option_text("HEADER");
  add_option(command, kTimeoutOption, "TIME", "Time for each response (default: 1s)");
  add_option(command, kSuiteOption, "COMMAND", "Also run this test suite; see `zonequake help suites`");
}

Status RequestArguments::add_to(ClusterChoice& choice) const {
  ServiceOptions parsed;
  for (const auto& [name, value] : options) ZQ_RETURN_IF_ERROR(set_service_option(name, value, parsed));
  choice.urls = urls;
  choice.base = parsed.base;
  return {};
}

Status RequestArguments::add_to(Cluster& cluster) const {
  for (const auto& [name, value] : options)
    ZQ_RETURN_IF_ERROR(set_service_option(name, value, cluster.service_options));
  ZQ_TRY(cluster.services, services_for_urls(cluster, urls));
  for (const ServiceSpec& service : cluster.services) print_warnings(service.doubts);
  return {};
}

}  // namespace zq
