// The crash matrix: which failure hits which process at which step of a run, and which verdicts are allowed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace zq::e2e {

enum class Blow { kKill, kStop, kHungDisk, kFullDisk, kNoMemory, kReboot };
enum class Victim { kAgent, kGuardian, kController };
enum class Step {
  kPreflight,
  kDescribe,
  kArming,
  kBaseline,
  kWaiting,  // for the fault's start, with the fault schedules loaded
  kFault,
  kHealing,
  kRecovery,
  kDisarm,
  kJudging,
};

[[nodiscard]] std::string_view to_string(Victim victim);

struct Cell {
  Blow blow;
  Victim victim;
  Step step;

  [[nodiscard]] std::string name() const;  // "Kill_Agent_Arming"
  // Tells whether the disturbance ends before the run does; otherwise the victim has died.
  [[nodiscard]] bool passes() const {
    return blow == Blow::kStop || blow == Blow::kHungDisk || blow == Blow::kFullDisk;
  }
  // Verdicts that the run may get, as the store has them ("unknown": none). Of several causes the
  // first one on the machine decides. Empty if the cell has no meaning.
  [[nodiscard]] std::vector<std::string> verdicts() const;
};

// Returns the cells that have a meaning.
[[nodiscard]] std::vector<Cell> cells();

// The matrix as docs/testing.md has it, between two marks.
inline constexpr const char* kCrashesBegin = "<!-- crashes, written by tests/e2e/crash -->\n";
inline constexpr const char* kCrashesEnd = "<!-- end of the crashes -->\n";
[[nodiscard]] std::string crash_document();

}  // namespace zq::e2e
