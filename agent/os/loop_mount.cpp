#include "agent/os/loop_mount.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <linux/major.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <sstream>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"

namespace zq {
namespace {

constexpr const char* kMkfs = "/sbin/mkfs.ext4";

std::string block_folder(dev_t device) { return fmt::format("/sys/dev/block/{}:{}", major(device), minor(device)); }

// Returns the path of a loop device that is not in use now.
Result<std::string> find_free_loop() {
  ZQ_TRY(const UniqueFd control, open_file("/dev/loop-control", O_RDWR));
  const int index = ::ioctl(control.get(), LOOP_CTL_GET_FREE);
  if (index < 0) return fail_errno(errno, "cannot find a free loop device");
  ZQ_TRY(const std::string numbers, read_file(fmt::format("/sys/block/loop{}/dev", index)));
  std::string path = fmt::format("/dev/loop{}", index);
  // The /dev of a container lacks the devices that are newer than it.
  if (const auto number = parse_integer<unsigned>(split(trim(numbers), ':').back()))
    (void)::mknod(path.c_str(), S_IFBLK | 0600, makedev(LOOP_MAJOR, *number));
  return path;
}

// Compares inodes, because the path that the kernel reports for a backing file depends on the mount namespace.
bool is_loop_of(const UniqueFd& loop, const std::string& image) {
  struct stat file{};
  loop_info64 info{};
  return ::lstat(image.c_str(), &file) == 0 && ::ioctl(loop.get(), LOOP_GET_STATUS64, &info) == 0 &&
         info.lo_device == file.st_dev && info.lo_inode == file.st_ino;
}

bool is_device_of(dev_t device, const std::string& image) {
  if (major(device) != LOOP_MAJOR) return false;
  std::error_code ignored;
  const std::string name = std::filesystem::read_symlink(block_folder(device), ignored).filename();
  const Result<UniqueFd> loop = open_file("/dev/" + name, O_RDONLY);
  struct stat node{};
  return loop && ::fstat(loop->get(), &node) == 0 && node.st_rdev == device && is_loop_of(*loop, image);
}

Status mount_loop(const std::string& device, const std::string& folder) {
  // An image need not survive this machine's power, so without barriers no fsync waits for the machine's disk.
  constexpr const char* kOptions = "nobarrier,noinit_itable,errors=remount-ro";
  (void)::mkdir(folder.c_str(), 0755);
  if (::mount(device.c_str(), folder.c_str(), "ext4", MS_NOATIME, kOptions) == 0) return {};
  return fail_errno(errno, fmt::format("cannot mount {} on {}", device, folder));
}

}  // namespace

bool LoopMount::is_supported() {
  const UniqueFd ext4(static_cast<int>(::syscall(SYS_fsopen, "ext4", FSOPEN_CLOEXEC)));  // loads its module
  const Result<std::string> device = find_free_loop();
  return ext4 && device && open_file(*device, O_RDONLY) && ::access(kMkfs, X_OK) == 0;
}

Status LoopMount::create(off_t bytes, const std::vector<std::string>& options) const {
  const UniqueFd file(::open(image.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file || ::ftruncate(file.get(), bytes) != 0) return fail_errno(errno, "cannot create " + image);
  // A new sparse file reads as zeros, so mkfs has to write next to nothing.
  std::vector<std::string> argv{kMkfs, "-qF", "-m0", "-b4096", "-Osparse_super2,^resize_inode"};
  argv.emplace_back("-Enodiscard,lazy_itable_init=1,lazy_journal_init=1,num_backup_sb=0");
  argv.insert(argv.end(), options.begin(), options.end());
  argv.push_back(image);
  ZQ_TRY(const CapturedOutput made, run_and_capture({.argv = argv}, Capture::kOutputAndErrors));
  if (made.exit_code != 0) return fail(ErrorCode::kKernel, "cannot format {}: {}", image, first_line(made.text));
  return mount();
}

Status LoopMount::mount() const {
  constexpr int kAttempts = 100;  // another process may take the free device first
  ZQ_TRY(const UniqueFd file, open_file(image, O_RDWR | O_NOFOLLOW));
  loop_config config{};
  config.fd = static_cast<std::uint32_t>(file.get());
  config.info.lo_flags = LO_FLAGS_AUTOCLEAR;
  for (int attempt = 1;; ++attempt) {
    ZQ_TRY(const std::string device, find_free_loop());
    const UniqueFd loop(::open(device.c_str(), O_RDWR | O_CLOEXEC));
    if (loop && ::ioctl(loop.get(), LOOP_CONFIGURE, &config) == 0) return mount_loop(device, folder);
    if (attempt == kAttempts) return fail_errno(errno, fmt::format("cannot attach {} to {}", image, device));
  }
}

Status LoopMount::unmount() const {
  if (VerifiedMount::open(*this).has_value() && ::umount2(folder.c_str(), MNT_DETACH | UMOUNT_NOFOLLOW) != 0)
    return fail_errno(errno, "cannot unmount " + folder);
  // Every private mount namespace that is newer than the mount has a copy, which goes only with the folder.
  (void)::rmdir(folder.c_str());
  return {};
}

Result<bool> LoopMount::thaw_unmounted() const {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator("/sys/block", ignored)) {
    if (!std::filesystem::exists(entry.path() / "loop", ignored)) continue;
    const std::string device = "/dev/" + entry.path().filename().string();
    // While it is open, the device cannot get another file.
    const Result<UniqueFd> loop = open_file(device, O_RDONLY);
    if (!loop || !is_loop_of(*loop, image)) continue;
    ZQ_RETURN_IF_ERROR(mount_loop(device, folder));
    const Result<VerifiedMount> frozen = VerifiedMount::open(*this);
    (void)::umount2(folder.c_str(), MNT_DETACH);
    if (!frozen) return std::unexpected(frozen.error());
    ZQ_TRY(const bool was_frozen, frozen->thaw());
    if (was_frozen) return true;
  }
  return false;
}

Result<VerifiedMount> VerifiedMount::open(const LoopMount& mount) {
  UniqueFd opened(::open(mount.folder.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat info{};
  if (!opened || ::fstat(opened.get(), &info) != 0 || !is_device_of(info.st_dev, mount.image)) {
    return fail(ErrorCode::kRefused, "cannot use the disk {}: its image {} is not mounted there; recreate the testbed",
                mount.folder, mount.image);
  }
  return VerifiedMount(std::move(opened), info.st_dev, mount.folder);
}

Result<bool> VerifiedMount::has_pending_writes() const {
  ZQ_TRY(const std::string counts, read_file(block_folder(device_) + "/inflight"));
  unsigned reads = 0, writes = 0;
  std::istringstream(counts) >> reads >> writes;
  return writes > 0;
}

Status VerifiedMount::sync() const {
  if (::syncfs(folder()) == 0) return {};
  return fail_errno(errno, "cannot sync " + name_);
}

Status VerifiedMount::freeze() const {
  if (::ioctl(folder(), FIFREEZE, 0) == 0 || errno == EBUSY) return {};
  return fail_errno(errno, "cannot freeze " + name_);
}

Result<bool> VerifiedMount::thaw() const {
  if (::ioctl(folder(), FITHAW, 0) == 0) return true;
  if (errno == EINVAL) return false;
  return fail_errno(errno, "cannot thaw " + name_);
}

Status VerifiedMount::shut_down() const {
  // EXT4_IOC_SHUTDOWN and EXT4_GOING_FLAGS_NOLOGFLUSH, which Debian 12's headers lack.
  constexpr unsigned long kShutDown = _IOR('X', 125, std::uint32_t);
  constexpr std::uint32_t kWithoutFlush = 2;
  if (::ioctl(folder(), kShutDown, &kWithoutFlush) == 0) return {};
  return fail_errno(errno, "cannot shut down " + name_);
}

}  // namespace zq
