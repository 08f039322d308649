#include "agent/api/log_tally.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "agent/api/log_pattern.h"
#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::size_t kFirstLinesKept = 3;  // of each pattern
constexpr std::size_t kLastLinesKept = 20;
constexpr std::size_t kMostSecondsCounted = 7200;  // later lines count in the last second

// Removes the SGR sequences of ECMA-48, such as "\033[1;31m".
void remove_colours(std::string& line) {
  for (std::size_t at = line.find("\033["); at != std::string::npos; at = line.find("\033[", at)) {
    const std::size_t end = line.find_first_not_of("0123456789;", at + 2);
    if (end != std::string::npos && line[end] == 'm') {
      line.erase(at, end + 1 - at);
    } else {
      ++at;
    }
  }
}

// Returns whether over a fifth of the bytes are not text. Their replacement character has three bytes.
bool looks_binary(std::string_view line) { return (to_plain_text(line).size() - line.size()) / 2 > line.size() / 5; }

}  // namespace

void LogTally::add(const LogChunk& chunk, MonoTime at) {
  skipped_bytes_ += chunk.skipped_bytes;
  if (chunk.follows_gap) lacks_start_ = true;
  for (std::string_view rest = chunk.text; !rest.empty();) {
    const std::size_t end = rest.find('\n');
    unfinished_ += rest.substr(0, std::min(end, kLongestLine - unfinished_.size()));
    if (end == std::string_view::npos) return;
    rest.remove_prefix(end + 1);
    std::string line = std::exchange(unfinished_, {});
    if (!std::exchange(lacks_start_, false)) add_line(std::move(line), at);
  }
}

void LogTally::add_line(std::string line, MonoTime at) {
  // The password in half a URL could not be recognised, so a truncated word is dropped.
  if (line.size() == kLongestLine) line.resize(line.find_last_of(" \t\"") + 1);
  if (line.ends_with('\r')) line.pop_back();
  remove_colours(line);
  if (trim(line).empty()) return;
  if (looks_binary(line)) {
    skipped_bytes_ += line.size();
    return;
  }
  if (patterns_.size() == kMostPatterns) forget_rare_patterns();
  Seen& seen = patterns_.try_emplace(log_pattern_of(line), Seen{at}).first->second;
  const auto second = static_cast<std::size_t>((at - seen.first) / std::chrono::seconds(1));
  seen.by_second.resize(std::min(second + 1, kMostSecondsCounted));
  ++seen.by_second.back();
  ++lines_;
  if (++seen.count <= kFirstLinesKept) seen.first_lines[lines_] = line;
  last_lines_[lines_] = std::move(line);
  if (last_lines_.size() > kLastLinesKept) last_lines_.erase(last_lines_.begin());
}

void LogTally::forget_rare_patterns() {
  // Of equally rare patterns the older go first, as the newer may only have begun.
  const auto rank_of = [](const Seen& seen) { return std::pair(seen.count, seen.first_lines.begin()->first); };
  std::vector<std::pair<std::uint64_t, std::uint64_t>> ranks;
  for (const auto& [pattern, seen] : patterns_) ranks.push_back(rank_of(seen));
  std::ranges::sort(ranks);
  std::erase_if(patterns_, [&](const auto& entry) { return rank_of(entry.second) < ranks[ranks.size() / 2]; });
}

zonequake::LogReport LogTally::report(MonoTime new_from, std::size_t most_bytes) const {
  std::vector<const Seen*> fresh;
  for (const auto& [pattern, seen] : patterns_) {
    if (seen.first >= new_from) fresh.push_back(&seen);
  }
  std::ranges::sort(fresh, {}, [](const Seen* seen) { return seen->first_lines.begin()->first; });
  std::ranges::stable_sort(fresh, std::greater{}, &Seen::count);

  std::size_t room = most_bytes / 2;
  const auto take_room = [&room](std::size_t bytes) {
    if (bytes > room) return false;
    room -= bytes;
    return true;
  };
  zonequake::LogReport result;
  result.set_skipped_bytes(skipped_bytes_);
  for (const Seen* seen : fresh) {
    zonequake::SimilarLines similar;
    similar.set_example(seen->first_lines.begin()->second);
    similar.set_first_mono_ns(to_ns(seen->first));
    similar.mutable_counts()->Add(seen->by_second.begin(), seen->by_second.end());
    if (take_room(similar.ByteSizeLong())) *result.add_patterns() = std::move(similar);
  }

  room += most_bytes / 2;
  NumberedLines excerpt;
  const auto quote = [&](const NumberedLines& lines) {
    for (const auto& [number, line] : lines) {
      if (!excerpt.contains(number) && take_room(line.size())) excerpt[number] = line;
    }
  };
  quote(last_lines_);
  for (const Seen* seen : fresh) quote(seen->first_lines);
  for (const auto& [number, line] : excerpt) result.add_excerpt(line);
  return result;
}

}  // namespace zq
