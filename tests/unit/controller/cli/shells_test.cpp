// Tests the completion scripts with the real shells, and the man pages with man and groff.
#include <gmock/gmock.h>

#include <array>
#include <string>
#include <utility>

#include "tests/support/user_home.h"

namespace zq {
namespace {

using testing::HasSubstr;

// What a user types after "zonequake " before the tab key, and what the last word then becomes.
constexpr std::array<std::pair<const char*, const char*>, 11> kCompletions{{
    {"cata", "catalogue"},
    {"testbed do", "down"},
    {"run --probe", "--probe-rate"},
    {"testbed down --fo", "--force"},
    {"run --testbed t2-c6-coordinator-leader-zon", "t2-c6-coordinator-leader-zone"},
    {"run -c galle", "gallery"},
    {"run --db my", "my-file.toml"},
    {"run -c run my", "my-file.toml"},
    {"compare --fail-on r", "regression"},
    {"run --repeat my", "my"},  // a number is no file
    {"__compl", "__compl"},     // hidden
}};

class Shells : public test::UserHome {
 protected:
  Shells() { write("my-file.toml", ""); }

  // Types each line and a tab into an interactive shell, and makes it print the line instead of running it.
  void expect_completions(const std::string& program, const std::string& setup) const {
    std::string keys = setup + "\n", expected;
    for (const auto& [typed, word] : kCompletions) {
      const std::string line = std::string("zonequake ") + typed;
      keys += line + "\t\001echo >>../lines \n";
      expected += line.substr(0, line.rfind(' ') + 1) + word + "\n";
    }
    write("../keys", keys + "exit\n");
    const e2e::Finished typing = shell("TERM=xterm script -qec '" + program + "' /dev/null <../keys");
    EXPECT_EQ(shell("cat ../lines").out, expected) << typing.out << typing.err;
  }
};

TEST_F(Shells, BashCompletes) { expect_completions("bash --norc", "source <(zonequake completion bash)"); }

TEST_F(Shells, ZshCompletesWithASourcedScript) {
  expect_completions("zsh -f", "bindkey -e; autoload compinit; compinit -D; source <(zonequake completion zsh)");
}

TEST_F(Shells, ZshCompletesWithAnInstalledScript) {
  ASSERT_EQ(shell("zonequake completion zsh >_zonequake").exit_code, 0);
  expect_completions("zsh -f", "bindkey -e; fpath+=$PWD; autoload compinit; compinit -D");
}

TEST_F(Shells, FishCompletes) {
  for (const auto& [typed, word] : kCompletions) {
    const e2e::Finished fish = shell(
        fmt::format("fish -c 'zonequake completion fish | source; complete -C \"zonequake {}\"' | cut -f1", typed));
    const bool unchanged = std::string(typed).ends_with(word);
    EXPECT_EQ(fish.out, unchanged ? "" : std::string(word) + "\n") << typed;
    EXPECT_EQ(fish.err, "");
  }
}

TEST_F(Shells, ManShowsEveryPageWithoutAWarning) {
  const e2e::Finished written =
      shell("zonequake man man/man1 && mkdir man/man8 && zonequake-agent --man-page >man/man8/zonequake-agent.8");
  ASSERT_EQ(written.exit_code, 0) << written.err;
  EXPECT_EQ(shell("for page in man/*/*; do groff -k -man -Tutf8 -ww -z $page; done").err, "");
  const auto page = [this](const std::string& name) { return shell("MANWIDTH=80 man -M man " + name).out; };
  EXPECT_THAT(page("zonequake"), HasSubstr("zonequake-run(1)"));
  EXPECT_THAT(page("zonequake run"), HasSubstr("-c, --cluster CLUSTER"));
  EXPECT_THAT(page("zonequake-agents"), HasSubstr("zonequake agents pki issue [OPTIONS] ROLE"));
  EXPECT_THAT(page("zonequake-testbed"), HasSubstr("zonequake testbed exec [OPTIONS] NODE"));
  EXPECT_THAT(page("zonequake-agent"), HasSubstr("zonequake-agent serve [OPTIONS]"));
  EXPECT_THAT(page("zonequake-agent"), testing::Not(HasSubstr("--life"))) << "hidden";
  EXPECT_THAT(shell("lexgrog man/man1/zonequake-init.1").out, HasSubstr("zonequake-init - Write"));
  EXPECT_EQ(shell("find man/man1 -type f ! -perm 644").out, "");
}

}  // namespace
}  // namespace zq
