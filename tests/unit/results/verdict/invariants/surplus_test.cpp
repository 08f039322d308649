#include "results/verdict/invariants/surplus.h"

#include <gmock/gmock.h>

#include "results/store/recorded_run.h"
#include "tests/unit/results/verdict/expectations/history.h"

namespace zq::test {
namespace {

using testing::ElementsAre;

// Three instances answer on b1 until the run ends after 100 s, where two were requested.
class SurplusInstances : public testing::Test {
 protected:
  SurplusInstances() {
    run_.run.verdict = RunVerdict::kFailed;
    run_.run.variables["replicas"] = 2;
    run_.phases.emplace_back().until_mono_ns = to_ns(at(100));
    run_.series.push_back(series("member.state", {{"node", "b1"}}, {{0, 1}}));
    for (const char* id : {"x", "y", "z"})
      run_.series.push_back(
          series("app.answers", {{"app", "web"}, {"instance", id}, {"node", "b1"}, {"zone", "b"}}, {{0, 1}}));
  }

  void list(const char* source, const char* state, const Points& counts) {
    run_.series.push_back(
        series("app.instances", {{"app", "web"}, {"zone", "b"}, {"source", source}, {"state", state}}, counts));
  }

  [[nodiscard]] std::vector<std::string> explained() const {
    std::vector<std::string> all;
    for (const Surplus& part : find_surplus(run_)) all.push_back(summarize_surplus(part));
    return all;
  }

  RecordedRun run_;
};

TEST_F(SurplusInstances, AreStillListed) {
  list("scheduler", "running", {{0, 3}});
  EXPECT_THAT(explained(), ElementsAre("1 was still listed by the scheduler"));
  run_.run.variables["replicas"] = 3;
  EXPECT_THAT(explained(), ElementsAre());
}

TEST_F(SurplusInstances, AreBeingKilled) {
  list("scheduler", "running", {{0, 2}});
  list("scheduler", "terminating", {{0, 1}});
  EXPECT_THAT(explained(), ElementsAre("1 was being killed"));
}

TEST_F(SurplusInstances, AreUnknownIfOnlyTheirNodeListsThem) {
  list("node", "running", {{0, 3}});
  EXPECT_THAT(explained(), ElementsAre()) << "no master has answered";
  list("master", "running", {{0, 2}});
  list("master", "unreachable", {{0, 14}});
  EXPECT_THAT(explained(), ElementsAre("1 on b1 was unknown to the masters"));
  EXPECT_EQ(find_surplus(run_).front().among.size(), 3U);
  run_.instances.all = {{.name = "x"}, {.name = "z"}};
  EXPECT_THAT(find_surplus(run_).front().among, ElementsAre(Surplus::Instance{"y", "b1"}));
  run_.run.variables["replicas"] = 3;
  EXPECT_THAT(explained(), ElementsAre("1 on b1 was unknown to the masters")) << "also without an excess";
}

TEST_F(SurplusInstances, AreNotUnknownWhileTheMastersCatchUp) {
  list("master", "running", {{0, 3}, {97, 2}});
  EXPECT_THAT(explained(), ElementsAre("1 was still listed by the scheduler"));
  run_.series.back() = series("app.instances", run_.series.back().labels, {{0, 2}});
  run_.series.front() = series("member.state", {{"node", "b1"}}, {{0, 0}, {97, 1}});
  EXPECT_THAT(explained(), ElementsAre("1 was still listed by the scheduler")) << "their node has only just returned";
}

}  // namespace
}  // namespace zq::test
