#include "results/verdict/invariants/signals.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "results/records/rounded.h"
#include "results/verdict/invariants/surplus.h"

namespace zq::invariants {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kNamesListed = 4;
// A node counts as rejoined after a fault once the system under test has seen it as reachable for this long.
constexpr Nanos kRejoinTime = 10s;
// Shorter periods without data are normal between two queries, and are not reported.
constexpr Nanos kShortestGap = 1s;
constexpr Nanos kShortestDip = 300ms;

class SignalChecks {
 public:
  explicit SignalChecks(Evaluation& run) : run_(run) {
    for (const FaultProof& fault : run_.faults) hit_.insert(fault.hit.begin(), fault.hit.end());
    if (hit_.size() >= run_.recorded.nodes.size()) hit_.clear();  // No node is free of faults, so check all nodes.
    has_end_ = !run_.recorded.run.goes_on() && !run_.recorded.run.is_cut_short() &&
               (run_.faults.empty() || run_.faulty.until + 5s < run_.whole.until);
  }

  void check() {
    instances();
    health_checks();
    members();
    leaders();
    service();
  }

 private:
  // Returns the series whose label names a node that no fault affected.
  [[nodiscard]] Group spared(Group group, const char* label = "node") const {
    std::erase_if(group, [&](const Series* series) { return hit_.contains(label_of(*series, label)); });
    return group;
  }

  // Adds one violation that lists several nodes or checks, the one with the longest duration first.
  void add_each(Invariant code, const std::string& what, std::vector<std::pair<std::string, Stretches>> each,
                const std::string& why = {}) {
    std::erase_if(each, [](const auto& entry) { return entry.second.empty(); });
    if (each.empty()) return;
    std::ranges::stable_sort(each, std::greater{}, [](auto& entry) { return total(entry.second); });
    std::vector<std::string> names;
    Stretches all;
    for (const auto& [name, stretches] : each) {
      names.push_back(fmt::format("{} for {}", name, rounded(total(stretches))));
      all.insert(all.end(), stretches.begin(), stretches.end());
    }
    run_.add(code,
             fmt::format("{}, first {}: {}{}", what, run_.when(std::ranges::min(all, {}, &Stretch::from).from),
                         join_first(std::move(names), kNamesListed), why.empty() ? "" : " (" + why + ")"),
             all);
  }

  void instances() {
    Group all = run_.by(signals::kAppAnswers, "")[""];
    // The user's workloads have verdicts of their own.
    const std::vector<std::string> workloads = names_of(run_.recorded.plan.apps);
    std::erase_if(all, [&](const Series* series) { return contains(workloads, label_of(*series, "app")); });
    const TallyLine everywhere(all, true), outside(spared(all), true);
    const Tally before = outside.at(run_.faulty.from - 1ms);
    const auto below = [&](double least) {
      return outside.where_certain([&](const Tally& now) { return now.unknown == 0 && now.sum < least; },
                                   {run_.faulty.from, run_.whole.until}, kShortestDip, run_.uncertainty());
    };
    if (before.sum > 0) {
      const char* const where = hit_.empty() ? "" : " on the unaffected nodes";
      if (const Stretches none = below(1); !none.empty()) {
        run_.add(Invariant::kNoInstance, fmt::format("No instance answered{}{}", where, run_.how_long(none)), none);
      } else if (const Stretches few = below(before.sum); !few.empty() && !hit_.empty()) {
        run_.add(Invariant::kFewerInstances,
                 fmt::format("Fewer than {:.0f} instances answered{}{}", before.sum, where, run_.how_long(few)), few);
      }
    }
    const auto unseen = [](const Tally& now) { return now.positive == 0; };
    run_.observed(Invariant::kNoInstance,
                  outside.where(unseen, {run_.faulty.from, run_.whole.until}, kShortestDip).empty());
    const auto fewer = [&](const Tally& now) { return now.sum < std::max(before.sum, 1.0); };
    run_.observed(Invariant::kFewerInstances,
                  outside.where(fewer, {run_.faulty.from, run_.whole.until}, kShortestDip).empty());
    const auto replicas = run_.recorded.run.variables.find("replicas");
    const double wanted =
        replicas != run_.recorded.run.variables.end() ? replicas->second : everywhere.at(run_.faulty.from - 1ms).sum;
    const Tally last = everywhere.at(run_.whole.until - 10ms);
    const bool is_known = has_end_ && !all.empty() && last.unknown == 0;
    std::string text = fmt::format("At the end {:.0f} of {:.0f} requested instances answered", last.sum, wanted);
    const std::vector<Surplus> surplus = is_known ? find_surplus(run_.recorded) : std::vector<Surplus>();
    for (const Surplus& part : surplus) text += "; " + summarize_surplus(part);
    if (is_known && (last.sum != wanted || !surplus.empty()))
      run_.add(Invariant::kInstancesAtEnd, text, {{run_.faulty.until, run_.whole.until}});
    run_.observed(Invariant::kInstancesAtEnd, !all.empty() && last.unknown == 0 && last.sum == wanted);
  }

