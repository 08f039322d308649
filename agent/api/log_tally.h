// Counts the lines of one log by pattern, in bounded memory. It does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"

namespace zq {

struct LogChunk {
  std::string text = {};            // any bytes; the last line may continue in the next chunk
  std::uint64_t skipped_bytes = 0;  // before `text`, because the log grew too fast
  bool follows_gap = false;         // `text` may begin inside a line
};

class LogTally {
 public:
  static constexpr std::size_t kLongestLine = 600;  // bytes; the rest of a line is dropped
  // Beyond this, it forgets the rarer half. One of those counts as new if it returns.
  static constexpr std::size_t kMostPatterns = 1000;

  // Adds the lines that end in the chunk, without their colours, and skips binary data. `at` must not decrease.
  void add(const LogChunk& chunk, MonoTime at);

  // Returns the patterns that first appeared from `new_from` on, the most frequent first, and an excerpt with their
  // first lines and the log's last ones. Together they take about `most_bytes` at most.
  [[nodiscard]] zonequake::LogReport report(MonoTime new_from, std::size_t most_bytes) const;

 private:
  using NumberedLines = std::map<std::uint64_t, std::string>;
  struct Seen {
    MonoTime first;
    std::uint64_t count = 0;
    std::vector<std::uint32_t> by_second = {};
    NumberedLines first_lines = {};
  };

  void add_line(std::string line, MonoTime at);
  void forget_rare_patterns();

  std::unordered_map<std::string, Seen> patterns_;
  NumberedLines last_lines_;
  std::string unfinished_;
  bool lacks_start_ = false;  // of the unfinished line; without it, a secret could not be recognised
  std::uint64_t lines_ = 0, skipped_bytes_ = 0;
};

}  // namespace zq
