// Guesses which services of a Compose project keep data, so that no fault takes them for stateless.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace zq::compose {

// Returns whether the service has a writable volume, or has the name, the image or the command of a common store.
[[nodiscard]] bool may_be_store(const nlohmann::json& model, const std::string& service);

}  // namespace zq::compose
