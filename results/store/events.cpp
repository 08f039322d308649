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
  code = parse_finding_code(name).value_or(FindingCode::kUnknownFinding);
}

}  // namespace zq
