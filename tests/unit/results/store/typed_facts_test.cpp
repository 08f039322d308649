// Migrations of stores that earlier versions wrote.
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <nlohmann/json.hpp>
#include <ranges>

#include "results/records/gate_records.h"
#include "results/store/database.h"
#include "results/store/events.h"
#include "results/store/migrations.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using testing::ElementsAre;

// Otherwise a recorded run would get another verdict when it is judged again.
TEST(Migration, FormerCodesKeepTheirEffects) {
  const std::map<FindingEffect, std::vector<std::string>> former{
      {FindingEffect::kInvalid,
       {"probe-leak", "counters-missing", "gate-leak", "fault-mistimed", "nothing-dropped", "flap-never-opened",
        "packets-not-delayed", "queue-overflow", "fresh-contact", "step-late", "steps-not-reported", "quorum-not-seen",
        "service-not-ready", "check-never-healthy", "agent-violation", "clock-jump", "system-not-ready"}},
      {FindingEffect::kInconclusive,
       {"path-not-probed", "too-few-samples", "throughput-not-measured", "undeclared-target", "gateway-not-lost",
        "pod-never-lost"}},
      {FindingEffect::kUnproven,
       {"unlisted-member", "undeclared-relay", "unreadable-packets", "tunnel-not-impaired", "multicast-not-filtered",
        "ambiguous-address", "shared-address-not-impaired", "interface-without-gate", "slow-stop"}},
      {FindingEffect::kNote,
       {"undeclared-address", "externals-not-separated", "exempt-contact", "unit-not-enabled", "unsynced-writes-kept"}},
      {FindingEffect::kAborted, {"guard-broken"}},
  };
  const test::TemporaryDirectory directory;
  const std::string path = directory.file("old.db");
  {
    auto old = open_database(path, migrations().first(25));
    ASSERT_TRUE(old) << old.error().message;
    for (const std::string& name : former | std::views::values | std::views::join) {
      (*old)->exec(fmt::format(R"sql(
        INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, cluster_path, cluster_text,
            plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, verdict, reason, controller_pid,
            controller_start_ticks, boot_id, end_cause)
          VALUES ('', '', '', '', '', '', '', '{{}}', 1, 1, 1, 'aborted', '', 1, 1, 'b', '{}'))sql",
                               name));
    }
  }
  const auto store = Store::open(path);
  ASSERT_TRUE(store) << store.error().message;
  RunId run = 0;
  for (const auto& [effect, names] : former) {
    for (const std::string& name : names) {
      const FindingCode code = store->run(++run).value().end_cause.value();
      EXPECT_NE(code, FindingCode::kUnknownFinding) << name;
      EXPECT_EQ(type_of(code).effect, effect) << name;
    }
  }
}

TEST(Migration, SentencesBecomeValuesAndVerdictsStay) {
  const test::TemporaryDirectory directory;
  const std::string path = directory.file("old.db");
  {
    auto old = open_database(path, migrations().first(5));
    ASSERT_TRUE(old) << old.error().message;
    (*old)->exec(R"sql(
      INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, cluster_path,
          cluster_text, plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, verdict, reason,
          controller_pid, controller_start_ticks, boot_id)
        VALUES ('', '', '', '', '', '', '',
          '{"phases": [{"name": "baseline", "until_ns": 0}, {"name": "slow", "until_ns": 9}],
            "impairments": [{"text": "delay 50ms +-5ms normal, rate 8Mbit/s"}],
            "processes": [{"what": "kill", "nodes": ["b1"], "at_ns": 2, "undo_at_ns": 9}],
            "groups": [{"programme": [{"segments": [
              {"treatment": "impair", "impairment": 0, "from_ns": 0, "until_ns": 9}]}]}]}',
          1, 1, 1, 'aborted', 'the limit abort_if = "x" was reached', 1, 1, 'b');
      INSERT INTO events (run, at_mono_ns, kind, node, text) VALUES
        (1, 1, 'fault', '', 'all nodes armed by prod-7-8; address book 12'),
        (1, 2, 'unproven', '', 'no packet from {a1} to {b1} met ''drop'', so nothing proves it'),
        (1, 3, 'unproven', '', 'something else'),
        (1, 4, 'inconclusive', '', 'something else'),
        (1, 5, 'invalid', '', 'during:x: 3 packets arrived on a1 -> b1, which is cut'),
        (1, 6, 'judged', '', 'judged again under a.toml (sha256 ' || hex(zeroblob(32)) || '): a -> b');
      INSERT INTO verdicts (run, position, expectation, page, predicted, verdict, unit, evidence) VALUES
        (1, 0, 'a', '', 'never sum(a.ok) < 1', 'confirmed', '', 'it held, but for 2 violations'),
        (1, 1, 'b', '', 'sum(a.ok) == 1 within 5s', 'refuted', 's', 'never'),
        (1, 2, 'c', '', 'the first of p, q, r, s without: always sum(a.ok) == 1', 'found', '',
         'unknown in p: "x"; held in q, r; did not hold in s: it was 0; at worst 0'),
        (1, 3, 'd', '', 'the first of p without: always sum(a.ok) == 1', 'found', '', 'unknown in p: x');
    )sql");
  }
  const auto store = Store::open(path);
  ASSERT_TRUE(store) << store.error().message;
  const RunRecord run = store->run(1).value();
  EXPECT_EQ(run.verdict, RunVerdict::kAborted);
  EXPECT_EQ(run.end_cause, FindingCode::kAbortLimit);
  EXPECT_EQ(run.session, "prod-7-8");
  const nlohmann::json faults = nlohmann::json::parse(run.plan_json).at("faults");
  ASSERT_EQ(faults.size(), 2U);
  EXPECT_EQ(faults[0].at("requests").dump(), R"(["delay","rate"])");
  EXPECT_EQ(faults[1].at("kind").dump() + faults[1].at("phase").dump(), R"("kill""slow")");

  const std::vector<EventRecord> events = store->events(1).value();
  EXPECT_THAT(findings_in(events).codes(), ElementsAre(FindingCode::kFaultNotHit, FindingCode::kUnknownFinding,
                                                       FindingCode::kUnknownFinding, FindingCode::kPartitionLeak));
  EXPECT_EQ(events.back().text, "judged again under a.toml: a -> b");
  EXPECT_EQ(events.back().detail, "sha256 " + std::string(64, '0'));

  std::vector<std::string> verdicts;
  for (const Check& verdict : store->verdicts(1).value_or(std::vector<Check>{})) {
    verdicts.push_back(fmt::format("{} {} {}|{}|{}|{} {} {} {}", verdict.rules, to_string(verdict.verdict),
                                   to_string(verdict.code), to_string(verdict.kind), verdict.condition,
                                   verdict.violations, verdict.among.size(), fmt::join(verdict.held_in, "+"),
                                   verdict.failed_in));
  }
  EXPECT_THAT(
      verdicts,
      ElementsAre("1 confirmed held|never|sum(a.ok) < 1|2 0  ", "1 refuted never-held|eventually|sum(a.ok) == 1|0 0  ",
                  "1 found searched|always|sum(a.ok) == 1|0 4 q+r s", "1 found searched|always|sum(a.ok) == 1|0 1  "));
}

