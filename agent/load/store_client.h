// The loop of every client of a store. A client has its own connection, and sends one operation at a time.
#pragma once

#include <atomic>
#include <functional>

#include "agent/load/history_log.h"
#include "agent/load/write_target.h"
#include "agent/os/thread.h"

namespace zq {

// What the clients of one node share. They call the functions on their own threads.
struct ClientContext {
  HistoryLog& history;
  std::function<std::unique_ptr<WriteTarget>(ClientKind)> connect;  // null ends the client
  // Gets each error, and a success once a client has passed its test and has the state that a fault may damage.
  std::function<void(ClientKind, const Status&)> note_result;
  std::string node;   // makes values and keys unique
  std::string start;  // of the names of the keys that no other node uses
  Nanos interval;
  bool can_delete;
  std::stop_token abort;                   // ends all waiting
  std::atomic<std::uint64_t> named = 0;    // keys and values so far
  std::atomic<std::uint64_t> flooded = 0;  // acknowledged writes of the flood
  // The last revision of the watched register that this node has written, and that its watch has reported; 0 = none.
  std::atomic<std::int64_t> written = 0, watched = 0;
};

// Only request_stop() is thread-safe. The other methods belong to the script while that runs.
class StoreClient {
 public:
  // Takes one turn, and returns the least time from its start to that of the next.
  using Script = std::function<Nanos(StoreClient&)>;

  // `shared` must outlive the client.
  StoreClient(ClientKind kind, ClientContext& shared) : context(shared), kind_(kind) {}
  ~StoreClient() { request_stop(); }

  // Repeats the script until a stop request. start() connects and does that on a thread of its own.
  void run(const Script& script);
  void start(Script script);
  void request_stop() { stop_.request_stop(); }
  void join() { thread_.join(); }

  // Replaces the connection. If that fails, it keeps the old one and returns false.
  bool connect();
  void disconnect() { target_.reset(); }
  [[nodiscard]] WriteTarget& target() const { return *target_; }
  // Performs and records an operation, and returns it with its result.
  Operation perform(Operation operation);
  // Performs an operation that is no part of the history.
  Result<Operation> send(Operation operation);
  // Fails unless such a read returns `wanted`.
  Status expect(const std::string& key, const std::optional<std::string>& wanted);
  // Reports the result of the client's test, and returns whether it has passed.
  bool note_test(const Status& tested = {});
  [[nodiscard]] bool is_tested() const { return is_tested_; }
  // Returns false as soon as the client has to stop.
  bool pause(Nanos time);
  [[nodiscard]] bool is_stopping() const { return stop_.stop_requested(); }

  ClientContext& context;
  std::vector<std::string> keys;  // the names of those that the script wants to be read back and deleted

 private:
  Status exchange(Operation& operation);

  const ClientKind kind_;
  std::unique_ptr<WriteTarget> target_;
  bool is_tested_ = false;
  std::stop_source stop_;
  const std::stop_callback<std::function<void()>> on_abort_{context.abort, [this] { request_stop(); }};
  Thread thread_;  // declared last, because it uses the other members
};

}  // namespace zq
