// The URL of a store that a service writes to. Unlike other URLs, that of PostgreSQL may have several hosts.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/store_protocol.h"
#include "agent/base/url.h"

namespace zq {

struct StoreUrl {
  StoreProtocol protocol = StoreProtocol::kUnknown;
  std::string user = {};               // as written
  std::vector<HostPort> servers = {};  // at least one, and each with a port
  std::string rest = {};               // the path and the query

  // Returns the protocol of a URL's scheme, or kUnknown if that is not one of a store.
  [[nodiscard]] static StoreProtocol protocol_of(std::string_view text);
  // Returns nothing if it is invalid.
  [[nodiscard]] static std::optional<StoreUrl> parse(std::string_view text);
  [[nodiscard]] std::string to_string() const;

  // Returns the variable in which the store's own tools expect the password.
  [[nodiscard]] const char* password_variable() const;
};

}  // namespace zq
