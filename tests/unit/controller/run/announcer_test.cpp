// Progress messages of a run to a listener that is blocked for a while.
#include "controller/run/announcer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <latch>

namespace zq {
namespace {

using ::testing::ElementsAre;

// A terminal that its user has stopped with Ctrl-S.
class StoppedTerminal final : public RunListener {
 public:
  void run_started(RunId run) override { add("run " + std::to_string(run)); }
  void step(const std::string& text) override { add(text); }
  void planned(const Plan& plan) override { add("plan " + std::to_string(plan.phases.size())); }
  void phase(const std::string& name, Nanos) override { add(name); }
  void tick(const std::string& phase, Nanos elapsed, Nanos, const std::vector<Series>&) override {
    add(phase + " " + format_duration(elapsed));
  }
  void trouble(const std::string& text) override { add(text); }

  std::vector<std::string> lines;
  std::latch goes_on{1};

 private:
  void add(std::string line) {
    goes_on.wait();
    lines.push_back(std::move(line));
  }
};

TEST(Announcer, NeverBlocksAndDeliversAllInOrder) {
  StoppedTerminal terminal;
  {
    Announcer announcer(terminal);
    announcer.run_started(7);
    announcer.planned({});
    announcer.phase("cut", std::chrono::seconds(9));
    // An hour of them: a listener that resumes needs only the latest.
    for (int i = 0; i < 10'000; ++i) {
      announcer.tick("cut", std::chrono::seconds(i), std::chrono::hours(3), {});
    }
    announcer.trouble("b1 is gone");
    announcer.step("disarming");
    terminal.goes_on.count_down();
  }
  EXPECT_THAT(terminal.lines, ElementsAre("run 7", "plan 0", "cut", "cut 2h46m", "b1 is gone", "disarming"));
}

}  // namespace
}  // namespace zq
