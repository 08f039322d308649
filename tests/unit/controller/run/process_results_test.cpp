// The results that agents report for process faults, and what follows if they report none.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "controller/run/agent_messages.h"
#include "controller/run/settlement.h"
#include "controller/verify/evidence.h"

namespace zq {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// The agent of the node is gone.
TEST(Settlement, TargetsThatMayStillBeStoppedAreNamed) {
  const ProcessTarget web{.unit = "web.service", .cgroup = {}}, shop{.unit = {}, .cgroup = "shop"};
  const std::vector<AgentStep> steps{{.node = 0, .verb = ProcessVerb::kStop, .target = web, .at = seconds(1)},
                                     {.node = 0, .verb = ProcessVerb::kStart, .target = web, .at = seconds(5)},
                                     {.node = 0, .verb = ProcessVerb::kPause, .target = shop, .at = seconds(3)},
                                     {.node = 0, .verb = ProcessVerb::kResume, .target = shop, .at = seconds(20)},
                                     {.node = 1, .verb = ProcessVerb::kPause, .target = shop, .at = seconds(3)},
                                     {.node = 1, .verb = ProcessVerb::kResume, .target = shop, .at = seconds(20)},
                                     // A testbed starts these again itself.
                                     {.node = 1, .verb = ProcessVerb::kKill, .target = web, .at = seconds(1)}};
  EXPECT_THAT(may_be_stopped(steps, 0, seconds(0), milliseconds(500)), IsEmpty());
  // The agent follows its own clock, even after the controller has lost it.
  EXPECT_THAT(may_be_stopped(steps, 0, seconds(0), seconds(4)), ElementsAre("unit web.service", "cgroup shop"));
  EXPECT_THAT(may_be_stopped(steps, 0, seconds(10), seconds(12)), ElementsAre("cgroup shop"));
  EXPECT_THAT(may_be_stopped(steps, 0, seconds(30), seconds(60)), IsEmpty());
  EXPECT_THAT(may_be_stopped(steps, 1, seconds(10), seconds(60)), ElementsAre("cgroup shop"));
}

TEST(ProcessResults, FailedLateAndForgottenStepsMakeTheRunInvalid) {
  zonequake::ProcessReply reply;
  const auto add = [&](std::int64_t began_ms, const std::string& error) {
    auto* result = reply.add_results();
    result->mutable_action()->set_verb("pause");
    result->mutable_action()->set_cgroup("x");
    result->mutable_action()->set_at_mono_ns(5'000'000'000);
    result->set_began_mono_ns(began_ms * 1'000'000);
    result->set_done_mono_ns(began_ms * 1'000'000);
    result->set_error(error);
  };
  add(5'001, "");
  add(5'001, "no such cgroup");
  add(6'000, "");
  add(0, "");
  const auto records = process_records("a1", reply, seconds(1));
  ASSERT_THAT(records, SizeIs(4));
  EXPECT_EQ(records[0].planned_mono_ns, 4'000'000'000);
  EXPECT_EQ(records[0].step, "pause");
  EXPECT_FALSE(records[0].heals);
  EXPECT_TRUE(records[0].by_agent);
  EXPECT_THAT(assess_steps(records).texts(FindingEffect::kInvalid),
              ElementsAre(HasSubstr("no such cgroup"), HasSubstr("began 1s too late"), HasSubstr("never started")));
}

// A step that is due at `at` seconds, and begins then.
ProcessRecord step(const std::string& verb, int at, std::optional<int> done) {
  const auto ns = [](int count) { return Nanos{seconds(count)}.count(); };
  return {.node = "a1",
          .step = verb,
          .target = "app.service",
          .planned_mono_ns = ns(at),
          .began_mono_ns = ns(at),
          .done_mono_ns = done ? std::optional(ns(*done)) : std::nullopt,
          .heals = undoes(find_process_verb(verb).value())};
}

TEST(ProcessResults, AFaultThatNeverTookEffectMakesTheRunInvalid) {
  for (const std::string verb : {"kill", "stop", "pause", "restart"}) {
    EXPECT_THAT(assess_steps({step(verb, 1, 1)}).texts(FindingEffect::kInvalid), IsEmpty()) << verb;
    EXPECT_THAT(assess_steps({step(verb, 1, std::nullopt)}).texts(FindingEffect::kInvalid),
                ElementsAre("a1: " + verb + " of app.service had not finished when the run ended"));
  }
}

TEST(ProcessResults, AStopThatTakesMostOfItsFaultProvesNothing) {
  const auto unproven = [](int stopped_at) {
    return assess_steps({step("stop", 1, 1), step("start", 9, 9), step("stop", 10, stopped_at), step("start", 18, 18)})
        .texts(FindingEffect::kUnproven);
  };
  EXPECT_THAT(unproven(14), IsEmpty());
  EXPECT_THAT(unproven(15), ElementsAre(HasSubstr("took 5s of the fault's 8s")));
}

TEST(Settlement, WhatHasNotFinishedStartingIsNamed) {
  EXPECT_THAT(not_back_yet({step("stop", 1, 2), step("start", 8, 9)}), IsEmpty());
  EXPECT_THAT(not_back_yet({step("start", 8, std::nullopt), step("start", 9, std::nullopt)}),
              ElementsAre("app.service"));
}

}  // namespace
}  // namespace zq
