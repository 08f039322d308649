#include "controller/cli/live/results_site.h"

#include <filesystem>
#include <nlohmann/json.hpp>
#include <ranges>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/explore/cluster_lab.h"
#include "controller/explore/summary.h"
#include "controller/gameday/summary.h"
#include "controller/run/judging.h"
#include "controller/systems/files.h"
#include "results/answer/stored_answer.h"
#include "results/compare/comparison_json.h"
#include "results/compare/selection.h"
#include "results/report/html.h"
#include "results/report/html_template.h"
#include "results/report/report.h"
#include "results/report/services/answer_headline.h"
#include "results/report/services/survival.h"
#include "results/store/logs.h"

namespace zq {
namespace {

std::string label_value(const RunRecord& run, const char* name) {
  const auto found = run.labels.find(name);
  return found == run.labels.end() ? "" : found->second;
}

std::string page_name(const RunRecord& run) { return fmt::format("run-{}.html", run.id); }
std::string page_name(const GameDayRecord& day) { return fmt::format("gameday-{}.html", day.started_wall_ns); }

// Returns the page of the exploration that the run is a trial of, or an empty string.
std::string exploration_of(const RunRecord& run) {
  const std::string name = label_value(run, "explore");
  if (name.empty() || !explore::is_trial(run)) return "";
  return fmt::format("explore-{:x}.html", short_hash(run.setup_hash + name));
}

Result<nlohmann::json> standings_of(const Store& store, RunId id, std::span<const Deviation> deviations) {
  ZQ_TRY(const RunRecord run, store.run(id));
  ZQ_TRY(const Experiment experiment, parse_experiment(run.experiment_text, run.experiment_path, run.cluster_text));
  ZQ_TRY(const auto standings, judge_so_far(store, id, experiment, deviations, mono_now()));
  nlohmann::json all = nlohmann::json::array();
  for (std::size_t i = 0; i < standings.size(); ++i) {
    all.push_back({{"title", experiment.expectations[i].title}, {"standing", to_string(standings[i])}});
  }
  return all;
}

}  // namespace

Result<ResultsSite> ResultsSite::open(const std::string& db, std::span<const std::string> selections) {
  ResultsSite site;
  std::vector<std::set<RunId>> answers;
  if (ResultsServer::is_address(db)) {
    ZQ_TRY(site.server_, ResultsServer::connect(db));
    ZQ_TRY(site.runs_, site.server_->runs());
  } else {
    std::error_code error;  // opening the file reports it
    // The log lies beside the target of a symbolic link.
    site.files_ = {FileVersion(db), FileVersion(std::filesystem::weakly_canonical(db, error).string() + "-wal")};
    ZQ_TRY(site.store_, Store::open_to_read(db));
    ZQ_TRY(site.runs_, site.store_->runs({{}, RunFilter::kAll}));
    ZQ_TRY(site.days_, game_days(*site.store_, site.runs_));
    ZQ_TRY(answers, runs_of_answers(*site.store_));
  }
  if (!selections.empty()) {
    ZQ_TRY(site.runs_, comparison::select_any(selections, std::move(site.runs_)));
    // A game day links to all of its runs.
    std::erase_if(site.days_, [&](const GameDayRecord& day) {
      return std::ranges::any_of(day.experiments, [&](const GameDayExperimentRecord& experiment) {
        return experiment.run && std::ranges::count(site.runs_, *experiment.run, &RunRecord::id) == 0;
      });
    });
  }
  for (const RunRecord& run : std::views::reverse(site.runs_)) {
    if (const std::string name = exploration_of(run); !name.empty() && !run.goes_on())
      site.explorations_[name].push_back(run);
  }
  std::map<RunId, const RunRecord*> shown;
  for (const RunRecord& run : site.runs_) shown[run.id] = &run;
  for (const std::set<RunId>& steps : answers) {
    // An answer has the pages of all its runs.
    if (!std::ranges::all_of(steps, [&](RunId id) { return shown.contains(id); })) continue;
    for (const RunId id : steps) site.answers_[fmt::format("survive-{}.html", *steps.rbegin())].push_back(*shown[id]);
  }
  return site;
}

bool ResultsSite::is_current_copy() const {
  return !server_ && is_in_memory(store_->database()) && std::ranges::all_of(files_, &FileVersion::is_current);
}

std::vector<std::string> ResultsSite::page_names() const {
  std::vector<std::string> names{"index.html"};
  for (const RunRecord& run : runs_) names.push_back(page_name(run));
  for (const GameDayRecord& day : days_) names.push_back(page_name(day));
  for (const auto& [name, trials] : explorations_) names.push_back(name);
  for (const auto& [name, steps] : answers_) names.push_back(name);
  return names;
}

Result<nlohmann::json> ResultsSite::page(const std::string& name) {
  if (name == "index.html") return index();
  if (answers_.contains(name)) return answer_page(answers_.at(name));
  if (explorations_.contains(name)) return exploration_page(explorations_.at(name));
  for (const GameDayRecord& day : days_) {
    if (page_name(day) == name) return day_page(day);
  }
  for (const RunRecord& run : runs_) {
    if (page_name(run) == name) return run_page(run);
  }
  return fail(ErrorCode::kNotFound, "there is no such page; its run may have been pruned");
}

Result<const Store*> ResultsSite::store_with(std::span<const RunRecord> runs) {
  if (server_) {
    ZQ_TRY(store_, server_->fetch(runs));
  }
  if (!shows_logs_) ZQ_RETURN_IF_ERROR(hide_logs(*store_));
  return &*store_;
}

nlohmann::json ResultsSite::index() const {
  nlohmann::json document{{"format", "zonequake-index"}};
  // Repeated runs share their description, which keeps a list of thousands small and quick.
  const auto description = [](const RunRecord* run) {
    return std::tie(run->title, run->caveat, run->cluster_name, run->labels, run->versions);
  };
  std::map<decltype(description(nullptr)), std::size_t> known;
  nlohmann::json& descriptions = document["descriptions"] = nlohmann::json::array();
  nlohmann::json& runs = document["runs"] = nlohmann::json::array();
  for (const RunRecord& run : runs_) {
    const auto [entry, is_new] = known.emplace(description(&run), known.size());
    if (is_new) descriptions.emplace_back(entry->first);
    runs.push_back({run.id, run.started_wall_ns / 1'000'000, verdict_word(run), entry->second});
  }
  nlohmann::json& days = document["days"] = nlohmann::json::array();
  for (const GameDayRecord& day : days_) {
    nlohmann::json verdicts = nlohmann::json::array();
    for (const GameDayExperimentRecord& experiment : day.experiments)
      verdicts.push_back(experiment.verdict ? verdict_word(*experiment.verdict, experiment.reason) : "not run");
    days.push_back({{"page", page_name(day)},
                    {"title", day.title},
                    {"cluster", day.cluster_name},
                    {"started", format_wall(day.started_wall_ns)},
                    {"end", describe_end(day)},
                    {"verdicts", verdicts}});
  }
  nlohmann::json& explorations = document["explorations"] = nlohmann::json::array();
  for (const auto& [name, trials] : explorations_) {
    explorations.push_back({{"page", name},
                            {"title", label_value(trials.front(), "explore")},
                            {"cluster", trials.front().cluster_name},
                            {"started", format_wall(trials.front().started_wall_ns)},
                            {"trials", trials.size()}});
  }
  nlohmann::json& answers = document["answers"] = nlohmann::json::array();
  for (const auto& [name, steps] : answers_) {
    const auto answer = stored_answer(*store_, steps.back().id).value_or(std::nullopt);
    if (!answer) continue;
    answers.push_back({{"page", name},
                       {"title", headline_of(*answer)},
                       {"cluster", answer->cluster},
                       {"started", format_wall(steps.front().started_wall_ns)},
                       {"verdict", to_string(answer->verdict())}});
  }
  return document;
}

const GameDayRecord* ResultsSite::day_of(RunId run) const {
  for (const GameDayRecord& day : days_) {
    if (std::ranges::count(day.experiments, run, &GameDayExperimentRecord::run) > 0) return &day;
  }
  return nullptr;
}

nlohmann::json ResultsSite::day_page(const GameDayRecord& day) const {
  nlohmann::json document = game_day_json(*store_, day);
  document.update({{"format", "zonequake-gameday"}, {"page", page_name(day)}});
  return document;
}

Result<nlohmann::json> ResultsSite::run_page(const RunRecord& run) {
  ZQ_TRY(const Store* store, store_with({&run, 1}));
  ZQ_TRY(nlohmann::json document, report_document(*store, run.id, log_detail_));
  for (const auto& [name, steps] : answers_) {
    if (std::ranges::count(steps, run.id, &RunRecord::id) > 0)
      document["part_of"] = {{"page", name}, {"title", "All runs of survive"}};
  }
  if (const GameDayRecord* day = day_of(run.id))
    document["part_of"] = {{"page", page_name(*day)}, {"title", "Game day: " + day->title}};
  if (const std::string name = exploration_of(run); explorations_.contains(name))
    document["part_of"] = {{"page", name}, {"title", "Exploration: " + run.labels.at("explore")}};
  return document;
}

Result<nlohmann::json> ResultsSite::answer_page(const Runs& steps) {
  ZQ_TRY(const Store* store, store_with(steps));
  ZQ_TRY(std::optional<SurviveAnswer> answer, stored_answer(*store, steps.back().id));
  if (!answer) return fail(ErrorCode::kInput, "the answer is damaged, or from a newer version of zonequake");
  ZQ_TRY(const Survival survival, Survival::load(*store, *std::move(answer)));
  nlohmann::json document = survival.json();
  ZQ_TRY(document["pages"], pages_of_runs(survival, *store, log_detail_));
  return document;
}

Result<nlohmann::json> ResultsSite::exploration_page(const Runs& trials) {
  ZQ_TRY(const Store* store, store_with(trials));
  const auto valid = std::ranges::find_if(trials, says_something, &RunRecord::verdict);
  if (valid == trials.end()) return fail(ErrorCode::kInput, "the exploration has no valid trial");
  ZQ_TRY(const RunRecord run, store->run(valid->id));
  ZQ_TRY(const Cluster cluster, parse_cluster_offline(run.cluster_text, run.cluster_path));
  ZQ_TRY(explore::Subject subject, explore::choose_subject(cluster, label_value(run, explore::kSubjectLabel)));
  const Runs newest_first(trials.rbegin(), trials.rend());
  ZQ_TRY(const explore::RecordedSearch recorded, explore::read_search(*store, run.id, newest_first, subject));
  nlohmann::json document = explore::summarise(subject, recorded.trials).json();
  // A reproducer's file needs the limits that `explore` was given. The trials' pages have their files.
  for (nlohmann::json& finding : document["findings"]) {
    if (finding["reproducer"].is_object()) finding["reproducer"]["text"] = "";
  }
  document.update({{"name", label_value(run, "explore")},
                   {"cluster", run.cluster_name},
                   {"system", subject.system},
                   {"versions", run.versions},
                   {"ended", ""}});
  return document;
}

Result<nlohmann::json> ResultsSite::comparison(const std::vector<std::string>& selections) {
  ZQ_TRY(const Runs runs, comparison::select_any(selections, runs_));
  ZQ_TRY(const Store* store, store_with(runs));
  ZQ_TRY(const auto found, comparison::compare_runs(*store, selections));
  return parse_json(comparison::comparison_json(found));
}

Result<nlohmann::json> ResultsSite::live(std::optional<RunId> wanted, std::span<const Deviation> deviations) {
  nlohmann::json document{{"standings", nlohmann::json::array()}, {"running", nlohmann::json::array()}};
  for (const RunRecord& run : runs_) {
    if (!run.goes_on()) continue;
    document["running"].push_back(run.id);
    if (!wanted) wanted = run.id;
  }
  auto run = wanted ? std::ranges::find(runs_, *wanted, &RunRecord::id) : runs_.begin();
  const GameDayRecord* day = run == runs_.end() ? nullptr : day_of(run->id);
  // Before a game day's first run, an older run would look like a part of it.
  if (!wanted && !days_.empty() && days_.front().end == GameDayEnd::kRunning && day != &days_.front()) {
    day = &days_.front();
    run = runs_.end();
  }
  if (day != nullptr) document["day"] = day_page(*day);
  if (run == runs_.end()) return document;
  ZQ_TRY(document["run"], run_page(*run));
  // Until the run has a plan, its expectations cannot be evaluated.
  if (run->goes_on())
    document["standings"] = standings_of(*store_, run->id, deviations).value_or(nlohmann::json::array());
  return document;
}

nlohmann::json error_page(const Error& error) { return {{"format", "zonequake-error"}, {"message", error.message}}; }

std::string site_json(nlohmann::json page) {
  hide_machine_paths(page);
  return json_line(page);
}

std::string site_html(nlohmann::json page, bool is_served) {
  page["served"] = is_served;
  return html_page(site_json(std::move(page)), kSiteHtml);
}

}  // namespace zq