TEST(Migration, OldNamesBecomeStandardTerms) {
  const test::TemporaryDirectory directory;
  const std::string path = directory.file("old.db");
  {
    auto old = open_database(path, migrations().first(7));
    ASSERT_TRUE(old) << old.error().message;
    (*old)->exec(R"sql(
      INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, cluster_path,
          cluster_text, plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, verdict,
          controller_pid, controller_start_ticks, boot_id)
        SELECT '', '', '', '', '', '', '', column1, 1, 1, 1, 'passed', 1, 1, 'b' FROM (VALUES
          ('{"groups": [{"programme": [1], "external_programme": [2]}], "address_book": [3],
             "severed_from_ns": {"a1": 4}, "selections": {"programme": []}}'), (''));
      INSERT INTO queues (run, node, asked, rate_bps, told)
        VALUES (1, 'a1', 'delay 5ms', 0, '{"lane": "netem"}');
      INSERT INTO events (run, at_mono_ns, kind, node, text) VALUES
        (1, 1, 'timer', '', ''), (1, 2, 'strangers', '', ''), (1, 3, 'unwell', '', ''),
        (1, 4, 'unwell-at-end', '', '');
    )sql");
  }
  const auto store = Store::open(path);
  ASSERT_TRUE(store) << store.error().message;
  EXPECT_EQ(nlohmann::json::parse(store->run(1).value().plan_json), nlohmann::json::parse(R"({
      "groups": [{"schedule": [1], "external_schedule": [2]}], "address_map": [3],
      "disconnected_from_ns": {"a1": 4}, "selections": {"programme": []}})"));
  EXPECT_EQ(store->run(2).value().plan_json, "");

  const QueueRecord queue = store->queues(1).value().at(0);
  EXPECT_EQ(queue.requested, "delay 5ms");
  EXPECT_EQ(queue.reported.shaping_device(), "netem");

  const std::vector<EventRecord> events = store->events(1).value();
  std::vector<EventKind> kinds;
  for (const EventRecord& event : events) kinds.push_back(event.kind);
  EXPECT_THAT(kinds, ElementsAre(EventKind::kBound, EventKind::kExternalTraffic, EventKind::kUnhealthyBefore,
                                 EventKind::kUnhealthyAtEnd));
}

TEST(Migration, ExperimentsGetTheKeysOfClientsAndKeepTheirOtherWords) {
  const std::string other = "title = 'the workload of clients'\n[select]\nworkload = 'all'\nclients = 'all'\n";
  const std::vector<std::pair<std::string, std::string>> texts{
      {other, other},
      {other + "[[workload]]\nclients = ['reads']\n[[ \"workload\" ]]",
       other + "[[client]]\nalso = ['reads']\n[[ \"client\" ]]"},
      {"workload\t=[{ system = 'clients', clients   = [] }]", "client\t=[{ system = 'clients', also   = [] }]"}};
  for (const auto& [stored, migrated] : texts) {
    const test::TemporaryDirectory directory;
    const std::string path = directory.file("old.db");
    {
      const auto old = open_database(path, migrations().first(7)).value();
      SQLite::Statement insert(*old, R"sql(
        INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, cluster_path,
            cluster_text, plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, verdict,
            controller_pid, controller_start_ticks, boot_id)
          VALUES ('', '', '', ?, '', '', '', '', 1, 1, 1, 'passed', 1, 1, 'b'))sql");
      insert.bind(1, stored);
      insert.exec();
    }
    EXPECT_EQ(Store::open(path).value().run(1).value().experiment_text, migrated);
  }
}

}  // namespace
}  // namespace zq
