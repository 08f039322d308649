#include "results/report/services/predicted_survival.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace zq {
namespace {

PredictedSurvival predicted_cart() {
  PredictedWorkload cart{.id = "Deployment shop/cart", .name = "cart", .app = "cart", .desired = 1, .ready = 1};
  cart.losses["down"].hazards = {LossHazard::kNoneLeft, LossHazard::kNoRoom};
  cart.losses["full"].hazards = {LossHazard::kNoRoom};
  cart.losses["hidden"].unknown.emplace_back("forbidden");
  cart.losses["sound"].left = 1;
  return {.workloads = {cart}};
}

TEST(PredictedSurvivalTable, DiffersOnlyWhereTheMeasurementContradictsIt) {
  const auto differing = [](bool survived, bool replacements) {
    PredictedSurvival predicted = predicted_cart();
    predicted.replacements = replacements;
    std::string places;
    for (const std::string place : {"down", "full", "hidden", "sound", "absent"}) {
      if (!predicted.difference("cart", place, survived).empty()) places += place + " ";
    }
    return places;
  };
  EXPECT_EQ(differing(true, false), "down ");
  EXPECT_EQ(differing(true, true), "down full ");
  EXPECT_EQ(differing(false, false), "full sound ");
  EXPECT_EQ(differing(false, true), "sound ");
  EXPECT_EQ(predicted_cart().difference("other", "sound", false), "");
}

TEST(PredictedSurvivalTable, ListsEachWorkloadOnce) {
  EXPECT_THAT(predicted_cart().findings(),
              testing::ElementsAre(testing::ContainsRegex("zone down: .*zone down or full: ")));
  EXPECT_EQ(predicted_cart().unknown().size(), 1U);
  EXPECT_EQ(predicted_cart().json()[0]["losses"][0]["hazards"].dump(), R"(["none-left","no-room"])");
}

TEST(PredictedSurvivalTable, ALongOneKeepsOnlyTheRowsWithFindings) {
  PredictedSurvival survival = predicted_cart();
  PredictedWorkload front = survival.workloads.front();
  front.name = "front";
  for (auto& [place, loss] : front.losses) loss = {};
  survival.workloads.push_back(front);
  EXPECT_THAT(survival.table(80, false), testing::HasSubstr("front"));
  survival.workloads.resize(50, front);
  EXPECT_THAT(survival.table(80, false), testing::Not(testing::HasSubstr("front")));
  EXPECT_THAT(survival.table(80, false), testing::ContainsRegex("cart .*DOWN.* 49 "));
}

}  // namespace
}  // namespace zq
