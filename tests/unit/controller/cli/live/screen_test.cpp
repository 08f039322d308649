#include "controller/cli/live/screen.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <pty.h>
#include <sys/wait.h>
#include <termios.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <memory>

#include "tests/support/zonequake.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

class LiveLines : public ::testing::Test {
 protected:
  LiveLines() {
    for (const char* const title : {"a leader again", "apps run on", "never two leaders", "all is back"}) {
      Expectation expectation;
      expectation.title = title;
      experiment_.expectations.push_back(expectation);
    }
    moment_.experiment = &experiment_;
    moment_.at = now_;
  }

  void add(const std::string& signal, Labels labels, double value) {
    moment_.series.push_back(
        {.signal = signal, .labels = std::move(labels), .stale_after = 1h, .segments = {{now_, now_, value}}});
  }

  std::vector<std::string> lines(std::vector<Standing> standings = {}) {
    const LiveView view{.moment = std::make_shared<const LiveMoment>(moment_), .standings = std::move(standings)};
    return live_lines(view, now_, /*color=*/false);
  }

  const MonoTime now_ = mono_from_ns(1'000'000'000'000);
  Experiment experiment_;
  LiveMoment moment_;
};

TEST_F(LiveLines, SayWhatIsPreparedBeforeTheFirstPhase) {
  moment_.step = "arming 6 nodes in 3 groups";
  EXPECT_THAT(lines(), ElementsAre("  arming 6 nodes in 3 groups"));
}

TEST_F(LiveLines, SayWhatIsInForceForWhomAndHowItStands) {
  moment_.phase = "cut";
  moment_.phase_from = now_ - 20s;
  moment_.phase_planned = 90s;
  moment_.faults = {"partition: zone:b | !zone:b"};
  add("coordinator.leads", {{"system", "etcd"}, {"node", "a1"}, {"zone", "a"}}, 1);
  add("app.answers", {{"app", "web"}, {"node", "a2"}, {"zone", "a"}}, 1);
  add("app.answers", {{"app", "web"}, {"node", "b2"}, {"zone", "b"}}, 0);
  add("shop.ok", {{"node", "a1"}, {"zone", "a"}}, 1);
  add("shop.ok", {{"node", "b1"}, {"zone", "b"}}, 0);
  EXPECT_THAT(
      lines({Standing::kCameTrue, Standing::kFailed, Standing::kHolds, Standing::kLater}),
      ElementsAre("  cut: 1m10s left of 1m30s", "  fault     partition: zone:b | !zone:b", "  leaders   etcd a1 in a",
                  "  instances a 1, b 0", "  signals   shop.ok 1 of 2", "  FAIL  apps run on",
                  "    ok  never two leaders", "    ok  a leader again", "        all is back"));
}

TEST_F(LiveLines, HaveTheNewestProblemAndFewExpectations) {
  moment_.phase = "cut";
  moment_.troubles = {"first", "last"};
  experiment_.expectations.resize(20, experiment_.expectations.front());
  const std::vector<std::string> all = lines(std::vector<Standing>(20, Standing::kOpen));
  EXPECT_EQ(all[1], "  problem   last");
  EXPECT_EQ(all.back(), "        12 more");
  EXPECT_LE(all.size(), 12U);
}

TEST(LiveScreenLines, EndWithTheKeyThatHaltsHoweverSmallTheTerminalIs) {
  const std::vector<std::string> lines{"day", "cut: 20s left", "fault", "leaders", "h halts"};
  EXPECT_EQ(fit(lines, 6), lines);
  EXPECT_THAT(fit(lines, 5), ElementsAre("day", "cut: 20s left", "fault", "h halts"));
  EXPECT_THAT(fit(lines, 3), ElementsAre("day", "h halts"));
  for (const std::size_t height : {0U, 1U, 2U}) {
    EXPECT_THAT(fit(lines, height), ElementsAre("h halts"));
  }
  EXPECT_THAT(fit({}, 24), testing::IsEmpty());
}

// A process of its own that paints on a terminal, at which the test sits like a user and their shell.
class PaintedTerminal : public ::testing::Test {
 protected:
  PaintedTerminal() {
    pid_ = ::forkpty(&terminal_, nullptr, nullptr, nullptr);
    if (pid_ == 0) {
      std::signal(SIGINT, SIG_DFL);
      const LiveScreen screen(stdout, [] { return std::vector<std::string>{"working"}; });
      while (true) ::pause();
    }
    ::fcntl(terminal_, F_SETFL, O_NONBLOCK);
  }
  ~PaintedTerminal() override {
    if (!ended_) {
      ::kill(pid_, SIGKILL);
      ::waitpid(pid_, nullptr, 0);
    }
    ::close(terminal_);
  }

  void type(char key) const { ASSERT_EQ(::write(terminal_, &key, 1), 1); }
  [[nodiscard]] termios mode() const {
    termios mode{};
    EXPECT_EQ(::tcgetattr(terminal_, &mode), 0);
    return mode;
  }
  // Reads on meanwhile, so that painting never blocks.
  bool eventually(const std::function<bool()>& condition) {
    return e2e::eventually(10s, [&] {
      std::array<char, 4096> painted{};
      while (::read(terminal_, painted.data(), painted.size()) > 0) {
      }
      return condition();
    });
  }
  bool gives_keys() {
    return eventually([this] { return (mode().c_lflag & ICANON) == 0; });
  }
  // Returns whether the process ends as by Ctrl-C.
  bool is_interrupted() {
    int status = 0;
    ended_ = eventually([&] { return ::waitpid(pid_, &status, WNOHANG) == pid_; });
    return ended_ && WIFSIGNALED(status) && WTERMSIG(status) == SIGINT;
  }

  int terminal_ = -1;
  pid_t pid_ = -1;
  bool ended_ = false;
};

TEST_F(PaintedTerminal, IsHaltedByASingleKey) {
  ASSERT_TRUE(gives_keys());
  type('h');
  EXPECT_TRUE(is_interrupted());
}

TEST_F(PaintedTerminal, IsHaltedByASingleKeyAlsoAfterItWasStopped) {
  ASSERT_TRUE(gives_keys());
  ::kill(pid_, SIGSTOP);
  ASSERT_EQ(::waitpid(pid_, nullptr, WUNTRACED), pid_);
  termios of_shell = mode();
  of_shell.c_lflag |= ICANON | ECHO;
  ASSERT_EQ(::tcsetattr(terminal_, TCSANOW, &of_shell), 0);
  ::kill(pid_, SIGCONT);
  type('h');
  EXPECT_TRUE(is_interrupted()) << "without Enter";
}

}  // namespace
}  // namespace zq
