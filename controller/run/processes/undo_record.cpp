#include "controller/run/processes/undo_record.h"

#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <filesystem>

#include "agent/base/list.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "controller/fleet/credentials.h"
#include "controller/run/clock.h"
#include "controller/site/files.h"

namespace zq {
namespace {

// A record's name is HOOK@PLACE@UNIQUE. No name of a hook, node or zone has this character.
constexpr char kRecordSeparator = '@';

std::filesystem::path undo_folder(const Cluster& cluster) {
  return std::filesystem::path(audit_path()).replace_filename("undo") / cluster.testbed_name();
}

std::vector<std::string> fields_of_record(const std::string& path) {
  return absl::StrSplit(std::filesystem::path(path).filename().string(), kRecordSeparator);
}

}  // namespace

std::string UndoRecord::new_path(const Cluster& cluster, const std::string& hook, const std::string& place) {
  return undo_folder(cluster) /
         fmt::format("{1}{0}{2}{0}{3}-{4}", kRecordSeparator, hook, place, real_clock.wall_ns(), ::getpid());
}

std::vector<std::string> UndoRecord::list(const Cluster& cluster) {
  std::vector<std::string> paths;
  for (const std::string& name : testbed::list_directory(undo_folder(cluster))) {
    if (!name.starts_with('.') && fields_of_record(name).size() == 3) paths.push_back(undo_folder(cluster) / name);
  }
  return paths;
}

std::string UndoRecord::describe(const std::string& path) {
  const std::vector<std::string> fields = fields_of_record(path);
  return fmt::format("hook {} for {}", fields.at(0), fields.at(1));
}

std::string UndoRecord::marker(const std::string& path) {
  return "ZONEQUAKE_HOOK=" + std::filesystem::path(path).filename().string();
}

Result<UndoRecord> UndoRecord::create(const std::string& path) {
  const std::filesystem::path folder = std::filesystem::path(path).parent_path();
  ZQ_RETURN_IF_ERROR(testbed::make_directories(folder));
  // list() must not see it before it is locked.
  const std::string hidden = folder / ("." + std::filesystem::path(path).filename().string());
  ZQ_TRY(UniqueFd lock, open_file(hidden, O_RDWR | O_CREAT));
  ZQ_TRY(const UniqueFd directory, open_file(folder, O_RDONLY | O_DIRECTORY));
  if (::flock(lock.get(), LOCK_EX) != 0 || ::rename(hidden.c_str(), path.c_str()) != 0 || ::fsync(directory.get()) != 0)
    return fail_errno(errno, path);
  return UndoRecord(path, std::move(lock));
}

Result<UndoRecord> UndoRecord::take(const std::string& path) {
  UniqueFd lock(::open(path.c_str(), O_RDWR | O_CLOEXEC));
  if (!lock && errno != ENOENT) return fail_errno(errno, path);
  if (lock && ::flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return fail(ErrorCode::kRefused, "a zonequake that still runs has not undone it yet");
  if (!lock || !testbed::path_exists(path)) return fail(ErrorCode::kNotFound, "{} is gone", path);
  return UndoRecord(path, std::move(lock));
}

std::string UndoRecord::hook() const { return fields_of_record(path_).at(0); }

std::string UndoRecord::place() const { return fields_of_record(path_).at(1); }

std::vector<pid_t> UndoRecord::find_commands() const {
  std::vector<pid_t> found;
  for (const pid_t process : list_processes()) {
    const std::string environment = read_file(fmt::format("/proc/{}/environ", process)).value_or("");
    const std::vector<std::string> variables = absl::StrSplit(environment, '\0');
    if (contains(variables, marker(path_))) found.push_back(process);
  }
  return found;
}

Nanos UndoRecord::age() const {
  std::error_code error;
  const auto created = std::filesystem::last_write_time(path_, error);
  return error ? Nanos{} : Nanos{std::filesystem::file_time_type::clock::now() - created};
}

Status UndoRecord::remove() const { return remove_file(path_); }

}  // namespace zq
