#include "agent/load/service/journey/write_ledger.h"

#include <gmock/gmock.h>

#include <random>

namespace zq {
namespace {

using namespace std::chrono_literals;
using LedgerWrite = zonequake::ServiceReport::Write;

// A scripted server on a fake clock, which answers each task of the ledger at once.
class WriteLedgerTest : public testing::Test {
 protected:
  struct Stored {
    std::uint32_t copies = 1;
    MonoTime visible_from = {};
    MonoTime whole_from = {};  // until then, the read-back's `wrong` holds
  };
  static zonequake::Journey journey() {
    zonequake::Journey result;
    result.set_settle_ms(10'000);
    result.add_steps()->add_identity("unique");
    result.mutable_steps(0)->mutable_read_back();
    return result;
  }
  std::string write(Stored stored, LedgerWrite::Outcome outcome = LedgerWrite::ACKNOWLEDGED) {
    std::string id = fmt::format("w{:09}", server_.size());
    server_[id] = stored;
    ledger_.add({&journey_.steps(0), outcome, now_, now_}, {{"unique", id}});
    return id;
  }
  void run_for(Nanos time) {
    for (const MonoTime end = now_ + time; now_ < end; now_ += 100ms) {
      while (const auto task = ledger_.take(now_)) ledger_.finish(*task, answer_(task->values.at("unique")), now_);
    }
    zonequake::ServiceReport report;
    ledger_.report(report);
    for (const LedgerWrite& each : report.writes()) {
      if (each.has_copies()) copies_[each.unique()] = each.copies();
      details_[each.unique()] = each.detail();
      if (each.outcome() == LedgerWrite::WRONG_DATA) with_wrong_data_.insert(each.unique());
      if (each.is_partly_found()) partly_found_.insert(each.unique());
    }
    state_ = report.read_back();
  }
  void prove() {
    write({});
    run_for(1s);
    ASSERT_TRUE(state_.is_proven());
  }
  WriteLedger::Reading truth(const std::string& id) {
    const std::uint32_t copies = server_.contains(id) && now_ >= server_[id].visible_from ? server_[id].copies : 0;
    return {
        .copies = copies, .status = copies > 0 ? 200 : 404, .is_wrong = copies > 0 && now_ < server_[id].whole_from};
  }

  zonequake::Journey journey_ = journey();
  WriteLedger ledger_{journey_};
  MonoTime now_ = MonoTime{} + 1h;
  std::map<std::string, Stored> server_;
  std::function<Result<WriteLedger::Reading>(const std::string&)> answer_ = [this](const std::string& id) {
    return truth(id);
  };
  std::map<std::string, std::uint32_t> copies_;
  std::map<std::string, std::string> details_;
  std::set<std::string> partly_found_, with_wrong_data_;
  zonequake::ServiceReport::ReadBack state_;
};

class EarlierWritesTest : public WriteLedgerTest {
 protected:
  using State = zonequake::ServiceReport::ReadBack;

