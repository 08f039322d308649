#include "results/report/anomalies.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "results/report/run_report.h"
#include "results/report/tally.h"
#include "results/report/verdict_text.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

constexpr auto kAnomalyTypes = std::to_array<AnomalyType>({
    {"writes-lost", "Writes that the system had acknowledged were missing after the heal.",
     "Check the system's replication settings: it acknowledges writes that only a minority has."},
    {"no-instance", "For some time no app instance answered on the nodes that no fault affected.",
     "Read the scheduler's log: it stopped healthy instances, or they depend on the failed nodes."},
    {"check-silent", "A health check had no data for some time, so the service's state is unknown.",
     "Remove the cause that the message names, or query the check from a node that stays up."},
    {"unhealthy-at-end", "A health check was still unhealthy when the run ended.",
     "Check the service now, because it may not recover by itself. If it only needs more time, "
     "make the last phase longer."},
    {"unhealthy-without-fault", "A health check was unhealthy before a fault or after its heal.",
     "After a heal, limit the recovery time with an expectation. Before a fault, check the "
     "signal."},
    {"instances-at-end", "At the end, more or fewer app instances answered than were requested.",
     "Check the scheduler for missing or duplicate instances, or make the last phase longer."},
    {"healthy-node-unreachable", "The system marked a node unreachable that no fault had affected.",
     "Read that node's log, and compare the system's timeouts with the time of its elections."},
    {"two-leaders", "Two nodes of one system claimed to be the leader at the same time.",
     "Check whether the old leader still accepted writes, which would be a split brain."},
    {"no-service", "For over a second, no unaffected node led, served clients or accepted changes.",
     "An election takes some time. Limit it with an expectation if it matters."},
    {"fewer-instances",
     "Fewer app instances than before answered on the nodes that no fault affected.",
     "Read the scheduler's log for why it stopped them."},
});
static_assert(kAnomalyTypes.size() == static_cast<std::size_t>(AnomalyCode::kFewerInstances) + 1);

constexpr std::size_t kAnomalyNames = 4;
// A node counts as rejoined after a fault once the system under test has seen it as reachable for this long.
constexpr Nanos kRejoinTime = 10s;
// Shorter periods without data are normal between two queries, and are not reported.
constexpr Nanos kShortestGap = 1s;
constexpr Nanos kShortestDip = 300ms;

std::string label_of(const Series& series, const char* name) {
  const auto found = series.labels.find(name);
  return found == series.labels.end() ? "" : found->second;
}

bool is_health_check(std::string_view signal) {
  return own_signal(signal) && signal.ends_with(".ok");
}

class AnomalyFinder {
 public:
  AnomalyFinder(const RunReport& report, std::span<const FaultProof> faults, Stretch whole)
      : report_(report), whole_(whole), faulty_(whole) {
    std::ranges::copy_if(faults, std::back_inserter(faults_), &FaultProof::began);
    if (!faults_.empty()) faulty_ = in_force(faults_.front());
    for (const FaultProof& fault : faults_) {
      faulty_ = {std::min(faulty_.from, in_force(fault).from),
                 std::max(faulty_.until, in_force(fault).until)};
      hit_.insert(fault.hit.begin(), fault.hit.end());
    }
    if (hit_.size() >= report.nodes.size())
      hit_.clear();  // No node is free of faults, so look for anomalies on all nodes.
    has_end_ = !report.run.goes_on() && !report.run.is_cut_short() &&
               (faults_.empty() || faulty_.until + 5s < whole.until);
  }

  Anomalies find() && {
    writes();
    instances();
    health_checks();
    members();
    leaders();
    service();
    std::ranges::stable_sort(result_.found, {}, &Anomaly::code);
    return std::move(result_);
  }

 private:
  using Group = std::vector<const Series*>;

  static Stretch in_force(const FaultProof& fault) {
    return {mono_from_ns(fault.from_mono_ns), mono_from_ns(fault.until_mono_ns)};
  }

  // Returns the series of a signal by the value of a label; all under "" if they lack the label.
  [[nodiscard]] std::map<std::string, Group> by(std::string_view signal, const char* label) const {
    std::map<std::string, Group> groups;
    for (const Series& series : report_.series) {
      if (series.signal == signal) groups[label_of(series, label)].push_back(&series);
    }
    return groups;
  }

  // Returns the series whose label names a node that no fault affected.
  [[nodiscard]] Group spared(Group group, const char* label = "node") const {
    std::erase_if(group, [&](const Series* one) { return hit_.contains(label_of(*one, label)); });
    return group;
  }

