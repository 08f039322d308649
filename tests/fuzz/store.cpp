// Fuzzes merging and displaying an untrusted results store. An input changes values of a valid store, or bytes of its
// file.
#include <SQLiteCpp/SQLiteCpp.h>

#include <set>
#include <vector>

#include "results/report/html.h"
#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/report.h"
#include "results/report/run_csv.h"
#include "results/report/run_json.h"
#include "results/report/run_report.h"
#include "results/store/run_copy.h"
#include "tests/fuzz/fuzz.h"

namespace zq {
namespace {

template <class T>
T value_of(Result<T> result) {
  fuzz::require(result.has_value(), result ? "" : result.error().message);
  return std::move(*result);
}
void check(const Status& status) { fuzz::require(status.has_value(), status ? "" : status.error().message); }

// A run with something of everything.
std::string sound_store() {
  Store store = value_of(Store::in_memory());
  RunRecord record;
  record.title = "t";
  record.cluster_text = "name = \"c\"\n";
  record.plan_json = R"({"selections": {}, "phases": [], "blast": {"zones_cut": ["a"]}})";
  record.labels = {{"release", "7"}};
  record.variables = {{"replicas", 3}};
  record.versions = {{"etcd", "3.5"}};
  record.fault_mono_ns = 5;
  const RunId run = value_of(store.begin_run(record));
  const NodeRecord node{.name = "a1",
                        .zone = "a",
                        .region = "r",
                        .roles = "master",
                        .addresses = "10.66.1.1",
                        .kernel = "6.1",
                        .agent_version = "1",
                        .boot_id = "b",
                        .dump_before = "",
                        .dump_after = "",
                        .capabilities = R"([{"name": "x", "present": true}])"};
  check(store.put_nodes(run, {&node, 1}));
  const std::vector<PhaseRecord> phases{{"baseline", -5, 0, 1, 5}, {"cut", 0, 9, 5, 14}};
  check(store.put_phases(run, phases));
  FaultEvidenceRecord evidence{.node = "a1", .requested = "drop"};
  evidence.reported.set_dropped_packets(3);
  check(store.put_evidence(run, {&evidence, 1}));
  const QueueRecord queue{.node = "a1", .requested = "delay 50ms"};
  check(store.put_queues(run, {&queue, 1}));
  const PathRecord path{.stage = "before", .from = "a1", .to = "b1", .address = "10.66.2.1"};
  check(store.add_paths(run, {&path, 1}));
  const MeasurementRecord measurement{
      .stage = "before", .from = "a1", .to = "b1", .address = "10.66.2.1", .quantity = "delay_ms"};
  check(store.add_measurements(run, {&measurement, 1}));
  check(store.put_process(run, {.node = "a1", .step = "kill", .target = "x.service"}));
  check(store.add_event(run, {7, EventKind::kNote, "a1", "x"}));
  const Check verdict{.expectation = "e",
                      .definition = "always x == 1",
                      .verdict = VerdictKind::kRefuted,
                      .unit = "s",
                      .evidence = "x",
                      .title = "t",
                      .during = "cut",
                      .measured = 3,
                      .bound = 1,
                      .margin = -2};
  check(store.put_verdicts(run, {&verdict, 1}));
  const Sample sample{"master.up", {{"node", "a1"}}, mono_from_ns(6), 1};
  const Store::SeriesSample reported{&sample, std::chrono::seconds(3)};
  check(store.add_samples(run, {&reported, 1}));
  check(store.finish_run(run, RunVerdict::kFailed, "x"));
  return value_of(store.bytes());
}

struct Column {
  std::string table, name;
};

std::vector<Column> columns_of(SQLite::Database& database) {
  std::vector<Column> columns;
  SQLite::Statement all(database,
                        "SELECT m.name, c.name FROM sqlite_schema m, pragma_table_info(m.name) c "
                        "WHERE m.type = 'table' AND m.name NOT LIKE 'sqlite_%' ORDER BY 1, 2");
  while (all.executeStep()) columns.push_back({all.getColumn(0), all.getColumn(1)});
  return columns;
}

// Values that the schema forbids are left out, as no store could have them.
void change_values(Store& store, fuzz::Input& input) {
  SQLite::Database& database = store.database();
  static const std::vector<Column> kColumns = columns_of(database);
  while (!input.empty()) {
    const Column& column = kColumns[input.byte() % kColumns.size()];
    const std::uint8_t size = input.byte();
    const std::string value = input.bytes(size & 0x7fU);
    try {
      SQLite::Statement change(database, "UPDATE OR IGNORE \"" + column.table + "\" SET \"" + column.name + "\" = ?");
      if (size == 0) {
        change.bind(1);
      } else if ((size & 0x80U) != 0) {
        change.bind(1, static_cast<std::int64_t>(std::strtoll(value.c_str(), nullptr, 10)));
      } else {
        change.bind(1, value);
      }
      change.exec();
    } catch (const SQLite::Exception&) {
    }
  }
}

void show(const Store& store, RunId run) {
  (void)export_json(store, run);
  (void)render_csv(store, run);
  (void)render_html(store, run);
  std::set<Section> all;
  for (const SectionInfo& section : sections()) all.insert(section.section);
  (void)render_run(store, run, all, {}, false, 100);
  const auto report = RunReport::load(store, run);
  if (!report) return;
  (void)junit_suite(*report);
  (void)render_markdown(*report);
}

}  // namespace
}  // namespace zq

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace zq;
  static const std::string kSound = sound_store();
  fuzz::Input input(data, size);
  const bool of_bytes = input.byte() % 2 == 1;
  std::string bytes = kSound;
  while (of_bytes && !input.empty()) {
    const std::size_t at = (input.byte() << 16 | input.byte() << 8 | input.byte()) % bytes.size();
    bytes[at] = static_cast<char>(input.byte());
  }
  auto foreign = Store::of_bytes("foreign", bytes);
  if (!foreign) return 0;
  if (!of_bytes) change_values(*foreign, input);
  Store own = value_of(Store::in_memory());
  (void)merge_runs(*foreign, own);
  const auto runs = own.runs({});
  if (!runs) return 0;
  for (const RunRecord& run : *runs) show(own, run.id);
  return 0;
}
