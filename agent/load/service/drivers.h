// The kinds of a service's request: HTTP and gRPC, a TCP connection, and a journey.
#pragma once

#include <memory>

#include "agent/load/service/open_loop.h"
#include "agent/query/http.h"

namespace zq {

// Returns the driver for a query that has passed OpenLoop::check(). `http` must outlive it.
[[nodiscard]] std::unique_ptr<RequestDriver> make_driver(const zonequake::Query& query, HttpClient& http);

// Sends the service's request or journey once, for ServiceClient::is_trial.
[[nodiscard]] zonequake::Observation try_request(const zonequake::Query& query, HttpClient& http);

}  // namespace zq
