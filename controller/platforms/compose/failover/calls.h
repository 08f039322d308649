// Calls a store, and looks its name up, as a container does. Both use the calling thread's network namespace.
#pragma once

#include <string>

#include "agent/base/error.h"
#include "agent/base/flow.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq::compose {

// Returns a blocking TCP socket whose operations have the timeout. Fails with kTimeout if the server stays silent.
Result<UniqueFd> call(const Flow::End& server, Nanos timeout);

// Returns whether Docker's resolver answers the name with the address.
[[nodiscard]] bool name_leads_to(const std::string& name, const IpAddress& address);

}  // namespace zq::compose
