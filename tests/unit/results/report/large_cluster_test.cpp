// Reports of large clusters do not grow with the nodes, and name the outliers.
#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "results/records/digest.h"
#include "results/report/cluster_events.h"
#include "results/report/html.h"
#include "results/report/run_json.h"
#include "tests/unit/results/report/report_fixture.h"

namespace zq::test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

class LargeClusterTest : public ReportTest {
 protected:
  // The nodes n0, n1, ... alternate between the zones a and b.
  static std::vector<NodeRecord> nodes(std::uint32_t count) {
    std::vector<NodeRecord> all;
    for (std::uint32_t i = 0; i < count; ++i) all.push_back(node(fmt::format("n{}", i), i % 2 == 0 ? "a" : "b", i % 2));
    return all;
  }

  // Every node has the same records, except that n21 was not restored, n23 leaked, and a step failed on n25.
  RunId troubled(std::uint32_t count) {
    const RunId id = recorded();
    std::vector<NodeRecord> all = nodes(count);
    std::vector<PathRecord> paths;
    for (NodeRecord& node : all) {
      const std::string& name = node.name;
      node.capabilities = R"([{"name": "gate", "present": true}])";
      node.dump_after += name == "n21" ? "odd\n" : fmt::format("link veth{}\n", name);
      paths.push_back(path("during:partition", name, node.group == 0 ? "b1" : "a1", true, 9, name == "n23" ? 1 : 0));
      EXPECT_TRUE(store().add_event(id, {kFault, EventKind::kViolation, "", "lost " + name}));
      EXPECT_TRUE(
          store().add_event(id, finding_event(kFault, {FindingCode::kTrafficLeftOut, name + " had contact", name})));
      EXPECT_TRUE(store().put_process(id, {.node = name,
                                           .step = "kill",
                                           .target = "web",
                                           .planned_mono_ns = kFault,
                                           .done_mono_ns = kFault,
                                           .error = name == "n25" ? "denied" : ""}));
    }
    EXPECT_TRUE(store().put_nodes(id, all));
    EXPECT_TRUE(store().add_paths(id, paths));
    EXPECT_TRUE(store().finish_run(id, RunVerdict::kFailed, ""));
    return id;
  }
};

TEST_F(LargeClusterTest, RepeatsAreSaidOnceAndHideNoOtherCauseOrCode) {
  Findings findings;
  for (int i = 1; i < 100; i += 2) {
    const std::string name = fmt::format("n{}", i);
    findings.add({FindingCode::kHealFailed, fmt::format("{} (10.66.0.{}): timeout", name, i), name});
  }
  findings.add({FindingCode::kHealFailed, "n2 (10.66.0.2): timeout", "n2"});
  findings.add({FindingCode::kHealFailed, "n4 (10.66.0.4): denied", "n4"});
  findings.add({FindingCode::kNotRestored, "n6 (10.66.0.6): timeout", "n6"});
  EXPECT_THAT(Digest(nodes(100)).texts(findings, FindingEffect::kInvalid),
              ElementsAre("n1 (10.66.0.1): timeout (likewise on 51 nodes: n2 in zone a; all 50 in zone b)",
                          "n4 (10.66.0.4): denied", "n6 (10.66.0.6): timeout"));
  EXPECT_THAT(Digest(nodes(24)).merge(findings), SizeIs(findings.all().size()));
}

TEST_F(LargeClusterTest, NamesWithoutDigitsAndManyZonesStayShort) {
  std::vector<NodeRecord> all;
  std::vector<NodeMessage> messages;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    const std::string name = fmt::format("host-{}", letter);
    all.push_back(node(name, {letter}, 0));
    messages.push_back({fmt::format("{0}: cannot open /run/{0}.sock", name), name});
  }
  EXPECT_THAT(Digest(all).texts(messages), ElementsAre(HasSubstr("all 26 nodes")));
  messages.pop_back();
  EXPECT_THAT(Digest(all).texts(messages), ElementsAre(HasSubstr("in 20 more zones")));
}

TEST_F(LargeClusterTest, ShowAndThePageDoNotGrowButJsonHasEveryNode) {
  const RunId small = troubled(40), large = troubled(200);
  const std::string text = rendered(large, 80);
  EXPECT_LE(lines_of(text).size(), lines_of(rendered(small, 80)).size() + 5) << text;
  for (const char* outlier : {"n21", "n23", "n25"}) EXPECT_THAT(text, HasSubstr(outlier));
  EXPECT_THAT(text, ::testing::Not(HasSubstr("n27")));

  const nlohmann::json page = report_document(store(), large).value();
  const nlohmann::json small_page = report_document(store(), small).value();
  for (const char* key : {"paths", "events"}) EXPECT_EQ(page[key].size(), small_page[key].size());
  int sent = 0, leaked = 0;
  for (const nlohmann::json& path : page["paths"]) {
    if (path["stage"] != "during:partition") continue;
    sent += path["sent"].get<int>();
    leaked += path["received"].get<int>();
  }
  EXPECT_EQ(sent, 600 + 200 * 9);
  EXPECT_EQ(leaked, 1);
  EXPECT_THAT(run_json(store(), large).value(), HasSubstr("n27 had contact"));
}

TEST_F(LargeClusterTest, MembersThatChangeInTurnAreOneEvent) {
  RunReport report;
  report.nodes = nodes(100);
  MonoTime at = mono_from_ns(kFault);
  for (const NodeRecord& node : report.nodes) {
    at += std::chrono::seconds(2);
    report.series.push_back({.signal = node.name == "n50" ? "master.leads" : "process.up",
                             .labels = {{"node", node.name}, {"system", "db"}},
                             .stale_after = {},
                             .segments = {{{}, at, 1}, {at, at, 0}}});
  }
  const std::vector<ClusterEvent> events = cluster_events(report);
  ASSERT_THAT(events, SizeIs(3));
  EXPECT_THAT(events[1].nodes, SizeIs(99));
  EXPECT_THAT(events[2].nodes, ElementsAre("n50"));
}

}  // namespace
}  // namespace zq::test
