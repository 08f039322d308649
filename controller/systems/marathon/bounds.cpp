#include "controller/systems/marathon/bounds.h"

#include <algorithm>

namespace zq::marathon {
namespace {

// Defaults and allowances for Marathon 1.4 to 1.11, in seconds.
constexpr double kReconciliation = 600;  // --reconciliation_interval
constexpr double kScaleApps = 300;       // --scale_apps_interval
constexpr double kZkSession = 10;        // --zk_session_timeout
constexpr double kPlacement = 30;        // allowance: Mesos offer to running task
constexpr double kExit = 15;             // allowance: JVM exit after losing its session
constexpr double kKillGrace = 3;         // executors' default grace period

struct Apps {
  bool replaced = false;  // at least one app replaces unreachable tasks
  double inactive = 0, expunge = 0, kill_grace = kKillGrace;
};

Apps summarize(const std::vector<MarathonApp>& apps) {
  Apps result;
  for (const MarathonApp& app : apps) {
    result.kill_grace = std::max(result.kill_grace, app.kill_grace.value_or(0));
    if (!app.unreachable) continue;
    result.replaced = true;
    result.inactive = std::max(result.inactive, app.unreachable->inactive_after);
    result.expunge = std::max(result.expunge, app.unreachable->expunge_after);
  }
  return result;
}

void add_reschedule(Bounds& bounds, const Apps& apps, double reconciliation) {
  Adapter::Bound waiting{0, "inactiveAfterSeconds 0"};
  if (apps.inactive > 0) {
    waiting = sum_of(
        "inactiveAfterSeconds {} + --reconciliation_interval {} until Marathon checks the task "
        "again",
        apps.inactive, reconciliation);
  }
  bounds["reschedule_max"] =
      waiting + sum_of("allowance for getting a Mesos offer and starting the task {}", kPlacement);
  bounds["reschedule_new_leader_max"] =
      sum_of("Marathon's next task reconciliation {} (a new Mesos master sends no updates for unreachable agents)",
             reconciliation) +
      bounds["reschedule_max"];
}

}  // namespace

Bounds marathon_bounds(const MarathonSettings& settings, const Options& options) {
  const double reconciliation = settings.info.reconciliation.value_or(kReconciliation);
  const double scale = settings.info.scale_apps.value_or(kScaleApps);
  Bounds bounds{
      {"reconciliation_interval", {reconciliation, "/v2/info: reconciliation_interval"}},
      {"scale_apps_interval", {scale, "/v2/info: scale_apps_interval"}},
      {"reconcile_max", sum_of("--reconciliation_interval {} + {} polling delay", reconciliation, kProbeDelay)},
      {"start_max", sum_of("allowance for the start of a killed JVM {}", options.seconds("start_ms"))},
  };
  if (settings.zookeeper) {
    const double session = settings.zookeeper->session(settings.info.zk_session.value_or(kZkSession));
    bounds["scheduler_exit_max"] =
        settings.zookeeper->notice(session) + sum_of("process exit {} + {} polling delay", kExit, kProbeDelay);
    bounds["scheduler_election_max"] = settings.zookeeper->succession(session) +
                                       from_option("--on_elected_prepare_timeout", options, "elected_prepare_ms") +
                                       sum_of("{} polling delay", kProbeDelay);
  }
  if (settings.apps.empty()) return bounds;
  const Apps apps = summarize(settings.apps);
  bounds["kill_grace"] = {apps.kill_grace, "longest kill grace period of the cluster file's apps"};
  if (apps.inactive > 0) {
    bounds["inactive_after"] = {apps.inactive, "longest inactiveAfterSeconds of the cluster file's apps"};
  }
  if (apps.expunge > 0) {
    bounds["expunge_after"] = {apps.expunge, "longest expungeAfterSeconds of the cluster file's apps"};
  }
  if (apps.replaced) add_reschedule(bounds, apps, reconciliation);
  if (!settings.rto_max) return bounds;
  bounds["reregister_max"] =
      sum_of("agents reregister: registration backoff {} + maximum TCP retransmission timeout {}",
             settings.registration_pause, *settings.rto_max) +
      from_option("one ping", options, "agent_ping_ms") +
      (apps.expunge > 0
           ? sum_of("Marathon finds surplus instances within --scale_apps_interval {}", scale)
           : from_option("one retry to kill a task that Marathon no longer knows", options, "kill_retry_ms")) +
      sum_of("grace period {} + {} polling delay", apps.kill_grace, kProbeDelay);
  return bounds;
}

}  // namespace zq::marathon
