// Workloads as agents run them: zonequake-load, without privileges.
#pragma once

#include <string>
#include <vector>

#include "agent/base/operation.h"
#include "tests/support/harness.h"

namespace zq::probe_test {

inline const std::string kLoadProgram = ZQ_BIN_DIR "/zonequake-load";

inline zonequake::Probe workload_probe(const std::string& id, const std::vector<std::string>& arguments) {
  zonequake::Probe probe = make_probe(id);
  *probe.mutable_workload()->mutable_arguments() = {arguments.begin(), arguments.end()};
  return probe;
}

// Returns the finished operations in the reports of a write workload.
inline std::vector<Operation> history_of(const std::vector<Observation>& reports) {
  std::vector<Operation> all;
  for (const Observation& seen : reports) {
    for (const auto report = body_of(seen); const auto& entry : report.at("operations")) {
      if (entry.contains("end")) all.push_back(read_operation(entry).value());
    }
  }
  return all;
}

}  // namespace zq::probe_test
