#include "results/report/services/answer_headline.h"

#include <absl/strings/ascii.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/rounded.h"
#include "results/records/suite.h"
#include "results/report/services/failover_answer.h"

namespace zq {
namespace {

using StepFilter = std::function<bool(const StepResult&)>;

// Returns ", with an imitated failover of db" for the steps that `is_meant` accepts, or nothing.
std::string with_failovers(const SurviveAnswer& answer, const StepFilter& is_meant) {
  std::vector<std::string> stores;
  for (const StepResult& step : answer.steps) {
    for (const std::string& store : is_meant(step) ? step.stores : std::vector<std::string>()) add_once(stores, store);
  }
  return stores.empty() ? "" : ", with an imitated failover of " + join_and(stores);
}

// Returns "the loss of zone a or b" for the steps that `is_meant` accepts, or nothing if there is none.
std::string losses_in(const SurviveAnswer& answer, const StepFilter& is_meant) {
  std::vector<std::string> places;
  for (const StepResult& step : answer.steps) {
    if (is_meant(step)) add_once(places, step.where());
  }
  if (places.empty()) return "";
  const StepResult& first = answer.steps.front();
  return fmt::format("{} {} {}", first.event, answer.spec.noun_of(first), join_or(places));
}

// Returns the services, workloads and instances that can fail.
std::vector<std::string> subjects_of(const SurviveAnswer& answer) {
  std::vector<std::string> names = answer.services_without_workload();
  for (const TestedWorkload& workload : answer.workloads) add_once(names, workload.name);
  for (const StepResult& step : answer.steps) {
    for (const std::string& instance : step.not_restarted) add_once(names, instance);
    for (const std::string& node : step.not_whole) add_once(names, node);
    if (step.failed.contains(kSuiteName)) add_once(names, std::string(kSuiteName));
  }
  return names;
}

// Adds a sentence for the services whose only failure is that of their data.
void add_wrong_data(const SurviveAnswer& answer, bool is_missing, std::vector<std::string>& parts) {
  std::map<std::string, std::vector<std::string>> by_losses;
  for (const std::string& name : answer.services) {
    const auto losses = losses_in(answer, [&](const StepResult& step) {
      return step.with_wrong_writes.contains(name) && !step.failed.contains(name) &&
             step.with_missing_writes.contains(name) == is_missing;
    });
    if (!losses.empty()) by_losses[losses].push_back(name);
  }
  for (const auto& [losses, who] : by_losses) {
    const char* const missing =
        who.size() == 1 ? "does not keep its writes through" : "do not keep their writes through";
    const char* const wrong = who.size() == 1 ? "has wrong data after" : "have wrong data after";
    parts.push_back(fmt::format("{} {} {}", some_names(who), is_missing ? missing : wrong, losses));
  }
}

std::string headline_of_failure(const SurviveAnswer& answer) {
  std::vector<std::string> parts;
  add_wrong_data(answer, /*is_missing=*/true, parts);
  add_wrong_data(answer, /*is_missing=*/false, parts);
  std::map<std::string, std::vector<std::string>> by_losses;
  for (const std::string& name : subjects_of(answer)) {
    // A service that has failed matters more than what is left of its instances.
    const auto has_failed = [&](const StepResult& step) {
      return step.failed.contains(name) ||
             (step.failed.empty() && step.with_wrong_writes.empty() && step.not_whole.contains(name));
    };
    by_losses[losses_in(answer, has_failed)].push_back(name);
  }
  const auto failed_otherwise = [](const StepResult& step) {
    return step.verdict == RunVerdict::kFailed && step.failed.empty() && step.with_wrong_writes.empty() &&
           step.not_whole.empty();
  };
  by_losses[losses_in(answer, failed_otherwise)].push_back("cluster " + answer.cluster);
  by_losses.erase("");
  for (const auto& [losses, who] : by_losses)
    parts.push_back(fmt::format("{} {} not survive {}", some_names(who), who.size() == 1 ? "does" : "do", losses));
  return fmt::to_string(fmt::join(parts, "; "));
}

// Returns "shop survives" or "all 5 workloads survive".
std::string who_survives(const SurviveAnswer& answer) {
  std::vector<std::string> names = answer.services_without_workload(), own;
  for (const TestedWorkload& workload : answer.workloads) {
    if (!workload.is_shared) own.push_back(workload.name);
  }
  const bool is_single = names.size() + own.size() <= 1;
  if (!own.empty()) names.push_back(own.size() == 1 ? own.front() : fmt::format("all {} workloads", own.size()));
  if (names.empty()) names.push_back("cluster " + answer.cluster);
  return fmt::format("{} survive{}", join_and(names), is_single ? "s" : "");
}

// Like who_survives(), but names only the services and workloads that have failed, if there are any.
std::string who_has_failed(const SurviveAnswer& answer) {
  std::vector<std::string> names;
  for (const StepResult& step : answer.steps) {
    for (const std::string& name : step.with_wrong_writes) add_once(names, name);
    for (const std::string& name : step.failed) {
      if (!step.not_restarted.contains(name)) add_once(names, name);
    }
  }
  if (names.empty()) return who_survives(answer);
  return fmt::format("{} survive{}", some_names(names), names.size() == 1 ? "s" : "");
}

// Returns "shop survives 9 of 11 zone faults, but not lossy or flap".
std::string headline_of_faults(const SurviveAnswer& answer) {
  const auto faults_with = [&](const StepFilter& is_meant) {
    std::vector<std::string> names;
    for (const StepResult& step : answer.steps) {
      if (is_meant(step)) add_once(names, step.fault);
    }
    return names;
  };
  const auto tried = faults_with([](const StepResult& step) { return step.why_not.empty(); });
  const auto left_out =
      faults_with([](const StepResult& step) { return !step.why_not.empty() && step.failover.empty(); });
  const auto open =
      faults_with([](const StepResult& step) { return step.why_not.empty() && step.verdict != RunVerdict::kPassed; });
  const auto failed = faults_with([](const StepResult& step) { return step.verdict == RunVerdict::kFailed; });
  const std::string who = who_survives(answer), level = answer.spec.level();
  std::vector<std::string> places;
  for (const StepResult& step : answer.steps) add_once(places, step.place);
  const std::string where = answer.spec.zones.empty() ? "" : fmt::format(" in {} {}", level, join_and(places));
  const std::size_t undecided = open.size() - failed.size();
  if (!failed.empty()) {
    return fmt::format("{} {} of {} {} faults{}{} not {}{}", who_has_failed(answer), tried.size() - open.size(),
                       tried.size(), level, where, open.size() < tried.size() ? ", but" : ":", join_or(failed),
                       undecided > 0 ? fmt::format("; {} inconclusive", undecided) : "");
  }
  if (answer.verdict() != RunVerdict::kPassed)
    return fmt::format("cannot tell whether {} {}{}", who, join_or(open.empty() ? tried : open), where);
  if (left_out.empty()) return fmt::format("{} all {} {} faults{}", who, tried.size(), level, where);
  return fmt::format("{} {}{}, without {}", who, plural(tried.size(), level + " fault"), where, join_and(left_out));
}

// A pass says nothing about a longer fault.
Nanos length_survived_everywhere(const SurviveAnswer& answer) {
  std::map<std::string, Nanos> longest;  // by place and failover
  for (const StepResult& step : answer.steps) {
    if (!step.why_not.empty()) continue;
    Nanos& length = longest[step.where() + " " + step.failover];
    length = std::max(length, step.fault_lasted);
  }
  return std::ranges::min(longest | std::views::values);
}

// Many read only the headline, so it must say what a pass leaves open.
std::string limits_of_pass(const SurviveAnswer& answer) {
  std::vector<std::string> spared = name_spared_leaders(answer);
  const bool has_nodes = std::ranges::any_of(answer.steps, &StepResult::spared_nodes);
  if (has_nodes) spared.emplace_back("some nodes");
  std::string text = with_failovers(answer, &StepResult::was_run);
  if (!spared.empty())
    text += fmt::format(", but {} {} never lost", join_and(spared), has_nodes || spared.size() > 1 ? "were" : "was");
  if (const auto& names = answer.never_restarted; !names.empty()) {
    text += fmt::format(", {} {} {} never restarted", spared.empty() ? "but" : "and", some_names(names),
                        names.size() == 1 ? "was" : "were");
  }
  text += describe_untested_failovers(answer);
  if (!answer.not_judged.empty()) text += "; not judged: " + some_names(names_of(answer.not_judged));
  if (answer.only_probed().empty()) return text;
  if (!answer.has_real_requests()) return text + "; only readiness was tested, not real requests";
  return text + "; only readiness was tested for " + some_names(answer.only_probed());
}

}  // namespace

std::vector<std::string> name_spared_leaders(const SurviveAnswer& answer) {
  std::vector<std::string> names;
  for (const auto& [system, faults] : answer.leaders_never_lost())
    names.push_back("the leader of " + system +
                    (answer.faults().size() > 1 ? " (under " + join_and(faults) + ")" : ""));
  return names;
}

std::string headline_of(const SurviveAnswer& answer) {
  if (answer.spec.failover) return headline_of_failovers(answer);
  const bool passed = answer.verdict() == RunVerdict::kPassed;
  const char* const known = answer.is_accepted() ? "; that is known and accepted" : "";
  if (answer.faults().size() > 1) return headline_of_faults(answer) + (passed ? limits_of_pass(answer) : known);
  const auto has_failed = [](const StepResult& step) { return step.verdict == RunVerdict::kFailed; };
  if (answer.verdict() == RunVerdict::kFailed)
    return headline_of_failure(answer) + with_failovers(answer, has_failed) + known;
  std::string losses = losses_in(
      answer, [](const StepResult& step) { return step.why_not.empty() && step.verdict != RunVerdict::kPassed; });
  if (passed || losses.empty()) losses = losses_in(answer, [](const StepResult&) { return true; });
  const std::string claim = who_survives(answer) + " " + losses;
  if (!passed) return "cannot tell whether " + claim;
  return fmt::format("{} for {}{}", claim, rounded(length_survived_everywhere(answer)), limits_of_pass(answer));
}

std::vector<std::string> describe_doubts(const SurviveAnswer& answer) {
  std::vector<std::string> texts;
  for (const AnswerDoubt doubt : answer.doubts()) {
    switch (doubt) {
      case AnswerDoubt::kSparedEntry:
        for (const std::string& node : answer.entries_to_lose()) {
          texts.push_back(fmt::format(
              "{0} was never lost, and is no balancer: it did not connect to one port in several zones. Give it a zone "
              "with --place {0}=ZONE, or use --exclude {0} if production has several",
              node));
        }
        break;
      case AnswerDoubt::kNothingHit:
        texts.emplace_back(
            answer.spec.failover
                ? "The requests did not need the store. Send some that do"
                : "No run lost a program that the requests use, or a replica of one. Send requests that need more of "
                  "the service, or lose the zones in which it runs");
        break;
      case AnswerDoubt::kOnlyProbes:
        texts.emplace_back(
            "The workloads got only readiness probes, which rarely need what real requests do. Add a URL, or accept "
            "that with --probes-only");
        break;
      case AnswerDoubt::kNoWrites:
        texts.emplace_back(
            "The requests wrote nothing, so a read-only old primary could not harm them. Add a step that writes "
            "(zonequake help steps)");
        break;
      case AnswerDoubt::kProgramWaited:
        for (const StepResult* const step : answer.steps_with_waiting()) {
          texts.push_back(fmt::format(
              "Without {} {}, {}. These requests do not show whether its work gets done: add a step that checks it "
              "(zonequake help steps)",
              answer.spec.level(), step->place, step->waiting));
        }
        break;
    }
  }
  return texts;
}

std::string describe_answer(const SurviveAnswer& answer) {
  return fmt::format("Answer of {}: {}, {}", answer.spec.command(),
                     absl::AsciiStrToUpper(std::string(to_string(answer.verdict()))), headline_of(answer));
}

}  // namespace zq
