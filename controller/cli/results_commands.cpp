#include <fmt/ranges.h>
#include <openssl/sha.h>
#include <unistd.h>

#include <array>
#include <optional>
#include <set>

#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "controller/plan/refutable.h"
#include "controller/run/judging.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/action_difference.h"
#include "experiments/format/expression/signal.h"
#include "results/answer/stored_answer.h"
#include "results/report/junit.h"
#include "results/report/markdown.h"
#include "results/report/report.h"
#include "results/report/run_json.h"
#include "results/server/server.h"
#include "results/store/identity.h"
#include "results/store/run_copy.h"

namespace zq {

namespace {

struct ResultsArguments {
  std::string database = default_db();
  std::string run = "last";
  std::string experiment;  // if set, judge by this experiment, not the run's own
  bool save = false;       // store the new verdict
  std::vector<std::string> labels;
  std::size_t limit = 50;
  std::set<Section> sections;
  LogDetail logs = LogDetail::kMasked;
  bool json = false, junit = false, markdown = false;
};

std::string sha256(std::string_view text) {
  std::array<std::uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

Result<int> print_runs(const ResultsArguments& arguments) {
  RunFilter filter;
  filter.limit = arguments.limit;
  ZQ_TRY(filter.labels, parse_pairs(arguments.labels, "--label"));
  ZQ_TRY(const std::vector<RunRecord> runs, list_runs(arguments.database, filter));
  fmt::print("{}", arguments.json ? runs_json(runs) : render_runs(runs, wants_color(STDOUT_FILENO)));
  return kExitPassed;
}

Result<std::string> run_text(const Store& store, RunId run, const ResultsArguments& arguments) {
  if (arguments.json) return run_json(store, run, arguments.logs);
  if (arguments.junit || arguments.markdown) {
    ZQ_TRY(const RunReport report, RunReport::load(store, run));
    return arguments.markdown ? render_markdown(report) : junit_document(std::vector{junit_suite(report)});
  }
  return render_run(store, run, arguments.sections, own_invocation(arguments.database), wants_color(STDOUT_FILENO));
}

Status print_run(const Store& store, RunId run, const ResultsArguments& arguments) {
  ZQ_TRY(const std::string text, run_text(store, run, arguments));
  fmt::print("{}", text);
  return {};
}

Result<int> show_run(const ResultsArguments& arguments) {
  ZQ_TRY(const Store store, open_results(arguments.database, {&arguments.run, 1}));
  ZQ_TRY(const RunId run, parse_run_id(store, arguments.run));
  ZQ_RETURN_IF_ERROR(print_run(store, run, arguments));
  return kExitPassed;
}

// Re-evaluation replaces the verdicts, so this event records the experiment file used and the previous verdict.
EventRecord judged_event(const RunRecord& before, const Experiment& experiment, RunVerdict verdict) {
  EventRecord event;
  // Event times are on the run's monotonic clock. After a reboot that clock is reset, so use the wall clock.
  const auto self = own_identity();
  event.at_mono_ns = self && self->boot_id == before.boot_id
                         ? to_ns(mono_now())
                         : before.started_mono_ns + (wall_now_ns() - before.started_wall_ns);
  event.kind = EventKind::kJudged;
  event.text =
      fmt::format("judged again under {}: {} -> {}", experiment.path, to_string(before.verdict), to_string(verdict));
  event.detail = "sha256 " + sha256(experiment.text);
  return event;
}

Status replace_verdict(Store& store, const RunRecord& before, const Experiment& experiment,
                       const Judgement& judgement) {
  const auto replace = [&]() -> Status {
    ZQ_RETURN_IF_ERROR(put_judgement(store, before.id, judgement));
    ZQ_RETURN_IF_ERROR(store.add_event(before.id, judged_event(before, experiment, judgement.verdict)));
    return says_something(before.verdict) ? store.finish_run(before.id, judgement.verdict, judgement.reason) : Status{};
  };
  ZQ_RETURN_IF_ERROR(store.write_at_once(replace));
  return update_answer(store, before.id);
}

Status save_verdict(const std::string& db, const RunRecord& before, const Experiment& experiment,
                    const Judgement& judgement) {
  if (!judgement.damage.empty()) {
    return fail(ErrorCode::kInput, "cannot save a verdict for run {}: it was not evaluated", before.id);
  }
  if (ResultsServer::is_address(db)) {
    return fail(ErrorCode::kInput,
                "cannot change a run on a PostgreSQL server; judge it in the SQLite file that recorded it, and push "
                "that again");
  }
  ZQ_TRY(Store store, Store::open(db));
  return replace_verdict(store, before, experiment, judgement);
}

bool uses_own_signal(const Expectation& expectation) {
  return !expectation.condition.empty() &&
         std::ranges::any_of(expectation.condition.signals(),
                             [](const std::string& name) { return own_signal(name).has_value(); });
}

// Rejects expectations that could never fail in the recorded phases, as planning the run would have.
Status check_refutable_by(const Store& store, const RunRecord& record, const Experiment& experiment) {
  ZQ_TRY(const std::vector<PhaseRecord> recorded, store.phases(record.id));
  std::vector<PlannedPhase> phases;
  phases.reserve(recorded.size());
  for (const PhaseRecord& phase : recorded) {
    phases.push_back(
        {.name = phase.name, .from = Nanos{phase.planned_from_ns}, .until = Nanos{phase.planned_until_ns}});
  }
  // An old run's cluster file may no longer parse, so read it only if an expectation uses one of its [[signal]]s.
  Cluster cluster;
  if (std::ranges::any_of(experiment.expectations, uses_own_signal)) {
    ZQ_TRY(cluster, parse_cluster_offline(record.cluster_text, record.cluster_path));
  }
  return check_refutable(experiment, phases, cluster);
}

Result<int> judge_again(const ResultsArguments& arguments) {
  const std::string& db = arguments.database;
  ZQ_TRY(std::optional<Store> recorded, open_results(db, {&arguments.run, 1}));
  ZQ_TRY(const RunId id, parse_run_id(*recorded, arguments.run));
  ZQ_TRY(const RunRecord record, recorded->run(id));
  if (record.verdict == RunVerdict::kRunning) {
    return fail(ErrorCode::kRefused, "run {} cannot be judged: {}", id,
                record.goes_on() ? "it is still running" : record.reason);
  }
  Experiment experiment;
  if (arguments.experiment.empty()) {
    ZQ_TRY(experiment, parse_experiment(record.experiment_text, record.experiment_path, record.cluster_text));
  } else {
    ZQ_TRY(experiment, read_experiment(arguments.experiment, std::nullopt));
    if (const auto place = find_action_difference(record.experiment_text, experiment)) {
      return fail(
          ErrorCode::kInput,
          "{}: this differs from the experiment of run {}. Only expectations can be replaced; different phases, "
          "faults, clients or node selections need a new run",
          place->to_string(), id);
    }
    ZQ_RETURN_IF_ERROR(check_refutable_by(*recorded, record, experiment));
  }
  ZQ_TRY(const std::vector<Deviation> deviations, known_deviations());
  ZQ_TRY(const Judgement judgement, judge_recorded(*recorded, id, experiment, deviations));
  // Reports read a store, so the new verdict is shown from a copy in memory.
  ZQ_TRY(Store copy, Store::in_memory());
  ZQ_RETURN_IF_ERROR(copy_run(*recorded, id, copy, id));
  ZQ_RETURN_IF_ERROR(replace_verdict(copy, record, experiment, judgement));
  ZQ_RETURN_IF_ERROR(print_run(copy, id, arguments));
  if (!judgement.damage.empty())
    fmt::print(stderr, "zonequake: cannot evaluate run {} again: {}\n", id, judgement.damage);
  if (arguments.save) {
    recorded.reset();  // while another process writes, SQLite does not let a reader start writing
    ZQ_RETURN_IF_ERROR(save_verdict(db, record, experiment, judgement));
  } else if (judgement.verdict != record.verdict && judgement.damage.empty()) {
    fmt::print(stderr, "The stored verdict is still '{}'; --save replaces it.\n", to_string(record.verdict));
  }
  ZQ_TRY(const std::optional<SurviveAnswer> answer, stored_answer(copy, id));
  return answer && !answer->step_of(id)->accepted.empty() ? kExitPassed : exit_code_of(judgement.verdict);
}

}  // namespace

void add_results_commands(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<ResultsArguments>();
  const auto add = [&](const char* name, const char* what, Result<int> (*work)(const ResultsArguments&)) {
    CLI::App* command = app.add_subcommand(name, what);
    command->add_option("--db", arguments->database, kResultsHelp);
    on_call(command, arguments, exit_code, work, report_results_error);
    return command;
  };
  CLI::App* runs = add("runs", "List recorded runs, newest first", print_runs);
  runs->footer("Clusters and labels are shown if the terminal is wide enough; --json always includes them.");
  runs->add_option("--label,-l", arguments->labels, "KEY=VALUE: only runs with this label; several must all match")
      ->allow_extra_args(false);
  runs->add_option("--limit", arguments->limit, "Maximum number of runs to list")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  runs->add_flag("--json", arguments->json, "Print as a JSON array");

  CLI::App* show = add("show", "Show a summary of a run, or the selected sections", show_run);
  show->add_option("run", arguments->run, "Number of the run, or 'last'")->capture_default_str();
  for (const SectionInfo& info : sections()) {
    show->add_flag_callback(
        fmt::format("--{}", info.name), [arguments, section = info.section] { arguments->sections.insert(section); },
        fmt::format("Show {}", info.contents));
  }
  show->add_flag_callback(
      "--all",
      [arguments] {
        for (const SectionInfo& section : sections()) arguments->sections.insert(section.section);
      },
      "Show all sections");
  CLI::Option* const json = show->add_flag("--json", arguments->json,
                                           "Print as JSON, without samples and input files (see report --format json)");
  CLI::Option* const junit = show->add_flag("--junit", arguments->junit, "Print as JUnit XML, for CI test reports");
  show->add_flag("--markdown", arguments->markdown, "Print as Markdown, for pull requests")->excludes(json, junit);
  junit->excludes(json);
  add_logs_option(*show, arguments->logs, "the JSON")->needs(json);

  CLI::App* judge = add("judge", "Re-evaluate the expectations of a recorded run", judge_again);
  judge->footer(
      "Changes nothing without --save. An invalid, aborted or interrupted run keeps that verdict. A run whose record "
      "is damaged is not evaluated: it stays failed, or else it is inconclusive.\n"
      "Exit code: 0 passed or accepted, 1 failed, 2 invalid or inconclusive, 3 aborted or interrupted, 64 bad input, "
      "70 internal error.");
  judge->add_option("run", arguments->run, "Number of the run, or 'last'")->required();
  judge->add_option(
      "--experiment", arguments->experiment,
      "Use the expectations of this experiment file or catalogue name; its phases and faults must match the run");
  judge->add_flag("--save", arguments->save, "Store the new verdict, and log the experiment file and the old verdict");
  CLI::Option* const judged_json =
      judge->add_flag("--json", arguments->json, "Print the run as JSON, like show --json");
  add_logs_option(*judge, arguments->logs, "the JSON")->needs(judged_json);
}

}  // namespace zq
