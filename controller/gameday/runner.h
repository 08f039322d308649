// Runs a game day: decides when each experiment may start and when to stop early, and records the results. The clock
// and the cluster are injected, so that tests can simulate whole days instantly.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/gameday/windows.h"
#include "controller/run/runner.h"
#include "controller/verify/diagnosis.h"
#include "experiments/format/gameday/gameday.h"
#include "results/store/game_days.h"
#include "results/store/store.h"

namespace zq {

// A halt by `zonequake halt`.
struct ClusterHalt {
  std::string why, by;
  std::int64_t at_wall_ns = 0;  // on this machine's clock
  bool is_lifted = false;
};

struct ClusterUse {
  std::string holder;              // the run that uses nodes, and its operator; empty if none
  std::vector<ClusterHalt> halts;  // the latest halt of each node that was ever halted
};

// Summarises the agents' replies. `now_wall_ns` is the time at which they replied.
[[nodiscard]] ClusterUse cluster_use(std::span<const NodeDiagnosis> nodes, std::int64_t now_wall_ns);

// An experiment of the game day, in the order of the file.
struct ExpectedRun {
  std::string title, caveat;
  Nanos lasts{};  // an estimate: phase lengths may depend on the live cluster's timeouts
};

// The clock and the cluster of a game day. All functions must be set.
struct GameDayWorld {
  std::function<std::int64_t()> wall_now;  // wall-clock time, like wall_now_ns()
  std::function<Result<WindowAnswer>(std::chrono::sys_seconds, Nanos lasts)> may_run;
  std::function<ClusterUse()> use;
  // Runs the experiment with this index. An error means that no run was recorded.
  std::function<Result<RunOutcome>(std::size_t)> run;
  std::function<Status()> restore;   // like Campaign::restore(): an error forbids further experiments
  std::function<void(Nanos)> sleep;  // may return early, and does so on a stop request
  std::stop_token stop;
};

// Receives the progress of a game day, on the thread that runs it.
class GameDayListener {
 public:
  virtual ~GameDayListener() = default;
  virtual void ended(std::size_t experiment, const GameDayExperimentRecord& record) = 0;
  virtual void waits(const std::string& why, std::int64_t until_wall_ns) = 0;
  virtual void note(const std::string& text) = 0;
};

struct Interruption {
  GameDayRecord day;
  std::int64_t last_sign_wall_ns = 0;  // the controller's last recorded activity
  // True if the interruption is 24 hours old or the allowed time window has closed since. Its results are stale then,
  // so the next start begins a new game day.
  bool is_over = false;
};
// Returns the file's last game day if its controller died and no later start has continued it or recorded its end.
Result<std::optional<Interruption>> interrupted_game_day(const Store& store, const GameDay& day,
                                                         std::int64_t now_wall_ns);

// Runs the game day and returns its record. Fails only if it cannot be recorded. `runs` has one entry for each
// experiment. With `waits`, it waits for a window even if the file skips missed starts. After a recent interruption it
// continues or runs nothing, according to the file's `interrupted` key.
Result<GameDayRecord> run_game_day(const GameDay& day, const std::string& cluster, std::span<const ExpectedRun> runs,
                                   bool waits, Store& store, const GameDayWorld& world, GameDayListener& listener);

}  // namespace zq
