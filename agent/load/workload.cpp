#include "agent/load/workload.h"

#include <fmt/format.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <ctime>

#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr Nanos kReportEach = std::chrono::seconds(1);
constexpr time_t kLongestEndS = 10;
constexpr std::int64_t kCompletionCheckMs = 20;

// Discards pending standard input. Returns false at the end of input.
bool input_goes_on() {
  std::array<char, 4096> buffer;
  const ssize_t got = ::read(STDIN_FILENO, buffer.data(), buffer.size());
  return got > 0 || (got < 0 && (errno == EINTR || errno == EAGAIN));
}

// Schedules SIGKILL for this process. The agent normally kills a workload that hangs, but it may have died.
void end_for_certain() {
  sigevent death{};
  death.sigev_notify = SIGEV_SIGNAL;
  death.sigev_signo = SIGKILL;
  const itimerspec once{.it_interval = {}, .it_value = {.tv_sec = kLongestEndS, .tv_nsec = 0}};
  timer_t timer{};
  if (::timer_create(CLOCK_MONOTONIC, &death, &timer) == 0) (void)::timer_settime(timer, 0, &once, nullptr);
}

}  // namespace

Status run_workload(const std::function<Result<std::unique_ptr<RunningWorkload>>()>& start) {
  sigset_t signals;
  ::sigfillset(&signals);
  if (::sigprocmask(SIG_BLOCK, &signals, nullptr) != 0) return fail_errno(errno, "sigprocmask");
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::sigaddset(&signals, SIGINT);
  const UniqueFd stop(::signalfd(-1, &signals, SFD_CLOEXEC));
  if (!stop) return fail_errno(errno, "signalfd");

  ZQ_TRY(const std::unique_ptr<RunningWorkload> workload, start());
  std::array<pollfd, 2> polled{{{.fd = stop.get(), .events = POLLIN, .revents = 0}, {STDIN_FILENO, POLLIN, 0}}};
  MonoTime next = mono_now() + kReportEach;
  while (true) {
    auto left = std::chrono::ceil<std::chrono::milliseconds>(next - mono_now()).count();
    if (polled[1].fd < 0) left = std::min(left, kCompletionCheckMs);
    (void)::poll(polled.data(), polled.size(), static_cast<int>(std::max<std::int64_t>(left, 0)));
    if (polled[0].revents != 0) {
      end_for_certain();
      return {};
    }
    if (polled[1].revents != 0 && !input_goes_on()) {
      polled[1].fd = -1;
      workload->read_back();
    }
    if (workload->has_just_completed()) next = mono_now();
    if (mono_now() < next) continue;
    const std::string report = workload->report();
    const MonoTime now = mono_now();
    next = std::max(next + kReportEach, now);
    fmt::print("{} {}\n", to_ns(now), report);
    if (std::fflush(stdout) != 0) return fail_errno(errno, "writing a report");
  }
}

}  // namespace zq
