#include "agent/os/netns.h"

#include <fcntl.h>
#include <sched.h>

#include <cerrno>
#include <future>

#include "agent/os/proc.h"

namespace zq {
namespace {

// Calls `enter` and then `work` on a new thread. `enter` returns 0 on success and sets errno otherwise.
Status run_inside(const std::function<int()>& enter, const char* what, const std::function<Status()>& work) {
  return std::async(std::launch::async, [&] { return enter() == 0 ? work() : fail_errno(errno, what); }).get();
}

}  // namespace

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
  if (!boot_id) return tl::unexpected(boot_id.error());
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
