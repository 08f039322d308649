// What an inquiry spares, and with which inputs. Simulated repeats are in whole_run_test.cpp.
#include "controller/confirm/inquiry.h"

#include <gmock/gmock.h>

#include "controller/campaign/cluster_target.h"
#include "controller/confirm/same_inputs.h"
#include "controller/plan/safety/limits.h"
#include "controller/run/platform.h"
#include "controller/survive/url_services.h"

namespace zq {
namespace {

class InquiryInputs : public testing::Test {
 protected:
  InquiryInputs() {
    original_.plan.faults.push_back({.kind = "partition", .phase = "fault", .packets = true, .nodes = {"a1"}});
    failure_.diagnosis.stage.has_fault = true;
    failure_.diagnosis.suspects.push_back(
        {.peer = {"a1", "dnsmasq"}, .to = {SocketKind::kUdp, "10.66.1.1", 53}, .crosses_fault = true});
  }

  [[nodiscard]] Inquiry inquiry() const { return {original_, failure_}; }

  RecordedRun original_;
  ExplainedFailure failure_;
};

TEST_F(InquiryInputs, SpareOnePortOfOneAddress) {
  const RunOptions options = inquiry().options_for({0}, {});
  ASSERT_EQ(options.repeat->spared.size(), 1U);
  EXPECT_EQ(options.repeat->spared[0].to_string(), "udp port 53 address 10.66.1.1");
  EXPECT_FALSE(options.setup.empty());
  EXPECT_TRUE(inquiry().options_for({}, {}).repeat->spared.empty());
}

TEST_F(InquiryInputs, LeaveOutSuspectsWithoutAPathOfTheirOwn) {
  std::vector<Suspect>& suspects = failure_.diagnosis.suspects;
  suspects.resize(5, Suspect(suspects[0]));
  suspects[1].inbound = true;
  suspects[2].to.port = 0;
  suspects[3].to.port = 3;
  suspects[3].kind = CauseKind::kOverload;
  suspects[4].to.port = 4;
  suspects[4].crosses_fault = false;
  EXPECT_THAT(inquiry().candidates(), testing::ElementsAre(0U));
}

TEST_F(InquiryInputs, SpareAPodOnlyIfTrafficWouldStillReachIt) {
  Suspect& suspect = failure_.diagnosis.suspects[0];
  suspect.via = "kube-dns";
  EXPECT_TRUE(inquiry().candidates().empty());
  suspect.alternatives = {"b1"};
  EXPECT_FALSE(inquiry().candidates().empty());
  failure_.diagnosis.has_requests = false;
  EXPECT_TRUE(inquiry().candidates().empty());
}

TEST_F(InquiryInputs, HaveNothingToSpareOnANodeThatIsDown) {
  original_.plan.faults[0].processes = true;
  EXPECT_EQ(inquiry().state().outcome, SparingOutcome::kNotTestable);
}

TEST_F(InquiryInputs, HaveNothingToSpareAfterTheHeal) {
  failure_.diagnosis.stage.has_fault = false;
  EXPECT_EQ(inquiry().state().outcome, SparingOutcome::kNotTestable);
}

TEST_F(InquiryInputs, IncludeThePlacementOfApps) {
  const MonoTime start = mono_from_ns(1);
  original_.run.fault_mono_ns = to_ns(start);
  for (const char* state : {"running", "running", "pending"}) {
    original_.series.push_back({.signal = "app.instances",
                                .labels = {{"app", "web"}, {"zone", "a"}, {"state", state}},
                                .segments = {Segment{start, start, 2.0}}});
  }
  const RunOptions options = inquiry().options_for({}, {});
  EXPECT_THAT(options.repeat->roles, testing::ElementsAre(HeldRole{"web", "a", 2}));
}

TEST_F(InquiryInputs, IncludeTheNamespace) {
  original_.run.setup.insert({SetupKind::kOption, kNamespaceOption, "shop"});
  Cluster cluster;
  cluster.name = original_.run.cluster_name;
  cluster.systems.emplace_back().traits.pods = true;
  EXPECT_THAT(cluster_to_repeat(original_.run, cluster).value().systems[0].namespaces, testing::ElementsAre("shop"));
}

TEST_F(InquiryInputs, TheSuggestedOptionsAllowTheRepeat) {
  RunRecord& run = original_.run;
  run.cluster_text = R"(name = "prod"
[[region]]
name = "local"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["agent"], addresses = ["10.66.1.1"], agent = "10.66.1.1:7667" }]
)";
  run.cluster_path = "prod.toml";
  EXPECT_EQ(options_to_repeat(run, "prod"), "-c prod");
  run.cluster_path = "context:prod";
  run.plan_json = R"({"blast": {"zones_cut": ["a"], "evicting": ["kubernetes"], "quorum_at_risk": []}})";
  EXPECT_EQ(options_to_repeat(run, "prod"), "-c prod --allow sparing --allow evictions");
}

TEST(SparingFlag, CountsOnlyWithoutAClusterFile) {
  for (const bool has_file : {true, false}) {
    Cluster cluster;
    cluster.has_file = has_file;
    EXPECT_FALSE(check_sparing_allowed(cluster));
    ASSERT_TRUE(add_limit_flags(cluster, {.sparing = true}));
    EXPECT_NE(check_sparing_allowed(cluster).has_value(), has_file);
  }
}

TEST_F(InquiryInputs, AreTheClusterUrlsAndParametersOfTheRun) {
  RunRecord& run = original_.run;
  run.cluster_name = "prod";
  run.setup.insert({SetupKind::kOption, kUrlOption, "http://shop/ http://cart/"});
  run.setup.insert({SetupKind::kParameter, "pool", "4"});
  Cluster cluster;
  EXPECT_FALSE(cluster_to_repeat(run, cluster));
  cluster.name = "prod";
  EXPECT_EQ(cluster_to_repeat(run, cluster).value().services.size(), 2U);
  EXPECT_TRUE(check_same_parameters(run, {SetupPart{SetupKind::kParameter, "pool", "4"}}));
  EXPECT_FALSE(check_same_parameters(run, {SetupPart{SetupKind::kParameter, "pool", "8"}}));
  run.setup.insert({SetupKind::kOption, kUrlOption, "http://shop/?sig=[redacted]"});
  EXPECT_FALSE(cluster_to_repeat(run, cluster));
}

}  // namespace
}  // namespace zq
