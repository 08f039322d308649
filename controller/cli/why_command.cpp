// `zonequake why`: shows the diagnoses of a recorded run, and tests their suspects.
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/campaign/catalogue.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/results_access.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/survive/survive_command.h"
#include "controller/cli/terminal.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/confirm/inquiry_text.h"
#include "controller/confirm/same_inputs.h"
#include "controller/plan/safety/limits.h"
#include "controller/plan/services.h"
#include "controller/run/offline_plan.h"
#include "controller/systems/trusted_files.h"
#include "results/report/services/write_summary.h"
#include "results/report/table.h"
#include "results/verdict/invariants/surplus.h"

namespace zq {
namespace {

struct WhyArguments {
  std::string run, service, cluster, db = default_db();
  std::size_t suspect = 0;  // from 1; 0 = all
  TestbedArguments testbed;
  SafetyArguments safety;
  bool json = false, confirms = false, resume = false;
};

Result<std::string> run_to_explain(const WhyArguments& arguments) {
  if (!arguments.run.empty()) return arguments.run;
  const RunFilter all{.labels = {}, .limit = RunFilter::kAll};
  ZQ_TRY(const std::vector<RunRecord> runs, list_runs(arguments.db, all));
  for (const RunRecord& run : runs) {
    if (run.verdict == RunVerdict::kFailed && !run.labels.contains(kRepeatsLabel) &&
        !run.labels.contains(kTriedFixLabel))
      return std::to_string(run.id);
  }
  return fail(ErrorCode::kNotFound, "cannot choose a run to explain: none has failed; `zonequake runs` lists them");
}

std::string render_surplus(const Surplus& surplus, std::size_t width, bool color) {
  std::string text = hanging("", "Surplus instances: " + summarize_surplus(surplus), width);
  text = styled(text, Style::kBad, color);
  if (surplus.among.size() > surplus.count) text += "  They are among these:\n";
  for (const auto& [id, node] : surplus.among) text += fmt::format("  {}  {}\n", node, to_plain_text(id));
  return text + hanging("  ", remedy_of_surplus(surplus), width);
}

class WhyCommand {
 public:
  // The arguments must outlive the command.
  explicit WhyCommand(const WhyArguments& arguments) : arguments_(arguments) {}

  Result<int> run() {
    ZQ_RETURN_IF_ERROR(load());
    Inquiry* const tested = first_testable();
    if (!arguments_.confirms || tested == nullptr) {
      show();
      return arguments_.confirms ? kExitUndecided : kExitPassed;
    }
    const Status ended = test(*tested);
    if (!tested->repeats().empty()) show();
    ZQ_RETURN_IF_ERROR(ended);
    const SparingOutcome outcome = tested->state().outcome;
    if (outcome == SparingOutcome::kConfirmed) return kExitPassed;
    return outcome == SparingOutcome::kNotEnough ? kExitFailed : kExitUndecided;
  }

 private:
  Status load() {
    // The results choose the experiment and the URLs of a repeat. SQLite also reads the files beside them.
    for (const std::string& file : {arguments_.db, arguments_.db + "-wal", arguments_.db + "-journal"}) {
      if (std::error_code missing; arguments_.confirms && std::filesystem::exists(file, missing))
        ZQ_RETURN_IF_ERROR(check_trusted(file));
    }
    ZQ_TRY(const std::string wanted, run_to_explain(arguments_));
    ZQ_TRY(const Store store, open_results(arguments_.db, std::span(&wanted, 1)));
    ZQ_TRY(const RunId id, parse_run_id(store, wanted));
    ZQ_TRY(original_, load_for_inquiry(store, id));
    ZQ_TRY(std::vector<RunRecord> repeats, recorded_repeats(store, original_.run));
    if (arguments_.confirms) repeats.clear();
    for (ExplainedFailure& failure : explain_failures(original_, LogDetail::kWhole)) {
      const std::string& only = arguments_.service;
      if (!only.empty() && failure.diagnosis.service != only && !contains(failure.diagnosis.apps, only)) continue;
      if (arguments_.suspect > failure.suspects.size()) continue;
      Inquiry& inquiry = inquiries_.emplace_back(original_, std::move(failure));
      if (arguments_.suspect > 0) inquiry.restrict_to(arguments_.suspect - 1);
      for (const RunRecord& repeat : repeats) ZQ_RETURN_IF_ERROR(inquiry.take(store, repeat.id));
    }
    for (const ServiceResult& result : original_.result.services) {
      if (!result.writes.wrong.empty() && (arguments_.service.empty() || arguments_.service == result.service.name))
        with_wrong_writes_.push_back(&result);
    }
    if (arguments_.service.empty()) surplus_ = find_surplus(original_);
    if (!inquiries_.empty() || !with_wrong_writes_.empty() || (arguments_.service.empty() && arguments_.suspect == 0))
      return {};
    return fail(ErrorCode::kInput,
                "cannot find that failed service or suspect in run {0}; `zonequake why {0}` lists them", id);
  }

