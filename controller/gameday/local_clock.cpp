#include "controller/gameday/local_clock.h"

namespace zq {
namespace {

absl::Time absl_time(std::chrono::sys_seconds at) { return absl::FromUnixSeconds(at.time_since_epoch().count()); }
std::chrono::sys_seconds sys_time(absl::Time at) {
  return std::chrono::sys_seconds(std::chrono::seconds(absl::ToUnixSeconds(at)));
}

}  // namespace

Result<LocalClock> LocalClock::find(const std::string& name) {
  absl::TimeZone zone;
  if (absl::LoadTimeZone(name, &zone)) return LocalClock(name, zone);
  return fail(ErrorCode::kInput, "there is no time zone '{}'", name);
}

std::chrono::local_seconds LocalClock::shows(std::chrono::sys_seconds at) const {
  return std::chrono::local_seconds(at.time_since_epoch() + std::chrono::seconds(zone_.At(absl_time(at)).offset));
}

std::array<std::chrono::sys_seconds, 2> LocalClock::when(std::chrono::local_seconds shown) const {
  const absl::TimeZone::TimeInfo times = zone_.At(absl::CivilSecond(1970) + shown.time_since_epoch().count());
  return {sys_time(times.pre), sys_time(times.post)};
}

std::optional<std::chrono::sys_seconds> LocalClock::next_change(std::chrono::sys_seconds after) const {
  absl::TimeZone::CivilTransition change;
  if (!zone_.NextTransition(absl_time(after), &change)) return std::nullopt;
  return sys_time(zone_.At(change.to).trans);
}

std::string LocalClock::text(const char* format, std::chrono::sys_seconds at) const {
  return absl::FormatTime(format, absl_time(at), zone_);
}

}  // namespace zq
