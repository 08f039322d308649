// Joins a node's sockets with its NAT table and the gate's outgoing flows, and adds them up by owner and destination.
// Does no I/O.
#pragma once

#include <vector>

#include "agent.pb.h"
#include "agent/connections/owners.h"
#include "agent/dataplane/gate/outgoing_flows.h"
#include "agent/dataplane/netlink/conntrack.h"
#include "agent/dataplane/netlink/sockets.h"

namespace zq {

struct OwnedSocket {
  KernelSocket socket;  // `sent` and `received` count from the previous sample
  ConnectionOwner owner = {};
  bool is_new = false;  // there was a previous sample, which did not have it
};

struct NamespaceSockets {
  bool is_container = false;
  std::vector<IpAddress> addresses = {};
  ConnectionOwner owner = {};  // of a container's flows that have no socket
  std::vector<OwnedSocket> sockets = {};
};

struct NodeTraffic {
  struct Translated {
    TranslatedConnection connection;
    bool is_new = false;
  };
  struct Outgoing {
    OutgoingFlow seen;
    ConnectionOwner owner = {};  // by its cgroup
  };
  std::vector<NamespaceSockets> namespaces = {};
  std::vector<Translated> translated = {};
  std::vector<Outgoing> outgoing = {};
  PortRange ephemeral = {};
};

// Returns whether address translation may matter on the node: it has containers, or translates more than the queries
// to a local name server, as Docker does inside each container.
[[nodiscard]] bool may_need_nat(const NodeTraffic& traffic);

// Sets the groups and the listeners, at most `most_rows` of each, and `omitted`. Those that show trouble come first.
// It leaves out the agent's own sockets.
[[nodiscard]] zonequake::NodeConnections group_connections(const NodeTraffic& traffic, std::size_t most_rows);

}  // namespace zq
