// A user's own service in one zone, checked from both sides of a partition.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <optional>

#include "agent/base/text.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::AllOf;
using testing::HasSubstr;

// Addresses of its own, so that it can run beside other testbeds.
void move_addresses(std::string& text) { replace_all(text, "\"10.66.", "\"10.93."); }

constexpr const char* kShopService = R"(
[[service]]
name     = "shop"
http     = "http://10.93.2.1:8080/health"
contains = "ready"

[[service]]
name = "port"
tcp  = "10.93.2.1:8080"
)";

// The testbed is up, and a web server runs on b1.
class OwnService : public ::testing::Test {
 protected:
  void SetUp() override {
    const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work_.cluster_file()}, seconds(90));
    ASSERT_EQ(up.exit_code, 0) << up.out << up.err;
    const std::string page = work_.file("health", "the shop is ready\n");
    server_.emplace(std::vector<std::string>{"/usr/sbin/ip", "netns", "exec", work_.netns("b1"), "/bin/busybox",
                                             "httpd", "-f", "-p", "10.93.2.1:8080", "-h",
                                             std::filesystem::path(page).parent_path()});
  }

  Finished run(const std::string& experiment) const {
    return run_to_end({zonequake(), "run", work_.file("e.toml", "expects_outage = true\n" + experiment), "--cluster",
                       work_.cluster_file(), "--db", work_.db()},
                      seconds(120));
  }

  Workspace work_{"bare-3-zones.toml", [](std::string& text) {
                    move_addresses(text);
                    replace_all(text, "\"master\"", "\"agent\"");  // users' clusters need not have masters
                    text += kShopService;
                  }};
  std::optional<Running> server_;
};

TEST_F(OwnService, CheckSeesThatItRunsInOneZoneOnly) {
  const std::string page = work_.file("map.html", "");
  const auto done =
      run_to_end({zonequake(), "check", "--json", "--cluster", work_.cluster_file(), "--output", page}, seconds(60));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  nlohmann::json map = nlohmann::json::parse(done.out)["dependency_map"];
  nlohmann::json first = map["dependencies"].at(0);
  EXPECT_EQ(map["components"][first["client"].get<std::size_t>()]["kind"], "service") << done.out;
  EXPECT_EQ(map["components"][first["server"].get<std::size_t>()]["kind"], "program") << done.out;
  EXPECT_EQ(first["only_zone"]["zone"], "b");
  EXPECT_FALSE(std::filesystem::is_empty(page));
}

TEST_F(OwnService, IsSeenFromBothSidesOfTheCut) {
  const auto done = run(partition_experiment("8s", "abort_if = \"max(shop.ok) < 1\"\n") + R"(
[[expect]]
id       = "inside"
title    = "the shop's own zone had it all the time"
during   = "partition"
always   = "min(shop.ok{zone=cut}) == 1"
tolerate = "3s"

[[expect]]
id         = "timed"
during     = "partition"
eventually = "min(shop.latency_ms{zone=cut}) > 0"
within     = "5s"

[[expect]]
id         = "outside"
during     = "partition"
eventually = "max(shop.ok{zone!=cut}) == 0"
within     = "5s"
for        = "2s"

[[expect]]
id         = "back"
during     = "recovery"
eventually = "min(port.ok) == 1"
within     = "4s"

[steady]
holds = ["min(shop.ok) == 1"]
)");
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_THAT(done.out, HasSubstr("the shop's own zone had it all the time"));
  const std::vector<Series> series = value_of(work_.store().series(1));
  EXPECT_EQ(std::ranges::count(series, "shop.ok", &Series::signal), 6) << "by every node";
}

// The shop runs in the isolated zone alone. Answers from before the partition must not say that it is back.
TEST_F(OwnService, IsNotBackByAnAnswerFromBeforeTheFault) {
  const auto done = run(partition_experiment("8s") + R"(
[[expect]]
id         = "shop-is-back"
during     = "partition"
eventually = "min(shop.ok{zone!=cut}) == 1"
within     = "5s"

[[expect]]
id     = "healthy-from-the-heal-on"
during = "recovery"
always = "min(port.ok) == 1"
)");
  EXPECT_EQ(done.exit_code, 1) << done.out << done.err;
  for (const Check& verdict : value_of(work_.store().verdicts(1))) {
    if (verdict.condition.empty()) continue;  // an objective
    EXPECT_EQ(verdict.verdict, verdict.expectation == "shop-is-back" ? VerdictKind::kRefuted : VerdictKind::kConfirmed)
        << verdict.evidence;
  }
}

