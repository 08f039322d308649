#include "agent/load/launched_tasks.h"

#include <gtest/gtest.h>

namespace zq::query_test {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

const MonoTime kStart = mono_from_ns(1'000'000'000'000);

std::string state_with(const std::vector<std::string>& ids) {
  json tasks = json::array();
  for (const auto& id : ids) tasks.push_back({{"task_id", {{"value", id}}}, {"state", "TASK_RUNNING"}});
  return json{{"get_tasks", {{"launched_tasks", tasks}}}}.dump();
}

json status(const std::string& id, const std::string& state) {
  return {{"task_id", {{"value", id}}}, {"state", state}};
}

class LaunchedTasksTest : public ::testing::Test {
 protected:
  LaunchedTasksTest() { tasks_.take_state(0, state_with({}), kStart); }
  LaunchedTasks tasks_{1};
};

TEST_F(LaunchedTasksTest, StartedIsWhatTheAgentSaysOnce) {
  tasks_.add("t-1", 0, "S1", kStart);
  tasks_.add("t-2", 0, "S1", kStart);
  EXPECT_EQ(tasks_.started(), 0U) << "a master may take what no agent ever hears of";
  tasks_.take_state(0, state_with({"t-1", "unrelated"}), kStart + 1s);
  tasks_.take_state(0, state_with({}), kStart + 2s);
  tasks_.take_state(0, state_with({"t-1"}), kStart + 3s);
  EXPECT_EQ(tasks_.started(), 1U);
}

TEST_F(LaunchedTasksTest, UntrackedIsWhatRunsAndNoMasterOwnsUpTo) {
  tasks_.add("t-1", 0, "S1", kStart);
  tasks_.take_state(0, state_with({"t-1"}), kStart + 1s);
  EXPECT_TRUE(tasks_.to_reconcile(kStart + 1s).empty());
  EXPECT_EQ(tasks_.to_reconcile(kStart + 2s),
            json::parse(R"([{"task_id":{"value":"t-1"},"agent_id":{"value":"S1"}}])"));
  EXPECT_EQ(tasks_.untracked(kStart + 4s), 0U);

  for (const char* state : {"TASK_GONE", "TASK_UNKNOWN", "TASK_LOST", "TASK_UNREACHABLE"})
    tasks_.take_status(status("t-1", state), kStart + 5s);
  tasks_.take_state(0, state_with({"t-1"}), kStart + 6s);
  EXPECT_EQ(tasks_.untracked(kStart + 6s), 1U);

  tasks_.take_status(status("t-1", "TASK_RUNNING"), kStart + 7s);
  EXPECT_EQ(tasks_.untracked(kStart + 7s), 0U);
  tasks_.take_state(0, state_with({}), kStart + 20s);
  EXPECT_EQ(tasks_.untracked(kStart + 20s), 0U) << "it has ended";
}

TEST(TaskLimit, IsAQuarterOfTheRoomThatTheAgentWouldHaveWithoutOurTasks) {
  EXPECT_EQ(task_limit(2, 416, 0), 6U);
  EXPECT_EQ(task_limit(2, 416 - 5 * kTaskMemoryMib, 5), 6U);
  EXPECT_EQ(task_limit(64, 1e6, 0), kMostTasksOnAgent);
  EXPECT_EQ(task_limit(0.03, 1e6, 0), 0U);
}

TEST_F(LaunchedTasksTest, TheOldestAreKilledOnceUnlessTheyRunOn) {
  tasks_.add("t-9", 0, "S1", kStart);
  tasks_.add("t-10", 0, "S1", kStart + 1s);
  tasks_.add("lost", 0, "S1", kStart + 2s);
  tasks_.take_state(0, state_with({"t-9", "t-10"}), kStart + 3s);
  EXPECT_EQ(tasks_.held_on(0, kStart + 3s), 3U);
  EXPECT_EQ(tasks_.take_oldest(0, 1, kStart + 3s),
            json::parse(R"([{"task_id":{"value":"t-9"},"agent_id":{"value":"S1"}}])"));
  EXPECT_TRUE(tasks_.take_oldest(0, 1, kStart + 4s).empty());
  EXPECT_TRUE(tasks_.take_oldest(0, 1, kStart + 20s).empty()) << "killing an untracked task would hide it";
  tasks_.take_status(status("t-9", "TASK_RUNNING"), kStart + 20s);
  EXPECT_EQ(tasks_.take_oldest(0, 1, kStart + 20s).size(), 1U);
  EXPECT_EQ(tasks_.held_on(0, kStart + 20s), 2U) << "a launch that never arrived must not keep its place";
}

TEST_F(LaunchedTasksTest, TasksOfASilentAgentAreUnknown) {
  EXPECT_EQ(tasks_.untracked(kStart + 1h), 0U) << "nothing was launched there";
  tasks_.add("t-1", 0, "S1", kStart);
  tasks_.take_state(0, "an error page", kStart + 5s);
  EXPECT_EQ(tasks_.untracked(kStart + 6s), std::nullopt);
  tasks_.take_state(0, state_with({"t-1"}), kStart + 7s);
  EXPECT_EQ(tasks_.untracked(kStart + 7s), 1U);
}

}  // namespace
}  // namespace zq::query_test
