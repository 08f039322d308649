#include "controller/systems/marathon/spread.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "controller/systems/built_in_clusters.h"
#include "controller/systems/marathon/deploy.h"

namespace zq {
namespace {

using nlohmann::json;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;
using testing::SizeIs;

// Zones a to c are in the region east, and d is in west.
Cluster with_agents_in_four_zones() {
  Cluster cluster = load_built_in_cluster("mesos-t3").value();
  std::ranges::find(cluster.nodes, "m3", &Node::name)->roles.emplace_back("agent");
  return cluster;
}

// A Marathon that always fills the first zone with room, so that a killed instance returns to its zone.
class CanarySpread : public testing::Test {
 protected:
  std::string spread() {
    place();
    const auto scheduler =
        marathon::make_scheduler(cluster_, *cluster_.find_system("marathon"), 1,
                                 [this](std::size_t, const zonequake::HttpQuery& request) -> Result<SchedulerAnswer> {
                                   if (writes_ > 0 && failures_-- > 0)
                                     return fail(ErrorCode::kUnavailable, "timed out");
                                   return SchedulerAnswer{200, respond(request).dump()};
                                 });
    const CanaryWatch watch{.locate = [this]() -> Result<CanariesByZone> { return placed_; },
                            .pause = [] { return false; }};
    const auto why_not = scheduler->spread(cluster_.apps.front(), watch);
    return why_not ? *why_not : why_not.error().message;
  }

  void place() {
    for (const auto& [zone, most] : room_) {
      while (count_canaries(placed_) < instances_ && placed_[zone].size() < most) {
        placed_[zone].push_back("web." + std::to_string(++launched_));
      }
    }
  }

  json respond(const zonequake::HttpQuery& request) {
    if (request.url() == "/v2/queue") {
      return json::parse(R"({"queue": [{"app": {"id": "/web"}, "count": 1, "delay": {"timeLeftSeconds": 0},
        "processedOffersSummary": {"rejectSummaryLastOffers": [
          {"reason": "InsufficientCpus", "declined": 2, "processed": 2}]}}]})");
    }
    if (request.method() != "GET") {
      ++writes_;
      const json body = json::parse(request.body());
      instances_ = body.value("instances", instances_);
      for (const std::string& id : body.value("ids", std::vector<std::string>())) {
        for (auto& [zone, ids] : placed_) instances_ -= std::erase(ids, id);
      }
      place();
    }
    json app = {{"id", "/web"}, {"instances", instances_}, {"labels", {{"zonequake", "canary"}}}};
    app["constraints"] = json::parse(constraints_);
    for (const auto& [zone, ids] : placed_) {
      for (const std::string& id : ids) app["tasks"].push_back({{"id", id}, {"host", zone}, {"state", "TASK_RUNNING"}});
    }
    return {{"app", app}};
  }

  const Cluster cluster_ = load_built_in_cluster("mesos-t1").value();
  std::string constraints_ = R"([["@zone", "MAX_PER", "3"]])";
  std::map<std::string, std::size_t> room_{{"a", 3}, {"b", 3}, {"c", 3}};
  CanariesByZone placed_;
  std::size_t instances_ = 6;
  int launched_ = 0, writes_ = 0;
  int failures_ = 0;  // how many requests fail after the first write
};

TEST_F(CanarySpread, FillsAnEmptyZoneAndThenChangesNothing) {
  for (int repeat = 0; repeat < 2; ++repeat) {
    EXPECT_EQ(spread(), "");
    EXPECT_THAT(placed_, ElementsAre(Pair("a", SizeIs(2)), Pair("b", SizeIs(2)), Pair("c", SizeIs(2))));
    EXPECT_EQ(instances_, 6U);
    EXPECT_EQ(writes_, 2);
  }
}

