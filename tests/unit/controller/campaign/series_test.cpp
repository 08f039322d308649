#include <gmock/gmock.h>

#include <latch>

#include "controller/campaign/side_by_side.h"
#include "tests/unit/controller/campaign/simulated_campaign.h"

namespace zq {
namespace {

using test::failure_code;
using testing::ElementsAre;

class SeriesOfRuns : public test::SimulatedCampaign {
 protected:
  // Returns the log of a series. An x in `results` marks a run that is invalid.
  std::string turns_of(const SeriesPlan& plan, std::size_t sides, std::size_t experiments,
                       const std::string& results = "") {
    for (RunId run = runs_; const char result : results)
      special_[++run].verdict = result == 'x' ? RunVerdict::kInvalid : RunVerdict::kPassed;
    EXPECT_TRUE(series_of(plan, sides, experiments).run(*this));
    return log_;
  }

  Result<ComparedVariants> compare(bool resume) {
    RunSeries series = series_of({.repeat = 5, .resume = resume, .compares = true}, 2, 1);
    ZQ_RETURN_IF_ERROR(series.run(*this));
    return series.compare();
  }
};

TEST_F(SeriesOfRuns, KeepsATestbedForAllRunsOfAClusterButNotOfAVariant) {
  for (Target& target : targets_) target.disposable = true;
  EXPECT_EQ(turns_of({.repeat = 2}, 2, 2, ".x"), "(AaAa)(BbBb)");
  EXPECT_EQ(turns_of({.repeat = 2, .compares = true}, 2, 1), "(A)(B)(B)(A)");
}

TEST_F(SeriesOfRuns, AddsExtraRunsOnTheSameTestbedOrANewOne) {
  targets_[0].disposable = true;
  ExtraRuns extra{{0}};
  const auto once = [&](const RunSeries& series, const SeriesEntry&) -> Result<ExtraRuns> {
    EXPECT_EQ(series.done(), series.planned());
    return std::exchange(extra, {});
  };
  EXPECT_EQ(turns_of({.extra_runs = once}, 1, 2), "(AaA)");
  extra = {{0, 1}, /*need_new_testbed=*/true};
  EXPECT_EQ(turns_of({.extra_runs = once}, 1, 2), "(Aa)(Aa)");
}

TEST_F(SeriesOfRuns, ResumesWithTheExtraRunsThatWereMissing) {
  ExtraRuns extra{{1}};
  const auto stop = [](const RunSeries&, const SeriesEntry&) -> Result<ExtraRuns> {
    return fail(ErrorCode::kCancelled, "stopped");
  };
  const auto once = [&](const RunSeries&, const SeriesEntry&) -> Result<ExtraRuns> { return std::exchange(extra, {}); };
  EXPECT_FALSE(series_of({.extra_runs = stop}, 1, 2).run(*this));
  EXPECT_EQ(turns_of({.resume = true, .extra_runs = once}, 1, 2), "a");
}

TEST_F(SeriesOfRuns, ResumesOnlyWhatAComparisonWouldUse) {
  special_[2].verdict = RunVerdict::kFailed;
  special_[3].verdict = RunVerdict::kInvalid;
  special_[4].verdict = RunVerdict::kAborted;
  special_[5].verdict = RunVerdict::kInconclusive;
  special_[5].unproven = "no packet";
  special_[6].cpu_wait = 0.6;
  EXPECT_EQ(turns_of({.repeat = 6}, 1, 1), "AAAAAA");
  EXPECT_EQ(series_of({.resume = true}, 1, 1).entries()[0].runs.at(0).outcome.verdict, RunVerdict::kFailed);
  EXPECT_EQ(turns_of({.repeat = 3, .resume = true}, 1, 2), "aaAa");
}

TEST_F(SeriesOfRuns, ResumesNothingOfAFinishedSeriesOrFromBeforeIt) {
  EXPECT_EQ(turns_of({.repeat = 2}, 1, 1, ".x"), "AA");
  EXPECT_EQ(turns_of({}, 1, 1), "A");
  EXPECT_EQ(turns_of({.resume = true}, 1, 1), "A");
  EXPECT_EQ(turns_of({.resume = true}, 1, 2, ".x"), "Aa");
  EXPECT_EQ(turns_of({.resume = true}, 1, 2), "a");
  EXPECT_EQ(turns_of({.resume = true}, 1, 2), "Aa");
}

TEST_F(SeriesOfRuns, ResumesNothingOfAComposeProject) {
  targets_[0].make_compose();
  EXPECT_EQ(turns_of({}, 2, 2, ".x.x"), "AaBb");
  EXPECT_EQ(turns_of({.resume = true}, 2, 2), "Aab");
}

TEST_F(SeriesOfRuns, ResumingKeepsTheFailureOfARunThatDoesNotCount) {
  special_[1].verdict = RunVerdict::kFailed;
  special_[1].cpu_wait = 0.6;
  EXPECT_EQ(turns_of({}, 1, 1), "A");
  RunSeries resumed = series_of({.resume = true}, 1, 1);
  ASSERT_TRUE(resumed.run(*this));
  EXPECT_EQ(log_, "A");
  EXPECT_EQ(resumed.entries()[0].runs.at(0).outcome.verdict, RunVerdict::kFailed);
}

TEST_F(SeriesOfRuns, DoesNotResumeARunWhoseVerdictWasReplaced) {
  EXPECT_EQ(turns_of({}, 1, 2, ".x"), "Aa");
  ASSERT_TRUE(store().add_event(1, {1, EventKind::kJudged, "", "failed -> passed"}));
  EXPECT_EQ(turns_of({.resume = true}, 1, 1), "A");
}

TEST_F(SeriesOfRuns, SkipsWhatDoesNotFitButNotEverything) {
  for (const RunId run : {1, 4, 5}) special_[run].end_cause = FindingCode::kExperimentUnfit;
  are_optional_ = true;
  EXPECT_EQ(turns_of({.repeat = 2, .needs_faults = true}, 1, 2), "Aaa");
  EXPECT_EQ(failure_code(series_of({}, 1, 1).run(*this)), ErrorCode::kInput);
  are_optional_ = false;
  EXPECT_EQ(failure_code(compare(false)), ErrorCode::kInput);
}

TEST_F(SeriesOfRuns, RetriesOnlyWhatABusyMachineLeftUndecidedAndOnlyOnANewTestbed) {
  targets_[0].disposable = true;
  for (const RunId run : {1, 2, 3, 5, 7, 8}) {
    special_[run].verdict = run == 5 ? RunVerdict::kFailed : RunVerdict::kInconclusive;
    std::vector<Check>& verdicts = verdicts_[run] = std::vector<Check>(2);
    verdicts[0].expectation = std::to_string(run);
    verdicts[0].verdict = VerdictKind::kConfirmed;
    verdicts[1].verdict = VerdictKind::kInconclusive;
    verdicts[1].code = VerdictCode::kShortOfCpu;
  }
  EXPECT_EQ(turns_of({.repeat = 2, .retries_if_busy = true}, 1, 1), "(A)(A)(AA)");
  special_[6].verdict = RunVerdict::kInconclusive;
  EXPECT_EQ(turns_of({.repeat = 2, .retries_if_busy = true}, 1, 1), "(AA)");
  targets_[0].disposable = false;
  EXPECT_EQ(turns_of({.retries_if_busy = true}, 1, 1), "A");
  targets_[0].disposable = true;
  targets_[0].make_real();  // like a copy that shares a volume
  EXPECT_EQ(turns_of({.retries_if_busy = true}, 1, 1), "(A)");
}

class SeriesSideBySide : public SeriesOfRuns {
 protected:
  // Runs both experiments on the first two targets. The first run of each waits for the other, so they must overlap.
  Status run_on_copies(const SeriesPlan& plan) {
    std::latch both(2);
    std::list<Store> stores;
    std::list<Campaign> campaigns;
    const auto new_connection = [&]() -> Campaign& {
      return campaigns.emplace_back(
          stores.emplace_back(Store::open(path()).value()), std::stop_token(), [](const std::string&) {}, false);
    };
    std::vector<TestbedCopy> copies;
    std::vector<SeriesEntry> entries;
    for (std::size_t i = 0; i < 2; ++i) {
      targets_[i].disposable = true;
      targets_[i].before_run = [&both] {
        if (!both.try_wait()) both.arrive_and_wait();
      };
      copies.push_back({new_connection(), targets_[i]});
      entries.push_back(
          {.request = {targets_[0], experiments_[i]}, .position = i, .group = groups_[i], .failure_decides = true});
    }
    RunSeries series = RunSeries::open(new_connection(), plan, std::move(entries)).value();
    Status ended = series.run(*this, copies);
    done_ = series.done();
    return ended;
  }

