#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <list>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "agent/api/protocol.h"
#include "agent/base/json.h"
#include "agent/base/mutex.h"
#include "agent/os/thread.h"
#include "controller/cli/catalogue.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/live/web_server.h"
#include "controller/cli/prefixed_output.h"
#include "controller/cli/result_files.h"
#include "controller/cli/run_series.h"
#include "controller/cli/terminal.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/cli/variants.h"
#include "controller/cli/variants/series.h"
#include "controller/discover/current_nodes.h"
#include "controller/run/abandoned.h"
#include "controller/run/offline_plan.h"
#include "controller/run/runner.h"
#include "experiments/format/experiment/experiment_check.h"
#include "results/compare/comparison_json.h"
#include "results/report/report.h"
#include "results/report/run_json.h"

namespace zq {
namespace {

struct RunArguments {
  std::vector<std::string> experiments;
  std::vector<std::string> clusters;
  std::string testbed_name;
  std::string db = default_db();
  TestbedArguments testbed;
  VariantArguments variants;
  std::vector<std::string> labels, select;
  ListenArguments listen;
  std::string lease = "3s", orphan = "10s";
  std::optional<double> probe_rate;
  std::optional<std::uint32_t> seed;
  unsigned repeat = 1, at_once = 1;
  bool json = false, resume = false;
  bool all = false, until_decided = false;
  ResultFiles files;

  // Returns whether to run all matching experiments of the catalogue instead of named ones.
  [[nodiscard]] bool from_catalogue() const { return all || experiments.empty(); }
  // Returns the stream for human-readable output: stderr if stdout carries JSON.
  [[nodiscard]] std::FILE* out() const { return json ? stderr : stdout; }
};

// The experiment runs that this command performs on one cluster or variant.
struct Part {
  Variant variant;
  Cluster cluster;
  std::vector<Experiment> experiments;
  OwnedTestbed testbed;
  std::vector<const Experiment*> runs;  // still to run, in order
  // Requested runs that are already recorded (--resume).
  std::vector<std::pair<const Experiment*, RunRecord>> done;
  RunOutcome last;  // of the latest run
};

// Fills part.runs with the whole experiment list once for each repetition, minus the runs that --resume finds.
Status divide_runs(const RunArguments& arguments, const Store& store, const RunOptions& options, Part& part) {
  std::vector<std::size_t> done(part.experiments.size(), 0);
  for (std::size_t i = 0; i < done.size() && arguments.resume; ++i) {
    const Experiment& experiment = part.experiments[i];
    ZQ_TRY(std::vector<RunRecord> runs, runs_done(store, experiment, part.cluster, options.labels, arguments.repeat));
    done[i] = runs.size();
    for (RunRecord& run : runs) part.done.emplace_back(&experiment, std::move(run));
  }
  for (unsigned round = 0; round < arguments.repeat; ++round) {
    for (std::size_t i = 0; i < done.size(); ++i) {
      if (round >= done[i]) part.runs.push_back(&part.experiments[i]);
    }
  }
  return {};
}

Result<std::vector<Experiment>> load_named(const RunArguments& arguments, const Cluster& cluster) {
  std::vector<Experiment> experiments;
  for (const std::string& name : arguments.experiments) {
    ZQ_TRY(Experiment experiment, read_experiment(name, arguments.seed));
    if (!is_selected(experiment, arguments.select)) continue;
    ZQ_RETURN_IF_ERROR(check_against(experiment, cluster));
    // It is enough that the plan is valid for one possible leader: the run plans again with the actual leader.
    ZQ_RETURN_IF_ERROR(plan_for_any_leader(experiment, cluster, {}));
    experiments.push_back(std::move(experiment));
  }
  return experiments;
}

// Returns the selected catalogue experiments that can run on the cluster and are not in `taken`, and adds them to it.
// Adds those that cannot run there to `unfit`.
Result<std::vector<Experiment>> load_catalogue(const RunArguments& arguments, const Cluster& cluster,
                                               std::set<std::string>& taken, std::vector<CatalogueEntry>& unfit) {
  std::vector<Experiment> experiments;
  ZQ_TRY(std::vector<CatalogueEntry> entries, read_catalogue({}, &cluster));
  ZQ_RETURN_IF_ERROR(check_selection(entries, arguments.select));
  for (CatalogueEntry& entry : entries) {
    if (!is_selected(entry.experiment, arguments.select)) continue;
    if (!entry.blast) {
      unfit.push_back(std::move(entry));
    } else if (taken.insert(entry.name).second) {
      experiments.push_back(std::move(entry.experiment));
    }
  }
  return experiments;
}

Status check_arguments(const RunArguments& arguments) {
  if (arguments.all ? !arguments.experiments.empty() : arguments.experiments.empty() && arguments.select.empty()) {
    return fail(ErrorCode::kInput, "cannot determine what to run; pass either experiment names, --select or --all");
  }
  if (!arguments.testbed_name.empty() && arguments.clusters.size() > 1) {
    return fail(ErrorCode::kInput, "--testbed-name cannot be used with more than one --cluster");
  }
  return arguments.files.check();
}

// Loads and validates all clusters and experiments before any testbed is created or any run starts.
Result<std::list<Part>> plan_parts(const RunArguments& arguments) {
  ZQ_RETURN_IF_ERROR(check_arguments(arguments));
  std::list<Part> parts;
  std::set<std::string> taken;
  std::vector<const Experiment*> chosen;
  std::vector<CatalogueEntry> unfit;
  ZQ_TRY(const std::vector<Variant> variants,
         parse_variants(arguments.variants.texts, arguments.clusters, arguments.testbed));
  for (const Variant& variant : variants) {
    Part& part = parts.emplace_back();
    part.variant = variant;
    ZQ_TRY(part.cluster, find_cluster(variant.cluster));
    if (part.cluster.testbed) part.cluster.testbed->name = arguments.testbed_name;
    ZQ_TRY(part.experiments, arguments.from_catalogue() ? load_catalogue(arguments, part.cluster, taken, unfit)
                                                        : load_named(arguments, part.cluster));
    ZQ_RETURN_IF_ERROR(check_systems(part.cluster));
    for (const Experiment& experiment : part.experiments) chosen.push_back(&experiment);
  }
  ZQ_RETURN_IF_ERROR(check_all_selected_run(arguments.select, arguments.clusters, chosen, unfit));
  for (Part& part : parts) {
    if (!part.experiments.empty()) ZQ_RETURN_IF_ERROR(check_testbed(part.variant.testbed, part.cluster, part.testbed));
    ZQ_RETURN_IF_ERROR(check_variant(part.variant, part.cluster));
  }
  return parts;
}

// The runs of one command on all its clusters, and their results so far.
class ExperimentSeries {
 public:
  // `page` may be null. Runs are added to `files`.
  ExperimentSeries(const RunArguments& arguments, const RunOptions& options, WebServer* page, std::size_t planned,
                   ResultFiles& files)
      : arguments_(arguments), options_(options), page_(page), runs_(planned), files_(files) {}

