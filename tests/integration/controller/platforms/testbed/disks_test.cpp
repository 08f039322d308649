// Tests the disks of nodes: their faults, the guard of their ioctls, and their life in a testbed.
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <csignal>

#include "agent/os/disk.h"
#include "agent/os/file.h"
#include "agent/os/loop_mount.h"
#include "tests/integration/controller/platforms/testbed/testbed_fixture.h"

namespace zq::test {
namespace {

// Overwrites the start of a file, and does not sync it.
void write_unsynced(const std::string& path, std::string_view text) {
  ASSERT_EQ(write_fully(open_file(path, O_WRONLY | O_CREAT).value().get(), text), 0);
}

// Stalls the disk, and waits until it holds a write.
Subprocess stall_with_writer(const zq::Disk& disk) {
  EXPECT_TRUE(disk.stall());
  Subprocess writer = disk.start_synced_write().value();
  EXPECT_TRUE(eventually([&] { return disk.has_pending_writes().value(); }));
  EXPECT_FALSE(writer.has_ended());
  return writer;
}

std::optional<int> exit_of_writer(Subprocess& writer) {
  return writer.wait_until(mono_now() + std::chrono::seconds(30));
}

// All is on a scratch file system, so that a broken guard cannot hit one of the machine.
class NodeDisk : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(scratch_.create(off_t{1} << 28, {}));
    struct stat inside{}, outside{};
    ASSERT_EQ(::stat(scratch_.folder.c_str(), &inside) + ::stat(folder_.path().c_str(), &outside), 0);
    ASSERT_NE(inside.st_dev, outside.st_dev);
    const Status made = disk_.create();
    ASSERT_TRUE(made) << made.error().message;
    write_unsynced(file_, "old");
    ASSERT_TRUE(disk_.sync());
    write_unsynced(file_, "new");
  }
  void TearDown() override {
    EXPECT_FALSE(VerifiedMount::open(scratch_).value().thaw().value());
    write_unsynced(scratch_.folder + "/works", "yes");
    EXPECT_TRUE(disk_.unmount());
    EXPECT_TRUE(scratch_.unmount());
  }
  static void expect_refusal(const zq::Disk& disk) {
    for (const Status& status : {disk.verify(), disk.stall(), disk.cut_power([] { ADD_FAILURE() << "killed"; })})
      EXPECT_TRUE(!status && status.error().code == ErrorCode::kRefused);
    EXPECT_FALSE(disk.is_off());
  }

  TemporaryFolder folder_;
  const LoopMount scratch_{folder_.path() + "/image", folder_.path() + "/scratch"};
  const std::string path_ = scratch_.folder + "/node", file_ = path_ + "/file", device_ = path_ + "@device";
  const zq::Disk disk_{path_};
};

TEST_F(NodeDisk, AMissingMountIsRefusedBeforeAnyIoctl) {
  ASSERT_TRUE(disk_.unmount());
  expect_refusal(disk_);
  // Now they are plain folders on a loop device with a foreign image.
  for (const std::string& plain : {path_, device_}) std::filesystem::create_directory(plain);
  expect_refusal(disk_);
  const VerifiedMount foreign = VerifiedMount::open(scratch_).value();
  ASSERT_FALSE(foreign.thaw().value());
  ASSERT_TRUE(foreign.freeze());
  EXPECT_FALSE(disk_.thaw().value());
  EXPECT_TRUE(foreign.thaw().value());
}

TEST_F(NodeDisk, OnlyItsOwnMountIsVerified) {
  const std::string image = path_ + "@image", link = scratch_.folder + "/link";
  std::filesystem::create_symlink(device_, link + "@device");
  std::filesystem::create_symlink(image, link + "@image");
  EXPECT_TRUE(VerifiedMount::open({image, device_}));
  EXPECT_FALSE(VerifiedMount::open({image, link + "@device"}));
  EXPECT_FALSE(VerifiedMount::open({link + "@image", device_}));
  EXPECT_FALSE(VerifiedMount::open({image, path_}));
  EXPECT_FALSE(VerifiedMount::open({image, "/"}));
  expect_refusal(zq::Disk(link));
}

TEST_F(NodeDisk, APowerFailureLosesOnlyWhatWasNotSynced) {
  // It stays open, and so keeps the old file system.
  const UniqueFd synced = open_file(path_ + "/synced", O_WRONLY | O_CREAT | O_SYNC).value();
  ASSERT_EQ(write_fully(synced.get(), "kept"), 0);
  ASSERT_TRUE(disk_.cut_power([] {}));
  EXPECT_TRUE(disk_.is_off());
  EXPECT_FALSE(disk_.stall());
  EXPECT_TRUE(disk_.power_on().value());
  EXPECT_NE(write_fully(synced.get(), "late"), 0);
  EXPECT_EQ(read_file(file_).value(), "old");
  EXPECT_EQ(read_file(path_ + "/synced").value(), "kept");
}

