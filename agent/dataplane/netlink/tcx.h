// Wraps tcx (Linux 6.6), which attaches an ordered list of BPF programs to a device without a qdisc. The functions use
// the calling thread's network namespace.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/os/unique_fd.h"

namespace zq {

// Returns whether this kernel supports tcx.
[[nodiscard]] bool has_tcx();

// Attaches a program in front of all others on a hook. It stays until the descriptor is closed, even if the device
// moves to another namespace. Returns nullopt without tcx. Fails with kKernel if the program is already attached.
Result<std::optional<UniqueFd>> attach_by_tcx(const Hook& hook, int program_fd);
// Detaches the link's program now. Closing the descriptor does not while a forked child still has a copy. Succeeds if
// the program is no longer attached. Works from any namespace.
Status detach_tcx(const UniqueFd& link);
// Returns whether the link's program is still attached. Works from any namespace.
[[nodiscard]] bool is_attached(const UniqueFd& link);

// Returns the ids of the programs on a hook in execution order, or none without tcx or if the device is gone.
Result<std::vector<std::uint32_t>> tcx_programs(unsigned index, Direction direction);

// Returns "program ID 'NAME'", or "program ID" if the name is not available.
[[nodiscard]] std::string describe_program(std::uint32_t id);
// Returns the program's name, which the kernel truncates to 15 characters, or "" if it is not available.
[[nodiscard]] std::string program_name(std::uint32_t id);

}  // namespace zq
