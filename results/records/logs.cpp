#include "results/records/logs.h"

#include <algorithm>
#include <array>
#include <span>

#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::array<std::string_view, 8> kDemotionPhrases{
    "readonly", "notleader", "nottheleader", "notaleader", "notprimary", "nottheprimary", "notmaster", "notwritable"};
constexpr std::array<std::string_view, 3> kFatalPhrases{"panic", "fatal", "assert"};
constexpr std::array<std::string_view, 10> kErrorPhrases{"error",    "warn",   "exception", "fail",    "timeout",
                                                         "timedout", "cannot", "refused",   "toomany", "unavailable"};

// Compares only letters, without their case.
bool has_any_phrase(std::string_view message, std::span<const std::string_view> phrases) {
  std::string letters = lower_case(message);
  std::erase_if(letters, [](char c) { return !is_letter(c); });
  return std::ranges::any_of(phrases,
                             [&](std::string_view phrase) { return letters.find(phrase) != std::string::npos; });
}

}  // namespace

std::uint64_t LogPattern::count(MonoTime from, MonoTime until) const {
  std::uint64_t total = 0;
  MonoTime second = mono_from_ns(first_mono_ns);
  for (const std::uint32_t lines : counts) {
    if (second >= from && second < until) total += lines;
    second += std::chrono::seconds(1);
  }
  return total;
}

std::string short_log_quote(std::string_view line, std::size_t most_bytes) {
  // In JSON and logfmt, the message follows many other fields.
  for (const std::string_view key : {"\"msg\":", "\"message\":", " msg="}) {
    if (const std::size_t at = line.find(key); at != std::string_view::npos) line.remove_prefix(at + key.size());
  }
  if (line.size() <= most_bytes) return std::string(line);
  std::size_t end = most_bytes;
  while (end > 0 && continues_code_point(line[end])) --end;
  return fmt::format("{}...", line.substr(0, end));
}

LogSeverity log_severity(std::string_view message) {
  if (has_any_phrase(message, kFatalPhrases)) return LogSeverity::kFatal;
  return has_any_phrase(message, kErrorPhrases) ? LogSeverity::kError : LogSeverity::kOther;
}

bool tells_of_demotion(std::string_view message) { return has_any_phrase(message, kDemotionPhrases); }

}  // namespace zq
