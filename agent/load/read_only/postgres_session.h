// A ReadOnlySession of PostgreSQL. Its startup message makes the server refuse writes with a standby's error, 25006.
#pragma once

#include <memory>

#include "agent/load/read_only/read_only_session.h"

namespace zq {

[[nodiscard]] std::unique_ptr<ReadOnlySession> read_only_postgres();

}  // namespace zq
