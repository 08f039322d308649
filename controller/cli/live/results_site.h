// The web site over a results store, which `zonequake serve` serves and `zonequake report --format site` writes.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "experiments/format/experiment/deviations.h"
#include "results/server/server.h"
#include "results/store/database.h"
#include "results/store/game_days.h"
#include "results/store/log_mask.h"

namespace zq {

// The site at one instant. Each page is a JSON document, which results/report/web/src/site.ts describes and displays.
// It only reads the store, and a page's name is never used as a path.
class ResultsSite {
 public:
  // Reads the list of runs from an SQLite file or a PostgreSQL server. If there are `selections` (see select_runs()),
  // the site has only their runs.
  static Result<ResultsSite> open(const std::string& db, std::span<const std::string> selections = {});

  // Returns whether the results are a copy in memory, as those of an older release are, of a file that is unchanged.
  [[nodiscard]] bool is_current_copy() const;

  // Sets how much of the logs the pages of runs have.
  void set_log_detail(LogDetail detail) { log_detail_ = detail; }
  // Keeps all log lines out of the pages, even masked ones.
  void leave_out_logs() { shows_logs_ = false; }

  // Returns the names of the index, the runs, the answers, the game days and the explorations, like "run-7.html".
  [[nodiscard]] std::vector<std::string> page_names() const;
  // Returns kNotFound for any other name.
  Result<nlohmann::json> page(const std::string& name);
  // Compares two selections of runs. Returns kInput if one is malformed or empty.
  Result<nlohmann::json> comparison(const std::vector<std::string>& selections);
  // Returns a run so far, with the provisional status of its expectations and its game day. Without `wanted`, it is
  // the newest run in progress, or else the newest run.
  Result<nlohmann::json> live(std::optional<RunId> wanted, std::span<const Deviation> deviations);

 private:
  using Runs = std::vector<RunRecord>;

  // Returns a store that has at least these runs. It is valid until the next call.
  Result<const Store*> store_with(std::span<const RunRecord> runs);
  [[nodiscard]] nlohmann::json index() const;
  [[nodiscard]] const GameDayRecord* day_of(RunId run) const;
  [[nodiscard]] nlohmann::json day_page(const GameDayRecord& day) const;
  Result<nlohmann::json> run_page(const RunRecord& run);
  Result<nlohmann::json> answer_page(const Runs& steps);
  Result<nlohmann::json> exploration_page(const Runs& trials);

  std::optional<ResultsServer> server_;
  std::optional<Store> store_;
  std::vector<FileVersion> files_;            // that it was read from
  Runs runs_;                                 // newest first
  std::vector<GameDayRecord> days_;           // a server has none
  std::map<std::string, Runs> explorations_;  // by page name; oldest trial first
  std::map<std::string, Runs> answers_;       // of `survive`, likewise; a server has none
  LogDetail log_detail_ = LogDetail::kMasked;
  bool shows_logs_ = true;
};

// Returns the page that explains an error.
[[nodiscard]] nlohmann::json error_page(const Error& error);
// Serialises a page without the paths of this machine.
[[nodiscard]] std::string site_json(nlohmann::json page);
// Returns a page as HTML. Only a page that `is_served` offers the live view and new comparisons.
[[nodiscard]] std::string site_html(nlohmann::json page, bool is_served);

}  // namespace zq