TEST_F(CanarySpread, GivesEachZoneItsShareUnlessHostsLimitIt) {
  placed_["c"] = {"web.0"};
  const std::string by_zone = std::exchange(constraints_, R"([["hostname", "UNIQUE"]])");
  EXPECT_EQ(spread(), "");
  EXPECT_EQ(writes_, 0);
  constraints_ = by_zone;
  EXPECT_EQ(spread(), "");
  EXPECT_THAT(placed_, ElementsAre(Pair("a", SizeIs(2)), Pair("b", SizeIs(2)), Pair("c", SizeIs(2))));
}

TEST_F(CanarySpread, SaysWhyAZoneStaysEmptyAndScalesBack) {
  room_.erase("c");
  EXPECT_THAT(spread(), AllOf(HasSubstr("zone c"), HasSubstr("InsufficientCpus")));
  EXPECT_EQ(instances_, 6U);
}

TEST_F(CanarySpread, ScalesBackAfterAnError) {
  failures_ = 1;
  EXPECT_EQ(spread(), "timed out");
  EXPECT_EQ(instances_, 6U);
}

TEST_F(CanarySpread, SaysIfItCannotScaleBack) {
  failures_ = 2;
  EXPECT_THAT(spread(), HasSubstr("more than 6 instances"));
}

TEST_F(CanarySpread, GivesUpIfNoConstraintForcesTheMove) {
  constraints_ = R"([["@zone", "GROUP_BY"]])";
  room_["b"] = 100;
  EXPECT_THAT(spread(), HasSubstr("zone c"));
  EXPECT_EQ(instances_, 6U);
  EXPECT_EQ(writes_, 4);
}

TEST_F(CanarySpread, RespectsAConstraintThatSelectsZones) {
  constraints_ = R"([["@zone", "LIKE", "a|b"]])";
  EXPECT_EQ(spread(), "");
  EXPECT_EQ(writes_, 0);
}

TEST_F(CanarySpread, KillsNoTaskOfAnotherApp) {
  MarathonApp app;
  for (const char* const id : {"web.1", "web.2"}) app.tasks.emplace_back().id = id;
  placed_["a"] = {"web.1", "web.2", "database.1"};
  EXPECT_THAT(marathon::surplus_tasks(app, placed_, 1), ElementsAre("web.2"));
}

TEST_F(CanarySpread, LeavesACanaryOnEachHostOfAZone) {
  MarathonApp app;
  for (const char* const id : {"d1.first", "d1.second", "d2.only"}) {
    app.tasks.emplace_back().id = id;
    app.tasks.back().host = std::string(id, 2);
  }
  EXPECT_THAT(marathon::surplus_tasks(app, {{"d", {"d1.first", "d1.second", "d2.only"}}}, 2), ElementsAre("d1.second"));
}

TEST_F(CanarySpread, MissesOnlyZonesThatTheAppMayUse) {
  const Cluster regions = with_agents_in_four_zones();
  place();
  MarathonApp app;
  app.tasks.emplace_back().region = "east";
  EXPECT_THAT(marathon::find_shortage(regions, app, placed_, 6).zones, ElementsAre("c"));
  app.constraints.push_back({"@zone", "GROUP_BY", ""});
  EXPECT_THAT(marathon::find_shortage(regions, app, placed_, 6).zones, ElementsAre("c", "d"));
  EXPECT_THAT(marathon::find_shortage(regions, app, placed_, 2).zones, IsEmpty());
}

TEST_F(CanarySpread, LeavesRoomForTheInstancesOfALostZoneOrRegion) {
  EXPECT_EQ(marathon::most_per_zone(cluster_, 6), 3U);
  Cluster regions = with_agents_in_four_zones();
  EXPECT_EQ(marathon::most_per_zone(regions, 6), 2U);
  for (Node& node : regions.nodes) {
    if (node.zone == "c") node.region = "west";
  }
  EXPECT_EQ(marathon::most_per_zone(regions, 6), 3U);
}

}  // namespace
}  // namespace zq
