#include "agent/processes/pauses.h"

#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <set>
#include <system_error>
#include <utility>

namespace zq {
namespace {

// Returns the inotify watches whose files were written since the last call.
std::set<int> take_written(const UniqueFd& inotify) {
  std::set<int> watches;
  inotify_event event{};  // events of a watched file carry no name
  while (inotify && ::read(inotify.get(), &event, sizeof event) == sizeof event) {
    if ((event.mask & IN_MODIFY) != 0) watches.insert(event.wd);
  }
  return watches;
}

// Returns the CPU time of all threads of a process, or nullopt if it has exited.
std::optional<Nanos> cpu_time_of(int process) {
  clockid_t clock = 0;
  timespec time{};
  if (::clock_getcpuclockid(process, &clock) != 0 || ::clock_gettime(clock, &time) != 0) {
    return std::nullopt;
  }
  return std::chrono::seconds(time.tv_sec) + Nanos(time.tv_nsec);
}

}  // namespace

// A process that is moved out of a frozen cgroup runs again. Exited processes are ignored: the run may have killed
// them.
bool Pauses::Pause::has_lost_one() const {
  const std::vector<int> listed = cgroup.processes();
  const std::set<int> now(listed.begin(), listed.end());
  return std::ranges::any_of(processes, [&](const auto& process) {
    if (now.contains(process.first)) return false;
    const std::string path = cgroup_of(process.first);
    return !path.empty() && !is_in_cgroup(path, "/" + cgroup.name());
  });
}

// A process that was moved out and back has used CPU time that the cgroup did not count. Frozen processes also use a
// little, because each signal wakes them in the kernel, but the cgroup counts that.
bool Pauses::Pause::ran_elsewhere() {
  constexpr Nanos kUncounted = std::chrono::microseconds(100);  // lag of the cgroup's CPU counter
  // Read the cgroup's CPU time before and after that of its processes, so that it includes all that they used.
  const auto from = std::exchange(cpu_time, cgroup.cpu_time());
  Nanos spent{};
  for (auto& [process, time] : processes) {
    const Nanos before = std::exchange(time, cpu_time_of(process).value_or(time));
    spent += time - before;
  }
  if (spent <= kUncounted) return false;
  const auto until = cgroup.cpu_time();
  return from && until && spent > *until - *from + kUncounted;
}

void Pauses::add(const ProcessCgroup& cgroup, bool may_end) {
  if (!writes_) writes_.reset(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  const std::string file = fmt::format("{}/{}/cgroup.freeze", cgroup2_mount().value_or(""), cgroup.name());
  const int watch = writes_ ? ::inotify_add_watch(writes_.get(), file.c_str(), IN_MODIFY) : -1;
  if (watch < 0) {
    const std::string why = std::generic_category().message(errno);
    unreported_.push_back(
        fmt::format("cannot verify that cgroup {} stays paused: inotify: {}; raise "
                    "fs.inotify.max_user_instances and max_user_watches on this node",
                    cgroup.name(), why));
  }
  Pause& pause = pauses_.emplace_back(Pause{cgroup, watch, cgroup.cpu_time(), {}, may_end});
  for (const int process : cgroup.processes()) {
    if (const auto time = cpu_time_of(process)) pause.processes.emplace(process, *time);
  }
}

void Pauses::forget(const std::function<bool(const ProcessCgroup&)>& which) {
  check_pauses(which, /*for_the_last_time=*/true);
}

std::vector<std::string> Pauses::take_disturbed() {
  check_pauses([](const ProcessCgroup&) { return true; }, /*for_the_last_time=*/false);
  return std::exchange(unreported_, {});
}

void Pauses::check_pauses(const std::function<bool(const ProcessCgroup&)>& which, bool for_the_last_time) {
  const std::set<int> written = take_written(writes_);
  for (Pause& pause : pauses_) {
    pause.has_run |= written.contains(pause.watch) || (which(pause.cgroup) && pause.ran_elsewhere());
  }
  std::erase_if(pauses_, [&](const Pause& pause) {
    const ProcessCgroup& cgroup = pause.cgroup;
    if (!which(cgroup)) return false;
    // An empty cgroup is no error in the last check: another action of this run may have just ended its processes.
    if (cgroup.populated() ? pause.has_run || !cgroup.freeze_requested() || pause.has_lost_one()
                           : !for_the_last_time && !pause.may_end) {
      unreported_.push_back(
          fmt::format("cgroup {} did not stay paused: another program resumed, moved, ended or restarted its processes",
                      cgroup.name()));
    } else if (!for_the_last_time) {
      return false;
    }
    if (pause.watch >= 0) (void)::inotify_rm_watch(writes_.get(), pause.watch);
    return true;
  });
}

}  // namespace zq
