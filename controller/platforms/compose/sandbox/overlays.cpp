#include "controller/platforms/compose/sandbox/overlays.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <set>

#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "controller/platforms/compose/sandbox/host_paths.h"

namespace zq::compose {
namespace {

Status create_folder(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  return error ? Status(fail_errno(error.value(), "cannot create " + path)) : Status();
}

Status copy_permissions(const std::string& from, const std::string& to) {
  struct stat about{};
  if (::stat(from.c_str(), &about) != 0 || ::chown(to.c_str(), about.st_uid, about.st_gid) != 0 ||
      ::chmod(to.c_str(), about.st_mode & ALLPERMS) != 0)
    return fail_errno(errno, "cannot copy the permissions of " + from);
  for (const char* const name : {"system.posix_acl_access", "system.posix_acl_default"}) {
    std::string list(XATTR_SIZE_MAX, '\0');
    const ssize_t size = ::getxattr(from.c_str(), name, list.data(), list.size());
    if (size > 0 && ::setxattr(to.c_str(), name, list.data(), static_cast<std::size_t>(size), 0) != 0)
      return fail_errno(errno, "cannot copy the access control list of " + from);
  }
  return {};
}

Status copy_single_file(const std::string& path, const std::filesystem::path& target) {
  ZQ_RETURN_IF_ERROR(create_folder(target.parent_path()));
  std::error_code error;
  std::filesystem::copy_file(path, target, std::filesystem::copy_options::overwrite_existing, error);
  if (error) return fail_errno(error.value(), "cannot copy " + path);
  return copy_permissions(path, target);
}

// `changes` is a new folder with a name that needs no escaping.
Status overlay_folder(const std::string& path, const std::string& target, const std::string& changes) {
  const std::string upper = changes + "/upper", work = changes + "/work";
  for (const std::string& folder : {upper, work, target}) ZQ_RETURN_IF_ERROR(create_folder(folder));
  ZQ_RETURN_IF_ERROR(copy_permissions(path, upper));  // the top of an overlay shows those of its upper folder
  // The user's path may have commas and colons. Databases rename folders, and their images begin with `chown -R`.
  ZQ_TRY(const UniqueFd lower, open_file(path, O_PATH | O_DIRECTORY));
  const std::string options = fmt::format(
      "lowerdir=/proc/self/fd/{},upperdir={},workdir={},redirect_dir=on,metacopy=on", lower.get(), upper, work);
  // Docker refuses a `propagation` on a private mount.
  if (::mount("zonequake", target.c_str(), "overlay", MS_NODEV, options.c_str()) == 0 &&
      ::mount("", target.c_str(), "none", MS_SHARED, nullptr) == 0)
    return {};
  return fail(ErrorCode::kKernel,
              "cannot make {} copy-on-write: {}; `dmesg` has the reason. Keep the project and {} on ext4, XFS or "
              "Btrfs, or start the project yourself to test it with its real files",
              path, std::strerror(errno), std::filesystem::path(changes).parent_path().string());
}

}  // namespace

std::string view_in(const std::string& storage) { return storage + "/view"; }

Status mount_overlays(const std::vector<std::string>& paths, const std::string& storage) {
  std::set<std::string> all(paths.begin(), paths.end());
  for (const Mount& mount : read_mounts()) {
    const auto has_it = [&](const std::string& path) { return is_inside_path(mount.point, path); };
    if (std::ranges::any_of(paths, has_it)) all.insert(mount.point);
  }
  ZQ_RETURN_IF_ERROR(create_folder(storage));
  // The folders above the user's may be all that keeps others from reading them.
  if (::chmod(storage.c_str(), S_IRWXU) != 0) return fail_errno(errno, "cannot protect " + storage);
  for (int number = 0; const std::string& path : all) {
    const std::string target = view_in(storage) + path;
    std::error_code error;
    if (std::filesystem::is_directory(path, error)) {
      ZQ_RETURN_IF_ERROR(overlay_folder(path, target, fmt::format("{}/{}", storage, ++number)));
    } else if (std::filesystem::is_regular_file(path, error)) {
      ZQ_RETURN_IF_ERROR(copy_single_file(path, target));
    } else if (!std::filesystem::exists(path, error)) {
      ZQ_RETURN_IF_ERROR(create_folder(target));
    }
  }
  return {};
}

}  // namespace zq::compose
