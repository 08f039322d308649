// Reads TOML tables key by key. Errors are collected and reading continues, so that the user sees all errors of a file
// at once. A key that the caller never reads is reported as unknown.
//
//   TomlReport report(text);
//   TomlTable root(*document, "the file", report);
//   const auto name = root.required_string("name", "a name, like \"m1\"");
//   for (TomlTable& phase : root.tables("phase")) { ...; phase.finish(); }
//   root.finish();
//   ZQ_RETURN_IF_ERROR(report.status());
//
// This folder has the TOML reader, whose errors have positions, and the TOML writer.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/toml/position.h"
#include "agent/toml/toml_document.h"

namespace zq {

struct TomlString {
  std::string value;
  Position position;  // position of the first character
};

struct TomlNamedString {
  TomlString name;
  TomlString value;
};

// Collects the errors of one file.
class TomlReport {
 public:
  // `file_text` must outlive this object. It is used to compute positions inside strings.
  // Pass the file's `path` if values can come from other files too. Their errors come last, with approximate columns.
  explicit TomlReport(std::string_view file_text, std::string path = {})
      : file_text_(file_text), path_(std::move(path)) {}

  template <class... Args>
  void add(const Position& position, fmt::format_string<Args...> format, Args&&... args) {
    add_message(position, fmt::format(format, std::forward<Args>(args)...));
  }
  // Reports an error at byte `offset` of the string's value.
  template <class... Args>
  void add_in(const TomlString& string, std::size_t offset, fmt::format_string<Args...> format, Args&&... args) {
    add_message(position_in(string, offset), fmt::format(format, std::forward<Args>(args)...));
  }
  // Reports the error of a parser that was given `string` and its position. The message may start with
  // "FILE:LINE:COLUMN: ", with columns counted in bytes.
  void add_inside(const TomlString& string, const Error& error);

  // Records that the file format has a table with this key and title, for hints about misplaced tables.
  void know_table(std::string_view key, const std::string& title);
  // Returns the first table title, like "[[region.zone]]", that know_table() recorded for the key, or "".
  [[nodiscard]] std::string_view find_table(std::string_view key) const;

  [[nodiscard]] bool empty() const { return problems_.empty(); }
  // Returns success if there are no errors, otherwise kInput with one line per error in file order.
  [[nodiscard]] Status status() const;

 private:
  void add_message(const Position& position, std::string message);

  struct Problem {
    Position position;
    std::string message;
  };
  [[nodiscard]] bool is_elsewhere(const Position& position) const { return !path_.empty() && position.file != path_; }
  Position position_in(const TomlString& string, std::size_t offset);

  std::string_view file_text_;
  std::string path_;
  std::optional<TextIndex> file_index_;  // built for the first error inside a string
  std::vector<Problem> problems_;
  std::map<std::string, std::string, std::less<>> tables_;  // titles by key
};

// The allowed range [min, max] of an integer. Both limits must fit in an unsigned.
struct IntegerRange {
  std::int64_t min = 0;
  std::int64_t max = 0;
};

class TomlTable {
 public:
  // `title` names the table in messages: "[[region.zone]]". The value must be a table; it and the
  // report must outlive this object.
  TomlTable(const TomlValue& value, std::string title, TomlReport& report);

  [[nodiscard]] const std::string& title() const { return title_; }
  [[nodiscard]] const Position& position() const { return value_->position; }
  [[nodiscard]] TomlReport& report() const { return *report_; }

  // Reads a non-empty string. `expected` describes the value in error messages: "a name, like \"m1\"". All getters
  // return nullopt or an empty value if the key is missing or invalid. finish() reports missing keys, so it can detect
  // typos.
  std::optional<TomlString> required_string(std::string_view key, std::string_view expected);
  // Like required_string(), but returns only the text, or "" on error.
  std::string required_text(std::string_view key, std::string_view expected);
  // Reads an optional string. Rejects an empty one, which usually comes from an unset template variable.
  std::string optional_text(std::string_view key, std::string_view expected);
  std::optional<TomlString> string(std::string_view key);
  std::optional<unsigned> integer(std::string_view key, IntegerRange range);
  std::optional<double> number(std::string_view key);  // integer or floating point
  std::optional<bool> boolean(std::string_view key);
  std::optional<Nanos> duration(std::string_view key);  // "250ms"
  std::vector<TomlString> strings(std::string_view key);
  std::optional<TomlTable> table(std::string_view key);
  std::vector<TomlTable> tables(std::string_view key);  // [[key]]
  // Returns the value of a key that allows several types, or nullptr if it is missing.
  const TomlValue* raw(std::string_view key) { return read_key(key); }
  // Reads a table of strings, numbers and booleans, and converts all values to strings.
  std::map<std::string, std::string> scalars(std::string_view key);

  // Reads a table with user-defined keys and string values. It has no unknown keys, so finish() is not needed.
  std::vector<TomlNamedString> named_strings();

  // Returns whether the key exists. Does not mark the key as read.
  [[nodiscard]] bool has(std::string_view key) const { return find(key) != nullptr; }
  // Returns whether the key is missing or is an empty array.
  [[nodiscard]] bool lacks(std::string_view key) const;
  // Returns the position of the key, or of the table if the key is missing.
  [[nodiscard]] const Position& key_position(std::string_view key) const;
  // Returns the position of the value, or of the table if the key is missing.
  [[nodiscard]] const Position& value_position(std::string_view key) const;
  // Reports a missing key of a type that required_string() does not read.
  void add_missing(std::string_view key, std::string_view expected);
  // Marks a key as read, so that finish() does not report it as unknown.
  void ignore(std::string_view key) { read_key(key); }
  // Reports the given error if the key is present.
  template <class... Args>
  void refuse(std::string_view key, fmt::format_string<Args...> format, Args&&... args) {
    if (read_key(key) != nullptr) {
      has_refused_ = true;
      report_->add(key_position(key), format, std::forward<Args>(args)...);
    }
  }
  // Returns whether the table has a key that was refused or has not been read yet.
  [[nodiscard]] bool has_wrong_key() const;

  // Reports unknown keys, each with the nearest known key, and missing keys. Call it once, after the last getter.
  void finish() const;

 private:
  [[nodiscard]] const TomlEntry* find(std::string_view key) const;
  const TomlValue* read_key(std::string_view key);
  void report_type(std::string_view key, const TomlValue& value, std::string_view expected);
  std::optional<TomlString> string_in(std::string_view key, const TomlValue& value);
  template <class T>
  const T* read_key_as(std::string_view key, std::string_view expected);

  const TomlValue* value_;
  std::string title_;
  TomlReport* report_;
  std::vector<std::string> requested_;  // the keys that were read, in order
  bool has_refused_ = false;
  struct MissingKey {
    std::string key;
    std::string expected;
  };
  std::vector<MissingKey> missing_;
};

}  // namespace zq
