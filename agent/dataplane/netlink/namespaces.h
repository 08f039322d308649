// Lists the network namespaces of this machine that are visible to this process.
#pragma once

#include <cstdint>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/netlink.h"

namespace zq {

struct KnownNetns {
  int id = kNoNetns;  // nsid relative to the socket's namespace, which may have one too
  // An identifier that is unique across machines; 0 if no process or name of the namespace was found.
  std::uint64_t number = 0;
};

// Finds the namespaces that have a process or a name, or that a device connects to the socket's namespace. Assigns each
// an id, which lasts until either namespace is deleted. Reads /proc, which takes about 25 us per process.
Result<std::vector<KnownNetns>> find_namespaces(NetlinkSocket& socket);

// Returns the calling thread's namespace, which must also be the socket's.
Result<KnownNetns> find_own_namespace(NetlinkSocket& socket);

}  // namespace zq
