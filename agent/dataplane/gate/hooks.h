// Lists the BPF programs and tc filters of other software on a device's hooks.
#pragma once

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

// Describes each filter or tcx program that would see packets before a clsact gate, such as "veth0 ingress: filter pref
// 1 bpf handle 0x1 'other'". Queries tcx in the calling thread's namespace and filters in the socket's. XDP programs
// are not listed, because the gate still sees the packets that they pass.
Result<std::vector<std::string>> list_ahead(NetlinkSocket& socket, const std::vector<Uplink>& uplinks);

// Describes what prevents attaching the gate to these devices of the calling thread's namespace. With tcx nothing does.
Result<std::vector<std::string>> list_obstacles(const std::vector<Uplink>& uplinks);

// Describes the XDP programs on these devices of the calling thread's namespace, such as "eth0: XDP program 12 'lb'".
// They run before the gate, so faults do not affect packets that they answer or forward themselves.
Result<std::vector<std::string>> list_xdp(const std::vector<Uplink>& uplinks);

}  // namespace zq
