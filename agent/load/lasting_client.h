// The clients whose state is older than a fault and has to live through it: data that changes long after it was
// created, and leases. Each uses keys of its own, and never returns to a key that it has finished with.
#pragma once

#include <functional>

#include "agent/load/history_log.h"
#include "agent/load/write_target.h"
#include "agent/os/thread.h"

namespace zq {

// Runs one task on a thread and a connection of its own.
class LastingClient {
 public:
  // kChange is the client ClientKind::kChanges. The other two together are ClientKind::kLeases.
  enum class Task { kChange, kRenew, kAbandon };
  // The functions are called on the client's thread.
  struct Context {
    HistoryLog& history;
    std::function<std::unique_ptr<WriteTarget>()> connect;  // null ends the client
    // Gets each error, and a success once the client has passed its test and has the state that a fault may damage.
    std::function<void(ClientKind, const Status&)> note_result;
    std::string start;  // of each key's name; unique among all nodes
    Nanos interval;
    bool can_delete;
    std::stop_token abort;  // also ends the wait for an expiry
  };
  LastingClient(Task task, Context context);
  ~LastingClient() { request_stop(); }

  // After this, the client still waits up to 25 s for the expiry of a lease that it has abandoned.
  void request_stop() { stop_.request_stop(); }
  // Waits for the client's end. Returns the names of the keys that it has written, or has seen expire. Call it once.
  [[nodiscard]] std::vector<std::string> finish();

 private:
  void change_keys();
  Status test_changes(const std::string& name);
  void use_lease();
  // Each returns true if the client was stopped while it had the lease.
  bool keep_renewing(const Operation& lock);
  bool stay_idle();
  Status test_lease(const Operation& lock);
  void await_expiry(const std::string& name);
  // Performs and records an operation, and returns it with its result.
  Operation perform(Operation operation);
  // Fails unless a read, which is not recorded, returns `wanted`.
  Status expect(const std::string& name, const std::optional<std::string>& wanted);
  // Each returns false when the client has to end.
  bool pause(Nanos time);
  bool pause_despite_stop(Nanos time);
  std::string new_name();

  const Task task_;
  const ClientKind kind_;
  const Context context_;
  std::unique_ptr<WriteTarget> target_;
  std::vector<std::string> names_;  // see finish()
  std::size_t next_number_ = 0;
  bool is_tested_ = false;
  MonoTime give_up_at_ = MonoTime::max();
  std::stop_source stop_;
  Thread thread_;  // declared last, because it uses the other members
};

}  // namespace zq
