#include "agent/toml/hint.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::size_t kLongestName = 64;  // longer input is not a typo of a known name
// These length limits keep error messages readable.
constexpr std::size_t kMostListed = 12;
constexpr std::size_t kLongestWord = 300;  // long enough for file paths
constexpr std::size_t kLongestMessage = 1000;

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::size_t> before_last(b.size() + 1);
  std::vector<std::size_t> last(b.size() + 1);
  std::vector<std::size_t> current(b.size() + 1);
  for (std::size_t j = 0; j <= b.size(); ++j) last[j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    current[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t change = last[j - 1] + (a[i - 1] == b[j - 1] ? 0U : 1U);
      current[j] = std::min({last[j] + 1, current[j - 1] + 1, change});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        current[j] = std::min(current[j], before_last[j - 2] + 1);
      }
    }
    before_last.swap(last);
    last.swap(current);
  }
  return last[b.size()];
}

// Shortens a text above `longest` bytes to "beginning...end", without splitting a UTF-8 character.
std::string without_middle(std::string_view text, std::size_t longest) {
  if (text.size() <= longest) return std::string(text);
  std::size_t begin = longest / 2;
  std::size_t end = text.size() - longest / 2;
  while (begin > 0 && continues_code_point(text[begin])) --begin;
  while (end < text.size() && continues_code_point(text[end])) ++end;
  return fmt::format("{}...{}", text.substr(0, begin), text.substr(end));
}

}  // namespace

std::string_view nearest_name(std::string_view word, std::span<const std::string> candidates) {
  std::string_view best;
  if (word.empty() || word.size() > kLongestName) return best;
  std::size_t best_distance = kLongestName;
  for (const std::string_view candidate : candidates) {
    if (candidate.size() > kLongestName) continue;
    const std::size_t longest = std::max(word.size(), candidate.size());
    const std::size_t distance = edit_distance(word, candidate);
    // To count as a typo of a known name, up to a third of the letters may differ, but at least one must match. More
    // than three make another word, which may mean the opposite, unless they are merely missing at the end.
    const std::size_t most = candidate.starts_with(word) ? kLongestName : 3;
    if (distance > std::clamp<std::size_t>(longest / 3, 1, most) || distance >= longest) continue;
    if (distance < best_distance) {
      best_distance = distance;
      best = candidate;
    }
  }
  return best;
}

std::string nearest_hint(std::string_view word, std::span<const std::string> candidates, std::string_view choice) {
  if (candidates.empty()) return "";
  const std::string_view nearest = nearest_name(word, candidates);
  if (!nearest.empty()) return fmt::format("; did you mean '{}'?", nearest);
  const auto shown = candidates.first(std::min(candidates.size(), kMostListed));
  return fmt::format("; {}: {}{}", choice, fmt::join(shown, ", "), candidates.size() > kMostListed ? ", ..." : "");
}

std::string join_first(std::vector<std::string> all, std::size_t shown) {
  const std::size_t more = all.size() - std::min(all.size(), shown);
  all.resize(all.size() - more);
  if (more > 0) all.push_back(fmt::format("and {} more", more));
  return fmt::format("{}", fmt::join(all, "; "));
}

std::string shorten(std::string message) {
  if (message.size() <= kLongestWord) return message;
  std::string text;
  for (std::size_t begin = 0; begin < message.size();) {
    const std::size_t end = std::min(message.find(' ', begin), message.size() - 1) + 1;
    text += without_middle(std::string_view(message).substr(begin, end - begin), kLongestWord);
    begin = end;
  }
  return without_middle(text, kLongestMessage);
}

std::string join_or(std::span<const std::string> items) {
  if (items.empty()) return "";
  if (items.size() == 1) return items.front();
  return fmt::format("{} or {}", fmt::join(items.first(items.size() - 1), ", "), items.back());
}

std::string join_and(std::vector<std::string> items, std::size_t most_parts) {
  if (items.size() < 2) return items.empty() ? "" : items.front();
  const std::string last =
      items.size() > most_parts ? fmt::format("{} more", items.size() - most_parts + 1) : items.back();
  items.resize(std::min(items.size(), most_parts) - 1);
  return fmt::format("{} and {}", fmt::join(items, ", "), last);
}

}  // namespace zq
