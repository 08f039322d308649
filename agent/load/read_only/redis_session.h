// A ReadOnlySession of Redis or Valkey. It renames each write to a command that does not exist, and turns the error
// into a replica's READONLY. So the server keeps the order of a pipeline, and aborts a transaction, as a replica does.
#pragma once

#include <memory>

#include "agent/load/read_only/read_only_session.h"

namespace zq {

[[nodiscard]] std::unique_ptr<ReadOnlySession> read_only_redis();

}  // namespace zq
