// A series runs lists of experiments a number of times: on one cluster after another, or on variants in turns.
#pragma once

#include <deque>
#include <future>
#include <span>

#include "controller/campaign/campaign.h"
#include "results/compare/compared_runs.h"

namespace zq {

// The label with the name of a run's variant.
inline constexpr const char* kVariantLabel = "variant";

class RunSeries;
struct SeriesEntry;

// Further runs that the results of a group call for. They follow each other on one testbed.
struct ExtraRuns {
  std::vector<std::size_t> entries = {};  // indices into RunSeries::entries(), all of one group
  bool need_new_testbed = false;          // or else they go on where the group's last run has ended
};

struct SeriesPlan {
  std::size_t repeat = 1;
  bool resume = false;  // the runs of an unfinished series count towards `repeat`, if `compare` would use them
  // The sides are variants with the same experiments, and have kVariantLabel. They take turns as A B B A, so that a
  // drift over time affects them alike. Each run gets a new testbed, and is replaced if `compare` would not use it.
  // All get the objectives of the first one's services.
  bool compares = false;
  bool needs_faults = false;     // it ends after a run that was invalid before its faults, as the others would be too
  bool retries_if_busy = false;  // a run that a busy machine left undecided is repeated, only on a new testbed
  // Is called with an entry of a group whenever that group has all its runs, also if they were resumed.
  using ChooseRuns = std::function<Result<ExtraRuns>(const RunSeries&, const SeriesEntry&)>;
  ChooseRuns extra_runs = {};
  // Is called before each run of the entry, and may change its experiment.
  using BeforeRun = std::function<Status(const RunSeries&, const SeriesEntry&)>;
  BeforeRun before_run = {};
};

struct SeriesRun {
  RunOutcome outcome;
  Nanos took{};
  std::int64_t started_wall_ns = 0, ended_wall_ns = 0;
  std::string left_out = {};  // why `compare` would not use it; empty if it would
  bool short_of_cpu = false;
  // Why it is repeated on a new testbed. Its entry then does not keep it.
  enum class Retry { kNone, kBusyMachine, kNotSteady };
  Retry retry = Retry::kNone;
};

// One experiment on one side, which is a cluster or a variant.
struct SeriesEntry {
  RunRequest request;
  std::size_t side = 0, position = 0;  // the indices of the side, and of the experiment in the side's list
  bool is_optional = false;            // it is skipped if the live cluster rules it out
  std::string why_unfit = {};          // set if that has happened
  // A replaceable testbed runs the entries of only one group. Those of a named group run in order on one testbed,
  // unless they `may_spread` over several.
  std::string group = {};
  bool may_spread = false;
  // Only a pass needs that order. So the next run after a failure gets a new testbed, and all entries spread if there
  // is a testbed for each; see has_run_side_by_side().
  bool failure_decides = false;
  std::optional<std::size_t> follows = {};  // the position of an earlier entry whose runs must have ended first
  std::vector<SeriesRun> runs = {};         // oldest first, including resumed and replaced ones
  std::size_t done = 0;                     // the runs that count towards `repeat`
  bool is_skipped = false;                  // it gets no further run
  std::size_t extra = 0;                    // see SeriesPlan::extra_runs

  [[nodiscard]] Nanos took() const;  // all its runs
  [[nodiscard]] bool is_tied_to_group() const { return !group.empty() && !may_spread; }
};

// Shows a series. An error ends the series.
class SeriesListener {
 public:
  virtual ~SeriesListener() = default;
  // Returns the listener of the entry's next run, which must be valid until ended(), or null.
  virtual RunListener* begins(const SeriesEntry& entry) = 0;
  // The entry already has the run, unless that is retried, or has shown that the experiment must be skipped.
  virtual Status ended(const SeriesEntry& entry, const SeriesRun& run) = 0;
};

// One of several testbeds that are alike. Its campaign has a store connection of its own.
struct TestbedCopy {
  Campaign& campaign;
  RunTarget& target;
};

struct ComparedVariants {
  comparison::Comparison comparison;
  std::vector<std::string> selectors;  // select the same runs for `compare` and `report`
};

class RunSeries {
 public:
  // A comparison abandons an experiment after this many successive runs on one variant that do not count. It also
  // limits the tries on a busy machine.
  static constexpr std::size_t kMostTries = 3;

