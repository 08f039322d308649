#include "controller/run/processes/undo_check.h"

#include <fmt/format.h>

#include <utility>

namespace zq {

std::string describe_hook_exit(std::optional<int> code, Nanos timeout) {
  if (code) return fmt::format("exit code {}", *code);
  return fmt::format("it timed out after {} and was killed", format_duration(timeout));
}

Nanos UndoCheck::limit(bool is_for_zone, Nanos timeout) {
  constexpr int kTimeoutsForZone = 4;
  constexpr int kTimeoutsForNode = 10;  // a machine may need minutes to boot
  return timeout * (is_for_zone ? kTimeoutsForZone : kTimeoutsForNode);
}

void UndoCheck::take(std::optional<int> code, MonoTime started) {
  if (next_ == Next::kWitness) {
    take_witness(code, started);
  } else if (code == 0) {
    next_ = Next::kWitness;
  } else {
    try_again(describe_hook_exit(code, hook_.timeout), started);
  }
}

void UndoCheck::take_witness(std::optional<int> code, MonoTime started) {
  if (code == 0) {
    hook_.may_show_late = false;
    try_again("its witness still detects the hook's effect", started);
  } else if (hook_.is_for_zone && code != 1) {  // a node's witness may fail in any way, or wait for the effect
    try_again(fmt::format("its witness does not show that the hook's effect is gone: {}",
                          describe_hook_exit(code, hook_.timeout)),
              started);
  } else if (!hook_.may_show_late || started - begin_ >= hook_.timeout) {
    doubt_.clear();
    next_ = Next::kProven;
  }
}

void UndoCheck::try_again(std::string doubt, MonoTime started) {
  doubt_ = std::move(doubt);
  // Only the undo of a zone's hook has to be safe to repeat. That of a node's hook may toggle a switch.
  const bool can_go_on = hook_.is_for_zone || next_ == Next::kWitness;
  if (!can_go_on || started - begin_ >= limit()) {
    next_ = Next::kFailed;
  } else if (hook_.is_for_zone) {
    next_ = Next::kUndo;
  }
}

}  // namespace zq
