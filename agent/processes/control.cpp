#include "agent/processes/control.h"

#include <sys/prctl.h>

#include <algorithm>
#include <iterator>

#include "agent/os/realtime.h"

namespace zq {
namespace {

// Slow work, such as polling systemd, is done only when no process action is due within this time.
constexpr Nanos kQuiet = std::chrono::milliseconds(20);
constexpr Nanos kTendEach = std::chrono::milliseconds(200);
constexpr const char* kEndedFirst = "an action of a process fault was skipped: the run ended first";
// The controller heals when the last scheduled undo is due, and its clock may be ahead by this much.
constexpr Nanos kEarlyHeal = std::chrono::milliseconds(100);
// If an action that reverts a fault is this late, the guardian process reverts the fault instead.
constexpr Nanos kLateUndo = std::chrono::seconds(5);
// systemd may be slow, and requests are repeated after it re-executes itself.
constexpr Nanos kUndoTimeout = std::chrono::seconds(30);

}  // namespace

ProcessControl::ProcessControl(std::string state_dir, std::string program)
    : actor_(std::move(state_dir), std::move(program)) {}

ProcessControl::~ProcessControl() {
  (void)undo();  // failed reverts are logged and stay in the undo journal on disk
  thread_.request_stop();
  changed_.notify_all();
}

Status ProcessControl::schedule(const std::vector<ProcessAction>& actions, const PowerLoss& power_loss,
                                const UnitRule& rule) {
  return add(actions, true, power_loss, rule);
}

Status ProcessControl::act(const std::vector<ProcessAction>& actions, Nanos time_limit, const UnitRule& rule) {
  ZQ_RETURN_IF_ERROR(add(actions, false, {}, rule));
  MutexLock lock(mutex_);
  changed_.wait_for(lock, time_limit, [this]() ZQ_REQUIRES(mutex_) {
    return std::none_of(items_.begin(), items_.end(), [](const Item& item) {
      return item.result.action.at == MonoTime{} && item.result.done == MonoTime{};
    });
  });
  return {};
}

Status ProcessControl::add(const std::vector<ProcessAction>& actions, bool replace, const PowerLoss& power_loss,
                           const UnitRule& rule) {
  const MutexLock acting(acting_);
  if (std::string why = actor_.guardian().intervention(); !why.empty()) {
    return fail(ErrorCode::kRefused, "cannot act on processes for the rest of the run: {}", why);
  }
  Items fresh;
  std::vector<PreparedAction> to_record;
  {
    const MutexLock lock(mutex_);
    if (ended_) return fail(ErrorCode::kRefused, "cannot act on processes: the run has ended");
    if (actions.empty() && items_.empty()) return {};
    for (const Item& item : items_) {
      if (!replace && item.waits()) to_record.push_back(item.prepared);
    }
  }
  for (const auto& action : actions) {
    const bool begun = replace && [&] {
      const MutexLock lock(mutex_);
      return std::any_of(items_.begin(), items_.end(),
                         [&](const Item& item) { return !item.waits() && item.result.action == action; });
    }();
    if (begun) continue;
    ZQ_TRY(auto prepared, actor_.prepare(action));
    for (const std::string& unit : prepared.touched) ZQ_RETURN_IF_ERROR(rule ? rule(action, unit) : Status{});
    if (power_loss && facts_of(action.verb).kills()) prepared.powerless = power_loss(action.at);
    if (prepared.powerless) (void)can_end_orphans();  // run this slow kernel test before the kill
    Item& item = fresh.emplace_back();
    item.prepared = std::move(prepared);
    item.result.action = action;
    to_record.push_back(item.prepared);
  }
  ZQ_RETURN_IF_ERROR(actor_.record_undo(to_record));
  const MutexLock lock(mutex_);
  if (replace) std::erase_if(items_, [](const Item& item) { return item.waits(); });
  items_.splice(items_.end(), fresh);
  update_guardian();
  if (!thread_.joinable()) {
    thread_ = Thread([this](const std::stop_token& stop) { run(stop); });
  }
  changed_.notify_all();
  return {};
}

std::vector<ProcessResult> ProcessControl::results() const {
  const MutexLock lock(mutex_);
  std::vector<ProcessResult> results;
  for (const Item& item : items_) results.push_back(item.result);
  return results;
}

std::vector<std::string> ProcessControl::missing() {
  const MutexLock acting(acting_);
  return actor_.missing();
}

std::vector<std::string> ProcessControl::violations() const {
  // Lock only mutex_: a process action that hangs may hold the actor's lock, but never mutex_.
  const MutexLock lock(mutex_);
  std::vector<std::string> violations = violations_;
  if (std::string why = actor_.guardian().intervention(); !why.empty()) {
    violations.insert(violations.begin(), std::move(why));
  }
  return violations;
}

void ProcessControl::update_guardian() {
  const MonoTime now = mono_now();
  MonoTime next = MonoTime::max();
  for (const Item& item : items_) {
    const ProcessAction& action = item.result.action;
    if (item.waits() && undoes(action.verb)) next = std::min(next, std::max(action.at, now) + kLateUndo);
  }
  actor_.guardian().expect_undone_by(next);
}

Status ProcessControl::undo() {
  const MutexLock acting(acting_);
  {
    const MutexLock lock(mutex_);
    if (ended_) return {};
    ended_ = true;
    for (Item& item : items_) {
      if (!item.waits()) continue;
      // revert_all() does the work of such an undo, and reports its errors.
      const bool is_due_undo = undoes(item.result.action.verb) && item.result.action.at <= mono_now() + kEarlyHeal;
      if (is_due_undo) item.result.began = mono_now();
      finish(item, is_due_undo ? "" : kEndedFirst);
    }
    update_guardian();
  }
  hold_until(mono_now() + kUndoTimeout);
  auto undone = actor_.revert_all();
  hold_until(MonoTime::max());
  const MutexLock lock(mutex_);
  Status status;
  for (ProcessResult& result : undone) {
    if (!result.error.empty()) status = fail(ErrorCode::kUnavailable, "{}", result.error);
    Item& item = items_.emplace_back();
    item.prepared.action = result.action;
    item.result = std::move(result);
    if (item.result.action.verb != ProcessVerb::kStart || !item.result.error.empty()) continue;
    item.begun = actor_.expect_running(item.result.action.unit);
    item.poll_at = mono_now();
    item.give_up = item.poll_at + item.begun.time_limit;
    item.result.done = {};
    item.running = true;
  }
  changed_.notify_all();
  return status;
}

// ---- the scheduler thread

ProcessControl::Item* ProcessControl::first_waiting() {
  Item* first = nullptr;
  for (Item& item : items_) {
    if (item.waits() && (first == nullptr || item.result.action.at < first->result.action.at)) {
      first = &item;
    }
  }
  return first;
}

ProcessControl::Item* ProcessControl::first_to_poll() {
  Item* first = nullptr;
  for (Item& item : items_) {
    if (item.running && (first == nullptr || item.poll_at < first->poll_at)) first = &item;
  }
  return first;
}

void ProcessControl::run(const std::stop_token& stop) {
  (void)run_in_real_time(Urgency::kProcessFaults);  // stays punctual on a busy machine
  (void)::prctl(PR_SET_TIMERSLACK, 1UL, 0UL, 0UL, 0UL);
  MonoTime tend_at = mono_now() + kTendEach;
  MutexLock lock(mutex_);
  while (!stop.stop_requested()) {
    const MonoTime now = mono_now();
    Item* const next = first_waiting();
    if (next != nullptr && next->result.action.at <= now) {
      lock.unlock();
      begin();
      lock.lock();
      continue;
    }
    const MonoTime due = next != nullptr ? next->result.action.at : MonoTime::max();
    Item* const polled = first_to_poll();
    const bool quiet = due > now + kQuiet;
    if (polled != nullptr && polled->poll_at <= now && (quiet || polled->is_cheap())) {
      lock.unlock();
      poll_item(*polled);
      lock.lock();
      continue;
    }
    if (quiet && tend_at <= now) {
      tend_at = now + kTendEach;
      lock.unlock();
      std::vector<std::string> returned;
      {
        const MutexLock acting(acting_);
        returned = actor_.tend();
      }
      lock.lock();
      std::move(returned.begin(), returned.end(), std::back_inserter(violations_));
      continue;
    }
    MonoTime wake = std::min(due, quiet ? tend_at : MonoTime::max());
    if (polled != nullptr && (quiet || polled->is_cheap())) wake = std::min(wake, polled->poll_at);
    changed_.wait_until(lock, stop, wake, [&]() ZQ_REQUIRES(mutex_) {
      const Item* const first = first_waiting();
      return first != nullptr && first->result.action.at < due;
    });
  }
}

// Item pointers stay valid while the lock is released: a begun Item is never removed, and only this thread changes it.
void ProcessControl::begin() {
  MutexLock acting(acting_);
  MutexLock lock(mutex_);
  const MonoTime began = mono_now();
  // Pick the next action only now: while this thread waited for the lock, the pending actions may have been replaced.
  Item* const first = first_waiting();
  if (first == nullptr || first->result.action.at > began) return;
  std::vector<Item*> items{first};
  const ProcessAction& action = first->result.action;
  for (Item& item : items_) {
    const bool dies_with_it = facts_of(action.verb).kills() && &item != first && item.waits() &&
                              item.result.action.verb == action.verb && item.result.action.at == action.at;
    if (dies_with_it) items.push_back(&item);
  }
  std::vector<const PreparedAction*> prepared;
  for (Item* item : items) {
    item->running = true;
    item->result.began = began;
    prepared.push_back(&item->prepared);
  }
  if (const std::string why = actor_.guardian().objection(); !why.empty()) {
    for (Item* item : items) finish(*item, "not done: " + why);
    return;
  }
  lock.unlock();
  std::vector<BegunAction> begun = actor_.begin(prepared);
  acting.unlock();
  lock.lock();
  for (std::size_t i = 0; i < items.size(); ++i) {
    Item& item = *items[i];
    item.result.processes = begun[i].processes;
    item.poll_at = mono_now();
    item.give_up = item.poll_at + begun[i].time_limit;
    item.begun = std::move(begun[i]);
    if (!item.begun.status) {
      finish_failed(item, item.begun.status.error().message);
    } else if (!item.begun.progress) {
      finish(item, "");
    }
  }
  update_guardian();
}

void ProcessControl::poll_item(Item& item) {
  Result<bool> done;
  {
    const MutexLock acting(acting_);
    done = item.begun.progress();
    if (done && *done) actor_.finished(item.prepared);
  }
  const MutexLock lock(mutex_);
  const MonoTime now = mono_now();
  if (!done) {
    finish_failed(item, done.error().message);
  } else if (*done) {
    finish(item, "");
  } else if (now > item.give_up) {
    finish_failed(item, fmt::format("{}: not done within {}", to_string(item.result.action),
                                    format_duration(item.begun.time_limit)));
  } else {
    item.poll_at = now + item.begun.poll_interval;
  }
}

void ProcessControl::finish_failed(Item& item, const std::string& error) {
  const ProcessAction& action = item.result.action;
  // Only a scheduled action's failure is recorded here. Immediate ones report it in the RPC reply, undo() in results().
  if (action.at != MonoTime{} && !ended_) {
    violations_.push_back(fmt::format("{} failed: {}", to_string(action), error));
  }
  finish(item, error);
}

void ProcessControl::finish(Item& item, std::string error) {
  item.running = false;
  item.result.done = mono_now();
  item.result.error = std::move(error);
  changed_.notify_all();
}

}  // namespace zq
