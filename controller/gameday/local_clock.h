// Converts between UTC and the local time of a time zone, using this machine's tz database.
#pragma once

#include <absl/time/time.h>

#include <array>
#include <chrono>
#include <optional>
#include <string>

#include "agent/base/error.h"

namespace zq {

class LocalClock {
 public:
  LocalClock() = default;  // UTC

  // Loads a time zone by its tz name, such as "Europe/Berlin". Fails with kInput if it is unknown.
  static Result<LocalClock> find(const std::string& name);

  [[nodiscard]] const std::string& name() const { return name_; }
  // Returns the local time at an instant.
  [[nodiscard]] std::chrono::local_seconds shows(std::chrono::sys_seconds at) const;
  // Returns the instants of a local time by the UTC offsets before and after a clock change. They are equal unless the
  // change repeats or skips that local time. RFC 5545 uses the first.
  [[nodiscard]] std::array<std::chrono::sys_seconds, 2> when(std::chrono::local_seconds shown) const;
  // Returns the next change of the UTC offset, if there is one.
  [[nodiscard]] std::optional<std::chrono::sys_seconds> next_change(std::chrono::sys_seconds after) const;
  // Formats an instant as local time, with a strftime() format.
  [[nodiscard]] std::string text(const char* format, std::chrono::sys_seconds at) const;

 private:
  LocalClock(std::string name, absl::TimeZone zone) : name_(std::move(name)), zone_(zone) {}

  std::string name_ = "UTC";
  absl::TimeZone zone_;
};

}  // namespace zq
