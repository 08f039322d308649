#include "results/verdict/invariants/evaluation.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "results/records/rounded.h"
#include "results/verdict/invariants/documented.h"
#include "results/verdict/invariants/members.h"

namespace zq::invariants {

Stretch in_force(const FaultProof& fault) {
  return {mono_from_ns(fault.from_mono_ns), mono_from_ns(fault.until_mono_ns)};
}

Evaluation::Evaluation(const RecordedRun& run, std::span<const FaultProof> planned, Stretch length)
    : recorded(run), whole(length), faulty(length), bounds_(run.run.variables) {
  for (const Series& series : run.series) by_signal_[series.signal].push_back(&series);
  std::ranges::copy_if(planned, std::back_inserter(faults), &FaultProof::began);
  if (!faults.empty()) faulty = in_force(faults.front());
  for (FaultProof& fault : faults) {
    std::ranges::sort(fault.nodes);
    std::ranges::sort(fault.hit);
    for (std::vector<std::string>& side : fault.sides) std::ranges::sort(side);
    faulty = {std::min(faulty.from, in_force(fault).from), std::max(faulty.until, in_force(fault).until)};
  }
}

std::map<std::string, Group> Evaluation::by(std::string_view signal, const char* label) const {
  std::map<std::string, Group> groups;
  if (!by_signal_.contains(signal)) return groups;
  for (const Series* series : by_signal_.at(signal)) groups[label_of(*series, label)].push_back(series);
  return groups;
}

Group Evaluation::first_known(const RecordedSystem& system, std::initializer_list<const char*> names) const {
  const auto is_known = [this](const Series* series) { return series->at(before_faults()).has_value(); };
  for (const char* name : names) {
    Group group = by(name, "system")[system.name];
    if (std::ranges::any_of(group, is_known)) return group;
  }
  return {};
}

MonoTime Evaluation::before_faults() const {
  const auto& first = recorded.run.fault_mono_ns;
  return first ? mono_from_ns(*first) - std::chrono::milliseconds(1) : whole.from;
}

std::optional<Nanos> Evaluation::bound(const RecordedSystem& system, const char* name) const {
  for (const std::string& variable : {system.name + "." + name, std::string(name)}) {
    const auto found = bounds_.find(variable);
    if (found != bounds_.end()) return from_seconds(found->second);
  }
  return std::nullopt;
}

Assumptions Evaluation::assumed(const RecordedSystem& system, std::initializer_list<const char*> names) const {
  std::map<std::string, Assumptions> by_variable = assumptions_by_variable(recorded.plan.settings);
  Assumptions all;
  for (const char* const name : names) {
    const std::string own = system.name + "." + name;
    all.merge(by_variable[recorded.run.variables.contains(own) ? own : name]);
  }
  return all;
}

void Evaluation::check(void (&find_violations)(Evaluation&, const RecordedSystem&), const RecordedSystem& system) {
  const std::size_t earlier = violations_.size();
  find_violations(*this, system);
  std::optional<Evaluation> slowest;
  for (InvariantViolation& violation : std::span(violations_).subspan(earlier)) {
    if (violation.assumptions.empty()) continue;
    if (!slowest) {
      slowest.emplace(recorded, faults, whole).bounds_ = plausible_maxima(bounds_, recorded.plan.settings);
      find_violations(*slowest, system);
    }
    const auto is_same = [&](const InvariantViolation& other) {
      return other.code == violation.code && other.node == violation.node && other.documented == violation.documented &&
             other.from_mono_ns <= violation.until_mono_ns && violation.from_mono_ns <= other.until_mono_ns;
    };
    if (std::ranges::any_of(slowest->violations_, is_same)) {
      violation.assumptions.clear();
    } else {
      violation.text += "; but " + describe_assumptions(violation.assumptions);
    }
  }
}

Nanos Evaluation::time_to_rejoin(const RecordedSystem& system, bool must_start) const {
  constexpr Nanos kUnstatedBound = std::chrono::minutes(2);  // TCP's longest pause between two retransmissions
  const Nanos start = must_start ? bound(system, "start_max").value_or(kUnstatedBound) : Nanos{};
  return start + bound(system, "reregister_max").value_or(kUnstatedBound);
}

Stretch Evaluation::lingering(const FaultProof& fault, const RecordedSystem& system) const {
  Stretch stretch = in_force(fault);
  // A server cannot start before its machine has booted.
  std::set<std::string> booting(fault.nodes.begin(), fault.nodes.end());
  for (const ProcessRecord& step : recorded.processes) {
    const MonoTime at = mono_from_ns(step.planned_mono_ns);
    if (step.step == ProcessRecord::kBoot && at > stretch.from && booting.erase(step.node) > 0)
      stretch.until = std::max(stretch.until, at);
  }
  return {stretch.from, stretch.until + time_to_rejoin(system, fault.processes)};
}

std::string Evaluation::when(MonoTime at) const {
  if (faults.empty()) return rounded(at - whole.from) + " into the run";
  if (at < faulty.from) return rounded(faulty.from - at) + " before the fault";
  if (at == faulty.from) return "as the fault began";
  if (at < faulty.until) return rounded(at - faulty.from) + " into the fault";
  return at == faulty.until ? "from the heal on" : rounded(at - faulty.until) + " after the heal";
}

std::string Evaluation::how_long(const Stretches& all) const {
  if (all.size() == 1) return fmt::format(" for {}, {}", rounded(total(all)), when(all[0].from));
  return fmt::format(" {} times for {} in total, first {}", all.size(), rounded(total(all)), when(all[0].from));
}

InvariantViolation& Evaluation::add(Invariant code, std::string text, const Stretches& all,
                                    const RecordedSystem& system, const std::string& node) {
  const MonoTime from = std::ranges::min(all, {}, &Stretch::from).from;
  violations_.push_back({.code = code,
                         .text = std::move(text),
                         .from_mono_ns = to_ns(from),
                         .until_mono_ns = to_ns(std::ranges::max(all, {}, &Stretch::until).until),
                         .system = system.name,
                         .node = node,
                         .cause = cause_at(*this, system, node, from),
                         .lasted = total(all)});
  violations_.back().documented = documented_reason(*this, system, violations_.back(), all);
  observed(code, false);
  return violations_.back();
}

InvariantViolation& Evaluation::add_late(Invariant code, std::string text, const Stretches& all,
                                         const RecordedSystem& system, const std::string& node) {
  InvariantViolation& violation = add(code, std::move(text), all, system, node);
  violation.assumptions = assumed(system, {"election_max"});
  const auto has_ended = [&](const FaultProof& fault) { return fault.until_mono_ns < violation.until_mono_ns; };
  if (std::ranges::any_of(faults, has_ended))
    violation.assumptions.merge(assumed(system, {"reregister_max", "start_max"}));
  return violation;
}

void Evaluation::observed(Invariant code, bool was_observed) {
  observed_.try_emplace(code, true).first->second &= was_observed;
}

Invariants Evaluation::result() && {
  Invariants all{std::move(violations_), {}, std::move(decided_clients), std::move(doubts)};
  std::ranges::stable_sort(all.violations, {}, [](const InvariantViolation& violation) {
    return std::tuple(!violation.fails_run(), violation.code, !violation.documented.empty(),
                      !violation.assumptions.empty());
  });
  for (const auto& [code, holds] : observed_) {
    if (holds) all.held.insert(code);
  }
  return all;
}

}  // namespace zq::invariants
