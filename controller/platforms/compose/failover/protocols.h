// Recognizes a store by what it answers to the first words of each protocol. None of them changes data or logs in.
#pragma once

#include "agent/base/flow.h"
#include "agent/base/store_protocol.h"

namespace zq::compose {

// Calls the server from the calling thread's network namespace. A store answers at once, and most other servers hang up
// at once. It waits for a few seconds at most.
[[nodiscard]] StoreProtocol protocol_of(const Flow::End& server);

}  // namespace zq::compose
