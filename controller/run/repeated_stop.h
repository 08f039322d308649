// The user's second request to stop. It belongs to the process, like the signal that makes it.
#pragma once

#include <stop_token>

namespace zq {

// Once a stop is requested here, runs skip the cleanup that can take long and is not needed to end their faults.
inline std::stop_source& repeated_stop() {
  static std::stop_source source;
  return source;
}

}  // namespace zq
