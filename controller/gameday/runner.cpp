#include "controller/gameday/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "controller/gameday/timer_units.h"
#include "results/report/report.h"
#include "results/store/identity.h"

namespace zq {
namespace {

// How often a waiting game day polls the agents for a halt.
constexpr Nanos kHaltPollInterval = std::chrono::seconds(2);
// How long to retry while another program, such as a backup, locks the results file. No fault is active then.
constexpr Nanos kLockTimeout = std::chrono::minutes(1);
// The longest that a game day waits for another run to release the cluster, even if its time window stays open.
constexpr Nanos kTimeLimit = std::chrono::hours(1);

constexpr Nanos kInterruptionMatters = std::chrono::hours(24);
// How long to wait for nodes to heal after a controller died. By default, agents heal after 10 s without a heartbeat.
constexpr Nanos kHealed = std::chrono::seconds(20);

std::chrono::sys_seconds seconds_of(std::int64_t wall_ns) {
  return std::chrono::floor<std::chrono::seconds>(std::chrono::sys_time<Nanos>(Nanos{wall_ns}));
}

class GameDayRunner {
 public:
  GameDayRunner(const GameDay& day, const std::string& cluster, std::span<const ExpectedRun> runs, bool waits,
                Store& store, const GameDayWorld& world, GameDayListener& listener)
      : day_(day),
        cluster_(cluster),
        runs_(runs),
        waits_(waits || day.missed == MissedStart::kRun),
        store_(store),
        world_(world),
        listener_(listener) {}

  Result<GameDayRecord> run() {
    ZQ_RETURN_IF_ERROR(begin());
    if (!goes_on()) return std::move(record_);
    for (; goes_on() && next_ < runs_.size(); ++next_) {
      if (const Status restored = world_.restore(); !restored) {
        end(GameDayEnd::kStopped, restored.error().message);
        break;
      }
      needs_ = runs_[next_].lasts;
      pause();
      for (bool was_run = false; goes_on() && !was_run;) {
        ZQ_RETURN_IF_ERROR(await_window());
        if (goes_on()) ZQ_RETURN_IF_ERROR(await_others());
        if (!goes_on()) break;
        ZQ_TRY(was_run, run_next());
      }
    }
    if (goes_on()) record_.end = GameDayEnd::kCompleted;
    record_.ended_wall_ns = world_.wall_now();
    ZQ_RETURN_IF_ERROR(save());
    return std::move(record_);
  }

 private:
  [[nodiscard]] bool goes_on() const { return record_.end == GameDayEnd::kRunning; }
  void end(GameDayEnd how, const std::string& reason) {
    record_.end = how;
    record_.reason = reason;
  }
  Status save() {
    const std::int64_t until = world_.wall_now() + kLockTimeout.count();
    while (true) {
      Status saved = put_game_day(store_, record_);
      const bool is_locked = !saved && saved.error().code == ErrorCode::kUnavailable;
      if (!is_locked || world_.wall_now() >= until) return saved;
      world_.sleep(kHaltPollInterval);
    }
  }
  // Formats an instant in the game day's time zone.
  [[nodiscard]] std::string local(std::int64_t wall_ns) const { return local_time(day_, seconds_of(wall_ns)); }
  void note(const std::string& text) {
    record_.events.push_back({world_.wall_now(), text});
    listener_.note(text);
  }

  // Creates the game day's record, or takes over the record of an interrupted one.
  Status begin() {
    ZQ_TRY(std::optional<Interruption> before, interrupted_game_day(store_, day_, world_.wall_now()));
    if (before) {
      await_heal();
      record_ = std::move(before->day);
      const bool is_over = before->is_over;
      const bool begins_nothing = !is_over && day_.interrupted == AfterInterruption::kStop;
      const bool same = std::ranges::equal(record_.experiments, day_.experiments, {}, &GameDayExperimentRecord::name,
                                           &GameDayExperiment::run);
      const std::string what = describe_interruption(before->last_sign_wall_ns);
      if (!is_over && !begins_nothing && same) return go_on(what);
      note(what + (is_over          ? "; the interruption is too long ago to continue, so a new game day starts"
                   : begins_nothing ? "; no experiment was started now, and the next start runs a new game day"
                                    : "; the experiments in the game day file have changed, so a new game day starts"));
      record_.ended_wall_ns = before->last_sign_wall_ns;
      ZQ_RETURN_IF_ERROR(save());
      if (begins_nothing) return {};
    }
    record_ = {};
    record_.started_wall_ns = world_.wall_now();
    record_.path = game_day_path(day_.path);
    record_.text = day_.text;
    record_.title = day_.title;
    record_.timezone = day_.timezone;
    record_.cluster_name = cluster_;
    for (std::size_t i = 0; i < runs_.size(); ++i) record_.experiments.push_back(planned(i));
    ZQ_TRY(record_.controller, own_identity());
    return save();
  }

  // Waits for the nodes to heal after their controller died, since users assume that a reported interruption is over.
  void await_heal() {
    const std::int64_t until = world_.wall_now() + kHealed.count();
    const auto is_held = [&] { return !world_.use().holder.empty(); };
    for (bool reported = false; is_held() && world_.wall_now() < until && !world_.stop.stop_requested();) {
      if (!std::exchange(reported, true)) listener_.waits("the nodes are healing", until);
      world_.sleep(kHaltPollInterval);
    }
  }

