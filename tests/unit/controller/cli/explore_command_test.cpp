#include <gmock/gmock.h>

#include "controller/cli/commands.h"
#include "controller/cli/defaults.h"
#include "controller/cli/exit_code.h"
#include "tests/unit/controller/cli/command_call.h"

namespace zq {
namespace {

void add_explore_with_defaults(CLI::App& app, int& exit_code) {
  add_explore_command(app, exit_code);
  use_defaults(app);
}

TEST(ExploreLimits, RunsInsteadOfTheSearch) {
  const test::Called called =
      test::call_command(add_explore_with_defaults, {"explore", "limits", "-c", "etcd-3", "--regions"});
  EXPECT_EQ(called.exit_code, kExitBadInput);
  EXPECT_THAT(called.err, testing::HasSubstr("regions"));
  EXPECT_EQ(std::ranges::count(called.err, '\n'), 1) << called.err;
}

TEST(ExploreLimits, RefusesAnOptionThatItWouldIgnore) {
  CLI::App app;
  int exit_code = 0;
  add_explore_with_defaults(app, exit_code);
  EXPECT_THROW(app.parse("explore --guard x limits -c etcd-3"), CLI::ExcludesError);
}

}  // namespace
}  // namespace zq
