#include <algorithm>
#include <filesystem>
#include <list>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>

#include "agent/api/protocol.h"
#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/campaign/catalogue.h"
#include "controller/campaign/selection.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/live/web_server.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/series_screen.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/cli/variants.h"
#include "controller/run/live_reading.h"
#include "controller/run/offline_plan.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/refusal.h"
#include "results/compare/comparison_json.h"
#include "results/report/run_json.h"

namespace zq {
namespace {

struct RunArguments {
  std::vector<std::string> experiments;
  std::vector<std::string> clusters;
  std::string name_space, group, testbed_name;
  std::string db = default_db();
  TestbedArguments testbed;
  SafetyArguments safety;
  VariantArguments variants;
  std::vector<std::string> labels, select;
  ListenArguments listen;
  std::string lease = "3s", orphan = "10s";
  std::optional<double> probe_rate;
  std::optional<std::uint32_t> seed;
  unsigned repeat = 1;
  bool json = false, resume = false, all = false;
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
  std::vector<CatalogueEntry> experiments;
  std::size_t left_out = 0;  // the selected experiments of the catalogue that exceed its limits or do not fit it
  std::unique_ptr<ClusterTarget> target;  // null if it has no experiments
};

Result<PlanAssumptions> read_members(const Experiment& experiment, const Cluster& cluster) {
  ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(cluster));
  RunListener silent;
  ZQ_TRY(const LiveReading reading,
         read_live(experiment, cluster, platforms_of(cluster), testbed.get(), silent, interrupt_token()));
  PlanAssumptions live;
  live.voters = reading.voters;
  for (const auto& [system, node] : reading.leaders) live.leaders[system] = cluster.nodes[node].name;
  return live;
}

// The cluster file does not show learners, so a refusal for the sake of a quorum is checked against the live members.
// It stands if they cannot be read.
Result<CatalogueEntry> plan_named(const Experiment& experiment, const Cluster& cluster) {
  Result<CatalogueEntry> assumed = plan_entry(experiment, cluster);
  if (assumed || assumed.error().refusal != RefusalCode::kQuorumAtRisk || cluster.systems.empty()) return assumed;
  const Result<PlanAssumptions> live = read_members(experiment, cluster);
  if (!live) return assumed;
  ZQ_TRY(OfflinePlan planned, plan_offline(experiment, cluster, *live));
  CatalogueEntry entry;
  entry.name = std::filesystem::path(experiment.path).stem().string();
  entry.experiment = experiment;
  entry.blast = std::move(planned.plan.blast);
  return entry;
}

Result<std::vector<CatalogueEntry>> load_named(const RunArguments& arguments, const Cluster& cluster) {
  std::vector<CatalogueEntry> experiments;
  for (const std::string& name : arguments.experiments) {
    ZQ_TRY(Experiment experiment, read_experiment(name, arguments.seed));
    if (!is_selected(experiment, arguments.select)) continue;
    // It is enough that the plan is valid for one possible leader: the run plans again with the actual leader.
    ZQ_TRY(CatalogueEntry entry, plan_named(experiment, cluster));
    experiments.push_back(std::move(entry));
  }
  return experiments;
}

// Returns the selected catalogue experiments that can run on the cluster and are not in `taken`, and adds them to it.
// Adds those that cannot run there to `unfit`.
Result<std::vector<CatalogueEntry>> load_catalogue(const RunArguments& arguments, const Cluster& cluster,
                                                   std::set<std::string>& taken, std::vector<CatalogueEntry>& unfit) {
  std::vector<CatalogueEntry> experiments;
  ZQ_TRY(std::vector<CatalogueEntry> entries, read_catalogue({}, &cluster));
  ZQ_RETURN_IF_ERROR(check_selection(entries, arguments.select));
  for (CatalogueEntry& entry : entries) {
    if (!is_selected(entry.experiment, arguments.select)) continue;
    if (!entry.blast) {
      unfit.push_back(std::move(entry));
    } else if (taken.insert(entry.name).second) {
      if (arguments.seed) set_seed(entry.experiment, *arguments.seed);
      experiments.push_back(std::move(entry));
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
    const ClusterChoice chosen_cluster{variant.cluster, arguments.name_space, arguments.group, arguments.testbed_name};
    ZQ_TRY(part.cluster, find_limited_cluster(chosen_cluster, arguments.safety.limits));
    const std::size_t unfit_before = unfit.size();
    ZQ_TRY(part.experiments, arguments.from_catalogue() ? load_catalogue(arguments, part.cluster, taken, unfit)
                                                        : load_named(arguments, part.cluster));
    ZQ_RETURN_IF_ERROR(check_systems(part.cluster));
    part.left_out = unfit.size() - unfit_before;
    for (const CatalogueEntry& entry : part.experiments) chosen.push_back(&entry.experiment);
  }
  ZQ_RETURN_IF_ERROR(check_all_selected_run(arguments.select, arguments.clusters, chosen, unfit));
  for (Part& part : parts) {
    if (part.experiments.empty()) continue;
    auto target = open_target(part.variant.testbed, part.cluster);
    if (!target && arguments.variants.given())
      return std::unexpected(std::move(target).error().with_context("variant " + part.variant.name));
    ZQ_TRY(part.target, std::move(target));
  }
  return parts;
}

std::string describe_intent(const Part& part, unsigned repeat) {
  std::string text = fmt::format("{} of each of these experiments on {}:\n", plural(repeat, "run"), part.cluster.name);
  for (const CatalogueEntry& entry : part.experiments)
    text += fmt::format("  {}\n    {} ({})\n", entry.name, entry.experiment.title, describe_blast(entry));
  if (part.left_out == 0) return text;
  return text +
         fmt::format("Left out: {} beyond the limits or unfit; see `zonequake catalogue --cluster`\n", part.left_out);
}

Status obtain_series_consent(const RunArguments& arguments, const std::list<Part>& parts) {
  const bool is_named = arguments.experiments.size() == 1 && parts.size() == 1 && arguments.repeat == 1;
  for (const Part& part : parts) {
    if (part.experiments.empty()) continue;
    ZQ_RETURN_IF_ERROR(arguments.safety.obtain_consent(
        *part.target, {describe_intent(part, arguments.repeat), is_named}, arguments.out()));
  }
  return {};
}

Result<Nanos> duration_up_to(Nanos most, const std::string& text, std::string_view option) {
  ZQ_TRY(const Nanos value, parse_duration_of(option, text));
  if (value >= kShortestLease && value <= most) return value;
  return fail(ErrorCode::kInput, "{}: '{}' is not between {} and {}", option, text, format_duration(kShortestLease),
              format_duration(most));
}

Result<RunOptions> run_options(const RunArguments& arguments) {
  RunOptions options;
  ZQ_TRY(options.labels, parse_pairs(arguments.labels, "--label"));
  ZQ_TRY(options.arm.lease, duration_up_to(kLongestLease, arguments.lease, "--lease"));
  ZQ_TRY(options.arm.orphan, duration_up_to(kLongestOrphan, arguments.orphan, "--orphan"));
  options.arm.probe_rate = arguments.probe_rate;
  if (arguments.probe_rate)
    options.setup.insert({SetupKind::kOption, "--probe-rate", fmt::to_string(*arguments.probe_rate)});
  ZQ_TRY(options.deviations, known_deviations());
  return options;
}

std::vector<SeriesEntry> series_entries(const RunArguments& arguments, const std::list<Part>& parts,
                                        const RunOptions& options) {
  std::vector<SeriesEntry> entries;
  std::size_t side = 0;
  for (const Part& part : parts) {
    for (std::size_t position = 0; position < part.experiments.size(); ++position) {
      RunRequest request{*part.target, part.experiments[position].experiment, options};
      if (arguments.variants.given()) request.options.labels[kVariantLabel] = part.variant.name;
      if (const auto seed = request.experiment.seed; seed && arguments.seed)
        request.options.setup.insert({SetupKind::kOption, "--seed", fmt::to_string(*seed)});
      entries.push_back({std::move(request), side, position, /*is_optional=*/arguments.from_catalogue()});
    }
    ++side;
  }
  return entries;
}

// Prints the document of --json, if that is requested. `compared` may be null.
Status print_series_json(const RunArguments& arguments, const RunSeries& series, const Store& store,
                         const ComparedVariants* compared) {
  if (!arguments.json) return {};
  std::set<RunId> runs;
  for (const SeriesEntry& entry : series.entries()) {
    for (const SeriesRun& run : entry.runs) runs.insert(run.outcome.id);
  }
  nlohmann::json document{{"db", std::filesystem::absolute(arguments.db).string()}, {"runs", nlohmann::json::array()}};
  for (const RunId run : runs) {
    ZQ_TRY(const std::string text, run_json(store, run, arguments.listen.logs));
    document["runs"].push_back(parse_json(text));
  }
  if (compared != nullptr) document["comparison"] = parse_json(comparison_json(compared->comparison));
  fmt::print("{}\n", json_indented(document));
  return {};
}

Result<int> run_all(const RunArguments& arguments, ResultFiles& files) {
  ZQ_TRY(const RunOptions options, run_options(arguments));
  ZQ_TRY(const std::list<Part> parts, plan_parts(arguments));
  ZQ_TRY(const GuideIndex guide, arguments.all ? load_built_in_guide() : GuideIndex());
  ZQ_RETURN_IF_ERROR(obtain_series_consent(arguments, parts));
  ZQ_TRY(Store store, open_store(arguments.db));
  // It must be destroyed before the experiments in `parts`.
  ZQ_TRY(const auto page, WebServer::open_live(arguments.listen, arguments.db, arguments.out()));
  Campaign campaign(store, interrupt_token(), printing_to(arguments.out()), arguments.safety.keep_going);
  const SeriesPlan plan{.repeat = arguments.repeat, .resume = arguments.resume, .compares = arguments.variants.given()};
  ZQ_TRY(RunSeries series, RunSeries::open(campaign, plan, series_entries(arguments, parts, options)));
  SeriesScreen screen(series, store,
                      {arguments.out(), page ? &page->runs() : nullptr, files, own_invocation(arguments.db)});
  ZQ_RETURN_IF_ERROR(screen.start());
  Status ended = series.run(screen);
  if (!ended && ended.error().code == ErrorCode::kCancelled) {
    ended = fail(ErrorCode::kCancelled, "stopped after {} of {} runs: {}. Repeat the command with --resume to continue",
                 series.done(), series.planned(), ended.error().message);
  }

  if (plan.compares) {
    ZQ_RETURN_IF_ERROR(ended);
    ZQ_TRY(const ComparedVariants compared, series.compare());
    ZQ_RETURN_IF_ERROR(print_series_json(arguments, series, store, &compared));
    const RunVerdict verdict = compared.comparison.verdict(arguments.variants.fail_on == "failure");
    screen.show_comparison(compared, verdict);
    return exit_code_of(verdict);
  }
  screen.show_table();
  if (arguments.all && series.done() > 0) {
    const Status shown = screen.show_overview(guide.overview);
    if (ended) ended = shown;
  }
  if (ended) ended = check_selected_ran(arguments.select, arguments.clusters, series);
  if (series.done() == 0) ZQ_RETURN_IF_ERROR(ended);
  const Status printed = print_series_json(arguments, series, store, nullptr);
  if (ended) ZQ_RETURN_IF_ERROR(printed);  // a store that has failed may be what ended the series
  // The error that ends a series must not hide a failed run before it.
  if (!ended) files.add(ended.error());
  return exit_code_of(series.outcomes(), ended ? kExitPassed : report_error(ended.error()));
}

Result<int> run_and_write(const RunArguments& arguments) {
  ResultFiles files = arguments.files;
  return files.finish(run_all(arguments, files));
}

}  // namespace

void add_run_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<RunArguments>();
  CLI::App* run = app.add_subcommand("run", "Run experiments against a cluster and evaluate their expectations");
  run->footer(fmt::format(
      "Exit code: 0 passed, 1 failed, 2 invalid or inconclusive, 3 aborted, 64 bad input or the experiment "
      "exceeds its limits, 70 internal error; several runs exit with the worst, in the order {}.\n"
      "Several runs end with a table of their verdicts, even if they are interrupted. On a real cluster, they are "
      "listed and need a confirmation, and end after an abort, damage, a violation of safety or a failed heal. With "
      "--testbed, a damaged testbed is replaced.\n"
      "Ctrl-C heals every node and records the run as aborted. Nodes that the experiment disconnects from the "
      "controller heal automatically at the planned end, which is printed.",
      fmt::join(kWorstFirst, ", ")));
  run->add_option("experiment", arguments->experiments, "Experiment files, or names from the catalogue");
  run->add_option("--cluster,-c", arguments->clusters,
                  std::string(kClusterHelp) + "; may be repeated to run on each cluster in turn")
      ->required()
      ->allow_extra_args(false);
  add_context_option(*run);
  add_workload_options(*run, arguments->name_space, arguments->group);
  run->add_flag("--all", arguments->all,
                "Run the whole catalogue, each experiment on the first cluster that supports it, and sum up the "
                "results by the caveats of the DC/OS guide");
  run->add_option(
         "--select", arguments->select,
         "Only experiments with this topology (T2), caveat of the DC/OS guide (T2-C6) or tag. May be repeated; each "
         "value must match an experiment that can run. Without experiment names, selects from the catalogue")
      ->allow_extra_args(false);

