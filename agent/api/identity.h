// The identity of a controller or an agent on a TLS connection. A certificate carries it as a URI in its subject
// alternative names: "zonequake:operator/alice".
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

// Each role includes the permissions of the roles before it.
enum class Role : std::uint8_t {
  kAgent,     // serves controllers and may not call other agents
  kObserver,  // read-only access
  kOperator,  // may claim nodes for a run, heal faults and make an emergency stop
};
inline constexpr std::array<std::string_view, 3> kRoles{"agent", "observer", "operator"};
[[nodiscard]] constexpr std::string_view to_string(Role role) { return kRoles.at(static_cast<std::size_t>(role)); }
[[nodiscard]] std::optional<Role> find_role(std::string_view name);

struct Identity {
  Role role = Role::kAgent;
  std::string name;  // for an agent: the name of its node in the cluster file
  bool operator==(const Identity&) const = default;
};

// Checks that a name is safe in certificates and files: 1 to 63 of [a-z0-9.@_-], starting with a letter or digit.
Status check_identity_name(std::string_view name);

[[nodiscard]] std::string to_uri(const Identity& identity);
// Parses a zonequake identity URI. Returns nullopt for any other URI.
[[nodiscard]] std::optional<Identity> read_identity(std::string_view uri);

struct Certificate {
  Identity identity;
  std::int64_t until_ns = 0;  // wall clock, since 1970

  [[nodiscard]] int days_left() const;  // rounded
};
// A certificate that expires in fewer days than this causes a warning.
inline constexpr int kFewDays = 30;
// Parses the first certificate of a PEM text. Returns kInput if there is none or it has no zonequake identity.
Result<Certificate> read_certificate(std::string_view pem);

}  // namespace zq
