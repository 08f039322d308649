#include "controller/cli/explore/search_session.h"

#include <fmt/ranges.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/result_files.h"
#include "controller/cli/terminal.h"
#include "controller/explore/draft.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/expression/toml_language.h"
#include "results/report/html.h"
#include "results/report/table.h"

namespace zq {
namespace {

using namespace std::chrono_literals;

// Damage may show only some time after a cluster has first looked healthy again.
constexpr Nanos kSteadyForReal = 15s;

Result<GameDayGuard> parse_guard(const std::string& condition) {
  TomlReport report(condition);
  TomlString text{condition, {"--guard", 1, 1}};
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
  command.add_option("--system", system,
                     "The system to test, if the cluster has several; a service's name tests the services");
  command.add_option("--db", db, kDbHelp);
  command.add_option("--name", name, "Name of the search (default: the cluster's name). The same name resumes it");
  add_list("--label,-l", labels, "KEY=VALUE label for all its runs");
  command.add_option("--output,-o", output, "Directory for the result files (default: COMMAND-NAME)");
  command.add_option("--timeout", timeout, "Timeout of each operation of a client")
      ->option_text("DURATION")
      ->capture_default_str();
  command.add_flag("--no-writes", no_writes, "Run no clients; lost writes and stale reads then go unnoticed");
  safety.add_options(command);
  add_list("--guard", guards, "A condition that ends the search when it is false, like 'min(shop.ok) == 1 for 5s'");
  command.add_flag("--json", json, "Print the result as JSON on stdout, progress on stderr");
}

std::string SearchSession::folder() const {
  return arguments_.output.empty() ? fmt::format("{}-{}", command_, options_.labels.at(command_)) : arguments_.output;
}

Status SearchSession::prepare(bool only_services) {
  const ClusterChoice choice{.cluster = arguments_.cluster, .testbed_name = arguments_.testbed_name};
  ZQ_TRY(cluster_, find_limited_cluster(choice, arguments_.safety.limits));
  // A search exists to show losses, and lists the documented ones as such.
  cluster_.limits.lost_writes = cluster_.limits.lost_writes.value_or(true);
  ZQ_TRY(subject_,
         only_services ? explore::subject_of_services(cluster_) : explore::choose_subject(cluster_, arguments_.system));
  if (arguments_.no_writes) subject_.traits.writes = false;
  if (cluster_.is_real()) subject_.steady_for = kSteadyForReal;
  ZQ_TRY(subject_.client_timeout, parse_duration_of("--timeout", arguments_.timeout));
  ZQ_TRY(Experiment guarded, parse_experiment(explore::survey_file(), "survey"));
  for (const std::string& text : arguments_.guards) {
    ZQ_TRY(options_.guards.emplace_back(), parse_guard(text));
    guarded.steady.holds.push_back(options_.guards.back().holds);
  }
  ZQ_RETURN_IF_ERROR(check_against(guarded, cluster_));
  ZQ_TRY(options_.labels, parse_pairs(arguments_.labels, "--label"));
  for (const char* own : {"purpose", "trial", "signature", explore::kSubjectLabel}) {
    if (options_.labels.contains(own))
      return fail(ErrorCode::kInput, "cannot use --label {}: zonequake sets it; choose another key", own);
  }
  options_.labels[command_] = arguments_.name.empty() ? cluster_.name : arguments_.name;
  return {};
}

Status SearchSession::start(const std::string& intent, RunSetup options) {
  ZQ_TRY(target_, open_target(arguments_.testbed, cluster_));
  ZQ_RETURN_IF_ERROR(arguments_.safety.obtain_consent(*target_, {intent + explore::describe_writes(subject_)}, out()));
  std::error_code error;
  if (std::filesystem::create_directories(folder(), error); error)
    return fail(ErrorCode::kInput, "cannot create {}: {}; choose another --output", folder(), error.message());
  ZQ_TRY(store_, open_store(arguments_.db));
  options_.setup = std::move(options);
  if (arguments_.no_writes) options_.setup.insert({SetupKind::kOption, "--no-writes", "true"});
  const PrintLine print = printing_to(out());
  campaign_.emplace(*store_, interrupt_token(), print, arguments_.safety.keep_going);
  const auto show = [this](const explore::TrialRecord& record) { print_progress(record); };
  lab_.emplace(*campaign_, *target_, subject_, explore::ClusterLab::Settings{options_, folder(), show});
  print("surveying the cluster's timeouts and signals");
  ZQ_RETURN_IF_ERROR(lab_->start());
  if (const std::size_t trials = search().trials.size(); trials > 0)
    print(fmt::format("resuming after {}; another --name starts anew", plural(trials, "recorded trial")));
  return {};
}

Status SearchSession::load_recorded() {
  const std::string selection = fmt::format("{}={}", command_, options_.labels[command_]);
  ZQ_TRY(store_, open_results(arguments_.db, std::span(&selection, 1)));
  ZQ_TRY(auto runs, store_->runs({options_.labels, RunFilter::kAll}));
  std::erase_if(runs, [&](const RunRecord& run) {
    const auto system = run.labels.find(explore::kSubjectLabel);  // early builds of 0.2 did not store it
    return !explore::is_trial(run) || (system != run.labels.end() && system->second != subject_.system);
  });
  const auto newest = std::ranges::find_if(runs, says_something, &RunRecord::verdict);
  if (newest == runs.end()) {
    return fail(ErrorCode::kInput, "cannot report: no trial of {} has the label {}; check --db, --name and --system",
                subject_.system, selection);
  }
  const RunRecord chosen = *newest;  // NOLINT(*-copy-initialization): erase_if() moves the original
  const auto others = std::erase_if(runs, [&](const RunRecord& run) { return run.setup_hash != chosen.setup_hash; });
  if (others > 0)
    print_now(stderr, fmt::format("zonequake: left out {} with another setup\n", plural(others, "trial")));
  ZQ_TRY(recorded_, explore::read_search(*store_, chosen.id, runs, subject_));
  return {};
}

void SearchSession::print_progress(const explore::TrialRecord& record) const {
  std::vector<std::string> results;
  if (record.key.purpose == explore::Purpose::kRung && record.unusable.empty())
    results.emplace_back(!record.met ? "inconclusive" : *record.met ? "served" : "not served");
  for (const auto& [symptom, violation] : record.violations) {
    if (record.key.purpose == explore::Purpose::kRung && violation.code == Invariant::kServiceOutage) continue;
    add_once(results, "! " + explore::name_of_symptom(symptom) + (violation.documented.empty() ? "" : " (documented)"));
  }
  if (!record.unusable.empty()) results.push_back(fmt::format("unusable: {:.200}", record.unusable));
  const auto seconds = (mono_now() - began_) / 1s;
  const std::string head =
      fmt::format("{:3}:{:02} run {:<4} {:8}", seconds / 60, seconds % 60, record.run, to_string(record.key.purpose));
  const std::string name = record.key.purpose == explore::Purpose::kControl ? "no fault" : record.key.trial;
  print_now(out(), hanging(head, results.empty() ? name : fmt::format("{}: {}", name, fmt::join(results, ", ")),
                           terminal_width(::fileno(out()))));
}

Status SearchSession::finish(const Status& ended, const std::string& text, nlohmann::json document) {
  const std::string why = ended ? "" : ended.error().message;
  document.update({{"name", options_.labels[command_]},
                   {"cluster", cluster_.name},
                   {"system", subject_.system},
                   {"versions", search().versions},
                   {"ended", without_machine_paths(why)}});
  const std::string data = json_indented(document);
  print_now(out(), "\n" + text + "\n");
  if (!ended) print_now(out(), hanging("Ended early: ", why, terminal_width(::fileno(out()))));
  if (arguments_.json) fmt::print("{}\n", data);
  ZQ_RETURN_IF_ERROR(write_results(folder() + "/index.html", html_page(data)));
  print_now(out(), fmt::format("Web page: {}/index.html\nDetails of a run: {}\n", folder(),
                               own_invocation(arguments_.db).command("show RUN --all")));
  return campaign_ ? campaign_->release() : Status();
}

}  // namespace zq
