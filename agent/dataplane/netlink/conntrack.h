// Reads the connections whose addresses netfilter translates (NAT).
#pragma once

#include <cstdint>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"

namespace zq {

struct TranslatedConnection {
  // One end of the connection.
  struct End {
    IpAddress address;
    IpAddress peer;  // the address to which this end sends
    std::uint16_t port = 0;
  };
  std::uint8_t protocol = 0;
  End client, server;
};

// Lists them for the calling thread's network namespace, with those that ended in the last 10 s or more.
Result<std::vector<TranslatedConnection>> list_translated_connections();

}  // namespace zq
