// An ext4 file system in a sparse file, mounted through a loop device. Needs Linux 5.8 and CAP_SYS_ADMIN.
#pragma once

#include <sys/types.h>

#include <string>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct LoopMount {
  std::string image, folder;

  // Returns whether this process can mount ext4 on loop devices, and mkfs.ext4 is installed.
  [[nodiscard]] static bool is_supported();

  // Creates the image, which must not exist, and mounts it. `options` are those of mkfs.ext4.
  Status create(off_t bytes, const std::vector<std::string>& options) const;
  // Mounts the image through a new loop device, which goes with its last user.
  Status mount() const;
  // Removes the mount and its folder from all mount namespaces, without waiting for open files.
  Status unmount() const;
  // Thaws the file system after its mount has gone, which a freeze outlasts. Returns whether it was frozen.
  Result<bool> thaw_unmounted() const;
};

// Owns a descriptor that was verified to be on the loop device of an image. The ioctls act on a whole file system, and
// a folder whose mount is missing is part of the machine's own. No other code may issue them.
class VerifiedMount {
 public:
  // Returns kRefused unless the image is mounted on the folder. Neither may be a symbolic link.
  static Result<VerifiedMount> open(const LoopMount& mount);

  [[nodiscard]] int folder() const { return folder_.get(); }
  [[nodiscard]] Result<bool> has_pending_writes() const;
  Status sync() const;
  // These are idempotent. freeze() syncs, and holds later writes. After shut_down(), all reads and writes fail.
  Status freeze() const;
  Result<bool> thaw() const;  // returns whether it was frozen
  Status shut_down() const;

 private:
  VerifiedMount(UniqueFd opened, dev_t device, std::string name)
      : folder_(std::move(opened)), device_(device), name_(std::move(name)) {}

  UniqueFd folder_;
  dev_t device_;
  std::string name_;
};

}  // namespace zq
