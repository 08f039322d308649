#include "agent/load/running_client.h"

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

#include "agent/base/text.h"
#include "agent/base/time.h"
#include "agent/os/clocks.h"
#include "agent/os/unique_fd.h"
#include "agent/query/client_process.h"

namespace zq {
namespace {

constexpr Nanos kReportEach = std::chrono::seconds(1);
constexpr time_t kLongestEndS = 10;
constexpr Nanos kCompletionCheck = std::chrono::milliseconds(20);

// Reads standard input into `pending`, and passes on its complete lines. Returns false at the end of input.
bool pass_input(std::string& pending, RunningClient& client) {
  std::array<char, 4096> buffer;
  const ssize_t got = ::read(STDIN_FILENO, buffer.data(), buffer.size());
  if (got <= 0) return got < 0 && (errno == EINTR || errno == EAGAIN);
  pending.append(buffer.data(), static_cast<std::size_t>(got));
  for (auto end = pending.find('\n'); end != std::string::npos; end = pending.find('\n')) {
    const std::string line = pending.substr(0, end);
    if (line.starts_with(kPinsLine)) {
      const auto fields = split(line, ' ');
      client.take_pins(std::vector<std::string>(fields.begin() + 1, fields.end()));
    } else {
      client.take_line(line);
    }
    pending.erase(0, end + 1);
  }
  return true;
}

// Schedules SIGKILL for this process. The agent normally kills a client that hangs, but it may have died.
void end_for_certain() {
  sigevent death{};
  death.sigev_notify = SIGEV_SIGNAL;
  death.sigev_signo = SIGKILL;
  const itimerspec once{.it_interval = {}, .it_value = {.tv_sec = kLongestEndS, .tv_nsec = 0}};
  timer_t timer{};
  if (::timer_create(CLOCK_MONOTONIC, &death, &timer) == 0) (void)::timer_settime(timer, 0, &once, nullptr);
}

}  // namespace

Result<UniqueFd> catch_stop_signals() {
  sigset_t signals;
  ::sigfillset(&signals);
  if (::sigprocmask(SIG_BLOCK, &signals, nullptr) != 0) return fail_errno(errno, "sigprocmask");
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGTERM);
  ::sigaddset(&signals, SIGINT);
  UniqueFd stop(::signalfd(-1, &signals, SFD_CLOEXEC));
  if (!stop) return fail_errno(errno, "signalfd");
  return stop;
}

Status print_report(const std::string& report) {
  fmt::print("{} {}\n", to_ns(mono_now()), report);
  if (std::fflush(stdout) != 0) return fail_errno(errno, "writing a report");
  return {};
}

Status run_client(const std::function<Result<std::unique_ptr<RunningClient>>()>& start) {
  ZQ_TRY(const UniqueFd stop, catch_stop_signals());

  ZQ_TRY(const std::unique_ptr<RunningClient> client, start());
  std::array<pollfd, 2> polled{{{.fd = stop.get(), .events = POLLIN, .revents = 0}, {STDIN_FILENO, POLLIN, 0}}};
  MonoTime next = mono_now() + kReportEach;
  std::string input;
  bool is_ending = false;
  while (true) {
    const MonoTime until = is_ending ? std::min(next, mono_now() + kCompletionCheck) : next;
    (void)::poll(polled.data(), polled.size(), poll_timeout(until));
    if (polled[0].revents != 0) {
      end_for_certain();
      return {};
    }
    is_ending = is_ending || polled[1].revents != 0;
    if (polled[1].revents != 0 && !pass_input(input, *client)) {
      polled[1].fd = -1;
      client->read_back();
    }
    if (client->has_just_completed()) next = mono_now();
    if (mono_now() < next) continue;
    ZQ_RETURN_IF_ERROR(print_report(client->report()));
    next = std::max(next + kReportEach, mono_now());
  }
}

}  // namespace zq
