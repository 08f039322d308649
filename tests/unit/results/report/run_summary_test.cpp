#include "results/report/run_summary.h"

#include <gmock/gmock.h>

#include "results/report/fault_text.h"
#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/verdict_text.h"
#include "tests/support/golden.h"
#include "tests/unit/results/report/summary_fixture.h"

namespace zq {
namespace {

using test::fault_summary_of;
using test::kFault;
using test::kSecond;
using test::SummaryTest;
using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

TEST_F(SummaryTest, GoldenFailedRun) {
  test::expect_golden("run-failed.txt", render_summary(report(RunVerdict::kFailed, "refuted: apps-continue"), {}));
}

TEST_F(SummaryTest, GoldenPassedRun) {
  RunReport passed = report(RunVerdict::kPassed);
  std::erase_if(passed.verdicts, [](const Check& verdict) { return verdict.is_refuted(); });
  test::expect_golden("run-passed.txt", render_summary(passed, {}));
}

TEST_F(SummaryTest, GoldenInvalidRun) {
  test::expect_golden("run-invalid.txt", render_summary(report(RunVerdict::kInvalid, "the lease of b1 expired"), {}));
}

TEST_F(SummaryTest, SaysThatAPhaseWasNotNeededToItsEnd) {
  RunReport early = report(RunVerdict::kPassed);
  early.events.push_back({.at_mono_ns = kFault,
                          .kind = EventKind::kEarlyEnd,
                          .node = "",
                          .text = "phase 'partition' lasted 2m5s less than planned"});
  expect_fits(render_summary(early, {}), kSummaryLines, 80);
  early.width = kWholeLines;
  // Every other report of the run says so too.
  for (const std::string& text : {render_summary(early, {}), render_markdown(early), junit_suite(early)}) {
    EXPECT_THAT(text, HasSubstr("Ended early: phase "));
    EXPECT_THAT(text, HasSubstr(" lasted 2m5s less than planned. "));
  }
}

TEST_F(SummaryTest, NamesTheSystemAndNotTheCaveat) {
  RunReport run = report(RunVerdict::kPassed);
  run.plan.systems.push_back({.name = "redis"});
  for (const std::string& text : {render_summary(run, {}), render_markdown(run)}) {
    EXPECT_THAT(text, AllOf(HasSubstr("redis"), Not(HasSubstr(run.run.caveat))));
  }
}

TEST_F(SummaryTest, EveryFormatNamesEveryChangedSysctl) {
  RunReport tuned = report(RunVerdict::kPassed);
  tuned.run.setup.insert({SetupKind::kSysctl, "net.ipv4.tcp_retries2", "5"});
  tuned.run.setup.insert({SetupKind::kSysctl, "net.ipv4.tcp_rto_max_ms", "1000"});
  for (const std::string& text : {render_summary(tuned, {}), render_markdown(tuned), junit_suite(tuned)}) {
    EXPECT_THAT(text, AllOf(HasSubstr("retries2=5"), HasSubstr("ms=1000")));
  }
}

TEST_F(SummaryTest, TimesAndAmountsAreInWords) {
  const std::string soon = "sum(app.answers) == 3 within 10s", least = "always sum(app.answers) >= 3",
                    serves = "always min(master.serves) == 1", most = "never max(net.rtt_ms) > 20";
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, soon, 3.456, 7.5)), "ok: after 3.5 s, at most 7.5 s");
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, soon, 0, 90)), "ok: at once, at most 1m30s");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, soon, 7.512, 7.5)), "FAIL: after 7.512s, at most 7.5s");
  Check never = verdict(VerdictKind::kRefuted, soon, std::nullopt, 40);
  never.watched = 69.3;
  EXPECT_EQ(display(never), "FAIL: not within 1m09s, at most 40 s");
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, serves, 1, 1)), "ok: held for 1m00s");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, serves, 0, 1)), "FAIL: was 0, must stay 1");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, "always min(shop.ok) == 1", 0, 1)),
            "FAIL: was unhealthy, must stay healthy");
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, least, 4, 3)), "ok: never below 4, at least 3");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, least, 2, 3)), "FAIL: down to 2, at least 3");
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, most, 12.5, 20)), "ok: never above 12.5 ms, at most 20 ms");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, most, 21, 20)), "FAIL: up to 21 ms, at most 20 ms");
  // "The minority acknowledged no writes: never above 133" would contradict itself.
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, "always max(write.acknowledged) <= baseline + 10", 133, 140)),
            "ok: held for 1m00s");
  EXPECT_EQ(display(verdict(VerdictKind::kInconclusive, least, 3, 3)), "?: ");
  Check forgiven = verdict(VerdictKind::kConfirmed, least, 3, 3);
  forgiven.violations = 2;
  EXPECT_EQ(display(forgiven), "ok: below 3 only briefly, at least 3");
  forgiven.condition = "min(master.serves) == 1";
  EXPECT_EQ(display(forgiven), "ok: held with brief gaps");
  forgiven.violated_seconds = 17;
  EXPECT_EQ(display(forgiven), "ok: except for 17 s");
  // The numbers could belong to either of the two comparisons.
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, least + " and sum(master.leads) == 1", 0, 1)),
            "FAIL: was 0, limit 1");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, "always sum(write.lost) <= 0", 451, 0)),
            "FAIL: up to 451, at most 0");
  EXPECT_EQ(display(verdict(VerdictKind::kRefuted, "always max(write.acknowledged) <= baseline + 10", 421, 151)),
            "FAIL: 270 too many");
  Check often = verdict(VerdictKind::kRefuted, serves, 0, 1);
  often.code = VerdictCode::kOverTolerance;
  often.violations = 5;
  often.violated_seconds = 11;
  EXPECT_EQ(display(often), "FAIL: violated for 11 s, 5 times");
  Check found = verdict(VerdictKind::kFound, "", std::nullopt, std::nullopt);
  found.among = {"at-40", "at-10", "at-1m"};
  found.held_in = {"at-40", "at-10"};
  EXPECT_EQ(display(found), "->: in at-40, at-10");
  found.held_in.clear();
  found.failed_in = "at-10";
  EXPECT_EQ(display(found), "->: unknown");
  found.failed_in = "at-40";
  EXPECT_EQ(display(found), "->: in no phase");
  // The number may stand on either side.
  EXPECT_EQ(display(verdict(VerdictKind::kConfirmed, "always 3 <= sum(app.answers)", 4, 3)),
            "ok: never below 4, at least 3");
}

