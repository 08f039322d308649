// Plans the permanent WAN emulation of a testbed: converts [[testbed.link]] tables to the configuration of the router
// between the zones (agent/base/wan_links.h), and plans the process that applies it. Does no I/O.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/wan_links.h"
#include "controller/platforms/testbed/address_plan.h"
#include "controller/platforms/testbed/program.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::testbed {

// Returns the router's configuration, or nullopt if the cluster file has no links. A link between regions covers all
// pairs of their zones that have no link of their own. Returns kInput for an unknown zone or region.
Result<std::optional<WanConfig>> plan_environment(const Cluster& cluster, const std::vector<ZoneAddresses>& zones);

// Plans the `zonequake-agent wan` process for the core namespace, which routes between the zones.
Launch plan_environment_process(const WanConfig& config, const Layout& layout, const std::string& agent_binary);
// Returns the WAN emulator's configuration, which plan_environment_process() stored in `launch`.
Result<WanConfig> environment_of(const Launch& launch);

}  // namespace zq::testbed
