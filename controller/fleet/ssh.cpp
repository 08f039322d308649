#include "controller/fleet/ssh.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <span>

#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr std::size_t kAtOnce = 32;
constexpr std::size_t kLinesOfError = 3;
constexpr auto kConnectAgain = std::chrono::seconds(5);

std::vector<std::string> ssh_arguments(const SshTarget& target, const std::string& config,
                                       std::initializer_list<std::string> more) {
  std::vector<std::string> argv_strings{
      "ssh", "-T", "-oBatchMode=yes", "-oConnectTimeout=10", "-oServerAliveInterval=15", "-oLogLevel=ERROR"};
  if (!config.empty()) argv_strings.insert(argv_strings.end(), {"-F", config});
  if (!target.user.empty()) argv_strings.insert(argv_strings.end(), {"-l", target.user});
  argv_strings.insert(argv_strings.end(), more);
  return argv_strings;
}

std::string last_lines(const std::string& text) {
  const std::vector<std::string_view> lines = lines_of(text);
  return fmt::format("{}", fmt::join(std::span(lines).last(std::min(lines.size(), kLinesOfError)), "\n"));
}

Result<std::string> run_ssh(std::vector<std::string> argv_strings, const std::string& input,
                            const std::stop_token& stop) {
  ZQ_TRY(const UniqueFd file, open_file(input.empty() ? "/dev/null" : input, O_RDONLY));
  const SubprocessOptions options{.argv = std::move(argv_strings), .stdio = {file.get(), -1, -1}};
  ZQ_TRY(CapturedOutput ssh, run_and_capture(options, Capture::kOutputAndErrors, stop));
  std::string& printed = ssh.text;
  while (printed.ends_with('\n') || printed.ends_with('\r')) printed.pop_back();
  if (ssh.exit_code == 0) return printed;
  return fail(ErrorCode::kUnavailable, "{}", printed.empty() ? "ssh failed without any output" : last_lines(printed));
}

}  // namespace

std::vector<Result<std::string>> run_by_ssh(const std::vector<SshCommand>& commands, const std::string& config,
                                            const std::stop_token& stop) {
  std::vector<Result<std::string>> results(commands.size());
  std::atomic<std::size_t> next = 0;
  std::vector<Thread> workers;
  for (std::size_t i = 0; i < std::min(kAtOnce, commands.size()); ++i) {
    workers.emplace_back([&] {
      for (std::size_t mine = next++; mine < commands.size(); mine = next++) {
        const auto& [target, text, input] = commands[mine];
        results[mine] = run_ssh(ssh_arguments(target, config, {"--", target.host, text}), input, stop);
      }
    });
  }
  workers.clear();
  return results;
}

void forward_by_ssh(const std::vector<Forward>& forwards, const std::string& config, const std::stop_token& stop,
                    const std::function<void(std::size_t, const std::string&)>& on_ended) {
  std::vector<Thread> workers;
  for (std::size_t i = 0; i < forwards.size(); ++i) {
    workers.emplace_back([&, i] {
      const Forward& forward = forwards[i];
      while (!stop.stop_requested()) {
        const auto ended =
            run_ssh(ssh_arguments(forward.target, config,
                                  {"-N", "-oExitOnForwardFailure=yes", "-oStreamLocalBindUnlink=yes",
                                   "-L" + forward.here + ":" + forward.there, "--", forward.target.host}),
                    "", stop);
        if (stop.stop_requested()) break;
        on_ended(i, ended ? *ended : ended.error().message);
        sleep_unless_stopped(kConnectAgain, stop);
      }
      ::unlink(forward.here.c_str());
    });
  }
}

}  // namespace zq