  Inquiry* first_testable() {
    for (Inquiry& inquiry : inquiries_) {
      if (!inquiry.candidates().empty()) return &inquiry;
    }
    return nullptr;
  }

  // Checks the limits, and asks on a real cluster.
  Status obtain_consent(const Inquiry& inquiry, const RunRequest& request, ClusterTarget& target) const {
    const Cluster& cluster = target.cluster();
    ZQ_RETURN_IF_ERROR(check_sparing_allowed(cluster));
    ZQ_TRY(const CatalogueEntry entry, plan_entry(request.experiment, cluster));
    const SuspectSet candidates = inquiry.candidates();
    std::string intent = fmt::format(
        "Up to {} of this on {}, in each of which {} may fail again:\n  {} ({})\n"
        "WARNING: the fault will spare {}, for all clients. An isolated primary there can accept real writes, which "
        "are lost when it rejoins.\n",
        plural(suspect_subsets(candidates).size(), "run"), cluster.name, inquiry.failure().diagnosis.service,
        request.experiment.title, describe_blast(entry), inquiry.destinations(candidates));
    intent += "Each run lasts up to " + format_duration(entry.lasts);
    if (!entry.assumed_bounds.empty())
      intent += fmt::format(", assuming {}s for {}", kAssumedBound, fmt::join(entry.assumed_bounds, ", "));
    intent += ".\n";
    const HeldRoles& roles = request.options.repeat->roles;
    if (!roles.empty()) intent += fmt::format("Each run needs these roles: {}\n", describe_roles(roles));
    const std::vector<PlannedService> services = plan_services(cluster, {});
    const Nanos length = entry.lasts * std::ssize(suspect_subsets(candidates));
    for (std::size_t i = 0; i < services.size(); ++i)
      intent += describe_clients(cluster.services[i], services[i], length);
    return arguments_.safety.obtain_consent(target, {intent}, out_);
  }

  Status test(Inquiry& inquiry) const {
    if (original_.run.labels.contains(kRepeatsLabel))
      return fail(ErrorCode::kInput, "cannot repeat run {}: it is a repeat; name the first run", original_.run.id);
    ZQ_TRY(Cluster given, find_cluster(arguments_.cluster));
    ZQ_RETURN_IF_ERROR(add_limit_flags(given, arguments_.safety.limits));
    ZQ_TRY(Cluster cluster, cluster_to_repeat(original_.run, given));
    ZQ_TRY(const Experiment experiment, experiment_to_repeat(original_));
    cluster.service_options.follows_customers = experiment.verify.service_paths;
    ZQ_RETURN_IF_ERROR(add_workloads(cluster));
    ZQ_TRY(const auto target, open_target(arguments_.testbed, cluster));
    ZQ_RETURN_IF_ERROR(check_same_parameters(original_.run, target->setup()));
    RunRequest request{*target, experiment, inquiry.options_for({}, {})};
    request.options.labels.erase(kSparedLabel);  // so that it stands for all repeats
    // Another service could end the fault before this one is decided.
    request.options.until_failed = cluster.is_real() && cluster.services.size() == 1;
    ZQ_TRY(request.options.deviations, known_deviations());
    ZQ_RETURN_IF_ERROR(obtain_consent(inquiry, request, *target));

    ZQ_TRY(Store store, open_store(arguments_.db));
    Campaign campaign(store, interrupt_token(), printing_to(out_), arguments_.safety.keep_going);
    if (arguments_.resume) {
      ZQ_TRY(const std::vector<RunRecord> recorded, campaign.recorded(request));
      for (const RunRecord& repeat : recorded) ZQ_RETURN_IF_ERROR(inquiry.take(store, repeat.id));
    }
    std::optional<TerminalListener> terminal;
    Status ended = inquiry.conduct(campaign, request, [&](const SuspectSet& spared) {
      return &terminal.emplace(out_, fmt::format("{}, with {} spared", experiment.title, inquiry.destinations(spared)));
    });
    terminal.reset();
    warn_of_harm(inquiry, store);
    return ended;
  }

  // The verdicts of the repeats are not shown, but a lost write must not go unnoticed.
  void warn_of_harm(const Inquiry& inquiry, const Store& store) const {
    for (const RepeatResult& repeat : inquiry.repeats()) {
      const Aftermath left = read_aftermath(store, repeat.run);
      for (const std::string& harm : std::set{left.unhealed, left.violation, left.damage}) {
        if (!harm.empty()) printing_to(out_)(fmt::format("warning: in run {}, {}", repeat.run, harm));
      }
    }
    print_now(out_, "\n");
  }

