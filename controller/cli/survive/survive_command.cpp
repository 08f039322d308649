#include "controller/cli/survive/survive_command.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/campaign/side_by_side.h"
#include "controller/check/workload_losses.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/help_format.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/series_screen.h"
#include "controller/cli/survive/answer_output.h"
#include "controller/cli/survive/fix_trials.h"
#include "controller/inspect/inspector.h"
#include "controller/plan/safety/limits.h"
#include "controller/platforms/compose/fix/changes.h"
#include "controller/platforms/declarations.h"
#include "controller/survive/failover/store_search.h"
#include "controller/survive/survive_plan.h"
#include "controller/survive/url_services.h"
#include "controller/systems/client_libraries.h"
#include "results/answer/stored_answer.h"
#include "results/compare/comparison_json.h"
#include "results/report/services/fault_table.h"
#include "results/report/services/survival.h"
#include "results/store/redact.h"

namespace zq {
namespace {

class SurviveCommand {
 public:
  // The arguments must outlive the command. If `lost_entries` is empty, and the runs on a copy show that an entry point
  // needs a zone, the command adds that there instead of answering.
  SurviveCommand(const SurviveArguments& arguments, ResultFiles& files, std::set<std::string>& lost_entries,
                 const AnswerHandler& handle)
      : arguments_(arguments), files_(files), lost_entries_(lost_entries), handle_(handle) {}

  Result<int> run() {
    ZQ_RETURN_IF_ERROR(files_.check());
    ZQ_RETURN_IF_ERROR(load_client_libraries(arguments_.libraries));
    ZQ_RETURN_IF_ERROR(load_sides());
    if (!arguments_.save.empty()) return save_steps();
    for (Side& side : sides_) ZQ_RETURN_IF_ERROR(open_side(side));
    ZQ_TRY(Store store, open_store(arguments_.db));
    for (Side& side : sides_) ZQ_RETURN_IF_ERROR(obtain_consent(side, store));
    ZQ_RETURN_IF_ERROR(predict());
    ZQ_TRY(const auto live, WebServer::open_live(arguments_.listen, arguments_.db, out_));
    Campaign campaign(store, interrupt_token(), printing_to(out_), arguments_.safety.keep_going);
    if (needs_search(plan_.spec, plan_.facts.found)) {
      ZQ_TRY(const std::optional<int> ended, find_stores(campaign));
      if (ended) return *ended;
    }
    ZQ_TRY(std::vector<SeriesEntry> entries, make_entries());
    const bool compares = arguments_.variants.given();
    SeriesPlan plan{.repeat = arguments_.repeat,
                    .resume = arguments_.resume,
                    .compares = compares,
                    .needs_faults = !compares,
                    .retries_if_busy = !compares};
    if (!compares) {
      plan.extra_runs = further_steps(plan_, store, printing_to(out_));
      plan.before_run = timing_by_failover(plan_, store);
    }
    ZQ_TRY(RunSeries series, RunSeries::open(campaign, plan, std::move(entries)));
    ZQ_TRY(const TestbedCopies copies, start_copies(series, store));
    const std::size_t at_once = std::max<std::size_t>(copies.all().size(), 1);
    // On a real cluster, the prompt has said that.
    if (!compares && !sides_.front().cluster.is_real()) print_now(out_, describe_longest_time(plan_, at_once) + "\n");
    SeriesScreen screen(series, store,
                        {out_, live ? &live->runs() : nullptr, files_, own_invocation(arguments_.db),
                         /*is_brief=*/!compares, at_once});
    ZQ_RETURN_IF_ERROR(screen.start());
    const Status ended = series.run(screen, copies.all());
    if (compares || series.done() == 0) ZQ_RETURN_IF_ERROR(ended);
    return compares ? show_comparison(series, store, screen) : give_answer(series, store, ended);
  }

 private:
  // The cluster, or one of the variants.
  struct Side {
    Variant variant;
    Cluster cluster;
    std::unique_ptr<ClusterTarget> target;
  };

