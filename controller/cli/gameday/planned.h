// Loads a game day file with its cluster and experiments, and plans them for `gameday plan` and `gameday run`.
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/campaign/catalogue.h"
#include "controller/gameday/windows.h"
#include "controller/plan/plan.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/gameday/gameday.h"
#include "results/answer/survive_answer.h"
#include "results/store/game_days.h"

namespace zq {

// A step of an [[experiment]] with `survive` or `failover`.
struct GameDayStep : ZoneCase {
  SurviveSpec spec = {};
  bool outlasts_failure = false;               // see SurviveStep
  std::string why_not = {};                    // likewise
  std::optional<std::size_t> experiment = {};  // its index in the game day, unless it is left out
};

struct PlannedGameDay {
  GameDay day;
  Cluster cluster;
  std::vector<CatalogueEntry> experiments;  // in the file's order, each with its blast radius
  BlastRadius blast;                        // combined blast radius of all experiments
  Nanos lasts{};                            // estimated duration, including pauses
  // One message for each guard (abort condition of the game day) that an experiment's own faults violate.
  std::vector<std::string> self_defeating;
  std::vector<GameDayStep> steps;
};

// Returns the path of the built-in game day `name` ("first"), or `name` itself if it is not built in.
[[nodiscard]] std::string game_day_file(const std::string& name);
// Reads a game day file, if it passes check_trusted().
Result<GameDay> read_trusted_game_day(const std::string& path);

// Resolves a path in a game day file relative to that file's directory. Returns built-in names unchanged.
[[nodiscard]] std::string seen_from(const GameDay& day, const std::string& name);

// Loads and plans a game day, and injects no fault. `file` is resolved by game_day_file(). Fails with kInput
// or kRefused and the position of the mistake, which may be in a referenced file.
Result<PlannedGameDay> plan_game_day(const std::string& file, const ClusterLimits& flags = {});

// Returns the estimated duration of each experiment.
[[nodiscard]] std::vector<Nanos> lengths_of(const PlannedGameDay& planned);
// Returns the estimated duration of the first experiment, or 0 if planning fails (`gameday run` reports why).
[[nodiscard]] Nanos first_lasts(const std::string& file);

// Fails with kInput if the game day has future time windows, but none is long enough for its longest experiment.
Status check_lengths(const PlannedGameDay& planned, std::chrono::sys_seconds now);

// Returns the answers of the steps: one each for zones, regions and stores, if there are such steps. A step whose run
// is missing or unreadable counts as not run.
[[nodiscard]] std::vector<SurviveAnswer> read_answers(const PlannedGameDay& planned, const GameDayRecord& record,
                                                      const Store& store);

// Renders the plan as text or as JSON. `window` says whether the game day may run now.
[[nodiscard]] std::string describe(const PlannedGameDay& planned, const WindowAnswer& window);
[[nodiscard]] nlohmann::json as_json(const PlannedGameDay& planned, const WindowAnswer& window);

}  // namespace zq
