// Decides when a hook's undo is proven: its `witness` command must no longer detect the hook's effect. It does no I/O.
#pragma once

#include <optional>
#include <string>

#include "agent/base/time.h"

namespace zq {

// Says how a hook's command has ended: with the exit code `code`, or without one after `timeout`.
[[nodiscard]] std::string describe_hook_exit(std::optional<int> code, Nanos timeout);

// Follows the commands of one undo, which starts with the undo command itself.
class UndoCheck {
 public:
  enum class Next { kUndo, kWitness, kProven, kFailed };

  struct Hook {
    bool is_for_zone = false;
    Nanos timeout{};  // of each command
    // A provider's replies may lag behind. Unless the witness has detected the effect, it may not show it yet.
    bool may_show_late = false;
  };

  // Returns how long an undo is tried. Its last commands may end later.
  [[nodiscard]] static Nanos limit(bool is_for_zone, Nanos timeout);

  UndoCheck(Hook hook, MonoTime begin) : hook_(hook), begin_(begin) {}

  // Takes the end of the command that next() had named. `code` is its exit code, or unset if it timed out. Limits apply
  // to the time at which it `started`, because it may have seen the state of that time.
  void take(std::optional<int> code, MonoTime started);
  [[nodiscard]] Next next() const { return next_; }
  // Returns why the undo is not proven so far. It is empty while all commands have ended as they should.
  [[nodiscard]] const std::string& doubt() const { return doubt_; }
  [[nodiscard]] Nanos limit() const { return limit(hook_.is_for_zone, hook_.timeout); }

 private:
  void take_witness(std::optional<int> code, MonoTime started);
  void try_again(std::string doubt, MonoTime started);

  Hook hook_;
  MonoTime begin_;
  Next next_ = Next::kUndo;
  std::string doubt_;
};

}  // namespace zq
