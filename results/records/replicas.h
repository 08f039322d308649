// Tells from their names which containers are instances of one application.
#pragma once

#include <string>

namespace zq {

// Returns the name without its numbers at the end: "app" for "app-1", "app2-1" and "app_3".
[[nodiscard]] inline std::string without_numbers(const std::string& name) {
  return name.substr(0, name.find_last_not_of("0123456789-_") + 1);
}

}  // namespace zq
