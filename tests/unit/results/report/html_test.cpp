#include "results/report/html.h"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "results/records/gate_records.h"
#include "results/store/connections.h"
#include "results/store/logs.h"
#include "results/verdict/expectations/judge.h"
#include "tests/support/golden.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using nlohmann::json;
using testing::HasSubstr;
using testing::Not;

class HtmlTest : public test::ResultsTest {
 protected:
  static constexpr std::int64_t kSecond = 1'000'000'000;
  static constexpr std::int64_t kFault = 110 * kSecond;  // T

  // Node b1 is cut from a1 for 30 s; an instance on each answers.
  RunId recorded(const std::string& name = "b1") {
    const RunId id = begin();
    RunRecord run = record();
    run.id = id;
    run.fault_mono_ns = kFault;
    run.plan_json = plan(name);
    EXPECT_TRUE(store().update_run(run));
    EXPECT_TRUE(store().put_phases(
        id, std::vector<PhaseRecord>{
                {"baseline", -10 * kSecond, 0, 100 * kSecond, kFault},
                {"partition", 0, 30 * kSecond, kFault, kFault + 30 * kSecond},
                {"recovery", 30 * kSecond, 60 * kSecond, kFault + 30 * kSecond, kFault + 60 * kSecond}}));
    EXPECT_TRUE(store().put_nodes(id, std::vector<NodeRecord>{node("a1", "a", 0), node(name, "b", 1)}));
    EXPECT_TRUE(store().put_verdicts(id, std::vector<Check>{verdict()}));
    FaultEvidenceRecord evidence;
    evidence.node = "a1";
    evidence.reported.set_from_mono_ns(kFault);
    evidence.reported.set_until_mono_ns(kFault + 30 * kSecond);
    evidence.reported.set_dropped_packets(500);
    EXPECT_TRUE(store().put_evidence(id, std::vector{evidence}));
    EXPECT_TRUE(store().add_paths(
        id, std::vector<PathRecord>{{"during:partition", "a1", name, "10.66.0.1", true, 600, 0, 600, 0, 0, 0}}));
    EXPECT_TRUE(store().add_event(id, {kFault, EventKind::kPhase, "", "partition"}));
    for (const auto& [at, value] : std::map<double, double>{{100, 1}, {101.5, 1}, {102, 1}, {140.25, 0}}) {
      EXPECT_TRUE(add(id, answer(name, "b", at, value), std::chrono::seconds(60)));
    }
    EXPECT_TRUE(add(id, answer("a1", "a", 100, 1), std::chrono::seconds(60)));
    EXPECT_TRUE(store().finish_run(id, RunVerdict::kPassed, ""));
    return id;
  }

  static std::string plan(const std::string& name) {
    const auto group = [](int number, const std::string& node) {
      const json segment = {
          {"from_ns", 0}, {"until_ns", 30 * kSecond}, {"scope", json::object()}, {"treatment", "drop"}};
      return json{{"group", number},
                  {"nodes", {node}},
                  {"schedule", {{{"direction", "egress"}, {"peer", 1 - number}, {"segments", {segment}}}}}};
    };
    return json{{"groups", {group(0, "a1"), group(1, name)}},
                {"faults",
                 {{{"kind", "partition"},
                   {"phase", "partition"},
                   {"index", 0},
                   {"packets", true},
                   {"processes", false},
                   {"nodes", {"a1", name}},
                   {"hit", {name}},
                   {"requests", json::array()},
                   {"from_ns", 0},
                   {"until_ns", 30 * kSecond}}}},
                {"impairments", json::array()},
                {"phases", json::array()},
                {"processes", json::array()},
                {"selections", json::object()},
                {"address_map", {{{"group", 0}, {"prefix", "10.66.0.1"}}}}}
        .dump();
  }

  static NodeRecord node(const std::string& name, const std::string& zone, std::uint32_t group) {
    NodeRecord result;
    result.name = name;
    result.zone = zone;
    result.group = group;
    result.roles = "agent";
    result.addresses = "10.66.0.1";
    result.dump_before = "eth0: qdisc noqueue\n";
    result.dump_after = group == 0 ? result.dump_before : "eth0: qdisc fq\n";
    return result;
  }