TEST_F(SummaryTest, TimesAfterAFaultCountFromItsHeal) {
  RunReport run = report(RunVerdict::kPassed);
  run.phases[2].from_mono_ns = kFault + 60 * kSecond;
  Check back = verdict(VerdictKind::kConfirmed, "sum(app.answers) == 3 within 10s", 4.26, 31);
  EXPECT_EQ(describe_verdict(run, back).measured, "after 4.3 s");
  back.during = "recovery";
  EXPECT_EQ(describe_verdict(run, back).measured, "4.3 s after the heal");
  // That processes run again is one too.
  run.evidence.clear();
  run.processes = {
      {.node = "b1", .step = "kill", .target = "x", .planned_mono_ns = kFault},
      {.node = "b1", .step = "start", .target = "x", .planned_mono_ns = kFault + 60 * kSecond, .heals = true}};
  EXPECT_EQ(describe_verdict(run, back).measured, "4.3 s after the heal");
  EXPECT_EQ(describe_verdict(run, back).bound, "at most 31 s");
}

TEST_F(SummaryTest, TimesCountFromTheNewestOfSeveralFaults) {
  RunReport run = report(RunVerdict::kPassed);
  FaultEvidenceRecord second = run.evidence.front();
  second.reported.set_from_mono_ns(kFault + 40 * kSecond);
  run.evidence.push_back(second);
  run.phases[1].from_mono_ns = kFault + 40 * kSecond;
  const Check soon = verdict(VerdictKind::kConfirmed, "sum(app.answers) == 3 within 10s", 3, 15);
  EXPECT_EQ(describe_verdict(run, soon).measured, "after 3 s");
  EXPECT_EQ(describe_verdict(run, soon).bound, "at most 15 s");
}

TEST_F(SummaryTest, WhatHadToBeBeforeALateFaultCountsFromItsPhase) {
  RunReport run = report(RunVerdict::kPassed);
  for (FaultEvidenceRecord& evidence : run.evidence) evidence.reported.set_from_mono_ns(kFault + 5 * kSecond);
  const auto display =
      describe_verdict(run, verdict(VerdictKind::kConfirmed, "min(net.reachable) == 1 within 4s", 0, 4));
  EXPECT_EQ(display.measured, "at once");
  EXPECT_EQ(display.bound, "at most 4 s");
}

TEST_F(SummaryTest, TimesCountFromTheFaultWhereverTheirPhaseBegins) {
  RunReport run = report(RunVerdict::kPassed);
  run.phases[1].from_mono_ns = kFault + 20 * kSecond;
  const VerdictDisplay display =
      describe_verdict(run, verdict(VerdictKind::kConfirmed, "sum(app.answers) == 3 within 10s", 4.26, 31));
  EXPECT_EQ(display.measured, "after 24 s");
  EXPECT_EQ(display.bound, "at most 51 s");
  const auto before =
      describe_verdict(run, verdict(VerdictKind::kConfirmed, "sum(app.answers) == 3 within 10s", 0, 31));
  EXPECT_EQ(before.measured, "within 20 s") << "it was so when its phase began";
  Check never = verdict(VerdictKind::kRefuted, "sum(app.answers) == 3 within 10s", std::nullopt, 31);
  never.watched = 40;
  EXPECT_EQ(describe_verdict(run, never).measured, "not within 1m00s");
}

