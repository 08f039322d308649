// Detects VMs and containers that no kernel table lists, from the packets that they send through the node's uplinks
// during a run. Senders whose packets arrive on an uplink and are forwarded are not on this node.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent/base/address_map.h"
#include "agent/base/error.h"
#include "agent/base/inventory.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/netlink/links.h"

namespace zq {

class SeenContainers {
 public:
  // `container_ports` are the devices, possibly uplinks, that lead only to containers.
  SeenContainers(const std::vector<Uplink>& uplinks, const std::set<unsigned>& container_ports,
                 std::uint32_t own_group);

  // Records that the packet filter is now attached to another device.
  void add(const Uplink& uplink) { gates_.insert(uplink.index); }
  // Records the senders that the gate has seen. Call it in the gate's network namespace.
  Status take(const std::vector<Sighting>& sightings);
  // Applies the run's new, sorted address map. An address that no longer belongs to this node has moved, and is not
  // reported until it sends from here again.
  void settle(const std::vector<MappedPrefix>& address_map, MonoTime now);
  // Returns the detected addresses, sorted.
  [[nodiscard]] std::vector<SeenAddress> reported() const;

 private:
  struct Container {
    std::string device;
    MonoTime since;
    bool counted = false;          // the run counts the address as this node's
    std::optional<MonoTime> lost;  // when the address moved to another node
    bool shared = false;           // the address is in use here and on another node
  };

  // Returns the container port for packets that entered through `device`, or an empty string if there is none.
  Result<std::string> find_container_port(unsigned device);
  [[nodiscard]] std::string name_container_port(const std::vector<Link>& links, unsigned device) const;

  std::set<unsigned> gates_;
  const std::uint32_t own_group_;
  std::map<unsigned, std::string> container_ports_;  // cache of find_container_port()
  std::map<IpAddress, Container> containers_;
};

}  // namespace zq
