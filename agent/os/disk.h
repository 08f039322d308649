// The disk of a testbed's node, which can stall and lose power. It is two nested ext4 file systems on loop devices:
//
//   PATH@image          a sparse file with the outer file system, which plays the device
//   PATH@device/image   a sparse file in that, with the inner one
//   PATH                the inner one, with the node's data
//
// Faults act on the outer file system, so the inner one's unsynced data stays unsynced. They reach it only through
// a VerifiedMount (loop_mount.h).
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/subprocess.h"

namespace zq {

// Names a disk, and owns nothing: a disk outlives processes, and has its state in the kernel and in files beside PATH.
// The methods return kRefused if anything but the disk is at its path. Only sync() waits for a stalled disk.
class Disk {
 public:
  static constexpr std::string_view kFileSystem = "ext4";
  static constexpr off_t kLargest = off_t{17} << 30;
  // Returns whether this process can mount ext4 on loop devices, and mkfs.ext4 is installed.
  [[nodiscard]] static bool is_supported();
  // Returns the disks whose PATH is in the folder, mounted or not.
  [[nodiscard]] static std::vector<Disk> all_in(const std::string& folder);

  explicit Disk(std::string path) : path_(std::move(path)) {}

  // Checks that the disk is mounted, even if it is stalled or off. Changes nothing.
  Status verify() const;
  Status sync() const;

  // Holds all writes to the device until thaw() or cut_power(), even if this process dies. A process that waits for one
  // can be neither killed nor paused meanwhile. Idempotent. Returns kRefused if the disk is off.
  Status stall() const;
  // Lets the held writes complete. Returns false if there was no stall or no disk.
  Result<bool> thaw() const;
  // These are the witness of a stall: the child must not end, and its write must be pending. After thaw() it exits with
  // 0. Do not wait for it or destroy it during the stall.
  [[nodiscard]] Result<Subprocess> start_synced_write() const;
  [[nodiscard]] Result<bool> has_pending_writes() const;

  // Discards all that has not reached the device, ends a stall, and leaves the disk off. `kill` must send SIGKILL to
  // the disk's users, who would otherwise get EIO, and must not wait for their exit. It is not called after a refusal.
  Status cut_power(const std::function<void()>& kill) const;
  [[nodiscard]] bool is_off() const;

  // The rest changes mounts, so only the controller calls it: those of an agent do not propagate to the servers.

  // Makes an empty disk whose file can grow to `bytes`, of which 16/17 hold data. Call unmount() even if it fails.
  Status create(off_t bytes = kLargest) const;
  // Mounts a disk that is off. Returns whether the witness proves the power failure: a synced write is there, and an
  // unsynced one from before the kill is gone.
  [[nodiscard]] Result<bool> power_on() const;
  // Thaws and unmounts. The loop devices go with their last user. Idempotent.
  Status unmount() const;

 private:
  std::string path_;
};

}  // namespace zq
