#include "agent/os/cgroup.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/pause_mark.h"
#include "agent/os/proc.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

Status write_control(const std::string& path, std::string_view text) {
  const UniqueFd fd(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (!fd || ::write(fd.get(), text.data(), text.size()) < 0) return fail_errno(errno, path);
  return {};
}

// Returns the cgroup paths of a process in the cgroup v2 hierarchy and in systemd's cgroup v1 hierarchy.
std::vector<std::string> cgroups_of(const std::string& process) {
  std::vector<std::string> paths;
  std::ifstream file("/proc/" + process + "/cgroup");
  for (std::string line; std::getline(file, line);) {
    for (const std::string_view hierarchy : {"::", ":name=systemd:"}) {
      const auto at = line.find(hierarchy);
      if (at != std::string::npos) paths.push_back(line.substr(at + hierarchy.size()));
    }
  }
  return paths;
}

// Returns whether systemd or a container runtime finds the processes to kill in this cgroup v1 hierarchy.
bool tracks_processes(const Mount& mount) {
  const auto options = split(mount.options, ',');
  const bool in_pod = cgroup_of(::getpid()).find("kubepods") != std::string::npos;
  return mount.type == "cgroup" && (contains(options, "name=systemd") ||
                                    (in_pod && (contains(options, "devices") || contains(options, "freezer"))));
}

// Moves the calling process into the cgroup.
Status move_to(const std::string& directory) { return write_control(directory + "/cgroup.procs", "0"); }

// Validates a cgroup path and removes redundant slashes: "a//b/" becomes "a/b".
Result<std::string> normalise(const std::string& name) {
  std::string result;
  for (const std::string_view part : split(name, '/')) {
    if (part.empty()) continue;
    if (part == "." || part == ".." || part.find('\0') != std::string::npos) {
      return fail(ErrorCode::kInput, "cgroup '{}': '{}' is not a valid path component", name, part);
    }
    result.append(result.empty() ? "" : "/").append(part);
  }
  if (result.empty()) {
    return fail(ErrorCode::kRefused,
                "cgroup '{}' is the root cgroup, which contains every process of the node "
                "including the agent; name a cgroup below it",
                name);
  }
  return result;
}

void collect(const std::string& directory, std::vector<int>& pids) {
  std::ifstream file(directory + "/cgroup.procs");
  for (int pid = 0; file >> pid;) {
    if (pid > 0) pids.push_back(pid);
  }
  std::error_code code;
  for (fs::directory_iterator it(directory, code), end; !code && it != end; it.increment(code)) {
    std::error_code ignored;
    if (it->is_directory(ignored)) collect(it->path(), pids);
  }
}

// Signals a process only if it is still in the cgroup, because its PID may have been reused since it was listed.
void signal_member(int pid, int signal, const std::string& name) {
  const UniqueFd fd(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
  if (!fd) return;
  for (const auto& path : cgroups_of(std::to_string(pid))) {
    if (!is_in_cgroup(path, "/" + name)) continue;
    (void)::syscall(SYS_pidfd_send_signal, fd.get(), signal, nullptr, 0);
    return;
  }
}

}  // namespace

std::string cgroup_of(int pid) {
  constexpr std::string_view kVersion2 = "0::";
  std::ifstream file(fmt::format("/proc/{}/cgroup", pid));
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with(kVersion2)) return line.substr(kVersion2.size());
  }
  return {};
}

bool is_in_cgroup(const std::string& path, const std::string& top) {
  return path == top || path.starts_with(top + "/");
}

std::string_view container_id_in(std::string_view cgroup) {
  constexpr std::ptrdiff_t kIdLength = 64;
  const auto is_hex_digit = [](char c) { return is_digit(c) || (c >= 'a' && c <= 'f'); };
  const auto id = std::ranges::search_n(cgroup, kIdLength, true, {}, is_hex_digit);
  return {id.begin(), id.end()};
}

Result<std::string> cgroup2_mount() {
  std::string found;
  for (const Mount& mount : read_mounts()) {
    if (mount.type == "cgroup2") found = mount.point;  // a later mount may hide an earlier one
  }
  if (!found.empty()) return found;
  return fail(ErrorCode::kKernel,
              "cannot kill or pause processes: no cgroup v2 hierarchy is mounted; mount one: "
              "mount -t cgroup2 none /sys/fs/cgroup/unified");
}

Status join_guardian_cgroup() {
  for (const Mount& mount : read_mounts()) {
    if (tracks_processes(mount)) ZQ_RETURN_IF_ERROR(move_to(mount.point));
  }
  const auto root = cgroup2_mount();
  if (!root) return {};  // no need to move: only a v2 cgroup can be killed as a whole
  const std::string directory = fmt::format("{}/{}", *root, kGuardianCgroup);
  constexpr int kAttempts = 10;
  Status joined;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    if (::mkdir(directory.c_str(), 0755) != 0 && errno != EEXIST) return fail_errno(errno, directory);
    joined = move_to(directory);
    // The last guardian (helper process) to leave the cgroup may just have removed the cgroup.
    if (joined || ::access(directory.c_str(), F_OK) == 0) break;
  }
  return joined;
}

