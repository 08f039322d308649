// Shows the progress of a game day: as a live screen on a terminal, otherwise as plain lines.
#pragma once

#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/mutex.h"
#include "controller/cli/gameday/planned.h"
#include "controller/cli/live/runs.h"
#include "controller/cli/live/screen.h"
#include "controller/cli/live/standings.h"
#include "controller/gameday/runner.h"

namespace zq {

class GameDayProgress final : public GameDayListener {
 public:
  // `out`, `planned` and `runs` must outlive this object. `db` is the results file. `stop` signals the user's
  // interrupt.
  GameDayProgress(std::FILE* out, const PlannedGameDay& planned, LiveRuns& runs, std::string db,
                  std::vector<Deviation> deviations, std::stop_token stop);

  void began(std::size_t experiment) override;
  void ended(std::size_t experiment, const GameDayExperimentRecord& record) override;
  void waits(const std::string& why, std::int64_t until_wall_ns) override;
  void note(const std::string& text) override;

  // Prints a permanent line above the live screen.
  void print(const std::string& line);
  // Calls `run` with a listener that displays the progress of that experiment.
  Result<RunOutcome> follow(std::size_t experiment, const std::function<Result<RunOutcome>(RunListener&)>& run);

 private:
  // Returns the lines of the live screen. Runs on the screen's thread.
  std::vector<std::string> lines();

  std::FILE* const out_;
  const PlannedGameDay& planned_;
  const std::stop_token stop_;
  const bool color_;
  LiveRuns& runs_;
  LiveStandings standings_;
  Mutex mutex_;
  std::size_t experiment_ ZQ_GUARDED_BY(mutex_) = 0;
  std::string waits_for_ ZQ_GUARDED_BY(mutex_);  // what the game day is waiting for; empty while an experiment runs
  std::int64_t until_wall_ns_ ZQ_GUARDED_BY(mutex_) = 0;
  // Null without a terminal. Declared last because its thread uses the members above.
  std::unique_ptr<LiveScreen> screen_;
};

}  // namespace zq
