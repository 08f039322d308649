#include "controller/platforms/compose/failover/old_primary_process.h"

#include <fcntl.h>
#include <poll.h>

#include <csignal>
#include <deque>
#include <filesystem>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/os/file.h"
#include "controller/platforms/compose/containers.h"
#include "controller/systems/common/json.h"

namespace zq::compose {
namespace {

constexpr int kStartTimeoutMs = 10'000;
constexpr std::size_t kMostUnreadBytes = 1 << 22;
// These bound the search in a container with much data.
constexpr std::size_t kMostEntriesSearched = 30'000;
constexpr std::uintmax_t kLargestKeyFile = 32'768;

bool may_have_key(const std::filesystem::directory_entry& entry) {
  std::error_code error;
  const std::string name = lower_case(entry.path().filename().string());
  const bool is_likely =
      name.contains("key") || name.ends_with(".pem") || entry.path().parent_path().filename() == "secrets";
  return is_likely && !entry.is_symlink(error) && entry.is_regular_file(error) &&
         entry.file_size(error) <= kLargestKeyFile;
}

}  // namespace

std::string find_private_keys(const std::string& root) {
  namespace fs = std::filesystem;
  constexpr std::array kWithoutKeys{"proc",  "sys",     "dev",         "bin",     "sbin",     "lib",
                                    "lib64", "usr/bin", "usr/include", "usr/lib", "usr/share"};
  std::string keys;
  // Keys are near the top, so the search takes one level after another.
  std::deque<fs::path> folders{root};
  for (std::size_t seen = 0; !folders.empty() && seen < kMostEntriesSearched; folders.pop_front()) {
    std::error_code error;
    for (fs::directory_iterator entry(folders.front(), error); !error && entry != fs::end(entry);
         entry.increment(error)) {
      ++seen;
      std::error_code gone;
      if (!entry->is_symlink(gone) && entry->is_directory(gone) &&
          !contains(kWithoutKeys, entry->path().lexically_relative(root).string()))
        folders.push_back(entry->path());
      const std::string text = may_have_key(*entry) ? read_file(entry->path()).value_or("") : "";
      if (text.contains("PRIVATE KEY-----")) keys += text + "\n";
    }
  }
  return keys;
}

Result<OldPrimaryProcess> OldPrimaryProcess::start(const Options& options) {
  ZQ_TRY(const UniqueFd program, open_file(options.program, O_RDONLY));
  ZQ_TRY(const UniqueFd keys, memory_file("keys", options.keys));
  if (::lseek(keys.get(), 0, SEEK_SET) != 0) return fail_errno(errno, "cannot pass the keys to the old primary");
  ZQ_TRY(Pipe output, pipe_from_child());
  std::vector<std::string> command{"zonequake-load", "old-primary", std::string(to_string(options.protocol)),
                                   options.server.to_string(), fmt::format("--listener={}", options.listener)};
  if (options.closes_after_refusal) command.emplace_back("--close-after-refusal");
  SubprocessOptions child = unprivileged_child(command);
  child.program = program.get();
  child.stdio = {keys.get(), output.write.get(), -1};
  child.kept = {options.listener};
  child.netns = options.netns;
  child.cgroup = options.cgroup;
  child.death_signal = SIGKILL;
  ZQ_TRY(Subprocess started, Subprocess::start(child));
  output.write.reset();
  pollfd first_line{output.read.get(), POLLIN, 0};
  if (::poll(&first_line, 1, kStartTimeoutMs) != 1 || (first_line.revents & POLLIN) == 0)
    return fail(ErrorCode::kUnavailable, "cannot start the old primary: {} has not answered", options.program);
  return OldPrimaryProcess(std::move(started), std::move(output.read));
}

const OldPrimaryRecord& OldPrimaryProcess::read() {
  if (output_) drain(output_, unread_, kMostUnreadBytes);
  const std::size_t end = unread_.rfind('\n');
  if (end == std::string::npos) return counts_;
  const nlohmann::json line = parse_json(lines_of(std::string_view(unread_).substr(0, end + 1)).back());
  unread_.erase(0, end + 1);
  const auto count = [&](const char* key) { return static_cast<std::uint64_t>(json_number(line, {key}).value_or(0)); };
  counts_ = {count("refused_writes"), count("accepted_writes"), count("turned_away"), count("sessions")};
  for (const auto& refusal : members_at(line, {"last_refusals"}).items())
    counts_.last_refusals[refusal.key()] =
        mono_from_ns(static_cast<std::int64_t>(json_number(refusal.value(), {}).value_or(0)));
  return counts_;
}

}  // namespace zq::compose