  // Continues an interrupted game day with its first unfinished experiment. `after` describes the interruption.
  Status go_on(const std::string& after) {
    const auto is_open = [](const GameDayExperimentRecord& experiment) { return !experiment.ended_wall_ns; };
    next_ = static_cast<std::size_t>(std::ranges::find_if(record_.experiments, is_open) - record_.experiments.begin());
    note(after + (next_ < runs_.size() ? fmt::format("; continuing with '{}'", runs_[next_].title) : ""));
    end(GameDayEnd::kRunning, "");
    ZQ_TRY(record_.controller, own_identity());
    return save();
  }

  [[nodiscard]] std::string describe_interruption(std::int64_t last_sign_wall_ns) const {
    std::string text = fmt::format("interrupted: {}, last seen on {}", record_.reason, local(last_sign_wall_ns));
    for (const GameDayExperimentRecord& experiment : record_.experiments) {
      if (!experiment.began_wall_ns || experiment.ended_wall_ns) continue;
      text += fmt::format(", during '{}'", experiment.title);
      if (experiment.run) text += fmt::format(" (run {})", *experiment.run);
    }
    return text;
  }

  [[nodiscard]] GameDayExperimentRecord planned(std::size_t experiment) const {
    GameDayExperimentRecord record;
    record.name = day_.experiments[experiment].run;
    record.title = runs_[experiment].title;
    record.caveat = runs_[experiment].caveat;
    record.hypothesis = day_.experiments[experiment].hypothesis;
    return record;
  }

  // Ends the game day after Ctrl-C or `zonequake halt`, even if the halt was lifted before this poll.
  void heed_halts() {
    if (world_.stop.stop_requested()) return end(GameDayEnd::kHalted, "stopped by the user");
    use_ = world_.use();
    for (const ClusterHalt& halt : use_.halts) {
      const bool is_old = halt.at_wall_ns < record_.started_wall_ns;
      if (is_old && halt.is_lifted) continue;
      const std::string text = fmt::format("halted on {} by {}: {}{}", local(halt.at_wall_ns), halt.by, halt.why,
                                           halt.is_lifted ? "" : "; 'zonequake halt --lift' allows runs again");
      // Record the game day as "blocked" if `zonequake halt` came before its start, and as "halted" if after.
      return is_old ? end(GameDayEnd::kBlocked, "the cluster was " + text) : end(GameDayEnd::kHalted, text);
    }
  }

  // Waits until `until`, until the game day is halted, or until `is_over` returns true.
  void wait(std::int64_t until, const std::string& why, const std::function<bool()>& is_over = [] { return false; }) {
    listener_.waits(why, until);
    for (heed_halts(); goes_on() && !is_over() && world_.wall_now() < until; heed_halts()) {
      world_.sleep(std::min(kHaltPollInterval, Nanos{until - world_.wall_now()}));
    }
  }

  // Waits out the pause after the previous experiment, even if the controller died during that experiment or pause.
  void pause() {
    const std::int64_t now = world_.wall_now();
    const bool was_interrupted = record_.experiments[next_].began_wall_ns.has_value();
    if (next_ == 0 && !was_interrupted) return;
    const std::size_t last = was_interrupted ? next_ : next_ - 1;
    // The end of an interrupted experiment's faults is unknown, so its pause starts now.
    const std::int64_t ended = record_.experiments[last].ended_wall_ns.value_or(now);
    const std::int64_t until = ended + day_.experiments[last].pause.count();
    if (until > now) wait(until, "pause");
  }

  // Waits for an allowed time window long enough for the next experiment, or ends the game day if it cannot wait.
  Status await_window() {
    while (true) {
      const std::chrono::sys_time<Nanos> now{Nanos{world_.wall_now()}};
      const auto answer = world_.may_run(std::chrono::ceil<std::chrono::seconds>(now), needs_);
      if (!answer) {
        end(GameDayEnd::kStopped, answer.error().message);
        return {};
      }
      const auto& [open, why, changes] = *answer;
      latest_start_ = changes ? *changes - needs_ : std::chrono::sys_time<Nanos>::max();
      if (open) return {};
      note(fmt::format("'{}' cannot start: {}", runs_[next_].title, why));
      if (!waits_ || !changes) {
        end(GameDayEnd::kBlocked, why);
        return {};
      }
      ZQ_RETURN_IF_ERROR(save());
      wait(std::chrono::sys_time<Nanos>(*changes).time_since_epoch().count(), why);
      if (!goes_on()) return {};
    }
  }

  // Waits until no other run uses the cluster, or ends the game day after the time limit.
  Status await_others() {
    heed_halts();
    if (!goes_on() || use_.holder.empty()) return {};
    const std::string why = "the cluster is in use by run " + use_.holder;
    note(fmt::format("'{}' cannot start: {}", runs_[next_].title, why));
    ZQ_RETURN_IF_ERROR(save());
    const std::int64_t until =
        std::min(latest_start_.time_since_epoch().count(), world_.wall_now() + kTimeLimit.count());
    wait(until, why, [this] { return use_.holder.empty(); });
    if (goes_on() && !use_.holder.empty()) end(GameDayEnd::kBlocked, why);
    return {};
  }

