#include "controller/cli/explore/search_session.h"

#include <fmt/ranges.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/result_files.h"
#include "controller/cli/terminal.h"
#include "controller/discover/current_nodes.h"
#include "controller/explore/draft.h"
#include "controller/plan/evaluate.h"
#include "controller/run/abandoned.h"
#include "controller/run/offline_plan.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/expression/toml_language.h"
#include "results/report/html.h"
#include "results/report/report.h"
#include "results/report/table.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

using explore::kSetupLabel;

constexpr double kTrialProbeRate = 20;  // enough to verify a fault of two seconds
constexpr std::size_t kMostUnusableInARow = 10;
// Damage may show only some time after a cluster has first looked healthy again.
constexpr Nanos kSteadyForReal = 15s;
constexpr Nanos kBriskLead = 300ms;
constexpr RunPace kBriskPace{.paths_before = 400ms, .paths_after = 1s, .steady_again = 500ms, .recheck = 100ms};
constexpr RunPace kCarefulPace{.paths_after = 2s, .steady_again = 1s, .recheck = 250ms};

class SilentListener final : public RunListener {
  void run_started(RunId) override {}
  void step(const std::string&) override {}
  void planned(const Plan&) override {}
  void phase(const std::string&, Nanos) override {}
  void tick(const std::string&, Nanos, Nanos, const std::vector<Series>&) override {}
  void trouble(const std::string&) override {}
};

Result<GameDayGuard> parse_guard(const std::string& option, const std::string& condition) {
  TomlReport report(condition);
  TomlString text{condition, {option, 1, 1}};
  const Nanos tolerated = take_for(text, report);
  const auto holds = read_condition(text, report);
  ZQ_RETURN_IF_ERROR(report.status());
  return GameDayGuard{condition, *holds, tolerated, text.position};
}

}  // namespace

void LabArguments::add_options(CLI::App& command) {
  const auto add_list = [&](const char* option, std::vector<std::string>& list, const std::string& help) {
    command.add_option(option, list, help + "; may be repeated")->allow_extra_args(false);
  };
  command.add_option("--cluster,-c", cluster, kClusterHelp)->required();
  testbed.add_options(command);
  command.add_option("--testbed-name", testbed_name, "Name of the testbed (default: the cluster's name)");
  command.add_option("--system", system, "The system to test, if the cluster has several");
  command.add_option("--db", db, kDbHelp);
  command.add_option("--name", name, "Name of the search (default: the cluster's name). The same name resumes it");
  add_list("--label,-l", labels, "KEY=VALUE label for all its runs");
  command.add_option("--out,-o", out, "Directory for the result files (default: COMMAND-NAME)");
  command.add_option("--timeout", timeout, "Timeout of each operation of a client")
      ->option_text("DURATION")
      ->capture_default_str();
  command
      .add_option("--longest-fault", longest_fault, "Longest time of faults in one trial; required on a real cluster")
      ->option_text("DURATION");
  command.add_flag("--quorum-loss", quorum_loss, "On a real cluster: allow faults that can leave no working majority");
  add_list("--guard", guards, "A condition that ends the search when it is false, like 'min(shop.ok) == 1 for 5s'");
  add_list("--steady", steady, "A condition of a healthy cluster, instead of the derived ones");
  command.add_flag("--json", json, "Print the result as JSON on stdout, progress on stderr");
}

bool ClusterLab::is_real() const {
  const auto is_given = [](const std::string& address) { return !address.empty(); };
  return !cluster_.testbed || std::ranges::any_of(agent_addresses(cluster_, nullptr), is_given);
}

std::string ClusterLab::folder() const {
  return arguments_.out.empty() ? fmt::format("{}-{}", command_, options_.labels.at(command_)) : arguments_.out;
}

Status ClusterLab::prepare() {
  ZQ_TRY(cluster_, find_cluster(arguments_.cluster));
  if (cluster_.testbed) cluster_.testbed->name = arguments_.testbed_name;
  ZQ_TRY(subject_, explore::choose_subject(cluster_, arguments_.system));
  subject_.allowed.quorum_loss = arguments_.quorum_loss || !is_real();
  if (is_real()) subject_.steady_for = kSteadyForReal;
  if (!arguments_.longest_fault.empty()) {
    ZQ_TRY(subject_.allowed.longest_fault, parse_duration_of("--longest-fault", arguments_.longest_fault));
  }
  ZQ_TRY(subject_.client_timeout, parse_duration_of("--timeout", arguments_.timeout));
  ZQ_TRY(Experiment guarded, parse_experiment(explore::survey_file(), "survey"));
  for (const std::string& text : arguments_.guards) {
    ZQ_TRY(options_.guards.emplace_back(), parse_guard("--guard", text));
    guarded.steady.holds.push_back(options_.guards.back().holds);
  }
  ZQ_RETURN_IF_ERROR(check_against(guarded, cluster_));
  for (const std::string& text : arguments_.steady) ZQ_RETURN_IF_ERROR(parse_guard("--steady", text));
  subject_.steady = arguments_.steady;
  ZQ_TRY(options_.labels, parse_pairs(arguments_.labels, "--label"));
  for (const char* own : {"purpose", "trial", "signature", kSetupLabel, explore::kSubjectLabel}) {
    if (options_.labels.contains(own))
      return fail(ErrorCode::kInput, "cannot use --label {}: zonequake sets it; choose another key", own);
  }
  options_.labels[command_] = arguments_.name.empty() ? cluster_.name : arguments_.name;
  options_.arm.probe_rate = kTrialProbeRate;
  return {};
}

