// The libnl requests that are needed to build a testbed's network.
#pragma once

#include <netlink/socket.h>

#include <memory>
#include <string>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/os/unique_fd.h"

namespace zq::testbed {

// A netlink socket in the network namespace of the thread that calls connect(). All other functions must be called from
// that namespace too. Device names have at most 15 bytes.
class Netlink {
 public:
  static Result<Netlink> connect();

  Status add_bridge(const std::string& name);
  // Creates a veth pair with `name` in this namespace and `peer` in the namespace `peer_netns` (a descriptor).
  Status add_veth(const std::string& name, const std::string& peer, int peer_netns);
  // Brings the device up, and adds it to the bridge if one is named.
  Status set_up(const std::string& device, const std::string& bridge = {});
  // Makes TCP hand the device one packet at a time, instead of large units for segmentation offload.
  Status send_single_packets(const std::string& device);
  Status add_address(const std::string& device, const IpAddress& address, unsigned prefix_length);
  // Gives the device that has `own` a further address, which it does not choose for its own calls.
  Status add_address_beside(const IpAddress& own, const IpAddress& added);
  Status remove_address(const IpAddress& address);
  // Adds a route to the subnet via the gateway. A prefix length of 0 gives the default route.
  Status add_route(const std::string& device, const IpAddress& subnet, unsigned prefix_length,
                   const IpAddress& gateway);

 private:
  using Socket = std::unique_ptr<nl_sock, FreedBy<nl_socket_free>>;
  explicit Netlink(Socket socket) : socket_(std::move(socket)) {}

  Socket socket_;
};

}  // namespace zq::testbed
