// Runs commands on other machines with the local ssh client, using the user's own configuration and keys.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq {

struct SshTarget {
  std::string host;  // name or address
  std::string user;  // empty: use the ssh configuration
};

struct SshCommand {
  SshTarget target;
  std::string text;
  std::string input = {};  // file for standard input; empty for none
};

// Runs each command on its machine, in parallel, until all finish or `stop` is requested. It never prompts for a
// password. A non-empty `config` replaces ~/.ssh/config. Returns each command's standard output and error, in order, or
// kUnavailable with the last lines of output if the command or the connection failed.
std::vector<Result<std::string>> run_by_ssh(const std::vector<SshCommand>& commands, const std::string& config,
                                            const std::stop_token& stop);

// A local Unix socket that ssh forwards to a socket on another machine.
struct Forward {
  SshTarget target;
  std::string here, there;
};
// Keeps the sockets forwarded until `stop` is requested, and reconnects when a connection ends. `on_ended` then
// receives the forward's index and the reason; several threads may call it.
void forward_by_ssh(const std::vector<Forward>& forwards, const std::string& config, const std::stop_token& stop,
                    const std::function<void(std::size_t, const std::string&)>& on_ended);

}  // namespace zq
