#include "controller/cli/results_commands.h"

#include <openssl/sha.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <optional>
#include <ranges>
#include <set>

#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/result_files.h"
#include "controller/cli/run_series.h"
#include "controller/plan/refutable.h"
#include "controller/run/judging.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/deed.h"
#include "experiments/format/expression/signal.h"
#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/report.h"
#include "results/report/run_csv.h"
#include "results/report/run_json.h"
#include "results/server/server.h"
#include "results/store/identity.h"
#include "results/store/run_copy.h"

namespace zq {

namespace {

struct ResultsArguments {
  std::string database = default_db();
  std::string run = "last";
  std::string experiment;  // to judge under; empty: the recorded one
  std::vector<std::string> labels;
  std::string caveat;
  std::size_t limit = 50;
  std::set<Section> sections;
  std::string csv;  // the folder for them
  bool json = false, junit = false, markdown = false;
};

std::string sha256(std::string_view text) {
  std::array<std::uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  std::string hex;
  for (const std::uint8_t byte : digest) hex += fmt::format("{:02x}", byte);
  return hex;
}

Result<int> print_runs(const ResultsArguments& arguments) {
  RunFilter filter;
  filter.limit = arguments.limit;
  if (!arguments.caveat.empty()) filter.caveat = arguments.caveat;
  ZQ_TRY(filter.labels, parse_pairs(arguments.labels, "--label"));
  ZQ_TRY(const std::vector<RunRecord> runs, list_runs(arguments.database, filter));
  fmt::print("{}",
             arguments.json ? runs_json(runs) : render_runs(runs, wants_color(STDOUT_FILENO)));
  return kExitPassed;
}

Result<std::string> run_text(const Store& store, RunId run, const ResultsArguments& arguments) {
  if (arguments.json) return run_json(store, run);
  if (arguments.junit || arguments.markdown) {
    ZQ_TRY(const RunReport report, RunReport::load(store, run));
    return arguments.markdown ? render_markdown(report)
                              : junit_document(std::vector{junit_suite(report)});
  }
  return render_run(store, run, arguments.sections, own_invocation(arguments.database),
                    wants_color(STDOUT_FILENO));
}

Status print_run(const Store& store, RunId run, const ResultsArguments& arguments) {
  ZQ_TRY(const std::string text, run_text(store, run, arguments));
  fmt::print("{}", text);
  return {};
}

Result<int> show_run(const ResultsArguments& arguments) {
  ZQ_TRY(const Store store, open_results(arguments.database, {&arguments.run, 1}));
  ZQ_TRY(const RunId run, parse_run_id(store, arguments.run));
  ZQ_CHECK(print_run(store, run, arguments));
  return kExitPassed;
}

Result<int> print_export(const ResultsArguments& arguments) {
  ZQ_TRY(const Store store, open_results(arguments.database, {&arguments.run, 1}));
  ZQ_TRY(const RunId run, parse_run_id(store, arguments.run));
  if (arguments.csv.empty()) {
    ZQ_TRY(const std::string text, export_json(store, run));
    fmt::print("{}", text);
    return kExitPassed;
  }
  ZQ_TRY(const std::vector<CsvFile> files, render_csv(store, run));
  const std::filesystem::path folder = std::filesystem::absolute(arguments.csv);
  for (const CsvFile& file : files) ZQ_CHECK(write_results(folder / file.name, file.text));
  const auto name = [](const CsvFile& file) { return file.name; };
  fmt::print("run {} is in {}: {}\n", run, arguments.csv,
             fmt::join(files | std::views::transform(name), ", "));
  return kExitPassed;
}

// Judging replaces verdicts, so the record says under what, and what they were before.
EventRecord judged_event(const RunRecord& before, const Experiment& experiment, RunVerdict verdict,
                         const Judged& judged) {
  EventRecord event;
  // The instant is on the run's own clock, which a boot since then has started anew.
  const auto self = own_identity();
  event.at_mono_ns = self && self->boot_id == before.boot_id
                         ? to_ns(mono_now())
                         : before.started_mono_ns + (wall_now_ns() - before.started_wall_ns);
  event.kind = EventKind::kJudged;
  event.text = fmt::format("judged again under {}: {} -> {}", experiment.path,
                           to_string(before.verdict), to_string(verdict));
  event.detail = "sha256 " + sha256(experiment.text);
  if (verdict != judged.verdict) {
    event.text += fmt::format(" (its expectations alone: {})", to_string(judged.verdict));
  }
  return event;
}

// Judges the run where it is recorded; its verdict from now on.
Result<RunVerdict> judge_in(Store& store, const RunRecord& record, const Experiment& experiment) {
  ZQ_TRY(const std::vector<Deviation> deviations, known_deviations());
  ZQ_TRY(const Judged judged, judge_recorded(store, record.id, experiment, deviations));
  // An invalid or aborted run says nothing about the cluster, however it is judged.
  const bool counts = says_something(record.verdict);
  const RunVerdict verdict = counts ? judged.verdict : record.verdict;
  const auto write = [&]() -> Status {
    ZQ_CHECK(store.put_verdicts(record.id, judged.records));
    ZQ_CHECK(store.add_event(record.id, judged_event(record, experiment, verdict, judged)));
    return counts ? store.finish_run(record.id, verdict, judged.reason) : Status{};
  };
  ZQ_CHECK(store.write_at_once(write));
  return verdict;
}

Result<Store> open_to_judge(const std::string& db) {
  if (!ResultsServer::is_address(db)) return Store::open(db);
  return fail(ErrorCode::kInput,
              "judge it where it was recorded, and zonequake push brings it to the server");
}

// A verdict, and the store that has the run with it.
struct NewVerdict {
  RunVerdict verdict;
  Store store;
};

Result<NewVerdict> judge_recorded_run(const std::string& db, const RunRecord& record,
                                      const Experiment& experiment) {
  ZQ_TRY(Store store, open_to_judge(db));
  ZQ_TRY(const RunVerdict verdict, judge_in(store, record, experiment));
  return NewVerdict{verdict, std::move(store)};
}

// The copy is gone with this command.
Result<NewVerdict> judge_copy(const Store& recorded, const RunRecord& record,
                              const Experiment& experiment) {
  ZQ_TRY(Store copy, Store::in_memory());
  ZQ_CHECK(copy_run(recorded, record.id, copy, record.id));
  ZQ_TRY(const RunVerdict verdict, judge_in(copy, record, experiment));
  return NewVerdict{verdict, std::move(copy)};
}

bool asks_for_own_signal(const Expectation& expectation) {
  return !expectation.condition.empty() &&
         std::ranges::any_of(expectation.condition.signals(),
                             [](const std::string& name) { return own_signal(name).has_value(); });
}

// Refuses the predictions that the run's plan would have refused.
Status check_refutable_by(const Store& store, const RunRecord& record,
                          const Experiment& experiment) {
  ZQ_TRY(const std::vector<PhaseRecord> recorded, store.phases(record.id));
  std::vector<PlannedPhase> phases;
  phases.reserve(recorded.size());
  for (const PhaseRecord& phase : recorded) {
    phases.push_back({.name = phase.name,
                      .from = Nanos{phase.planned_from_ns},
                      .until = Nanos{phase.planned_until_ns}});
  }
  // The cluster file of an old run may be unreadable today, so it is read only where it matters.
  Cluster cluster;
  if (std::ranges::any_of(experiment.expectations, asks_for_own_signal)) {
    ZQ_TRY(cluster, parse_cluster_offline(record.cluster_text, record.cluster_path));
  }
  return check_refutable(experiment, phases, cluster.signals);
}

Result<int> judge_again(const ResultsArguments& arguments) {
  const std::string& db = arguments.database;
  std::optional<Store> recorded;
  ZQ_TRY(recorded, open_results(db, {&arguments.run, 1}));
  ZQ_TRY(const RunId id, parse_run_id(*recorded, arguments.run));
  ZQ_TRY(const RunRecord record, recorded->run(id));
  if (record.verdict == RunVerdict::kRunning) {
    return fail(ErrorCode::kRefused, "run {} cannot be judged: {}", id,
                record.goes_on() ? "it is still going on" : record.reason);
  }
  Experiment experiment;
  if (arguments.experiment.empty()) {
    ZQ_TRY(experiment, parse_experiment(record.experiment_text, record.experiment_path));
  } else {
    ZQ_TRY(const std::string path, find_experiment(arguments.experiment));
    ZQ_TRY(experiment, load_with_warnings(path));
    if (const auto place = find_other_deed(record.experiment_text, experiment)) {
      return fail(ErrorCode::kInput,
                  "{}: this is not what was done in run {}. Only its predictions can be replaced: "
                  "other phases, faults, workloads and selections need a new run",
                  place->to_string(), id);
    }
    ZQ_CHECK(check_refutable_by(*recorded, record, experiment));
  }
  // While another process writes to a file, SQLite lets none write to it that has it open to read.
  if (!ResultsServer::is_address(db)) recorded.reset();
  Result<NewVerdict> judged = judge_recorded_run(db, record, experiment);
  if (!judged) {
    // A user who may not write, or has no room for it, gets an answer all the same.
    const Error why = judged.error();
    if (!recorded) {
      ZQ_TRY(recorded, Store::open_to_read(db));
    }
    ZQ_TRY(judged, judge_copy(*recorded, record, experiment));
    fmt::print(stderr, "zonequake: this verdict is not recorded: {}\n", why.message);
  }
  ZQ_CHECK(print_run(judged->store, id, arguments));
  return exit_code_of(judged->verdict);
}

}  // namespace

void add_results_commands(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<ResultsArguments>();
  const auto add = [&](const char* name, const char* what,
                       Result<int> (*work)(const ResultsArguments&)) {
    CLI::App* command = app.add_subcommand(name, what);
    command->add_option("--db", arguments->database, kResultsHelp)->capture_default_str();
    on_call(command, arguments, exit_code, work, report_results_error);
    return command;
  };
  CLI::App* runs = add("runs", "List recorded runs, newest first", print_runs);
  runs->footer(
      "Clusters and labels are shown where the terminal has room for them; --json has all.");
  runs->add_option("--label,-l", arguments->labels,
                   "KEY=VALUE: only runs with this label; several must all match")
      ->allow_extra_args(false);
  runs->add_option("--caveat", arguments->caveat, "Only runs of this caveat, like T1-C2");
  runs->add_option("--limit", arguments->limit, "At most so many")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  runs->add_flag("--json", arguments->json, "As a JSON array");

  CLI::App* show =
      add("show", "Show a run on one screen, or the parts that are asked for", show_run);
  show->add_option("run", arguments->run, "Number of the run, or 'last'")->capture_default_str();
  for (const SectionInfo& one : sections()) {
    show->add_flag_callback(
        fmt::format("--{}", one.name),
        [arguments, section = one.section] { arguments->sections.insert(section); },
        fmt::format("Show {}", one.contents));
  }
  show->add_flag_callback(
      "--all",
      [arguments] {
        for (const SectionInfo& one : sections()) arguments->sections.insert(one.section);
      },
      "Show all of these");
  CLI::Option* const json =
      show->add_flag("--json", arguments->json, "As JSON, without samples and texts (see export)");
  CLI::Option* const junit =
      show->add_flag("--junit", arguments->junit, "As JUnit's XML, for the test reports of CI");
  show->add_flag("--markdown", arguments->markdown, "As Markdown, for pull requests")
      ->excludes(json, junit);
  junit->excludes(json);

  CLI::App* exported =
      add("export", "Write a whole run as JSON or CSV, samples included", print_export);
  exported->footer(
      "CSV is for spreadsheets and pandas: observations, expectations, measurements, paths, phases and events, a "
      "file each. Columns that end in _utc are instants, and those that end in _s seconds, from the run's start "
      "where they are an instant. An observation is a value and from when to when it was seen; where there is no "
      "value, nobody could tell.\n\n"
      "Example:\n"
      "zonequake export last --csv run/");
  exported->add_option("run", arguments->run, "Number of the run, or 'last'")->required();
  exported->add_option("--csv", arguments->csv, "Write CSV files into this folder")
      ->excludes(
          exported->add_flag("--json", arguments->json, "Write JSON to the output, the default"));

  CLI::App* judge = add("judge", "Judge a recorded run again", judge_again);
  judge->footer(
      "Replaces the run's verdicts and records that it did, under what, and what the verdict was "
      "before. A run that is invalid, aborted or interrupted stays so. Who may only read the results gets a "
      "verdict that is not recorded.\n"
      "Exit code: 0 passed, 1 failed, 2 invalid or inconclusive, 3 aborted or interrupted, 64 bad "
      "input, 70 internal error.");
  judge->add_option("run", arguments->run, "Number of the run, or 'last'")->required();
  judge->add_option(
      "--experiment", arguments->experiment,
      "Judge under the predictions of this file, or name from the catalogue, which must do "
      "what the run did");
  judge->add_flag("--json", arguments->json, "The run as JSON, like show --json");
}

}  // namespace zq
