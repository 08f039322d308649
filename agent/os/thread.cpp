#include "agent/os/thread.h"

#include <sysexits.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <map>

#include "agent/base/mutex.h"

namespace zq {
namespace {

Mutex traps_mutex;
std::map<const ExceptionTrap*, Status> trap_statuses ZQ_GUARDED_BY(traps_mutex);

}  // namespace

void trap_exceptions(const std::function<void()>& work) {
  const Status ended = catch_exceptions([&]() -> Status {
    work();
    return {};
  });
  if (ended) return;
  const MutexLock lock(traps_mutex);
  if (trap_statuses.empty()) {
    std::fprintf(stderr, "%s: %s\n", program_invocation_short_name, ended.error().message.c_str());
    std::_Exit(EX_SOFTWARE);  // exit() would destroy static objects that other threads still use
  }
  for (auto& [trap, status] : trap_statuses) {
    if (status) status = ended;
  }
}

ExceptionTrap::ExceptionTrap() {
  const MutexLock lock(traps_mutex);
  trap_statuses.try_emplace(this);
}

ExceptionTrap::~ExceptionTrap() {
  const MutexLock lock(traps_mutex);
  trap_statuses.erase(this);
}

Status ExceptionTrap::status() const {
  const MutexLock lock(traps_mutex);
  return trap_statuses.at(this);
}

}  // namespace zq
