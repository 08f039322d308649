#include "agent/os/netns.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/stat.h>

#include <cerrno>
#include <future>

#include "agent/base/text.h"
#include "agent/os/proc.h"

namespace zq {
namespace {

// Calls `enter` and then `work` on a new thread. `enter` returns 0 on success and sets errno otherwise.
Status run_inside(const std::function<int()>& enter, const char* what, const std::function<Status()>& work) {
  return std::async(std::launch::async, [&] { return enter() == 0 ? work() : fail_errno(errno, what); }).get();
}

// Adds the named namespaces (as of `ip netns`) that are mounted in the view of `process`. They may have no processes.
void add_mounted(const std::string& process, std::map<std::uint64_t, VisibleNetns>& found) {
  constexpr std::string_view kNet = "net:[";  // followed by the inode and "]"
  for (const Mount& mount : read_mounts(process)) {
    if (!mount.root.starts_with(kNet) || !mount.root.ends_with(']')) continue;
    const std::string inode = mount.root.substr(kNet.size(), mount.root.size() - kNet.size() - 1);
    found.try_emplace(parse_integer<std::uint64_t>(inode).value_or(0),
                      VisibleNetns{.path = fmt::format("/proc/{}/root{}", process, mount.point)});
  }
}

}  // namespace

std::map<std::uint64_t, VisibleNetns> list_visible_namespaces() {
  std::map<std::uint64_t, VisibleNetns> found;
  for (const int process : list_processes()) {
    const std::string path = fmt::format("/proc/{}/ns/net", process);
    struct stat info{};
    if (::stat(path.c_str(), &info) != 0) continue;
    VisibleNetns& netns = found[info.st_ino];
    if (netns.path.empty()) netns.path = path;
    netns.processes.push_back(process);
  }
  // The agent may run in its own mount namespace, so also read the host's mounts through PID 1.
  add_mounted("self", found);
  add_mounted("1", found);
  return found;
}

std::string netns_file(const std::string& name_or_path) {
  return name_or_path.find('/') == std::string::npos ? "/run/netns/" + name_or_path : name_or_path;
}

Result<UniqueFd> open_netns(const std::string& name_or_path) {
  const std::string path = netns_file(name_or_path);
  UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd) return fail_errno(errno, fmt::format("opening network namespace {}", path));
  return fd;
}

Result<std::uint64_t> netns_number(std::uint64_t inode) {
  // Inode numbers repeat across machines, so mix in the boot ID.
  static const Result<std::string> boot_id = current_boot_id();
  if (!boot_id) return std::unexpected(boot_id.error());
  std::uint64_t number = 0xcbf29ce484222325;  // FNV-1a
  for (const char byte : fmt::format("{}\n{}", *boot_id, inode)) {
    number = (number ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  }
  return number;
}

Result<std::uint64_t> own_netns_number() {
  ZQ_TRY(const std::uint64_t inode, current_netns_inode());
  return netns_number(inode);
}

Status in_netns(int netns_fd, const std::function<Status()>& work) {
  return run_inside([&] { return ::setns(netns_fd, CLONE_NEWNET); }, "entering a network namespace", work);
}

Status in_new_netns(const std::function<Status()>& work) {
  return run_inside([] { return ::unshare(CLONE_NEWNET); }, "creating a temporary network namespace", work);
}

}  // namespace zq
