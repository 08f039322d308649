// Gives the nodes of a testbed their disks (agent/os/disk.h), and takes them away.
#pragma once

#include "agent/base/error.h"
#include "controller/testbed/layout.h"
#include "results/records/setup.h"

namespace zq::testbed {

// Returns what decides which writes a power failure loses, or nothing if this machine cannot make disks.
[[nodiscard]] RunSetup disk_setup();
// Returns whether the nodes of a testbed with this setup have disks.
[[nodiscard]] bool has_disks(const RunSetup& setup);

// Mounts a new disk on each node's data directory. Call it before the agents start.
Status create_disks(const Cluster& cluster);
// Syncs all disks, so that a power failure loses nothing that is older than the run.
Status sync_disks(const Layout& layout);
// Thaws and unmounts all disks, so that their users can be killed. Ends the agents if there are any disks.
Status release_disks(const Layout& layout);

}  // namespace zq::testbed
