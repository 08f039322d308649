// Reads the secrets that a cluster file refers to, and keeps them out of what is recorded.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq {

// The text of a file, which may have 1 MiB.
Result<std::string> read_small_file(const std::string& path);

// What "env:NAME" or "file:/PATH" stands for, without the newline that editors end a file with. kInput: there is
// no such variable or file.
Result<std::string> read_secret(const std::string& reference);

// The secrets that words of a command refer to, as secret_reference_in() finds them, or hold, as find_secret() does.
class Secrets {
 public:
  // A variable is two words, "NAME=" and its value. Errors as of read_secret().
  Status read(const std::vector<std::string>& words);

  // The word as the program gets it.
  [[nodiscard]] std::string put_into(const std::string& word) const;
  // What a program printed, without them; also without the part of one where the text was cut off.
  [[nodiscard]] std::string take_out_of(std::string text) const;

 private:
  std::map<std::string, std::string, std::less<>> values_;  // by reference
  std::vector<std::string> written_;                        // in the words themselves
};

}  // namespace zq
