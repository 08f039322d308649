// Renders a run's report as text at a given width.
#pragma once

#include <gmock/gmock.h>

#include <optional>
#include <string>

#include "agent/base/text.h"
#include "results/report/report_model.h"
#include "results/report/run_report.h"
#include "results/report/verdict_text.h"
#include "tests/unit/results/evaluated.h"
#include "tests/unit/results/report/report_fixture.h"

namespace zq::test {

inline std::string fault_summary_of(const RunReport& report) {
  return make_report_model(evaluated(report)).fault_summary();
}

class SummaryTest : public ReportTest {
 protected:
  RunReport report(RunVerdict verdict, const std::string& reason = "", std::size_t width = 80) {
    const RunId run = recorded();
    EXPECT_TRUE(store().finish_run(run, verdict, reason));
    RunReport loaded = RunReport::load(store(), run).value();
    loaded.run.ended_wall_ns = loaded.run.started_wall_ns + 84 * kSecond;
    loaded.width = width;
    return loaded;
  }

  static Check verdict(VerdictKind kind, const std::string& definition, std::optional<double> measured,
                       std::optional<double> bound) {
    Check record;
    record.expectation = "x";
    record.title = "it was so";
    record.during = "partition";
    record.verdict = kind;
    record.definition = definition;
    record.measured = measured;
    record.bound = bound;
    record.unit = definition.find("within") == std::string::npos ? "" : "s";
    record.kind = parse_enum<CheckKind>(definition.substr(0, definition.find(' '))).value_or(CheckKind::kEventually);
    record.code = kind == VerdictKind::kConfirmed ? VerdictCode::kHeld
                  : kind == VerdictKind::kRefuted ? VerdictCode::kViolated
                                                  : VerdictCode::kNoData;
    record.condition = definition.substr(definition.find(' ') + 1);
    record.rules = kJudgeRules;
    return record;
  }

  static MeasurementRecord measured(const std::string& stage, const std::string& quantity, const std::string& within) {
    return {.stage = stage,
            .from = "a1",
            .to = "b1",
            .address = {},
            .quantity = quantity,
            .requested = 50,
            .within = within};
  }

  // "ok: watched for 1m00s", "FAIL: down to 2, at least 3"
  std::string display(const Check& record) {
    const VerdictDisplay in = describe_verdict(report(RunVerdict::kPassed), record);
    std::string text = std::string(in.mark) + ": " + in.measured;
    if (!in.bound.empty()) text += ", " + in.bound;
    return text;
  }

  static void expect_fits(const std::string& text, std::size_t lines, std::size_t width) {
    const auto all = lines_of(text);
    EXPECT_LE(all.size(), lines) << text;
    for (const std::string_view line : all) EXPECT_LE(length(line), width) << line;
  }
};

}  // namespace zq::test
