// Removes a gate that is attached as clsact filters, at detach or after the agent has crashed. tcx links and the queues
// need no cleanup, because they end with the process.
//
// The journal lists the gate's devices on disk. It is written before the first kernel change and removed after the last
// one, so that the next agent process knows what the previous one may have left behind.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

struct JournalDevice {
  Uplink uplink;
  bool had_clsact = false;  // clsact existed before the gate and must remain
};

struct Journal {
  std::string boot_id;
  std::uint64_t netns_inode = 0;
  std::vector<JournalDevice> devices;
};

// Replaces the journal (the list of devices to clean up after a crash) atomically and syncs it to disk.
Status write_journal(const std::string& state_dir, const Journal& journal);
// Returns the journal of devices to clean up, or nullopt if there is none. Fails with kInput if the file is damaged.
Result<std::optional<Journal>> read_journal(const std::string& state_dir);
// Removes the journal (the file that lists the devices to clean up after a crash). Succeeds if there is none.
Status remove_journal(const std::string& state_dir);

// Removes the gate's filters from the devices, and each clsact that the gate created and that is now empty. Returns a
// line for each removed object. Continues after errors and reports them together.
Result<std::vector<std::string>> remove_gate(NetlinkSocket& socket, const std::vector<JournalDevice>& devices);

// Removes what a previous agent process left in the calling thread's namespace, according to the journal in
// `state_dir`. Returns a line for each removed object.
Result<std::vector<std::string>> clean_leftovers(const std::string& state_dir);

// Removes gate filters in the calling thread's namespace whose program no process has open. This covers dead agents
// whose journal is lost or in another state directory. Returns a line for each removed object.
Result<std::vector<std::string>> remove_orphaned_gates();

}  // namespace zq
