// Workloads as agents run them: zonequake-load, without privileges.
#pragma once

#include <string>
#include <vector>

#include "tests/support/harness.h"

namespace zq::probe_test {

inline const std::string kLoadProgram = ZQ_BIN_DIR "/zonequake-load";

inline zonequake::Probe workload_probe(const std::string& id, const std::vector<std::string>& arguments) {
  zonequake::Probe probe = make_probe(id);
  *probe.mutable_workload()->mutable_arguments() = {arguments.begin(), arguments.end()};
  return probe;
}

}  // namespace zq::probe_test