  // Another client has made these writes. The fault lasts 30 s from now.
  void begin_fault(const std::vector<Stored>& writes) {
    prove();
    zonequake::ServiceClient::EarlierWrites earlier;
    earlier.set_from_mono_ns(to_ns(now_));
    earlier.set_until_mono_ns(to_ns(now_ + 30s));
    for (const Stored& stored : writes) {
      const std::string id = fmt::format("other{}", server_.size());
      server_[id] = stored;
      earlier.add_writes()->set_values(nlohmann::json{{"unique", id}}.dump());
    }
    ledger_.follow(earlier);
  }
};

TEST_F(EarlierWritesTest, AreFoundOnceTheServiceHasRecovered) {
  begin_fault({{}, {.visible_from = now_ + 10s}, {}});
  run_for(5s);
  EXPECT_THAT(state_.earlier(), testing::ElementsAre(State::FOUND, State::MISSED, State::FOUND));
  EXPECT_TRUE(state_.reads_earlier());
  run_for(10s);
  EXPECT_THAT(state_.earlier(), testing::Each(State::FOUND));
  EXPECT_FALSE(state_.reads_earlier());
}

TEST_F(EarlierWritesTest, AreNotMissingBecauseTheirReadsFail) {
  begin_fault({{}, {}});
  answer_ = [&, first =
                    fmt::format("other{}", server_.size() - 2)](const std::string& id) -> Result<WriteLedger::Reading> {
    if (id == first) return fail(ErrorCode::kUnavailable, "timeout");
    return truth(id);
  };
  run_for(1min);
  EXPECT_THAT(state_.earlier(), testing::ElementsAre(State::UNANSWERED, State::FOUND));
}

TEST_F(EarlierWritesTest, StayMissedIfOnlyTheHealBringsThemBack) {
  begin_fault({{.visible_from = now_ + 32s}, {.visible_from = now_ + 32s}, {}});
  run_for(1min);
  EXPECT_THAT(state_.earlier(), testing::ElementsAre(State::MISSED, State::MISSED, State::FOUND));
  EXPECT_FALSE(state_.reads_earlier());
}

TEST_F(WriteLedgerTest, FindsAWriteThatStaysHalfDoneEvenIfItsRequestFailed) {
  prove();
  const std::set half_done{write({.whole_from = MonoTime::max()}),
                           write({.whole_from = MonoTime::max()}, LedgerWrite::UNANSWERED)};
  write({.whole_from = now_ + 9s});
  write({.copies = 0}, LedgerWrite::UNANSWERED);
  ledger_.read_back(now_);
  run_for(1min);
  EXPECT_EQ(with_wrong_data_, half_done);
  EXPECT_EQ(state_.pending(), 0U);
}

TEST_F(WriteLedgerTest, IsNotProvenIfItsWrongHoldsWithoutAFault) {
  write({.whole_from = MonoTime::max()});
  run_for(11s);
  EXPECT_FALSE(state_.is_proven());
  EXPECT_THAT(state_.problem(), testing::HasSubstr("`wrong` holds without a fault"));
}

TEST_F(WriteLedgerTest, FindsEachRareLossAndDoubleButNoLagTimeoutOrLateCommit) {
  prove();
  std::mt19937 random(1);
  std::map<std::string, std::uint32_t> wrong;
  for (int i = 0; i < 50'000; ++i) {
    const auto dice = random() % 10'000;
    const MonoTime late = now_ + std::chrono::milliseconds(random() % 9'900);
    if (dice < 2) {
      wrong[write({.copies = dice == 0 ? 0U : 2U})] = dice == 0 ? 0 : 2;
    } else if (dice < 100) {
      write({.copies = dice % 2 == 0 ? 0U : 1U, .visible_from = late}, LedgerWrite::UNANSWERED);
    } else {
      write({.visible_from = dice < 1000 ? late : now_});
    }
  }
  answer_ = [&](const std::string& id) -> Result<WriteLedger::Reading> {
    if (random() % 20 == 0) return fail(ErrorCode::kUnavailable, "timeout");
    return truth(id);
  };
  ledger_.read_back(now_);
  run_for(30s);
  ASSERT_GE(wrong.size(), 5U);
  EXPECT_EQ(state_.pending(), 0U);
  for (const auto& [id, copies] : wrong) EXPECT_EQ(copies_.at(id), copies);
  std::erase_if(copies_, [&](const auto& entry) { return entry.second == 1 || wrong.contains(entry.first); });
  EXPECT_LT(copies_.size(), 600U) << "only unanswered writes may be missing";
}

TEST_F(WriteLedgerTest, ReadsOnlyAfterTheTimeToSettle) {
  prove();
  const std::string lagging = write({.visible_from = now_ + 69s}), lost = write({.visible_from = now_ + 75s});
  const std::string cached = write({}), redelivered = write({});
  run_for(1min);
  ledger_.read_back(now_);
  run_for(9s);
  server_[cached].copies = 0;
  server_[redelivered].copies = 2;
  run_for(4s);
  EXPECT_EQ(copies_.at(lagging), 1U);
  EXPECT_EQ(copies_.at(lost), 0U);
  EXPECT_EQ(copies_.at(cached), 0U);
  EXPECT_EQ(copies_.at(redelivered), 2U);
}

TEST_F(WriteLedgerTest, AWriteThatOnlySomeReadsFindIsAFlawOfItsOwn) {
  prove();
  const std::string late = write({.visible_from = now_ + 10'500ms}), early = write({});
  ledger_.read_back(now_);
  run_for(10'500ms);
  server_[early].copies = 0;
  run_for(1min);
  EXPECT_EQ(state_.pending(), 0U);
  EXPECT_THAT(partly_found_, testing::ElementsAre(late, early));
}

TEST_F(WriteLedgerTest, CallsNoWriteLostThatOneOfThreeReplicasHas) {
  prove();
  for (int i = 0; i < 300; ++i) write({});
  std::mt19937 random(1);
  answer_ = [&](const std::string& id) { return random() % 3 == 0 ? truth(id) : WriteLedger::Reading{0, 404}; };
  ledger_.read_back(now_);
  run_for(1min);
  EXPECT_EQ(state_.pending(), 0U);
  EXPECT_THAT(copies_, testing::Each(testing::Pair(testing::_, 1U)));
  EXPECT_GT(partly_found_.size(), 200U);
}

// The controller gives up on a client that shows no progress for some time.
TEST_F(WriteLedgerTest, ShowsProgressWithEachReadAndRemoval) {
  journey_.mutable_steps(0)->mutable_remove();
  prove();
  for (int i = 0; i < 9; ++i) write({});
  ledger_.read_back(now_);
  for (unsigned left = 30; left > 0; --left) {
    run_for({});
    ASSERT_EQ(state_.pending(), left);
    const auto task = ledger_.take(now_ += 10s);
    ASSERT_TRUE(task);
    ledger_.finish(*task, truth(task->values.at("unique")), now_);
  }
}

TEST_F(WriteLedgerTest, ErrorsAndUnknownResponsesLeaveAWriteUndecided) {
  prove();
  ledger_.read_back(now_);
  using Reading = Result<WriteLedger::Reading>;
  for (const Reading& reading : {Reading(fail(ErrorCode::kUnavailable, "status 401")), Reading({0, 204}),
                                 Reading({0, 200, true}), Reading({0, 200, false, "errors"})}) {
    answer_ = [&](const std::string&) { return reading; };
    run_for(1min);
    EXPECT_EQ(state_.pending(), 2U);
    EXPECT_THAT(copies_, testing::IsEmpty());
  }
}

TEST_F(WriteLedgerTest, ACheckThatCannotTellIsNotProven) {
  using Reading = WriteLedger::Reading;
  std::set<std::string> consumed;
  const std::map<std::string, decltype(answer_)> checks{
      {"does not find a write", [](const std::string&) { return Reading{0}; }},
      {"never made", [](const std::string&) { return Reading{1}; }},
      {"2 times", [](const std::string&) { return Reading{2}; }},
      {"not again", [&](const std::string& id) { return Reading{consumed.insert(id).second ? 1U : 0U}; }}};
  for (const auto& [problem, answer] : checks) {
    answer_ = answer;
    write({});
    state_.clear_problem();
    for (int i = 0; i < 300 && state_.problem().find(problem) == std::string::npos; ++i) run_for(100ms);
    EXPECT_THAT(state_.problem(), testing::HasSubstr(problem));
    EXPECT_FALSE(state_.is_proven());
  }
}

TEST(NeverWritten, KeepsTheFormOfAValue) {
  EXPECT_EQ(never_written_like("17"), "999999917");
  EXPECT_EQ(never_written_like("orders/17/"), "orders/999999917/");
  EXPECT_EQ(never_written_like("3f2b8c1e-9d4a-4e6f-a1b2-0123456789af"), "3f2b8c1e-9d4a-4e6f-a1b2-0123901234dc");
}

}  // namespace
}  // namespace zq
