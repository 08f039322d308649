// Simulates game days instantly, with a fake clock that advances only in waits and runs, and scripted verdicts.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "controller/gameday/runner.h"
#include "results/store/identity.h"
#include "results/store/store.h"

namespace zq::test {

constexpr std::int64_t kSecond = 1'000'000'000;
constexpr std::int64_t kMinute = 60 * kSecond;

// Records the calls that it receives.
class NotingListener final : public GameDayListener {
 public:
  void ended(std::size_t experiment, const GameDayExperimentRecord& record) override {
    add(fmt::format("{} {}", record.verdict ? to_string(*record.verdict) : "not run", experiment));
  }
  void waits(const std::string& why, std::int64_t /*until_wall_ns*/) override { add("waits: " + why); }
  void note(const std::string& text) override { notes.push_back(text); }

  std::vector<std::string> reported, notes;

 private:
  void add(std::string text) { reported.push_back(std::move(text)); }
};

// Three experiments of ten minutes each, which pass unless `outcomes` says something else.
class PlayedDay : public ::testing::Test {
 protected:
  PlayedDay() {
    day_.path = "/days/autumn.toml";
    day_.title = "Autumn";
    day_.timezone = "UTC";
    for (const char* const name : {"one", "two", "three"}) {
      GameDayExperiment experiment;
      experiment.run = name;
      day_.experiments.push_back(experiment);
      runs_.push_back({.title = name, .caveat = "T1-C2", .lasts = std::chrono::minutes(10)});
    }
    world_.wall_now = [this] { return now_; };
    world_.may_run = [](std::chrono::sys_seconds, Nanos) { return WindowAnswer{true, "", std::nullopt}; };
    world_.use = [this] { return use_; };
    world_.run = [this](std::size_t experiment) { return run(experiment); };
    world_.restore = [] { return Status(); };
    world_.sleep = [this](Nanos length) {
      now_ += length.count();
      if (asleep_) asleep_();
    };
    world_.stop = stop_.get_token();
  }

  GameDayRecord play(bool waits = false) {
    auto played = run_game_day(day_, "production", runs_, waits, store_, world_, listener_);
    if (!played) ADD_FAILURE() << played.error().message;
    return played ? std::move(*played) : GameDayRecord{};
  }

  [[nodiscard]] std::int64_t minutes_since_start() const { return (now_ - kStart) / kMinute; }
  void halt() { use_.halts = {{.why = "checkout is slow", .by = "ann", .at_wall_ns = now_}}; }
  void resume() { use_.halts.front().is_lifted = true; }

  // Records a run of this process that begins now.
  RunId begin_run(std::size_t experiment) {
    RunRecord record;
    record.title = runs_[experiment].title;
    record.started_wall_ns = now_ + 1;
    const auto self = own_identity();
    record.controller_pid = self->pid;
    record.controller_start_ticks = self->start_ticks;
    record.boot_id = self->boot_id;
    return store_.begin_run(record).value_or(0);
  }

  // Tue 22 December 2026, 10:00 UTC
  static constexpr std::int64_t kStart = 1'797'933'600 * kSecond;

  GameDay day_;
  std::vector<ExpectedRun> runs_;
  std::map<std::size_t, RunOutcome> outcomes_;  // by experiment
  std::function<void(std::size_t)> during_;     // while an experiment runs
  std::function<void()> asleep_;                // whenever it has slept
  ClusterUse use_;
  std::stop_source stop_;
  std::int64_t now_ = kStart;
  Store store_ = std::move(*Store::in_memory());
  GameDayWorld world_;
  NotingListener listener_;

 private:
  Result<RunOutcome> run(std::size_t experiment) {
    listener_.reported.push_back("began " + std::to_string(experiment));
    const RunId id = begin_run(experiment);
    if (during_) during_(experiment);
    now_ += 10 * kMinute;
    const auto reported = outcomes_.find(experiment);
    RunOutcome outcome = reported == outcomes_.end() ? RunOutcome{.id = 0, .verdict = RunVerdict::kPassed, .reason = {}}
                                                     : reported->second;
    outcome.id = id;
    ZQ_RETURN_IF_ERROR(store_.finish_run(id, outcome.verdict, outcome.reason));
    return outcome;
  }
};

}  // namespace zq::test
