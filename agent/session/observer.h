// Buffers query results for an Observe stream. It forwards changed results, sends short confirmations for unchanged
// ones, and holds a bounded amount while the controller does not read.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <variant>
#include <vector>

#include "agent.pb.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/query/engine.h"

namespace zq {

class Observer {
 public:
  // Results that would make the buffer exceed `max_bytes` are dropped and counted.
  explicit Observer(std::size_t max_bytes = 64U << 20);

  // Adds a result from the query engine. Never blocks. Returns false if the buffer is full. A rejected stream event
  // does not count as dropped, because its stream restarts and reports that.
  bool add(zonequake::Observation observation, QueryNews news = QueryNews::kResult);
  // Forgets the queries that are not in the set, so that they start without history if they are added again.
  void keep_only(const zonequake::QuerySet& set);
  // Waits for data and returns a batch of about 1 MB at most, unless one observation is larger. Returns an empty batch
  // if `stop` is requested.
  [[nodiscard]] zonequake::ObservationBatch take(const std::stop_token& stop);

  // Prepares for a disconnection of the controller. From now on, "result unchanged" messages are queued in order with
  // the results, so that they cover the whole period, until take() returns a batch with `caught_up`.
  void keep_all();
  // Queues path probe counts for the controller. Does nothing unless keep_all() has prepared for a disconnection.
  void add_paths(zonequake::PathsReply counts);
  // Returns true from keep_all() until take() has returned the whole backlog.
  [[nodiscard]] bool keeps_all() const;

 private:
  struct Query {
    zonequake::Observation sent;       // the last forwarded result
    std::int64_t reported_at_ns = 0;   // time of the query's latest result that was sent
    std::int64_t confirmed_at_ns = 0;  // when the result last repeated; 0 = already reported
    std::int64_t took_ns = 0;          // duration of the query's latest unchanged attempt
    // This query's queued "result unchanged" message. Later equal results update it while no newer entry follows it.
    zonequake::Confirmation* kept = nullptr;
  };
  using QueuedMessage = std::variant<zonequake::Observation, zonequake::Confirmation, zonequake::PathsReply>;

  void confirm(Query& query, const zonequake::Observation& again) ZQ_REQUIRES(mutex_);
  void keep(const std::string& id, Query& query, std::int64_t at_ns) ZQ_REQUIRES(mutex_);
  void queue_result(Query& query, zonequake::Observation observation) ZQ_REQUIRES(mutex_);
  // Queues the message if it fits, and otherwise counts it as dropped.
  bool try_queue(QueuedMessage message) ZQ_REQUIRES(mutex_);
  void move_first(zonequake::ObservationBatch& batch) ZQ_REQUIRES(mutex_);

  const std::size_t max_bytes_;
  mutable Mutex mutex_;
  std::condition_variable_any wake_;
  std::map<std::string, Query> queries_ ZQ_GUARDED_BY(mutex_);
  std::map<std::string, std::int64_t> pauses_ns_ ZQ_GUARDED_BY(mutex_);  // by query: how long a result stays valid
  std::deque<QueuedMessage> waiting_ ZQ_GUARDED_BY(mutex_);
  std::size_t waiting_bytes_ ZQ_GUARDED_BY(mutex_) = 0;
  std::size_t confirmations_ ZQ_GUARDED_BY(mutex_) = 0;  // queries with confirmed_at_ns
  std::uint64_t dropped_ ZQ_GUARDED_BY(mutex_) = 0;
  bool keeps_all_ ZQ_GUARDED_BY(mutex_) = false;
};

// The queries that one controller runs on this node. They outlive the gRPC stream during a planned disconnection.
struct QuerySession {
  // The arguments are those of QueryEngine.
  explicit QuerySession(const std::string& load_program, ConnectRule rule = {});

  Observer observer;
  std::stop_source clients;  // stops the clients
  QueryEngine engine;        // feeds the observer
};

// Tracks the existing QuerySession objects, so that the load they generate can be stopped. Not thread-safe.
class QuerySessions {
 public:
  void add(const std::string& run, const std::shared_ptr<QuerySession>& query_session);
  // Ends the clients of that run, or of all runs if it is empty. Does not wait.
  void end_clients(const std::string& run = {});

 private:
  struct SessionEntry {
    std::string run;
    std::weak_ptr<QuerySession> query_session;
    std::stop_source clients;
  };
  std::vector<SessionEntry> known_;
};

// Returns whether two results of a query are equivalent, ignoring times and the wording of connection errors.
[[nodiscard]] bool is_same_result(const zonequake::Observation& a, const zonequake::Observation& b);

}  // namespace zq