TEST_F(NodeDisk, AStallHoldsAWriteAndSyncsNothing) {
  Subprocess writer = stall_with_writer(disk_);
  EXPECT_TRUE(disk_.stall());
  EXPECT_TRUE(disk_.thaw().value());
  EXPECT_EQ(exit_of_writer(writer), 0);
  EXPECT_FALSE(disk_.thaw().value());
  ASSERT_TRUE(disk_.cut_power([] {}));
  EXPECT_TRUE(disk_.power_on().value());
  EXPECT_EQ(read_file(file_).value(), "old");
}

TEST_F(NodeDisk, APowerFailureDiscardsTheWritesThatAStallHolds) {
  const std::string written = path_ + "/.zonequake-stall";
  write_unsynced(written, "old");
  ASSERT_TRUE(disk_.sync());
  Subprocess writer = stall_with_writer(disk_);
  ASSERT_TRUE(disk_.cut_power([&] { writer.signal(SIGKILL); }));
  EXPECT_EQ(exit_of_writer(writer), 128 + SIGKILL);
  EXPECT_TRUE(disk_.power_on().value());
  EXPECT_EQ(read_file(written).value(), "old");
}

TEST_F(NodeDisk, AStallEndsEvenIfItsMountHasGone) {
  Subprocess writer = stall_with_writer(disk_);
  ASSERT_EQ(::umount2(device_.c_str(), MNT_DETACH), 0);
  EXPECT_TRUE(disk_.thaw().value());
  EXPECT_EQ(exit_of_writer(writer), 0);
}

class TestbedDisks : public ::testing::Test {
 protected:
  // Its server syncs what comes through the pipe `write`, and has a private mount namespace.
  static constexpr const char* kSyncingServer = R"(disk = true
[[process]]
name = "server"
on = "node:a1"
isolate = ["pid"]
setup = ["echo started >>{data}/log", "mkfifo {dir}/write || true", "touch {dir}/ready"]
command = ["/bin/dd", "if={dir}/write", "of={data}/synced", "conv=fsync"]
ready.file = "{dir}/ready"
)";

  [[nodiscard]] Site::ProcessInfo process(const std::string& name) const {
    const auto all = testbed_.status().value();
    return *std::ranges::find_if(all, [&](const auto& info) { return info.node == "a1" && info.name == name; });
  }
  void block_server() const {
    ASSERT_TRUE(disk_.stall());
    write_unsynced(testbed_.node_dir("a1") + "/write", "x");
    ASSERT_TRUE(eventually([&] { return disk_.has_pending_writes().value(); }));
  }

  const std::string name_ = unique_cluster_name("disks");
  TemporaryFolder folder_;
  TakenDown cleanup_{name_};
  const Cluster cluster_ = three_zones(name_, folder_.write("recipe.toml", kSyncingServer));
  Testbed testbed_ = Testbed::up(cluster_, quiet_options()).value();
  const std::string path_ = testbed_.disk("a1");
  const zq::Disk disk_{path_};
};

TEST_F(TestbedDisks, ARestartMountsTheDiskForServersAndAgents) {
  write_unsynced(path_ + "/log", "damaged");
  ASSERT_TRUE(disk_.cut_power([] {}));
  ASSERT_TRUE(testbed_.restart({"a1"}));
  EXPECT_TRUE(eventually([&] { return read_file(path_ + "/log").value() == "started\nstarted\n"; }));
  const zq::Disk of_agent(fmt::format("/proc/{}/root{}", process("agent").pid, path_));
  EXPECT_TRUE(of_agent.sync());
}

TEST_F(TestbedDisks, ARestartFailsIfUnsyncedWritesSurvived) {
  ASSERT_TRUE(disk_.cut_power([&] { EXPECT_TRUE(disk_.sync()); }));
  EXPECT_FALSE(testbed_.restart({"a1"}));
  EXPECT_TRUE(process("server").alive);
}

TEST_F(TestbedDisks, TheNextRunGetsWorkingDisks) {
  const zq::Disk other(testbed_.disk("b1"));
  ASSERT_TRUE(other.stall());
  ASSERT_TRUE(disk_.cut_power([] {}));
  ASSERT_TRUE(testbed_.prepare_run(cluster_, quiet_options()));
  EXPECT_FALSE(other.thaw().value());
  EXPECT_FALSE(disk_.is_off());
  EXPECT_TRUE(process("server").alive);
}

TEST_F(TestbedDisks, AnyCommandThawsOnlyTheDiskOfADeadAgent) {
  const zq::Disk other(testbed_.disk("b1"));
  ASSERT_TRUE(disk_.stall() && other.stall());
  const int agent = process("agent").pid;
  ASSERT_GT(agent, 0);
  ASSERT_EQ(::kill(agent, SIGKILL), 0);
  ASSERT_TRUE(eventually([&] { return !process("agent").alive; }));
  ASSERT_TRUE(Testbed::open(name_));
  EXPECT_FALSE(disk_.thaw().value());
  EXPECT_TRUE(other.thaw().value());
}

TEST_F(TestbedDisks, AKillThawsFirst) {
  block_server();
  EXPECT_TRUE(testbed_.kill({"a1"}));
}

TEST_F(TestbedDisks, TheTeardownThawsFirst) {
  block_server();
  EXPECT_TRUE(testbed_.down());
  EXPECT_THAT(traces_of(name_), testing::IsEmpty());
}

}  // namespace
}  // namespace zq::test
