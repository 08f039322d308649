// The columns of the matrix: faults, and how tools that know nothing of zonequake show that each packet met
// them once.
#pragma once

#include <span>
#include <string_view>

#include "tests/vm/places/agents.h"
#include "tests/vm/places/topologies.h"

namespace zq::test {

struct FaultColumn {
  std::string_view name;      // in names of tests
  std::string_view title;     // the document's name of the fault
  std::string_view measured;  // the tool, and the result that is expected
  std::string_view if_wrong;  // the tool's result for packets that do not meet the fault, or meet it twice
  void (*measure)(Agents& agents, const Place& place, const Topology& topology);
};

[[nodiscard]] std::span<const FaultColumn> fault_columns();
inline constexpr std::string_view kGrayColumn = "Gray";

// Returns whether packets pass both ways, and as fast as on any wire.
[[nodiscard]] bool is_untouched(const Place& place);

}  // namespace zq::test
