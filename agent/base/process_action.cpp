#include "agent/base/process_action.h"

#include <fmt/format.h>

#include <algorithm>

namespace zq {

std::optional<ProcessVerb> find_process_verb(std::string_view name) {
  const auto found = std::ranges::find(kProcessVerbs, name, &ProcessVerbFacts::name);
  if (found == kProcessVerbs.end()) return std::nullopt;
  return static_cast<ProcessVerb>(found - kProcessVerbs.begin());
}

std::string to_string(const ProcessAction& action) {
  if (!action.disk.empty()) return fmt::format("{} of disk {}", to_string(action.verb), action.disk);
  if (!action.pod.empty()) return fmt::format("{} of pod {}", to_string(action.verb), action.pod);
  if (action.unit.empty() && action.cgroup.empty()) {
    return fmt::format("{} of the node's containers", to_string(action.verb));
  }
  return fmt::format("{} of {} {}", to_string(action.verb), action.unit.empty() ? "cgroup" : "unit",
                     action.unit.empty() ? action.cgroup : action.unit);
}

}  // namespace zq
