// Reads curl commands as browsers copy them, for bash and for Windows' cmd, and as people type them. It runs nothing.
#pragma once

#include "agent/base/error.h"
#include "experiments/format/recording/recording.h"

namespace zq::recording {

// Returns the request of each command in the text. Fails with kInput for what it cannot do as curl or the shell would,
// such as an unknown option or a variable. No message quotes a value.
Result<std::vector<Exchange>> parse_curl_commands(std::string_view text);

}  // namespace zq::recording
