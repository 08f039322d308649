// Recording a run while the results store is locked or hangs.
#include "controller/run/signals/recorder.h"

#include <SQLiteCpp/SQLiteCpp.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "controller/run/signals/series_cache.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RecorderTest : public test::ResultsTest {
 protected:
  void SetUp() override {
    ResultsTest::SetUp();
    run_ = value(store().begin_run(record()));
  }
  template <class T>
  static T value(Result<T> result) {
    if (!result) throw std::runtime_error(result.error().message);
    return std::move(*result);
  }
  std::vector<std::string> events() {
    std::vector<std::string> texts;
    for (const EventRecord& event : value(store().events(run_))) texts.push_back(event.text);
    return texts;
  }

  SampleBatch batch_of(const std::vector<Sample>& samples) {
    cache_.add(cache_.intern(samples, seconds(60)));
    return cache_.take_samples();
  }

  SeriesCache cache_{Experiment{}};
  RunId run_ = 0;
};

TEST_F(RecorderTest, ALockedDatabaseBlocksNoCallerAndNothingIsLost) {
  Recorder recorder(store(), run_, Recorder::kTimeLimit);
  SQLite::Database other(path(), SQLite::OPEN_READWRITE);
  other.exec("BEGIN IMMEDIATE");
  // The store would refuse these after its busy time-out if they were written at once.
  recorder.add_event({.at_mono_ns = 1, .kind = EventKind::kNote, .node = "", .text = "first"});
  recorder.add_samples(batch_of({{"net.loss", {}, mono_now(), 0.0}}));
  recorder.add_event({.at_mono_ns = 2, .kind = EventKind::kNote, .node = "", .text = "second"});
  EXPECT_FALSE(recorder.wait_written(Nanos{0}));
  other.exec("COMMIT");
  recorder.finish();
  EXPECT_THAT(recorder.take_problems(), IsEmpty());
  EXPECT_THAT(events(), ElementsAre("first", "second"));
  EXPECT_EQ(value(store().series(run_)).size(), 1U);
}

TEST_F(RecorderTest, SamplesOfALockedDatabaseAreStoredOnce) {
  Recorder recorder(store(), run_, Recorder::kTimeLimit);
  SQLite::Database other(path(), SQLite::OPEN_READWRITE);
  other.exec("BEGIN IMMEDIATE");
  const MonoTime first = mono_now();
  recorder.add_samples(batch_of({{"master.leads", {}, first, 1.0}, {"master.leads", {}, first + seconds(1), 0.0}}));
  // SQLite waits for a lock for less time, so that the first attempt fails.
  EXPECT_FALSE(recorder.wait_written(std::chrono::milliseconds(5500)));
  other.exec("COMMIT");
  recorder.finish();
  EXPECT_THAT(recorder.take_problems(), IsEmpty());
  const auto series = value(store().series(run_));
  ASSERT_EQ(series.size(), 1U);
  ASSERT_EQ(series[0].segments.size(), 2U);
  EXPECT_EQ(series[0].segments[1].value, 0.0);
}

// The locked database stands for a disk that hangs. The run does not wait, and memory does not fill up.
TEST_F(RecorderTest, ResultsThatCannotBeWrittenAreAProblemWhileTheyWait) {
  Recorder recorder(store(), run_, std::chrono::milliseconds(100));
  SQLite::Database other(path(), SQLite::OPEN_READWRITE);
  other.exec("BEGIN IMMEDIATE");
  EXPECT_THAT(recorder.take_problems(), IsEmpty());
  recorder.add_event({.at_mono_ns = 1, .kind = EventKind::kNote, .node = "", .text = "before"});
  EXPECT_FALSE(recorder.wait_written(std::chrono::milliseconds(200)));
  EXPECT_THAT(recorder.take_problems(), ElementsAre(HasSubstr("the results could not be written for 100ms")));
  EXPECT_THAT(recorder.take_problems(), IsEmpty()) << "once is enough";
  recorder.add_samples(batch_of({{"net.loss", {}, mono_now(), 0.0}}));
  recorder.add_event({.at_mono_ns = 2, .kind = EventKind::kFault, .node = "", .text = "healed"});
  other.exec("COMMIT");
  EXPECT_FALSE(recorder.wait_written(seconds(20))) << "something is missing for ever";
  recorder.finish();
  EXPECT_THAT(events(), ElementsAre("before", "healed"));
  EXPECT_THAT(value(store().series(run_)), IsEmpty());
}

TEST_F(RecorderTest, WhatCannotBeStoredIsReportedOnce) {
  Recorder recorder(store(), run_ + 1, Recorder::kTimeLimit);  // there is no such run
  for (int i = 0; i < 3; ++i) {
    recorder.add_event({.at_mono_ns = i, .kind = EventKind::kNote, .node = "", .text = "lost"});
  }
  recorder.finish();
  EXPECT_THAT(recorder.take_problems(), ElementsAre(HasSubstr("cannot store an event")));
  EXPECT_THAT(events(), IsEmpty());
}

}  // namespace
}  // namespace zq
