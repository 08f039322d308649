// Tests the help and `init` through the real program.
#include <gmock/gmock.h>

#include <string>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/cli/exit_code.h"
#include "results/report/table.h"
#include "tests/support/golden.h"
#include "tests/support/user_home.h"

namespace zq {
namespace {

using testing::HasSubstr;
using FirstUse = test::UserHome;

TEST_F(FirstUse, GoldenHelp) {
  const e2e::Finished alone = shell("zonequake");
  EXPECT_EQ(alone.exit_code, kExitPassed);
  test::expect_golden("help.txt", alone.out);
  EXPECT_EQ(shell("zonequake --help").out, alone.out);
  test::expect_golden("help-run.txt", shell("zonequake run --help").out);
}

TEST_F(FirstUse, GoldenUsualOptionsOfSurviveFitOnOneScreen) {
  const std::string usual = shell("zonequake survive --help").out;
  test::expect_golden("help-survive.txt", usual);
  EXPECT_LT(std::ranges::count(usual, '\n'), 24);
  EXPECT_THAT(shell("zonequake survive --help-all").out, HasSubstr("--junit"));
}

TEST_F(FirstUse, AllHelpFitsEightyColumnsAndIsTheSameOnEveryMachine) {
  const std::string all = shell("zonequake --help-all").out;
  EXPECT_THAT(all, HasSubstr("Usage: zonequake testbed up "));
  for (const std::string_view line : lines_of(all)) EXPECT_LE(length(line), 80U) << line;
  // The man pages have the same texts, and are written on the machine that builds the packages.
  EXPECT_THAT(all, testing::Not(testing::AnyOf(HasSubstr("zq-test-"), HasSubstr(ZQ_BIN_DIR))));
}

TEST_F(FirstUse, ACommandWithoutItsSubcommandListsThem) {
  const e2e::Finished finished = shell("zonequake testbed");
  EXPECT_EQ(finished.exit_code, kExitBadInput);
  EXPECT_EQ(finished.err, shell("zonequake testbed --help").out);
}

TEST_F(FirstUse, GoldenInitAndThePlanThatItSuggests) {
  const e2e::Finished init = shell("umask 000 && zonequake init");
  ASSERT_EQ(init.exit_code, kExitPassed) << init.err;
  std::string screen = init.out;
  replace_all(screen, "sudo ", "");  // only printed if the test does not run as root
  test::expect_golden("init.txt", screen);
  const e2e::Finished plan = shell("zonequake plan experiment.toml --leader etcd=e1 --json");
  ASSERT_EQ(plan.exit_code, kExitPassed) << plan.err;
  EXPECT_THAT(plan.err, testing::Not(HasSubstr("warning")));
  EXPECT_EQ(parse_json(plan.out)["groups"].size(), 3U);
}

TEST_F(FirstUse, InitLeavesNothingIfItCannotWrite) {
  EXPECT_EQ(shell("(trap '' XFSZ; ulimit -f 0; zonequake init 2>/dev/null)").exit_code, kExitBadInput);
  EXPECT_EQ(shell("ls").out, "");
}

TEST_F(FirstUse, InitWritesNothingIfOneFileExists) {
  for (const std::string name : {"cluster.toml", "experiment.toml", "services.toml", "zonequake.toml"}) {
    write(name, "# mine\n");
    EXPECT_EQ(shell("zonequake init").exit_code, kExitBadInput);
    EXPECT_EQ(shell("cat * && rm *").out, "# mine\n");
  }
  EXPECT_EQ(shell("ln -s ../elsewhere cluster.toml && zonequake init").exit_code, kExitBadInput);
  EXPECT_EQ(shell("ls ..").out, "work\n");
}

TEST_F(FirstUse, InitRefusesADirectoryWhoseDefaultsWouldBeRefused) {
  EXPECT_EQ(shell("chmod 1777 . && zonequake init").exit_code, kExitBadInput);
  EXPECT_EQ(shell("ls").out, "");
}

}  // namespace
}  // namespace zq
