// The agent daemon: starts listening, serves controllers, and leaves the node clean when it stops.
#pragma once

#include <initializer_list>
#include <string>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"
#include "agent/session/configuration.h"

namespace zq {

struct ServeOptions {
  Configuration configuration;
  std::string configured_by;     // configuration file, reloaded on SIGHUP; empty = none
  std::string load_program;      // path of zonequake-load
  std::string netns;             // the entered namespace, as for open_netns(); empty = none
  Configuration from_file = {};  // `configuration` before the command line overrode it
};

// Serves in the calling thread's network namespace until SIGTERM or SIGINT, then heals the node and detaches the gate.
// Call it from main before any other thread starts.
Status serve(const ServeOptions& options);

// Returns a signalfd for the signals. Blocks them and SIGPIPE in this thread and the threads that it starts, so child
// programs must unblock them.
Result<UniqueFd> take_signals(std::initializer_list<int> signals);

}  // namespace zq