TEST_F(OwnService, ThatWasNeverHealthyEndsTheRunBeforeAnyFault) {
  server_.reset();
  const auto done = run(partition_experiment("8s") + R"(
[[expect]]
id     = "others-lose-the-shop"
during = "partition"
always = "max(shop.ok{zone!=cut}) == 0"

[steady]
timeout = "5s"
)");
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  const RunRecord record = value_of(work_.store().run(1));
  EXPECT_EQ(record.verdict, RunVerdict::kInvalid);
  EXPECT_FALSE(record.fault_mono_ns);
  EXPECT_EQ(record.end_cause, FindingCode::kNotReady);
}

TEST_F(OwnService, EndsTheCutThatItSuffersFrom) {
  const auto done = run(partition_experiment("60s", "abort_if = \"min(shop.ok{zone!=cut}) < 1\"\n"));
  EXPECT_EQ(done.exit_code, 3) << done.out << done.err;
  const Store store = work_.store();
  const RunRecord run = value_of(store.run(1));
  EXPECT_THAT(run.reason,
              AllOf(HasSubstr("abort_if = \"min(shop.ok{zone!=cut}) < 1\" was reached"), HasSubstr("(shop from ")));
  const std::vector<EventRecord> events = value_of(store.events(1));
  const auto abort = std::ranges::find(events, EventKind::kAbort, &EventRecord::kind);
  ASSERT_NE(abort, events.end());
  const double after = static_cast<double>(abort->at_mono_ns - run.fault_mono_ns.value()) / 1e9;
  std::printf("the partition ended %.3f s after it began: %s\n", after, run.reason.c_str());
  EXPECT_GT(after, 0);
  EXPECT_LT(after, 10) << "two seconds, on a machine that has the time";
}

// A partition would only make it worse.
TEST(IllService, IsNotCutAtAll) {
  Workspace work("bare-3-zones.toml", [](std::string& text) {
    move_addresses(text);
    text += "\n[[service]]\nname = \"orders\"\ncommand = [\"/bin/false\"]\n";
  });
  const std::string limits = "abort_if = \"min(orders.ok) < 1 for 60s\"\n[steady]\ntimeout = \"5s\"\n";
  const auto done = run_to_end(work.run_command(work.file("e.toml", partition_experiment("5s", limits))), seconds(90));
  EXPECT_EQ(done.exit_code, 2) << done.out << done.err;
  const RunRecord run = value_of(work.store().run(1));
  EXPECT_FALSE(run.fault_mono_ns) << "it was cut";
  EXPECT_THAT(run.reason,
              AllOf(HasSubstr("abort_if = 'min(orders.ok) < 1' is true"), HasSubstr("no fault was injected")));
}

// The controller has no route at all here, so only a request that starts in the testbed can succeed.
TEST_F(OwnService, IsCalledByTheControllerFromBetweenTheZones) {
  std::ofstream(work_.cluster_file(), std::ios::app) << R"(
[[service]]
name = "entry"
http = "http://10.93.2.1:8080/health"
from_controller = true
recover_within = "2s"
)";
  std::string experiment = partition_experiment("8s");
  replace_all(experiment, "\"!cut\"", "\"!cut | outside\"");
  const auto done = run_to_end({"/usr/bin/unshare", "--net", zonequake(), "run", work_.file("e.toml", experiment),
                                "--cluster", work_.cluster_file(), "--db", work_.db()},
                               seconds(120));
  const std::vector<Check> verdicts = value_of(work_.store().verdicts(1));
  const auto entry = std::ranges::find(verdicts, "entry.during-fault", &Check::expectation);
  ASSERT_NE(entry, verdicts.end()) << done.out << done.err;
  EXPECT_EQ(entry->code, VerdictCode::kObjectiveMissed) << entry->evidence;
}

TEST(SilentCheck, EndsARunAndIsSaidToBeSilent) {
  Workspace work("bare-3-zones.toml", [](std::string& text) {
    move_addresses(text);
    text += "\n[[signal]]\nname = \"orders\"\ncommand = [\"./orders\"]\nat_least = 1\n";
  });
  const std::string command = work.file("orders", "#!/bin/sh\necho 42\n");
  std::filesystem::permissions(command, std::filesystem::perms::owner_all);
  Running run(
      work.run_command(work.file("e.toml", partition_experiment("60s", "abort_if = \"min(orders.ok) < 1 for 1s\"\n"))));
  ASSERT_TRUE(run.wait_for_output("partition for", seconds(120))) << run.output();
  std::filesystem::remove(command);
  const Finished done = run.wait(seconds(60));
  EXPECT_EQ(done.exit_code, 3) << done.out << done.err;
  const std::string reason = value_of(work.store().run(1)).reason;
  std::printf("%s\n", reason.c_str());
  EXPECT_THAT(reason, AllOf(HasSubstr("cannot determine whether the limit abort_if = \"min(orders.ok) < 1\""),
                            HasSubstr("no data for orders.ok"), HasSubstr("cannot run")));
}

}  // namespace
}  // namespace zq::e2e