  static Check verdict() {
    Check verdict;
    verdict.expectation = "copies-elsewhere";
    verdict.title = "copies ran in other zones";
    verdict.during = "partition";
    verdict.verdict = VerdictKind::kConfirmed;
    verdict.code = VerdictCode::kHeld;
    verdict.rules = kJudgeRules;
    verdict.unit = "s";
    verdict.measured = 12.25;
    verdict.bound = 40;
    return verdict;
  }

  static Sample answer(const std::string& node, const std::string& zone, double at, double value) {
    return {.signal = "app.answers",
            .labels = {{"app", "web"}, {"instance", "on-" + zone}, {"node", node}, {"zone", zone}},
            .at = MonoTime{from_seconds(at)},
            .value = value};
  }

  std::string page(RunId run) { return render_html(store(), run).value_or("no page"); }
  static std::string data_text(const std::string& page) {
    const std::string_view begin = "type=\"application/json\">";
    const std::size_t from = page.find(begin) + begin.size();
    return page.substr(from, page.find("</script>", from) - from);
  }
};

TEST_F(HtmlTest, GoldenDataForTheWebPagesTests) {
  json data = json::parse(data_text(page(recorded())));
  data["zonequake_version"] = "0";
  data["schema_version"] = 0;
  data["run"]["ended_wall_ns"] = nullptr;
  test::expect_golden("written.json", data.dump(1) + "\n", "results/report/web/test");
}

TEST_F(HtmlTest, NamesNeverBecomeMarkup) {
  const std::string evil = "</script><script>alert(1)</script><!--";
  const std::string text = page(recorded(evil));
  EXPECT_THAT(text, Not(HasSubstr("alert(1)</script>")));
  EXPECT_EQ(json::parse(data_text(text))["nodes"][1]["name"], evil);
}

TEST_F(HtmlTest, LeavesOutWhatIsNotDrawn) {
  const RunId run = recorded();
  Sample other = answer("a1", "a", 100, 1);
  for (const char* const signal : {"app.instances", "net.rtt_ms"}) {
    other.signal = signal;
    ASSERT_TRUE(add(run, other));
  }
  EXPECT_EQ(json::parse(data_text(page(run)))["series"].size(), 2);
}

TEST_F(HtmlTest, HasTheDependencyMapAndTheLogs) {
  const RunId run = recorded();
  RecordedConnections connections;
  connections.samples.push_back({.node = "a1"});
  connections.groups.push_back({.node = "a1", .owner = "app", .port = 80, .peer_node = "b1", .dropped = 3});
  ASSERT_TRUE(put_connections(store(), run, connections));
  RecordedLogs logs;
  logs.excerpts.push_back({.node = "a1", .source = "/home/ann/app.log"});
  ASSERT_TRUE(put_logs(store(), run, logs));
  EXPECT_THAT(json::parse(data_text(page(run)))["logs"]["excerpts"], testing::IsEmpty());
  json data = json::parse(data_text(render_html(store(), run, LogDetail::kWhole).value()));
  EXPECT_EQ(data["dependency_map"]["dependencies"][0]["routes"][0],
            json({{"from", "a"}, {"to", "b"}, {"crosses_fault", true}}));
  EXPECT_EQ(data["logs"]["excerpts"][0]["source"], "~/app.log");
}

TEST_F(HtmlTest, ThereIsNoPageOfNoRun) { EXPECT_EQ(render_html(store(), 99).error().code, ErrorCode::kNotFound); }

TEST(WithoutMachinePaths, KeepsWhatOthersCanUse) {
  EXPECT_EQ(without_machine_paths("/srv/zq/experiments/catalogue/x.toml"), "experiments/catalogue/x.toml");
  EXPECT_EQ(without_machine_paths("judged under /tmp/y.toml (sha256 0)"), "judged under y.toml (sha256 0)");
  EXPECT_EQ(without_machine_paths("ca = \"/home/ann/pki/ca.pem\"\nkey=/root/key"), "ca = \"~/pki/ca.pem\"\nkey=~/key");
  for (const char* const same : {"", "GET /state", "http://m1/root/x.toml", "experiments/x.toml", " a  b\n"}) {
    EXPECT_EQ(without_machine_paths(same), same);
  }
}

}  // namespace
}  // namespace zq
