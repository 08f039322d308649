// Reads the presets that say how a provider's stores fail over. docs/failover.md describes the files.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/store_protocol.h"
#include "agent/base/time.h"

namespace zq {

struct StoreProvider {
  std::string title;
  std::vector<StoreProtocol> stores = {};  // empty = any server
  std::vector<std::string> faults = {};    // built-in names or paths
  Nanos away{};                            // its usual time

  [[nodiscard]] bool offers(StoreProtocol protocol) const;
};

// Returns those with the built-in names or paths, or all built-in ones if there are no names. Fails with kInput for an
// unknown name or a mistake in a file.
Result<std::vector<StoreProvider>> load_store_providers(const std::vector<std::string>& names);

}  // namespace zq
