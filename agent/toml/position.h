// A position in a file, for error messages.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>

namespace zq {

struct Position {
  std::string file;
  std::uint32_t line = 0;    // from 1; 0 = unknown
  std::uint32_t column = 0;  // from 1

  // Returns "FILE:LINE:COLUMN", or "FILE" if the line is unknown.
  [[nodiscard]] std::string to_string() const { return line == 0 ? file : fmt::format("{}:{}:{}", file, line, column); }
};

}  // namespace zq
