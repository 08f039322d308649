// The roles and the placement from which a run starts. A fault can change them for good, after which the same fault
// tests something else.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>

#include "experiments/format/expression/signal.h"

namespace zq {

// A leader of a system or of a workload, or the running instances of an app in a zone.
struct HeldRole {
  std::string subject;     // the system or app
  std::string place;       // the node or zone
  unsigned instances = 0;  // 0 for a leader
  auto operator<=>(const HeldRole&) const = default;
};
using HeldRoles = std::set<HeldRole>;

// Returns whether roles_at() reads the signal.
[[nodiscard]] bool shows_roles(std::string_view signal);
[[nodiscard]] HeldRoles roles_at(std::span<const Series> series, MonoTime instant);

// Returns "a1 leads redis; web has 2 instances in zone b", or "none".
[[nodiscard]] std::string describe_roles(const HeldRoles& roles);
// Describes only the roles that differ.
[[nodiscard]] std::string describe_role_change(const HeldRoles& before, const HeldRoles& now);

}  // namespace zq