  arguments->safety.add_options(*run);

  run->option_defaults()->group("Testbed");
  arguments->testbed.add_options(*run);
  run->add_option("--testbed-name", arguments->testbed_name,
                  "Name of the testbed (default: the cluster's name), so that one cluster file can have several");

  run->option_defaults()->group("Results");
  run->add_option("--db", arguments->db, kDbHelp);
  run->add_option("--label,-l", arguments->labels, "KEY=VALUE label for finding and comparing runs; may be repeated")
      ->allow_extra_args(false);
  run->add_flag("--json", arguments->json, "Print the results as JSON on stdout, progress on stderr");
  arguments->files.add_options(*run);
  arguments->listen.add_options(*run);

  run->option_defaults()->group("Repeating and comparing");
  run->add_option("--repeat", arguments->repeat, "Run the whole list this many times")
      ->check(CLI::Range(1U, 10000U))
      ->capture_default_str();
  run->add_flag(
      "--resume", arguments->resume,
      "Continue an unfinished command, and perform only its missing runs. A run counts if it has the same setup "
      "(files, parameters and programs) and all labels given here, and `compare` would use it. The exit code, the "
      "table and the result files include the recorded runs");
  arguments->variants.add_options(*run);
  run->get_option("--variant")->excludes("--all", "--select");

  run->option_defaults()->group("Rarely needed");
  run->add_option("--seed", arguments->seed, kSeedHelp);
  run->add_option("--probe-rate", arguments->probe_rate,
                  fmt::format("Path probes per second from each node to each of its targets "
                              "(default: {0}; fewer for long partitions and large clusters)",
                              kProbeRate))
      ->check(CLI::Range(1.0, 5000.0));
  run->add_option("--lease", arguments->lease, "Faults expire this long after the agent stops renewing them")
      ->option_text("DURATION")
      ->capture_default_str();
  run->add_option("--orphan", arguments->orphan,
                  "Agents heal all faults when the controller has been silent for this long")
      ->option_text("DURATION")
      ->capture_default_str();
  run->get_option("--testbed")->group("Options");
  on_call(run, arguments, exit_code, run_and_write);
}

}  // namespace zq
