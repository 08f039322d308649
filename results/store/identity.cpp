#include "results/store/identity.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>

#include "agent/os/proc.h"

namespace zq {

namespace {

// The host's initial PID namespace: PROC_PID_INIT_INO of linux/proc_ns.h.
constexpr std::string_view kMachine = "pid:[4026531836]";

std::string read_boot_id() {
  std::string id = current_boot_id().value_or("");
  std::array<char, 64> space{};
  const ssize_t size = ::readlink("/proc/self/ns/pid", space.data(), space.size() - 1);
  if (!id.empty() && size > 0 && space.data() != kMachine) {
    id += fmt::format("/{}", space.data());
  }
  return id;
}

}  // namespace

Result<ProcessIdentity> own_identity() {
  ProcessIdentity identity;
  identity.pid = getpid();
  identity.boot_id = read_boot_id();
  const auto stat = read_process_stat(identity.pid);
  if (!stat || identity.boot_id.empty()) {
    return fail(ErrorCode::kInternal, "cannot read /proc/{}/stat or /proc/sys/kernel/random/boot_id; is /proc mounted?",
                identity.pid);
  }
  identity.start_ticks = stat->start_ticks;
  return identity;
}

Life life_of(const ProcessIdentity& identity) {
  if (identity.boot_id != read_boot_id()) return Life::kUnknown;
  return is_process_alive(identity.pid, identity.start_ticks) ? Life::kAlive : Life::kGone;
}

}  // namespace zq
