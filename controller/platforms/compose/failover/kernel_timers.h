// Works out when Linux gives up on a TCP socket whose peer stays silent.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "agent/dataplane/netlink/sockets.h"

namespace zq::compose {

// The settings of one socket, or else of its network namespace; see tcp(7). The defaults are those of Linux.
struct TcpSettings {
  Nanos user_timeout{};  // 0 = none
  unsigned syn_retries = 6, retries = 15, keepalive_probes = 9;
  Nanos keepalive_interval = std::chrono::seconds(75);
};

// Reads those of the sockets with these inodes from the processes that have them open. Call it in their namespace.
[[nodiscard]] std::map<std::uint32_t, TcpSettings> read_tcp_settings(const std::vector<int>& processes,
                                                                     const std::vector<KernelSocket>& sockets);

// Returns the time from now, or nothing if no timer runs: the socket then waits forever.
[[nodiscard]] std::optional<Nanos> time_until_kernel_ends(const KernelSocket& socket, const TcpSettings& settings);

}  // namespace zq::compose
