#include "agent/processes/pauses.h"

#include <sys/inotify.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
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

// A process that is moved out of a frozen cgroup runs. One that is gone may have been killed by the run.
bool has_lost_one(const ProcessCgroup& cgroup, const std::vector<int>& before) {
  const std::vector<int> listed = cgroup.processes();
  const std::set<int> now(listed.begin(), listed.end());
  return std::ranges::any_of(before, [&](int process) {
    if (now.contains(process)) return false;
    const std::string path = cgroup_of(process);
    return !path.empty() && !(path + "/").starts_with("/" + cgroup.name() + "/");
  });
}

}  // namespace

void Pauses::add(const ProcessCgroup& cgroup) {
  if (!writes_) writes_.reset(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  const std::string file =
      fmt::format("{}/{}/cgroup.freeze", cgroup2_mount().value_or(""), cgroup.name());
  const int watch = writes_ ? ::inotify_add_watch(writes_.get(), file.c_str(), IN_MODIFY) : -1;
  if (watch < 0) {
    const std::string why = std::generic_category().message(errno);
    unwatched_.push_back(
        fmt::format("nobody can tell whether cgroup {} stays paused: inotify: {}; raise "
                    "fs.inotify.max_user_instances and max_user_watches on this node",
                    cgroup.name(), why));
  }
  pauses_.push_back({cgroup, cgroup.processes(), watch});
}

void Pauses::forget(const std::function<bool(const ProcessCgroup&)>& which) {
  forget_if([&](const Pause& pause) { return which(pause.cgroup); });
}

void Pauses::forget_if(const std::function<bool(const Pause&)>& which) {
  std::erase_if(pauses_, [&](const Pause& pause) {
    if (!which(pause)) return false;
    if (pause.watch >= 0) (void)::inotify_rm_watch(writes_.get(), pause.watch);
    return true;
  });
}

std::vector<std::string> Pauses::take_disturbed() {
  const std::set<int> written = take_written(writes_);
  std::vector<std::string> disturbed = std::exchange(unwatched_, {});
  forget_if([&](const Pause& pause) {
    const ProcessCgroup& cgroup = pause.cgroup;
    if (!written.contains(pause.watch) && cgroup.freeze_requested() && cgroup.populated() &&
        !has_lost_one(cgroup, pause.processes)) {
      return false;
    }
    disturbed.push_back(fmt::format(
        "cgroup {} did not stay paused: somebody has resumed, moved, ended or restarted what is in it",
        cgroup.name()));
    return true;
  });
  return disturbed;
}

}  // namespace zq
