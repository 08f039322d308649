// The log of a run. Code branches on an event's kind and code; its texts are only shown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "results/records/findings.h"

namespace zq {

// The names are stored, so changing one needs a migration.
enum class EventKind {
  kNote,
  kPhase,      // A phase began; the text is its name.
  kFault,      // Packet filters were installed, or a fault was injected or healed.
  kProcess,    // The controller finished a step such as a kill, a pause or a hook.
  kViolation,  // Something happened that makes the run invalid.
  kAbort,
  kClock,
  kAddress,          // An address moved between nodes.
  kName,             // A host name was resolved once, for the whole run.
  kBound,            // A time limit was derived from the live cluster's timeouts.
  kExternalTraffic,  // Traffic of addresses that belong to no node passed during a fault.
  kEarlyEnd,         // A phase was shortened because its outcome was decided.
  kOtherPage,        // A service's requests ended on another page than its URL names, already in the baseline.
  kRateTest,         // The run tests another rate of a service, and may overload it on purpose.
  // A [[signal]] had no data at the run's end, or was unhealthy before the first fault or at the
  // planned end. The node is the one that queried it; the text names the signal and the cause.
  kSilent,
  kUnhealthyBefore,
  kUnhealthyAtEnd,
  kFinding,         // It holds a RunFinding.
  kJudged,          // The stored run was evaluated again; the text has the old and the new verdict.
  kSeriesFinished,  // Its command has all the runs that it needs, so no later command may resume it.
};
[[nodiscard]] std::string_view to_string(EventKind kind);

struct EventRecord {
  std::int64_t at_mono_ns = 0;
  EventKind kind = EventKind::kNote;
  std::string node;  // It may be empty.
  std::string text;
  std::string detail = {};  // Extra text that the timeline shows and summaries leave out.
  // Only in a kFinding event: the fields of its RunFinding that the fields above do not hold.
  std::optional<FindingCode> code = {};
  std::string phase = {};
  std::optional<std::size_t> fault = {};

  // Returns the text with its detail.
  [[nodiscard]] std::string full_text() const;
};

[[nodiscard]] EventRecord finding_event(std::int64_t at_mono_ns, const RunFinding& finding);
[[nodiscard]] Findings findings_in(std::span<const EventRecord> events);
[[nodiscard]] bool has_event(std::span<const EventRecord> events, EventKind kind);

// Parse stored names. A kind that only a newer version knows becomes kNote. An unknown code becomes kUnknownFinding,
// which keeps the run from passing if it is judged again.
void read_stored(std::string_view name, EventKind& kind);
void read_stored(std::string_view name, FindingCode& code);

}  // namespace zq
