#include "results/store/events.h"

#include <algorithm>
#include <map>
#include <set>

#include "results/records/enum_names.h"

namespace zq {

std::string_view to_string(EventKind kind) { return enum_name(kind); }

std::string EventRecord::full_text() const { return detail.empty() ? text : text + " (" + detail + ")"; }

EventRecord finding_event(std::int64_t at_mono_ns, const RunFinding& finding) {
  return {.at_mono_ns = at_mono_ns,
          .kind = EventKind::kFinding,
          .node = finding.node,
          .text = finding.text,
          .code = finding.code,
          .phase = finding.phase,
          .fault = finding.fault};
}

Findings findings_in(std::span<const EventRecord> events) {
  Findings findings;
  for (const EventRecord& event : events) {
    if (event.code) findings.add({*event.code, event.text, event.node, event.phase, event.fault});
  }
  return findings;
}

bool has_event(std::span<const EventRecord> events, EventKind kind) {
  return std::ranges::find(events, kind, &EventRecord::kind) != events.end();
}

void read_stored(std::string_view name, EventKind& kind) {
  kind = parse_enum<EventKind>(name).value_or(EventKind::kNote);
}

void read_stored(std::string_view name, FindingCode& code) {
  // The codes that earlier versions stored, by the code that has replaced them. Each had that code's effect.
  static const std::map<FindingCode, std::set<std::string_view>> kFormerCodes{
      {FindingCode::kPartitionLeak, {"probe-leak", "nothing-dropped", "fresh-contact"}},
      {FindingCode::kPathBroken, {"flap-never-opened"}},
      {FindingCode::kPathNotMeasured, {"path-not-probed", "too-few-samples", "throughput-not-measured"}},
      {FindingCode::kGateFailed,
       {"counters-missing", "gate-leak", "fault-mistimed", "packets-not-delayed", "queue-overflow"}},
      {FindingCode::kTrafficNotCovered,
       {"unlisted-member", "undeclared-relay", "ambiguous-address", "interface-without-gate",
        "multicast-not-filtered"}},
      {FindingCode::kTrafficNotReadable, {"unreadable-packets", "tunnel-not-impaired", "shared-address-not-impaired"}},
      {FindingCode::kTrafficLeftOut, {"undeclared-address", "exempt-contact", "externals-not-separated"}},
      {FindingCode::kPathAroundFault, {"undeclared-target", "gateway-not-lost"}},
      {FindingCode::kStepNotConfirmed, {"step-late", "steps-not-reported"}},
      {FindingCode::kNoProcessWitness, {"slow-stop"}},
      {FindingCode::kMilderThanPowerLoss, {"unit-not-enabled", "unsynced-writes-kept"}},
      {FindingCode::kNotReady, {"quorum-not-seen", "service-not-ready", "system-not-ready", "check-never-healthy"}},
      {FindingCode::kNodeDisturbed, {"agent-violation", "clock-jump"}},
      {FindingCode::kAbortLimit, {"guard-broken"}},
      {FindingCode::kServiceAroundFault, {"pod-never-lost"}},
  };
  code = parse_finding_code(name).value_or(FindingCode::kUnknownFinding);
  for (const auto& [present, former] : kFormerCodes) {
    if (former.contains(name)) code = present;
  }
}

}  // namespace zq
