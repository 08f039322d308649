// Process faults on cgroups that are named as the kubelet names those of pods.
#include <gmock/gmock.h>

#include <algorithm>

#include "agent/processes/control.h"
#include "tests/integration/agent/processes/process_fixture.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;

class PodProcesses : public testing::Test {
 protected:
  Status act(ProcessVerb verb, Nanos time_limit = 20s) {
    return control_.act({{verb, "", uid_, {}, "shop/web"}}, time_limit);
  }
  [[nodiscard]] bool is_held() const { return node_.read(pod_ + "/cgroup.freeze") == "1\n"; }

  const std::string uid_ = unique_name("1-2");
  std::string pod_ = "pod" + uid_;
  TempDir dir_;
  TestCgroup node_;
  ProcessControl control_{dir_.path(), kAgent};
};

TEST_F(PodProcesses, AKilledPodStaysDownUntilTheRunEnds) {
  Ticker first, neighbour;
  node_.add(first.process().pid(), pod_ + "/first");
  node_.add(neighbour.process().pid(), pod_ + "0/first");
  check(act(ProcessVerb::kKill));
  EXPECT_EQ(control_.results().at(0).error, "");
  EXPECT_THAT(node_.read(pod_ + "/cgroup.events"), testing::HasSubstr("populated 0"));
  EXPECT_TRUE(is_held());
  EXPECT_TRUE(neighbour.runs_within(5000ms));
  check(control_.undo());
  EXPECT_FALSE(is_held());
  EXPECT_THAT(control_.violations(), testing::IsEmpty());
}

TEST_F(PodProcesses, AStoppedPodOfTheSystemdDriverShutsDownFirst) {
  std::ranges::replace(pod_, '-', '_');
  pod_ = "kubepods-burstable-" + pod_ + ".slice";
  Ticker app("trap 'sleep 0.2; echo bye; exit' TERM; "), deaf("trap '' TERM; ");
  ASSERT_TRUE(app.runs_within(5000ms) && deaf.runs_within(5000ms));
  node_.add(app.process().pid(), pod_ + "/app");
  node_.add(deaf.process().pid(), pod_ + "/deaf");
  check(act(ProcessVerb::kStop));
  EXPECT_THAT(app.output(), testing::HasSubstr("bye"));
  EXPECT_TRUE(wait_until([&] { return node_.processes() == 0; }));  // SIGKILL takes effect asynchronously
  EXPECT_TRUE(is_held());
  check(act(ProcessVerb::kResume));
  EXPECT_FALSE(is_held());
}

TEST_F(PodProcesses, APodThatStopsTooLateFailsAndIsNotHeld) {
  Ticker app("trap 'echo term' TERM; ");
  ASSERT_TRUE(app.runs_within(5000ms));
  node_.add(app.process().pid(), pod_ + "/app");
  check(act(ProcessVerb::kStop, 0s));
  ASSERT_TRUE(wait_until([&] { return app.output().find("term") != std::string::npos; }));
  check(act(ProcessVerb::kResume));
  EXPECT_NE(control_.results().at(0).error, "");
  EXPECT_FALSE(is_held());
}

TEST_F(PodProcesses, APodThatIsGoneIsRefused) {
  const Status killed = act(ProcessVerb::kKill);
  ASSERT_FALSE(killed);
  EXPECT_EQ(killed.error().code, ErrorCode::kRefused);
}

}  // namespace
}  // namespace zq::test