  // Runs the next experiment. Returns false if it must be retried, because another run took the cluster first or the
  // allowed time window is too short for the experiment's duration as planned with the live cluster's timeouts.
  Result<bool> run_next() {
    GameDayExperimentRecord& experiment = record_.experiments[next_];
    experiment = planned(next_);  // discard the record of an interrupted attempt
    experiment.began_wall_ns = world_.wall_now();
    ZQ_RETURN_IF_ERROR(save());
    const Result<RunOutcome> outcome = world_.run(next_);
    experiment.ended_wall_ns = world_.wall_now();
    if (!outcome) {
      experiment.reason = outcome.error().message;
      heed_halts();
      if (goes_on()) end(GameDayEnd::kStopped, experiment.reason);
    } else {
      ZQ_TRY(const RunRecord run, store_.run(outcome->id));
      experiment.run = run.id;
      experiment.run_wall_ns = run.started_wall_ns;
      experiment.verdict = outcome->verdict;
      experiment.reason = outcome->reason;
      if (outcome->not_allowed > Nanos{}) {
        needs_ = std::max(needs_, outcome->not_allowed);
        experiment = planned(next_);
        return false;
      }
      if (!outcome->guard.empty()) {
        end(GameDayEnd::kStopped, outcome->reason);
      } else if (!says_something(outcome->verdict)) {
        heed_halts();
        if (goes_on() && outcome->verdict == RunVerdict::kInvalid && !run.fault_mono_ns && !use_.holder.empty()) {
          experiment = planned(next_);
          return false;
        }
      }
    }
    listener_.ended(next_, experiment);
    ZQ_RETURN_IF_ERROR(save());
    return true;
  }

  const GameDay& day_;
  const std::string& cluster_;
  const std::span<const ExpectedRun> runs_;
  const bool waits_;
  Store& store_;
  const GameDayWorld& world_;
  GameDayListener& listener_;
  GameDayRecord record_;
  std::size_t next_ = 0;
  Nanos needs_{};                              // best known duration of the next experiment
  std::chrono::sys_time<Nanos> latest_start_;  // latest start that fits the time window
  ClusterUse use_;                             // runs and halts that agents last reported
};

}  // namespace

Result<std::optional<Interruption>> interrupted_game_day(const Store& store, const GameDay& day,
                                                         std::int64_t now_wall_ns) {
  ZQ_TRY(std::vector<GameDayRecord> all, game_days(store));
  // Search all records, because newer ones may exist for starts that ran no experiment.
  const auto last = std::ranges::find_if(all, [&](const GameDayRecord& record) {
    return record.path == game_day_path(day.path) && record.end == GameDayEnd::kInterrupted && !record.ended_wall_ns;
  });
  if (last == all.end()) return std::nullopt;
  std::int64_t last_sign = last->started_wall_ns;
  for (const GameDayExperimentRecord& experiment : last->experiments) {
    last_sign = std::max({last_sign, experiment.began_wall_ns.value_or(0), experiment.ended_wall_ns.value_or(0)});
    if (!experiment.run || experiment.ended_wall_ns) continue;
    ZQ_TRY(const RunRecord run, store.run(*experiment.run));
    ZQ_TRY(const auto recorded, store.last_recorded_mono_ns(run.id));
    const std::int64_t lasted = recorded.value_or(run.started_mono_ns) - run.started_mono_ns;
    last_sign = std::max(last_sign, run.started_wall_ns + lasted);
  }
  for (const GameDayEventRecord& event : last->events) {
    last_sign = std::max(last_sign, event.at_wall_ns);
  }
  const auto window = may_run(day, seconds_of(last_sign));
  const bool has_closed = window && window->open && window->changes && *window->changes <= seconds_of(now_wall_ns);
  return Interruption{.day = std::move(*last),
                      .last_sign_wall_ns = last_sign,
                      .is_over = has_closed || now_wall_ns - last_sign > kInterruptionMatters.count()};
}

Result<GameDayRecord> run_game_day(const GameDay& day, const std::string& cluster, std::span<const ExpectedRun> runs,
                                   bool waits, Store& store, const GameDayWorld& world, GameDayListener& listener) {
  return GameDayRunner(day, cluster, runs, waits, store, world, listener).run();
}

ClusterUse cluster_use(std::span<const NodeDiagnosis> nodes, std::int64_t now_wall_ns) {
  ClusterUse use;
  for (const NodeDiagnosis& node : nodes) {
    if (use.holder.empty()) use.holder = node.reply.holder();
    if (!node.reply.has_last_halt()) continue;
    const zonequake::LastHalt& halt = node.reply.last_halt();
    use.halts.push_back({.why = halt.why(),
                         .by = halt.by(),
                         .at_wall_ns = now_wall_ns - halt.ago_ns(),
                         .is_lifted = node.reply.halted().empty()});
  }
  return use;
}

}  // namespace zq
