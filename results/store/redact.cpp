#include "results/store/redact.h"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <numeric>
#include <set>
#include <utility>
#include <vector>

#include "agent/base/json.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "experiments/format/inline_secrets.h"

namespace zq {
namespace {

constexpr std::size_t kShortestFragment = 4;     // shorter parts of a secret would match any text
constexpr std::size_t kShortestSecretLine = 16;  // a shorter line may be mere syntax
constexpr std::size_t kShortestToken = 8;
constexpr int kMostLayersOfEscapes = 2;  // a URL in JSON, or JSON in JSON

Mutex remembered_mutex;
std::set<std::string> remembered_secrets ZQ_GUARDED_BY(remembered_mutex);

// An escape at the start of a text. Without a size, there is none. One that the end of the text cuts off has no bytes.
struct Escape {
  std::size_t size = 0;
  std::string bytes = {};
};

Escape url_escape_at(std::string_view text) {
  if (!text.starts_with('%')) return {};
  if (text.size() < 3) return {text.size()};
  const auto byte = parse_integer<unsigned char>(text.substr(1, 2), 16);
  return byte ? Escape{3, {static_cast<char>(*byte)}} : Escape();
}

Escape form_escape_at(std::string_view text) { return text.starts_with('+') ? Escape{1, " "} : url_escape_at(text); }

Escape json_escape_at(std::string_view text) {
  if (!text.starts_with('\\')) return {};
  // JSON has no such escape, but Python and Go print bytes like that.
  if (text.starts_with("\\x")) {
    const auto byte = parse_integer<unsigned char>(text.substr(2, 2), 16);
    return text.size() < 4 ? Escape{text.size()} : byte ? Escape{4, {static_cast<char>(*byte)}} : Escape();
  }
  // As in "\n", "\u00e4" and a pair of surrogates.
  for (const std::size_t size : {2U, 6U, 12U}) {
    if (text.size() < size) return text.size() == 1 || text[1] == 'u' ? Escape{text.size()} : Escape();
    const nlohmann::json parsed = parse_json(fmt::format("\"{}\"", text.substr(0, size)));
    if (parsed.is_string()) return {size, parsed.get<std::string>()};
  }
  return {};
}

// Pages escape only characters of ASCII, by name or by number.
Escape html_escape_at(std::string_view text) {
  constexpr std::size_t kLongest = 8;
  constexpr auto kNames = std::to_array<std::pair<std::string_view, char>>(
      {{"&amp;", '&'}, {"&lt;", '<'}, {"&gt;", '>'}, {"&quot;", '"'}, {"&apos;", '\''}});
  if (!text.starts_with('&')) return {};
  for (const auto& [name, letter] : kNames) {
    if (text.starts_with(name)) return {name.size(), {letter}};
  }
  const std::size_t end = text.substr(0, kLongest).find(';');
  if (!text.starts_with("&#") || end == text.npos) return {};
  const bool is_hex = text[2] == 'x' || text[2] == 'X';
  const std::size_t digits = is_hex ? 3 : 2;
  const auto byte = parse_integer<unsigned char>(text.substr(digits, end - digits), is_hex ? 16 : 10);
  return byte ? Escape{end + 1, {static_cast<char>(*byte)}} : Escape();
}

// A text with some of its escapes decoded.
struct DecodedText {
  std::string text;
  std::vector<std::size_t> origins;  // the offset in the first text of each byte, and of the end
};

DecodedText decode_escapes(const DecodedText& escaped, Escape (*escape_at)(std::string_view)) {
  DecodedText decoded;
  for (std::size_t at = 0; at < escaped.text.size();) {
    Escape escape = escape_at(std::string_view(escaped.text).substr(at));
    if (escape.size == 0) escape = {1, {escaped.text[at]}};
    decoded.text += escape.bytes;
    decoded.origins.resize(decoded.text.size(), escaped.origins[at]);
    at += escape.size;
  }
  decoded.origins.push_back(escaped.origins.back());
  return decoded;
}

DecodedText undecoded(std::string_view text) {
  DecodedText same{std::string(text), std::vector<std::size_t>(text.size() + 1)};
  std::iota(same.origins.begin(), same.origins.end(), std::size_t{0});
  return same;
}

// Programs differ in the characters that they escape, so a secret is searched in what the text may stand for.
std::vector<DecodedText> readings_of_text(std::string_view text) {
  std::vector<DecodedText> readings{undecoded(text)};
  if (text.find_first_of("%&+\\") == text.npos) return readings;
  std::size_t next = 0;
  for (int layer = 0; layer < kMostLayersOfEscapes; ++layer) {
    for (const std::size_t end = readings.size(); next < end; ++next) {
      for (const auto escape_at : {url_escape_at, form_escape_at, json_escape_at, html_escape_at}) {
        DecodedText decoded = decode_escapes(readings[next], escape_at);
        if (std::ranges::count(readings, decoded.text, &DecodedText::text) == 0) readings.push_back(std::move(decoded));
      }
    }
  }
  return readings;
}

using SecretRanges = std::set<std::pair<std::size_t, std::size_t>>;  // the first byte of each, and its end

// Adds the end of the secret at the start of the text, and its start at the end. A short one may be a part of any word.
void find_fragments(const DecodedText& reading, std::string_view secret, SecretRanges& found) {
  const std::string_view text = reading.text;
  for (std::size_t size = std::min(secret.size() - 1, text.size()); size >= kShortestFragment; --size) {
    const auto ends_word = [&](std::size_t beside) {
      return size >= kShortestToken || size == text.size() || !is_letter(text[beside]);
    };
    if (text.starts_with(secret.substr(secret.size() - size)) && ends_word(size))
      found.emplace(reading.origins.front(), reading.origins[size]);
    if (text.ends_with(secret.substr(0, size)) && ends_word(text.size() - size - 1))
      found.emplace(reading.origins[text.size() - size], reading.origins.back());
  }
}

enum class SecretParts { kWhole, kAlsoCutOff };

std::string replace_secrets(std::string_view text, const std::set<std::string>& secrets, SecretParts parts,
                            std::string_view by) {
  if (secrets.empty()) return std::string(text);
  SecretRanges found;
  for (const DecodedText& reading : readings_of_text(text)) {
    for (const std::string& secret : secrets) {
      for (std::size_t at = 0; (at = reading.text.find(secret, at)) != std::string::npos; at += secret.size())
        found.emplace(reading.origins[at], reading.origins[at + secret.size()]);
      if (parts == SecretParts::kAlsoCutOff) find_fragments(reading, secret, found);
    }
  }
  std::string replaced;
  std::size_t copied = 0;
  for (const auto& [begin, end] : found) {
    // One secret may contain or overlap another.
    if (begin >= copied) replaced.append(text.substr(copied, begin - copied)).append(by);
    copied = std::max(copied, end);
  }
  return replaced.append(text.substr(copied));
}

std::string replace_remembered(std::string_view text, SecretParts parts) {
  const MutexLock lock(remembered_mutex);
  return replace_secrets(text, remembered_secrets, parts, kRedacted);
}

}  // namespace

void remember_secret(const std::string& value) {
  if (value.empty()) return;
  const MutexLock lock(remembered_mutex);
  remembered_secrets.insert(value);
  // A log is redacted line by line, and may have a header's token without its "Bearer".
  for (const std::string_view line : lines_of(value)) {
    if (line.size() >= kShortestSecretLine) remembered_secrets.emplace(line);
  }
  const std::vector<std::string_view> words = split(value, ' ');
  if (words.size() == 2 && words[1].size() >= kShortestToken) remembered_secrets.emplace(words[1]);
}

std::string replace_secret(std::string_view text, const std::string& secret, std::string_view by) {
  return secret.empty() ? std::string(text) : replace_secrets(text, {secret}, SecretParts::kAlsoCutOff, by);
}

std::string replace_secrets(std::string_view text, const std::set<std::string>& secrets, std::string_view by) {
  return replace_secrets(text, secrets, SecretParts::kAlsoCutOff, by);
}

std::string without_url_escapes(std::string_view text) { return decode_escapes(undecoded(text), url_escape_at).text; }

std::string redact_remembered(std::string_view text) { return replace_remembered(text, SecretParts::kWhole); }

std::string redact_line(std::string_view text) {
  return redact_inline(replace_remembered(text, SecretParts::kAlsoCutOff), false);
}

std::string redact_urls(std::string_view text) {
  return text.find("://") == text.npos ? std::string(text) : redact_inline(text, true);
}

}  // namespace zq
