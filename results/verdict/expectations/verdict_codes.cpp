#include "results/verdict/expectations/verdict_codes.h"

#include <algorithm>
#include <array>

#include "results/records/enum_names.h"

namespace zq {
namespace {

constexpr auto kVerdictCodes = std::to_array<VerdictCodeInfo>({
    {"held", VerdictKind::kConfirmed,
     "The condition held as the expectation requires, according to queries made during its phase.",
     "Nothing needs to be done."},
    {"violated", VerdictKind::kRefuted, "The condition of an `always` was false, or that of a `never` was true.",
     "Check the system's logs at the instant that the evidence names. If short violations are "
     "acceptable, limit their total with `tolerate`."},
    {"over-tolerance", VerdictKind::kRefuted, "The violations add up to more than the expectation's `tolerate` allows.",
     "The report's timeline shows each violation. Check the system's logs at those instants."},
    {"late", VerdictKind::kRefuted, "The condition became true only after the bound `within`.",
     "Compare the measured time with the system's timeouts, which `zonequake plan --live` shows."},
    {"never-held", VerdictKind::kRefuted, "The condition was not true when its phase ended.",
     "The evidence names the closest value and its series. Check that component's logs."},
    {"relapsed", VerdictKind::kRefuted,
     "The condition of an `eventually` held within the bound, but not to the end of its phase.",
     "Check the system's logs at the time of the relapse. Use `once` for a transient state, and "
     "`tolerate` if short relapses are acceptable."},
    {"no-data", VerdictKind::kInconclusive,
     "A series that could have decided the expectation was unknown for some of the time.",
     "The evidence names the series. Make its query work, or select only the nodes that can report "
     "it; `tolerate` also covers short gaps."},
    {"phase-too-short", VerdictKind::kInconclusive,
     "The phase ended before the bound, or before the condition or a service was observed for long enough.",
     "Make the phase longer than `within` plus `for` and some polling intervals, or extend the "
     "expectation to a later phase with `through`. For a service, write `lasts = \"recover_max + 30s\"`, or raise "
     "its `rate`."},
    {"already-true", VerdictKind::kRefuted,
     "The condition of a `once` was true before its phase, so the fault cannot have caused it.",
     "Check the condition and its selectors. Use `always` or `eventually` for a state that lasts."},
    {"clock-uncertainty", VerdictKind::kInconclusive,
     "The result depends on a time that is smaller than the uncertainty between the nodes' clocks or queries.",
     "Run it again. If this recurs, run the controller closer to the nodes."},
    {"short-of-cpu", VerdictKind::kInconclusive,
     "The expectation missed a limit while the testbed's processes were waiting for a CPU.",
     "Run it again with less load on the machine."},
    {"assumed-bound", VerdictKind::kInconclusive,
     "The expectation missed a bound that rests on a timeout which the system does not report.",
     "Set the option that the evidence names in the cluster file."},
    {"fault-unproven", VerdictKind::kInconclusive,
     "The expectation did not hold, but the run cannot attribute that to the planned fault.",
     "Resolve the run's findings, and run it again."},
    {"not-evaluated", VerdictKind::kInconclusive,
     "The phase never ran, or the condition or its bound uses a variable that has no value.",
     "The evidence names the cause. `zonequake plan --live` lists the cluster's bounds."},
    {"objective-missed", VerdictKind::kRefuted,
     "A service did not recover in time, or too many of its requests failed afterwards.",
     "The evidence names the clients and a typical error. Check the service's logs at that time. If the fault must "
     "cause an outage, set `expects_outage` in the experiment."},
    {"not-observed", VerdictKind::kInconclusive,
     "No client of a service counted, or the requests that were not sent or reported could change the result.",
     "Place clients in other zones with `from`, or check the load and the agent of the node that the evidence names."},
    {"similar-page", VerdictKind::kInconclusive,
     "Redirects led to the baseline's path on another node, or with other values of its parameters. That may be a new "
     "leader or an error page.",
     "Set `contains` of the service to a text that only a good response has."},
    {"pods-not-ready", VerdictKind::kRefuted,
     "A workload lacked ready pods on the surviving nodes, or they kept restarting, after its time to recover.",
     "`zonequake why` names the pods and what they depended on. Spread at least two replicas over the zones."},
    {"broken-before", VerdictKind::kInconclusive,
     "A workload had no ready pod, or failed requests, even before the fault.",
     "Repair it or scale it to 0, and run it again."},
    {"no-majority", VerdictKind::kInconclusive,
     "A workload that may be a quorum lost the majority of its pods. The others stayed ready, which does not show "
     "that it served.",
     "Spread its pods over three zones, or give `survive` a URL of it that needs the quorum."},
    {"searched", VerdictKind::kFound, "An expectation with `among` reports in which phases it held, and cannot fail.",
     "Nothing needs to be done."},
});
static_assert(kVerdictCodes.size() == static_cast<std::size_t>(VerdictCode::kSearched) + 1);

}  // namespace

std::string_view to_string(VerdictKind kind) { return enum_name(kind); }

std::span<const VerdictCodeInfo> verdict_codes() { return kVerdictCodes; }

const VerdictCodeInfo& info_of(VerdictCode code) { return kVerdictCodes[static_cast<std::size_t>(code)]; }

std::string_view to_string(VerdictCode code) { return info_of(code).name; }

void read_stored(std::string_view name, VerdictCode& code) {
  const auto* const known = std::ranges::find(kVerdictCodes, name, &VerdictCodeInfo::name);
  code = known == kVerdictCodes.end() ? VerdictCode::kNotEvaluated
                                      : static_cast<VerdictCode>(known - kVerdictCodes.begin());
}

}  // namespace zq
