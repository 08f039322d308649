// Stores with runs whose measurements a test decides.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/text.h"
#include "results/records/records.h"
#include "tests/support/dice.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::test {

class RecordedSeries : public ResultsTest {
 protected:
  struct RunAs {
    std::string release = "1";  // a label
    std::string etcd = "3.4";   // a version
    std::string text = "x";
    std::string path = "experiments/cut.toml";
    std::string cluster = "three";
    RunVerdict verdict = RunVerdict::kPassed;
    std::optional<double> unreachable_after = 3;  // seconds after the fault; never within 20
    bool judged = true;                           // false: the expectation is inconclusive
    std::string unproven = {};                    // why the fault is not; empty: it is
    double cpu_wait = 0;                          // share of the time
    double shop_gone = 0;                         // seconds after the fault in which shop.ok is 0
    std::optional<FindingCode> end_cause = {};
    std::string judged_by = {};         // another definition than the experiment's
    std::optional<double> orders = {};  // orders.value, all the time
    std::string cluster_text = {};
    std::optional<double> lost = {};  // write.lost
    std::map<std::string, std::string> labels = {};
    RunSetup setup = {};
    std::string plan_json = {};
  };

  // Runs begin a minute after one another.
  void record(const RunAs& as) {
    RunRecord run = ResultsTest::record();
    run.title = "A zone is cut off";
    run.experiment_text = as.text;
    run.experiment_path = as.path;
    run.cluster_name = as.cluster;
    if (!as.cluster_text.empty()) run.cluster_text = as.cluster_text;
    if (!as.plan_json.empty()) run.plan_json = as.plan_json;
    run.labels = as.labels;
    run.setup = as.setup;
    if (!as.setup.empty()) run.setup_hash = setup_hash(as.setup);
    run.labels["release"] = as.release;
    run.versions = {{"etcd", as.etcd}};
    run.started_wall_ns += 60'000'000'000 * ++recorded_;
    const auto id = store().begin_run(run);
    ASSERT_TRUE(id) << id.error().message;
    constexpr std::int64_t kSecond = 1'000'000'000;
    ASSERT_TRUE(store().put_phases(
        *id, std::vector<PhaseRecord>{{"baseline", -10 * kSecond, 0, 0, 10 * kSecond},
                                      {"cut", 0, 20 * kSecond, 10 * kSecond, 30 * kSecond},
                                      {"recovery", 20 * kSecond, 30 * kSecond, 30 * kSecond, 40 * kSecond}}));
    for (const double at : {10.0, 40.0}) {
      const Sample waited{signals::kCpuWait, {}, MonoTime{from_seconds(at)}, at * as.cpu_wait};
      ASSERT_TRUE(add(*id, waited, std::chrono::hours(1)));
    }
    if (as.shop_gone > 0) {
      for (const auto& [at, ok] : std::map<double, double>{{0, 1}, {10, 0}, {10 + as.shop_gone, 1}}) {
        ASSERT_TRUE(add(*id, {"shop.ok", {}, MonoTime{from_seconds(at)}, ok}, std::chrono::hours(1)));
      }
    }
    if (as.orders) {
      ASSERT_TRUE(add(*id, {"orders.value", {}, MonoTime{}, as.orders}, std::chrono::hours(1)));
    }
    if (as.lost) {
      ASSERT_TRUE(add(*id, {"write.lost", {}, MonoTime{}, as.lost}, std::chrono::hours(1)));
    }
    Check verdict;
    verdict.expectation = "zone-is-given-up";
    verdict.title = "zone is unreachable";
    verdict.definition = "max(known member.state{zone=cut}) == 0 within 20s";
    if (!as.judged_by.empty()) {
      verdict.definition = as.judged_by;
      ASSERT_TRUE(store().add_event(*id, {50 * kSecond, EventKind::kJudged, "", "again"}));
    }
    verdict.unit = "s";
    verdict.bound = 20;
    verdict.watched = 30;
    if (as.judged) verdict.measured = as.unreachable_after;
    verdict.verdict = !as.judged             ? VerdictKind::kInconclusive
                      : as.unreachable_after ? VerdictKind::kConfirmed
                                             : VerdictKind::kRefuted;
    if (!as.unproven.empty()) {
      ASSERT_TRUE(store().add_event(*id, finding_event(30 * kSecond, {FindingCode::kFaultNotHit, as.unproven})));
    }
    ASSERT_TRUE(store().put_verdicts(*id, std::vector{verdict}));
    run.id = *id;
    run.end_cause = as.end_cause;
    ASSERT_TRUE(store().update_run(run));
    ASSERT_TRUE(store().finish_run(*id, as.verdict, ""));
  }

  // Records the versions in the order A B B A A B ..., with up to half a second of noise.
  void record_versions(const std::vector<std::string>& versions, int runs,
                       const std::function<RunAs(std::size_t version, double noise)>& as) {
    Dice dice(1);
    for (int round = 0; round < runs; ++round) {
      for (std::size_t i = 0; i < versions.size(); ++i) {
        const std::size_t version = round % 2 == 0 ? i : versions.size() - 1 - i;
        RunAs run = as(version, dice.roll(0, 500) / 1000.0);
        run.etcd = versions[version];
        record(run);
      }
    }
  }

 private:
  std::int64_t recorded_ = 0;
};

}  // namespace zq::test
