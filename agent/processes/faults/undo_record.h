// An undo record says what to revert when a node fault ends. journal.h stores the records on disk.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include "agent/base/process_action.h"
#include "agent/base/time.h"

namespace zq {

struct UndoKind {
  std::string_view name;                // in the journal
  ProcessVerb verb;                     // reverts the record
  std::string ProcessAction::* target;  // what the record names
};
// Indexed by ProcessUndoRecord::What.
inline constexpr std::array<UndoKind, 3> kUndoKinds{{
    {"stalled", ProcessVerb::kDiskThaw, &ProcessAction::disk},
    {"paused", ProcessVerb::kResume, &ProcessAction::cgroup},
    {"stopped", ProcessVerb::kStart, &ProcessAction::unit},
}};

struct ProcessUndoRecord {
  // Records are reverted in this order, because each kind can block those after it.
  enum class What {
    kStalled,  // a disk: to be thawed
    kPaused,   // a cgroup: to be resumed
    kStopped,  // a unit that ran, and was stopped or killed: to be started
  };
  What what = What::kPaused;
  std::string name;
  MonoTime from;  // when the process fault starts; there is nothing to revert before it
  auto operator<=>(const ProcessUndoRecord&) const = default;

  [[nodiscard]] const UndoKind& kind() const { return kUndoKinds.at(static_cast<std::size_t>(what)); }
};

}  // namespace zq