Status ClusterLab::start(const std::string& variant) {
  ZQ_RETURN_IF_ERROR(check_systems(cluster_));
  ZQ_RETURN_IF_ERROR(check_testbed(arguments_.testbed, cluster_, testbed_));
  std::error_code error;
  if (std::filesystem::create_directories(folder(), error); error)
    return fail(ErrorCode::kInput, "cannot create {}: {}; choose another --out", folder(), error.message());
  ZQ_TRY(store_, open_store(arguments_.db));
  if (arguments_.testbed.make)
    ZQ_RETURN_IF_ERROR(make_testbed(arguments_.testbed, cluster_, testbed_, printing_to(out())));
  end_abandoned(*store_, cluster_, testbed_.get(), printing_to(out()));
  print_now(out(), "  surveying the cluster's timeouts and signals\n");
  ZQ_TRY(const RunOutcome survey, run_file({explore::Purpose::kSurvey}, explore::survey_file(), false));
  if (!says_something(survey.verdict)) {
    return fail(survey.verdict == RunVerdict::kAborted ? ErrorCode::kCancelled : ErrorCode::kUnavailable,
                "cannot survey {}: {}", cluster_.name, survey.reason);
  }
  ZQ_RETURN_IF_ERROR(read_survey(survey.id));
  const nlohmann::json setup{cluster_.text,   arguments_.testbed.settings, versions_,
                             subject_.system, arguments_.timeout,          variant};
  options_.labels[kSetupLabel] = fmt::format("{:08x}", short_hash(setup.dump()) >> 32U);
  ZQ_RETURN_IF_ERROR(read_records());
  if (!records_.empty())
    print_now(out(), fmt::format("  resuming after {}; another --name starts anew\n",
                                 plural(records_.size(), "recorded trial")));
  return {};
}

Status ClusterLab::load_recorded() {
  const std::string selection = fmt::format("{}={}", command_, options_.labels[command_]);
  ZQ_TRY(store_, open_results(arguments_.db, std::span(&selection, 1)));
  ZQ_TRY(const auto runs, store_->runs({options_.labels, {}, RunFilter::kAll}));
  const auto newest = std::ranges::find_if(
      runs, [](const RunRecord& run) { return run.labels.contains(kSetupLabel) && says_something(run.verdict); });
  if (newest == runs.end())
    return fail(ErrorCode::kInput, "cannot report: no trial has the label {}; check --db and --name", selection);
  options_.labels[kSetupLabel] = newest->labels.at(kSetupLabel);
  ZQ_RETURN_IF_ERROR(read_survey(newest->id));
  ZQ_RETURN_IF_ERROR(read_records());
  const auto all = std::ranges::count_if(runs, [](const RunRecord& run) { return run.labels.contains(kSetupLabel); });
  if (const auto others = all - std::ssize(records_); others > 0)
    print_now(stderr,
              fmt::format("zonequake: left out {} trials with another cluster file, settings or versions\n", others));
  return {};
}

Status ClusterLab::read_survey(RunId run) {
  ZQ_TRY(const RunRecord record, store_->run(run));
  ZQ_TRY(const std::vector<Series> series, store_->series(run));
  versions_ = record.versions;
  return take_survey(subject_, record.variables, series);
}

Status ClusterLab::read_records() {
  ZQ_TRY(auto runs, store_->runs({options_.labels, {}, RunFilter::kAll}));
  std::ranges::sort(runs, {}, &RunRecord::started_wall_ns);
  for (const RunRecord& run : runs) {
    ZQ_TRY(records_.emplace_back(), explore::read_trial(*store_, run.id));
  }
  return {};
}

Status ClusterLab::check(const std::string& file) const {
  ZQ_TRY(const Experiment experiment, parse_experiment(file, "trial"));
  ZQ_RETURN_IF_ERROR(check_against(experiment, cluster_));
  std::map<std::string, double> bounds;
  for (const std::string& name : bounds_of(experiment)) bounds[name] = subject_.bounds.at(name);
  return plan_for_any_leader(experiment, cluster_, bounds).map([](const auto&) {});
}

