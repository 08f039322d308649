// Runs one experiment: query the agents and systems, plan, arm the nodes, verify the paths, inject the faults, observe,
// heal, verify again, wait for recovery, disarm, compare the network configuration, judge and store. Whatever happens,
// every node is healed and disarmed before the run returns. The exception is a disconnected node whose fault ends much
// later; the outcome then says when that fault expires.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/api/protocol.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/plan/plan.h"
#include "controller/run/clock.h"
#include "controller/run/hosting.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/gameday/gameday.h"
#include "results/records/roles.h"
#include "results/store/store.h"

namespace zq {

// Everything outside the process that a run acts on or reads, except for the store. Tests pass simulations.
struct RunWorld {
  Clock& clock;
  Fleet& fleet;  // the connections to the agents; must be unused; the run closes them
  Site& site;
  Platforms platforms = {};  // those of the cluster

  [[nodiscard]] Hosting hosting() const { return {platforms, &site}; }
};

inline constexpr double kProbeRate = 50;  // the default for short faults and for measurements

struct ArmSettings {
  std::optional<double> probe_rate = {};  // path probes per second and target; see probe_rate.h
  std::uint16_t probe_port = kPathPort;
  Nanos lease = std::chrono::seconds(3);
  Nanos orphan = std::chrono::seconds(10);
};

// The least times for which a run observes the cluster around its faults.
struct RunPace {
  Nanos paths_before = std::chrono::seconds(2);
  Nanos paths_after = std::chrono::seconds(7);   // even if all verdicts are decided earlier
  Nanos steady_again = std::chrono::seconds(2);  // after the heal, before the clients stop
  Nanos served_again = std::chrono::seconds(5);  // likewise; 50 writes of each at the usual rate
  Nanos recheck = std::chrono::seconds(1);       // between two checks whether the recovery may end
};

// For the many short runs of a search, whose findings a careful run confirms. The lead is too short for a real network.
inline constexpr Nanos kBriskLead = std::chrono::milliseconds(300);
inline constexpr RunPace kBriskPace{.paths_before = std::chrono::milliseconds(400),
                                    .paths_after = std::chrono::seconds(1),
                                    .steady_again = std::chrono::milliseconds(500),
                                    .served_again = {},
                                    .recheck = std::chrono::milliseconds(100)};

// Makes a run the repeat of a failed one, which tests the suspects of its diagnosis. A repeat never passes.
struct RepeatOptions {
  HeldRoles roles = {};                // with others, no fault is injected
  std::vector<Exemption> spared = {};  // besides those of the cluster, whose limits must allow it
};

// Makes a run test whether a service sustains another rate than that of the cluster file.
struct RateTest {
  std::string service;
  double rate = 0;  // like its key `rate`
};

struct RunOptions {
  ArmSettings arm;
  std::map<std::string, std::string> labels;
  std::vector<Deviation> deviations;  // all known deviations
  // Game-day guards. They must hold before a fault is injected, like the steady state, and abort the faults if
  // violated.
  std::vector<GameDayGuard> guards;
  // Returns an error if faults are not allowed for the next `lasts`. It is called once the plan is known, and again
  // just before the faults are injected. If unset, faults are always allowed.
  std::function<Status(Nanos lasts)> may_impair = {};
  // The time between sending the fault schedules and the fault's start, in which every node must load them.
  Nanos lead = std::chrono::milliseconds(1500);
  // Ends the last fault phase as soon as the rest of it cannot change a verdict. See rest_is_decided().
  bool until_decided = false;
  RunPace pace = {};
  std::vector<NoticeSpec> notices = {};  // a game day's receivers, besides the cluster's
  RunSetup setup = {};                   // stored with the run
  // Ends the last fault phase as soon as a service is certain to miss its objective in it.
  bool until_failed = false;
  std::optional<RepeatOptions> repeat = {};
  bool samples_connections = false;  // even if the cluster has no service, signal or app to diagnose
  // Without faults, such a run does not wait until the services serve: whether they can is its result.
  std::optional<RateTest> rate_test = {};
  std::vector<std::string> library_files = {};  // see load_client_libraries()
  // An old primary closes each connection on which it has refused a write, to try what its clients should do.
  bool closes_after_refusal = false;
  bool judges_baseline = true;        // a run without a fault need not wait for enough requests twice
  bool were_requests_served = false;  // by another copy, so an error such as 404 only shows a slow start
  bool is_data_discarded = false;     // with the testbed, so an early end need not remove the test writes
};

// Receives a run's progress, from one thread. It may block without prolonging a fault. This base class is silent.
class RunListener {
 public:
  virtual ~RunListener() = default;
  virtual void run_started(RunId /*run*/) {}
  virtual void step(const std::string& /*text*/) {}
  virtual void planned(const Plan& /*plan*/) {}  // again if leaders, voters or pods change
  virtual void phase(const std::string& /*name*/, Nanos /*planned*/) {}
  // Called about four times a second during phases. `series` has only the current values.
  virtual void tick(const std::string& /*phase*/, Nanos /*elapsed*/, Nanos /*planned*/,
                    const std::vector<Series>& /*series*/) {}
  // Reports a problem that affects the run's verdict, such as a violation or an abort.
  virtual void trouble(const std::string& /*text*/) {}
};

struct RunOutcome {
  RunId id = 0;
  RunVerdict verdict = RunVerdict::kInvalid;
  std::string reason;
  // The experiment cannot be planned with the live cluster's timeouts. No node was armed.
  bool unfit = false;
  // The title of the guard that aborted the run or prevented its faults, or empty.
  std::string guard = {};
  // If RunOptions::may_impair refused, the time that the run needs from its start to the end of its faults; otherwise
  // 0.
  Nanos not_allowed{};
};

// Runs an experiment that has passed check_against(). An Error means that no run was recorded; all later failures are
// reported in the outcome.
Result<RunOutcome> run_experiment(const Experiment& experiment, const Cluster& configured, const RunWorld& world,
                                  Store& store, const RunOptions& options, RunListener& listener,
                                  const std::stop_token& stop);
// Runs an experiment on the real cluster. `testbed` may be null if the cluster file has the agents' addresses.
Result<RunOutcome> run_experiment(const Experiment& experiment, const Cluster& configured, const Platforms& platforms,
                                  Site* testbed, Store& store, const RunOptions& options, RunListener& listener,
                                  const std::stop_token& stop);

}  // namespace zq
