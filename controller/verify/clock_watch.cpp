#include "controller/verify/clock_watch.h"

#include <fmt/format.h>

#include <utility>

namespace zq {
namespace {

std::string text_of(Nanos step) {
  return format_duration(std::chrono::round<std::chrono::milliseconds>(std::chrono::abs(step)));
}

}  // namespace

ClockNews ClockWatch::check(const ClockReading& clocks, Nanos jumped) {
  const ClockSteps steps = steps_between(clocks_.value_or(clocks), clocks);
  // Keep the old clock reading until a clock step or suspend is detected, so that small steps add up and are noticed.
  if (!clocks_ || steps.set != Nanos{} || steps.suspended != Nanos{}) clocks_ = clocks;
  const Nanos jump = jumped - std::exchange(jumped_, jumped);
  ClockNews news;
  if (steps.set != Nanos{}) {
    news.notes.push_back(
        fmt::format("the wall clock was set {} {}; this does not affect the run's timing, but may affect applications",
                    text_of(steps.set), steps.set > Nanos{} ? "forward" : "back"));
  }
  if (steps.suspended != Nanos{}) {
    news.notes.push_back(fmt::format("the machine was suspended for {}", text_of(steps.suspended)));
    if (steps.suspended > kMachineStall) news.violation = news.notes.back();
  }
  if (jump != Nanos{}) {
    news.notes.push_back(
        fmt::format("the node's monotonic clock moved {} {} the controller's: one of the two machines stalled",
                    text_of(jump), jump > Nanos{} ? "ahead of" : "behind"));
    if (std::chrono::abs(jump) > kMachineStall && !news.violation) news.violation = news.notes.back();
  }
  return news;
}

Nanos moved_since(const ClockEstimate& then, const ClockEstimate& now) {
  const Nanos moved = std::chrono::abs(now.offset - then.offset);
  if (now.uncertainty >= moved || then.uncertainty >= moved - now.uncertainty) return {};
  return moved + now.uncertainty;
}

}  // namespace zq
