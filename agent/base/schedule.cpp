#include "agent/base/schedule.h"

#include <fmt/format.h>

#include <array>

namespace zq {

std::string_view to_string(Direction direction) { return direction == Direction::kEgress ? "egress" : "ingress"; }

std::string_view to_string(Treatment treatment) {
  static constexpr std::array<std::string_view, 4> kNames{"drop", "reject", "impair", "forget"};
  return kNames.at(static_cast<std::size_t>(treatment));
}

std::string to_string(const FaultSegment& segment, const std::vector<Impairment>& impairments) {
  std::string text = segment.treatment == Treatment::kImpair ? to_string(impairments.at(segment.impairment))
                                                             : std::string(to_string(segment.treatment));
  if (!segment.scope.everything()) text += " of " + to_string(segment.scope);
  if (segment.treatment == Treatment::kForget) {
    text += fmt::format(", new connections after {}, old ones {}", format_duration(segment.away),
                        segment.resets ? "reset" : "silent");
  }
  if (segment.to_many) text += kOfManycast;
  if (segment.period > Nanos{0}) {
    text += fmt::format(", {} of every {}", format_duration(segment.on), format_duration(segment.period));
  }
  return text;
}

std::string to_string(const FaultSchedule& schedule) {
  std::string text;
  for (const ScheduleEntry& entry : schedule.entries) {
    for (const FaultSegment& segment : entry.segments) {
      text += fmt::format("{} group {}, {} to {}: {}\n", to_string(entry.direction), entry.peer,
                          format_duration(segment.window.from), format_duration(segment.window.until),
                          to_string(segment, schedule.impairments));
    }
  }
  return text;
}

}  // namespace zq