  // Takes over the recorded runs if the plan resumes. `entries` are ordered by side, and must not be empty. The
  // campaign must outlive the series. Fails with kInput if variants set different objectives for a service.
  static Result<RunSeries> open(Campaign& campaign, const SeriesPlan& plan, std::vector<SeriesEntry> entries);

  // Performs the missing runs. Fails like Campaign::run(), and with kInput if every experiment was skipped or one does
  // not fit a variant. The runs so far remain in entries().
  // With `copies`, a series of one side runs on all of them at once instead, and uses one less after each run that a
  // busy machine left undecided. Only the calling thread calls `listener`, but runs overlap.
  Status run(SeriesListener& listener, std::span<const TestbedCopy> copies = {});
  // Compares the runs of this series only. Fails with kUnavailable if a variant has none.
  [[nodiscard]] Result<ComparedVariants> compare() const;

  [[nodiscard]] const SeriesPlan& plan() const { return plan_; }
  [[nodiscard]] const std::vector<SeriesEntry>& entries() const { return entries_; }
  // These return the number of runs that the series should have, without skipped ones, and how many of them it has.
  [[nodiscard]] std::size_t planned() const;
  [[nodiscard]] std::size_t done() const;
  [[nodiscard]] std::vector<RunOutcome> outcomes() const;  // of the runs that the entries have
  // Returns the number of groups, and of entries that are not tied to one, that lack runs.
  [[nodiscard]] std::size_t most_at_once() const;
  // Returns how many testbeds run() can keep busy, if the machine has room for so many.
  [[nodiscard]] std::size_t testbeds_to_use(std::size_t room) const;
  // Returns whether any two entries of the group had their latest runs at the same time, and so on different testbeds.
  [[nodiscard]] bool has_run_side_by_side(const std::string& group) const;
  // Estimates the time for the missing runs and their replacements. Returns nothing before a run has counted.
  [[nodiscard]] std::optional<Nanos> time_left() const;

 private:
  struct Turn {
    SeriesEntry* entry;
    std::size_t round;
    std::size_t tries = 1;

    [[nodiscard]] bool is_taken() const { return entry->done > round || entry->is_skipped; }
  };
  // Performs one run at a time.
  struct Worker {
    Campaign* campaign;
    RunTarget* copy = nullptr;  // replaces the entries' target
    Turn turn = {};
    MonoTime began = {};
    bool has_failed = false;                       // see SeriesEntry::failure_decides
    std::future<Result<RunOutcome>> outcome = {};  // valid during a run

    [[nodiscard]] bool is_busy() const { return outcome.valid(); }
    [[nodiscard]] bool has_group(const std::string& name) const {
      return turn.entry != nullptr && turn.entry->group == name;
    }
    [[nodiscard]] RunTarget& target() const { return copy != nullptr ? *copy : turn.entry->request.target; }
  };

  RunSeries(Campaign& campaign, const SeriesPlan& plan, std::vector<SeriesEntry> entries)
      : campaign_(campaign), plan_(plan), entries_(std::move(entries)) {}
  Status take_recorded(SeriesEntry& entry);
  Status record_if_finished();
  // Returns the testbeds that it takes to run all entries at once, or nothing if they must not.
  [[nodiscard]] std::optional<std::size_t> testbeds_for_all() const;
  [[nodiscard]] std::deque<Turn> turns();
  Status share_recovery_times(RunTarget& target) const;
  [[nodiscard]] bool is_pending(const std::function<bool(const SeriesEntry&)>& is_meant) const;
  [[nodiscard]] bool can_begin(const Worker& worker, const SeriesEntry& entry) const;
  // Does nothing if no waiting turn can begin.
  Status begin_run(Worker& worker, SeriesListener& listener);
  Status add_extra_runs(const SeriesEntry& of_group);
  Status end_turn(std::vector<Worker>::iterator worker, SeriesListener& listener);
  // Returns whether the machine was too busy for the run.
  Result<bool> end_run(Worker& worker, SeriesListener& listener);
  void abandon(const SeriesEntry& entry);

  Campaign& campaign_;
  SeriesPlan plan_;
  std::vector<SeriesEntry> entries_;
  std::deque<Turn> waiting_;
  std::vector<Worker> workers_;
  std::vector<std::string> abandoned_;  // a sentence for each experiment
};

}  // namespace zq
