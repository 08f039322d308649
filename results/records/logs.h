// What the logs of systems and services said during a run. All text is redacted, and has no control characters. Times
// are on the controller's monotonic clock.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// A bounded part of one log of one node.
struct LogExcerpt {
  std::string node;    // empty if `error` is about a scheduler's API, and `source` says what was to be read from it
  std::string source;  // the path of the file, or the journal's unit
  std::string subject = {};  // the system or service that names the log
  std::vector<std::string> lines = {};
  std::uint64_t skipped_bytes = 0;  // written during the run but not read, so the counts of patterns are too low
  std::string error = {};           // why the log could not be read

  bool operator==(const LogExcerpt&) const = default;
};

// Lines of one log that differ only in numbers and the like, and that the baseline did not have.
struct LogPattern {
  std::string node, source;
  std::string subject = {};
  std::string owner = {};  // who writes the log, as in connections.h; empty = unknown
  std::string pattern = {};
  std::string example = {};  // one of the lines, with its numbers and addresses, without its leading timestamp
  std::int64_t first_mono_ns = 0;
  std::vector<std::uint32_t> counts = {};  // the lines in each second from `first_mono_ns` on

  // Returns the number of lines in the seconds that begin in [from, until).
  [[nodiscard]] std::uint64_t count(MonoTime from = MonoTime::min(), MonoTime until = MonoTime::max()) const;
  bool operator==(const LogPattern&) const = default;
};

// Returns the message of a log line, cut to `most_bytes` and "..." if it is longer.
[[nodiscard]] std::string short_log_quote(std::string_view line, std::size_t most_bytes);

enum class LogSeverity { kOther, kError, kFatal };
// Guesses the severity from the English words of a message, as programs have no common format for it.
[[nodiscard]] LogSeverity log_severity(std::string_view message);

// Returns whether a message says that a server is read-only or not the leader, in any usual spelling.
[[nodiscard]] bool tells_of_demotion(std::string_view message);

struct RecordedLogs {
  std::vector<LogExcerpt> excerpts = {};
  std::vector<LogPattern> patterns = {};

  bool operator==(const RecordedLogs&) const = default;
};

}  // namespace zq