TEST_F(SummaryTest, TimesCountFromTheFaultHoweverLateInItsPhaseItComes) {
  RunReport run = report(RunVerdict::kPassed);
  for (FaultEvidenceRecord& evidence : run.evidence) evidence.reported.set_from_mono_ns(kFault + kSecond);
  const auto display = [&run](double measured) {
    return describe_verdict(run, verdict(VerdictKind::kConfirmed, "sum(app.answers) == 3 within 10s", measured, 10));
  };
  EXPECT_EQ(display(2.2).measured, "after 1.2 s");
  EXPECT_EQ(display(2.2).bound, "at most 9 s");
  EXPECT_EQ(display(0.5).measured, "0.5 s before the fault");
  Check steady = verdict(VerdictKind::kConfirmed, "sum(app.answers) == 3 within 10s", 3, 10);
  steady.during = "baseline";
  EXPECT_EQ(describe_verdict(run, steady).measured, "after 3 s");
}

// The summary fits whatever it has to say.
TEST_F(SummaryTest, FitsAScreen) {
  RunReport run = report(RunVerdict::kFailed, "refuted: many");
  run.run.title = "The leading coordinator stands still and goes on as if nothing had been, under writes";
  run.verdicts.clear();
  for (const VerdictKind kind : {VerdictKind::kConfirmed, VerdictKind::kInconclusive, VerdictKind::kRefuted}) {
    for (int i = 0; i < 12; ++i) {
      Check record = verdict(kind, "always sum(app.answers{zone!=cut}) >= baseline", 2, 3);
      record.title = fmt::format("{} the old leader launched only while leading", i);
      record.evidence =
          "sum(app.answers{zone!=cut}) = 3, not >= baseline (4) from +52.626s to +1m08s (15.503s): "
          "app.answers{app=web,instance=web.instance-07bad114-c904-410d-9855-e19f2c094258._app.1,"
          "node=b1,zone=b} went from 1 to 0";
      run.verdicts.push_back(record);
      for (const std::size_t width : {80U, 100U, 200U}) {
        run.width = width;
        expect_fits(render_summary(run, {}), kSummaryLines, width);
      }
    }
  }
  // Logs get everything.
  run.width = kWholeLines;
  run.verdicts.resize(25);
  EXPECT_THAT(render_summary(run, {}), HasSubstr(run.verdicts.back().evidence + " [violated]\n"));
}

TEST_F(SummaryTest, WhatDecidedKeepsItsTimeHoweverLittleRoomThereIs) {
  RunReport run = report(RunVerdict::kFailed, "refuted: x");
  const std::string statement =
      "sum(app.instances{zone=cut, state=running, source=node}) >= baseline is unknown throughout "
      "'partition' (1m09s): app.instances{app=web,source=node,state=running,zone=b} ";
  for (const std::string decided :
       {"was 1 until +3.102s and is unknown since", "went from 1 to 0 at +3.102s",
        "went from 1 to 0 at +3.102s; at worst, sum(app.answers{node=others}) = 5, at +7.607s"}) {
    run.verdicts = {verdict(VerdictKind::kRefuted, "always sum(app.answers) >= 3", 2, 3)};
    run.verdicts.front().evidence = statement + decided;
    run.verdicts.front().deciding_series = "app.instances{app=web,source=node,state=running,zone=b}";
    run.verdicts.front().at_mono_ns = kFault + 3'102'000'000;
    for (run.width = 60; run.width < 130; ++run.width) {
      const std::string text = render_summary(run, {});
      EXPECT_THAT(text, HasSubstr("+3.102s")) << run.width;
      EXPECT_THAT(text, HasSubstr("app.instances{")) << run.width;
      expect_fits(text, 2 * kSummaryLines, run.width);
    }
  }
}

