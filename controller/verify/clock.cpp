#include "controller/verify/clock.h"

#include <algorithm>
#include <cmath>

namespace zq {
namespace {

// Extra tolerance for the clock offset, because clocks also drift during a timestamp request and its reply.
constexpr Nanos kSlack = std::chrono::microseconds(100);

}  // namespace

ClockEstimate ClockEstimate::at(MonoTime other) const {
  ClockEstimate result = *this;
  result.instant = other;
  const double away = std::chrono::duration<double, std::nano>(other - instant).count();
  result.offset += Nanos{std::llround(drift * away)};
  // An unknown estimate has the maximum uncertainty, which must not overflow.
  if (uncertainty < Nanos::max() / 2) {
    result.uncertainty += Nanos{std::llround(drift_uncertainty * std::abs(away))};
  }
  return result;
}

void ClockFilter::add(const ClockExchange& exchange) {
  const std::int64_t outside = exchange.received_ns - exchange.sent_ns;
  const std::int64_t inside = exchange.remote_sent_ns - exchange.remote_received_ns;
  if (outside < 0 || inside < 0 || inside > outside) return;  // inconsistent timestamps
  const OffsetSample measured{
      .instant_ns = exchange.sent_ns + outside / 2,
      .offset_ns =
          ((exchange.remote_received_ns - exchange.sent_ns) + (exchange.remote_sent_ns - exchange.received_ns)) / 2,
      .uncertainty_ns = (outside - inside + 1) / 2};
  if (const auto expected = estimate(mono_from_ns(measured.instant_ns))) {
    const Nanos off = Nanos{measured.offset_ns} - expected->offset;
    const Nanos known = expected->uncertainty + Nanos{measured.uncertainty_ns};
    if (std::chrono::abs(off) > known + kSlack) {
      recent_.clear();
      if (std::chrono::abs(off) >= known + kSmallestJump) jumped_ += off;
    }
  }
  recent_.push_back(measured);
  if (recent_.size() > kRecent) recent_.pop_front();
  // All exchanges age at the same rate, so the best one stays the best until the next is added.
  const Drift known = drift();
  const OffsetSample& best = *std::ranges::min_element(recent_, {}, [&](const OffsetSample& sample) {
    const auto age = static_cast<double>(measured.instant_ns - sample.instant_ns);
    return static_cast<double>(sample.uncertainty_ns) + known.uncertainty * age;
  });
  best_ = {.offset = Nanos{best.offset_ns},
           .uncertainty = Nanos{best.uncertainty_ns},
           .instant = mono_from_ns(best.instant_ns),
           .drift = known.rate,
           .drift_uncertainty = known.uncertainty};
}

// Measures clock drift from two timestamp exchanges: the most precise of the oldest and of the newest of those kept.
ClockFilter::Drift ClockFilter::drift() const {
  Drift best;
  // The most precise exchanges of the two halves may be neighbours, whose noise would look like a large drift.
  for (const std::ptrdiff_t part : {std::ssize(recent_) / 2, std::ssize(recent_) / 4}) {
    if (part == 0) break;
    const auto older =
        std::ranges::min_element(recent_.begin(), recent_.begin() + part, {}, &OffsetSample::uncertainty_ns);
    const auto newer = std::ranges::min_element(recent_.end() - part, recent_.end(), {}, &OffsetSample::uncertainty_ns);
    const auto apart = static_cast<double>(newer->instant_ns - older->instant_ns);
    if (apart <= 0) continue;
    const Drift measured{.rate = static_cast<double>(newer->offset_ns - older->offset_ns) / apart,
                         .uncertainty = static_cast<double>(newer->uncertainty_ns + older->uncertainty_ns) / apart};
    if (measured.uncertainty < best.uncertainty) best = measured;
  }
  if (std::abs(best.rate) > best.uncertainty) return best;
  // Noise alone can explain this rate, and extrapolating noise would move the fault's start by milliseconds.
  return {.rate = 0, .uncertainty = std::min(kMaxDrift, best.uncertainty + std::abs(best.rate))};
}

std::optional<ClockEstimate> ClockFilter::estimate(MonoTime instant) const {
  if (!best_) return std::nullopt;
  return best_->at(instant);
}

}  // namespace zq
