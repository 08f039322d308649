// Decides whether the accesses to one register are linearizable: whether each can be given an instant between its start
// and its end, such that every read returns the value of the latest write.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include "agent/base/operation.h"

namespace zq::history {

using ValueId = std::uint32_t;          // equal values have equal numbers, which should be dense
inline constexpr ValueId kInitial = 0;  // the value before the first write
inline constexpr std::int64_t kOpenEnd = std::numeric_limits<std::int64_t>::max();

// A successful read, or a write or compare-and-set that may have taken effect. Equal times count as concurrent.
struct RegisterAccess {
  OperationKind kind = OperationKind::kRead;
  ValueId value = kInitial;
  ValueId old = kInitial;  // kCas
  std::int64_t start = 0;
  std::int64_t end = kOpenEnd;  // kOpenEnd: it takes effect at any time after its start, or never
};

enum class Holds { kYes, kNo, kUnknown };

struct Linearization {
  Holds holds = Holds::kYes;
  std::vector<std::size_t> witness = {};  // for kNo: the indexes of at most six accesses
};

// The zones test (Gibbons and Korach, "Testing shared memories", 1997), in O(n log n). Its witness alone is not
// linearizable either. Returns kUnknown if a value is written twice. It takes a compare-and-set for a write, which can
// only hide a violation, and then returns kUnknown instead of kYes.
[[nodiscard]] Linearization test_zones(std::span<const RegisterAccess> accesses);

// A depth-first search (Wing and Gong, 1993) that remembers visited states (Lowe, 2017). Its witness is the access that
// no order can include, and the last changes of the longest order. Returns kUnknown after `budget` states, in addition
// to one for each access. A state with many concurrent accesses counts as several.
inline constexpr std::size_t kSearchBudget = 500'000;
[[nodiscard]] Linearization search_order(std::span<const RegisterAccess> accesses, std::size_t budget = kSearchBudget);

}  // namespace zq::history
