#include "agent/logs/log_source.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <optional>
#include <utility>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"

namespace zq {
namespace {

constexpr std::size_t kJournalPipeBytes = std::size_t{1} << 20;  // the default of fs.pipe-max-size

Result<struct stat> stat_log(const UniqueFd& file) {
  struct stat found{};
  if (::fstat(file.get(), &found) != 0) return fail_errno(errno, "fstat");
  return found;
}

// Returns an O_PATH descriptor, which has no effect on a device or a FIFO. It follows no symbolic link, as one may have
// appeared since the path was checked. systemd's RestrictSUIDSGID forbids openat2(), which could do the same.
Result<UniqueFd> find_without_links(const std::filesystem::path& path) {
  UniqueFd found;
  for (const std::filesystem::path& part : path) {  // the first is "/", which needs no directory
    const int next = ::openat(found.get(), part.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (next < 0) return fail_errno(errno, path.native());
    found.reset(next);
  }
  return found;
}

Result<UniqueFd> open_permitted_log(const std::string& path, const LogRule& rule) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::canonical(path, error);
  if (error == std::errc::no_such_file_or_directory) return fail(ErrorCode::kNotFound, "there is no such file");
  if (error) return fail_errno(error.value(), path);
  ZQ_RETURN_IF_ERROR(rule(target.native()));
  ZQ_TRY(const UniqueFd found, find_without_links(target));
  ZQ_TRY(const auto status, stat_log(found));
  if (!S_ISREG(status.st_mode)) return fail(ErrorCode::kRefused, "it is not a regular file");
  if (status.st_nlink > 1) return fail(ErrorCode::kRefused, "it is a hard link, which could lead to any file");
  return open_file(fmt::format("/proc/self/fd/{}", found.get()), O_RDONLY | O_NONBLOCK);
}

class LogFile final : public LogSource {
 public:
  LogFile(std::string path, LogRule rule) : path_(std::move(path)), rule_(std::move(rule)) {}

  Result<LogChunk> read() override {
    ZQ_RETURN_IF_ERROR(rule_(path_));
    Result<UniqueFd> current = open_permitted_log(path_, rule_);
    if (!current && current.error().code == ErrorCode::kNotFound) {
      was_missing_ = true;
      if (file_) return read_added();  // a rotation has only renamed it so far
    }
    if (!current) return std::unexpected(current.error());
    return file_ ? follow(std::move(*current)) : start(std::move(*current));
  }

 private:
  Result<LogChunk> start(UniqueFd file) {
    ZQ_TRY(const auto status, stat_log(file));
    file_ = std::move(file);
    if (was_missing_ || status.st_size == 0) return read_added();
    offset_ = status.st_size - 1;  // the last byte shows whether a line is unfinished
    return LogChunk{.follows_gap = true};
  }

  // The writer keeps a rotated file until it is told to reopen its log, so `current` takes over once it has content.
  Result<LogChunk> follow(UniqueFd current) {
    ZQ_TRY(const auto held, stat_log(file_));
    ZQ_TRY(const auto named, stat_log(current));
    ZQ_TRY(LogChunk chunk, read_added());
    if (named.st_size > 0 && (named.st_dev != held.st_dev || named.st_ino != held.st_ino)) {
      chunk.text += '\n';
      file_ = std::move(current);
      offset_ = 0;
    }
    return chunk;
  }

  Result<LogChunk> read_added() {
    ZQ_TRY(const auto status, stat_log(file_));
    if (status.st_size < offset_) offset_ = 0;  // truncated, as by logrotate's copytruncate
    const off_t from = std::max(offset_, status.st_size - static_cast<off_t>(kLargestLogChunk));
    LogChunk chunk{.text = std::string(static_cast<std::size_t>(status.st_size - from), '\0'),
                   .skipped_bytes = static_cast<std::uint64_t>(from - offset_),
                   .follows_gap = from > offset_};
    if (chunk.text.empty()) return chunk;
    const ssize_t size = ::pread(file_.get(), chunk.text.data(), chunk.text.size(), from);
    if (size < 0) return fail_errno(errno, path_);
    chunk.text.resize(static_cast<std::size_t>(size));
    offset_ = from + size;
    return chunk;
  }

