#include "agent/processes/held_units.h"

#include "agent/base/list.h"
#include "agent/os/cgroup.h"

namespace zq {
namespace {

constexpr Nanos kTriggerTimeout = std::chrono::milliseconds(200);
// Longer than a re-execution of systemd, during which all requests are lost.
constexpr Nanos kSystemdTimeout = std::chrono::seconds(10);
// ExecStop= may only signal the process, and with KillMode=none systemd does not wait for it to exit.
constexpr Nanos kStragglerTimeout = std::chrono::seconds(2);

std::string came_back(const std::string& unit, Nanos after) {
  return fmt::format(
      "unit {} restarted unexpectedly {} after the fault ended it; check Restart= and its triggers "
      "with systemctl show {}",
      unit, format_duration(std::chrono::ceil<std::chrono::milliseconds>(after)), unit);
}

}  // namespace

Result<UnitState> HeldUnits::state(const std::string& unit) {
  return query([&](Units& units) { return units.state(unit); });
}

Result<std::vector<std::string>> HeldUnits::learn_triggers(const std::string& service) {
  ZQ_TRY(const auto active, query([&](Units& units) { return units.triggers(service); }));
  for (const std::string& trigger : active) add_once(triggers_[service], trigger);
  return triggers(service);
}

std::vector<std::string> HeldUnits::triggers(const std::string& service) const {
  const auto known = triggers_.find(service);
  return known == triggers_.end() ? std::vector<std::string>{} : known->second;
}

Result<std::vector<std::string>> HeldUnits::with_users(std::vector<std::string> node_containers) {
  for (std::size_t next = 0; next < node_containers.size(); ++next) {
    if (!node_containers[next].ends_with(".service")) continue;
    const std::string service = node_containers[next].substr(node_containers[next].rfind('/') + 1);
    ZQ_TRY(const auto users, query([&](Units& units) { return units.users(service); }));
    for (const std::string& user : users) {
      ZQ_TRY(const UnitState now, state(user));
      if (const auto cgroup = ProcessCgroup::check_name(now.cgroup)) add_once(node_containers, *cgroup);
    }
  }
  return node_containers;
}

void HeldUnits::hold(const std::string& service) { held_[service] = mono_now(); }

void HeldUnits::disarm(const std::vector<std::string>& services) {
  std::vector<std::string> ending;
  for (const std::string& service : services) {
    for (const std::string& trigger : triggers(service)) {
      // Ignore errors: a trigger unit (such as a socket) that stays active is noticed when it starts the service.
      if (query([&](Units& units) { return units.stay_down(trigger); })) ending.push_back(trigger);
    }
  }
  const MonoTime deadline = mono_now() + kTriggerTimeout;
  for (const std::string& trigger : ending) {
    for (auto now = state(trigger); now && (now->job || now->runs()); now = state(trigger)) {
      if (mono_now() >= deadline) return;
    }
  }
}

Result<HeldUnits::Stopping> HeldUnits::stop(const std::string& unit) {
  // Ignore errors while looking up the unit's processes: the unit must be stopped anyway.
  std::optional<ProcessCgroup> cgroup;
  if (const auto before = state(unit); before && !before->cgroup.empty()) {
    if (auto found = ProcessCgroup::find(before->cgroup)) cgroup = std::move(*found);
  }
  const int leader = query([&](Units& units) { return units.main_process(unit); }).value_or(0);
  const std::size_t processes = cgroup ? cgroup->processes().size() : 0;
  disarm({unit});
  ZQ_RETURN_IF_ERROR(query([&](Units& units) { return units.stop(unit); }));
  auto done = [this, unit, cgroup, leader, give_up = MonoTime::max()]() mutable -> Result<bool> {
    ZQ_TRY(const UnitState now, state(unit));
    if (now.job) return false;
    if (now.runs()) {
      return fail(ErrorCode::kKernel, "unit {} is {} again, although the run has just stopped it; see journalctl -u {}",
                  unit, now.active, unit);
    }
    if (leader == 0 || !cgroup || !contains(cgroup->processes(), leader)) return true;
    give_up = std::min(give_up, mono_now() + kStragglerTimeout);
    if (mono_now() < give_up) return false;
    return fail(ErrorCode::kKernel,
                "systemd reports unit {} as stopped, but its main process {} still runs; check its KillMode= "
                "and ExecStop=, or kill it instead",
                unit, leader);
  };
  return Stopping{processes, std::move(done)};
}

Status HeldUnits::start(const std::string& unit) {
  const auto start_one = [&](const std::string& name) {
    return query([&](Units& units) { return units.start(name); });
  };
  for (const std::string& trigger : triggers(unit)) ZQ_RETURN_IF_ERROR(start_one(trigger));
  return start_one(unit);
}

// Cancels the automatic restart as soon as systemd has noticed the kill. systemd waits RestartSec= (0.1 s by default)
// before restarting, which leaves enough time.
Result<bool> HeldUnits::is_down(const std::string& service, MonoTime killed_at) {
  ZQ_TRY(const UnitState now, state(service));
  ZQ_TRY(const MonoTime started, query([&](Units& units) { return units.started_at(service); }));
  if (started > killed_at) {
    return fail(ErrorCode::kUnavailable, "{}", came_back(service, started - killed_at));
  }
  if (now.job || now.runs()) return false;
  if (now.starts()) {
    ZQ_RETURN_IF_ERROR(query([&](Units& units) { return units.stay_down(service); }));
    return false;
  }
  return now.active != "deactivating";
}

std::vector<std::string> HeldUnits::take_returned() {
  std::vector<std::string> returned;
  std::string unanswered;
  for (auto it = held_.begin(); it != held_.end();) {
    const auto started = query([&](Units& units) { return units.started_at(it->first); });
    if (!started) {
      unanswered = started.error().message;
      break;
    }
    const bool back = *started > it->second;
    if (back) returned.push_back(came_back(it->first, *started - it->second));
    it = back ? held_.erase(it) : std::next(it);
  }
  if (unanswered.empty()) {
    unanswered_since_.reset();
    return returned;
  }
  if (!unanswered_since_) unanswered_since_ = mono_now();
  if (!reported_unanswered_ && mono_now() - *unanswered_since_ > kSystemdTimeout) {
    reported_unanswered_ = true;
    returned.push_back("cannot verify that stopped or killed units stay down: " + unanswered);
  }
  return returned;
}

}  // namespace zq
