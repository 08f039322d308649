// The old primary of an imitated failover: a relay to the real server, whose sessions are read-only.
//
// This folder is the proxy that makes a database's sessions read-only, to imitate an old primary after a failover.
#pragma once

#include <string>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/store_protocol.h"

namespace zq {

struct OldPrimaryOptions {
  StoreProtocol protocol = StoreProtocol::kPostgres;  // see has_read_only_form()
  int listener = -1;                                  // a listening socket
  IpAddress server = {};                              // each session goes to the port that its client has called
  std::string keys = {};                              // see ServerIdentity
  bool closes_after_refusal = false;                  // of a write, as its client should
};

// Serves until the process is killed. It prints a line of JSON at its start, and whenever its counts have changed:
// those of OldPrimaryRecord, with `last_refusals` in nanoseconds of CLOCK_MONOTONIC by the client's address.
Status run_old_primary(const OldPrimaryOptions& options);

}  // namespace zq
