#include "controller/systems/marathon/app_facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "agent/base/pattern.h"
#include "agent/base/text.h"
#include "controller/systems/common/text.h"

namespace zq::marathon {
namespace {

std::string app_label_text(const MarathonApp& app, const char* name) {
  const auto found = app.labels.find(name);
  return found == app.labels.end() ? "" : found->second;
}

// Marathon's regular expressions are Java's. These parts would compile here too, but with another meaning.
bool is_portable_pattern(const std::string& pattern) {
  constexpr std::array kOnlyJava{"\\Q", "\\p", "\\P", "\\A", "\\z", "\\Z", "\\h", "&&", "*+", "++", "?+"};
  return Pattern::compile(pattern).has_value() &&
         std::ranges::none_of(kOnlyJava, [&](const char* part) { return pattern.find(part) != std::string::npos; });
}

// Returns whether GROUP_BY gives each group a fixed share, and so needs a number. That was backported to 1.10.
bool has_fixed_groups(const MarathonRelease& release) {
  return release >= MarathonRelease{1, 11, 18} ||
         (release >= MarathonRelease{1, 10, 34} && release < MarathonRelease{1, 11, 0});
}

bool is_modelled_constraint(const PlacementConstraint& constraint, const MarathonInfo& info) {
  // Marathon sorts the items of a set or range attribute before it compares the text, and Mesos does not.
  const auto starts_with = [&](const char* bracket) { return constraint.value.starts_with(bracket); };
  if (constraint.value.find(',') != std::string::npos && std::ranges::any_of(std::array{"\\[", "\\{"}, starts_with))
    return false;
  if (constraint.op == "LIKE" || constraint.op == "UNLIKE") return is_portable_pattern(constraint.value);
  if (constraint.op == "GROUP_BY") return info.release.has_value();
  return contains(std::array{"IS", "CLUSTER", "UNIQUE", "MAX_PER"}, constraint.op);
}

void add_constraint_facts(const MarathonApp& app, const MarathonInfo& info, AppFacts& reported) {
  // Marathon accepts offers from outside the masters' region only for apps with a region or zone constraint.
  reported.home_region_only = true;
  for (PlacementConstraint constraint : app.constraints) {
    if (constraint.field == "@region" || constraint.field == "@zone") reported.home_region_only = false;
    if (!is_modelled_constraint(constraint, info)) {
      reported.unknown.push_back(fmt::format("cannot predict how Marathon {} applies the constraint {} {} {}",
                                             info.version, constraint.field, constraint.op, constraint.value));
      continue;
    }
    // Only IS takes "2.0" for the attribute 2.
    if (constraint.op == "IS" && constraint.value.find_first_not_of("0123456789.") == std::string::npos) {
      if (const auto number = parse_decimal(constraint.value)) constraint.value = short_number(*number);
    }
    reported.constraints.push_back(std::move(constraint));
  }
}

std::set<std::string> usable_resource_roles(const MarathonApp& app, const MarathonInfo& info) {
  const std::vector<std::string>& accepted = app.accepted_roles;
  if (!accepted.empty() && !contains(accepted, kUnreservedRole)) return {accepted.begin(), accepted.end()};
  // Mesos offers no reservations of roles other than the app's own. Marathon accepts those by default, but DC/OS
  // changes that, to keep apps off its public agents. The API does not report the setting.
  const std::string& own = app.role.empty() ? info.mesos_role : app.role;
  std::set<std::string> roles{kUnreservedRole};
  if (accepted.empty() ? !own.empty() && own != "slave_public" : contains(accepted, own)) roles.insert(own);
  return roles;
}

OfferRules placement_rules_of(const MarathonApp& app, const MarathonInfo& info) {
  OfferRules found{
      .roles = usable_resource_roles(app, info),
      // By default, Mesos does not offer these agents to Marathon. If it does, 1.8 and later decline them.
      .avoids_gpus = app.each.gpus <= 0 && app_label_text(app, "GPU_SCHEDULING_BEHAVIOR") != "unrestricted",
      .fixed_groups = info.release && has_fixed_groups(*info.release),
      // Constraints ignore the condition Unreachable, but not UnreachableInactive, which starts the replacement.
      .counts_lost = app.unreachable && app.unreachable->expunge_after > app.unreachable->inactive_after};
  found.host_ports = app.fixed_ports;
  return found;
}

std::vector<AppRisk> zone_loss_risks(const MarathonApp& app, const MarathonInfo& info) {
  // Values of --scale_apps_interval in seconds: Marathon's default, and the bounds' allowance for any placement.
  constexpr double kUsualScaling = 300, kHarmlessScaling = 30;
  std::vector<AppRisk> risks;
  if (const double interval = info.scale_apps.value_or(kUsualScaling); interval > kHarmlessScaling) {
    risks.push_back(
        {.text = fmt::format("when several instances are lost together, Marathon often replaces one, and "
                             "forgets the others for up to {:g} s; start it with --scale_apps_interval 20000",
                             interval),
         .min_replacements = 2});
  }
  if (const auto kill_after = earliest_health_kill(app)) {
    risks.push_back({.text =
                         "Marathon's leader runs the health checks, so in a partition it may kill healthy instances "
                         "before Mesos marks their agents unreachable; use MESOS_HTTP, MESOS_HTTPS or MESOS_TCP",
                     .unnoticed_s = kill_after});
  }
  constexpr double kLongestDefaultInactive = 300;  // in seconds, of Marathon 1.4
  if (app.unreachable && app.unreachable->inactive_after > kLongestDefaultInactive) {
    risks.push_back({.text = fmt::format("replacements start only after {:.0f} s; lower inactiveAfterSeconds",
                                         app.unreachable->inactive_after),
                     .min_replacements = 1});
  }
  if (app.local_volumes) {
    risks.push_back({.text = "replacements start without the files in the lost agents' host paths; keep no state there",
                     .min_replacements = 1});
  }
  return risks;
}

AppFacts placement_facts_of(const MarathonApp& app, const MarathonInfo& info) {
  AppFacts reported;
  reported.id = app.path;
  reported.instances = app.instances;
  reported.each = app.each;
  reported.incomplete = app.malformed;
  reported.offers = placement_rules_of(app, info);
  reported.risks = zone_loss_risks(app, info);
  add_constraint_facts(app, info, reported);
  reported.local_volumes = app.local_volumes;
  reported.bound_to_volumes = app.resident;
  if (app.resident) {
    reported.stays_because = "it has persistent volumes";
  } else if (!app.unreachable) {
    reported.stays_because = "its unreachableStrategy is disabled";
  }
  reported.reschedules = reported.stays_because.empty();
  if (app.unreachable) reported.replaced_after = app.unreachable->inactive_after;
  reported.needs_majority = app.may_be_quorum();
  if (app.external_volumes) reported.unknown.emplace_back("its external volume may be bound to its zone");
  reported.port = app.port;
  reported.io_intensive = app_label_text(app, "ZONEQUAKE_IO_INTENSIVE") == "true";
  reported.framework = app_label_text(app, "DCOS_PACKAGE_FRAMEWORK_NAME");
  for (const MarathonTask& task : app.tasks) {
    if (!contains(std::array{"staging", "starting", "running"}, task.state)) continue;
    reported.addresses.insert(reported.addresses.end(), task.addresses.begin(), task.addresses.end());
    if (task.agent.empty()) {
      reported.incomplete = true;
      continue;
    }
    reported.running_on.push_back(task.agent);
    if (app.ready(task)) reported.ready_on.push_back(task.agent);
  }
  return reported;
}

}  // namespace

std::optional<double> earliest_health_kill(const MarathonApp& app) {
  std::optional<double> earliest;
  for (const MarathonHealthCheck& check : app.health_checks) {
    if (!check.run_by_leader || check.max_failures == 0) continue;
    // The first check may fail at once, and only the failure after the allowed ones kills.
    const double after = check.max_failures * check.interval;
    earliest = std::min(earliest.value_or(after), after);
  }
  return earliest;
}

void add_app_facts(const std::string& system, const MarathonInfo& info, const std::vector<MarathonApp>& apps,
                   const std::set<std::string>& deploying, const AppNames& watched, Facts& facts) {
  const AppNames chosen = watched.workloads();
  for (const MarathonApp& app : apps) {
    if (app.path.empty()) {
      add_once(facts.missing_rows, system + " lists an app or pod without an id");
      continue;
    }
    AppFacts& reported = facts.apps.emplace_back(placement_facts_of(app, info));
    reported.system = system;
    reported.is_deploying = deploying.contains(app.path);
    reported.table_name = reported.spec_name = chosen.app_of_path(app.path).value_or("");
    if (chosen.apps().empty() && (app.instances > 0 || app.malformed)) reported.table_name = app.path;
  }
  for (const std::string& path : chosen.paths()) {
    if (std::ranges::count(apps, path, &MarathonApp::path) == 0)
      facts.missing_rows.push_back(fmt::format("{} does not list {}", system, path));
  }
}

}  // namespace zq::marathon
