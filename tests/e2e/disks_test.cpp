// Runs the catalogue's experiments with disk faults on real stores, in unsafe settings and in sound ones.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

struct DiskCase {
  std::string name, experiment, cluster;
  std::vector<std::string> options = {};
  std::string refuted = {};  // the ID of an expectation; empty if the run passes
};

void PrintTo(const DiskCase& disk_case, std::ostream* out) { *out << disk_case.name; }

class StoresOnDisks : public ::testing::TestWithParam<DiskCase> {};

TEST_P(StoresOnDisks, PassOnlyIfSound) {
  const DiskCase& tried = GetParam();
  const Workspace work(tried.cluster + ".toml");
  const auto done = run_to_end(work.run_command(tried.experiment, tried.options), std::chrono::seconds(540));
  SCOPED_TRACE(done.out + done.err);
  EXPECT_THAT(work.leftovers(), testing::IsEmpty());
  EXPECT_EQ(value_of(work.store().run(1)).verdict, tried.refuted.empty() ? RunVerdict::kPassed : RunVerdict::kFailed);
  if (tried.refuted.empty()) return;
  EXPECT_THAT(value_of(work.store().verdicts(1)),
              testing::Contains(testing::AllOf(testing::Field(&Check::expectation, tried.refuted),
                                               testing::Field(&Check::verdict, VerdictKind::kRefuted))));
}

constexpr const char* kAllLosePower = "t2-r3-all-zones-lose-power";
constexpr const char* kNothingIsLost = "nothing-acknowledged-is-lost";

const std::vector<DiskCase> kCommonDiskCases{
    {"Etcd", kAllLosePower, "etcd-3"},
    {"EtcdWithoutFsync", kAllLosePower, "etcd-3", {"--set", "fsync=false"}, kNothingIsLost},
    {"EtcdLeaderZone", "t2-c5-leader-zone-loses-power", "etcd-3"},
    {"EtcdStalled", "t2-r3-leader-disk-stalls", "etcd-3"},
    {"EtcdAlone", "t1-r3-stalled-disk-loses-power", "etcd-1"},
    {"Redis", kAllLosePower, "redis-sentinel-3", {}, kNothingIsLost},
    {"RedisAlways", kAllLosePower, "redis-sentinel-3", {"--set", "appendfsync=always"}}};
INSTANTIATE_TEST_SUITE_P(Catalogue, StoresOnDisks, ::testing::ValuesIn(kCommonDiskCases),
                         ::testing::PrintToStringParamName());

// These need `scripts/setup nats patroni` and `scripts/setup etcd 3.4.16`.
const std::vector<DiskCase> kOtherDiskCases{
    {"Nats", kAllLosePower, "nats-3", {}, kNothingIsLost},
    {"NatsSyncing", kAllLosePower, "nats-3", {"--set", "sync=true"}},
    {"Patroni", kAllLosePower, "patroni-3-sync"},
    {"PatroniWithoutFsync", kAllLosePower, "patroni-3-sync", {"--set", "fsync=false"}, kNothingIsLost},
    {"PatroniStalled", "t2-r3-leader-disk-stalls", "patroni-3", {}, "member-not-served"},
    {"OldEtcdAlone",
     "t1-r3-stalled-disk-loses-power",
     "etcd-1",
     {"--bin-dir", "/opt/zonequake-etcd/3.4.16/bin"},
     kNothingIsLost}};
INSTANTIATE_TEST_SUITE_P(Files, StoresOnDisks, ::testing::ValuesIn(kOtherDiskCases),
                         ::testing::PrintToStringParamName());

}  // namespace
}  // namespace zq::e2e
