// Tests which writes a ledger removes, with a scripted server on a fake clock.
#include <gmock/gmock.h>

#include <random>

#include "agent/load/service/journey/shown_mark.h"
#include "agent/load/service/journey/write_ledger.h"

namespace zq::removal_test {
namespace {

using namespace std::chrono_literals;
using Kind = WriteLedger::Task::Kind;
using Orders = std::map<std::string, std::string>;  // their marks, by number

// A shop with two replicas. Its reads show the mark, and only on request the number.
struct Shop {
  Shop(const char* read_by, const char* removed_by) : journey(journey_with(read_by, removed_by)) {}

  static zonequake::Journey journey_with(const char* read_by, const char* removed_by) {
    zonequake::Journey result;
    result.set_settle_ms(10'000);
    zonequake::Journey::Step& step = *result.add_steps();
    step.add_identity(read_by);
    step.mutable_read_back();
    step.mutable_remove()->add_identity(removed_by);
    return result;
  }
  void write(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string number = std::to_string(++last), mark = fmt::format("zonequake{:015}", ++made);
      for (Orders& replica : replicas) replica[number] = mark;
      ledger.add({&journey.steps(0), zonequake::ServiceReport::Write::ACKNOWLEDGED, now, now},
                 {{"unique", mark}, {"number", number}});
    }
    run_for(1s);
  }
  Result<WriteLedger::Reading> answer(const WriteLedger::Task& task) {
    if (is_down) return fail(ErrorCode::kUnavailable, "refused");
    const bool is_of_removal = task.kind == Kind::kRemove || task.kind == Kind::kFindTarget;
    const std::string& name = is_of_removal ? task.step->remove().identity(0) : task.step->identity(0);
    Orders& orders = is_of_removal && !by_id.empty() ? by_id : replicas.at(choose_replica());
    const auto order = std::ranges::find_if(orders, [&](const auto& each) {
      return task.values.at(name) == (name == "unique" ? each.second : each.first);
    });
    if (order == orders.end()) return WriteLedger::Reading{.status = 404};
    if (task.kind != Kind::kRemove)
      return WriteLedger::Reading{.copies = 1,
                                  .status = 200,
                                  .shows_mark = task.values.at("unique") == order->second,
                                  .shows_name = shows_number};
    removed.push_back(order->second);
    orders.erase(order);
    return WriteLedger::Reading{};
  }
  void run_for(Nanos time) {
    for (const MonoTime end = now + time; now < end; now += 100ms) {
      while (std::optional<WriteLedger::Task> task = ledger.take(now)) {
        while (task) {
          before_task(*task);
          task = ledger.finish(*task, answer(*task), now);
        }
      }
    }
    ledger.report(report);
  }
  void read_back() {
    ledger.read_back(now);
    run_for(1min);
    EXPECT_EQ(report.read_back().pending(), 0U);
    EXPECT_THAT(removed, testing::Not(testing::Contains("customer")));
  }

