// References to secrets, which files contain instead of the secrets themselves.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "experiments/format/cluster/cluster.h"

namespace zq {

// An entry of a Kubernetes Secret in the namespace of a system's pods.
struct SecretKey {
  std::string name, key;
};
// Parses "secret:NAME/KEY".
[[nodiscard]] std::optional<SecretKey> secret_key_in(std::string_view text);

// Returns whether the text is "env:NAME", "file:/PATH" or "secret:NAME/KEY".
[[nodiscard]] bool is_secret_reference(std::string_view text);

// Returns the secret reference in a command argument: the whole argument, or an option's value as in
// "--token=env:TOKEN". Returns an empty string if there is none. A URL like "file:///x" is not a reference.
[[nodiscard]] std::string_view secret_reference_in(std::string_view word);

// These return the values of a table that may refer to secrets. A run reads the secrets of these values, so a new key
// with a secret belongs here.
[[nodiscard]] std::vector<std::string> secret_settings(const SystemSpec& system);
[[nodiscard]] std::vector<std::string> secret_settings(const RequestSpec& request);
[[nodiscard]] std::vector<std::string> secret_settings(const ServiceSpec& service);
[[nodiscard]] std::vector<std::string> secret_settings(const NoticeSpec& notice);

// Maps each environment variable that the cluster or `more_notices` refers to, to the position of a table that does.
[[nodiscard]] std::map<std::string, Position> secret_variables(const Cluster& cluster,
                                                               std::span<const NoticeSpec> more_notices);

}  // namespace zq
