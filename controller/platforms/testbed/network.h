// Builds the network of a testbed: a core namespace that routes, one bridge namespace per zone, and one namespace per
// node with the single uplink eth0. The namespaces are named under /run/netns, so `ip netns exec` finds them.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/platforms/testbed/address_plan.h"
#include "controller/site/layout.h"

namespace zq::testbed {

// Returns the names of all namespaces that build_network() creates.
std::vector<std::string> netns_names(const Layout& layout, const std::vector<ZoneAddresses>& zones);
// Returns the name of the core namespace's interface to the zone with this index.
[[nodiscard]] std::string core_device(std::size_t zone);
[[nodiscard]] bool netns_exists(const std::string& name);
// Returns whether this kernel has a sysctl such as "net.ipv4.tcp_rto_max_ms".
[[nodiscard]] bool sysctl_exists(const std::string& name);

// Creates all namespaces and devices. On error the caller must remove the namespaces, which removes the devices too.
// Sysctls that the kernel lacks are reported to `progress`.
Status build_network(const Layout& layout, const std::vector<ZoneAddresses>& zones,
                     const std::map<std::string, std::string>& node_sysctls,
                     const std::function<void(const std::string&)>& progress);

// Gives the network namespace of a process a name.
Status name_netns(const std::string& name, int pid);
// Turns segmentation offload off in a namespace, also for its open connections. A fault then loses single packets, as a
// real link does.
Status send_single_packets(const std::string& netns);
// Removes a namespace's name; the kernel frees the namespace once it is unused. Succeeds if the name does not exist.
Status remove_netns(const std::string& name);
// Unmounts /run/netns if a testbed mounted it and it is no longer in use. The directory stays: removing it would detach
// what other mount namespaces have mounted there, and so destroy their network namespaces.
void release_netns_directory();

}  // namespace zq::testbed