TEST_F(SummaryTest, OfEachKindOfEndItSaysWhatIsUseful) {
  const Invocation invocation{.program = "sudo bin/zonequake", .options = " --db x.db"};
  const auto summary = [&](RunVerdict verdict, const std::string& reason) {
    const std::string text = render_summary(report(verdict, reason), invocation);
    expect_fits(text, kSummaryLines, 80);
    EXPECT_THAT(text, HasSubstr("sudo bin/zonequake show "));
    return text;
  };
  EXPECT_THAT(summary(RunVerdict::kInvalid, "the lease of b1 lapsed"),
              AllOf(StartsWith("INVALID  An agent-only"), HasSubstr("Because: the lease of b1 lapsed\n"),
                    HasSubstr("Node capabilities: sudo bin/zonequake show 1 --nodes --db x.db\n"),
                    Not(HasSubstr("apps kept running"))));
  EXPECT_THAT(summary(RunVerdict::kAborted, "stopped by the user"),
              AllOf(StartsWith("ABORTED"), HasSubstr("Because: stopped by the user\n")));
  EXPECT_THAT(summary(RunVerdict::kInterrupted, "the controller is gone"),
              AllOf(HasSubstr("Nodes heal automatically"),
                    HasSubstr("was in force on all 3 nodes for at least 1 s"),  // and not as long as planned
                    HasSubstr("The record ends at T+1s.")));
  EXPECT_THAT(summary(RunVerdict::kInconclusive, "3 observations were lost"),
              HasSubstr("Because: 3 observations were lost\n"));
}

TEST_F(SummaryTest, DoctorIsNotSuggestedForATestbed) {
  RunReport run = report(RunVerdict::kInterrupted);
  constexpr const char* kDoctor = "agents doctor --cluster experiments/clusters/swarm-3.toml";
  EXPECT_THAT(render_summary(run, {}), HasSubstr(kDoctor));
  run.run.cluster_text = "name = \"swarm-3\"\n[testbed]\nrecipe = \"swarm\"\n";
  EXPECT_THAT(render_summary(run, {}), Not(HasSubstr("doctor")));
}

TEST_F(SummaryTest, ARunThatWasCopiedWhileItWentOnHasNoEnd) {
  RunReport run = report(RunVerdict::kInterrupted);
  run.run.verdict = RunVerdict::kRunning;
  run.run.reason = "it was still running when this copy was made";
  EXPECT_THAT(render_summary(run, {}), AllOf(StartsWith("UNFINISHED  An agent-only"),
                                             HasSubstr("Because: it was still running when this copy was made\n"),
                                             HasSubstr("The record ends at T+1s."), Not(HasSubstr("controller"))));
}

TEST_F(SummaryTest, WithoutItsControllerARunDoesNotClaimThatThereWasNoFault) {
  RunReport run = report(RunVerdict::kInterrupted);
  run.evidence.clear();
  EXPECT_THAT(fault_summary_of(run),
              AllOf(HasSubstr("had not reported their packet counters yet"), Not(HasSubstr("No fault"))));
}

TEST_F(SummaryTest, SaysHowLongTheRecoveryWasObserved) {
  RunReport run = report(RunVerdict::kPassed);
  run.plan.faults.resize(1);
  run.phases.back().from_mono_ns = 100 * kSecond;
  run.phases.back().until_mono_ns = 111 * kSecond;
  EXPECT_THAT(fault_summary_of(run), HasSubstr("11 s"));
}

TEST_F(SummaryTest, WithoutItsAgentsARunDoesNotClaimThatThereWasNoFault) {
  RunReport run = report(RunVerdict::kInvalid, "the agent of b1 is gone");
  run.evidence.clear();
  EXPECT_THAT(fault_summary_of(run), AllOf(HasSubstr("No node reported"), Not(HasSubstr("No fault"))));
}

TEST_F(SummaryTest, ARunThatArmedNoNodeHasNothingToSayOfNetworks) {
  RunReport run = report(RunVerdict::kInvalid, "m1: no gate");
  run.run.fault_mono_ns.reset();
  run.evidence.clear();
  for (NodeRecord& node : run.nodes) node.dump_before.clear();
  EXPECT_EQ(fault_summary_of(run), "No fault was injected.");
  run.nodes[0].dump_before = "eth0: qdisc noqueue\n";
  EXPECT_THAT(fault_summary_of(run), HasSubstr("was not verified on a2 and b1."));
  run.nodes[0].dump_before.clear();
  run.run.verdict = RunVerdict::kInterrupted;  // perhaps while nodes were being armed
  EXPECT_THAT(fault_summary_of(run), HasSubstr("was not verified on a1, a2 and b1."));
}

TEST_F(SummaryTest, AFailureKeepsItsEvidenceOnAFullScreen) {
  RunReport run = report(RunVerdict::kFailed);
  run.run.title = std::string(80 * kSummaryLines, 'x');
  for (Check& stored : run.verdicts) stored.evidence = "the-evidence";
  EXPECT_THAT(render_summary(run, {}), HasSubstr("the-evidence"));
}

TEST_F(SummaryTest, AnExperimentMayHaveNoExpectations) {
  RunReport run = report(RunVerdict::kPassed);
  run.verdicts.clear();
  EXPECT_THAT(render_summary(run, {}), HasSubstr("This experiment has no expectations.\n"));
}

}  // namespace
}  // namespace zq
