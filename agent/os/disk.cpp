#include "agent/os/disk.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "agent/base/time.h"
#include "agent/os/file.h"
#include "agent/os/loop_mount.h"

namespace zq {
namespace {

constexpr const char* kImageSuffix = "@image";
// These files exist while the device may be frozen, and while the disk is off. They have the witness's unsynced text.
constexpr const char* kStalledSuffix = "@stalled";
constexpr const char* kOffSuffix = "@off";
constexpr const char* kPowerWitness = ".zonequake-power";
constexpr std::string_view kWitnessPrefix = "written at ";

LoopMount outer_mount(const std::string& disk) { return {disk + kImageSuffix, disk + "@device"}; }
LoopMount inner_mount(const std::string& disk) { return {outer_mount(disk).folder + "/image", disk}; }

// Gives the witness a new text of the same length, and returns it. ext4 would flush a truncated file when it is closed.
Result<std::string> overwrite_witness(const std::string& disk) {
  ZQ_TRY(const VerifiedMount inner, VerifiedMount::open(inner_mount(disk)));
  std::string text = fmt::format("{}{:020}\n", kWitnessPrefix, to_ns(mono_now()));
  const UniqueFd file(::openat(inner.folder(), kPowerWitness, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600));
  const int error = file ? write_fully(file.get(), text) : errno;
  if (error != 0) return fail_errno(error, "cannot write to the disk " + disk);
  return text;
}

// Records that a freeze follows, and returns the witness's unsynced text. During a stall, a new write could block.
Result<std::string> announce_freeze(const std::string& disk) {
  Result<std::string> earlier = read_file(disk + kStalledSuffix);
  if (earlier || earlier.error().code != ErrorCode::kNotFound) return earlier;
  ZQ_TRY(std::string text, overwrite_witness(disk));
  ZQ_RETURN_IF_ERROR(replace_file(disk + kStalledSuffix, text, Durable::kNo));
  return text;
}

}  // namespace

bool Disk::is_supported() { return LoopMount::is_supported(); }

std::vector<Disk> Disk::all_in(const std::string& folder) {
  std::vector<Disk> disks;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    const std::string file = entry.path();
    if (file.ends_with(kImageSuffix)) disks.emplace_back(file.substr(0, file.rfind(kImageSuffix)));
  }
  return disks;
}

Status Disk::verify() const {
  ZQ_RETURN_IF_ERROR(VerifiedMount::open(outer_mount(path_)));
  ZQ_RETURN_IF_ERROR(VerifiedMount::open(inner_mount(path_)));
  return {};
}

Status Disk::sync() const {
  // Syncing the outer one now makes a later freeze quick.
  for (const LoopMount& mount : {inner_mount(path_), outer_mount(path_)}) {
    ZQ_TRY(const VerifiedMount verified, VerifiedMount::open(mount));
    ZQ_RETURN_IF_ERROR(verified.sync());
  }
  return {};
}

Status Disk::stall() const {
  if (is_off()) return fail(ErrorCode::kRefused, "cannot stall the disk {}: it has no power; begin later", path_);
  ZQ_TRY(const VerifiedMount outer, VerifiedMount::open(outer_mount(path_)));
  ZQ_RETURN_IF_ERROR(announce_freeze(path_));
  return outer.freeze();
}

Result<bool> Disk::thaw() const {
  const std::string stalled = path_ + kStalledSuffix;
  const Result<VerifiedMount> outer = VerifiedMount::open(outer_mount(path_));
  if (!outer && ::access(stalled.c_str(), F_OK) != 0) return false;
  ZQ_TRY(const bool was_stalled, outer ? outer->thaw() : outer_mount(path_).thaw_unmounted());
  (void)::unlink(stalled.c_str());
  return was_stalled;
}

Result<Subprocess> Disk::start_synced_write() const {
  ZQ_RETURN_IF_ERROR(verify());
  return Subprocess::start({.argv = {"/bin/dd", "if=/dev/zero", "of=" + path_ + "/.zonequake-stall", "count=1",
                                     "conv=notrunc,fsync", "oflag=nofollow", "status=none"}});
}

Result<bool> Disk::has_pending_writes() const {
  ZQ_TRY(const VerifiedMount inner, VerifiedMount::open(inner_mount(path_)));
  return inner.has_pending_writes();
}

Status Disk::cut_power(const std::function<void()>& kill) const {
  ZQ_TRY(const VerifiedMount outer, VerifiedMount::open(outer_mount(path_)));
  if (is_off()) {
    kill();
    return {};
  }
  ZQ_TRY(const std::string unsynced, announce_freeze(path_));
  ZQ_RETURN_IF_ERROR(replace_file(path_ + kOffSuffix, unsynced, Durable::kNo));
  kill();
  // The freeze saves what the device has acknowledged. The sync reports if that failed, as on a full machine: the loss
  // would not be the servers' fault. The shutdown makes the held writes fail, and all later ones.
  Status cut = outer.freeze().and_then([&] { return outer.sync(); }).and_then([&] { return outer.shut_down(); });
  ZQ_RETURN_IF_ERROR(outer.thaw());
  (void)::unlink((path_ + kStalledSuffix).c_str());
  return cut;
}

bool Disk::is_off() const { return ::access((path_ + kOffSuffix).c_str(), F_OK) == 0; }

Status Disk::create(off_t bytes) const {
  // The outer one needs no journal, because it is frozen, and so consistent, when it shuts down.
  ZQ_RETURN_IF_ERROR(outer_mount(path_).create(bytes, {"-O^has_journal", "-N16"}));
  ZQ_RETURN_IF_ERROR(inner_mount(path_).create(bytes / 17 * 16, {"-Jsize=16"}));
  ZQ_RETURN_IF_ERROR(overwrite_witness(path_));
  return sync();
}

Result<bool> Disk::power_on() const {
  ZQ_TRY(const std::string unsynced, read_file(path_ + kOffSuffix));
  // An agent may have died within cut_power(). Open files keep the old file systems, which must never write again.
  if (const Result<VerifiedMount> outer = VerifiedMount::open(outer_mount(path_))) {
    (void)outer->freeze();  // fails after a shutdown
    const Status cut = outer->shut_down();
    ZQ_RETURN_IF_ERROR(outer->thaw());
    ZQ_RETURN_IF_ERROR(cut);
  }
  ZQ_RETURN_IF_ERROR(unmount());
  ZQ_RETURN_IF_ERROR(outer_mount(path_).mount());
  ZQ_RETURN_IF_ERROR(inner_mount(path_).mount());
  if (::unlink((path_ + kOffSuffix).c_str()) != 0) return fail_errno(errno, "cannot power on the disk " + path_);
  const std::string found = read_file(path_ + "/" + kPowerWitness).value_or("");
  return found.starts_with(kWitnessPrefix) && found != unsynced;
}

Status Disk::unmount() const {
  ZQ_RETURN_IF_ERROR(thaw());
  ZQ_RETURN_IF_ERROR(inner_mount(path_).unmount());
  return outer_mount(path_).unmount();
}

}  // namespace zq