void leave_guardian_cgroup() {
  const auto root = cgroup2_mount();
  if (!root) return;
  if (cgroup_of(::getpid()) == fmt::format("/{}", kGuardianCgroup)) (void)move_to(*root);
  (void)::rmdir(fmt::format("{}/{}", *root, kGuardianCgroup).c_str());  // fails if the cgroup is in use
}

Status try_freezer() {
  ZQ_TRY(const std::string root, cgroup2_mount());
  const std::string directory = fmt::format("{}/zonequake-try-{}", root, ::getpid());
  if (::mkdir(directory.c_str(), 0755) != 0) return fail_errno(errno, directory);
  const bool there = ::access((directory + "/cgroup.freeze").c_str(), W_OK) == 0;
  if (::rmdir(directory.c_str()) != 0) return fail_errno(errno, "removing " + directory);
  if (!there) return fail(ErrorCode::kKernel, "{} has no cgroup.freeze (before Linux 5.2)", root);
  return {};
}

Result<std::string> ProcessCgroup::check_name(const std::string& name) {
  ZQ_TRY(std::string normal, normalise(name));
  if (normal == kGuardianCgroup) {
    return fail(ErrorCode::kRefused,
                "cannot use cgroup '{}': it contains the guardians, zonequake's helper processes that undo kills and "
                "pauses if an agent dies",
                normal);
  }
  for (const auto& [process, who] : {std::pair("self", "the agent"), {"1", "process 1"}}) {
    for (const auto& path : cgroups_of(process)) {
      if (is_in_cgroup(path, "/" + normal)) {
        return fail(ErrorCode::kRefused,
                    "cgroup '{}' contains {} (in '{}'); a fault there would make the node uncontrollable", normal, who,
                    path);
      }
    }
  }
  return normal;
}

Result<ProcessCgroup> ProcessCgroup::find(const std::string& name) {
  ZQ_TRY(const std::string normal, check_name(name));
  ZQ_TRY(const std::string root, cgroup2_mount());
  ProcessCgroup cgroup(normal, root + "/" + normal);
  if (!cgroup.exists()) {
    return fail(ErrorCode::kRefused, "there is no cgroup '{}' below {} on this node", normal, root);
  }
  return cgroup;
}

bool ProcessCgroup::exists() const {
  struct stat info{};
  if (::stat(directory_.c_str(), &info) == 0) return S_ISDIR(info.st_mode);
  // Other errors, such as ENOMEM, do not prove that the cgroup is gone. Assuming so would leave it paused forever.
  return errno != ENOENT && errno != ENOTDIR && errno != ENAMETOOLONG;
}

std::vector<int> ProcessCgroup::processes() const {
  std::vector<int> pids;
  collect(directory_, pids);
  return pids;
}

bool ProcessCgroup::event(const std::string& key) const {
  std::ifstream file(directory_ + "/cgroup.events");
  for (std::string name, value; file >> name >> value;) {
    if (name == key) return value == "1";
  }
  return false;
}

std::optional<Nanos> ProcessCgroup::cpu_time() const {
  std::ifstream file(directory_ + "/cpu.stat");
  std::int64_t value = 0;
  for (std::string name; file >> name >> value;) {
    if (name == "usage_usec") return std::chrono::microseconds(value);
  }
  return std::nullopt;
}

bool ProcessCgroup::populated() const { return event("populated"); }
bool ProcessCgroup::frozen() const { return event("frozen"); }

bool ProcessCgroup::freeze_requested() const { return read_file(directory_ + "/cgroup.freeze") == "1\n"; }

Status ProcessCgroup::freeze(bool on) const {
  if (on) mark_paused(directory_, true);
  ZQ_RETURN_IF_ERROR(write_control(directory_ + "/cgroup.freeze", on ? "1" : "0"));
  if (!on) mark_paused(directory_, false);
  return {};
}

Status ProcessCgroup::kill() const {
  if (const std::string path = directory_ + "/cgroup.kill"; ::access(path.c_str(), F_OK) == 0) {
    return write_control(path, "1");
  }
  // Linux before 5.14 has no cgroup.kill. Freeze first, so that no process escapes the signal by forking.
  const bool was_frozen = freeze_requested();
  ZQ_RETURN_IF_ERROR(freeze(true));
  for (int attempt = 0; attempt < 100 && !frozen(); ++attempt) ::usleep(1000);
  for (const int pid : processes()) signal_member(pid, SIGKILL, name_);
  return was_frozen ? Status{} : freeze(false);
}

ScopedFreeze::ScopedFreeze(std::vector<ProcessCgroup> cgroups) : frozen_(std::move(cgroups)) {
  std::erase_if(frozen_, [](const ProcessCgroup& cgroup) { return cgroup.freeze_requested(); });
  // Errors are ignored, because a cgroup that was removed meanwhile needs no freezing.
  for (const ProcessCgroup& cgroup : frozen_) (void)cgroup.freeze(true);
  constexpr int kPolls = 1000;  // 0.2 s
  for (const ProcessCgroup& cgroup : frozen_) {
    for (int polls = 0; polls < kPolls && cgroup.populated() && !cgroup.frozen(); ++polls) {
      ::usleep(200);
    }
  }
}

ScopedFreeze::~ScopedFreeze() {
  for (const ProcessCgroup& cgroup : frozen_) (void)cgroup.freeze(false);
}

void ProcessCgroup::terminate() const {
  for (const int pid : processes()) signal_member(pid, SIGTERM, name_);
}

}  // namespace zq
