// Requests through a user's client program. docs/reference/services.md describes the protocol.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "agent.pb.h"
#include "agent/os/coprocess.h"
#include "agent/probe/attempt.h"

namespace zq {

// One copy of the program, which takes the place of one kept-alive connection.
struct ServiceProgram {
  std::optional<Coprocess> process;
  std::uint64_t last_id = 0;
};

// Sends a request, after starting `probe.exec` if it does not run. A reply is an ANSWER with the status 0 for "ok", and
// 1 otherwise. If the program exits or breaks the protocol, the result is FAILED. `program` must outlive the attempt.
std::unique_ptr<Attempt> start_program_request(const zonequake::Probe& probe, ServiceProgram& program);

}  // namespace zq
