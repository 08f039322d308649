// Waits for started processes to become ready.
#pragma once

#include <stop_token>
#include <vector>

#include "agent/base/error.h"
#include "controller/platforms/testbed/program.h"

namespace zq::testbed {

struct StartedProcess {
  const Launch* launch = nullptr;
  Identity identity;
};

// Waits until every process is ready; a process without a check is ready immediately. Returns kTimeout or, if a process
// has exited, kUnavailable, both with an excerpt of its log. Returns kCancelled on a stop request.
Status wait_ready(const std::vector<StartedProcess>& started, const Layout& layout, const std::stop_token& stop);

}  // namespace zq::testbed