  [[nodiscard]] std::string when(MonoTime at) const {
    if (faults_.empty()) return rounded(at - whole_.from) + " into the run";
    if (at < faulty_.from) return rounded(faulty_.from - at) + " before the fault";
    if (at == faulty_.from) return "as the fault began";
    if (at < faulty_.until) return rounded(at - faulty_.from) + " into the fault";
    return at == faulty_.until ? "from the heal on"
                               : rounded(at - faulty_.until) + " after the heal";
  }

  // Returns " for 7 s, 3 s into the fault" or " 2 times for 9 s in total, first ...".
  [[nodiscard]] std::string how_long(const Stretches& all) const {
    if (all.size() == 1) return fmt::format(" for {}, {}", rounded(total(all)), when(all[0].from));
    return fmt::format(" {} times for {} in total, first {}", all.size(), rounded(total(all)),
                       when(all[0].from));
  }

  void add(AnomalyCode code, std::string text, const Stretches& all) {
    result_.found.push_back({code, std::move(text),
                             to_ns(std::ranges::min(all, {}, &Stretch::from).from),
                             to_ns(std::ranges::max(all, {}, &Stretch::until).until)});
  }

  // Adds one anomaly that lists several nodes or checks, the one with the longest duration first.
  void add_each(AnomalyCode code, const std::string& what,
                std::vector<std::pair<std::string, Stretches>> each, const std::string& why = {}) {
    std::erase_if(each, [](const auto& one) { return one.second.empty(); });
    if (each.empty()) return;
    std::ranges::stable_sort(each, std::greater{}, [](auto& one) { return total(one.second); });
    std::vector<std::string> names;
    Stretches all;
    for (const auto& [name, stretches] : each) {
      names.push_back(fmt::format("{} for {}", name, rounded(total(stretches))));
      all.insert(all.end(), stretches.begin(), stretches.end());
    }
    add(code,
        fmt::format(
            "{}, first {}: {}{}", what, when(std::ranges::min(all, {}, &Stretch::from).from),
            join_first(std::move(names), kAnomalyNames), why.empty() ? "" : " (" + why + ")"),
        all);
  }

  void rule_out(AnomalyCode code, bool was_observed, const char* text) {
    const bool found =
        std::ranges::find(result_.found, code, &Anomaly::code) != result_.found.end();
    if (was_observed && !found) result_.absent.emplace_back(text);
  }

  void writes() {
    double lost = 0;
    bool all_known = true;
    const Group writers = by("write.lost", "")[""];
    for (const Series* series : writers) {
      std::optional<double> last;
      for (const Segment& segment : series->segments) last = segment.value ? segment.value : last;
      lost += last.value_or(0);
      all_known = all_known && last.has_value();
    }
    if (lost > 0) {
      add(AnomalyCode::kWritesLost,
          fmt::format("{:.0f} acknowledged {} lost", lost, lost == 1 ? "write was" : "writes were"),
          {faulty_});
    }
    rule_out(AnomalyCode::kWritesLost, all_known && !writers.empty(), "no write was lost");
  }

  void instances() {
    const Group all = by("app.answers", "")[""];
    const TallyLine everywhere(all, true), outside(spared(all), true);
    const Tally before = outside.at(faulty_.from - 1ms);
    const auto below = [&](double least) {
      return outside.where([&](const Tally& now) { return now.unknown == 0 && now.sum < least; },
                           {faulty_.from, whole_.until}, kShortestDip);
    };
    if (before.sum > 0) {
      const char* const where = hit_.empty() ? "" : " on the unaffected nodes";
      if (const Stretches none = below(1); !none.empty()) {
        add(AnomalyCode::kNoInstance,
            fmt::format("No instance answered{}{}", where, how_long(none)), none);
      } else if (const Stretches few = below(before.sum); !few.empty() && !hit_.empty()) {
        add(AnomalyCode::kFewerInstances,
            fmt::format("Fewer than {:.0f} instances answered{}{}", before.sum, where,
                        how_long(few)),
            few);
      }
    }
    const auto unseen = [](const Tally& now) { return now.positive == 0; };
    rule_out(AnomalyCode::kNoInstance,
             outside.where(unseen, {faulty_.from, whole_.until}, kShortestDip).empty(),
             "some instance always answered");
    const auto replicas = report_.run.variables.find("replicas");
    const double wanted = replicas != report_.run.variables.end()
                              ? replicas->second
                              : everywhere.at(faulty_.from - 1ms).sum;
    const Tally last = everywhere.at(whole_.until - 10ms);
    const bool is_known = has_end_ && !all.empty() && last.unknown == 0;
    if (is_known && last.sum != wanted) {
      add(AnomalyCode::kInstancesAtEnd,
          fmt::format("At the end {:.0f} of {:.0f} requested instances answered", last.sum, wanted),
          {{faulty_.until, whole_.until}});
    }
    rule_out(AnomalyCode::kInstancesAtEnd, is_known, "all instances answered at the end");
  }

