// A phase that ends before its planned end.
#include <gmock/gmock.h>

#include <map>

#include "results/records/gate_records.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::IsEmpty;

constexpr std::int64_t kSecond = 1'000'000'000;

TEST(Until, TheCutEndsEverywhereAtOnceAndIsProvenAllTheSame) {
  const Workspace work("bare-3-zones.toml");
  const std::string experiment = partition_experiment("100s\"\nuntil = \"max(net.reachable{from=cut, to!=cut}) == 0");
  const Finished done = run_to_end(work.run_command(work.file("e.toml", experiment)), seconds(150));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  const std::vector<PhaseRecord> phases = value_of(work.store().phases(1));
  const std::int64_t lasted = *phases.at(1).until_mono_ns - *phases[1].from_mono_ns;
  EXPECT_LT(lasted, 60 * kSecond);
  EXPECT_GE(*phases.at(2).from_mono_ns, *phases[1].until_mono_ns);
  // The gates counted on, and stopped when they were told to.
  std::map<std::string, std::uint64_t> dropped;
  for (const FaultEvidenceRecord& evidence : value_of(work.store().evidence(1))) {
    dropped[evidence.node] += evidence.reported.dropped_packets();
    EXPECT_EQ(evidence.reported.passed_packets(), 0) << evidence.node;
    EXPECT_LT(evidence.reported.until_mono_ns() - evidence.reported.from_mono_ns(), 60 * kSecond) << evidence.node;
  }
  EXPECT_EQ(dropped.size(), 6);
  for (const auto& [node, packets] : dropped) EXPECT_GT(packets, 100) << node;
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

}  // namespace
}  // namespace zq::e2e
