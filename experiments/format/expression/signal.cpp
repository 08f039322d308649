#include "experiments/format/expression/signal.h"

#include <algorithm>
#include <array>

namespace zq {
namespace {

constexpr std::array<std::string_view, 3> kNodeLabels{"node", "zone", "system"};
constexpr std::array<std::string_view, 4> kComponentLabels{"node", "zone", "system", "component"};
constexpr std::array<std::string_view, 4> kMemberLabels{"node", "zone", "system", "seen_by"};
constexpr std::array<std::string_view, 6> kInstanceLabels{"app", "zone", "state", "source", "system", "seen_by"};
constexpr std::array<std::string_view, 5> kTaintLabels{"node", "zone", "system", "seen_by", "effect"};
constexpr std::array<std::string_view, 4> kEndpointLabels{"app", "zone", "system", "seen_by"};
constexpr std::array<std::string_view, 3> kServiceLabels{"app", "node", "zone"};
constexpr std::array<std::string_view, 3> kAppWaitingLabels{"app", "system", "seen_by"};
constexpr std::array<std::string_view, 5> kAnswerLabels{"app", "instance", "node", "zone", "source"};
constexpr std::array<std::string_view, 6> kReadyLabels{"app", "service", "node", "zone", "system", "seen_by"};
constexpr std::array<std::string_view, 6> kLeaseLabels{"app", "lease", "node", "zone", "system", "seen_by"};
constexpr std::array<std::string_view, 5> kAppRestartLabels{"app", "node", "zone", "system", "seen_by"};
constexpr std::array<std::string_view, 2> kRequestedLabels{"node", "zone"};
constexpr std::array<std::string_view, 2> kAlertLabels{"alertname", "severity"};
constexpr std::array<std::string_view, 4> kPathLabels{"from", "to", "from_zone", "to_zone"};
constexpr std::array<std::string_view, 4> kProbeLabels{"node", "zone", "system", "probe"};

// No signal is ever negative. The expression evaluator relies on that: a missing value is known to be at least 0.
constexpr auto kSignals = std::to_array<SignalInfo>({
    {signals::kMasterUp, kNodeLabels, "1 while the node's master process answers, else 0", 1},
    {signals::kMasterLeads, kNodeLabels, "1 while the node's master reports that it is the leader, else 0", 1},
    {signals::kMasterServes, kNodeLabels, "1 while the node's master serves requests, else 0", 1},
    {signals::kMasterAccepts, kNodeLabels,
     "1 while the node's master commits changes (an active no-op update succeeds), else 0", 1},
    {signals::kMasterLease, kMemberLabels,
     "1 while the leader lease of the masters names the node, as reported by node seen_by, else 0", 1},
    {signals::kMemberState, kMemberLabels, "1 while node seen_by reports the node as a healthy member, else 0", 1},
    {signals::kMemberUnreachable, kMemberLabels,
     "1 while node seen_by has marked the node unreachable, else 0; a member can be inactive "
     "(member.state 0) without being marked",
     1},
    {signals::kMemberVoters, kNodeLabels,
     "number of voters that the node's server knows, in a system that removes failed ones by itself or does not list "
     "them"},
    {signals::kMemberTainted, kTaintLabels,
     "1 while the node is tainted as unreachable, not ready or out of service with that effect "
     "(NoSchedule or NoExecute), as reported by node seen_by, else 0",
     1},
    {signals::kAppInstances, kInstanceLabels,
     "number of the app's instances in that state, as reported by node seen_by; source is "
     "scheduler, master, or node for the node's own instances"},
    {signals::kAppAnswers, kAnswerLabels,
     "1 while the instance answers a local health check on its node, else 0; a pod of your own only has to run, and "
     "source is scheduler if it has no port to query; an instance in a group is not queried, and has the source node",
     1},
    {signals::kAppReady, kReadyLabels,
     "number of your workload's ready pods on the node, as reported by node seen_by; with the label service, those "
     "that are its endpoints"},
    {signals::kAppLease, kLeaseLabels,
     "1 while a pod of your workload on the node holds and renews the Lease, as reported by node seen_by, else 0", 1},
    {signals::kAppStarting, kAppRestartLabels,
     "number of your workload's pods on the node that are within their first startup probe, as reported by node "
     "seen_by"},
    {signals::kAppDesired, kAppWaitingLabels,
     "number of pods that your workload should have, as reported by node seen_by"},
    {signals::kAppRestarts, kAppRestartLabels,
     "restarts of the containers of your workload's present pods on the node, as reported by node seen_by; in a group, "
     "instances that ended"},
    {signals::kAppWaiting, kAppWaitingLabels,
     "number of the app's instances that the scheduler cannot place, as reported by node seen_by"},
    {signals::kAppRoom, kEndpointLabels,
     "number of further instances of the app that fit into the zone, as reported by node seen_by; only system files "
     "have it"},
    {signals::kAppBlocked, kAppWaitingLabels,
     "1 while the creation of the app's pods is rejected, for example by a webhook or a quota, as "
     "reported by node seen_by, else 0",
     1},
    {signals::kAppEndpoints, kEndpointLabels,
     "number of the app's pods in the zone that are ready endpoints of a Service, as reported by "
     "node seen_by"},
    {signals::kAppReachable, kServiceLabels,
     "1 while the node's latest TCP connection to the app's Service succeeded, else 0", 1},
    {signals::kSchedulerUp, kNodeLabels, "1 while the node's scheduler process answers, else 0", 1},
    {signals::kSchedulerLeads, kNodeLabels, "1 while the node's scheduler reports that it is the leader, else 0", 1},
    {signals::kSchedulerAccepts, kNodeLabels,
     "1 while the node's scheduler accepts a test update (a no-op update or a dry run), else 0", 1},
    {signals::kSchedulerLease, kMemberLabels,
     "1 while the leader lease of the schedulers names the node, as reported by node seen_by, else 0", 1},
    {signals::kCoordinatorUp, kNodeLabels, "1 while a separate voting process, such as a sentinel, answers, else 0", 1},
    {signals::kCoordinatorServes, kNodeLabels, "1 while the node's coordinator serves clients, else 0", 1},
    {signals::kCoordinatorLeads, kNodeLabels, "1 while the node's coordinator is the leader, else 0", 1},
    {signals::kCoordinatorTerm, kNodeLabels,
     "the newest term or epoch that the node's coordinator knows; it grows with each election"},
    {signals::kProcessUp, kNodeLabels,
     "1 while the system's server on the node answers, 0 while nothing listens at its endpoint", 1},
    {signals::kProcessRestarts, kNodeLabels,
     "number of restarts of the system's server on the node that the run has seen so far"},
    {signals::kComponentServes, kComponentLabels,
     "1 while that platform component (component = dns, router, health) is healthy on the node, "
     "else 0",
     1},
    {signals::kWriteAttempted, kNodeLabels, "number of unique-value writes tried from the node so far"},
    {signals::kWriteAcknowledged, kNodeLabels, "number of those writes acknowledged so far"},
    {signals::kWriteLatency, kNodeLabels, "median time in milliseconds to acknowledge a write, over the last second"},
    {signals::kWriteSucceeds, kNodeLabels, "1 while the node's latest write was acknowledged, else 0", 1},
    {signals::kReadSucceeds, kNodeLabels, "1 while the latest read of the node's client `reads` was answered, else 0",
     1},
    {signals::kWriteFlooded, kNodeLabels, "number of acknowledged writes of the node's client `flood` so far"},
    {signals::kWriteReadBack, kNodeLabels, "1 once the writes of all nodes have been read through the node's member",
     1},
    {signals::kWriteLost, kNodeLabels, "number of acknowledged writes that were missing when read back after the heal"},
    {signals::kLaunchAccepts, kNodeLabels, "1 while a master accepts the tasks that are launched from the node, else 0",
     1},
    {signals::kLaunchStarted, kNodeLabels,
     "number of tasks launched from the node that their agents have started so far"},
    {signals::kLaunchUntracked, kNodeLabels,
     "number of running tasks launched from the node that are unknown to the master that the "
     "node reaches"},
    {signals::kNetReachable, kPathLabels, "1 while packets from node `from` arrive at node `to`, else 0", 1},
    {signals::kNetRtt, kPathLabels, "round-trip time in milliseconds"},
    {signals::kNetLoss, kPathLabels, "fraction of the packets from node `from` to node `to` that are lost, 0 to 1", 1},
    {signals::kNetThroughput, kPathLabels, "measured throughput in Mbit/s"},
    {signals::kProbeLatency, kProbeLabels,
     "milliseconds that zonequake's own query of a system took, rounded up to 25, 100, 250, 500, "
     "999 or a multiple of 500"},
    {signals::kCpuWait, {}, "total seconds during which the testbed's processes were runnable but none had a CPU"},
    {"SIGNAL.ok", kRequestedLabels,
     "1 while the node's latest requests to the [[service]] of that name succeeded, or the [[signal]] is in its range, "
     "else 0",
     1},
    {"SIGNAL.success", kRequestedLabels, "share of the node's recent requests to the [[service]] that succeeded", 1},
    {"SIGNAL.p50_ms", kRequestedLabels, "median response time of those requests; a failure counts as the timeout"},
    {"SIGNAL.p99_ms", kRequestedLabels, "99th percentile of the same response times"},
    {"SIGNAL.latency_ms", kRequestedLabels,
     "response time in milliseconds of the node's latest requests to the [[service]]"},
    {"SIGNAL.value", kRequestedLabels,
     "result of the [[signal]]'s query or command; for an HTTP or TCP measurement, 1 while it "
     "succeeds, else 0"},
    {"SIGNAL.firing", kAlertLabels,
     "1 while the Prometheus of a [[signal]] of kind \"alerts\" fires the alert, else 0; unknown instead of 1 for an "
     "alert that predates the fault",
     1},
    {"SIGNAL.preexisting", kAlertLabels,
     "1 while the alert is pending or firing, else 0; keeps its value once the first fault has started", 1},
});

}  // namespace

std::string label_of(const Series& series, const char* name) {
  const auto found = series.labels.find(name);
  return found == series.labels.end() ? "" : found->second;
}

std::optional<double> Series::at(MonoTime time) const {
  const auto after = std::upper_bound(segments.begin(), segments.end(), time,
                                      [](MonoTime instant, const Segment& segment) { return instant < segment.from; });
  if (after == segments.begin()) return std::nullopt;
  const Segment& segment = *std::prev(after);
  // Subtracting avoids an overflow when stale_after is the maximum duration.
  if (time - segment.last > stale_after) return std::nullopt;
  return segment.value;
}

std::span<const SignalInfo> known_signals() { return kSignals; }

const SignalInfo* find_signal(std::string_view name) {
  const auto* found = std::ranges::find(kSignals, name, &SignalInfo::name);
  if (const auto own = own_signal(name)) {
    const std::string listed = std::string(kOwnSignal).append(name.substr(own->size()));
    found = std::ranges::find(kSignals, listed, &SignalInfo::name);
  }
  return found == kSignals.end() ? nullptr : found;
}

std::optional<std::string_view> own_signal(std::string_view name) {
  const std::string_view family = name.substr(0, name.find('.'));
  const bool is_known = std::ranges::any_of(
      kSignals, [&](const SignalInfo& signal) { return family == signal.name.substr(0, signal.name.find('.')); });
  return is_known || family.size() == name.size() ? std::nullopt : std::optional(family);
}

}  // namespace zq