  Status load_sides() {
    std::vector<std::string> clusters;
    if (!arguments_.cluster.empty()) clusters.push_back(arguments_.cluster);
    ZQ_TRY(const auto variants, parse_variants(arguments_.variants.texts, clusters, arguments_.testbed));
    if (variants.empty()) return fail(ErrorCode::kInput, "cannot choose a cluster: --cluster is empty");
    for (const Variant& variant : variants) {
      ClusterChoice chosen{
          .cluster = variant.cluster,
          .name_space = arguments_.name_space,
          .group = arguments_.group,
      };
      ZQ_RETURN_IF_ERROR(arguments_.requests.add_to(chosen));
      if (!plan_.spec.failover) chosen.lost_entries = lost_entries_;
      ZQ_RETURN_IF_ERROR(arguments_.project.add_to(chosen));
      ZQ_TRY(Cluster cluster, find_cluster(chosen));
      if (arguments_.fixes) ZQ_RETURN_IF_ERROR(compose::check_can_change(cluster));
      compose::apply_changes(arguments_.changes, cluster);
      ZQ_TRY(declared_, declare_stores(store_names(plan_.spec), cluster));
      ZQ_RETURN_IF_ERROR(add_limit_flags(cluster, arguments_.safety.limits));
      ZQ_RETURN_IF_ERROR(arguments_.requests.add_to(cluster));
      cluster.service_options.follows_customers = true;
      ZQ_RETURN_IF_ERROR(add_workloads(cluster));
      ZQ_TRY(plan_.facts.found, declared_stores(cluster, plan_.spec));
      for (const Platform* const platform : plan_.spec.failover ? Platforms() : platforms_of(cluster))
        std::ranges::for_each(platform->describe_choices(cluster, !plan_.spec.managed.empty()), printing_to(out_));
      sides_.push_back({variant, std::move(cluster), nullptr});
    }
    if (!arguments_.measure.empty()) {
      ZQ_TRY(plan_.spec.measure, parse_duration_of("--measure", arguments_.measure));
    }
    // Failed requests can be compared only between faults of the same length.
    plan_.facts.has_fixed_lengths = plan_.compares;
    // Only runs of the same experiment can be compared.
    return write_steps(sides_.front().cluster);
  }

  // Returns an exit code if the requests fail without any fault.
  Result<std::optional<int>> find_stores(Campaign& campaign) {
    ClusterTarget& target = *sides_.front().target;
    ZQ_TRY(const RunOptions options, options_of_runs());
    ZQ_TRY(const StoreSearch search, search_stores(campaign, target, plan_.facts.found, options, printing_to(out_)));
    if (!search.found) {
      const std::string show = own_invocation(arguments_.db).command(fmt::format("show {}", search.run.id));
      files_.add(Error{ErrorCode::kUnavailable, search.run.reason});
      print_now(out_, fmt::format("\nNo store was failed over: {}\nDetails: {}\n", search.run.reason, show));
      return exit_code_of(search.run);
    }
    plan_.facts.found = *search.found;
    has_searched_ = true;
    if (!search.found->uses_published_ports) target.publish_no_ports();
    ZQ_RETURN_IF_ERROR(write_steps(target.cluster()));
    ZQ_RETURN_IF_ERROR(check_survive_plan(plan_, plan_.cluster, nullptr));
    return std::nullopt;
  }

  Status write_steps(const Cluster& cluster) {
    plan_.cluster = cluster;
    ZQ_TRY(plan_.steps, survive_steps(cluster, plan_.spec, plan_.facts));
    return {};
  }

  Result<int> save_steps() const {
    for (const SurviveStep& step : plan_.steps) {
      if (!step.why_not.empty()) continue;
      const std::string path = arguments_.save + "/" + step.experiment.path;
      ZQ_RETURN_IF_ERROR(write_results(path, step.experiment.text));
      print_now(out_, fmt::format("wrote {}\n", path));
    }
    if (!arguments_.requests.urls.empty() || !arguments_.requests.options.empty())
      print_now(out_, "To run them, write each URL and its objective as a [[service]].\n");
    return kExitPassed;
  }

  Status open_side(Side& side) {
    ZQ_RETURN_IF_ERROR(check_survive_plan(plan_, side.cluster, nullptr));
    ZQ_TRY(side.target, open_target(side.variant.testbed, side.cluster));
    return {};
  }

  Status obtain_consent(Side& side, Store& store) {
    std::optional<LiveReading> reading;
    // The testbeds of variants cannot be up at the same time, and a copy of a project must wait for the consent.
    const bool may_start = sides_.size() == 1 && (side.cluster.has_recipe() || side.cluster.is_attached());
    const bool can_read = may_start || !side.target->is_disposable();
    if (can_read && (side.cluster.workload_system() != nullptr || !side.cluster.testbed)) {
      ZQ_TRY(reading, side.target->read({store, interrupt_token(), printing_to(out_)}, plan_.steps.front().experiment));
      if (&side == &sides_.front()) {
        plan_.facts.control = reading->control;
        ZQ_RETURN_IF_ERROR(write_steps(side.target->cluster()));
      }
    }
    ZQ_TRY(const std::string intent, check_survive_plan(plan_, side.target->cluster(), reading ? &*reading : nullptr));
    return arguments_.safety.obtain_consent(*side.target, {intent}, out_);
  }

