// The driver of a service with steps, a program or a store: it runs the journeys, and reads their writes back.
//
// This folder runs journeys, whose steps are HTTP requests, programs or calls to a store. It also handles their
// sessions and streams.
#pragma once

#include <memory>

#include "agent/load/service/open_loop.h"
#include "agent/query/http.h"

namespace zq {

// Both arguments must outlive the driver. It follows the query's `reads_back`. If the journey's `settle_ms` then
// becomes 0, the run has ended early, and the driver only removes the writes.
[[nodiscard]] std::unique_ptr<RequestDriver> make_journey_driver(const zonequake::Query& query, HttpClient& http);

// Runs one journey in a new session, proves its read-back, and removes its writes. The report has the exchanges, in
// which secrets are masked, and a failure if there was one.
[[nodiscard]] zonequake::Observation try_journey(const zonequake::Query& query, HttpClient& http);

}  // namespace zq
