#include "agent/logs/log_followers.h"

#include <glob.h>

#include <algorithm>
#include <map>
#include <utility>

#include "agent/api/log_tally.h"
#include "agent/base/text.h"
#include "agent/os/thread.h"

namespace zq {
namespace {

constexpr Nanos kLogReadInterval = std::chrono::milliseconds(250);
constexpr Nanos kLongestLogRead = std::chrono::seconds(5);
constexpr std::size_t kLargestLogReport = std::size_t{64} << 10;

// Returns the files that match a path with wildcards, and any other name itself. The rule also guards a listing.
std::vector<std::string> expand_log_name(const std::string& name, const LogRule& rule) {
  if (!name.starts_with('/') || name.find('*') == std::string::npos || !rule(name)) return {name};
  glob_t found{};
  std::vector<std::string> paths;
  if (::glob(name.c_str(), 0, nullptr, &found) == 0) paths.assign(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  return paths;
}

}  // namespace

// The logs of one name.
class LogFollowers::Follower {
 public:
  using Sources = std::map<std::string, std::unique_ptr<LogSource>>;

  Follower(std::string name, LogRule rule) : name_(std::move(name)), rule_(std::move(rule)) {}

  // Reads until the follower has no other owner. The sources belong to this thread, as even closing a file can block.
  static void work(const std::weak_ptr<Follower>& weak) {
    Sources sources;
    while (const std::shared_ptr<Follower> follower = weak.lock()) {
      follower->read(sources);
      std::this_thread::sleep_for(kLogReadInterval);
    }
  }

  void report(MonoTime new_from, std::size_t most_bytes, zonequake::NamedLogs& named) const {
    const MutexLock lock(mutex_);
    for (const auto& [source, log] : logs_) {
      zonequake::LogReport& added = *named.add_logs();
      added = log.tally.report(new_from, std::min(most_bytes / logs_.size(), kLargestLogReport));
      added.set_source(to_plain_text(source));
      added.set_error(to_plain_text(log.error));
    }
    if (mono_now() - read_at_ < kLongestLogRead) return;
    zonequake::LogReport& hung = *named.add_logs();
    hung.set_source(name_);
    hung.set_error("its file system does not respond");
  }

 private:
  struct Followed {
    LogTally tally;
    std::string error;  // the latest
  };

  void read(Sources& sources) {
    for (const std::string& match : expand_log_name(name_, rule_)) {
      if (sources.contains(match)) continue;
      if (sources.size() == kMostMatches) {
        add(name_, fail(ErrorCode::kRefused, "more than {} files match it; narrow its wildcards", kMostMatches));
        break;
      }
      sources[match] = make_log_source(match, rule_);
    }
    for (const auto& [match, source] : sources) add(match, source->read());
    const MutexLock lock(mutex_);
    read_at_ = mono_now();
  }

  void add(const std::string& source, const Result<LogChunk>& chunk) {
    const MutexLock lock(mutex_);
    if (chunk) {
      logs_[source].tally.add(*chunk, mono_now());
    } else if (chunk.error().code != ErrorCode::kNotFound) {
      logs_[source].error = chunk.error().message;
    }
  }

  const std::string name_;
  const LogRule rule_;
  mutable Mutex mutex_;  // never held during I/O
  std::map<std::string, Followed> logs_ ZQ_GUARDED_BY(mutex_);
  MonoTime read_at_ ZQ_GUARDED_BY(mutex_) = mono_now();
};

Status LogFollowers::follow(const std::vector<std::string>& names, const LogRule& rule) {
  if (names.size() > kMostNames) {
    return fail(ErrorCode::kInput, "cannot follow {} logs: a node may have {}; name fewer", names.size(), kMostNames);
  }
  const MutexLock lock(mutex_);
  followers_.clear();
  for (const std::string& name : names) {
    const std::weak_ptr<Follower> weak = followers_.emplace_back(std::make_shared<Follower>(name, rule));
    Thread([weak] { Follower::work(weak); }).detach();
  }
  return {};
}

zonequake::LogsReply LogFollowers::report(const zonequake::LogsRequest& request) const {
  const MutexLock lock(mutex_);
  zonequake::LogsReply reply;
  for (const std::shared_ptr<Follower>& follower : followers_) {
    follower->report(mono_from_ns(request.new_from_mono_ns()), request.most_bytes(), *reply.add_names());
  }
  return reply;
}

}  // namespace zq