  // Does what `check` does, before the faults can move any pod. A testbed that is not up yet has no pods.
  Status predict() {
    const Side& side = sides_.front();
    if (!plan_.takes_nodes || side.target->is_disposable() ||
        std::ranges::all_of(side.cluster.apps, &AppSpec::is_canary))
      return {};
    ZQ_TRY(const Facts facts,
           gather_workload_facts(side.cluster, hosting_of(side.cluster, side.target->testbed()), interrupt_token()));
    predicted_ = predict_survival(side.cluster, facts, {arguments_.spec.regions, arguments_.spec.replacements});
    return {};
  }

  Result<RunOptions> options_of_runs() const {
    RunOptions options;
    options.were_requests_served = has_searched_ || plan_.spec.tries_fix;
    options.library_files = arguments_.libraries;
    options.closes_after_refusal =
        std::ranges::contains(arguments_.changes, FixWay::kOldPrimaryCloses, &FixChange::way);
    if (plan_.spec.tries_fix) options.setup.insert({SetupKind::kOption, "--fix", ""});
    ZQ_TRY(options.labels, parse_pairs(arguments_.labels, "--label"));
    if (!arguments_.requests.urls.empty())
      options.setup.insert({SetupKind::kOption, kUrlOption, urls_to_store(arguments_.requests.urls)});
    for (const auto& [name, value] : arguments_.requests.options)
      options.setup.insert({SetupKind::kOption, name, value});
    ClusterChoice chosen;
    ZQ_RETURN_IF_ERROR(arguments_.project.add_to(chosen));
    chosen.addresses.insert_range(declared_);
    for (const auto& [address, zone] : chosen.addresses)
      options.setup.insert({SetupKind::kOption, kPlaceOption, address + "=" + zone});
    return options;
  }

  Result<std::vector<SeriesEntry>> make_entries() const {
    ZQ_TRY(RunOptions options, options_of_runs());
    std::vector<SeriesEntry> entries;
    for (std::size_t i = 0; i < sides_.size(); ++i) {
      if (arguments_.variants.given()) options.labels[kVariantLabel] = sides_[i].variant.name;
      for (std::size_t position = 0; position < plan_.steps.size(); ++position) {
        const SurviveStep& step = plan_.steps[position];
        if (!step.why_not.empty()) continue;
        entries.push_back(entry_of_step(plan_, position, {*sides_[i].target, step.experiment, options}));
        entries.back().side = i;
      }
    }
    return entries;
  }

  // A kept testbed and the live page are each for one testbed. Variants must not share the machine, nor test suites
  // their files.
  Result<TestbedCopies> start_copies(const RunSeries& series, Store& store) {
    ClusterTarget& target = *sides_.front().target;
    if (series.testbeds_to_use(TestbedCopies::kMost) < 2 || plan_.compares || arguments_.testbed.keep ||
        !arguments_.listen.address.empty() || !target.cluster().service_options.suite.empty() ||
        !target.is_disposable() || !may_run_side_by_side(target.cluster()))
      return TestbedCopies();
    return TestbedCopies::start(target, series, free_bytes_, arguments_.db,
                                {store, interrupt_token(), printing_to(out_)});
  }

  Result<int> show_comparison(const RunSeries& series, const Store& store, SeriesScreen& screen) const {
    ZQ_TRY(const ComparedVariants compared, series.compare());
    const int fd = ::fileno(out_);
    for (std::size_t side = 0; side < sides_.size(); ++side) {
      ZQ_TRY(SurviveAnswer answer, read_answer(plan_, series, store, side));
      ZQ_TRY(const Survival survival, Survival::load(store, std::move(answer)));
      const SurvivalTable table = table_of_faults(survival);
      print_now(out_, fmt::format("\nVariant {}:\n{}\n", sides_[side].variant.name,
                                  table.render(terminal_width(fd), wants_color(fd))));
    }
    const RunVerdict verdict = compared.comparison.verdict(arguments_.variants.fail_on == "failure");
    screen.show_comparison(compared, verdict);
    const nlohmann::json document = parse_json(comparison_json(compared.comparison));
    if (arguments_.json) fmt::print("{}\n", json_indented(document));
    if (!arguments_.page.empty()) write_answer_page(arguments_, arguments_.page, document);
    return exit_code_of(verdict);
  }