  // Returns why signals had no data or were unhealthy, as logged in the run's events of this kind.
  [[nodiscard]] std::string logged(EventKind kind) const {
    std::vector<std::string> causes;
    std::set<std::string_view> known;
    for (const EventRecord& event : run_.recorded.events) {
      if (event.kind == kind && known.insert(event.text).second) causes.push_back(event.text);
    }
    return causes.empty() ? "" : join_first(std::move(causes), 2);
  }

  void health_checks() {
    std::vector<std::pair<std::string, Stretches>> silent, without_fault, at_end;
    bool always_healthy = true;
    for (const Series& series : run_.recorded.series) {
      if (!signals::is_health_check(series.signal)) continue;
      const std::string check(*own_signal(series.signal));
      const bool is_service = contains(names_of(run_.recorded.plan.services), check);
      if (!is_service && is_service_of_app(run_.recorded.plan.apps, check)) continue;  // it failed in the baseline
      const std::string node = label_of(series, "node");
      const std::string name = fmt::format("{}{}{}", check, node.empty() ? "" : " on ", node);
      const TallyLine line({&series}, false);
      silent.emplace_back(name,
                          line.where([](const Tally& now) { return now.known() == 0; }, run_.whole, kShortestGap));
      run_.observed(Invariant::kUnhealthyAtEnd, line.at(run_.whole.until - 10ms).positive > 0);
      Stretches bad = line.where(is_down, run_.whole, {});
      always_healthy = always_healthy && bad.empty() && silent.back().second.empty();
      if (has_end_ && !bad.empty() && bad.back().until == run_.whole.until) {
        at_end.emplace_back(name, Stretches{bad.back()});
        bad.pop_back();
      }
      // A service's objective says how many failures it may have, and for how long after a heal.
      if (is_service) continue;
      for (const FaultProof& fault : run_.faults) bad = without(bad, in_force(fault));
      // The answer to a query that began during a fault may arrive after its heal.
      std::erase_if(bad, [&](const Stretch& stretch) {
        return std::ranges::any_of(run_.faults, [&](const FaultProof& fault) {
          const MonoTime healed = in_force(fault).until;
          return stretch.from >= healed && stretch.until - healed <= series.stale_after;
        });
      });
      without_fault.emplace_back(name, std::move(bad));
    }
    const bool has_checks = !silent.empty();
    const bool has_gaps = std::ranges::any_of(silent, [](auto& entry) { return !entry.second.empty(); });
    const std::string why_silent = logged(EventKind::kSilent);
    add_each(Invariant::kCheckSilent, "Health checks had no data", std::move(silent), why_silent);
    // A signal that never answered has no series.
    if (!has_gaps && !why_silent.empty()) {
      run_.add(Invariant::kCheckSilent, "Signals had no data at the end: " + why_silent, {run_.whole});
    }
    add_each(Invariant::kUnhealthyAtEnd, "Still unhealthy at the end", std::move(at_end),
             logged(EventKind::kUnhealthyAtEnd));
    add_each(Invariant::kUnhealthyWithoutFault, "Unhealthy while no fault was in force", std::move(without_fault),
             logged(EventKind::kUnhealthyBefore));
    run_.observed(Invariant::kCheckSilent, has_checks && always_healthy);
  }

