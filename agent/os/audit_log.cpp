#include "agent/os/audit_log.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr std::chrono::seconds kLastLines{1};
constexpr std::size_t kMostWaiting = 10'000;
constexpr std::size_t kLongestSparing = 500;  // bytes per field in add_sparingly()
constexpr int kSparingBurst = 100;
constexpr Nanos kSparingEach = std::chrono::seconds(10);

void append(const std::string& path, const std::string& line) {
  std::error_code ignored;  // open() reports any failure
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
  // One write() per line keeps the lines of several processes from interleaving.
  const UniqueFd fd(::open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600));
  if (!fd || ::write(fd.get(), line.data(), line.size()) != static_cast<ssize_t>(line.size())) {
    // Write to stderr directly, because this thread may outlive the logger.
    const std::string text = fmt::format("cannot write to the audit log {}: {}; the entry was: {}", path,
                                         std::generic_category().message(errno), line);
    (void)!::write(STDERR_FILENO, text.data(), text.size());
  }
}

}  // namespace

struct AuditLog::Writer {
  explicit Writer(std::string file) : path(std::move(file)) {}

  void run() {
    MutexLock lock(mutex);
    while (true) {
      changed.wait(lock, [this]() ZQ_REQUIRES(mutex) { return !lines.empty() || ended; });
      if (lines.empty()) return;
      const std::string line = lines.front();
      lock.unlock();
      append(path, line);
      lock.lock();
      lines.pop_front();
      changed.notify_all();
    }
  }

  const std::string path;
  Mutex mutex;
  std::condition_variable changed;
  std::deque<std::string> lines ZQ_GUARDED_BY(mutex);  // log lines to write; the first one is being written
  std::size_t left_out ZQ_GUARDED_BY(mutex) = 0;       // entries dropped since the last line
  MonoTime spared_until ZQ_GUARDED_BY(mutex);          // rate limiter of add_sparingly(): when its budget is full again
  bool ended ZQ_GUARDED_BY(mutex) = false;
};

AuditLog::AuditLog(std::string path) : writer_(std::make_shared<Writer>(std::move(path))) {
  // The thread is detached, so that a disk that hangs does not delay the process's end.
  Thread([writer = writer_] { writer->run(); }).detach();
}

AuditLog::~AuditLog() {
  if (!writer_) return;
  MutexLock lock(writer_->mutex);
  writer_->ended = true;
  writer_->changed.notify_all();
  writer_->changed.wait_for(lock, kLastLines, [this]() ZQ_REQUIRES(writer_->mutex) { return writer_->lines.empty(); });
}

void AuditLog::add(const Entry& entry) const {
  nlohmann::ordered_json line{{"at", format_wall(wall_now_ns())}, {"who", entry.who}, {"what", entry.what}};
  if (!entry.run.empty()) line["run"] = entry.run;
  line["came_of_it"] = entry.came_of_it;
  const MutexLock lock(writer_->mutex);
  if (writer_->lines.size() == kMostWaiting) {  // the disk hangs
    ++writer_->left_out;
    return;
  }
  if (writer_->left_out > 0) line["lines_left_out"] = std::exchange(writer_->left_out, 0);
  writer_->lines.push_back(line.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n");
  writer_->changed.notify_all();
}

void AuditLog::add_sparingly(const Entry& entry) const {
  {
    const MutexLock lock(writer_->mutex);
    const MonoTime now = mono_now();
    const MonoTime until = std::max(writer_->spared_until, now) + kSparingEach;
    if (until > now + kSparingBurst * kSparingEach) {
      ++writer_->left_out;
      return;
    }
    writer_->spared_until = until;
  }
  const auto cut = [](std::string_view text) { return text.substr(0, kLongestSparing); };
  add({cut(entry.who), cut(entry.what), cut(entry.run), cut(entry.came_of_it)});
}

}  // namespace zq