  const std::string path_;
  const LogRule rule_;
  UniqueFd file_;
  off_t offset_ = 0;
  bool was_missing_ = false;  // then all of the file is new
};

// Reads a file of Docker's logging driver json-file, which has a line {"log":"TEXT\n",...} for up to 16 KiB of output.
class DockerLog final : public LogSource {
 public:
  DockerLog(std::string path, LogRule rule) : file_(std::move(path), std::move(rule)) {}

  Result<LogChunk> read() override {
    ZQ_TRY(const LogChunk raw, file_.read());
    if (raw.follows_gap || unfinished_.size() > kLargestLogChunk) {
      unfinished_.clear();
      is_cut_ = true;
    }
    unfinished_ += raw.text;
    const std::size_t whole = unfinished_.rfind('\n') + 1;
    LogChunk chunk{.skipped_bytes = raw.skipped_bytes};
    for (const std::string_view line : lines_of(std::string_view(unfinished_).substr(0, whole))) {
      const nlohmann::json record = parse_exact_json(line);
      if (std::exchange(is_cut_, false)) continue;
      // Another program's file may have such a name too.
      const bool is_dockers = record.contains("log") && record["log"].is_string();
      chunk.text += is_dockers ? record["log"].get<std::string>() : std::string(line) + '\n';
    }
    unfinished_.erase(0, whole);
    return chunk;
  }

 private:
  LogFile file_;
  std::string unfinished_;
  bool is_cut_ = false;  // `unfinished_` begins inside a record
};

// Runs the node's journalctl. libsystemd would map the journal's files, so a truncated one would kill the agent.
class UnitLog final : public LogSource {
 public:
  UnitLog(std::string unit, LogRule rule) : unit_(std::move(unit)), rule_(std::move(rule)) {}

  Result<LogChunk> read() override {
    // journalctl expands wildcards, which could match more units than the rule permits.
    if (!unit_.ends_with(".service") || unit_.find_first_of("*?[") != std::string::npos) {
      return fail(ErrorCode::kRefused, "it is neither an absolute path nor the name of one service unit");
    }
    ZQ_RETURN_IF_ERROR(rule_(unit_));
    if (!reader_) reader_.emplace(start());
    if (!reader_->has_value()) return std::unexpected(reader_->error());
    const ssize_t size = ::read(output_.get(), buffer_.data(), buffer_.size());
    if (size == 0) return fail(ErrorCode::kUnavailable, "journalctl has exited; the agent's log has its message");
    const auto added = static_cast<std::size_t>(std::max<ssize_t>(size, 0));
    const std::size_t skipped = added - std::min(added, kLargestLogChunk);
    return LogChunk{
        .text = buffer_.substr(skipped, added - skipped), .skipped_bytes = skipped, .follows_gap = skipped > 0};
  }

 private:
  Result<Subprocess> start() {
    ZQ_TRY(Pipe ends, pipe_from_child());
    output_ = std::move(ends.read);
    (void)::fcntl(output_.get(), F_SETPIPE_SZ, static_cast<int>(kJournalPipeBytes));  // else bursts arrive later
    buffer_.resize(kJournalPipeBytes);
    return Subprocess::start(
        {.argv = {"journalctl", "--follow", "--since=now", "--no-tail", "--quiet", "--output=cat", "--unit=" + unit_},
         .stdio = {-1, ends.write.get(), -1},
         .death_signal = SIGKILL});
  }

  const std::string unit_;
  const LogRule rule_;
  std::string buffer_;
  UniqueFd output_;
  std::optional<Result<Subprocess>> reader_;  // it is started only once
};

}  // namespace

std::unique_ptr<LogSource> make_log_source(std::string name, LogRule rule) {
  if (name.starts_with('/') && name.ends_with("-json.log"))
    return std::make_unique<DockerLog>(std::move(name), std::move(rule));
  if (name.starts_with('/')) return std::make_unique<LogFile>(std::move(name), std::move(rule));
  return std::make_unique<UnitLog>(std::move(name), std::move(rule));
}

}  // namespace zq
