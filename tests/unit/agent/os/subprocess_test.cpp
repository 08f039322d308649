#include "agent/os/subprocess.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/wait.h>

#include <optional>
#include <thread>

#include "agent/os/file.h"

namespace zq {
namespace {

std::string output_of_child(const SubprocessOptions& options) {
  return run_and_capture(options, Capture::kOutput).value().text;
}

TEST(Subprocess, CapturesOutputAndExitCode) {
  const SubprocessOptions options{.argv = {"sh", "-c", "echo $A $HOME; pwd >&2; exit 3"},
                                  .env = std::vector<std::string>{"A=1"},
                                  .directory = "/proc"};
  const CapturedOutput output = run_and_capture(options, Capture::kOutputAndErrors).value();
  EXPECT_EQ(output.text, "1\n/proc\n");
  EXPECT_EQ(output.exit_code, 3);
}

TEST(Subprocess, ReportsWhyAChildCannotStart) {
  const auto cause = [](const SubprocessOptions& options) {
    const auto child = Subprocess::start(options);
    return child ? "started" : child.error().message;
  };
  EXPECT_EQ(cause({.argv = {"zq-none"}}), "cannot run zq-none: No such file or directory");
  EXPECT_EQ(cause({.argv = {"true"}, .directory = "/zq-none"}), "cannot run true: chdir: No such file or directory");
  // A file that the kernel cannot execute is not passed to a shell.
  const UniqueFd script = memory_file("script", "exit 0\n").value();
  const std::string path = fmt::format("/proc/{}/fd/{}", ::getpid(), script.get());
  EXPECT_EQ(cause({.argv = {path}}), "cannot run " + path + ": Exec format error");
}

TEST(Subprocess, PassesOnlyTheNamedDescriptors) {
  const UniqueFd null = open_file("/dev/null", O_RDONLY).value();
  const UniqueFd below(::fcntl(null.get(), F_DUPFD, 100));
  const UniqueFd kept(::fcntl(null.get(), F_DUPFD_CLOEXEC, 101));
  const UniqueFd above(::fcntl(null.get(), F_DUPFD, 102));
  EXPECT_EQ(output_of_child({.argv = {"sh", "-c", "ls -v /proc/$$/fd; true"},
                             .stdio = {null.get(), -1, null.get()},
                             .kept = {kept.get()}}),
            fmt::format("0\n1\n2\n{}\n", kept.get()));
}

TEST(Subprocess, ResetsIgnoredAndBlockedSignalsOnlyInTheChild) {
  const auto before = ::signal(SIGPIPE, SIG_IGN);
  std::thread([] {
    sigset_t blocked{};
    ::sigaddset(&blocked, SIGTERM);
    ::pthread_sigmask(SIG_SETMASK, &blocked, nullptr);
    for (const int number : {SIGPIPE, SIGTERM}) {
      Subprocess child = Subprocess::start({.argv = {"sleep", "20"}}).value();
      child.signal(number);
      EXPECT_EQ(child.wait(), 128 + number);
      EXPECT_EQ(child.killed_by(), number);
    }
    ::pthread_sigmask(SIG_SETMASK, nullptr, &blocked);
    EXPECT_TRUE(::sigismember(&blocked, SIGTERM));
    EXPECT_FALSE(::sigismember(&blocked, SIGINT));
  }).join();
  EXPECT_EQ(::signal(SIGPIPE, before), SIG_IGN);
}

TEST(Subprocess, HasTheRequestedGroupAndSession) {
  using Group = SubprocessOptions::Group;
  for (const Group group : {Group::kInherit, Group::kNew, Group::kNewSession}) {
    Subprocess child = Subprocess::start({.argv = {"sleep", "20"}, .group = group}).value();
    EXPECT_EQ(::getpgid(child.pid()), group == Group::kInherit ? ::getpgid(0) : child.pid());
    EXPECT_EQ(::getsid(child.pid()), group == Group::kNewSession ? child.pid() : ::getsid(0));
    EXPECT_EQ(child.wait_until(mono_now()), std::nullopt);
    child.kill_group();
    EXPECT_EQ(child.wait_until(MonoTime::max()), 128 + SIGKILL);
  }
}

TEST(Subprocess, GetsItsDeathSignalWhenTheStartingThreadEnds) {
  std::optional<Subprocess> child;
  std::thread([&] { child = Subprocess::start({.argv = {"sleep", "20"}, .death_signal = SIGTERM}).value(); }).join();
  EXPECT_EQ(child->wait(), 128 + SIGTERM);
}

TEST(Subprocess, ADetachedChildOutlivesItsOwner) {
  pid_t pid = 0;
  {
    Subprocess child = Subprocess::start({.argv = {"sleep", "20"}}).value();
    pid = child.pid();
    child.detach();
  }
  int status = 0;
  ASSERT_EQ(::kill(pid, SIGTERM), 0);
  ASSERT_EQ(::waitpid(pid, &status, 0), pid);
  EXPECT_EQ(WTERMSIG(status), SIGTERM);
}

TEST(Subprocess, AStopRequestEndsACapturedChild) {
  std::stop_source stop;
  stop.request_stop();
  const auto output = run_and_capture({.argv = {"sleep", "20"}}, Capture::kOutput, stop.get_token());
  EXPECT_EQ(output.value().exit_code, 128 + SIGTERM);
}

}  // namespace
}  // namespace zq
