// `zonequake-load service`, the client of a service; see ServiceClient in agent.proto.
//
// This folder sends requests to a service. It has one open-loop load generator, and a driver for each kind of request.
#pragma once

#include "agent/base/error.h"

namespace zq {

// Sends requests until SIGTERM or SIGINT. Each line of standard input is a Query in base64: the first
// describes the client, and later ones replace its stages. Each line of the output is CLOCK_MONOTONIC in ns, a space
// and an Observation in base64. Fails with kInput if a line is invalid, and with kCancelled if the input ends.
Status run_service_client();

}  // namespace zq
