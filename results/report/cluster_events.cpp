#include "results/report/cluster_events.h"

#include <absl/strings/str_replace.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "agent/base/list.h"
#include "results/records/digest.h"

namespace zq {
namespace {

// One direction in which a signal can change. Each {name} in the text stands for that label.
struct ChangeType {
  std::string_view kind;  // as in Milestone
  std::string_view text;
  bool is_of_one_node = false;  // Milestones do not combine it across nodes.
};
constexpr ChangeType kElected{"elected", "became the leader of {system}", true};
constexpr ChangeType kDeposed{"deposed", "stopped leading {system}", true};

// The changes of a signal that is 0 or 1.
struct Transition {
  std::string_view signal;
  std::string_view at_first;  // the text if it is 1 before the fault; empty if that is normal
  ChangeType rose, fell;
};
constexpr Transition kTransitions[] = {
    {signals::kCoordinatorLeads, "leads {system}", kElected, kDeposed},
    {signals::kMasterLeads, "leads {system}", kElected, kDeposed},
    {signals::kSchedulerLeads,
     "leads the schedulers of {system}",
     {"scheduler-elected", "became the leading scheduler of {system}", true},
     {"scheduler-deposed", "stopped leading the schedulers of {system}", true}},
    {signals::kMemberUnreachable,
     "is marked unreachable by {seen_by} in {system}",
     {"marked", "marked unreachable by {seen_by} in {system}"},
     {"unmarked", "no longer marked unreachable by {seen_by} in {system}"}},
    {signals::kMemberState,
     "",
     {"active", "listed as active by {seen_by} in {system}"},
     {"marked", "marked unreachable by {seen_by} in {system}"}},
    {signals::kAppAnswers,
     "",
     {"instance-started", "instance {instance} of {app} started answering"},
     {"instance-stopped", "instance {instance} of {app} stopped answering"}},
    {signals::kProcessUp,
     "",
     {"server-started", "{system} started listening"},
     {"server-stopped", "{system} stopped listening"}},
};

struct SignalChange {
  const Series* series;
  MonoTime at;
  ChangeType type;
  std::optional<MonoTime> no_data_since = {};
};

bool is_before_faults(const RunReport& report, MonoTime at) {
  return !report.run.fault_mono_ns || to_ns(at) < *report.run.fault_mono_ns;
}

// Returns a number that is the same for all instants of one phase.
std::ptrdiff_t phase_number(const RunReport& report, MonoTime at) {
  return std::ranges::count_if(report.phases,
                               [&](const PhaseRecord& phase) { return phase.from_mono_ns <= to_ns(at); });
}

ClusterEvent event_of(const Series& series, MonoTime at, std::string_view text) {
  std::map<std::string, std::string> values;
  for (const auto& [name, value] : series.labels) values["{" + name + "}"] = value;
  return {at, {values["{node}"]}, absl::StrReplaceAll(std::string(text), values)};
}

void add_changes(const RunReport& report, const Series& series, const Transition& transition,
                 std::vector<SignalChange>& changes) {
  const Segment* before = nullptr;
  for (const Segment& now : series.segments) {
    if (!now.value) continue;
    SignalChange change{&series, now.from, *now.value > 0 ? transition.rose : transition.fell};
    if (before == nullptr) {
      if (is_before_faults(report, now.from)) change.type.text = transition.at_first;
      if (*now.value > 0 && !change.type.text.empty()) changes.push_back(change);
    } else if (before->value != now.value) {
      if (before + 1 != &now || now.from - before->last > series.stale_after) change.no_data_since = before->last;
      changes.push_back(change);
    }
    before = &now;
  }
}

// An election that the leader wins again may show only in the term.
void add_terms(const Series& series, std::vector<ClusterEvent>& events) {
  std::optional<double> term;
  for (const Segment& now : series.segments) {
    if (term && now.value > term) {
      events.push_back(event_of(series, now.from, fmt::format("entered term {} of {{system}}", *now.value)));
    }
    term = std::max(term, now.value);
  }
}

// A master that is also the scheduler reports one fact twice.
bool repeats_master(const RunReport& report, const Series& series) {
  return series.signal == signals::kSchedulerLeads && std::ranges::any_of(report.series, [&](const Series& other) {
           return other.signal == signals::kMasterLeads && other.labels == series.labels &&
                  other.segments == series.segments;
         });
}

// Returns the changes of all signals in kTransitions, in order of time.
std::vector<SignalChange> signal_changes(const RunReport& report) {
  const bool has_marks = std::ranges::count(report.series, signals::kMemberUnreachable, &Series::signal) > 0;
  std::vector<SignalChange> changes;
  for (const Series& series : report.series) {
    if (repeats_master(report, series) || (has_marks && series.signal == signals::kMemberState)) continue;
    const auto* transition = std::ranges::find(kTransitions, series.signal, &Transition::signal);
    if (transition != std::end(kTransitions)) add_changes(report, series, *transition, changes);
  }
  std::ranges::stable_sort(changes, {}, &SignalChange::at);
  return changes;
}

// Returns the changes that a summary has.
std::vector<SignalChange> summarised_changes(const RunReport& report, std::span<const FaultProof> faults) {
  std::set<std::string> hit;
  for (const FaultProof& fault : faults) hit.insert(fault.hit.begin(), fault.hit.end());
  const bool has_other_observer = std::ranges::any_of(report.series, [&](const Series& series) {
    return series.labels.contains("seen_by") && !hit.contains(series.labels.at("seen_by"));
  });
  std::vector<SignalChange> changes = signal_changes(report);
  std::erase_if(changes, [&](const SignalChange& change) {
    if (is_before_faults(report, change.at)) return true;
    const std::string& signal = change.series->signal;
    if (signal != signals::kMemberUnreachable && signal != signals::kMemberState) return false;
    // A partitioned node marks all others unreachable, which says nothing about them.
    if (has_other_observer && hit.contains(label_of(*change.series, "seen_by"))) return true;
    // An invariant decides whether an unaffected member was marked: one observer's view is not enough.
    return !hit.contains(label_of(*change.series, "node"));
  });
  return changes;
}

// In a large cluster, thousands of members change in turn. Merges the similar events of each phase, if they are on
// more nodes than can be candidates in an election.
std::vector<ClusterEvent> merge_waves(const RunReport& report, const Digest& digest, std::vector<ClusterEvent> events) {
  constexpr std::size_t kMostVoters = 9;
  std::vector<NodeMessage> messages;
  for (const ClusterEvent& event : events) {
    messages.push_back({event.text, event.nodes.front(), std::to_string(phase_number(report, event.at))});
  }
  for (const auto& [indexes, nodes] : digest.group(messages)) {
    if (nodes.size() <= kMostVoters) continue;
    for (const std::size_t index : indexes) events[index].nodes.clear();
    ClusterEvent& first = events[indexes.front()];
    first.nodes = nodes;
    first.text += fmt::format(" (and {} more like it, until {})", indexes.size() - 1,
                              report.instant(to_ns(events[indexes.back()].at)));
  }
  std::erase_if(events, [](const ClusterEvent& event) { return event.nodes.empty(); });
  return events;
}

}  // namespace

std::vector<ClusterEvent> cluster_events(const RunReport& report) {
  std::vector<ClusterEvent> events;
  for (const SignalChange& change : signal_changes(report)) {
    ClusterEvent& event = events.emplace_back(event_of(*change.series, change.at, change.type.text));
    if (change.no_data_since)
      event.text += fmt::format(" (no data since {})", report.instant(to_ns(*change.no_data_since)));
  }
  for (const Series& series : report.series) {
    if (series.signal == signals::kCoordinatorTerm) add_terms(series, events);
  }
  std::ranges::stable_sort(events, {}, &ClusterEvent::at);
  if (const Digest digest(report.nodes); digest.is_large()) events = merge_waves(report, digest, events);
  // Only neighbours are merged, so that the order stays true.
  std::vector<ClusterEvent> merged;
  for (ClusterEvent& event : events) {
    if (!merged.empty() && merged.back().text == event.text && event.at - merged.back().at < std::chrono::seconds(1)) {
      add_once(merged.back().nodes, event.nodes.front());
    } else {
      merged.push_back(std::move(event));
    }
  }
  return merged;
}

std::vector<Milestone> milestones(const RunReport& report, std::span<const FaultProof> faults) {
  using Key = std::tuple<std::ptrdiff_t, std::string_view, std::string, std::string>;  // phase, kind, subject, leader
  std::map<Key, std::size_t> indexes;
  std::set<std::pair<Key, const Series*>> counted;
  std::vector<Milestone> all;
  for (const auto& [series, at, type, no_data_since] : summarised_changes(report, faults)) {
    const std::string subject = label_of(*series, series->labels.contains("app") ? "app" : "system");
    const Key key{phase_number(report, at), type.kind, subject, type.is_of_one_node ? label_of(*series, "node") : ""};
    if (indexes.try_emplace(key, all.size()).second) all.push_back({type.kind, subject, at, at});
    Milestone& milestone = all[indexes.at(key)];
    milestone.last = at;
    milestone.nodes.insert(label_of(*series, "node"));
    if (counted.emplace(key, series).second) ++milestone.events;
    if (no_data_since) milestone.follows_gap = true;
  }
  return all;
}

}  // namespace zq
