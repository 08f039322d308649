// Tracks the addresses and containers of this node, so that every change is reported to the controller.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/inventory.h"
#include "agent/base/mutex.h"
#include "agent/dataplane/netlink/addresses.h"
#include "agent/dataplane/netlink/namespaces.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/netlink/notices.h"

namespace zq {

class InventoryKeeper {
 public:
  // Opens a keeper for the calling thread's network namespace. It stays bound to that namespace.
  static Result<std::unique_ptr<InventoryKeeper>> open();

  // Returns the current inventory, rereading only what may have changed. Thread-safe. Scanning containers is slow, so
  // it is deferred to a later call if it would use more than 2 % of a CPU.
  Result<std::shared_ptr<const Inventory>> poll();
  // Returns the devices that lead only to containers.
  std::set<unsigned> container_ports();
  // Sets the container and VM addresses detected from traffic (Inventory::seen), for later inventories to report.
  void set_seen(std::vector<SeenAddress> seen);

 private:
  InventoryKeeper(NetlinkSocket socket, Notices addresses, Notices links, Notices routes, KnownNetns own);
  Status take_notices() ZQ_REQUIRES(mutex_);
  [[nodiscard]] bool leads_in(unsigned device) const ZQ_REQUIRES(mutex_);  // true if it leads only to containers
  Status read_containers(const std::vector<Link>& links, const std::vector<AssignedAddress>& own, Inventory& found)
      ZQ_REQUIRES(mutex_);

  Mutex mutex_;
  NetlinkSocket socket_ ZQ_GUARDED_BY(mutex_);
  const Notices address_notices_, link_notices_, route_notices_;
  const KnownNetns own_;
  bool own_changed_ ZQ_GUARDED_BY(mutex_) = true;
  bool containers_changed_ ZQ_GUARDED_BY(mutex_) = true;
  bool may_have_new_containers_ ZQ_GUARDED_BY(mutex_) = true;
  MonoTime read_containers_at_ ZQ_GUARDED_BY(mutex_){};  // earliest time of the next container scan
  std::vector<KnownNetns> known_ ZQ_GUARDED_BY(mutex_);  // the machine's namespaces
  std::set<int> containers_ ZQ_GUARDED_BY(mutex_);       // netns IDs of this node's containers
  std::set<unsigned> container_ports_ ZQ_GUARDED_BY(mutex_);
  std::set<unsigned> inner_bridges_ ZQ_GUARDED_BY(mutex_);
  std::vector<IpPrefix> local_ ZQ_GUARDED_BY(mutex_);
  MonoTime looked_at_ ZQ_GUARDED_BY(mutex_){};
  MonoTime looked_at_containers_ ZQ_GUARDED_BY(mutex_){};  // when the container list was last known to be current
  std::vector<SeenAddress> seen_ ZQ_GUARDED_BY(mutex_);
  std::shared_ptr<const Inventory> newest_ ZQ_GUARDED_BY(mutex_);
};

}  // namespace zq
