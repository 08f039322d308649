// Judges systems that each misbehave in one way against the catalogue's expectations. No healthy run may fail, and each
// defect must refute exactly the expectations that are about it. The changes are those that such a system made to its
// record in a live run; a dozen defects are still run live (tests/calibration/defects.txt).
#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>

#include "tests/unit/results/verdict/expectations/recorded_run.h"

namespace zq::test {
namespace {

using testing::IsEmpty;
using testing::UnorderedElementsAreArray;

std::string name_for_test(std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
  return text;
}

std::vector<std::string> recorded_experiments() {
  std::vector<std::string> names;
  for (const auto& file :
       std::filesystem::directory_iterator(ZQ_SOURCE_DIR "/tests/unit/results/verdict/expectations/recorded")) {
    names.push_back(file.path().stem());
  }
  std::ranges::sort(names);
  return names;
}

class SoundRun : public testing::TestWithParam<std::string> {};

TEST_P(SoundRun, IsConfirmedThroughout) {
  const CalibrationRun run = CalibrationRun::load(GetParam());
  EXPECT_FALSE(run.experiment.expectations.empty());
  EXPECT_EQ(run.with_verdict(VerdictKind::kConfirmed).size(), run.experiment.expectations.size());
}

INSTANTIATE_TEST_SUITE_P(All, SoundRun, testing::ValuesIn(recorded_experiments()),
                         [](const auto& instance) { return name_for_test(instance.param); });

struct Defect {
  const char* name;
  const char* experiment;
  std::vector<std::string> refuted;  // these and no others
  std::vector<Change> changes;
};

void PrintTo(const Defect& defect, std::ostream* out) { *out << defect.name << " in " << defect.experiment; }

class DefectTable : public testing::TestWithParam<Defect> {};

TEST_P(DefectTable, IsRefutedByWhatIsAboutIt) {
  const Defect& defect = GetParam();
  CalibrationRun run = CalibrationRun::load(defect.experiment);
  for (const Change& change : defect.changes) change(run);
  EXPECT_THAT(run.with_verdict(VerdictKind::kRefuted), UnorderedElementsAreArray(defect.refuted));
  EXPECT_THAT(run.with_verdict(VerdictKind::kInconclusive), IsEmpty());
}

constexpr const char* kZoneCut = "t1-c2-agent-zone-partitioned";
constexpr const char* kShortCut = "t1-c2-short-cut";
constexpr const char* kTiedApps = "t1-r3-apps-tied-to-a-zone";
constexpr const char* kNoRoom = "t1-c1-capacity-short";
constexpr const char* kNoFault = "control-scheduler";
constexpr const char* kLeaderCut = "t2-c6-master-leader-zone";
constexpr const char* kSchedulerCut = "t2-r2-scheduler-leader-zone";
constexpr const char* kComponents = "t2-c5-platform-components";

// Instances that run when the fault begins, and those that are started because of it.
const Which kCutApps = "app.answers{zone=cut}";
const Which kOtherApps = "app.answers{zone!=cut}";
const Which kCopies{"app.answers{zone!=cut}", "partition"};
const Which kListedInCutZone = "app.instances{zone=cut, state=running, source!=node}";

const std::vector<Defect> kMasters{
    {"stays-leader",
     kLeaderCut,
     {"old-leader-gives-up", "never-two-leaders-once-settled", "all-serve-again"},
     {becomes("master.leads{zone=cut}", "split", 0, 1)}},
    {"stays-leader",
     "t2-c6-launches-by-stale-leader",
     {"old-leader-gives-up", "launches-nothing-afterwards", "all-launch-again"},
     {becomes("master.leads{zone=cut}", "split", 0, 1), becomes("launch.accepts{zone=cut}", "split", 0, 1)}},
    {"stays-leader",
     "t2-c6-master-cut-from-zookeeper",
     {"old-leader-gives-up", "never-two-leaders-once-settled", "old-leader-changes-nothing", "all-serve-again"},
     {becomes("master.leads{zone=cut}", "split", 0, 1), becomes("master.accepts{zone=cut}", "split", 0, 1)}},
    {"stays-leader",
     "t2-c6-master-paused",
     {"old-leader-gives-up", "it-changes-nothing", "all-serve-again"},
     {becomes("master.leads{node=paused}", "awake", 0, 1), becomes("master.accepts{node=paused}", "awake", 0, 1)}},
    {"writes-without-quorum",
     "t2-c6-masters-cut-from-each-other",
     {"alone-it-commits-nothing"},
     {becomes("master.accepts{node=one-leader}", "apart", 0, 1)}},
    {"writes-without-quorum",
     "t2-c6-shutdown-by-stale-leader",
     {"nothing-is-shut-down", "nothing-is-shut-down-at-return", "as-many-as-asked-for"},
     {becomes("app.answers{node=target}", "split", 2.9, 0)}},
    {"forgets-agents", kLeaderCut, {"zone-is-given-up"}, {becomes("member.unreachable{zone=cut}", "split", 0, 0)}},
    {"forgets-tasks", kLeaderCut, {"duplicates-gone"}, {doubles("app.answers", "recovery", 0)}},
    {"forgets-tasks",
     "t2-c6-launches-by-stale-leader",
     {"nothing-runs-untracked"},
     {becomes("launch.untracked", "recovery", 0, 1)}},
    {"marks-too-early",
     kShortCut,
     {"nobody-is-given-up", "no-copies", "nobody-is-given-up-afterwards", "no-copies-afterwards"},
     {becomes("member.unreachable{zone=cut}", "short-cut", 1.2, 1), doubles(kCutApps, "short-cut", 1.3)}},
    {"never-marks",
     kZoneCut,
     {"zone-is-given-up", "no-longer-listed-as-running", "copies-elsewhere"},
     {stays("member.unreachable{zone=cut}", "partition", 0), stays(kListedInCutZone, "partition", 0),
      never_begins(kCopies), stays(kCutApps, "partition", 0)}},
    {"kills-at-return", kTiedApps, {"nothing-is-restarted-at-return"}, {restarts("app.answers", "recovery", 1.5, 1)}},
    {"shuts-down-returning",
     kTiedApps,
     {"nothing-is-restarted-at-return"},
     {becomes("app.answers", "recovery", 1.3, 0)}},
    {"hides-unreachable", kZoneCut, {"no-longer-listed-as-running"}, {stays(kListedInCutZone, "partition", 0)}}};

const std::vector<Defect> kAgents{
    {"kills-without-master", kZoneCut, {"apps-continue-in-cut-zone"}, {becomes(kCutApps, "partition", 8, 0)}},
    {"restarts-at-return", kLeaderCut, {"other-zones-undisturbed"}, {restarts(kOtherApps, "split", 4.6, 7.8)}},
    {"never-reregisters",
     kZoneCut,
     {"zone-returns", "duplicates-gone"},
     {becomes("member.state{zone=cut}", "recovery", 0, 0), stays(kCutApps, "recovery", 0)}},
    {"obeys-any-master",
     "t1-x3-agents-cut-from-zookeeper",
     {"nothing-starts-without-a-leader", "duplicates-gone"},
     {doubles(kCutApps, "replacements", 7.5)}}};

const std::vector<Defect> kPlatform{{"dns-ends-with-leader",
                                     kComponents,
                                     {"dns-names-a-leader-again", "all-go-on", "all-return"},
                                     {becomes("component.serves{zone!=failed, component=dns}", "failure", 0, 0)}},
                                    {"router-keeps-old-leader",
                                     kComponents,
                                     {"router-passes-requests-again", "all-go-on", "all-return"},
                                     {becomes("component.serves{zone!=failed, component=router}", "failure", 2.2, 0)}},
                                    {"health-needs-old-leader",
                                     kComponents,
                                     {"health-api-answers-again", "all-go-on"},
                                     {becomes("component.serves{zone!=failed, component=health}", "failure", 0, 0),
                                      becomes("component.serves{zone!=failed, component=health}", "recovery", 0, 1)}}};

const std::vector<Defect> kSchedulers{
    {"never-reschedules", kZoneCut, {"copies-elsewhere"}, {never_begins(kCopies), stays(kCutApps, "recovery", 0)}},
    {"reschedules-late", kZoneCut, {"copies-elsewhere"}, {begins_later(kCopies, 42)}},
    {"reschedules-on-inactive",
     kShortCut,
     {"apps-continue", "no-copies-afterwards", "nothing-is-restarted"},
     {restarts(kCutApps, "afterwards", 0.8, 1)}},
    {"ignores-capacity",
     kNoRoom,
     {"exactly-so-many-wait", "no-more-than-fit", "duplicates-gone"},
     {becomes("app.waiting", "failure", 0, 0), doubles({"app.answers{zone!=failed}", "failure"}, "failure", 9)}},
    {"keeps-duplicates", kZoneCut, {"duplicates-gone"}, {stays(kCutApps, "recovery", 0)}},
    {"launches-twice", kNoFault, {"no-duplicates"}, {doubles("app.answers", "baseline", 0)}},
    {"kills-returned-and-copies",
     kZoneCut,
     {"never-fewer-than-asked-for", "only-the-surplus-ends"},
     {becomes(kCopies, "recovery", 1, 0)}},
    {"restarts-all-at-heal", kZoneCut, {"only-the-surplus-ends"}, {restarts(kOtherApps, "recovery", 0.8, 1)}},
    {"restarts-survivors",
     kZoneCut,
     {"other-zones-undisturbed", "nothing-restarts-elsewhere", "only-the-surplus-ends"},
     {restarts(kOtherApps, "partition", 5.1, 1)}},
    {"forgets-tasks-after-failover",
     kSchedulerCut,
     {"apps-continue-elsewhere", "nothing-restarts-elsewhere"},
     {restarts(kOtherApps, "isolated", 6.4, 1)}},
    {"tears-down-on-failover",
     kSchedulerCut,
     {"apps-continue-elsewhere", "nothing-restarts-elsewhere"},
     {restarts(kOtherApps, "isolated", 5.5, 4)}},
    {"loses-accepted-updates",
     kSchedulerCut,
     {"apps-continue-elsewhere", "nothing-restarts-elsewhere", "as-many-as-asked-for"},
     {becomes(kOtherApps, "isolated", 6.5, 0)}},
    {"answers-without-leader",
     "t2-x2-all-zones-apart",
     {"nobody-accepts"},
     {becomes("scheduler.accepts", "apart", 0, 1)}},
    {"standby-leads",
     kNoFault,
     {"no-duplicates", "one-scheduler-leads"},
     {doubles("app.answers", "baseline", 0), becomes("scheduler.leads", "baseline", 0, 1)}},
    {"stays-leader",
     kSchedulerCut,
     {"cut-off-one-accepts-nothing", "one-leader-again"},
     {becomes("scheduler.leads{zone=cut}", "isolated", 0, 1),
      becomes("scheduler.accepts{zone=cut}", "isolated", 0, 1)}},
    {"reports-target", kNoRoom, {"exactly-so-many-wait"}, {becomes("app.waiting", "failure", 0, 0)}},
    {"never-reconciles",
     kLeaderCut,
     {"rescheduled-elsewhere"},
     {never_begins({"app.answers", "split"}), stays(kCutApps, "recovery", 0)}}};

std::string test_name(const testing::TestParamInfo<Defect>& instance) {
  return name_for_test(std::string(instance.param.name) + "_in_" + instance.param.experiment);
}
INSTANTIATE_TEST_SUITE_P(OfMasters, DefectTable, testing::ValuesIn(kMasters), test_name);
INSTANTIATE_TEST_SUITE_P(OfAgents, DefectTable, testing::ValuesIn(kAgents), test_name);
INSTANTIATE_TEST_SUITE_P(OfThePlatform, DefectTable, testing::ValuesIn(kPlatform), test_name);
INSTANTIATE_TEST_SUITE_P(OfSchedulers, DefectTable, testing::ValuesIn(kSchedulers), test_name);

TEST(Defects, MissingDataNeitherRefutesNorConfirms) {
  CalibrationRun run = CalibrationRun::load(kZoneCut);
  becomes(kCutApps, "partition", 20, std::nullopt)(run);
  EXPECT_THAT(run.with_verdict(VerdictKind::kRefuted), IsEmpty());
  EXPECT_THAT(run.with_verdict(VerdictKind::kInconclusive),
              testing::IsSupersetOf({"apps-continue-in-cut-zone", "duplicates-gone"}));
}

}  // namespace
}  // namespace zq::test
