// Turns the project that `docker compose config` prints into JSON. Compose's own JSON fails for some projects, such as
// those with `build.ssh`.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "agent/base/error.h"

namespace zq::compose {

// Fails with kInput if the text is no YAML.
Result<nlohmann::json> model_of_yaml(const std::string& text);

}  // namespace zq::compose
