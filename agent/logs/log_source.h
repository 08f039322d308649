// Reads what is added to a log file or to the journal of a systemd unit. The agent is root and the log's writer is not
// trusted, so it may put anything in the file's place.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agent/api/log_tally.h"
#include "agent/base/error.h"

namespace zq {

// The most bytes that one read returns. At four reads a second, they take a few percent of a core.
inline constexpr std::size_t kLargestLogChunk = std::size_t{256} << 10;

// Fails with kRefused unless the file or unit of this name may be read.
using LogRule = std::function<Status(const std::string& name)>;

class LogSource {
 public:
  virtual ~LogSource() = default;
  // Returns what was added since the previous call. It blocks if the file system does. Fails with kNotFound if there is
  // no such file, and with kRefused if it is not permitted or no regular file. A later call may succeed.
  virtual Result<LogChunk> read() = 0;
};

// `name` is an absolute path or a unit. Each read applies `rule` to it, and to the file to which symbolic links lead.
// Only one thread may use the result.
[[nodiscard]] std::unique_ptr<LogSource> make_log_source(std::string name, LogRule rule);

}  // namespace zq