  // Counts the recorded runs as if they had just run, so that with --resume the results cover all requested runs.
  Status take_over(const Store& store, const Part& part);
  // Runs the experiments of every cluster (one Part each). After an error, no further cluster starts.
  Status run(std::list<Part>& parts);
  // Runs the variants (one Part each) in turns, prints their comparison, and returns its exit code.
  Result<int> compare(std::list<Part>& parts, const Store& store);

  [[nodiscard]] std::string summary() const {
    const int fd = ::fileno(arguments_.out());
    return runs_.summary(mono_now() - began_, terminal_width(fd), wants_color(fd));
  }
  [[nodiscard]] int exit_code() const { return worst_; }
  [[nodiscard]] const nlohmann::json& results() const { return results_; }
  [[nodiscard]] Status check_tried() const { return runs_.check_tried(); }

 private:
  // Runs the experiments of one cluster and prints their progress to `out`.
  Status run_part(Part& part, std::FILE* out);
  // Runs one experiment and prints its report.
  Status run_one(const Experiment& experiment, Part& part, Store& store, std::FILE* out);

  const RunArguments& arguments_;
  const RunOptions& options_;
  WebServer* const page_;
  const MonoTime began_ = mono_now();
  Mutex mutex_;
  RunSeries runs_;
  int worst_ = kExitPassed;
  nlohmann::json results_ = nlohmann::json::array();
  ResultFiles& files_;
};

Status ExperimentSeries::take_over(const Store& store, const Part& part) {
  for (const auto& [experiment, run] : part.done) {
    runs_.begin();
    runs_.add(*experiment, part.cluster, run.verdict,
              Nanos{run.ended_wall_ns.value_or(run.started_wall_ns) - run.started_wall_ns});
    worst_ = worse_exit_code(worst_, exit_code_of(run.verdict));
    ZQ_RETURN_IF_ERROR(files_.add(store, run.id));
    if (!arguments_.json) continue;
    ZQ_TRY(const std::string text, run_json(store, run.id));
    results_.push_back(parse_json(text));
  }
  return {};
}

Status ExperimentSeries::run(std::list<Part>& parts) {
  Status status;
  auto next = parts.begin();
  const auto work = [&] {
    while (true) {
      MutexLock lock(mutex_);
      if (!status || next == parts.end()) return;
      Part& part = *next++;
      lock.unlock();
      std::optional<PrefixedOutput> output;
      if (arguments_.at_once > 1) output.emplace(arguments_.out(), part.cluster.name + ": ");
      const Status done = run_part(part, output ? output->get() : arguments_.out());
      lock.lock();
      if (status) status = done;
    }
  };
  {
    std::vector<Thread> others;
    while (others.size() + 1 < std::min<std::size_t>(arguments_.at_once, parts.size())) {
      others.emplace_back(work);
    }
    work();
  }
  return status;
}

Result<int> ExperimentSeries::compare(std::list<Part>& parts, const Store& store) {
  const auto run_turn = [&](VariantOrder::Turn turn) -> Result<RunOutcome> {
    Part& part = *std::next(parts.begin(), static_cast<std::ptrdiff_t>(turn.variant));
    part.runs = {&part.experiments[turn.experiment]};
    ZQ_RETURN_IF_ERROR(run_part(part, arguments_.out()));
    return part.last;
  };
  VariantSeries series{.experiments = parts.front().experiments,
                       .repeat = arguments_.repeat,
                       .resume = arguments_.resume,
                       .run = run_turn,
                       .stop = interrupt_token(),
                       .out = arguments_.out()};
  for (const Part& part : parts) series.sides.push_back({part.cluster, part.variant.labels_with(options_.labels)});
  files_.write_so_far();
  ZQ_TRY(const ComparedVariants compared, compare_variants(series, store));
  if (arguments_.json) {
    const nlohmann::json document{{"db", std::filesystem::absolute(arguments_.db).string()},
                                  {"runs", results_},
                                  {"comparison", parse_json(comparison_json(compared.comparison))}};
    fmt::print("{}\n", document.dump(2));
  }
  const RunVerdict verdict = compared.comparison.verdict(arguments_.variants.fail_on == "failure");
  report_variants(compared, verdict, own_invocation(arguments_.db), arguments_.out(), files_);
  return exit_code_of(verdict);
}

Status ExperimentSeries::run_part(Part& part, std::FILE* out) {
  const std::stop_token stop = interrupt_token();
  ZQ_TRY(Store store, open_store(arguments_.db));
  if (arguments_.testbed.make && !part.runs.empty() && !stop.stop_requested()) {
    ZQ_RETURN_IF_ERROR(make_testbed(part.variant.testbed, part.cluster, part.testbed, printing_to(out)));
  }
  end_abandoned(store, part.cluster, part.testbed.get(), printing_to(out));
  for (const Experiment* experiment : part.runs) {
    if (stop.stop_requested()) {  // the remaining runs are skipped
      const MutexLock lock(mutex_);
      worst_ = worse_exit_code(worst_, kExitAborted);
      files_.add(
          Error{ErrorCode::kCancelled, fmt::format("stopped before all runs on {} had started", part.cluster.name)});
      break;
    }
    if (Testbed* testbed = part.testbed.get()) {
      // If preparing the testbed fails, run anyway: the run's steady-state check then fails and records that.
      const Status prepared = testbed->prepare_run(part.cluster, testbed_options(arguments_.testbed, printing_to(out)));
      if (!prepared && prepared.error().code == ErrorCode::kInput) return prepared;
      if (!prepared) fmt::print(out, "  {}\n", prepared.error().message);
    }
    ZQ_RETURN_IF_ERROR(run_one(*experiment, part, store, out));
  }
  return part.testbed.take_down();
}

Status ExperimentSeries::run_one(const Experiment& experiment, Part& part, Store& store, std::FILE* out) {
  std::string place;
  {
    const MutexLock lock(mutex_);
    place = runs_.begin();
  }
  const MonoTime began = mono_now();
  ZQ_TRY(const Cluster cluster, refresh_nodes(part.cluster));
  RunOptions options = options_;
  options.labels = part.variant.labels_with(options.labels);
  RunOutcome& outcome = part.last;
  {
    const std::string caveat = experiment.caveat.empty() ? "" : experiment.caveat + ": ";
    TerminalListener terminal(out,
                              fmt::format("{}{}{}", place.empty() ? "" : "[" + place + "] ", caveat, experiment.title));
    std::optional<LiveListener> live;
    if (page_ != nullptr) live.emplace(page_->runs(), experiment, cluster, terminal);
    RunListener& listener = live ? static_cast<RunListener&>(*live) : terminal;
    ZQ_TRY(outcome,
           run_experiment(experiment, cluster, part.testbed.get(), store, options, listener, interrupt_token()));
    if (live) live->over(outcome);
  }
  const Nanos took = mono_now() - began;
  std::FILE* const whole = arguments_.out();  // no line prefix: the report names its cluster
  const int fd = ::fileno(whole);
  ZQ_TRY(const std::string report,
         render_run(store, outcome.id, {}, own_invocation(arguments_.db), wants_color(fd), terminal_width(fd)));
  print_now(whole, "\n" + report + (place.empty() ? "" : "\n"));
  nlohmann::json document;
  if (arguments_.json) {
    ZQ_TRY(const std::string text, run_json(store, outcome.id));
    document = parse_json(text);
  }
  const MutexLock lock(mutex_);
  if (arguments_.json) results_.push_back(std::move(document));
  if (arguments_.variants.given()) return {};  // only their comparison passes or fails
  // Some catalogue experiments need other timeouts than this cluster has. Skipping them is not a failure.
  if (arguments_.from_catalogue() && outcome.unfit) {
    runs_.leave_out(experiment, part.cluster);
    return {};
  }
  ZQ_RETURN_IF_ERROR(files_.add(store, outcome.id));
  files_.write_so_far();
  runs_.add(experiment, part.cluster, outcome.verdict, took);
  worst_ = worse_exit_code(worst_, exit_code_of(outcome));
  return {};
}

Result<Nanos> duration_up_to(Nanos most, const std::string& text, std::string_view option) {
  ZQ_TRY(const Nanos value, parse_duration_of(option, text));
  if (value >= kShortestLease && value <= most) return value;
  return fail(ErrorCode::kInput, "{}: '{}' is not between {} and {}", option, text, format_duration(kShortestLease),
              format_duration(most));
}

Result<int> run_all(const RunArguments& arguments, ResultFiles& files) {
  RunOptions options;
  ZQ_TRY(options.labels, parse_pairs(arguments.labels, "--label"));
  ZQ_TRY(options.arm.lease, duration_up_to(kLongestLease, arguments.lease, "--lease"));
  ZQ_TRY(options.arm.orphan, duration_up_to(kLongestOrphan, arguments.orphan, "--orphan"));
  const auto at_once = std::clamp<std::size_t>(arguments.clusters.size(), 1, arguments.at_once);
  options.arm.probe_rate = arguments.probe_rate;
  if (!arguments.probe_rate && arguments.testbed.make && at_once > 1)
    options.arm.probe_rate = kProbeRate / static_cast<double>(at_once);
  options.until_decided = arguments.until_decided;
  ZQ_TRY(options.deviations, known_deviations());
  ZQ_TRY(std::list<Part> parts, plan_parts(arguments));
  ZQ_TRY(Store store, open_store(arguments.db));
  std::size_t requested = 0, missing = 0;
  for (Part& part : parts) {
    if (arguments.variants.given()) break;  // their runs are chosen one at a time
    ZQ_RETURN_IF_ERROR(divide_runs(arguments, store, options, part));
    requested += arguments.repeat * part.experiments.size();
    missing += part.runs.size();
  }

  if (missing < requested) {
    fmt::print(arguments.out(), "{} of {} runs are already recorded\n", requested - missing, requested);
  }
  // It must be destroyed before the experiments in `parts`.
  ZQ_TRY(const auto page, WebServer::open_live(arguments.listen, arguments.db, arguments.out()));
  ExperimentSeries series(arguments, options, page.get(), requested, files);
  if (arguments.variants.given()) return series.compare(parts, store);
  for (const Part& part : parts) ZQ_RETURN_IF_ERROR(series.take_over(store, part));
  files.write_so_far();
  const Status status = series.run(parts);
  print_now(arguments.out(), series.summary());
  ZQ_RETURN_IF_ERROR(status);
  ZQ_RETURN_IF_ERROR(series.check_tried());
  if (arguments.json) {
    const std::string db = std::filesystem::absolute(arguments.db).string();
    fmt::print("{}\n", nlohmann::json{{"db", db}, {"runs", series.results()}}.dump(2));
  }
  return series.exit_code();
}

Result<int> run_and_write(const RunArguments& arguments) {
  ResultFiles files = arguments.files;
  Result<int> code = run_all(arguments, files);
  if (!code) files.add(code.error());
  const Status written = files.write();
  if (code) ZQ_RETURN_IF_ERROR(written);
  return code;
}

}  // namespace

void add_run_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<RunArguments>();
  CLI::App* run = app.add_subcommand("run", "Run experiments against a cluster and evaluate their expectations");
  run->footer(fmt::format(
      "Exit code: 0 passed, 1 failed, 2 invalid or inconclusive, 3 aborted, 64 bad input or the experiment "
      "exceeds its limits, 70 internal error; several runs exit with the worst, in the order {}.\n"
      "Several runs end with a table of their verdicts, even if they are interrupted.\n"
      "Ctrl-C heals every node and records the run as aborted. Nodes that the experiment disconnects from the "
      "controller heal automatically at the planned end, which is printed.",
      fmt::join(kWorstFirst, ", ")));
  run->add_option("experiment", arguments->experiments, "Experiment files, or names from the catalogue");
  run->add_flag("--all", arguments->all,
                "Run the whole catalogue, each experiment on the first cluster that supports it");
  run->add_option(
         "--select", arguments->select,
         "Only experiments with this topology (T2), caveat of the DC/OS guide (T2-C6) or tag. May be repeated; each "
         "value must match an experiment that can run. Without experiment names, selects from the catalogue")
      ->allow_extra_args(false);
  run->add_option("--cluster,-c", arguments->clusters,
                  std::string(kClusterHelp) + "; may be repeated to run on each cluster in turn")
      ->required()
      ->allow_extra_args(false);
  run->add_option("--at-once", arguments->at_once, "Number of clusters to run on in parallel")
      ->check(CLI::Range(1U, 64U))
      ->capture_default_str();
  arguments->testbed.add_options(*run);
  run->add_option("--testbed-name", arguments->testbed_name,
                  "Name of the testbed (default: the cluster's name), so that one cluster file can have several");
  run->add_option("--db", arguments->db, kDbHelp);
  run->add_option("--label,-l", arguments->labels, "KEY=VALUE label for finding and comparing runs; may be repeated")
      ->allow_extra_args(false);
  run->add_option("--repeat", arguments->repeat, "Run the whole list this many times")
      ->check(CLI::Range(1U, 10000U))
      ->capture_default_str();
  arguments->variants.add_options(*run);
  run->add_flag(
      "--resume", arguments->resume,
      "Count recorded runs towards --repeat and run only the missing ones. A recorded run counts if it has "
      "identical experiment and cluster files and all labels given here, and `compare` would use it. The exit "
      "code, the table and the result files include the recorded runs");
  run->add_flag(
      "--until-decided", arguments->until_decided,
      "End the last fault phase as soon as all its expectations are met. The phase keeps its planned length if "
      "an expectation must hold throughout, if it has packet loss, delay or rate limits, if it disconnects nodes "
      "from the controller, or if its writes are counted later. Recovery is then tested after a shorter fault, "
      "and `compare` omits quantities that depend on the fault's duration");
  run->add_option("--seed", arguments->seed, kSeedHelp);
  run->add_option("--probe-rate", arguments->probe_rate,
                  fmt::format("Path probes per second from each node to each of its targets "
                              "(default: {0}, divided by the number of testbeds that run at once; fewer for partitions "
                              "of large clusters)",
                              kProbeRate))
      ->check(CLI::Range(1.0, 5000.0));
  run->add_option("--lease", arguments->lease, "Faults expire this long after the agent stops renewing them")
      ->option_text("DURATION")
      ->capture_default_str();
  run->add_option("--orphan", arguments->orphan,
                  "Agents heal all faults when the controller has been silent for this long")
      ->option_text("DURATION")
      ->capture_default_str();
  arguments->listen.add_options(*run);
  run->add_flag("--json", arguments->json, "Print the results as JSON on stdout, progress on stderr");
  arguments->files.add_options(*run);
  on_call(run, arguments, exit_code, run_and_write);
}

}  // namespace zq
