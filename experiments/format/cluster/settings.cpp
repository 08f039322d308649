#include "experiments/format/cluster/settings.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

namespace zq {

bool ModeCondition::is_met(const ClusterSettings& settings, const std::string& system) const {
  if (mode.empty()) return true;
  if (!settings.contains(system) || !settings.at(system).modes.contains(mode)) return false;
  const SystemMode& found = settings.at(system).modes.at(mode);
  return found.origin != SettingOrigin::kAssumed && found.enabled == enabled;
}

std::map<std::string, Assumptions> assumptions_by_variable(const ClusterSettings& settings) {
  std::map<std::string, Assumptions> all;
  for (const auto& [system, own] : settings) {
    for (const auto& [bound, origins] : own.bounds) {
      Assumptions& assumed = all[fmt::format("{}.{}", system, bound)];
      for (const auto& [option, origin] : origins) {
        if (origin == SettingOrigin::kAssumed) assumed.emplace(system, option);
      }
      all[bound].insert(assumed.begin(), assumed.end());
    }
  }
  return all;
}

std::map<std::string, double> plausible_maxima(std::map<std::string, double> variables,
                                               const ClusterSettings& settings) {
  constexpr double kUnlimited = 1e7;  // seconds; sums of such bounds do not overflow
  for (const auto& [system, own] : settings) {
    for (const auto& [bound, origins] : own.bounds) {
      if (std::ranges::count(origins, SettingOrigin::kAssumed, &SettingOrigins::value_type::second) == 0) continue;
      const double maximum = own.maxima.contains(bound) ? own.maxima.at(bound) : kUnlimited;
      for (const std::string& name : {bound, fmt::format("{}.{}", system, bound)}) {
        if (variables.contains(name)) variables[name] = std::max(variables[name], maximum);
      }
    }
  }
  return variables;
}

Assumptions all_assumptions(const ClusterSettings& settings) {
  Assumptions all;
  for (auto& [variable, assumed] : assumptions_by_variable(settings)) all.merge(assumed);
  for (const auto& [system, own] : settings) {
    for (const auto& [option, mode] : own.modes) {
      if (mode.origin == SettingOrigin::kAssumed) all.emplace(system, option);
    }
  }
  return all;
}

std::string list_options(const Assumptions& assumptions) {
  std::map<std::string, std::vector<std::string>> by_system;
  for (const auto& [system, option] : assumptions) by_system[system].push_back(option);
  std::vector<std::string> parts;
  for (const auto& [system, options] : by_system)
    parts.push_back(fmt::format("{} (system '{}')", fmt::join(options, ", "), system));
  return fmt::format("{}", fmt::join(parts, " and "));
}

std::string describe_assumptions(const Assumptions& assumptions) {
  return fmt::format("the default of {} was assumed", list_options(assumptions));
}

std::string describe_origin(SettingOrigin origin, std::string_view system, std::string_view option) {
  if (origin == SettingOrigin::kLive) return fmt::format("reported by {}", system);
  return fmt::format("{}option {}", origin == SettingOrigin::kAssumed ? "assumed default of the " : "", option);
}

bool is_earliest_reaction(std::string_view bound) { return bound == "safe_cut_max" || bound == "unreachable_min"; }

}  // namespace zq