Result<RunOutcome> ClusterLab::run_file(const explore::TrialKey& key, const std::string& file, bool brisk) {
  if (interrupt_token().stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  std::string name = key.trial.empty() ? "survey" : key.trial;
  std::ranges::replace(name, '/', '-');
  ZQ_TRY(const Experiment experiment, parse_experiment(file, name + ".toml"));
  ZQ_RETURN_IF_ERROR(check_against(experiment, cluster_));
  if (Testbed* testbed = testbed_.get()) {
    // After another error, the run's check of the steady state fails and records that.
    const Status prepared = testbed->prepare_run(cluster_, testbed_options(arguments_.testbed, nullptr));
    if (!prepared && prepared.error().code == ErrorCode::kExists) return tl::unexpected(prepared.error());
  }
  RunOptions options = options_;
  options.labels.merge(key.labels());
  options.labels[explore::kSubjectLabel] = subject_.system;
  options.pace = brisk ? kBriskPace : kCarefulPace;
  if (brisk && !is_real()) options.lead = kBriskLead;
  ZQ_TRY(const Cluster current, refresh_nodes(cluster_));
  SilentListener silent;
  return run_experiment(experiment, current, testbed_.get(), *store_, options, silent, interrupt_token());
}

Status ClusterLab::run(const explore::TrialKey& key, const std::string& file, bool brisk) {
  ZQ_TRY(const RunOutcome outcome, run_file(key, file, brisk));
  ZQ_TRY(explore::TrialRecord record, explore::read_trial(*store_, outcome.id));
  records_.push_back(std::move(record));
  print_progress();
  if (outcome.verdict != RunVerdict::kAborted && outcome.guard.empty()) return check_cluster();
  const std::string& damage = records_.back().damage;
  if (damage.empty()) return fail(ErrorCode::kCancelled, "{}", outcome.reason);
  return fail(ErrorCode::kCancelled, "{}. {}; check the cluster before you resume", outcome.reason, damage);
}

void ClusterLab::print_progress() const {
  const explore::TrialRecord& record = records_.back();
  std::vector<std::string> results;
  if (record.key.purpose == explore::Purpose::kRung && record.unusable.empty())
    results.emplace_back(!record.met ? "undecided" : *record.met ? "served" : "not served");
  for (const auto& [signature, violation] : record.violations) results.push_back("! " + signature);
  if (!record.unusable.empty()) results.push_back(fmt::format("unusable: {:.200}", record.unusable));
  const auto seconds = (now() - began_) / 1s;
  const std::string head =
      fmt::format("{:3}:{:02} run {:<4} {:8}", seconds / 60, seconds % 60, record.run, to_string(record.key.purpose));
  const std::string name = record.key.purpose == explore::Purpose::kControl ? "no fault" : record.key.trial;
  print_now(out(), hanging(head, results.empty() ? name : fmt::format("{}: {}", name, fmt::join(results, ", ")),
                           terminal_width(::fileno(out()))));
}

Status ClusterLab::check_cluster() {
  const explore::TrialRecord& record = records_.back();
  unusable_in_a_row_ = record.unusable.empty() ? 0 : unusable_in_a_row_ + 1;
  if (unusable_in_a_row_ == kMostUnusableInARow)
    return fail(ErrorCode::kUnavailable, "{} trials in a row were unusable: {}", kMostUnusableInARow, record.unusable);
  std::string damage = record.damage;
  for (const auto& [signature, violation] : record.violations) {
    if (is_real() && type_of(violation.code).of == InvariantClass::kSafety) damage = violation.text;
  }
  if (damage.empty()) return {};
  if (is_real() || !arguments_.testbed.make)
    return fail(ErrorCode::kUnavailable, "run {} may have damaged the cluster: {}; check the cluster before you resume",
                record.run, damage);
  // The logs go with the testbed, and are the only evidence of why a server crashed.
  const std::filesystem::path logs = fmt::format("{}/logs-of-run-{}", folder(), record.run);
  for (const Node& node : cluster_.nodes) {
    std::error_code ignored;
    std::filesystem::create_directories(logs / node.name, ignored);
    for (const auto& entry : std::filesystem::directory_iterator(testbed_.get()->node_dir(node.name), ignored)) {
      if (entry.path().extension() == ".log") std::filesystem::copy(entry, logs / node.name, ignored);
    }
  }
  print_now(out(), fmt::format("  replacing the damaged testbed; its logs are in {}\n", logs.string()));
  ZQ_RETURN_IF_ERROR(testbed_.get()->down());
  testbed_.hold(nullptr, false);
  return make_testbed(arguments_.testbed, cluster_, testbed_, nullptr);
}

Status ClusterLab::finish(const Status& ended, const std::string& text, nlohmann::json document) {
  const std::string why = ended ? "" : ended.error().message;
  document.update({{"name", options_.labels[command_]},
                   {"cluster", cluster_.name},
                   {"system", subject_.system},
                   {"versions", versions_},
                   {"ended", without_machine_paths(why)}});
  const std::string data = document.dump(2, ' ', false, nlohmann::json::error_handler_t::replace);
  print_now(out(), "\n" + text + "\n");
  if (!ended) print_now(out(), hanging("Ended early: ", why, terminal_width(::fileno(out()))));
  if (arguments_.json) fmt::print("{}\n", data);
  ZQ_RETURN_IF_ERROR(write_results(folder() + "/index.html", html_page(data)));
  print_now(out(), fmt::format("Web page: {}/index.html\nDetails of a run: zonequake show RUN --all\n", folder()));
  return testbed_.take_down();
}

}  // namespace zq
