#include "results/store/events.h"

#include <algorithm>
#include <array>

namespace zq {
namespace {

// In the order of EventKind. The names are stored, so changing one needs a migration.
constexpr auto kEventKinds = std::to_array<std::string_view>({"note",
                                                              "phase",
                                                              "fault",
                                                              "process",
                                                              "violation",
                                                              "abort",
                                                              "clock",
                                                              "address",
                                                              "name",
                                                              "bound",
                                                              "external-traffic",
                                                              "early-end",
                                                              "other-page",
                                                              "passed-earlier",
                                                              "silent",
                                                              "unhealthy-before",
                                                              "unhealthy-at-end",
                                                              "finding",
                                                              "judged",
                                                              "series-finished"});
static_assert(kEventKinds.size() == static_cast<std::size_t>(EventKind::kSeriesFinished) + 1);

}  // namespace

std::string_view to_string(EventKind kind) { return kEventKinds[static_cast<std::size_t>(kind)]; }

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
  const auto found = std::ranges::find(kEventKinds, name);
  kind = found == kEventKinds.end() ? EventKind::kNote : static_cast<EventKind>(found - kEventKinds.begin());
}

void read_stored(std::string_view name, FindingCode& code) {
  code = parse_finding_code(name).value_or(FindingCode::kUnknownFinding);
}

}  // namespace zq
