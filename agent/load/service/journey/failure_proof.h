// Shows that a service's command or client program can fail. Many scripts exit with 0 whatever they have seen.
#pragma once

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/query/http.h"

namespace zq {

// Runs one request while the program cannot reach anything, and blocks until that has ended or is late. Fails with
// kInput if it succeeds. Does nothing unless the query has `proves_failure`, nor once the baseline is over.
Status prove_program_can_fail(const zonequake::Query& query, HttpClient& http);

}  // namespace zq
