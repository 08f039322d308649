// String helpers and number formatting. Durations are formatted in time.h. Abseil's string functions are used through
// this header, because Debian's absl::string_view does not convert to or from std::string_view.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

// Classes of ASCII characters. Unlike those of <cctype>, they ignore the locale and accept any char.
constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
constexpr bool is_name_character(char c) { return is_letter(c) || is_digit(c) || c == '-' || c == '_' || c == '.'; }
// Returns whether a byte of UTF-8 belongs to the same character as the byte before it.
constexpr bool continues_code_point(char byte) { return (static_cast<unsigned char>(byte) & 0xc0U) == 0x80U; }

// Replaces every occurrence of `what`, which must not be empty, by `by`. Inserted text is not searched again.
void replace_all(std::string& text, std::string_view what, std::string_view by);

// Splits the text at every separator, and keeps empty parts. The parts point into `text`.
[[nodiscard]] std::vector<std::string_view> split(std::string_view text, char separator);
// Returns the text without surrounding ASCII whitespace.
[[nodiscard]] std::string_view trim(std::string_view text);
// Returns the first line that is not blank, without surrounding whitespace.
[[nodiscard]] std::string_view first_line(std::string_view text);
// Converts ASCII letters to lower case.
[[nodiscard]] std::string lower_case(std::string_view text);

// Returns whether a path has the extension, which is like ".toml", in any letter case.
[[nodiscard]] bool has_extension(std::string_view path, std::string_view extension);
// Removes the mark with which some editors begin a file in UTF-8.
void remove_byte_order_mark(std::string& text);

// Parses the whole text as an integer. Returns nullopt if the number does not fit, or if the text has anything else.
// Unlike absl::SimpleAtoi, it rejects whitespace and a plus sign.
template <class Integer>
[[nodiscard]] std::optional<Integer> parse_integer(std::string_view text, int base = 10) {
  Integer number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number, base);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return number;
}

// Replaces invalid UTF-8 bytes and control characters, except tabs and line ends, by U+FFFD. Untrusted text must pass
// through this function before it is printed or put into a protobuf or JSON string.
[[nodiscard]] std::string to_plain_text(std::string_view text);

// Escapes text for XML and HTML, including attribute values. Replaces the characters that XML 1.0 forbids.
[[nodiscard]] std::string escape_markup(std::string_view text);

// Splits the text into lines without their newlines. A trailing newline does not add an empty line.
[[nodiscard]] std::vector<std::string_view> lines_of(std::string_view text);

// Returns the first eight bytes of the text's SHA-256. Small packets use it to identify a run.
[[nodiscard]] std::uint64_t short_hash(std::string_view text);
// Returns all of it, in hexadecimal digits.
[[nodiscard]] std::string sha256_hex(std::string_view text);

// Returns "1 node" or "2 nodes". Works only for nouns whose plural adds an "s".
[[nodiscard]] std::string plural(std::size_t count, std::string_view singular);
// Formats a number with at most three decimals and no trailing zeros.
[[nodiscard]] std::string short_number(double value);
// Formats a rate, for example "100Mbit/s" or "1.5Gbit/s".
[[nodiscard]] std::string format_rate(std::uint64_t bits_per_second);
// Formats a share in [0, 1] as a percentage, for example "1%" or "0.125%".
[[nodiscard]] std::string format_share(double share);

// Returns the text as one shell argument, in single quotes if it is empty or contains special characters.
[[nodiscard]] std::string shell_word(std::string_view text);

}  // namespace zq