  // Returns why signals had no data or were unhealthy, as logged in the run's events of this kind.
  [[nodiscard]] std::string logged(EventKind kind) const {
    std::vector<std::string> causes;
    for (const EventRecord& event : report_.events) {
      if (event.kind == kind) add_once(causes, event.text);
    }
    return causes.empty() ? "" : join_first(std::move(causes), 2);
  }

  void health_checks() {
    std::vector<std::pair<std::string, Stretches>> silent, without_fault, at_end;
    bool always_healthy = true;
    for (const Series& series : report_.series) {
      if (!is_health_check(series.signal)) continue;
      const std::string node = label_of(series, "node");
      const std::string name =
          fmt::format("{}{}{}", *own_signal(series.signal), node.empty() ? "" : " on ", node);
      const TallyLine line({&series}, false);
      silent.emplace_back(name, line.where([](const Tally& now) { return now.known() == 0; },
                                           whole_, kShortestGap));
      Stretches bad = line.where([](const Tally& now) { return now.zero > 0; }, whole_, {});
      always_healthy = always_healthy && bad.empty() && silent.back().second.empty();
      if (has_end_ && !bad.empty() && bad.back().until == whole_.until) {
        at_end.emplace_back(name, Stretches{bad.back()});
        bad.pop_back();
      }
      for (const FaultProof& fault : faults_) bad = without(bad, in_force(fault));
      // The answer to a query that began during a fault may arrive after its heal.
      std::erase_if(bad, [&](const Stretch& one) {
        return std::ranges::any_of(faults_, [&](const FaultProof& fault) {
          const MonoTime healed = in_force(fault).until;
          return one.from >= healed && one.until - healed <= series.stale_after;
        });
      });
      without_fault.emplace_back(name, std::move(bad));
    }
    const bool has_checks = !silent.empty();
    const std::size_t found = result_.found.size();
    const std::string why_silent = logged(EventKind::kSilent);
    add_each(AnomalyCode::kCheckSilent, "Health checks had no data", std::move(silent), why_silent);
    // A signal that never answered has no series.
    if (result_.found.size() == found && !why_silent.empty()) {
      add(AnomalyCode::kCheckSilent, "Signals had no data at the end: " + why_silent, {whole_});
    }
    add_each(AnomalyCode::kUnhealthyAtEnd, "Still unhealthy at the end", std::move(at_end),
             logged(EventKind::kUnhealthyAtEnd));
    add_each(AnomalyCode::kUnhealthyWithoutFault, "Unhealthy while no fault was in force",
             std::move(without_fault), logged(EventKind::kUnhealthyBefore));
    rule_out(AnomalyCode::kCheckSilent, has_checks && always_healthy,
             "all health checks were always healthy");
  }

  void members() {
    auto nodes = by("member.unreachable", "node");
    const bool is_marked = !nodes.empty();  // the system explicitly marks nodes as unreachable
    if (!is_marked) nodes = by("member.state", "node");
    std::vector<std::pair<std::string, Stretches>> each;
    bool was_observed = false;
    for (const auto& entry : nodes) {
      const TallyLine line(spared(entry.second, "seen_by"), false);
      // A node's state counts only while all unaffected nodes that report on it agree.
      const auto all_say = [&](bool positive, Stretch within, Nanos shortest) {
        return line.where(
            [&](const Tally& now) {
              return now.known() > 0 && (positive ? now.zero : now.positive) == 0;
            },
            within, shortest);
      };
      Stretches gone = all_say(is_marked, whole_, {});
      was_observed = was_observed || !all_say(!is_marked, whole_, {}).empty();
      std::erase_if(gone, [&](const Stretch& one) {
        return std::ranges::any_of(faults_, [&](const FaultProof& fault) {
          return contains(fault.hit, entry.first) && in_force(fault).from < one.until &&
                 all_say(!is_marked, {in_force(fault).until, one.from}, kRejoinTime).empty();
        });
      });
      each.emplace_back(entry.first, std::move(gone));
    }
    add_each(AnomalyCode::kHealthyNodeUnreachable, "Marked unreachable without a fault",
             std::move(each));
    rule_out(AnomalyCode::kHealthyNodeUnreachable, was_observed,
             "no healthy node was marked unreachable");
  }

