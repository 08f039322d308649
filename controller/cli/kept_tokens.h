// Hides the tokens that a journey keeps from what `zonequake try` prints, which ends up in tickets and CI logs.
#pragma once

#include "agent.pb.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Replaces each kept token by its {NAME} in the requests, responses and errors, and by kRedacted where it is listed. A
// kept value is a token if its name or its form says so, or if a step sends it in a header for secrets. Other values,
// such as the number of an order, stay.
void mask_kept_tokens(const ServiceSpec& service, zonequake::ServiceReport& report);

}  // namespace zq
