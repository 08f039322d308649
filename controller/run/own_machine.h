// The controller's machine in a run: it may be one of the nodes, and it can run queries as an agent does.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "agent.pb.h"
#include "agent/query/engine.h"
#include "controller/plan/addresses/address_map.h"
#include "controller/site/site.h"

namespace zq {

// Returns the node that this process runs on, directly or in a container, according to the agents' inventories.
[[nodiscard]] std::optional<NodeId> own_node(const Inventories& inventories);

// A testbed that this process is outside of. A request for one of its addresses would follow the machine's own routes,
// perhaps to a real host. Clients therefore run inside it, and other requests for its nodes fail.
struct DistantTestbed {
  ClientPlace of_clients = {};
  std::vector<IpPrefix> addresses = {};
};
// Returns an empty one on a real cluster, or inside the testbed. This machine reaches the containers of a Compose
// project, so for those it only writes a hosts file with their names.
[[nodiscard]] DistantTestbed distant_testbed(const Cluster& cluster, const Site& site);

class OwnMachine {
 public:
  // A callback that receives every query result, from another thread.
  using Take = std::function<void(const zonequake::ObservationBatch&)>;

  // Starts the queries. It first resolves their host names, for 10 s at most, because a fault may make the DNS server
  // unreachable. Names that do not resolve are looked up again for each query.
  OwnMachine(const std::vector<zonequake::Query>& queries, Take take, const DistantTestbed& testbed = {});
  // Replaces the queries, and keeps the resolved names.
  void update(const std::vector<zonequake::Query>& queries);

 private:
  zonequake::QuerySet set_;
  QueryEngine engine_;
};

}  // namespace zq