  zonequake::Journey journey;
  WriteLedger ledger{journey};
  MonoTime now = MonoTime{} + 1h;
  std::array<Orders, 2> replicas = {};
  Orders by_id;  // if there are any, `remove` takes the number for one of these
  int last = 0, made = 0;
  bool is_down = false, shows_number = false;
  std::function<std::size_t()> choose_replica = [] { return std::size_t{0}; };
  std::function<void(const WriteLedger::Task&)> before_task = [](const auto&) {};
  std::vector<std::string> removed;
  zonequake::ServiceReport report;
};

TEST(WriteRemoval, SparesANumberThatChangesHandsAfterTheReadBack) {
  Shop shop("number", "number");
  shop.write(10);
  shop.before_task = [&](const WriteLedger::Task& task) {
    if (task.kind == Kind::kFindToRemove && task.write == 9) shop.replicas[0]["10"] = "customer";
  };
  shop.read_back();
  EXPECT_EQ(shop.removed.size(), 9U);
}

TEST(WriteRemoval, DoesNotTrustAnOldRead) {
  Shop shop("number", "number");
  shop.write(1);
  shop.before_task = [&](const WriteLedger::Task& task) { shop.now += task.kind == Kind::kFindToRemove ? 6s : 0s; };
  shop.read_back();
  EXPECT_THAT(shop.removed, testing::IsEmpty());
  EXPECT_EQ(shop.report.read_back().not_removed(), 1U);
}

TEST(WriteRemoval, ByNumberStopsIfTheReplicasDiffer) {
  for (unsigned seed = 0; seed < 20; ++seed) {
    Shop shop("number", "number");
    shop.write(50);
    for (int number = 21; number <= 50; ++number) shop.replicas[1][std::to_string(number)] = "customer";
    std::mt19937 random(seed);
    shop.choose_replica = [&] { return random() % 2; };
    shop.read_back();
    EXPECT_THAT(shop.report.read_back().problem(), testing::HasSubstr("replicas differ")) << seed;
  }
}

// A `keep` may have taken the number of another record, as the first of a list.
TEST(WriteRemoval, ByANumberThatNoReadConfirmsIsNotSent) {
  for (const bool shows_number : {false, true}) {
    Shop shop("unique", "number");
    shop.shows_number = shows_number;
    shop.write(10);
    shop.read_back();
    EXPECT_EQ(shop.removed.size(), shows_number ? 10U : 0U);
    EXPECT_EQ(shop.report.read_back().not_removed(), shows_number ? 0U : 10U);
  }
}

TEST(WriteRemoval, SparesARecordThatTheUrlOfTheDeleteShowsWithoutTheMark) {
  for (const bool deletes_by_id : {false, true}) {
    Shop shop("unique", "number");
    shop.shows_number = true;
    zonequake::HttpQuery& request = *shop.journey.mutable_steps(0)->mutable_remove()->mutable_http();
    request.set_method("DELETE");
    request.set_url("http://shop/orders/{number}");
    for (int id = 1; id <= 10 && deletes_by_id; ++id) shop.by_id[std::to_string(id)] = "customer";
    shop.write(10);
    shop.read_back();
    EXPECT_EQ(shop.removed.size(), deletes_by_id ? 0U : 10U);
    EXPECT_EQ(shop.report.read_back().not_removed(), deletes_by_id ? 10U : 0U);
  }
}

TEST(WriteRemoval, StopsIfTheFirstWriteStays) {
  Shop shop("unique", "number");
  shop.shows_number = true;
  for (int id = 1; id <= 10; ++id) shop.by_id[std::to_string(id)] = "other";
  shop.write(10);
  shop.read_back();
  EXPECT_EQ(shop.removed.size(), 1U);
  EXPECT_EQ(shop.report.read_back().not_removed(), 10U);
  EXPECT_THAT(shop.report.read_back().problem(), testing::HasSubstr("still there"));
}

TEST(WriteRemoval, ByANumberThatTwoWritesShareIsNotSent) {
  Shop shop("unique", "number");
  shop.shows_number = true;
  shop.write(3);
  shop.replicas[0]["moved"] = shop.replicas[0]["3"];
  --shop.last;
  shop.write(1);
  shop.read_back();
  EXPECT_EQ(shop.removed.size(), 2U);
}

TEST(WriteRemoval, AfterAnEarlyEndWaitsOnlyForNumbersAndForWritesThatLag) {
  Shop by_mark("unique", "unique"), by_number("number", "number");
  for (Shop* const shop : {&by_mark, &by_number}) {
    shop->write(10);
    auto lagging = shop->replicas[0].extract("10");
    shop->ledger.abandon(shop->now);
    shop->run_for(5s);
    EXPECT_EQ(shop->report.read_back().not_removed(), shop == &by_mark ? 1U : 10U);
    shop->replicas[0].insert(std::move(lagging));
    shop->read_back();
    EXPECT_THAT(shop->replicas[0], testing::IsEmpty());
    EXPECT_EQ(shop->report.read_back().not_removed(), 0U);
    EXPECT_THAT(shop->report.writes(), testing::IsEmpty());
  }
}

TEST(WriteRemoval, AfterAnEarlyEndFindsARequestThatArrivesLongAfterItsTimeout) {
  Shop shop("unique", "unique");
  shop.write(1);
  shop.ledger.add({&shop.journey.steps(0), zonequake::ServiceReport::Write::UNANSWERED, shop.now, shop.now},
                  {{"unique", "zonequakelate"}});
  shop.ledger.abandon(shop.now);
  shop.run_for(9s);
  shop.replicas[0]["2"] = "zonequakelate";
  shop.read_back();
  EXPECT_THAT(shop.replicas[0], testing::IsEmpty());
}

TEST(WriteRemoval, AfterAnEarlyEndCountsWhatItCannotReach) {
  Shop shop("unique", "unique");
  shop.write(10);
  shop.is_down = true;
  shop.ledger.abandon(shop.now);
  shop.read_back();
  EXPECT_EQ(shop.report.read_back().not_removed(), 10U);
  EXPECT_THAT(shop.report.read_back().problem(), testing::HasSubstr("refused"));
}

TEST(ShownMark, BelongsOnlyToTheValuesOfItsOwnRecord) {
  const std::map<std::string, bool> bodies{
      {R"({"number": 17, "items": [{"note": "for ZQ1"}]})", true},
      {R"({"orders": [{"n": 16, "ref": "zq2"}, {"n": "17", "ref": "zq1"}]})", true},
      {R"({"17": {"ref": "zq1"}})", true},
      {R"([{"n": 17, "ref": "zq2"}, {"n": 18, "ref": "zq1"}])", false},
      {R"({"17": {"ref": "zq2"}, "18": {"ref": "zq1"}})", false},
      {R"({"query": "zq1", "orders": [{"n": 17}]})", false},
      {R"({"n": 170, "ref": "zq1"})", false},
      {"17 zq1", false}};
  for (const auto& [body, is_beside] : bodies) EXPECT_EQ(shows_beside_mark(body, "zq1", {"17"}), is_beside) << body;
}

}  // namespace
}  // namespace zq::removal_test
