// Each cell of the matrix in docs/testing.md is a test. Those of one topology follow each other and share
// its namespaces and agents, which take longer to make than a cell to measure.
#include <optional>

#include "tests/vm/places/faults.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;

struct Cell {
  const Topology* topology;
  bool both_ends;  // have agents; else only that of node a
  const FaultColumn* fault;
};

std::vector<Cell> all_cells() {
  std::vector<Cell> cells;
  for (const Topology& topology : topologies()) {
    for (const bool both : {true, false}) {
      for (const FaultColumn& fault : fault_columns()) cells.push_back({&topology, both, &fault});
    }
  }
  return cells;
}

std::string name_of(const testing::TestParamInfo<Cell>& info) {
  const Cell& cell = info.param;
  return fmt::format("{}_{}_{}", cell.topology->name, cell.fault->name, cell.both_ends ? "BothEnds" : "OneEnd");
}

class Matrix : public testing::TestWithParam<Cell> {
 protected:
  static void TearDownTestSuite() { leave(); }

  static void enter(const Cell& cell) {
    if (topology_ != cell.topology) {
      leave();
      topology_ = cell.topology;
      place_.emplace();
      topology_->build(*place_);
      // NICs, bonds and bridges take a moment; neighbours know each other afterwards.
      if (!wait_until([] { return is_untouched(*place_); }, 20s)) {
        throw std::runtime_error("the ends do not reach each other without a fault");
      }
    }
    if (!agents_ || both_ends_ != cell.both_ends) {
      agents_.reset();
      agents_.emplace(*place_, cell.both_ends);
      both_ends_ = cell.both_ends;
    }
  }
  static void leave() {
    agents_.reset();
    place_.reset();
    topology_ = nullptr;
  }

  static inline const Topology* topology_ = nullptr;
  static inline std::optional<Place> place_;
  static inline std::optional<Agents> agents_;
  static inline bool both_ends_ = false;
};

TEST_P(Matrix, EachPacketMeetsTheFaultOnce) {
  enter(GetParam());
  GetParam().fault->measure(*agents_, *place_, *topology_);
  agents_->end();
  EXPECT_TRUE(is_untouched(*place_)) << "after the fault";
  EXPECT_EQ(agents_->violations(), "");
}
INSTANTIATE_TEST_SUITE_P(Cell, Matrix, testing::ValuesIn(all_cells()), name_of);

}  // namespace
}  // namespace zq::test
