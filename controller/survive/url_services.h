// Turns the URLs and options of a command line into services.
#pragma once

#include "experiments/format/cluster/cluster.h"

namespace zq {

// The part of a run's setup that has the URLs, separated by spaces.
inline constexpr const char* kUrlOption = "URL";
// Those for ServiceOptions.
inline constexpr const char* kRateOption = "--rate";
inline constexpr const char* kRecoverOption = "--recover-within";
inline constexpr const char* kClientLabelsOption = "--client-labels";
inline constexpr const char* kClientAccountOption = "--client-account";
inline constexpr const char* kBaseOption = "--base";
inline constexpr const char* kTimeoutOption = "--timeout";
inline constexpr const char* kHeaderOption = "--header";  // its value has a line for each
inline constexpr const char* kSuiteOption = "--check";

// Sets the option if it is one of those. Fails with kInput if the value is invalid.
Status set_service_option(const std::string& name, const std::string& value, ServiceOptions& options);

// Returns the cluster's [[service]] for a URL that has one. Any other gets the defaults, and is named after its host:
// "shop" for http://shop.internal/. An argument may also be a file of services, or a recording. Without
// any, it returns all of the cluster. All get the cluster's ServiceOptions for their requests. Fails with kInput if one
// is invalid or contains a secret.
Result<std::vector<ServiceSpec>> services_for_urls(const Cluster& cluster, const std::vector<std::string>& urls);

// Returns the value of kUrlOption. A curl command may have any secret, so it is left out.
[[nodiscard]] std::string urls_to_store(std::vector<std::string> urls);

}  // namespace zq
