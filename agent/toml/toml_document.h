// Parses a TOML file into a tree that keeps the order of keys and the position of every value. Only toml_document.cpp
// uses the TOML library, whose tables lose the order.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "agent/base/error.h"
#include "agent/toml/position.h"

namespace zq {

// The location of a character. Lines and columns count from 1, and a multi-byte character is one column.
struct TextPlace {
  std::uint32_t line = 1, column = 1;
  std::size_t offset = 0;  // in bytes
};

// Finds byte offsets by line and column, in a time that does not depend on the line's length.
class TextIndex {
 public:
  // `text` must outlive the index. A leading byte order mark is skipped.
  explicit TextIndex(std::string_view text);

  [[nodiscard]] std::string_view text() const { return text_; }

  // Returns the character at this line and column. Returns the start of the next line if the line is shorter, and the
  // end of the text if the line does not exist.
  [[nodiscard]] TextPlace find(std::uint32_t line, std::uint32_t column) const;

  // Returns the total number of characters that find() has scanned.
  [[nodiscard]] std::size_t steps() const { return steps_; }

 private:
  std::string_view text_;
  std::vector<TextPlace> marks_;  // the first and every 64th character of each line
  mutable std::size_t steps_ = 0;
};

struct TomlValue;
using TomlList = std::vector<TomlValue>;

struct TomlEntry;
using TomlEntries = std::vector<TomlEntry>;  // in file order

// An unquoted date ("2026-12-18") or time ("10:00", with seconds if they are not zero). `text` is empty for a value
// with both a date and a time.
struct TomlDateTime {
  std::string text;
};

struct TomlValue {
  // For a string, the first character after the quotes. For a table with a header, the header.
  Position position;
  std::variant<bool, std::int64_t, double, std::string, TomlDateTime, TomlList, TomlEntries> data;

  // Returns the type's name for error messages, such as "a string" or "an array".
  [[nodiscard]] std::string_view type_name() const;
};

struct TomlEntry {
  std::string key;
  Position key_position;
  TomlValue value;
};

// Parses the text into its root table. Syntax errors are kInput: "FILE:LINE:COLUMN: not valid TOML: ...".
Result<TomlValue> parse_toml(std::string_view text, const std::string& path);
Result<TomlValue> parse_toml(const TextIndex& text, const std::string& path);

// A cluster file of 10,000 nodes has about 1 MiB.
inline constexpr std::size_t kMostTextMib = 16;
// Reads a file of the user, without its byte order mark. Returns kInput if it is unreadable, too large, no text, a
// directory or a device.
Result<std::string> read_text_file(const std::string& path, std::size_t most_mib = kMostTextMib);

// Returns the file position of byte `offset` of a string's value, accounting for escapes, multi-line strings and
// multi-byte characters. `first` is the position of the string's first character, as in TomlValue.
[[nodiscard]] Position position_in_string(const TextIndex& text, const Position& first, std::size_t offset);

}  // namespace zq
