#include "agent/toml/toml_document.h"

#include <toml++/toml.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
constexpr std::uint32_t kBetweenMarks = 64;
constexpr std::size_t kDeepest = 256;  // maximum nesting depth of tables and arrays

// Advances `place`, which must not be at the end of the text, by one character. Returns its size in bytes.
std::size_t advance(std::string_view text, TextPlace& place) {
  const bool newline = text[place.offset] == '\n';
  std::size_t bytes = 1;
  while (place.offset + bytes < text.size() && continues_code_point(text[place.offset + bytes])) ++bytes;
  place.offset += bytes;
  place.line += newline ? 1 : 0;
  place.column = newline ? 1 : place.column + 1;
  return bytes;
}

// Iterates over a text, starting at a given line and column.
class Cursor {
 public:
  Cursor(const TextIndex& index, const Position& start)
      : text_(index.text()), file_(start.file), place_(index.find(start.line, start.column)) {}

  [[nodiscard]] bool done() const { return place_.offset >= text_.size(); }
  [[nodiscard]] Position position() const { return {file_, place_.line, place_.column}; }
  [[nodiscard]] std::string_view rest() const { return text_.substr(place_.offset); }
  [[nodiscard]] std::string_view before() const { return text_.substr(0, place_.offset); }

  // Advances by one character and returns its size in bytes.
  std::size_t next() { return advance(text_, place_); }
  void skip(std::size_t characters) {
    for (; characters > 0 && !done(); --characters) next();
  }

 private:
  std::string_view text_;
  const std::string& file_;
  TextPlace place_;
};

std::size_t utf8_bytes(unsigned long code_point) {
  if (code_point < 0x80) return 1;
  if (code_point < 0x800) return 2;
  return code_point < 0x10000 ? 3 : 4;
}

// Skips an escape sequence and returns the number of bytes that it produces in the value.
std::size_t skip_escape(Cursor& cursor) {
  const std::string_view rest = cursor.rest();
  const char kind = rest.size() > 1 ? rest[1] : '\0';
  if (kind == 'u' || kind == 'U') {
    const std::size_t digits = kind == 'u' ? 4 : 8;
    const auto code_point = std::strtoul(std::string(rest.substr(2, digits)).c_str(), nullptr, 16);
    cursor.skip(2 + digits);
    return utf8_bytes(code_point);
  }
  static constexpr std::string_view kSpace = " \t\r\n";
  if (kSpace.find(kind) != std::string_view::npos) {  // a line continuation produces no bytes
    cursor.skip(1);
    while (!cursor.done() && kSpace.find(cursor.rest().front()) != std::string_view::npos) {
      cursor.next();
    }
    return 0;
  }
  cursor.skip(2);
  return 1;
}

// Returns whether the string whose first character is at the cursor is a basic "..." string, not a literal '...'.
bool has_escapes(const Cursor& first) {
  const auto quote = first.before().find_last_not_of("\r\n");
  return quote != std::string_view::npos && first.before()[quote] == '"';
}

Position to_position(const toml::source_position& source, const std::string& path) {
  return Position{path, source.line, source.column};
}

