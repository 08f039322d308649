// Where the timeouts and modes of a cluster's systems come from. See "Assumptions" in docs/experiments.md.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace zq {

// The system reported the value, the cluster file sets its option, or the option's default applies.
enum class SettingOrigin { kLive, kUser, kAssumed };
inline constexpr std::array<std::string_view, 3> kSettingOriginNames{"live", "user", "assumed"};

// The plausible maximum of an assumed setting is this multiple of its default.
inline constexpr double kPlausibleFactor = 10;
// Returns by how much the real value of a setting may exceed the one that its bounds use, as a factor.
[[nodiscard]] constexpr double plausible_factor(SettingOrigin origin) {
  return origin == SettingOrigin::kAssumed ? kPlausibleFactor : 1;
}

// The settings from which a bound is computed, by the key of their option. A setting without an option is always live.
using SettingOrigins = std::map<std::string, SettingOrigin>;

// A setting that is on or off, such as synchronous replication.
struct SystemMode {
  bool enabled = false;
  SettingOrigin origin = SettingOrigin::kAssumed;
  bool operator==(const SystemMode&) const = default;
};
// By the key of their option. A mode in which the members differ is missing.
using SystemModes = std::map<std::string, SystemMode>;

struct SystemSettings {
  std::map<std::string, SettingOrigins> bounds = {};
  SystemModes modes = {};
  // The seconds of `bounds` if each assumed setting has its plausible maximum. Runs of version 0.3 lack them.
  std::map<std::string, double> maxima = {};
};
using ClusterSettings = std::map<std::string, SystemSettings>;  // by the system's name

// The key `if` or `unless` of something that excuses a violation.
struct ModeCondition {
  std::string mode = {};  // empty = always
  bool enabled = true;

  // Returns false if the mode is unknown or assumed.
  [[nodiscard]] bool is_met(const ClusterSettings& settings, const std::string& system) const;
};

// Options whose default was assumed, as pairs of a system's name and an option's key.
using Assumptions = std::set<std::pair<std::string, std::string>>;
// Returns the assumptions of each variable. "SYSTEM.NAME" is a system's bound, and "NAME" rests on those of all
// systems.
[[nodiscard]] std::map<std::string, Assumptions> assumptions_by_variable(const ClusterSettings& settings);
// Returns the variables as they are if each assumed setting has its plausible maximum. A bound whose maximum is
// unknown outlasts any run.
[[nodiscard]] std::map<std::string, double> plausible_maxima(std::map<std::string, double> variables,
                                                             const ClusterSettings& settings);
// Returns the assumptions of all bounds and modes.
[[nodiscard]] Assumptions all_assumptions(const ClusterSettings& settings);
// Returns "lease_ms, tick_ms (system 'db')".
[[nodiscard]] std::string list_options(const Assumptions& assumptions);
// Returns "the default of lease_ms, tick_ms (system 'db') was assumed".
[[nodiscard]] std::string describe_assumptions(const Assumptions& assumptions);
// Returns "reported by db", "option lease_ms" or "assumed default of the option lease_ms".
[[nodiscard]] std::string describe_origin(SettingOrigin origin, std::string_view system, std::string_view option);

// Returns whether a bound is a time before which no system reacts to a fault. All others are deadlines.
[[nodiscard]] bool is_earliest_reaction(std::string_view bound);

}  // namespace zq