  void show() {
    const RunRecord& record = original_.run;
    if (arguments_.json) {
      nlohmann::json document{
          {"run", record.id}, {"verdict", to_string(record.verdict)}, {"diagnoses", nlohmann::json::array()}};
      for (const Inquiry& inquiry : inquiries_) document["diagnoses"].push_back(inquiry_json(inquiry));
      document["wrong_writes"] = nlohmann::json::array();
      for (const ServiceResult* const result : with_wrong_writes_) {
        for (nlohmann::json& write : wrong_writes_json(original_, *result))
          document["wrong_writes"].push_back(std::move(write));
      }
      document["surplus"] = nlohmann::json::array();
      for (const Surplus& part : surplus_) document["surplus"].push_back(surplus_json(part));
      fmt::print("{}\n", json_indented(document));
      return;
    }
    for (const ServiceResult* const result : with_wrong_writes_)
      fmt::print("{}\n", render_wrong_writes(original_, *result, terminal_width(), wants_color(STDOUT_FILENO)));
    for (const Surplus& part : surplus_)
      fmt::print("{}\n", render_surplus(part, terminal_width(), wants_color(STDOUT_FILENO)));
    if (inquiries_.empty() && with_wrong_writes_.empty() && surplus_.empty()) {
      print_paragraph(
          fmt::format("Run {} ({}) has no failed service or workload to explain, and no evidence of why an expectation "
                      "missed instances.",
                      record.id, verdict_word(record.verdict, record.reason)));
    }
    for (const Inquiry& inquiry : inquiries_) {
      fmt::print("{}\n", inquiry_text(inquiry, terminal_width(), wants_color(STDOUT_FILENO)));
      show_last_response(inquiry.failure().diagnosis);
    }
    show_next_step();
  }

  // It may have personal data, so it is no part of the diagnosis, which pipelines publish.
  void show_last_response(const Diagnosis& diagnosis) const {
    std::string last;
    for (const FailedRequest& failed : original_.failed_requests) {
      const MonoTime at = mono_from_ns(failed.at_mono_ns);
      if (failed.service == diagnosis.service && failed.cause == FailureCause::kResponse &&
          at >= diagnosis.stage.from && at < diagnosis.stage.until && !diagnosis.stage.lost.contains(failed.node))
        last = to_plain_text(failed.detail);
    }
    if (!last.empty()) fmt::print("{}\n", hanging("Last wrong response: ", last, terminal_width()));
  }

  void show_next_step() {
    const RunRecord& record = original_.run;
    const Invocation invocation = own_invocation(arguments_.db);
    const Inquiry* const tested = first_testable();
    if (tested == nullptr || tested->state().outcome != SparingOutcome::kOpen ||
        record.labels.contains(kRepeatsLabel)) {
      fmt::print("Proof and details of the run: {}\n", invocation.command(fmt::format("show {}", record.id)));
      return;
    }
    if (arguments_.confirms) {
      print_paragraph(fmt::format("Remove the cause, and repeat the command for run {} with --resume.", record.id));
      return;
    }
    const bool is_built_in = shipped_files("clusters")[record.cluster_name] == record.cluster_path;
    std::string command =
        fmt::format("why {} --confirm {}", record.id,
                    options_to_repeat(record, is_built_in ? record.cluster_name : record.cluster_path));
    if (!arguments_.service.empty()) command += " --service " + arguments_.service;
    fmt::print("To repeat the fault with a suspect spared, run:\n  {}\n", invocation.command(command));
  }

  const WhyArguments& arguments_;
  std::FILE* const out_ = arguments_.json ? stderr : stdout;
  RecordedRun original_;
  std::vector<Inquiry> inquiries_;  // into `original_`
  std::vector<const ServiceResult*> with_wrong_writes_;
  std::vector<Surplus> surplus_;
};

Result<int> run_why(const WhyArguments& arguments) { return WhyCommand(arguments).run(); }

}  // namespace

void add_why_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<WhyArguments>();
  CLI::App* command = app.add_subcommand("why", "Explain why a service failed in a run, and test that cause");
  command->footer(
      "Without --confirm it only reads the results. See `zonequake help why`.\n"
      "Exit code with --confirm: 0 confirmed, 1 sparing did not help, 2 inconclusive or not testable, 3 stopped, 64 "
      "bad input or beyond the limits.\n\n"
      "Example:\nsudo zonequake why 1 --confirm --cluster shop --testbed");
  command->add_option("run", arguments->run, "Number of the run, or 'last' (default: the newest that failed)");
  command->add_option("--service", arguments->service, "Explain only this service or workload")->option_text("NAME");
  command->add_option("--db", arguments->db, kResultsHelp);
  command->add_flag("--json", arguments->json, "Print the result as JSON on stdout, progress on stderr");

  command->option_defaults()->group("Confirming");
  CLI::Option* const confirms =
      command->add_flag("--confirm", arguments->confirms, "Repeat the fault with suspects spared, and then with none");
  command->add_option("--cluster,-c", arguments->cluster, kClusterHelp)->required()->needs(confirms);
  add_context_option(*command);
  command->add_option("--suspect", arguments->suspect, "Spare only the suspect with this number")
      ->check(CLI::Range(std::size_t{1}, kMaxSuspects))
      ->needs(confirms);
  command->add_flag("--resume", arguments->resume, "Count the recorded repeats with the same setup")->needs(confirms);
  arguments->safety.add_options(*command);

  command->option_defaults()->group("Testbed");
  arguments->testbed.add_options(*command);
  on_call(command, arguments, exit_code, run_why);
}

}  // namespace zq
