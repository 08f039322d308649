// Reads the keys of one writer through the member on this node, which finds a replica that has silently diverged.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <utility>

#include "agent/base/mutex.h"
#include "agent/load/history_log.h"
#include "agent/load/write_target.h"
#include "agent/os/thread.h"

namespace zq {

// The keys that a writer has read back, and that every member must therefore have.
struct KeyList {
  std::string prefix;
  std::string start;                                             // of each name; a sequence number follows
  std::vector<std::pair<std::size_t, std::size_t>> ranges = {};  // the first and the last number, in ascending order
  // The names of further keys, whatever their state, and of a key that was written after they had been read back.
  std::vector<std::string> compared = {};
  std::string marker = {};

  // `sequence` must be greater than all before.
  void add(std::size_t sequence);
  [[nodiscard]] std::vector<std::string> names() const;
  [[nodiscard]] nlohmann::json report() const;
  // Inverts report(). Malformed text gives nullopt.
  [[nodiscard]] static std::optional<KeyList> parse(const std::string& text);
};

// These return the name of a writer's key, and the value that it writes there.
[[nodiscard]] std::string written_name(const std::string& start, std::size_t sequence);
[[nodiscard]] std::string written_value(const std::string& name);

// Reads keys of one writer, whose names begin with `start`, from the back of `unread`. `take` gets each result as an
// operation of ClientKind::kChanges. `kind` is kRead or kReadLocal. `by_key` says that the client reads one key with
// each request. After an error, `unread` has the keys that are left.
Status read_keys(WriteTarget& target, OperationKind kind, const std::string& start, bool by_key,
                 std::vector<std::string>& unread, const std::function<void(const Operation&)>& take);

// Waits on a thread of its own until the member has the newest key. It has then caught up, so any older key that it
// lacks is lost. Only the reads of the compared keys are part of the history.
class MemberCheck {
 public:
  struct State {
    std::optional<std::size_t> missing = {};  // set when the check is complete
    std::optional<Error> obstacle = {};       // why the latest attempt did not get on
  };
  // Returns a client for the list's prefix. The check's thread calls it.
  using Open = std::function<Result<std::unique_ptr<WriteTarget>>(const std::stop_token&)>;

  // `by_key` says that the client reads one key with each request. `history` must outlive the check.
  MemberCheck(KeyList keys, bool by_key, Open open, HistoryLog& history);

  [[nodiscard]] State state() const;
  void request_stop() { thread_.request_stop(); }

 private:
  void run(const std::stop_token& stop);
  // Continues with the first key that has not been read.
  Status read_rest(WriteTarget& target);
  void publish(State state);

  const KeyList keys_;
  const bool by_key_;
  const Open open_;
  HistoryLog& history_;
  std::vector<std::string> unread_ = keys_.names();  // used only by thread_, like the next three
  std::vector<std::string> uncompared_ = keys_.compared;
  bool has_caught_up_ = false;
  std::size_t missing_ = 0;
  mutable Mutex mutex_;
  State state_ ZQ_GUARDED_BY(mutex_);
  Thread thread_;  // declared last, because it uses the other members
};

}  // namespace zq
