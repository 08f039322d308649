// Gives the nodes of a testbed their disks (agent/os/disk.h), and takes them away.
#pragma once

#include "agent/base/error.h"
#include "controller/site/layout.h"
#include "experiments/format/experiment/experiment.h"
#include "results/records/setup.h"

namespace zq::testbed {

// Returns what decides which writes a power failure loses, or nothing if this machine cannot make disks.
[[nodiscard]] RunSetup disk_setup();
// Returns whether the nodes of a testbed with this setup have disks.
[[nodiscard]] bool has_disks(const RunSetup& setup);
// Refuses an experiment that needs disks if the cluster's recipe has none. Whether this machine can make them is left
// to the run, which may happen on another.
Status check_recipe_disks(const Experiment& experiment, const Cluster& cluster);

// Returns the bytes that each of `disks` may take, so that full disks leave a tenth of the free space to the machine.
// Fails with kRefused if that is too little for a store.
Result<off_t> size_of_each_disk(std::uintmax_t free_bytes, std::size_t disks);
// Mounts a new disk on each node's data directory. Call it before the agents start.
Status create_disks(const Cluster& cluster);
// Syncs all disks, so that a power failure loses nothing that is older than the run.
Status sync_disks(const Layout& layout);
// Thaws and unmounts all disks, so that their users can be killed. Ends the agents if there are any disks.
Status release_disks(const Layout& layout);

}  // namespace zq::testbed
