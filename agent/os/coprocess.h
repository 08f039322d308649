// A child process that answers each line on its standard input with one line on its standard output.
#pragma once

#include <poll.h>

#include <array>
#include <optional>
#include <stop_token>
#include <string>

#include "agent/os/subprocess.h"

namespace zq {

// Owns the child, and kills its process group on destruction. Not thread-safe.
class Coprocess {
 public:
  // Starts the child in a process group of its own, ignoring `options.stdio`. Fails like Subprocess::start().
  static Result<Coprocess> start(SubprocessOptions options);

  // Sends `line` and returns the reply, both without the newline. Fails with kCancelled on `stop`, with kTimeout, or
  // with kUnavailable if the child exits or prints over 16 MiB. The message continues a sentence about the child
  // ("exited with status 1") and quotes the end of its standard error. Do not call it again after an error.
  Result<std::string> exchange(std::string line, Nanos timeout, const std::stop_token& stop = {});

  // The steps of exchange() for a caller that must not block: after send(), call receive() whenever one of waits() is
  // ready, until it returns the reply or an error. Unused entries of waits() have the descriptor -1.
  void send(std::string line) { unsent_ = std::move(line) + '\n'; }
  Result<std::optional<std::string>> receive();
  [[nodiscard]] std::array<pollfd, 4> waits() const;
  // Does the rest of exchange() after send().
  Result<std::string> await_reply(Nanos timeout, const std::stop_token& stop);

  // After an error, returns the signal that killed the child, or 0.
  [[nodiscard]] int killed_by() const { return child_.killed_by(); }

 private:
  Coprocess(Subprocess child, UniqueFd input, UniqueFd output, UniqueFd errors);
  [[nodiscard]] std::string last_errors() const;

  Subprocess child_;
  UniqueFd input_, output_, errors_;
  std::string unsent_, printed_, error_text_;
};

}  // namespace zq
