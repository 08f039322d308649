#include "controller/explore/guidance.h"

#include <cmath>

#include "agent/api/log_pattern.h"
#include "agent/base/text.h"
#include "controller/explore/space.h"

namespace zq::explore {
namespace {

constexpr std::size_t kUnguidedTrials = 8;  // at the start, where everything is new
constexpr std::size_t kUnstableRuns = 5;    // show an outcome of rate 1/2 with a probability of 95 %
constexpr std::size_t kMostLeadersNoted = 5;

// Returns "ABA" if the lead went to a second server and came back.
std::string succession_of(const std::multimap<MonoTime, const Series*>& elections) {
  std::map<const Series*, char> letters;
  std::string text;
  for (const auto& [at, server] : elections) {
    if (text.size() == kMostLeadersNoted) break;
    text += letters.try_emplace(server, static_cast<char>('A' + letters.size())).first->second;
  }
  return text;
}

// What the runs of one trial have shown.
struct TrialYield {
  std::size_t runs = 0;  // also unusable ones
  std::size_t new_states = 0, new_messages = 0;
  std::set<std::set<std::string>> outcomes = {};  // the states of each run

  // One event can cause dozens of new messages.
  [[nodiscard]] double interest() const {
    if (outcomes.empty()) return 0;
    return static_cast<double>(new_states + 2 * (outcomes.size() - 1)) + std::log1p(static_cast<double>(new_messages));
  }
  // A new state may be one outcome of a race.
  [[nodiscard]] bool needs_repeat() const {
    return outcomes.size() > 1 ? runs < kUnstableRuns : new_states > 0 && runs == 1;
  }
};

std::map<std::string, TrialYield> yields_of(std::span<const TrialRecord> records) {
  std::map<std::string, TrialYield> yields;
  Fingerprint seen;
  for (const TrialRecord& record : records) {
    if (!record.key.searches() && !record.key.is_plain_control()) continue;
    TrialYield& yield = yields[record.key.trial];
    ++yield.runs;
    if (!record.unusable.empty()) continue;
    yield.outcomes.insert(record.fingerprint.states);
    for (const std::string& state : record.fingerprint.states)
      yield.new_states += seen.states.insert(state).second ? 1U : 0U;
    for (const std::uint64_t hash : record.fingerprint.messages)
      yield.new_messages += seen.messages.insert(hash).second ? 1U : 0U;
  }
  yields.erase(name_of(Trial()));
  return yields;
}

// Returns the trial with another length, with a lagging follower, and with a second fault during or after it.
std::vector<Trial> variations_of(const Subject& subject, const Trial& trial) {
  std::vector<Trial> all;
  if (trial.back().kind != "flood") {
    const double seconds = to_seconds(length_of(subject, {trial.back()}));
    for (const double factor : {0.5, 2.0})
      all.emplace_back(trial).back().length = fmt::format("{:.0f}s", factor * seconds);
  }
  Trial& lagging = all.emplace_back(trial);
  lagging.insert(lagging.begin(), Step{"follower", "drop", "brief"});
  const std::string crash = subject.has_disks ? "power" : "kill";
  for (const Step& next : {Step{"leader", crash, "brief", true}, Step{"followers", crash, "brief"},
                           Step{"leader", "drop", "election"}, Step{"follower", "drop", "election", true}})
    all.emplace_back(trial).push_back(next);
  return all;
}

bool is_guidance_due(std::span<const TrialRecord> records) {
  std::size_t ordered = 0;
  Nanos credit{};
  for (const TrialRecord& record : records) {
    if (record.key.purpose == Purpose::kVary) credit -= 3 * record.took;
    if (record.key.purpose != Purpose::kSearch) continue;
    credit += record.took;
    ++ordered;
  }
  return ordered >= kUnguidedTrials && credit > Nanos{};
}

}  // namespace

Fingerprint fingerprint_of(const RecordedRun& recorded, const Invariants& found) {
  Fingerprint fingerprint;
  std::map<std::string, std::multimap<MonoTime, const Series*>> elections;
  for (const Series& series : recorded.series) {
    if (!signals::is_leadership(series.signal) || !series.labels.contains("system")) continue;
    for (bool led = false; const Segment& segment : series.segments) {
      if (!segment.value) continue;
      if (*segment.value > 0 && !led)
        elections[series.labels.at("system") + " " + series.signal].emplace(segment.from, &series);
      led = *segment.value > 0;
    }
  }
  for (const auto& [role, elected] : elections) fingerprint.states.insert(role + " " + succession_of(elected));
  for (const InvariantViolation& violation : found.violations)
    fingerprint.states.insert(symptom_of(violation, /*after_heal=*/false));
  std::set<std::string> messages;
  for (const Operation& operation : recorded.operations) {
    if (!operation.error.empty())
      messages.insert(fmt::format("{} {}", to_string(operation.kind), log_pattern_of(operation.error)));
  }
  for (const LogPattern& pattern : recorded.logs.patterns) messages.insert(pattern.pattern);
  for (const std::string& message : messages) fingerprint.messages.insert(short_hash(message));
  return fingerprint;
}

std::optional<Trial> guided_trial(const Subject& subject, std::span<const TrialRecord> records, std::uint32_t seed,
                                  const std::function<bool(const Trial&)>& may_run) {
  if (subject.is_services() || !is_guidance_due(records)) return std::nullopt;
  const std::map<std::string, TrialYield> yields = yields_of(records);
  std::multimap<double, std::pair<Trial, Trial>, std::greater<>> ranked;  // a recorded trial, and the one to run
  for (const auto& [name, yield] : yields) {
    if (yield.interest() <= 0) continue;
    const Result<Trial> trial = parse_trial(subject, name);
    if (!trial) continue;
    std::vector<Trial> next = variations_of(subject, *trial);
    const std::size_t tried =
        std::erase_if(next, [&](const Trial& varied) { return yields.contains(name_of(varied)); });
    std::ranges::sort(next, {},
                      [seed](const Trial& varied) { return short_hash(fmt::format("{} {}", seed, name_of(varied))); });
    if (yield.needs_repeat()) next.insert(next.begin(), *trial);
    for (const Trial& candidate : next)
      ranked.emplace(yield.interest() / static_cast<double>(yield.runs + tried), std::pair(*trial, candidate));
  }
  const std::vector<Shape> shapes = shapes_of(subject);
  for (const auto& [score, trials] : ranked) {
    const auto& [original, next] = trials;
    if (is_provable(shapes, next) && parse_trial(subject, name_of(next)) && may_run(next) && may_run(original))
      return next;
  }
  return std::nullopt;
}

}  // namespace zq::explore
