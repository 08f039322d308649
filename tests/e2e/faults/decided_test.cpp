// A phase that ends once nothing in it can change a verdict.
#include <gmock/gmock.h>

#include <map>

#include "results/records/gate_records.h"
#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::int64_t kSecond = 1'000'000'000;

// Removes from partition_experiment() the expectation that must hold throughout the phase.
std::string with_events_only(std::string text) {
  const std::size_t begin = text.find("[[expect]]\nid     = \"rest-is-whole\"");
  return text.erase(begin, text.find("[[expect]]", begin + 1) - begin);
}

struct Ended {
  Finished done;
  std::vector<PhaseRecord> phases;
};
Ended run_until_decided(const Workspace& work, const std::string& experiment) {
  const Finished done =
      run_to_end(work.run_command(work.file("e.toml", experiment), {"--until-decided"}), seconds(150));
  return {done, value_of(work.store().phases(1))};
}

TEST(UntilDecided, TheCutEndsEverywhereAtOnceAndIsProvenAllTheSame) {
  const Workspace work("bare-3-zones.toml");
  const auto [done, phases] = run_until_decided(work, with_events_only(partition_experiment("100s")));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_THAT(done.out, HasSubstr("Ended early: phase 'partition' lasted "));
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

TEST(UntilDecided, NotWhileSomethingHasToHold) {
  const Workspace work("bare-3-zones.toml");
  const auto [done, phases] = run_until_decided(work, partition_experiment("20s"));
  ASSERT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_GE(*phases.at(1).until_mono_ns - *phases[1].from_mono_ns, 20 * kSecond);
}

}  // namespace
}  // namespace zq::e2e
