#include "agent/os/proc.h"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <memory>

#include "agent/base/text.h"
#include "agent/os/file.h"

namespace zq {
namespace {

// Decodes the octal escapes, such as \040, that mountinfo uses for space, tab, newline and backslash.
std::string unescape_mount(std::string_view field) {
  std::string text(field);
  for (std::size_t at = text.find('\\'); at != text.npos; at = text.find('\\', at + 1)) {
    const auto code = parse_integer<unsigned char>(text.substr(at + 1, 3), 8);
    if (code) text.replace(at, 4, 1, static_cast<char>(*code));
  }
  return text;
}

}  // namespace

std::vector<int> list_processes() {
  std::vector<int> processes;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end; entry.increment(error)) {
    const auto pid = parse_integer<int>(entry->path().filename().string());
    if (pid) processes.push_back(*pid);
  }
  return processes;
}

std::optional<ProcessStat> read_process_stat(std::int64_t pid) {
  const std::string text = read_file(fmt::format("/proc/{}/stat", pid)).value_or("");
  // The process name may contain any character, so fields are counted from the last parenthesis.
  const std::size_t begin = text.find('('), end = text.rfind(") ");
  if (begin == text.npos || end == text.npos) return std::nullopt;
  const auto fields = split(std::string_view(text).substr(end + 2), ' ');
  constexpr std::size_t kFlags = 6, kStartTime = 19;  // fields 9 and 22 of proc(5)
  constexpr unsigned kForkedWithoutExec = 0x40;       // PF_FORKNOEXEC
  if (fields.size() <= kStartTime) return std::nullopt;
  return ProcessStat{.name = text.substr(begin + 1, end - begin - 1),
                     .has_exited = fields[0] == "Z" || fields[0] == "X",
                     .parent = parse_integer<int>(fields[1]).value_or(0),
                     .start_ticks = parse_integer<std::uint64_t>(fields[kStartTime]).value_or(0),
                     .is_mere_fork = (parse_integer<unsigned>(fields[kFlags]).value_or(0) & kForkedWithoutExec) != 0};
}

bool is_process_alive(std::int64_t pid, std::uint64_t start_ticks) {
  const auto process = read_process_stat(pid);
  return process && !process->has_exited && process->start_ticks == start_ticks;
}

Result<std::vector<OpenSocket>> list_open_sockets(int pid) {
  constexpr std::string_view kSocket = "socket:[";  // followed by the inode and "]"
  const auto is_gone = [] { return errno == ENOENT || errno == ESRCH; };
  const std::string path = fmt::format("/proc/{}/fd", pid);
  const std::string failure = "cannot read " + path;
  std::vector<OpenSocket> sockets;
  // std::filesystem would resolve the whole path twice for each descriptor.
  const std::unique_ptr<DIR, FreedBy<::closedir>> folder(::opendir(path.c_str()));
  if (!folder && is_gone()) return sockets;
  if (!folder) return fail_errno(errno, failure);
  while (const dirent* entry = ::readdir(folder.get())) {
    const auto descriptor = parse_integer<int>(entry->d_name);
    if (!descriptor) continue;
    std::array<char, 32> buffer{};
    if (::readlinkat(::dirfd(folder.get()), entry->d_name, buffer.data(), buffer.size() - 1) < 0 && !is_gone()) {
      return fail_errno(errno, failure);
    }
    const std::string_view target(buffer.data());
    if (!target.starts_with(kSocket)) continue;
    const std::string_view inode = target.substr(kSocket.size(), target.size() - kSocket.size() - 1);
    sockets.push_back({*descriptor, parse_integer<std::uint32_t>(inode).value_or(0)});
  }
  return sockets;
}

std::vector<Mount> read_mounts(std::string_view process) {
  std::vector<Mount> mounts;
  const std::string text = read_file(fmt::format("/proc/{}/mountinfo", process)).value_or("");
  for (const std::string_view line : lines_of(text)) {
    // "36 35 0:4 ROOT POINT rw [OPTIONAL...] - TYPE SOURCE OPTIONS"
    const auto fields = split(line, ' ');
    const auto dash = std::ranges::find(fields, "-");
    if (dash - fields.begin() < 6 || fields.end() - dash < 4) continue;
    mounts.push_back(
        {unescape_mount(fields[3]), unescape_mount(fields[4]), std::string(dash[1]), std::string(dash[3])});
  }
  return mounts;
}

Result<std::uint64_t> current_netns_inode() {
  struct stat info{};
  if (::stat("/proc/thread-self/ns/net", &info) == 0) return info.st_ino;
  return fail_errno(errno, "cannot read /proc/thread-self/ns/net");
}

Result<std::string> current_boot_id() {
  const auto text = read_file("/proc/sys/kernel/random/boot_id");
  if (!text) return fail(ErrorCode::kKernel, "{}", text.error().message);
  return std::string(trim(*text));
}

}  // namespace zq