  // Returns the nodes that reported being the leader during `time`. A claim last seen before `time` does not count.
  static std::vector<std::string> seen_leading(const std::vector<const Series*>& group,
                                               Stretch time) {
    const auto claims = [&](const Segment& one) {
      return one.value > 0.0 && one.from < time.until && one.last >= time.from;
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
    for (const char* signal : {"master.leads", "scheduler.leads", "coordinator.leads"}) {
      for (const auto& [system, group] : by(signal, "system")) {
        const TallyLine line(group, false);
        was_observed = was_observed || line.at(faulty_.from).known() > 0;
        Stretches two = line.where([](const Tally& now) { return now.positive > 1; },
                                   {faulty_.from, whole_.until}, {});
        may_overlap = may_overlap || !two.empty();
        for (const Stretch& one : std::exchange(two, {})) {
          if (seen_leading(group, one).size() > 1) two.push_back(one);
        }
        if (two.empty() || !systems.insert(system).second) continue;
        const std::vector<std::string> names = seen_leading(group, two[0]);
        add(AnomalyCode::kTwoLeaders,
            fmt::format("{} both led {}{}", fmt::join(names, " and "), system, how_long(two)), two);
      }
    }
    rule_out(AnomalyCode::kTwoLeaders, was_observed && !may_overlap,
             "there were never two leaders");
  }

  // Reports for each system what it lacked the longest: a leader, serving clients, or accepting changes.
  void service() {
    std::map<std::string, std::pair<const char*, Stretches>> worst;
    for (const auto& [signal, what] : kServiceSignals) {
      for (const auto& [system, group] : by(signal, "system")) {
        const auto any = [](const Tally& now) { return now.positive > 0; };
        if (TallyLine(group, false).where(any, whole_, {}).empty()) continue;
        const Group outside = spared(group).empty() ? group : spared(group);
        Stretches none =
            TallyLine(outside, false)
                .where([&](const Tally& now) { return std::cmp_equal(now.zero, outside.size()); },
                       {faulty_.from, whole_.until}, kShortestGap);
        if (total(none) > total(worst[system].second)) worst[system] = {what, std::move(none)};
      }
    }
    for (const auto& [system, outage] : worst) {
      if (outage.second.empty()) continue;
      add(AnomalyCode::kNoService,
          fmt::format("No {}node of {} {}{}", hit_.empty() ? "" : "unaffected ", system,
                      outage.first, how_long(outage.second)),
          outage.second);
    }
  }

  static constexpr std::pair<const char*, const char*> kServiceSignals[] = {
      {"scheduler.accepts", "accepted changes"}, {"master.serves", "served clients"},
      {"coordinator.serves", "served clients"},  {"master.leads", "was the leader"},
      {"scheduler.leads", "was the leader"},     {"coordinator.leads", "was the leader"}};

  const RunReport& report_;
  const Stretch whole_;
  Stretch faulty_;  // From the first fault to the last heal; the whole run if there was no fault.
  std::vector<FaultProof> faults_;  // Those that began.
  std::set<std::string> hit_;
  bool has_end_ = false;  // The run was recorded long enough after the heal to show a final state.
  Anomalies result_;
};

}  // namespace

std::span<const AnomalyType> anomaly_types() { return kAnomalyTypes; }

std::string_view to_string(AnomalyCode code) {
  return kAnomalyTypes[static_cast<std::size_t>(code)].code;
}

bool is_checked_for_anomalies(std::string_view signal) {
  return is_health_check(signal) || signal == "write.lost" || signal == "app.answers" ||
         signal.starts_with("member.") || signal.starts_with("master.") ||
         signal.starts_with("scheduler.") || signal.starts_with("coordinator.");
}

Anomalies find_anomalies(const RunReport& report, std::span<const FaultProof> faults) {
  std::optional<Stretch> whole;
  for (const PhaseRecord& phase : report.phases) {
    if (!phase.from_mono_ns || !phase.until_mono_ns) continue;
    whole = Stretch{whole ? whole->from : mono_from_ns(*phase.from_mono_ns),
                    mono_from_ns(*phase.until_mono_ns)};
  }
  return whole ? AnomalyFinder(report, faults, *whole).find() : Anomalies{};
}

}  // namespace zq
