// Guesses which services of a Compose project keep data, so that no fault takes them for stateless.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace zq::compose {

// Returns whether the service has the name, the image or the command of a common store. A volume proves nothing: it
// may be for logs.
[[nodiscard]] bool may_be_store(const nlohmann::json& model, const std::string& service);

}  // namespace zq::compose
