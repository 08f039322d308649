// Regular expressions that are safe to match against untrusted text.
#pragma once

#include <regex>
#include <string>

#include "agent/base/error.h"

namespace zq {

// An ECMAScript regular expression without back references. A match takes polynomial time and bounded stack, whereas
// the default mode of std::regex recurses for each character and can take exponential time.
class Pattern {
 public:
  static constexpr std::size_t kLongest = 1000;

  // Compiles the expression. Returns kInput if it is invalid or too long.
  static Result<Pattern> compile(const std::string& text);

  // Returns whether the whole text matches.
  [[nodiscard]] bool matches(const std::string& text) const { return std::regex_match(text, regex_); }

 private:
  explicit Pattern(std::regex regex) : regex_(std::move(regex)) {}
  std::regex regex_;
};

}  // namespace zq
