#include "agent/os/coprocess.h"

#include <poll.h>
#include <sys/socket.h>

#include <cerrno>

#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::size_t kLongestReply = std::size_t{16} << 20;
constexpr std::size_t kQuotedErrors = 400;  // bytes
constexpr int kStopCheckMs = 50;

}  // namespace

Result<Coprocess> Coprocess::start(SubprocessOptions options) {
  // Unlike a pipe, a socket can be written to without the risk of SIGPIPE.
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0) return fail_errno(errno, "socketpair");
  UniqueFd ours(ends[0]);
  const UniqueFd theirs(ends[1]);
  ZQ_TRY(Pipe output, pipe_from_child());
  ZQ_TRY(Pipe errors, pipe_from_child());
  options.stdio = {theirs.get(), output.write.get(), errors.write.get()};
  options.group = SubprocessOptions::Group::kNew;
  ZQ_TRY(Subprocess child, Subprocess::start(options));
  return Coprocess(std::move(child), std::move(ours), std::move(output.read), std::move(errors.read));
}

Coprocess::Coprocess(Subprocess child, UniqueFd input, UniqueFd output, UniqueFd errors)
    : child_(std::move(child)), input_(std::move(input)), output_(std::move(output)), errors_(std::move(errors)) {}

Result<std::string> Coprocess::exchange(std::string line, Nanos timeout, const std::stop_token& stop) {
  send(std::move(line));
  return await_reply(timeout, stop);
}

Result<std::string> Coprocess::await_reply(Nanos timeout, const std::stop_token& stop) {
  const MonoTime deadline = mono_now() + timeout;
  while (!stop.stop_requested()) {
    std::array<pollfd, 4> ready = waits();
    (void)::poll(ready.data(), ready.size(), kStopCheckMs);
    ZQ_TRY(std::optional<std::string> reply, receive());
    if (reply) return std::move(*reply);
    if (mono_now() >= deadline) {
      return fail(ErrorCode::kTimeout, "did not reply within {}{}", format_duration(timeout), last_errors());
    }
  }
  return fail(ErrorCode::kCancelled, "was stopped");
}

std::array<pollfd, 4> Coprocess::waits() const {
  return {{{child_.handle(), POLLIN, 0},
           {unsent_.empty() ? -1 : input_.get(), POLLOUT, 0},
           {output_.get(), POLLIN, 0},
           {errors_.get(), POLLIN, 0}}};
}

Result<std::optional<std::string>> Coprocess::receive() {
  if (!unsent_.empty()) {
    const ssize_t sent = ::send(input_.get(), unsent_.data(), unsent_.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent > 0) unsent_.erase(0, static_cast<std::size_t>(sent));
    if (sent < 0 && errno == EPIPE) unsent_.clear();
  }
  // Check for the exit before reading, so that all output written before the exit is read.
  const bool ended = child_.has_ended();
  drain(output_, printed_, kLongestReply);
  drain(errors_, error_text_, std::string::npos);
  if (error_text_.size() > kQuotedErrors) error_text_.erase(0, error_text_.size() - kQuotedErrors);
  if (const std::size_t end = printed_.find('\n'); end != std::string::npos) {
    std::optional<std::string> reply = printed_.substr(0, end);
    printed_.erase(0, end + 1);
    return reply;
  }
  if (printed_.size() >= kLongestReply) return fail(ErrorCode::kUnavailable, "printed a line of more than 16 MiB");
  if (!ended) return std::optional<std::string>();
  child_.kill_group();
  const int status = child_.wait();
  return fail(ErrorCode::kUnavailable, "exited with status {}{}", status, last_errors());
}

std::string Coprocess::last_errors() const {
  std::string text = to_plain_text(trim(error_text_));
  replace_all(text, "\n", " ");
  return text.empty() ? "" : " (" + text + ")";
}

}  // namespace zq
