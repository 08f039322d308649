// A ReadOnlySession of MySQL or MariaDB. It makes the session's transactions read-only after each login, and reports
// a refused write with a replica's error, 1290.
#pragma once

#include <memory>

#include "agent/load/read_only/read_only_session.h"

namespace zq {

[[nodiscard]] std::unique_ptr<ReadOnlySession> read_only_mysql();

}  // namespace zq