  void members() {
    auto nodes = run_.by(signals::kMemberUnreachable, "node");
    const bool is_marked = !nodes.empty();  // the system explicitly marks nodes as unreachable
    if (!is_marked) nodes = run_.by(signals::kMemberState, "node");
    std::vector<std::pair<std::string, Stretches>> each;
    bool was_observed = false;
    const Nanos time_to_notice = run_.bound({}, "unreachable_max").value_or(Nanos{});
    for (const auto& entry : nodes) {
      const TallyLine line(spared(entry.second, "seen_by"), false);
      // A node's state counts only while all unaffected nodes that report on it agree.
      const auto all_say = [&](bool positive, Stretch within, Nanos shortest) {
        return line.where(
            [&](const Tally& now) { return now.known() > 0 && (positive ? now.zero : now.positive) == 0; }, within,
            shortest);
      };
      Stretches gone = all_say(is_marked, run_.whole, {});
      was_observed = was_observed || !all_say(!is_marked, run_.whole, {}).empty();
      std::erase_if(gone, [&](const Stretch& stretch) {
        return std::ranges::any_of(run_.faults, [&](const FaultProof& fault) {
          if (stretch.from > run_.lingering(fault, {}).until + time_to_notice) return false;
          return std::ranges::binary_search(fault.hit, entry.first) && in_force(fault).from < stretch.until &&
                 all_say(!is_marked, {in_force(fault).until, stretch.from}, kRejoinTime).empty();
        });
      });
      each.emplace_back(entry.first, std::move(gone));
    }
    add_each(Invariant::kHealthyNodeUnreachable, "Marked unreachable without a fault", std::move(each));
    run_.observed(Invariant::kHealthyNodeUnreachable, was_observed);
  }

  // Returns the nodes that reported being the leader during `time`. A claim last seen before `time` does not count.
  static std::vector<std::string> seen_leading(const std::vector<const Series*>& group, Stretch time) {
    const auto claims = [&](const Segment& segment) {
      return segment.value > 0.0 && segment.from < time.until && segment.last >= time.from;
    };
    std::vector<std::string> names;
    for (const Series* series : group) {
      if (std::ranges::any_of(series->segments, claims)) names.push_back(label_of(*series, "node"));
    }
    return names;
  }

  void leaders() {
    std::set<std::string> systems;  // each is reported once, whichever *.leads signals it has
    bool was_observed = false, may_overlap = false;
    for (const char* signal : {signals::kMasterLeads, signals::kSchedulerLeads, signals::kCoordinatorLeads}) {
      for (const auto& [system, group] : run_.by(signal, "system")) {
        const TallyLine line(group, false);
        was_observed = was_observed || line.at(run_.faulty.from).known() > 0;
        const auto several = [](const Tally& now) { return now.positive > 1; };
        const Stretch since_fault{run_.faulty.from, run_.whole.until};
        may_overlap = may_overlap || !line.where(several, since_fault, {}).empty();
        const Stretches two = line.where_certain(several, since_fault, {}, run_.uncertainty());
        if (two.empty() || !systems.insert(system).second) continue;
        const std::vector<std::string> names = seen_leading(group, two[0]);
        run_.add(Invariant::kTwoLeaders,
                 fmt::format("{} both led {}{}", fmt::join(names, " and "), system, run_.how_long(two)), two);
      }
    }
    run_.observed(Invariant::kTwoLeaders, was_observed && !may_overlap);
  }

  // Reports for each system what it lacked the longest: a leader, serving clients, or accepting changes.
  void service() {
    std::map<std::string, std::pair<const char*, Stretches>> worst;
    for (const auto& [signal, what] : kServiceSignals) {
      for (const auto& [system, group] : run_.by(signal, "system")) {
        if (TallyLine(group, false).where(is_up, run_.whole, {}).empty()) continue;
        const Group outside = spared(group).empty() ? group : spared(group);
        Stretches none = TallyLine(outside, false)
                             .where_certain([&](const Tally& now) { return std::cmp_equal(now.zero, outside.size()); },
                                            {run_.faulty.from, run_.whole.until}, kShortestGap, run_.uncertainty());
        if (total(none) > total(worst[system].second)) worst[system] = {what, std::move(none)};
      }
    }
    for (const auto& [system, outage] : worst) {
      if (outage.second.empty()) continue;
      run_.add(Invariant::kNoService,
               fmt::format("No {}node of {} {}{}", hit_.empty() ? "" : "unaffected ", system, outage.first,
                           run_.how_long(outage.second)),
               outage.second);
    }
  }

  static constexpr std::pair<const char*, const char*> kServiceSignals[] = {
      {signals::kSchedulerAccepts, "accepted test updates"}, {signals::kMasterServes, "served clients"},
      {signals::kCoordinatorServes, "served clients"},       {signals::kMasterLeads, "was the leader"},
      {signals::kSchedulerLeads, "was the leader"},          {signals::kCoordinatorLeads, "was the leader"}};

  Evaluation& run_;
  std::set<std::string> hit_;
  bool has_end_ = false;  // The run was recorded long enough after the heal to show a final state.
};

}  // namespace

void check_signals(Evaluation& run) { SignalChecks(run).check(); }

}  // namespace zq::invariants
