#include "controller/site/files.h"

#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "agent/base/text.h"
#include "agent/os/proc.h"
#include "results/store/redact.h"

namespace zq::testbed {

namespace fs = std::filesystem;

namespace {

// Returns the whole lines in the last MiB of a log, or nothing unless it is a regular file.
std::string redacted_end_of(const fs::path& log) {
  constexpr std::uintmax_t kMostBytes = std::uintmax_t{1} << 20;
  std::error_code code;
  const std::uintmax_t size = fs::file_size(log, code);
  if (code || fs::is_symlink(log, code)) return {};
  std::string text(std::min(size, kMostBytes), '\0');
  std::ifstream in(log, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(size - text.size()));
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (size > kMostBytes) text.erase(0, text.find('\n'));
  return to_plain_text(redact_line(text));
}

}  // namespace

bool path_exists(const std::string& path) {
  std::error_code ignored;
  return fs::exists(fs::symlink_status(path, ignored));
}

Status make_directories(const std::string& path) {
  // Retry, because the teardown of another testbed may remove an empty parent directory at the same time.
  constexpr int kAttempts = 10;
  std::error_code code;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    fs::create_directories(path, code);
    if (!code || code != std::errc::no_such_file_or_directory) break;
  }
  if (code) return fail_errno(code.value(), fmt::format("creating {}", path));
  return {};
}

Status write_file(const std::string& path, std::string_view content) {
  ZQ_RETURN_IF_ERROR(make_directories(fs::path(path).parent_path()));
  const std::string draft = fmt::format("{}.{}.tmp", path, ::getpid());
  {
    std::ofstream out(draft, std::ios::binary | std::ios::trunc);
    out << content;
    out.flush();
    if (!out) return fail_errno(errno, fmt::format("writing {}", draft));
  }
  std::error_code code;
  fs::rename(draft, path, code);
  if (code) return fail_errno(code.value(), fmt::format("writing {}", path));
  return {};
}

std::vector<std::string> list_directory(const std::string& path) {
  std::vector<std::string> names;
  std::error_code code;
  for (fs::directory_iterator it(path, code), end; !code && it != end; it.increment(code)) {
    names.push_back(it->path().filename());
  }
  std::sort(names.begin(), names.end());
  return names;
}

Status remove_tree(const std::string& path) {
  const auto mounted = mounts_below(path);
  if (!mounted.empty()) {
    return fail(ErrorCode::kKernel, "cannot remove {}: {} is still mounted", path, mounted.front());
  }
  std::error_code code;
  fs::remove_all(path, code);
  if (code) return fail_errno(code.value(), fmt::format("removing {}", path));
  return {};
}

void remove_if_empty(const std::string& path) { ::rmdir(path.c_str()); }

std::string excerpt_of(const std::string& path) {
  constexpr std::size_t kFirst = 3, kLast = 4;
  constexpr std::size_t kLongest = 300;
  std::istringstream in(redacted_end_of(path));
  std::vector<std::string> lines;
  bool has_gap = false;
  for (std::string line; std::getline(in, line);) {
    if (line.empty()) continue;
    if (line.size() > kLongest) line = line.substr(0, kLongest) + "...";
    lines.push_back(std::move(line));
    if (lines.size() <= kFirst + kLast) continue;
    lines.erase(lines.begin() + kFirst);
    has_gap = true;
  }
  if (has_gap) lines.insert(lines.begin() + kFirst, "...");
  return fmt::format("{}", fmt::join(lines, " | "));
}

bool copy_logs(const std::string& from, const std::string& to) {
  bool has_copied = false;
  for (const std::string& folder : list_directory(from)) {
    for (const std::string& name : list_directory(fs::path(from) / folder)) {
      if (!name.ends_with(".log")) continue;
      const std::string text = redacted_end_of(fs::path(from) / folder / name);
      if (!text.empty() && write_file(fs::path(to) / folder / name, text)) has_copied = true;
    }
  }
  return has_copied;
}

std::vector<std::string> mounts_below(const std::string& path) {
  std::vector<std::string> found;
  std::error_code code;
  // The kernel lists mounts by their real paths, and /var/lib may be a symbolic link.
  std::string real = fs::canonical(fs::path(path).parent_path(), code) / fs::path(path).filename();
  if (code) real = path;
  for (const Mount& mount : read_mounts("thread-self")) {
    if (mount.point == real || mount.point.starts_with(real + "/")) found.push_back(mount.point);
  }
  std::reverse(found.begin(), found.end());  // later mounts may lie on top of earlier ones
  return found;
}

Status unmount_below(const std::string& path) {
  for (const std::string& mount_point : mounts_below(path)) {
    if (::umount2(mount_point.c_str(), MNT_DETACH) != 0 && errno != EINVAL && errno != ENOENT) {
      return fail_errno(errno, fmt::format("unmounting {}", mount_point));
    }
  }
  return {};
}

}  // namespace zq::testbed
