#include "results/records/roles.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "experiments/format/expression/signal_names.h"

namespace zq {
namespace {

constexpr std::size_t kRolesNamed = 6;
// A query that happens to fail is no change of roles, so the value from this much earlier stands in.
constexpr Nanos kRoleLookBack = std::chrono::seconds(2);

HeldRoles roles_without(HeldRoles roles, const HeldRoles& others) {
  for (const HeldRole& role : others) roles.erase(role);
  return roles;
}

}  // namespace

bool shows_roles(std::string_view signal) {
  return signals::is_leadership(signal) || signal == signals::kAppLease || signal == signals::kAppInstances;
}

HeldRoles roles_at(std::span<const Series> series, MonoTime instant) {
  HeldRoles roles;
  std::map<std::pair<std::string, std::string>, double> running;  // by app and zone: the most that any node reports
  for (const Series& observed : series) {
    if (!shows_roles(observed.signal)) continue;
    const double value = observed.at(instant).value_or(observed.at(instant - kRoleLookBack).value_or(0));
    if (value < 1) continue;
    if (signals::is_leadership(observed.signal)) {
      roles.insert(HeldRole{label_of(observed, "system"), label_of(observed, "node")});
    } else if (observed.signal == signals::kAppLease) {
      roles.insert(HeldRole{label_of(observed, "app"), label_of(observed, "node")});
    } else if (label_of(observed, "state") == "running") {
      double& most = running[{label_of(observed, "app"), label_of(observed, "zone")}];
      most = std::max(most, value);
    }
  }
  for (const auto& [key, count] : running) roles.insert(HeldRole{key.first, key.second, static_cast<unsigned>(count)});
  return roles;
}

std::string describe_roles(const HeldRoles& roles) {
  std::vector<std::string> texts;
  for (const HeldRole& role : roles) {
    texts.push_back(role.instances == 0 ? fmt::format("{} leads {}", role.place, role.subject)
                                        : fmt::format("{} has {} in zone {}", role.subject,
                                                      plural(role.instances, "instance"), role.place));
  }
  return texts.empty() ? "none" : join_first(texts, kRolesNamed);
}

std::string describe_role_change(const HeldRoles& before, const HeldRoles& now) {
  return fmt::format("the roles of the failed run ({}) are not those of this one ({})",
                     describe_roles(roles_without(before, now)), describe_roles(roles_without(now, before)));
}

}  // namespace zq
