// Runs the queries of a QuerySet on one background thread and passes each result to a sink. An agent has one engine for
// each controller that observes its node. All clients run in zonequake-load, as child processes.
//
// This folder has the generic queries: HTTP, TCP, commands and event streams. It also starts zonequake-load.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>

#include "agent.pb.h"
#include "agent/query/client_process.h"
#include "agent/query/http.h"

namespace zq {

enum class QueryNews {
  kResult,  // result of an attempt; can be skipped if it equals the previous one
  kTimed,   // result of a query that measures latency (Query.timed, Query.service); never skipped
  kEvent,   // a stream event or the end of a stream; never skipped
  kAlive,   // a stream is still open; only the query's ID and the time are set
};

// Returns the query set's pre-resolved host names. Skips invalid addresses; queries of a name left with none fail.
[[nodiscard]] PinnedNames names_of(const zonequake::QuerySet& set);

class QueryEngine {
 public:
  // Receives a result and returns whether it accepted it. If it rejects a stream event, the engine closes the stream,
  // reports the overflow once the sink accepts results again, and then reopens the stream.
  using Sink = std::function<bool(zonequake::Observation, QueryNews)>;

  // Starts the engine's thread, which calls `sink` with one result at a time, in order (at_mono_ns never decreases for
  // a query), and never after stop(). `sink` must not block for long or call the engine. `load_program` is the path of
  // zonequake-load. `rule` restricts the addresses of all queries except clients. A stop request on `no_clients`
  // ends all clients, regardless of set_queries(), and they are FAILED from then on.
  explicit QueryEngine(Sink sink, std::string load_program = {}, ConnectRule rule = {}, std::stop_token no_clients = {},
                       ClientPlace place = {});
  ~QueryEngine();  // calls stop()
  QueryEngine(const QueryEngine&) = delete;
  QueryEngine& operator=(const QueryEngine&) = delete;

  // Replaces the set of queries, matched by ID: unchanged queries continue, changed ones restart, and missing ones stop
  // without a result. If two queries have the same ID, the last one wins. Thread-safe; returns before the change
  // applies.
  // A query runs immediately and then every interval_ms, start to start, without overlapping itself; with `backs_off`
  // it pauses after a slow attempt. A result arrives within about timeout_ms. An interval or timeout of 0 means 1000
  // ms. A query that cannot run (invalid URL, unknown kind, path too long) yields FAILED at each interval.
  // A `load` reports once a second. Turning its read_back on keeps it running, but a client that starts with
  // read_back has no writes to check and is FAILED. The same holds for input_lines.
  void set_queries(const zonequake::QuerySet& set);

  // Stops all queries, kills the commands of exec queries and joins the thread. Idempotent; the sink must not call it.
  // Takes well under a second, or up to five if a client has to clean up.
  void stop();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace zq
