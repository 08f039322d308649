// Reads the [[service]] entries of a cluster file. See docs/reference/services.md.
#pragma once

#include <vector>

#include "experiments/format/cluster/request_parse.h"

namespace zq {

std::vector<ServiceSpec> read_services(TomlTable& root, RequestContext& context);

}  // namespace zq