  std::array<std::string, 2> groups_;
  std::size_t done_ = 0;
};

TEST_F(SeriesSideBySide, RunsEachTurnOnceAndRemovesAllTestbeds) {
  EXPECT_TRUE(run_on_copies({.repeat = 3}));
  EXPECT_EQ(runs_, 6);
  EXPECT_EQ(done_, 6U);
  EXPECT_THAT(log_, testing::EndsWith("))"));
}

TEST_F(SeriesSideBySide, RepeatsARunOfABusyMachineOnTheOtherTestbed) {
  special_[1].verdict = RunVerdict::kInconclusive;
  verdicts_[1] = std::vector<Check>(1);
  verdicts_[1][0].verdict = VerdictKind::kInconclusive;
  verdicts_[1][0].code = VerdictCode::kShortOfCpu;
  EXPECT_TRUE(run_on_copies({.retries_if_busy = true}));
  EXPECT_EQ(runs_, 3);
  EXPECT_EQ(done_, 2U);
  EXPECT_EQ(std::ranges::count(log_, '('), 2) << log_;
}

TEST_F(SeriesSideBySide, KeepsEachGroupOnItsTestbed) {
  groups_ = {"first", "second"};
  EXPECT_TRUE(run_on_copies({.repeat = 3}));
  EXPECT_EQ(std::ranges::count(log_, 'A'), 3) << log_;
  EXPECT_EQ(std::ranges::count(log_, 'b'), 3) << log_;
}

TEST_F(SeriesSideBySide, SpreadsAGroupIfEachEntryHasATestbed) {
  groups_ = {"first", "first"};
  EXPECT_TRUE(run_on_copies({}));
  EXPECT_EQ(std::ranges::count(log_, '('), 2) << log_;
}

TEST_F(SeriesSideBySide, GoesOnWithASpreadGroupOnlyWhereItsLastRunHasEnded) {
  groups_ = {"first", "first"};
  std::optional<std::size_t> other;
  const auto in_turn = [&](const RunSeries&, const SeriesEntry& last) -> Result<ExtraRuns> {
    if (other) return ExtraRuns();
    other = 1 - last.position;
    return ExtraRuns{{*other}};
  };
  EXPECT_TRUE(run_on_copies({.extra_runs = in_turn}));
  EXPECT_THAT(log_, testing::EndsWith(other == 0U ? ")B)" : ")a)"));
  EXPECT_EQ(std::ranges::count(log_, '('), 2) << log_;
}

TEST_F(SeriesOfRuns, SpreadsAGroupWithLeadersOnlyOverATestbedForEachEntry) {
  std::vector<SeriesEntry> entries = series_of({}, 1, 2).entries();
  entries.push_back(entries.back());
  const auto testbeds = [&](std::size_t room) {
    return RunSeries::open(new_campaign(), {}, entries).value().testbeds_to_use(room);
  };
  for (SeriesEntry& entry : entries) entry.group = "isolate";
  entries[0].failure_decides = entries[1].failure_decides = true;
  EXPECT_EQ(testbeds(3), 1U) << "an accepted failure would leave the others unproven";
  entries[2].failure_decides = true;
  EXPECT_EQ(testbeds(2), 1U);
  EXPECT_EQ(testbeds(3), 3U);
  EXPECT_EQ(testbeds(8), 3U);
  for (SeriesEntry& entry : entries) entry.may_spread = true;
  EXPECT_EQ(testbeds(2), 2U);
}

TEST_F(SeriesOfRuns, GivesTheRunAfterADecidingFailureANewTestbed) {
  targets_[0].disposable = true;
  for (const bool decides : {true, false}) {
    std::vector<SeriesEntry> entries = series_of({}, 1, 2).entries();
    for (SeriesEntry& entry : entries) entry.failure_decides = decides;
    special_[runs_ + 1].verdict = RunVerdict::kFailed;
    EXPECT_TRUE(RunSeries::open(new_campaign(), {.repeat = 2}, std::move(entries))->run(*this));
    EXPECT_EQ(log_, decides ? "(A)(aAa)" : "(AaAa)");
  }
}

TEST_F(SeriesOfRuns, KnowsWhetherTheLatestRunsOfAGroupOverlapped) {
  std::vector<SeriesEntry> entries = series_of({}, 1, 2).entries();
  const auto after = [&](std::size_t entry, std::int64_t started, std::int64_t ended) {
    entries[entry].runs.push_back({.outcome = {}, .started_wall_ns = started, .ended_wall_ns = ended});
    return RunSeries::open(new_campaign(), {}, entries).value();
  };
  EXPECT_FALSE(after(0, 2, 10).has_run_side_by_side(""));
  EXPECT_TRUE(after(1, 1, 9).has_run_side_by_side(""));
  EXPECT_FALSE(after(1, 1, 9).has_run_side_by_side("another"));
  EXPECT_FALSE(after(1, 11, 20).has_run_side_by_side(""));
}

TEST_F(SeriesOfRuns, GivesEachGroupANewTestbedAndItsExtraRuns) {
  targets_[0].disposable = true;
  const auto once_more = [](const RunSeries&, const SeriesEntry& last) -> Result<ExtraRuns> {
    return last.extra == 0 ? ExtraRuns{{last.position}} : ExtraRuns();
  };
  std::vector<SeriesEntry> entries{{.request = {targets_[0], experiments_[0]}, .group = "first"},
                                   {.request = {targets_[0], experiments_[1]}, .position = 1, .group = "second"}};
  EXPECT_TRUE(RunSeries::open(new_campaign(), {.repeat = 2, .extra_runs = once_more}, std::move(entries))->run(*this));
  EXPECT_EQ(log_, "(AAA)(aaa)");
}

TEST(TestbedsThatFit, DependOnTheIdleCoresAndTheMemory) {
  constexpr double kGiB = 1 << 30;
  EXPECT_EQ(testbeds_that_fit({2, 0.1, 16 * kGiB, kGiB}), 3U);
  EXPECT_EQ(testbeds_that_fit({2, 1.1, 16 * kGiB, kGiB}), 1U);
  EXPECT_EQ(testbeds_that_fit({16, 0.1, 3 * kGiB, kGiB}), 2U);
}

TEST_F(SeriesOfRuns, BalancesVariants) {
  EXPECT_EQ(turns_of({.repeat = 4, .compares = true}, 2, 1), "ABBAABBA");
  EXPECT_EQ(turns_of({.repeat = 2, .compares = true}, 3, 2), "ABCabcCBAcba");
}

TEST_F(SeriesOfRuns, ReplacesRunsOfVariantsButNotForever) {
  EXPECT_EQ(turns_of({.repeat = 2, .compares = true}, 2, 1, "xx...xx"), "AAABBAAA");
  EXPECT_EQ(turns_of({.repeat = 2, .compares = true}, 2, 2, ".xxx"), "ABBBabba");
}

TEST_F(SeriesOfRuns, EstimatesFromEachVariantsRunsAndReplacements) {
  using std::chrono::minutes;
  std::vector<SeriesEntry> entries = series_of({}, 2, 1).entries();
  const auto time_left = [&] { return RunSeries::open(new_campaign(), {.repeat = 3}, entries).value().time_left(); };
  EXPECT_FALSE(time_left());
  entries[0].runs.assign(1, {{}, minutes(1)});
  entries[0].done = 1;
  EXPECT_EQ(time_left(), minutes(5));
  entries[1].runs.assign(2, {{}, minutes(2)});
  entries[1].done = 1;
  EXPECT_EQ(time_left(), minutes(10));
}

TEST_F(SeriesOfRuns, NamesOnlyWhatDiffersBetweenVariants) {
  const auto sides = compare(false).value().comparison.experiments.at(0).sides;
  EXPECT_THAT(sides.at(0).setup_differences, ElementsAre("parameter side=A"));
  EXPECT_THAT(sides.at(1).setup_differences, ElementsAre("parameter side=B"));
}

TEST_F(SeriesOfRuns, VariantsResumeOnlyTheRunsOfTheSameBuild) {
  special_[2].cpu_wait = 0.6;
  special_[5] = {.verdict = RunVerdict::kAborted, .end_cause = FindingCode::kStopped};
  ASSERT_EQ(compare(false).error().code, ErrorCode::kCancelled);
  const ComparedVariants resumed = compare(true).value();
  EXPECT_EQ(runs_, 12);
  EXPECT_EQ(resumed.comparison.verdict(true), RunVerdict::kPassed);
  EXPECT_THAT(resumed.selectors, ElementsAre("variant=A", "variant=B"));
  special_[15] = special_[5];
  ASSERT_FALSE(compare(false));
  targets_[1].parts.insert({SetupKind::kProgram, "etcd", "2"});
  EXPECT_THAT(compare(true).value().selectors, ElementsAre("13,18,19,22,23", "16,17,20,21,24"));
}

TEST_F(SeriesOfRuns, VariantsDoNotPassByReplacingARunThatALimitEnded) {
  special_[2] = special_[13] = {.verdict = RunVerdict::kAborted, .end_cause = FindingCode::kAbortLimit};
  EXPECT_EQ(compare(false).value().comparison.verdict(true), RunVerdict::kInconclusive);
  special_[16] = {.verdict = RunVerdict::kAborted, .end_cause = FindingCode::kStopped};
  ASSERT_FALSE(compare(false));
  EXPECT_EQ(compare(true).value().comparison.verdict(true), RunVerdict::kInconclusive);
}

TEST_F(SeriesOfRuns, VariantsDoNotPassWithMissingRuns) {
  for (const RunId run : {10, 11, 12, 14, 15, 16}) special_[run].verdict = RunVerdict::kInvalid;
  EXPECT_THAT(compare(false).value().comparison.doubts(), testing::SizeIs(1));
  EXPECT_EQ(compare(true).value().comparison.verdict(true), RunVerdict::kPassed);
  EXPECT_EQ(compare(false).error().code, ErrorCode::kUnavailable);
}

TEST_F(SeriesOfRuns, GivesAllVariantsTheObjectiveOfTheFirst) {
  special_[1].plan_json =
      R"({"services": [{"name": "shop", "recover_within_ns": 70000000000, "rejoin_within_ns": 90000000000}]})";
  EXPECT_EQ(turns_of({.compares = true}, 2, 1), "AB");
  EXPECT_EQ(targets_[1].recovery_times["shop"].recover_within, std::chrono::seconds(70));
  EXPECT_EQ(targets_[1].recovery_times["shop"].rejoin_within, std::chrono::seconds(90));

  ServiceSpec shop;
  std::vector<SeriesEntry> entries;
  for (const std::size_t side : {0U, 1U}) {
    shop.timeout *= 2;
    targets_[side].add_service(shop);
    entries.push_back({{targets_[side], experiments_[0]}, side});
    entries.back().request.options.labels[kVariantLabel] = targets_[side].cluster().name;
  }
  EXPECT_EQ(failure_code(RunSeries::open(new_campaign(), {.compares = true}, std::move(entries))), ErrorCode::kInput);
}

}  // namespace
}  // namespace zq
