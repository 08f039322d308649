// What zonequake knows about a client library: how to recognise it, and what helps it through a failover. See
// docs/failover.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// What a client does wrong when it loses its server.
enum class ClientFlaw {
  kSilence,     // it waits for a connection, or a connect, that never gets an answer
  kOldPrimary,  // it stays with a server that has become read-only
  kExit,        // it ends
};

enum class PackageKind { kJar, kGo, kNpm, kPypi, kSharedObject };

struct PackageName {
  PackageKind kind = PackageKind::kJar;
  std::string name;

  bool operator==(const PackageName&) const = default;
};

using ClientSettings = std::map<std::string, std::string>;

struct LibraryRemedy {
  ClientFlaw repairs = ClientFlaw::kSilence;
  ClientSettings parameters = {};  // of the library's URL
  ClientSettings variables = {};   // do the same where no such URL is found
  std::string change = {};         // words for a remedy that has neither
  std::string code = {};
  std::string cost = {};  // a sentence
  // It applies only to a version before `below`, with one of the drivers `with`, and if the log has one of `if_logged`.
  // Each of those may be empty.
  std::string below = {};
  std::vector<std::string> with = {}, if_logged = {};
};

// A setting that people try in vain.
struct UselessSetting {
  ClientFlaw against = ClientFlaw::kSilence;
  std::string text;  // a sentence
};

// results/store/stored_scope.cpp lists the members of all these structs.
struct LibrarySpec {
  std::string name;  // of its file
  std::string title = {};
  std::vector<PackageName> packages = {};
  std::vector<std::uint16_t> ports = {};  // the usual ones of a driver's store
  std::vector<std::string> wraps = {};    // the names of the drivers that a pool or a mapper can use
  std::vector<std::string> urls = {};     // a value with one of these texts is a URL that it takes
  std::vector<LibraryRemedy> remedies = {};
  std::vector<UselessSetting> useless = {};
};

// Fails with kInput and all mistakes of the file.
Result<LibrarySpec> parse_library(const std::string& text, const std::string& path);

// The sysctls that end a silence for any library. Linux then gives up on unanswered data after 13 s instead of 15
// minutes, and on a connect after 7 s instead of 2 minutes.
[[nodiscard]] ClientSettings short_kernel_timers();

// Returns "connectTimeout=5 and socketTimeout=10".
[[nodiscard]] std::string describe_client_settings(const ClientSettings& settings);

}  // namespace zq
