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

// The watches whose files were written since the last call.
std::set<int> take_written(const UniqueFd& inotify) {
  std::set<int> watches;
  inotify_event event{};  // those of files have no name
  while (inotify && ::read(inotify.get(), &event, sizeof event) == sizeof event) {
    if ((event.mask & IN_MODIFY) != 0) watches.insert(event.wd);
  }
  return watches;
}

// Of all its threads. Nothing when it is gone.
std::optional<Nanos> cpu_time_of(int process) {
  clockid_t clock = 0;
  timespec time{};
  if (::clock_getcpuclockid(process, &clock) != 0 || ::clock_gettime(clock, &time) != 0) {
    return std::nullopt;
  }
  return std::chrono::seconds(time.tv_sec) + Nanos(time.tv_nsec);
}

}  // namespace

// A process that is moved out of a frozen cgroup runs. One that is gone may have been killed by the run.
bool Pauses::Pause::has_lost_one() const {
  const std::vector<int> listed = cgroup.processes();
  const std::set<int> now(listed.begin(), listed.end());
  return std::ranges::any_of(processes, [&](const auto& process) {
    if (now.contains(process.first)) return false;
    const std::string path = cgroup_of(process.first);
    return !path.empty() && !(path + "/").starts_with("/" + cgroup.name() + "/");
  });
}

// One that was moved out and is back has spent time that the cgroup has not. Frozen ones spend a little too, as each
// signal wakes them within the kernel, but the cgroup counts that.
bool Pauses::Pause::ran_elsewhere() {
  constexpr Nanos kUncounted = std::chrono::microseconds(100);  // a cgroup may lag by one such wake
  // The cgroup's span of time has to cover theirs.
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

void Pauses::add(const ProcessCgroup& cgroup) {
  if (!writes_) writes_.reset(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  const std::string file =
      fmt::format("{}/{}/cgroup.freeze", cgroup2_mount().value_or(""), cgroup.name());
  const int watch = writes_ ? ::inotify_add_watch(writes_.get(), file.c_str(), IN_MODIFY) : -1;
  if (watch < 0) {
    const std::string why = std::generic_category().message(errno);
    untold_.push_back(
        fmt::format("nobody can tell whether cgroup {} stays paused: inotify: {}; raise "
                    "fs.inotify.max_user_instances and max_user_watches on this node",
                    cgroup.name(), why));
  }
  Pause& pause = pauses_.emplace_back(Pause{cgroup, watch, cgroup.cpu_time(), {}});
  for (const int process : cgroup.processes()) {
    if (const auto time = cpu_time_of(process)) pause.processes.emplace(process, *time);
  }
}

void Pauses::forget(const std::function<bool(const ProcessCgroup&)>& which) {
  look_at(which, /*for_the_last_time=*/true);
}

std::vector<std::string> Pauses::take_disturbed() {
  look_at([](const ProcessCgroup&) { return true; }, /*for_the_last_time=*/false);
  return std::exchange(untold_, {});
}

void Pauses::look_at(const std::function<bool(const ProcessCgroup&)>& which,
                     bool for_the_last_time) {
  const std::set<int> written = take_written(writes_);
  for (Pause& pause : pauses_) {
    pause.has_run |=
        written.contains(pause.watch) || (which(pause.cgroup) && pause.ran_elsewhere());
  }
  std::erase_if(pauses_, [&](const Pause& pause) {
    const ProcessCgroup& cgroup = pause.cgroup;
    if (!which(cgroup)) return false;
    // What has emptied it since the last look may be the run's own action of this instant.
    if (cgroup.populated() ? pause.has_run || !cgroup.freeze_requested() || pause.has_lost_one()
                           : !for_the_last_time) {
      untold_.push_back(fmt::format(
          "cgroup {} did not stay paused: somebody has resumed, moved, ended or restarted what is in it",
          cgroup.name()));
    } else if (!for_the_last_time) {
      return false;
    }
    if (pause.watch >= 0) (void)::inotify_rm_watch(writes_.get(), pause.watch);
    return true;
  });
}

}  // namespace zq
