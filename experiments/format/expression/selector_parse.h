// The syntax tree of a selector. Private to selector*.cpp.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "experiments/format/expression/selector.h"

namespace zq {

struct Selector::Term {
  enum class Kind {
    kAll,
    kOutside,
    kZone,
    kRegion,
    kRole,
    kNode,
    kSelection,  // a name from [select]
    kNot,
    kAnd,
    kOr,
    kOne,
    kRandom,
    kWithApps,
    kZoneOf,  // all nodes in the zones of the operand's nodes
    kRegionOf,
    kMajority,
    kMinority,
    kNodeOfLeader,
  };
  Kind kind = Kind::kAll;
  std::string name;                                   // names a zone, region, role, node, [select] key or system
  std::uint32_t offset = 0;                           // position of the name or term in the text
  std::vector<std::shared_ptr<const Term>> operands;  // for operators and functions
  double amount = 0;                                  // kRandom: the number of nodes to select
  bool is_percent = false;                            // kRandom: `amount` is a percentage of the operand

  [[nodiscard]] bool names_system() const {
    return kind == Kind::kMajority || kind == Kind::kMinority || needs_leader();
  }
  [[nodiscard]] bool needs_leader() const { return kind == Kind::kNodeOfLeader; }
};

using TermPtr = std::shared_ptr<const Selector::Term>;

// Parses a selector. Errors start with "FILE:LINE:COLUMN: ", counted from `position`.
Result<TermPtr> parse_selector_term(std::string_view text, const Position& position);

[[nodiscard]] inline Position position_at(const Position& start, std::uint32_t offset) {
  return Position{start.file, start.line, start.column + offset};
}

}  // namespace zq
