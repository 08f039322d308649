#include "agent/base/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <cmath>

namespace zq {
namespace {

absl::string_view to_absl(std::string_view text) { return {text.data(), text.size()}; }
std::string_view from_absl(absl::string_view text) { return {text.data(), text.size()}; }

// Returns the length in bytes of the first UTF-8 character, or 0 if it is invalid (Unicode standard, table 3-7).
std::size_t character_length(std::string_view text) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const unsigned first = byte(0);
  if (first < 0x80) return 1;
  const std::size_t length = first < 0xC2 ? 0 : first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
  if (length == 0 || first > 0xF4 || length > text.size()) return 0;
  for (std::size_t i = 1; i < length; ++i) {
    if (byte(i) < 0x80 || byte(i) > 0xBF) return 0;
  }
  const unsigned second = byte(1);
  const bool is_none = (first == 0xE0 && second < 0xA0) || (first == 0xED && second > 0x9F) ||
                       (first == 0xF0 && second < 0x90) || (first == 0xF4 && second > 0x8F);
  return is_none ? 0 : length;
}

// Returns whether `text` starts with a terminal control character. Tabs and line ends, including CRLF, do not count.
bool is_command(std::string_view text) {
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < 0x20) return first != '\n' && first != '\t' && !text.starts_with("\r\n");
  if (text.starts_with("\xE2\x80") && text[2] == '\xAE') return true;  // U+202E reverses the text after it
  return first == 0x7F || (first == 0xC2 && static_cast<unsigned char>(text[1]) < 0xA0);
}

}  // namespace

std::string to_plain_text(std::string_view text) {
  if (std::ranges::all_of(text, [](char letter) { return letter >= ' ' && letter <= '~'; })) return std::string(text);
  std::string plain;
  plain.reserve(text.size());
  while (!text.empty()) {
    const std::size_t length = character_length(text);
    plain += length == 0 || is_command(text) ? "\uFFFD" : text.substr(0, length);
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return plain;
}

void replace_all(std::string& text, std::string_view what, std::string_view by) {
  absl::StrReplaceAll({{to_absl(what), to_absl(by)}}, &text);
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  if (text.empty()) return {text};  // Abseil returns no part for a view of nullptr
  std::vector<std::string_view> parts;
  for (const auto part : absl::StrSplit(to_absl(text), separator)) parts.push_back(from_absl(part));
  return parts;
}

std::string_view trim(std::string_view text) { return from_absl(absl::StripAsciiWhitespace(to_absl(text))); }

std::string_view first_line(std::string_view text) {
  text = trim(text);
  return trim(text.substr(0, text.find('\n')));
}

std::string lower_case(std::string_view text) { return absl::AsciiStrToLower(to_absl(text)); }

bool has_extension(std::string_view path, std::string_view extension) { return lower_case(path).ends_with(extension); }

void remove_byte_order_mark(std::string& text) {
  constexpr std::string_view kMark = "\xEF\xBB\xBF";
  if (text.starts_with(kMark)) text.erase(0, kMark.size());
}

namespace {

std::array<std::uint8_t, SHA256_DIGEST_LENGTH> sha256_of(std::string_view text) {
  std::array<std::uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return digest;
}

}  // namespace

std::uint64_t short_hash(std::string_view text) { return boost::endian::load_big_u64(sha256_of(text).data()); }

std::string sha256_hex(std::string_view text) { return fmt::format("{:02x}", fmt::join(sha256_of(text), "")); }

std::string short_number(double value) {
  if (std::abs(value) >= 1e15) return fmt::format("{:.3g}", value);  // avoids hundreds of digits
  std::string text = fmt::format("{:.3f}", value);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text;
}

std::string format_rate(std::uint64_t bits_per_second) {
  const auto rate = static_cast<double>(bits_per_second);
  if (bits_per_second >= 1'000'000'000) return short_number(rate / 1e9) + "Gbit/s";
  if (bits_per_second >= 1'000'000) return short_number(rate / 1e6) + "Mbit/s";
  if (bits_per_second >= 1'000) return short_number(rate / 1e3) + "kbit/s";
  return fmt::format("{}bit/s", bits_per_second);
}

std::string plural(std::size_t count, std::string_view singular) {
  return fmt::format("{} {}{}", count, singular, count == 1 ? "" : "s");
}

std::string format_share(double share) {
  if (share > 0 && share < 0.00001) return fmt::format("{:.3g}%", share * 100);
  return short_number(share * 100) + "%";
}

std::string escape_markup(std::string_view text) {
  std::string result = absl::StrReplaceAll(to_absl(text), {{"&", "&amp;"},
                                                           {"<", "&lt;"},
                                                           {">", "&gt;"},
                                                           {"\"", "&quot;"},
                                                           {"\n", "&#10;"},
                                                           {"\uFFFE", "\uFFFD"},
                                                           {"\uFFFF", "\uFFFD"}});
  std::ranges::replace_if(result, [](char c) { return static_cast<unsigned char>(c) < 0x20; }, ' ');
  return result;
}

std::vector<std::string_view> lines_of(std::string_view text) {
  std::vector<std::string_view> lines = split(text, '\n');
  if (lines.back().empty()) lines.pop_back();
  return lines;
}

std::string shell_word(std::string_view text) {
  const bool is_plain = !text.empty() && std::ranges::all_of(text, [](char c) {
    return is_name_character(c) || std::string_view("/:=@%+,").find(c) != std::string_view::npos;
  });
  std::string word(text);
  if (is_plain) return word;
  replace_all(word, "'", R"('\'')");
  return "'" + word + "'";
}

}  // namespace zq
