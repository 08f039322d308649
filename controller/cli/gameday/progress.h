// Prints the progress of a game day, and of each run as `zonequake run` does.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>

#include "controller/cli/gameday/planned.h"
#include "controller/cli/live/runs.h"
#include "controller/gameday/runner.h"

namespace zq {

class GameDayProgress final : public GameDayListener {
 public:
  // `out`, `planned` and `runs` must outlive this object.
  GameDayProgress(std::FILE* out, const PlannedGameDay& planned, LiveRuns& runs)
      : out_(out), planned_(planned), runs_(runs) {}

  void ended(std::size_t experiment, const GameDayExperimentRecord& record) override;
  void waits(const std::string& why, std::int64_t until_wall_ns) override;
  void note(const std::string& text) override;

  void print(const std::string& line);
  // Calls `run` with a listener that displays the progress of that experiment.
  Result<RunOutcome> follow(std::size_t experiment, const std::function<Result<RunOutcome>(RunListener&)>& run);

 private:
  std::FILE* const out_;
  const PlannedGameDay& planned_;
  LiveRuns& runs_;
};

}  // namespace zq
