#include "tests/support/disk.h"

#include <sys/mount.h>

#include <filesystem>
#include <fstream>

#include "agent/os/loop_mount.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {
namespace {

// The image is in memory: how long it takes to sync must not depend on what others write.
constexpr const char* kImages = "/dev/shm";

void control(const LoopMount& disk, Status (VerifiedMount::*request)() const) {
  const Status done = VerifiedMount::open(disk).and_then(request);
  if (!done) throw std::runtime_error(done.error().message);
}

}  // namespace

Disk::Disk(std::string folder)
    : folder_(std::move(folder)), image_(fmt::format("{}/{}", kImages, unique_name("zq-disk"))) {
  std::filesystem::create_directories(folder_);
  shell(fmt::format("truncate -s 24M {0} && mkfs.ext4 -q -m 0 {0}", image_));
  mount();
}

Disk::~Disk() {
  thawing_.reset();
  (void)::umount2(folder_.c_str(), MNT_DETACH);
  (void)::unlink(image_.c_str());
}

void Disk::mount() const { shell(fmt::format("mount -o loop {} {}", image_, folder_)); }

void Disk::hang() {
  // The pipe closes even if this process is killed: a process that waits for the disk cannot end.
  thawing_.reset(::popen(("read _; fsfreeze --unfreeze " + folder_).c_str(), "we"));
  control({image_, folder_}, &VerifiedMount::freeze);
}

void Disk::fill() {
  std::ofstream filler(folder_ + "/filler");
  const std::string block(4096, 'x');
  while (filler.write(block.data(), static_cast<std::streamsize>(block.size())).flush()) {
  }
}

void Disk::recover() {
  thawing_.reset();
  std::filesystem::remove(folder_ + "/filler");
}

void Disk::lose_power() {
  control({image_, folder_}, &VerifiedMount::shut_down);
  (void)::umount2(folder_.c_str(), MNT_DETACH);
  // Open files keep the dead file system and its image in use, so that a copy is mounted.
  const std::string dead = std::exchange(image_, image_ + "x");
  std::filesystem::copy_file(dead, image_);
  std::filesystem::remove(dead);
  mount();
}

}  // namespace zq::test
