// Decides who gets the TCP packets for a store's old address, and those of the connections that it has forgotten.
//
// A BPF program in the store's network hands them to a socket that ignores all packets, or to the old primary. The
// kernel would otherwise answer them with a reset, or pass them to the store. All this ends with the object or its
// process.
#pragma once

#include <cstdint>
#include <memory>

#include "agent/base/error.h"
#include "agent/base/flow.h"
#include "agent/os/unique_fd.h"

namespace zq::compose {

class OldAddress {
 public:
  // Changes nothing yet. Call it in the store's network namespace.
  static Result<OldAddress> attach(bool has_ipv6);

  // Ignores the packets of a caller whose connection the store no longer has.
  Status forget(const Flow::End& caller) const;
  // Ignores the calls to the address, except those to its read-only ports. Open connections go on.
  Status silence(const IpAddress& address) const;
  // Passes the calls to that port to old_primary_socket().
  Status make_read_only(const Flow::End& server) const;

  // Returns a listening socket. Those that it accepts have the address and the port that their clients have called.
  [[nodiscard]] int old_primary_socket() const { return old_primary_.get(); }
  [[nodiscard]] std::uint64_t ignored_packets() const;

 private:
  struct Program;

  std::shared_ptr<Program> program_;
  UniqueFd silent_, old_primary_;
};

}  // namespace zq::compose
