// The scheduler's decisions: what to launch where, what to kill, what to forget, after
// Marathon 1.8 and 1.11. Pure: it does no I/O of its own and holds no lock; the program serialises all
// calls.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "tests/calibration/mesos/defects.h"
#include "tests/calibration/scheduler/offer.h"
#include "tests/calibration/scheduler/state.h"

namespace zq::scheduler {

using calibration::Defect;
using calibration::Defects;

// Marathon's defaults (docs/docs/command-line-flags.md).
struct Settings {
  Release release = Release::k1_8;
  // Marathon's own defect: a scale check is dropped while an earlier one locks the app.
  bool forgotten_replacement = true;
  // Number of instances that one offer may take. It paces launches as the times below do, so that
  // the first offer is not filled while the others wait.
  int max_instances_per_offer = 5;
  Nanos reconciliation_interval = std::chrono::minutes(10);
  Nanos reconciliation_initial_delay = std::chrono::seconds(15);
  Nanos scale_apps_interval = std::chrono::minutes(5);
  Nanos scale_apps_initial_delay = std::chrono::seconds(15);
  Nanos expunge_interval = std::chrono::seconds(30);
  Nanos expunge_initial_delay = std::chrono::minutes(5);
  Nanos min_revive_interval = std::chrono::seconds(30);  // 5 s in 1.11
  Nanos decline_duration = std::chrono::seconds(120);
  Nanos kill_retry = std::chrono::seconds(30);
  Nanos launch_timeout = std::chrono::minutes(5);
};

struct Now {
  MonoTime mono;
  std::int64_t wall_ns = 0;
};

// Carries out the scheduler's decisions, in their order and after the state was stored.
class Outlet {
 public:
  virtual ~Outlet() = default;
  // A call of the v1 scheduler API without its framework_id.
  virtual void call(nlohmann::json call) = 0;
  // An event for the subscribers of /v2/events.
  virtual void publish(const nlohmann::json& event) = 0;
  // Stores all steps or none. After any error the decision must not be sent to any other component.
  virtual Status store(const std::vector<Change>& steps) = 0;
};

class Scheduler {
 public:
  Scheduler(Settings settings, Defects defects, Outlet& outlet, std::function<Now()> now);

  // Takes over what an earlier leader stored. Timers count from here.
  Status load(const Nodes& nodes);

  // Takes an event of the v1 scheduler API. Changes are stored before anything is done about them;
  // a failure to store them ends the program.
  Status on_event(const nlohmann::json& event);
  // Does everything that is due. Must be called every few hundred milliseconds.
  Status tick();

  // REST: makes the app or changes it, or lets it end. Gives the deployment's id, or an error whose
  // code says why nothing has changed: kInput, kNotFound, kRefused (a deployment locks the app, and
  // `force` was not given) or kUnavailable (it could not be stored).
  Result<std::string> put_app(const std::string& id, const nlohmann::json& changes, bool force);
  Result<std::string> delete_app(const std::string& id, bool force);
  // Ends instances of one app, and scales it down by as many. Returns what put_app() does.
  Result<std::string> kill_and_scale(const std::set<std::string>& instance_ids, bool force);

  [[nodiscard]] const State& state() const { return state_; }
  [[nodiscard]] const Defects& defects() const { return defects_; }
  [[nodiscard]] const Settings& settings() const { return settings_; }
  // Has an entry for each app that has waited for an offer.
  [[nodiscard]] const std::map<std::string, Launches>& launches() const { return launches_; }
  // Returns "http://HOST:PORT/" once the scheduler is subscribed.
  [[nodiscard]] const std::optional<std::string>& mesos_leader() const { return mesos_leader_; }
  [[nodiscard]] std::int64_t wall_ns() const { return now_().wall_ns; }

 private:
  struct Kill {
    std::string agent_id;
    MonoTime next;
  };

  Status commit();
  void call(nlohmann::json call) { calls_.push_back(std::move(call)); }
  void publish(const char* type, nlohmann::json event);
  void publish_change(const Instance& instance);
  void reconcile();
  void revive_or_suppress();
  void kill_overdue_launches();

  void on_offer(Offer offer);
  // Returns the TaskInfo of one more instance of the app, taken from the offer, or null.
  nlohmann::json try_launch(Offer& offer, const App& app);
  [[nodiscard]] bool may_launch(const std::string& app_id) const;

  void on_update(const TaskStatus& status);
  void on_changed(Instance& instance, const TaskStatus& status);
  void on_ended(Instance& instance, const TaskStatus& status);
  void on_unknown(const TaskStatus& status);
  void forget(const std::string& instance_id);
  void kill(const std::string& task_id, const std::string& agent_id);
  void decommission(const std::string& instance_id);
  void retry_kills();
  void expunge();

  // Scales the app because one of its instances was lost or has ended.
  void check_scale(const App& app);
  void enqueue(Instance& instance);
  void scale(const App& app);
  // Ends deployments whose aim is reached, and apps of which nothing runs any more.
  void progress();
  Result<std::string> deploy(App app, const State& before);
  Status settle(const State& before);

  Settings settings_;
  Defects defects_;
  Outlet& outlet_;
  std::function<Now()> now_;

  State state_;
  // Each partial update wraps an app's `env` once more. A real Marathon 1.8 overflowed its stack after so many.
  static constexpr unsigned kMostUpdatesWithoutEnv = 1168;
  std::map<std::string, unsigned> updates_without_env_;  // by app
  Nodes stored_;
  std::vector<nlohmann::json> calls_, events_;

  std::optional<std::string> mesos_leader_;
  std::string home_region_;
  bool offers_flow_ = true;  // not suppressed
  int revives_left_ = 0;
  MonoTime last_revive_{};
  MonoTime next_reconciliation_{}, next_scaling_{}, next_expunge_{};
  std::map<std::string, Launches> launches_;      // by app
  std::map<std::string, MonoTime> locked_until_;  // by app; its last scale check holds the lock
  std::map<std::string, Kill> kills_;             // by task
};

}  // namespace zq::scheduler
