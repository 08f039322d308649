// The addresses, containers and networks that an agent finds on its node.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

struct LocalAddress {
  IpAddress address;
  std::string device;
  auto operator<=>(const LocalAddress&) const = default;
};

// A container: another network namespace on the node whose packets leave through the node's interfaces.
struct Container {
  std::uint64_t netns = 0;  // see Inventory::netns; 0 = unknown (no process and no name)
  // Sorted. `device` is the node's interface to the container. Link-local addresses appear only if that interface
  // leads off the node.
  std::vector<LocalAddress> addresses;
  // Sorted addresses on the container's own NICs (as with SR-IOV), which bypass the node's interfaces. `device` is the
  // NIC.
  std::vector<LocalAddress> ungated = {};
  auto operator<=>(const Container&) const = default;
};

// The source address of packets that leave the node although no kernel table lists it, such as the address of a VM.
struct SeenAddress {
  IpAddress address;
  std::string device;  // the node's interface on which these packets arrive from the VM
  MonoTime since{};    // time of the first packet, on the node's clock
  auto operator<=>(const SeenAddress&) const = default;
};

struct Inventory {
  std::uint64_t revision = 0;              // changes with the inventory; 0 = not yet collected
  MonoTime as_before{};                    // last poll before the inventory changed; node's clock
  std::vector<LocalAddress> addresses;     // sorted; includes MACs, as IPv6 link-local addresses
  std::uint64_t netns = 0;                 // globally unique number of the agent's network namespace
  std::vector<Container> containers = {};  // sorted
  // Sorted networks that exist only inside the node, such as those of container bridges.
  std::vector<IpPrefix> inner = {};
  std::vector<SeenAddress> seen = {};  // sorted; only while a run has claimed the node
  // Sorted networks in which the node owns every address, through a route of type `local`.
  std::vector<IpPrefix> local = {};
  bool operator==(const Inventory&) const = default;
};

}  // namespace zq
