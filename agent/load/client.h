// The clients that system files describe: a program that speaks JSON lines, or templates of HTTP requests.
// docs/systems.md specifies both.
//
// This folder is zonequake-load, the unprivileged program that runs all test clients and the canary.
#pragma once

#include "agent/load/write_target.h"

namespace zq {

// Starts the client that `options.given` describes. Its read() returns only the key with exactly the given name. So
// does its clean() remove only that key, unless the client has the operation "clean".
Result<std::unique_ptr<WriteTarget>> open_client(WriteTargetOptions options);

}  // namespace zq
