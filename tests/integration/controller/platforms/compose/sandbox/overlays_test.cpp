#include "controller/platforms/compose/sandbox/overlays.h"

#include <sys/stat.h>

#include <cstdio>

#include "controller/site/files.h"
#include "tests/support/netns_fixture.h"

namespace zq::compose {
namespace {

class OverlaysOfACopy : public testing::Test {
 protected:
  void SetUp() override {
    // Not every file system below /tmp can hold the changes of an overlay.
    test::shell("mount -t tmpfs tmpfs " + storage_.path());
    in(user_,
       "mkdir -p data/orders data/disk && echo 1 >data/orders/first && echo a >settings && "
       "chown -R 999:998 data settings && chmod 750 data && chmod 640 settings && "
       "mount -t tmpfs tmpfs data/disk && echo 2 >data/disk/second");
  }
  void TearDown() override {
    for (const std::string& folder : {storage_.path(), top_.path()}) EXPECT_TRUE(testbed::unmount_below(folder));
  }

  static void in(const std::string& folder, const std::string& command) {
    test::shell(fmt::format("mkdir -p '{0}' && cd '{0}' && {1}", folder, command));
  }
  [[nodiscard]] std::string copy() const { return view_in(storage_.path()) + user_; }

  test::TempDir top_, storage_;
  const std::string user_ = top_.path() + "/a shop, v2:old";
};

TEST_F(OverlaysOfACopy, ShowTheUsersFilesWithTheirPermissions) {
  test::check(mount_overlays({user_ + "/data", user_ + "/settings"}, storage_.path()));
  const std::string list = "stat -c '%n %u %g %a' data data/orders/first settings && cat settings data/*/*";
  in(user_, "(" + list + ") >../listed");
  EXPECT_NO_THROW(in(copy(), fmt::format("({}) | diff - {}/listed", list, top_.path())));
  EXPECT_NO_THROW(in(copy(), "findmnt -no PROPAGATION data | grep -q shared"));
  EXPECT_EQ(std::filesystem::status(storage_.path()).permissions(), std::filesystem::perms::owner_all);
}

TEST_F(OverlaysOfACopy, KeepEveryKindOfChangeFromTheUser) {
  in(user_, "tar -c . >../before.tar");
  test::check(mount_overlays({user_ + "/data", user_ + "/new/logs", user_ + "/settings"}, storage_.path()));
  in(copy(),
     "echo x | tee -a settings data/orders/first data/disk/third >new/logs/log && rm data/disk/second && "
     "chown -R 5 data && chmod 777 data settings");
  // `mv` would copy if the kernel refused.
  EXPECT_EQ(std::rename((copy() + "/data/orders").c_str(), (copy() + "/data/old").c_str()), 0);
  EXPECT_NO_THROW(in(copy(), "test \"$(cat data/old/first)\" = \"$(printf '1\\nx')\""));
  EXPECT_NO_THROW(in(user_, "tar -c . | cmp - ../before.tar"));
}

}  // namespace
}  // namespace zq::compose
