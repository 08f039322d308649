#include "controller/cli/interrupt.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>

#include "agent/os/thread.h"
#include "controller/run/repeated_stop.h"

namespace zq {
namespace {

std::array<int, 2> pipe_ends{-1, -1};

void on_signal(int) {
  const int saved = errno;
  const char byte = 1;
  [[maybe_unused]] const auto written = ::write(pipe_ends[1], &byte, 1);
  errno = saved;
}

void say(std::string_view text) {
  [[maybe_unused]] const auto written = ::write(STDERR_FILENO, text.data(), text.size());
}

std::stop_source& source() {
  static std::stop_source instance;
  return instance;
}

bool install() {
  if (::pipe2(pipe_ends.data(), O_CLOEXEC) != 0) return false;
  struct sigaction action{};
  action.sa_handler = on_signal;
  action.sa_flags = SA_RESTART;
  sigemptyset(&action.sa_mask);
  for (const int signal : {SIGINT, SIGQUIT, SIGTERM}) ::sigaction(signal, &action, nullptr);
  // nohup ignores this one. A shell ignores the first two for each background job, whatever the user wants.
  if (struct sigaction before{}; ::sigaction(SIGHUP, nullptr, &before) != 0 || before.sa_handler != SIG_IGN)
    ::sigaction(SIGHUP, &action, nullptr);
  // A closed output pipe must not end a run. SIG_IGN would be inherited by child processes, so use an empty handler.
  action.sa_handler = [](int) {};
  ::sigaction(SIGPIPE, &action, nullptr);
  Thread([] {
    char byte = 0;
    while (true) {
      const ssize_t got = ::read(pipe_ends[0], &byte, 1);
      if (got < 0 && errno == EINTR) continue;
      if (got <= 0) return;
      if (source().request_stop()) {
        say("\nstopping: healing and cleaning up\n");
      } else {
        repeated_stop().request_stop();
        say("\nstill cleaning up; even if this fails, every fault expires within seconds, or at\n"
            "the planned end on nodes that are disconnected from the controller\n");
      }
    }
  }).detach();
  return true;
}

}  // namespace

std::stop_token interrupt_token() {
  [[maybe_unused]] static const bool installed = install();
  return source().get_token();
}

}  // namespace zq
