// Passes the login and the TLS settings of a system to the programs that connect to it. They find them in their
// environment, which other users cannot read, unlike their arguments. docs/systems.md lists the variables.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agent.pb.h"
#include "agent/os/subprocess.h"

namespace zq {

inline constexpr const char* kUserVariable = "ZONEQUAKE_USER";
inline constexpr const char* kPasswordVariable = "ZONEQUAKE_PASSWORD";
inline constexpr const char* kTlsVariable = "ZONEQUAKE_TLS";  // kTlsVerified or kTlsUnverified
inline constexpr const char* kCaVariable = "ZONEQUAKE_CA";
inline constexpr const char* kCertVariable = "ZONEQUAKE_CERT";
inline constexpr const char* kTlsVerified = "verified";
inline constexpr const char* kTlsUnverified = "unverified";

// A program inherits files as descriptors. Its environment has their paths, which begin with this.
inline constexpr std::string_view kDescriptorPath = "/proc/self/fd/";

// Returns a file in memory that only the user of unprivileged children can read.
Result<UniqueFd> private_file(const std::string& text);
// Lets an unprivileged_child() inherit the file, and puts its path into the variable.
void pass_file(const std::string& variable, const UniqueFd& file, SubprocessOptions& child);
// Adds the login to an unprivileged_child(), and returns files that must stay open until it has started. Fails with
// kInput for a variable that is not named like a part of a login.
Result<std::vector<UniqueFd>> pass_login(const zonequake::Login& login, SubprocessOptions& child);

// Returns a variable of this process, or an empty string if it is not set.
[[nodiscard]] std::string from_environment(const char* name);

}  // namespace zq
