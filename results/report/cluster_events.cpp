#include "results/report/cluster_events.h"

#include <absl/strings/str_replace.h>

#include <algorithm>

#include "agent/base/list.h"
#include "results/records/digest.h"

namespace zq {
namespace {

// The texts for a signal that is 0 or 1. Each {name} stands for that label.
struct Transition {
  std::string_view signal;
  std::string_view at_first;  // if it is 1 before the fault; empty if that is normal
  std::string_view rose, fell;
};
constexpr Transition kTransitions[] = {
    {signals::kCoordinatorLeads, "leads {system}", "became the leader of {system}", "stopped leading {system}"},
    {signals::kMasterLeads, "leads {system}", "became the leader of {system}", "stopped leading {system}"},
    {signals::kSchedulerLeads, "leads the schedulers of {system}", "became the leading scheduler of {system}",
     "stopped leading the schedulers of {system}"},
    {signals::kMemberUnreachable, "is marked unreachable by {seen_by} in {system}",
     "marked unreachable by {seen_by} in {system}", "no longer marked unreachable by {seen_by} in {system}"},
    {signals::kAppAnswers, "", "instance {instance} of {app} started answering",
     "instance {instance} of {app} stopped answering"},
    {signals::kProcessUp, "", "{system} started listening", "{system} stopped listening"},
};

ClusterEvent event_of(const Series& series, MonoTime at, std::string_view text) {
  std::map<std::string, std::string> values;
  for (const auto& [name, value] : series.labels) values["{" + name + "}"] = value;
  return {at, {values["{node}"]}, absl::StrReplaceAll(std::string(text), values)};
}

void add_transitions(const RunReport& report, const Series& series, const Transition& texts,
                     std::vector<ClusterEvent>& events) {
  const Segment* before = nullptr;
  for (const Segment& now : series.segments) {
    if (!now.value) continue;
    std::string text(*now.value > 0 ? texts.rose : texts.fell);
    if (before == nullptr) {
      if (!report.run.fault_mono_ns || to_ns(now.from) < *report.run.fault_mono_ns) text = texts.at_first;
      if (*now.value > 0 && !text.empty()) events.push_back(event_of(series, now.from, text));
    } else if (before->value != now.value) {
      if (before + 1 != &now || now.from - before->last > series.stale_after)
        text += fmt::format(" (no data since {})", report.instant(to_ns(before->last)));
      events.push_back(event_of(series, now.from, text));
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

// In a large cluster, thousands of members change in turn. Merges the similar events of each phase, if they are on
// more nodes than can be candidates in an election.
std::vector<ClusterEvent> merge_waves(const RunReport& report, const Digest& digest, std::vector<ClusterEvent> events) {
  constexpr std::size_t kMostVoters = 9;
  std::vector<NodeMessage> messages;
  for (const ClusterEvent& event : events) {
    const auto phase = std::ranges::count_if(
        report.phases, [&](const PhaseRecord& candidate) { return candidate.from_mono_ns <= to_ns(event.at); });
    messages.push_back({event.text, event.nodes.front(), std::to_string(phase)});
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
  for (const Series& series : report.series) {
    const auto* texts = std::ranges::find(kTransitions, series.signal, &Transition::signal);
    if (texts != std::end(kTransitions) && !repeats_master(report, series))
      add_transitions(report, series, *texts, events);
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

}  // namespace zq
