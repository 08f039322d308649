#include "agent/os/file.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <tuple>

#include "agent/os/unique_fd.h"

namespace zq {
namespace {

std::unexpected<Error> failed(const std::string& path, int error) {
  return fail(error == ENOENT ? ErrorCode::kNotFound : ErrorCode::kKernel, "{}: cannot be read: {}", path,
              std::generic_category().message(error));
}

// Syncs the parent directory, which makes a rename or removal durable.
Status sync_directory_of(const std::string& path) {
  const std::string directory = ("." / std::filesystem::path(path)).parent_path();
  const UniqueFd fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!fd || ::fsync(fd.get()) != 0) return fail_errno(errno, "syncing directory " + directory);
  return {};
}

}  // namespace

Result<std::string> read_file(const std::string& path, std::optional<std::size_t> most_mib) {
  constexpr std::size_t kPart = std::size_t{16} << 10;
  const UniqueFd fd(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd) return failed(path, errno);
  struct stat about{};
  if (most_mib && ::fstat(fd.get(), &about) != 0) return failed(path, errno);
  std::string text;
  while (true) {
    // A pipe shows its size only as it is read.
    if (most_mib && std::max(text.size(), static_cast<std::size_t>(about.st_size)) > *most_mib << 20U)
      return fail(ErrorCode::kInput, "{}: is larger than the limit of {} MiB", path, *most_mib);
    const std::size_t before = text.size();
    text.resize(before + kPart);
    const ssize_t got = ::read(fd.get(), text.data() + before, kPart);
    const int error = errno;
    text.resize(before + static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
    if (got == 0) return text;
    if (got < 0 && error != EINTR) return failed(path, error);
  }
}

Result<UniqueFd> open_file(const std::string& path, int flags) {
  UniqueFd fd(::open(path.c_str(), flags | O_CLOEXEC, 0644));
  if (!fd) return fail_errno(errno, "opening " + path);
  return fd;
}

int write_fully(int file, std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(file, text.data(), text.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return errno;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return 0;
}

Result<UniqueFd> memory_file(const char* name, std::string_view text) {
  UniqueFd file(::memfd_create(name, MFD_CLOEXEC));
  const int error = file ? write_fully(file.get(), text) : errno;
  if (error != 0) return fail_errno(error, "cannot create a file in memory");
  return file;
}

void give_to_caller(const std::string& path) {
  const char* const caller = ::geteuid() == 0 ? std::getenv("SUDO_UID") : nullptr;
  struct stat folder{};
  if (caller != nullptr && ::stat(("." / std::filesystem::path(path)).parent_path().c_str(), &folder) == 0 &&
      std::to_string(folder.st_uid) == caller)
    std::ignore = ::lchown(path.c_str(), folder.st_uid, folder.st_gid);  // some file systems have no owners
}

Status replace_file(const std::string& path, std::string_view text, Durable durable) {
  const std::string fresh = path + ".new";
  const UniqueFd fd(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!fd) return fail_errno(errno, fmt::format("writing {} (does its directory exist?)", fresh));
  if (const int error = write_fully(fd.get(), text)) return fail_errno(error, "writing " + fresh);
  if (durable == Durable::kYes && ::fsync(fd.get()) != 0) {
    return fail_errno(errno, "syncing " + fresh);
  }
  if (std::rename(fresh.c_str(), path.c_str()) != 0) {
    return fail_errno(errno, fmt::format("renaming {} to {}", fresh, path));
  }
  return durable == Durable::kYes ? sync_directory_of(path) : Status();
}

Status remove_file(const std::string& path) {
  if (::unlink(path.c_str()) == 0) return sync_directory_of(path);
  if (errno == ENOENT) return {};
  return fail_errno(errno, "removing " + path);
}

}  // namespace zq
