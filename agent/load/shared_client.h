// The clients that use the same keys on all nodes, beside a write workload: reads, registers, watches, locks and the
// flood.
#pragma once

#include <atomic>
#include <functional>
#include <random>

#include "agent/load/history_log.h"
#include "agent/load/write_target.h"
#include "agent/os/thread.h"

namespace zq {

// The flood needs several clients, because each waits for the commit of its write.
inline constexpr int kFloodClients = 4;

// The last revision of the watched register that this node has written, and that its watch has reported; 0 = none.
struct WatchProgress {
  std::atomic<std::int64_t> written = 0, reported = 0;

  // Waits, while the clients go on, until the watch has reported a write that is newer than this call. It gives up
  // after a time that lets the history tell a silent watch from a slow one.
  void await_watch(const std::stop_token& stop) const;
};

// Runs one client on a thread of its own. It never repeats a write, and every value that it writes is unique.
class SharedClient {
 public:
  struct SharedState {
    HistoryLog& history;
    WatchProgress& progress;
    std::atomic<std::uint64_t>& flooded;                         // acknowledged writes of the flood
    std::function<void(ClientKind, const Status&)> note_result;  // called on the client's thread
    std::string node;                                            // makes values and keys unique
    Nanos interval;
  };
  // `target` has the key prefix that all nodes share.
  SharedClient(ClientKind kind, std::unique_ptr<WriteTarget> target, SharedState shared);

  void request_stop() { stop_.request_stop(); }
  // Waits for the operation in progress.
  ~SharedClient();

 private:
  void use_register();
  void watch();
  void use_lock();
  void flood();
  void try_read();
  // Performs and records an operation, and returns it with its result.
  Operation perform(Operation operation);
  // Returns false as soon as the client has to stop.
  bool pause_until(MonoTime time);
  std::string new_value();

  const ClientKind kind_;
  const std::unique_ptr<WriteTarget> target_;
  const SharedState shared_;
  std::minstd_rand random_{std::random_device()()};
  std::uint64_t values_ = 0;
  std::stop_source stop_;
  Thread thread_;  // declared last, because it uses the other members
};

// Deletes the keys that clients of this kind use. `target` has the shared prefix. Stop all clients of this node first,
// so that their history ends before the deletion.
Status delete_shared_keys(ClientKind kind, WriteTarget& target);

}  // namespace zq
