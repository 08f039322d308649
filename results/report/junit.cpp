#include "results/report/junit.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "experiments/format/refusal.h"
#include "results/report/report.h"
#include "results/report/report_model.h"
#include "results/report/services/answer_headline.h"
#include "results/report/services/survival.h"
#include "results/verdict/workloads/app_verdict.h"

namespace zq {
namespace {

struct Counts {
  std::size_t tests = 0, failures = 0, errors = 0, skipped = 0;
};

// Returns the name, with a numeric suffix if it is in `taken`, and adds the result to `taken`.
std::string unique_name(const std::string& name, std::set<std::string>* taken) {
  std::string unique = name;
  for (unsigned i = 2; taken != nullptr && !taken->insert(unique).second; ++i) {
    unique = fmt::format("{}-{}", name, i);
  }
  return unique;
}

std::string test_case(const std::string& place, std::string_view name, const std::string& content) {
  const std::string begin =
      fmt::format(R"(    <testcase classname="{}" name="{}")", escape_markup(place), escape_markup(name));
  return content.empty() ? begin + "/>\n" : fmt::format("{}>\n      {}\n    </testcase>\n", begin, content);
}

// Counts an inconclusive expectation and returns its XML element name. CI servers show `skipped` as green, so it is
// used only if something else has failed.
std::string_view count_open(const RunRecord& run, Counts& counts) {
  const bool decides = run.verdict == RunVerdict::kInconclusive;
  ++(decides ? counts.errors : counts.skipped);
  return decides ? "error" : "skipped";
}

// Returns the first suspect if the verdict is a failure that it explains.
std::string diagnosis_of_verdict(const ReportModel& model, const Check& verdict) {
  if (!verdict.is_refuted()) return "";
  const std::string name = verdict.subject;
  for (const ExplainedFailure& failure : model.diagnoses) {
    if ((verdict.kind == CheckKind::kService && failure.diagnosis.service == name &&
         failure.diagnosis.is_about_writes == (verdict.question == Question::kWrites)) ||
        (verdict.kind == CheckKind::kWorkload && contains(failure.diagnosis.apps, name)) ||
        contains(failure.diagnosis.expectations, verdict.expectation))
      return render_first_suspects({&failure, 1}, kWholeLines);
  }
  return "";
}

std::string outcome_of(const RunRecord& run, const ReportModel& model, const ExpectationResult& result,
                       const std::string& accepted, Counts& counts) {
  const Check& verdict = result.record;
  const VerdictDisplay& display = result.display;
  std::string measured = display.measured;
  if (!display.bound.empty()) measured += (measured.empty() ? "" : ", ") + display.bound;
  const auto outcome = [&](std::string_view element) {
    return fmt::format(R"(<{0} type="{1}" message="{2}">{3}</{0}>)", element, to_string(verdict.code),
                       escape_markup(measured), escape_markup(verdict.evidence + diagnosis_of_verdict(model, verdict)));
  };
  ++counts.tests;
  if (display.mark == "FAIL" && !accepted.empty()) {
    ++counts.skipped;
    measured += "; accepted: " + accepted;
    return outcome("skipped");
  }
  if (display.mark == "FAIL") {
    ++counts.failures;
    return outcome("failure");
  }
  if (display.mark == "?") return outcome(count_open(run, counts));
  return fmt::format("<system-out>{}: {}</system-out>", escape_markup(measured), escape_markup(verdict.evidence));
}

std::string suite(const std::string& name, const Counts& counts, Nanos took, std::int64_t began_wall_ns,
                  const std::string& properties, const std::string& cases) {
  return fmt::format(
      "  <testsuite name=\"{}\" tests=\"{}\" failures=\"{}\" errors=\"{}\" skipped=\"{}\" "
      "time=\"{:.3f}\" timestamp=\"{}\">\n    <properties>\n{}    </properties>\n{}  </testsuite>\n",
      escape_markup(name), counts.tests, counts.failures, counts.errors, counts.skipped, to_seconds(took),
      format_wall(began_wall_ns).substr(0, 19), properties, cases);
}

}  // namespace

std::string junit_suite(const RunReport& report, std::set<std::string>* classes) {
  const RunRecord& run = report.run;
  const ReportModel model = make_report_model(report);
  const std::string experiment = std::filesystem::path(run.experiment_path).stem().string();
  const std::string place = unique_name(fmt::format("{}.{}", run.cluster_name, experiment), classes);
  const std::string type = model.codes.empty() ? std::string(to_string(run.verdict)) : model.codes.front();
  const std::string faults = escape_markup(model.fault_summary());
  Counts counts{.tests = 1};
  std::string content;
  if (says_something(run.verdict)) {
    if (!model.reason.empty()) {
      content =
          fmt::format(R"(<{} type="{}" message="{}"/>)", count_open(run, counts), type, escape_markup(model.reason));
    }
    content += fmt::format("<system-out>{}</system-out>", faults);
  } else {
    ++counts.errors;
    content = fmt::format(R"(<error type="{}" message="{}">{}</error>)", type, escape_markup(model.reason), faults);
  }
  std::set<std::string> names;
  std::string cases = test_case(place, unique_name("the fault was injected and healed", &names), content);
  for (const ExpectationResult& expectation : model.expectations) {
    cases += test_case(place, unique_name(expectation.display.title, &names),
                       outcome_of(run, model, expectation, report.accepted(), counts));
  }
  if (passed_with_loss(run.verdict, run.reason)) {
    // CI servers do not show properties.
    ++counts.tests;
    ++counts.skipped;
    cases += test_case(place, unique_name("writes were lost, as documented", &names),
                       fmt::format(R"(<skipped message="{}"/>)", escape_markup(run.reason)));
  }
  std::string properties;
  const auto property = [&](std::string_view name, std::string_view value) {
    properties +=
        fmt::format("      <property name=\"{}\" value=\"{}\"/>\n", escape_markup(name), escape_markup(value));
  };
  property("run", std::to_string(run.id));
  property("verdict", verdict_word(run.verdict, run.reason));
  for (const std::string& sentence : model.new_in_logs) property("log", sentence);
  for (const std::string& code : model.codes) property("finding", code);
  for (const std::string& remark : model.remarks) property("remark", remark);
  for (const ServiceSummary& summary : model.services) {
    property("objective", summary.heading);
    for (const StageRow& stage : summary.rows) property("service " + summary.service.name, stage.text());
  }
  for (const FaultProof& proof : model.proofs) property("proof " + proof.name(), to_string(proof.status));
  for (const InvariantViolation& violation : model.invariants.violations) {
    property(fmt::format("violation {}", to_string(violation.code)), violation.full_text());
  }
  property("caveat", run.caveat);
  property("title", run.title);
  for (const auto& [name, value] : run.labels) property("label " + name, value);
  for (const auto& [name, value] : run.versions) property("version " + name, value);
  const Nanos took{run.ended_wall_ns.value_or(run.started_wall_ns) - run.started_wall_ns};
  return suite(place, counts, took, run.started_wall_ns, properties, cases);
}

std::string junit_suite(const Error& error, std::set<std::string>* classes) {
  const std::string name = unique_name("zonequake", classes);
  const std::string_view type = error.refusal ? type_of(*error.refusal).code : "error";
  return suite(name, {.tests = 1, .errors = 1}, {}, wall_now_ns(), "",
               test_case(name, "all requested experiments ran",
                         fmt::format(R"(<error type="{}" message="{}"/>)", type, escape_markup(error.message))));
}

std::string junit_suite(const Survival& survival) {
  std::string text = survival.headline() + "\n";
  for (const SurvivalTable& table : survival.tables()) text += table.heading + ":\n" + table.render(kWholeLines, false);
  text += fmt::to_string(fmt::join(survival.scope().lines(), "\n"));
  Counts counts{.tests = 1};
  std::string cases =
      test_case("scope", "what the answer covers", "<system-out>" + escape_markup(text) + "</system-out>");
  if (const std::vector<std::string> doubts = describe_doubts(survival); !doubts.empty()) {
    ++counts.tests;
    ++counts.errors;
    cases += test_case("scope", "the runs show enough for a pass",
                       fmt::format(R"(<error type="inconclusive" message="{}"/>)",
                                   escape_markup(fmt::to_string(fmt::join(doubts, ". ")))));
  }
  for (const SurvivalRun& run : survival.runs) {
    if (run.why_not.empty()) continue;
    ++counts.tests;
    ++counts.skipped;
    cases += test_case("scope", survival.spec.name_for(run),
                       fmt::format(R"(<skipped message="{}"/>)", escape_markup(run.why_not)));
  }
  return suite("scope", counts, {}, wall_now_ns(), "", cases);
}

std::string junit_comparison(RunVerdict verdict, const std::string& text) {
  Counts counts{.tests = 1};
  std::string content;
  if (verdict != RunVerdict::kPassed) {
    const bool failed = verdict == RunVerdict::kFailed;
    ++(failed ? counts.failures : counts.errors);
    content = fmt::format(R"(<{0} type="{1}" message="comparison {1}">{2}</{0}>)", failed ? "failure" : "error",
                          to_string(verdict), escape_markup(text));
  }
  return suite("comparison", counts, {}, wall_now_ns(), "",
               test_case("comparison", "the variants were compared", content));
}

std::string junit_document(std::span<const std::string> suites) {
  return fmt::format("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuites name=\"zonequake\">\n{}</testsuites>\n",
                     fmt::join(suites, ""));
}

}  // namespace zq
