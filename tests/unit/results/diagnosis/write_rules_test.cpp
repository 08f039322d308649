#include "results/diagnosis/write_rules.h"

#include "tests/unit/results/diagnosis/diagnosed_shop.h"

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

// "shop" calls an app on a1 and on c1, and both use a queue on b1. No request fails.
class ShopWithWrongWrite : public test::DiagnosedShop {
 protected:
  void SetUp() override {
    DiagnosedShop::SetUp();
    fails(0, 0);
    listens({"a1", "c1"}, "app", 8000);
    listens({"b1"}, "queue", 6379);
    for (const char* const node : {"a1", "c1"}) {
      talks(link("shop", node, 8000), kBusy, kBusy);
      uses_queue(node, "app", kBusy);
    }
  }

  void uses_queue(const std::string& node, const std::string& owner, const LinkLoad& load) {
    ConnectionGroup group = link(owner, "b1", 6379);
    group.node = node;
    talks(group, load, {});
  }

  [[nodiscard]] std::vector<std::string> explain(WriteFlaw flaw, double accepted) const {
    RecordedRun run = test::evaluated(run_);
    run.verdicts.emplace_back(Check::of(CheckKind::kService, "shop", Question::kWrites)).verdict =
        VerdictKind::kRefuted;
    run.service_writes.push_back(
        {.service = "shop", .node = "b1", .unique = "w1", .from_mono_ns = at(accepted), .until_mono_ns = at(accepted)});
    run.result.services.at(0).writes.wrong = {{flaw, "w1"}};
    const ExplainedFailure failure = explain_failures(run).at(0);
    EXPECT_EQ(failure.title, "Why shop had wrong data");
    std::vector<std::string> names;
    for (const Suspect& suspect : failure.diagnosis.suspects)
      names.push_back(
          fmt::format("{} {}{}", to_string(suspect.kind), suspect.parties[0].owner, suspect.lacks_evidence ? "?" : ""));
    return names;
  }
};

TEST_F(ShopWithWrongWrite, ALostJobIsBlamedOnALostConsumerAndNotOnABystander) {
  EXPECT_THAT(explain(WriteFlaw::kLost, -0.5), ElementsAre("unreplicated-writes app?")) << "it may write later";
  uses_queue("a1", "worker", kBusy);
  EXPECT_THAT(explain(WriteFlaw::kLost, -0.5), ElementsAre("lost-work worker"));
  EXPECT_THAT(explain(WriteFlaw::kLost, 30), ElementsAre("old-state app?")) << "it was gone long before that job came";
}

TEST_F(ShopWithWrongWrite, ALostStoreGetsARemedyOnlyIfItHadAReplica) {
  listens({"a1", "c1"}, "db", 5432);
  ConnectionGroup queries = link("app", "a1", 5432), replication = link("db", "a1", 5432);
  queries.node = replication.node = "c1";
  talks(queries, kBusy, {});
  EXPECT_THAT(explain(WriteFlaw::kLost, -0.5), ElementsAre("unreplicated-writes db?"));
  talks(replication, kBusy, {});
  ConnectionGroup to_itself = link("db", "a1", 5432);
  to_itself.node = "a1";
  talks(to_itself, kBusy, {});
  EXPECT_THAT(explain(WriteFlaw::kLost, -0.5), ElementsAre("unreplicated-writes db"));

  EXPECT_THAT(explain(WriteFlaw::kLost, -12), ElementsAre("unreplicated-writes db?")) << "no lag explains that";
  run_.plan.steps.push_back({.nodes = {"a1"}, .system = "app"});
  EXPECT_THAT(explain(WriteFlaw::kLost, -12), ElementsAre("unreplicated-writes db?")) << "only its neighbour restarted";
  run_.plan.steps.push_back({.nodes = {"a1"}});
  EXPECT_THAT(explain(WriteFlaw::kLost, -12), ElementsAre("old-state db?"));
}

TEST_F(ShopWithWrongWrite, ALostServerCannotHaveConfirmedWhatSurvivorsAcceptedLater) {
  listens({"a1"}, "broker", 4222);
  ConnectionGroup publications = link("app", "a1", 4222), messages = link("worker", "a1", 4222);
  publications.node = messages.node = "c1";
  talks(publications, kBusy, kDead);
  EXPECT_THAT(explain(WriteFlaw::kLost, -0.5), ElementsAre("unreplicated-writes broker?"));
  EXPECT_THAT(explain(WriteFlaw::kLost, 10), ElementsAre("unconfirmed-writes app"));
  listens({"b1"}, "broker", 4222);
  publications.peer_node = "b1";
  publications.address = "fd66::b1";
  talks(publications, {}, kBusy);
  talks(messages, {.established = 1, .received = 20}, {.established = 1});
  EXPECT_THAT(explain(WriteFlaw::kLost, 10), ElementsAre("missed-messages worker", "unconfirmed-writes app?"));
}

TEST_F(ShopWithWrongWrite, ADoubledWriteIsBlamedOnWhoCalledAcrossTheFault) {
  EXPECT_THAT(explain(WriteFlaw::kDoubled, 10), ElementsAre("repeated-request shop"));
}

TEST_F(ShopWithWrongWrite, AServerThatMissedNewsHasOldState) {
  EXPECT_THAT(explain(WriteFlaw::kPartlyFound, 10), ElementsAre("old-state app?"));
  uses_queue("a1", "app", {.established = 1, .received = 60});
  EXPECT_THAT(explain(WriteFlaw::kPartlyFound, 10), ElementsAre("old-state app"));
  EXPECT_THAT(explain(WriteFlaw::kPartlyFound, 100), IsEmpty()) << "it was back by then";
}

TEST_F(ShopWithWrongWrite, TheInnermostLostServerHasTheOldState) {
  listens({"a1"}, "db", 5432);
  ConnectionGroup queries = link("app", "a1", 5432);
  queries.node = "a1";
  talks(queries, kBusy, {});
  EXPECT_THAT(explain(WriteFlaw::kPartlyFound, 10), ElementsAre("old-state db?", "old-state app?"));
}

}  // namespace
}  // namespace zq
