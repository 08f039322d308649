#include "controller/site/cgroups.h"

#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <thread>

#include "agent/os/cgroup.h"
#include "agent/os/proc.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

namespace fs = std::filesystem;

constexpr auto kCgroupPoll = std::chrono::milliseconds(5);

// Removes a cgroup tree from the leaves up. Only the directories can be removed, not the files in them.
Status remove_below(const std::string& directory) {
  for (const std::string& name : list_directory(directory)) {
    const std::string child = directory + "/" + name;
    std::error_code ignored;
    if (fs::is_directory(child, ignored)) ZQ_RETURN_IF_ERROR(remove_below(child));
  }
  if (::rmdir(directory.c_str()) == 0 || errno == ENOENT) return {};
  return fail_errno(errno, fmt::format("removing cgroup {}", directory));
}

}  // namespace

Result<std::string> create_cgroup(const std::string& path) {
  ZQ_TRY(const std::string root, cgroup2_mount());
  std::string directory = root + "/" + path;
  ZQ_RETURN_IF_ERROR(make_directories(directory));
  if (!path_exists(directory + "/cgroup.kill")) {
    return fail(ErrorCode::kKernel, "{} has no cgroup.kill; a testbed needs Linux 5.14 or later", directory);
  }
  return directory;
}

Status kill_cgroups(const std::vector<std::string>& paths, Nanos time_limit, const std::function<void()>& prepare) {
  ZQ_TRY(const std::string root, cgroup2_mount());
  std::vector<ProcessCgroup> present;
  for (const std::string& path : paths) {
    if (!path_exists(fmt::format("{}/{}", root, path))) continue;
    ZQ_TRY(const ProcessCgroup cgroup, ProcessCgroup::find(path));
    present.push_back(cgroup);
  }
  if (prepare) prepare();
  {
    const ScopedFreeze still(present);
    for (const ProcessCgroup& cgroup : present) ZQ_RETURN_IF_ERROR(cgroup.kill());
  }
  const MonoTime deadline = mono_now() + time_limit;
  for (const ProcessCgroup& cgroup : present) {
    while (cgroup.populated()) {
      if (mono_now() > deadline) {
        return fail(ErrorCode::kTimeout, "processes {} did not exit within {} of SIGKILL",
                    fmt::join(cgroup.processes(), ", "), format_duration(time_limit));
      }
      // Kill again, in case a process joined the cgroup between fork and exec after the first kill.
      ZQ_RETURN_IF_ERROR(cgroup.kill());
      std::this_thread::sleep_for(kCgroupPoll);
    }
  }
  return {};
}

std::optional<Nanos> cgroup_cpu_wait(const std::string& path) {
  const auto root = cgroup2_mount();
  if (!root) return std::nullopt;
  // cpu.pressure has a "some" line and a line "full avg10=0.00 avg60=0.00 avg300=0.00 total=1234", in microseconds.
  std::ifstream in(fmt::format("{}/{}/cpu.pressure", *root, path));
  constexpr std::string_view kFull = "full ", kTotal = "total=";
  for (std::string line; std::getline(in, line);) {
    const std::size_t total = line.find(kTotal);
    if (!line.starts_with(kFull) || total == std::string::npos) continue;
    return std::chrono::microseconds(std::stoull(line.substr(total + kTotal.size())));
  }
  return std::nullopt;
}

Status remove_cgroups(const std::string& path, Nanos time_limit) {
  const MonoTime deadline = mono_now() + time_limit;
  for (const Mount& mount : read_mounts()) {
    if (mount.type != "cgroup" && mount.type != "cgroup2") continue;
    const std::string directory = mount.point + "/" + path;
    if (!path_exists(directory)) continue;
    // A cgroup stays busy for a moment after its last process has exited.
    for (Status status = remove_below(directory); !status; status = remove_below(directory)) {
      if (mono_now() > deadline) return status;
      std::this_thread::sleep_for(kCgroupPoll);
    }
    remove_if_empty(fs::path(directory).parent_path());
  }
  return {};
}

}  // namespace zq::testbed