  Result<int> give_answer(const RunSeries& series, Store& store, const Status& ended) {
    ZQ_TRY(SurviveAnswer answer, read_answer(plan_, series, store));
    if (ended && lost_entries_.empty() && contains(answer.doubts(), AnswerDoubt::kSparedEntry) &&
        sides_.front().target->is_disposable() && !arguments_.testbed.keep) {
      lost_entries_ = answer.entries_to_lose();
      print_now(out_,
                fmt::format("\nRepeating all runs with a zone for {}, which is no balancer; --exclude spares it.\n",
                            fmt::join(lost_entries_, ", ")));
      return kExitUndecided;
    }
    if (!ended) {
      answer.ended = redact_line(ended.error().message);
      answer.ended_by = ended.error().code;
      files_.add(ended.error());
    }
    ZQ_TRY(Survival survival, Survival::load(store, std::move(answer)));
    survival.predicted = predicted_;
    return handle_(std::move(survival), store, plan_.cluster);
  }

  const SurviveArguments& arguments_;
  ResultFiles& files_;
  std::set<std::string>& lost_entries_;
  const AnswerHandler& handle_;
  std::FILE* const out_ = arguments_.terminal();
  SurvivePlan plan_{arguments_.spec, arguments_.repeat, arguments_.variants.given()};  // with the parsed --measure
  const double free_bytes_ = available_bytes();
  std::vector<Side> sides_;
  std::map<std::string, std::string> declared_;  // see declare_stores()
  PredictedSurvival predicted_;
  bool has_searched_ = false;
};

// A full disk must not hide the answer.
void store_answer(const SurviveArguments& arguments, const SurviveAnswer& answer, Store& store) {
  if (const Status stored = put_answer(store, answer); !stored)
    print_now(arguments.terminal(), stored.error().message + "\n");
}

// The trials need the names and the ports of the first copies, so they begin only when those are gone.
Result<int> answer_and_fix(const SurviveArguments& arguments, ResultFiles& files) {
  std::optional<std::pair<Survival, Cluster>> to_fix;
  Result<int> code =
      answer_survive(arguments, files, [&](Survival survival, Store& store, const Cluster& cluster) -> Result<int> {
        store_answer(arguments, survival, store);
        print_answer(arguments, survival);
        const bool has_fix = has_fix_to_try(cluster, survival);
        if (has_fix && arguments.fixes) return exit_code_of(to_fix.emplace(std::move(survival), cluster).first);
        if (has_fix) print_now(arguments.terminal(), "To try the remedy in a copy, add --fix to the command.\n");
        if (!has_fix && arguments.fixes && survival.verdict() == RunVerdict::kFailed)
          print_now(arguments.terminal(),
                    "No fix was tried, as a copy can apply no remedy for that; see `zonequake help fix`.\n");
        return publish_answer(arguments, survival, store, files);
      });
  if (!to_fix) return code;
  auto& [survival, cluster] = *to_fix;
  try_fixes(arguments, cluster, survival);
  ZQ_TRY(Store store, open_store(arguments.db));
  store_answer(arguments, survival, store);
  return publish_answer(arguments, survival, store, files);
}

}  // namespace

void SurviveArguments::add_comparison_options(CLI::App& command) {
  variants.add_options(command);
  command.add_option("--baseline", baseline, "Say what has changed since this page or --json of an earlier release")
      ->option_text("FILE")
      ->excludes("--variant");
  CLI::Option* const fail_on = command.get_option("--fail-on");
  fail_on->remove_needs(command.get_option("--variant"));
  fail_on->description(
      "With --variant or --baseline: 'regression' exits with 1 only for what is worse than before; 'failure' "
      "(default) for any failure of the newer version");
}

void SurviveArguments::add_fix_options(CLI::App& command) {
  command.option_defaults()->group("Fixing");
  CLI::Option* const fix = command.add_flag("--fix", fixes, "After a failure, try its remedy in a copy");
  for (const char* const name : {"--keep", "--variant", "--listen"}) fix->excludes(name);
  command.add_option("--library", libraries, "A file about a further client library; may be repeated")
      ->allow_extra_args(false)
      ->option_text("FILE");
}

void SurviveArguments::add_objective_options(CLI::App& command) {
  requests.add_options(command);
  requests.add_option(command, kRateOption, "N", "Requests a second to each service (default: 30)");
  requests.add_option(command, kRecoverOption, "TIME", "Time until clients must be served again (default: 30s)");
  requests.add_option(command, kClientLabelsOption, "K=V,...",
                      "Run the clients as pods of the namespace with these labels, for a NetworkPolicy");
  requests.add_option(command, kClientAccountOption, "NAME", "Likewise with this service account, for a mesh");
}

void SurviveArguments::add_result_options(CLI::App& command) {
  command.option_defaults()->group("Results");
  command.add_option("--db", db, kDbHelp);
  command.add_option("--label,-l", labels, "KEY=VALUE label for all its runs; may be repeated")
      ->allow_extra_args(false);
  command
      .add_option("--output,-o", page,
                  fmt::format("The web page (default: zonequake-{}-RUN.html beside --db)", command.get_name()))
      ->option_text("FILE");
  command.add_flag("--json", json, "Print the result as JSON on stdout, progress on stderr");
  files.add_options(command);
  listen.add_options(command);
  command.option_defaults()->group("Repeating and comparing");
  command.add_option("--repeat", repeat, "Run each test this many times")
      ->check(CLI::Range(1U, 100U))
      ->capture_default_str();
}

Result<int> answer_survive(const SurviveArguments& arguments, ResultFiles& files, const AnswerHandler& handle) {
  const ResultFiles at_start = files;
  std::set<std::string> lost_entries;
  Result<int> code = SurviveCommand(arguments, files, lost_entries, handle).run();
  if (lost_entries.empty()) return code;
  files = at_start;
  return SurviveCommand(arguments, files, lost_entries, handle).run();
}

Result<int> run_survive(SurviveArguments arguments) {
  // The new page may replace the baseline, and a wrong name should not cost a run.
  if (!arguments.baseline.empty()) {
    ZQ_TRY(arguments.baseline_results, comparison::read_release_results(arguments.baseline));
  } else if (arguments.variants.fail_on == "regression" && !arguments.variants.given()) {
    return fail(ErrorCode::kInput, "--fail-on regression needs something to compare with; add --baseline or --variant");
  }
  ResultFiles files = arguments.files;
  return files.finish(answer_and_fix(arguments, files));
}

void add_survive_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<SurviveArguments>();
  CLI::App* command = app.add_subcommand("survive", "Test whether a service survives the loss of each zone");
  command->footer(
      "Exit code: 0 it survives, 1 it does not, 2 inconclusive, 3 stopped, 64 refused.\n"
      "The rules are in `zonequake help survive`. Examples:\n"
      "zonequake survive --namespace shop http://front/checkout\n"
      "sudo zonequake survive --compose compose.yaml http://proxy:8080/");
  command->add_option("url", arguments->requests.urls,
                      "URLs, files of steps, .har files or curl commands (default: the cluster's services)");
  command->add_option("--cluster,-c", arguments->cluster, "Cluster file")->required();
  add_context_option(*command);
  add_workload_options(*command, arguments->name_space, arguments->group);
  command->add_option("--zone", arguments->spec.zones, "Lose only this zone; may be repeated")->allow_extra_args(false);
  command->add_flag("--regions", arguments->spec.regions, "Lose whole regions: each, or those of the --zone options");
  command->add_option("--fault", arguments->spec.faults, "isolate (default), all, or see `help zone-faults`")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->option_text("LIST");
  arguments->add_objective_options(*command);
  command
      ->add_option("--measure", arguments->measure,
                   "How long each fault, and each return, goes on after the time to recover (default: up to 45s)")
      ->option_text("TIME");
  command->add_flag("--replacements", arguments->spec.replacements,
                    "Wait until the lost pods or instances are replaced; this evicts all of the zone");
  command->add_flag("--probes-only", arguments->spec.accepts_probes,
                    "Let a namespace or a group pass on readiness probes alone, without a real request");
  command->add_option("--save", arguments->save, "Write each test as an experiment file, and run nothing")
      ->option_text("DIR");
  arguments->project.add_options(*command);
  const auto add_managed = [&spec = arguments->spec](const std::vector<std::string>& values) {
    for (const std::string& value : values) spec.add_managed(value);
  };
  command
      ->add_option_function<std::vector<std::string>>(
          "--managed", add_managed, "This store fails over when its zone is lost, as in db or db=rds; may be repeated")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->option_text("STORE");
  arguments->safety.add_options(*command);

  command->option_defaults()->group("Testbed");
  arguments->testbed.add_options(*command);

  arguments->add_result_options(*command);
  command->add_flag("--resume", arguments->resume, "Continue an unfinished command with the same setup");
  arguments->add_comparison_options(*command);
  arguments->add_fix_options(*command);

  for (const char* name : {"--cluster", "--namespace", "--compose", "--zone", "--fault", kRateOption, kRecoverOption})
    command->get_option(name)->group(kUsualOptions);
  on_call(command, arguments, exit_code, +[](const SurviveArguments& given) { return run_survive(given); });
}

}  // namespace zq
