// Reads the [[service]] entries of a cluster file. See docs/services.md.
#pragma once

#include <vector>

#include "experiments/format/cluster/request_parse.h"

namespace zq {

// Requests a second. Fewer would decide nothing in a run.
inline constexpr double kLowestServiceRate = 0.1;

std::vector<ServiceSpec> read_services(TomlTable& root, RequestContext& context);

// Parses a file that has nothing but [[service]] tables for the cluster. Fails with kInput and each position.
Result<std::vector<ServiceSpec>> parse_service_file(const std::string& text, const std::string& path,
                                                    const Cluster& cluster);
// Returns the URLs and addresses in a file's [[service]] tables, for a platform that needs them to list its nodes.
[[nodiscard]] std::vector<std::string> targets_of_services(TomlTable& root);

// Sends the service's HTTP requests to another base URL. Without a `base`, it has the server of its first request.
// With `only_in_urls`, headers and forms go on naming the old server, as they must beside a Host header for it.
void replace_base(const std::string& base, bool only_in_urls, ServiceSpec& service);

// Sets the service's `store` and `tcp`. Fails with kInput if the text is not the URL of a supported store.
Status use_store(const std::string& text, ServiceSpec& service);

// Returns a valid name that is not taken: "shop" for the host www.shop.example.
[[nodiscard]] std::string service_name_for(std::string_view host, const std::vector<std::string>& taken);

}  // namespace zq
