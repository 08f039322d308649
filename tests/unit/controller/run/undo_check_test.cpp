#include "controller/run/processes/undo_check.h"

#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace zq {
namespace {

using Exits = std::vector<std::optional<int>>;
constexpr UndoCheck::Hook kZoneHook{.is_for_zone = true, .timeout = std::chrono::seconds(30)};
constexpr UndoCheck::Hook kNodeHook{.timeout = std::chrono::seconds(30)};

// Returns the commands that run, as 'u' and 'w', and the outcome. Each takes 10 s, and repeats its last exit code.
std::string follow_undo(UndoCheck::Hook hook, Exits undos, Exits witnesses) {
  MonoTime now{};
  UndoCheck check(hook, now);
  std::string commands;
  while (check.next() == UndoCheck::Next::kUndo || check.next() == UndoCheck::Next::kWitness) {
    const bool is_undo = check.next() == UndoCheck::Next::kUndo;
    Exits& exits = is_undo ? undos : witnesses;
    commands += is_undo ? 'u' : 'w';
    check.take(exits.front(), now);
    now += std::chrono::seconds(10);
    if (exits.size() > 1) exits.erase(exits.begin());
  }
  EXPECT_EQ(check.doubt().empty(), check.next() == UndoCheck::Next::kProven);
  return commands + (check.next() == UndoCheck::Next::kProven ? " proven" : " failed");
}

TEST(UndoCheck, RepeatsTheUndoOfAZoneUntilItsWitnessExitsWith1) {
  EXPECT_EQ(follow_undo(kZoneHook, {0}, {1}), "uw proven");
  EXPECT_EQ(follow_undo(kZoneHook, {0}, {0, 2, std::nullopt, 1}), "uwuwuwuw proven");
  EXPECT_EQ(follow_undo(kZoneHook, {254, std::nullopt, 0}, {1}), "uuuw proven");
}

TEST(UndoCheck, GivesAZoneFourTimeouts) {
  for (const std::optional<int> code : Exits{0, 2, std::nullopt})
    EXPECT_EQ(follow_undo(kZoneHook, {0}, {code}), "uwuwuwuwuwuwuw failed");
  EXPECT_EQ(follow_undo(kZoneHook, {1}, {1}), std::string(13, 'u') + " failed");
}

TEST(UndoCheck, RunsTheUndoOfANodeOnceAndTakesAnyFailureOfItsWitness) {
  for (const std::optional<int> code : Exits{1, 3, std::nullopt})
    EXPECT_EQ(follow_undo(kNodeHook, {0}, {0, 0, code}), "uwww proven");
  EXPECT_EQ(follow_undo(kNodeHook, {0}, {0}), "u" + std::string(30, 'w') + " failed");
  EXPECT_EQ(follow_undo(kNodeHook, {1}, {1}), "u failed");
}

TEST(UndoCheck, WaitsOneTimeoutForAnEffectThatHasNotShownYet) {
  UndoCheck::Hook hook = kZoneHook;
  hook.may_show_late = true;
  EXPECT_EQ(follow_undo(hook, {0}, {1}), "uwww proven");
  EXPECT_EQ(follow_undo(hook, {0}, {1, 0, 1}), "uwwuw proven");
  EXPECT_EQ(follow_undo(hook, {0}, {1, 0}), "uwwuwuwuwuwuw failed");
}

}  // namespace
}  // namespace zq
