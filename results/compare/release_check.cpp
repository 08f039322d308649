#include "results/compare/release_check.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "agent/base/json.h"
#include "agent/toml/toml_document.h"
#include "results/report/html.h"

namespace zq::comparison {
namespace {

constexpr std::size_t kMostReportMib = 256;

// The functions in this namespace throw json::exception if the document has another structure.

void note_result(ReleaseResults::Step& step, const std::string& what, bool has_failed) {
  step.failed[what] = step.failed[what] || has_failed;
}

// Returns whether anything of it has failed.
bool add_service_results(const nlohmann::json& service, bool has_run_failed, ReleaseResults::Step& step) {
  const std::string name = service.at("name");
  bool has_failed = false;
  for (const nlohmann::json& stage : service.at("stages")) {
    const bool has_fault = stage.at("has_fault"), is_met = stage.at("outcome") == "met";
    const bool is_missed = has_run_failed && stage.at("outcome") == "missed" && !stage.at("expected").get<bool>();
    if (is_met || is_missed)
      note_result(step, name + (has_fault ? " does not recover in time" : " does not recover after the fault"),
                  is_missed);
    has_failed = has_failed || is_missed;
    if (const nlohmann::json& time = stage.at("recovered_after_ns"); has_fault && is_met && !time.is_null())
      step.recoveries[name] = std::max(step.recoveries[name], Nanos(time.get<std::int64_t>()));
  }
  if (!has_run_failed || !service.contains("writes")) return has_failed;
  const std::uint64_t lost = service["writes"].at("lost"), wrong = service["writes"].at("wrong");
  if (lost > 0) note_result(step, name + " loses writes", true);
  if (wrong > lost) note_result(step, name + " has wrong writes", true);
  return has_failed || wrong > 0;
}

void add_run_results(const nlohmann::json& run, ReleaseResults::Step& step) {
  const bool has_failed = run.at("verdict") == "failed" && run.value("accepted", "").empty();
  step.has_passed = step.has_passed && run.at("verdict") == "passed";
  step.is_decided = step.is_decided && (run.at("verdict") == "failed" || run.at("verdict") == "passed");
  auto failed = run.value("failed", std::set<std::string>());
  bool has_subject = !failed.empty();
  for (const nlohmann::json& service : run.at("services")) {
    if (!add_service_results(service, has_failed, step)) continue;
    failed.erase(service.at("name"));
    has_subject = true;
  }
  if (!has_failed) return;
  for (const std::string& name : failed) note_result(step, name + " fails", true);
  const auto not_whole = run.value("not_whole", std::set<std::string>());
  for (const std::string& name : not_whole) note_result(step, name + " is not whole again", true);
  if (!has_subject && not_whole.empty()) note_result(step, "the run fails", true);
}

}  // namespace

Result<ReleaseResults> ReleaseResults::of(const nlohmann::json& answer) {
  try {
    if (answer.at("format") == "zonequake-survival") {
      ReleaseResults results{.steps = {}, .is_in_doubt = answer.at("ended") != ""};
      results.is_in_doubt = results.is_in_doubt || !answer.value("doubts", nlohmann::json::array()).empty();
      results.held = answer.at("scope").value("held", results.held);
      for (const nlohmann::json& run : answer.at("runs")) {
        if (run.at("not_run") != "") continue;
        const std::string key = fmt::format("{} {} {} {}", answer.at("level").dump(), run.at("fault").dump(),
                                            run.at("place").dump(), run.value("failover", ""));
        std::string title = run.at("title");
        if (!title.empty()) title.front() = absl::ascii_toupper(static_cast<unsigned char>(title.front()));
        add_run_results(run, results.steps.try_emplace(key, title).first->second);
      }
      return results;
    }
  } catch (const nlohmann::json::exception&) {  // NOLINT(bugprone-empty-catch): the message below says it
  }
  return fail(ErrorCode::kInput, "it is no answer of `survive` or `failover`; pass their web page, or their --json");
}

Result<ReleaseResults> read_release_results(const std::string& path) {
  ZQ_TRY(const std::string text, read_text_file(path, kMostReportMib));
  return ReleaseResults::of(parse_json(data_of_page(text).value_or(text))).transform_error([&](Error error) {
    return std::move(error).with_context("cannot compare with " + path);
  });
}

ReleaseCheck ReleaseCheck::of(const ReleaseResults& before, const ReleaseResults& now) {
  ReleaseCheck check;
  for (const auto& [key, step] : now.steps) {
    const auto found = before.steps.find(key);
    const ReleaseResults::Step earlier =
        found == before.steps.end() ? ReleaseResults::Step{step.title, false, false} : found->second;
    const auto has_held = [](const ReleaseResults::Step& in, const std::string& what) {
      return in.has_passed || (in.failed.contains(what) && !in.failed.at(what));
    };
    for (const auto& [what, has_failed] : step.failed) {
      const bool is_known = earlier.failed.contains(what) && earlier.failed.at(what);
      if (has_failed)
        (is_known ? check.still_fails : check.fails_newly).push_back({step.title, what, earlier.is_decided});
    }
    for (const auto& [what, has_failed] : earlier.failed) {
      if (has_failed && step.is_decided && has_held(step, what)) check.repaired.push_back({step.title, what});
    }
    for (const auto& [service, time] : step.recoveries) {
      if (earlier.recoveries.contains(service))
        check.times.push_back({step.title, service, earlier.recoveries.at(service), time});
    }
    if (!step.is_decided) check.doubts.push_back(step.title + " has no result");
  }
  for (const auto& [key, step] : before.steps) {
    if (step.is_decided && !now.steps.contains(key)) check.doubts.push_back(step.title + " was not tested again");
  }
  if (now.is_in_doubt || now.steps.empty()) check.doubts.emplace_back("the new answer is incomplete or in doubt");
  check.has_other_placement = !before.held.empty() && before.held != now.held;
  return check;
}

RunVerdict ReleaseCheck::verdict() const {
  if (!fails_newly.empty()) return RunVerdict::kFailed;
  return doubts.empty() ? RunVerdict::kPassed : RunVerdict::kInconclusive;
}

}  // namespace zq::comparison
