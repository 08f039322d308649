// Reads the [[service]] entries of a cluster file. See docs/reference/services.md.
#pragma once

#include <vector>

#include "experiments/format/cluster/request_parse.h"

namespace zq {

// Requests a second. Fewer would decide nothing in a run.
inline constexpr double kLowestServiceRate = 0.1;

std::vector<ServiceSpec> read_services(TomlTable& root, RequestContext& context);

// Returns a valid name that is not taken: "shop" for the host www.shop.example.
[[nodiscard]] std::string service_name_for(std::string_view host, const std::vector<std::string>& taken);

}  // namespace zq
