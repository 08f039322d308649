// Reads the secrets that cluster and game day files refer to.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/systems/adapter.h"

namespace zq {

// Reads a file of at most 1 MiB.
Result<std::string> read_small_file(const std::string& path);

// Returns the entries of the Kubernetes Secret with that name. Only a system in pods has such a function.
using FindSecret = std::function<Result<std::map<std::string, std::string>>(const std::string& name)>;

// Returns the value of a reference to a secret without trailing newlines, and makes redact_line() mask it. Fails
// with kInput if it does not exist.
Result<std::string> read_secret(const std::string& reference, const FindSecret& find = {});

// The secrets that a command's arguments refer to (see secret_reference_in()).
class Secrets {
 public:
  // Takes values by their references to variables, unless those are set.
  void add_defaults(const std::map<std::string, std::string>& values);
  // Reads the secrets; errors are as for read_secret().
  Status read(const std::vector<std::string>& words, const FindSecret& find = {});

  // Returns the argument with its reference replaced by the secret.
  [[nodiscard]] std::string put_into(const std::string& word) const;

 private:
  std::map<std::string, std::string, std::less<>> values_;  // by reference
};

// Masks the secrets that a system repeats in its members' names and topology labels. Their nodes stay the same.
[[nodiscard]] std::vector<Member> redact_members(std::vector<Member> members);

}  // namespace zq