// Returns the position of a string's first character, given that of its opening quote.
Position first_character(const TextIndex& text, const Position& quote) {
  Cursor cursor(text, quote);
  if (!cursor.rest().starts_with(R"(""")") && !cursor.rest().starts_with("'''")) {
    cursor.skip(1);
    return cursor.position();
  }
  cursor.skip(3);
  if (cursor.rest().starts_with("\r\n")) cursor.skip(2);
  if (cursor.rest().starts_with("\n")) cursor.skip(1);
  return cursor.position();
}

// Skips the string that starts at the cursor. An unterminated single-line string ends at the end of its line.
void skip_string(Cursor& cursor) {
  const char quote = cursor.rest().front();
  const std::string three(3, quote);
  const std::string closing = cursor.rest().starts_with(three) ? three : three.substr(0, 1);
  cursor.skip(closing.size());
  while (!cursor.done() && !cursor.rest().starts_with(closing)) {
    if (closing.size() == 1 && cursor.rest().front() == '\n') return;
    cursor.skip(quote == '"' && cursor.rest().front() == '\\' ? 2 : 1);
  }
  cursor.skip(closing.size());
  // The content of a multi-line string may itself end with quotes.
  while (closing.size() == 3 && cursor.rest().starts_with(quote)) cursor.next();
}

// Limits the nesting depth. The TOML library limits nested values, but not tables made by headers and dotted keys. Both
// the library and Converter recurse for each level, so a small file could overflow the stack.
Status check_depth(const TextIndex& text, const std::string& path) {
  std::vector<std::size_t> around;  // the depth at each open bracket
  std::size_t depth = 0;
  const Position start{path, 1, 1};
  Cursor cursor(text, start);
  while (!cursor.done()) {
    switch (cursor.rest().front()) {
      case '"':
      case '\'':
        skip_string(cursor);
        continue;
      case '#':
        while (!cursor.done() && cursor.rest().front() != '\n') cursor.next();
        continue;
      case '[':
      case '{':
        around.push_back(depth++);
        break;
      case '.':
        ++depth;
        break;
      case ',':
      case '\n':
        depth = around.empty() ? 0 : around.back() + 1;
        break;
      case ']':
      case '}':
        if (around.empty()) break;
        depth = around.back();
        around.pop_back();
        break;
      default:
        break;
    }
    if (depth > kDeepest) {
      return fail(ErrorCode::kInput, "{}: tables and arrays are nested more than {} levels deep",
                  cursor.position().to_string(), kDeepest);
    }
    cursor.next();
  }
  return {};
}

// Rewrites the TOML library's error description for users.
std::string explain(std::string_view description, const Cursor& at) {
  static constexpr std::string_view kWhile = "Error while parsing ";
  if (!description.starts_with(kWhile)) return std::string(description);
  description.remove_prefix(kWhile.size());
  const std::size_t colon = description.find(": ");
  const std::string_view what = description.substr(0, colon);
  if (what == "string" && (at.done() || at.rest().front() == '\n' || at.rest().front() == '\r')) {
    return "this string has no closing quote";
  }
  if (colon == std::string_view::npos) return std::string(description);
  return fmt::format("{} (in the {})", description.substr(colon + 2), what);
}

std::string text_of(const toml::node& moment) {
  if (const auto* const date = moment.as_date()) {
    const toml::date& day = date->get();
    return fmt::format("{:04}-{:02}-{:02}", day.year, day.month, day.day);
  }
  const auto* const time = moment.as_time();
  if (time == nullptr) return "";
  const auto& [hour, minute, second, nanosecond] = time->get();
  return second == 0 && nanosecond == 0 ? fmt::format("{:02}:{:02}", hour, minute)
                                        : fmt::format("{:02}:{:02}:{:02}", hour, minute, second);
}

class Converter {
 public:
  Converter(const TextIndex& text, const std::string& path) : text_(text), path_(path) {}

  TomlValue convert(const toml::node& node) const {
    TomlValue value;
    value.position = to_position(node.source().begin, path_);
    if (const auto* table = node.as_table()) {
      value.data = entries(*table);
    } else if (const auto* array = node.as_array()) {
      TomlList list;
      list.reserve(array->size());
      for (const toml::node& element : *array) list.push_back(convert(element));
      value.data = std::move(list);
    } else if (const auto* string = node.as_string()) {
      value.data = string->get();
      value.position = first_character(text_, value.position);
    } else if (const auto* integer = node.as_integer()) {
      value.data = integer->get();
    } else if (const auto* real = node.as_floating_point()) {
      value.data = real->get();
    } else if (const auto* boolean = node.as_boolean()) {
      value.data = boolean->get();
    } else {
      value.data = TomlDateTime{text_of(node)};
    }
    return value;
  }

 private:
  TomlEntries entries(const toml::table& table) const {
    TomlEntries result;
    result.reserve(table.size());
    for (const auto& [key, value] : table) {
      result.push_back(TomlEntry{std::string(key.str()), to_position(key.source().begin, path_), convert(value)});
    }
    std::sort(result.begin(), result.end(), [](const TomlEntry& a, const TomlEntry& b) {
      return std::pair(a.key_position.line, a.key_position.column) <
             std::pair(b.key_position.line, b.key_position.column);
    });
    return result;
  }

  const TextIndex& text_;
  const std::string& path_;
};

}  // namespace

TextIndex::TextIndex(std::string_view text) : text_(text), marks_{TextPlace{}} {
  if (text_.starts_with(kByteOrderMark)) text_.remove_prefix(kByteOrderMark.size());
  for (TextPlace place; place.offset < text_.size();) {
    advance(text_, place);
    if (place.column % kBetweenMarks == 1) marks_.push_back(place);
  }
}

TextPlace TextIndex::find(std::uint32_t line, std::uint32_t column) const {
  const auto is_before = [&](const TextPlace& place) {
    return std::pair(place.line, place.column) < std::pair(line, column);
  };
  const auto behind = std::partition_point(marks_.begin(), marks_.end(), is_before);
  TextPlace place = behind == marks_.begin() ? *behind : *std::prev(behind);
  for (; place.offset < text_.size() && is_before(place); ++steps_) advance(text_, place);
  return place;
}

std::string_view TomlValue::type_name() const {
  static constexpr std::array<std::string_view, 7> kNames{
      "true or false", "an integer", "a fractional number", "a string", "a date", "an array", "a table"};
  return kNames[data.index()];
}

Result<TomlValue> parse_toml(std::string_view text, const std::string& path) {
  return parse_toml(TextIndex(text), path);
}

Result<TomlValue> parse_toml(const TextIndex& text, const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_depth(text, path));
  try {
    const toml::table table = toml::parse(text.text(), std::string_view(path));
    TomlValue root = Converter(text, path).convert(table);
    root.position = Position{path, 1, 1};
    return root;
  } catch (const toml::parse_error& error) {
    const Position place = to_position(error.source().begin, path);
    return fail(ErrorCode::kInput, "{}: not valid TOML: {}", place.to_string(),
                shorten(explain(error.description(), Cursor(text, place))));
  }
}

Result<std::string> read_text_file(const std::string& path, std::size_t most_mib) {
  std::error_code error;
  if (std::filesystem::is_directory(path, error)) {
    return fail(ErrorCode::kInput, "{}: is a directory; expected a TOML file", path);
  }
  // Reject devices, because reading one like /dev/zero never ends.
  if ((std::filesystem::is_character_file(path, error) || std::filesystem::is_block_file(path, error)) &&
      path != "/dev/null" && path != "/dev/stdin") {
    return fail(ErrorCode::kInput, "{}: is a device; expected a file", path);
  }
  auto text = read_file(path, most_mib);
  if (!text) return fail(ErrorCode::kInput, "{}", text.error().message);
  // YAML may be in UTF-16, and the readers of the other formats say that theirs may not.
  if (text->contains('\0') && !text->starts_with("\xFF\xFE") && !text->starts_with("\xFE\xFF"))
    return fail(ErrorCode::kInput, "{}: is not a text file in UTF-8; check the name, or save it as UTF-8", path);
  remove_byte_order_mark(*text);
  return text;
}

Position position_in_string(const TextIndex& text, const Position& first, std::size_t offset) {
  Cursor cursor(text, first);
  const bool escapes = has_escapes(cursor);
  for (std::size_t passed = 0; passed < offset && !cursor.done();) {
    if (escapes && cursor.rest().front() == '\\') {
      passed += skip_escape(cursor);
    } else if (cursor.rest().starts_with("\r\n")) {
      cursor.skip(2);  // read as one newline
      ++passed;
    } else {
      passed += cursor.next();
    }
  }
  return cursor.position();
}

}  // namespace zq
