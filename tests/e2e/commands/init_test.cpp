// Runs what `zonequake init` writes, with the commands that it suggests.
#include <gmock/gmock.h>
#include <unistd.h>

#include <string>

#include "tests/support/user_home.h"

namespace zq::e2e {
namespace {

using Init = test::UserHome;
using ::testing::HasSubstr;

TEST_F(Init, TheExperimentPassesAndFailsAsItsCommentSays) {
  ASSERT_EQ(shell("zonequake init").exit_code, 0);
  const Finished run =
      shell("exec zonequake run experiment.toml --testbed --testbed-name init" + std::to_string(::getpid()));
  ASSERT_EQ(run.exit_code, 0) << run.out << run.err;
  EXPECT_THAT(run.err, HasSubstr("cluster.toml from " + home() + "/work/zonequake.toml"));
  EXPECT_EQ(shell("zonequake report last").exit_code, 0);
  const Finished stricter =
      shell(R"(sed -i 's/^#\([^ ]\)/\1/' experiment.toml && zonequake judge last --experiment experiment.toml)");
  EXPECT_EQ(stricter.exit_code, 1) << stricter.out << stricter.err;
}

}  // namespace
}  // namespace zq::e2e
