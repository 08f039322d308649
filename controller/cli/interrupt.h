// Turns Ctrl-C, Ctrl-\ (SIGQUIT), SIGTERM and the loss of the terminal (SIGHUP) into a stop token.
#pragma once

#include <stop_token>

namespace zq {

// Returns the process-wide stop token and installs the signal handlers on first use. The first signal requests a stop.
// Later ones request repeated_stop(), and print that cleanup continues, because exiting early would not heal faults
// sooner. Child processes get default signal handling (handlers do not survive exec, and no signal is blocked).
std::stop_token interrupt_token();

}  // namespace zq
