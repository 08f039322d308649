// `zonequake try`: runs each service's journey without a fault, and shows its requests.
#include <unistd.h>

#include <condition_variable>
#include <thread>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/commands.h"
#include "controller/cli/consent.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/kept_tokens.h"
#include "controller/cli/survive/request_arguments.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/inspect/query_once.h"
#include "controller/platforms/registry.h"
#include "controller/run/own_machine.h"
#include "controller/run/services/service_clients.h"
#include "controller/run/signals/access.h"
#include "controller/run/suite/suite_process.h"
#include "results/report/table.h"
#include "results/store/redact.h"

namespace zq {
namespace {

using zonequake::ServiceReport;

// For the client to start, and for the reads and the removal of a write.
constexpr Nanos kTimeBesidesJourney = std::chrono::seconds(30);
constexpr Nanos kTimeToStart = std::chrono::seconds(30), kPauseOfTries = std::chrono::seconds(2);
constexpr Nanos kSuiteEach = std::chrono::milliseconds(20);
constexpr std::size_t kLinesOfBodyShown = 6;

struct JourneyArguments {
  RequestArguments requests;
  ClusterChoice cluster;
  ComposeArguments project;
  TestbedArguments testbed;
  bool json = false, yes = false;
};

Result<zonequake::Observation> query_own_machine(const zonequake::Query& query, const DistantTestbed& testbed) {
  Mutex mutex;
  std::condition_variable_any arrived;
  std::optional<zonequake::Observation> first;
  const auto take = [&](const zonequake::ObservationBatch& batch) {
    const MutexLock lock(mutex);
    if (!first) first = batch.observations(0);
    arrived.notify_all();
  };
  const OwnMachine machine({query}, take, testbed);
  MutexLock lock(mutex);
  if (arrived.wait_for(lock, interrupt_token(), std::chrono::milliseconds(query.timeout_ms()),
                       [&] { return first.has_value(); }))
    return *first;
  if (interrupt_token().stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  return fail(ErrorCode::kUnavailable, "the client did not report in time");
}

// `testbed` may be null.
Result<ServiceReport> run_one_journey(const Cluster& cluster, const Testbed* testbed, const ServiceSpec& service) {
  ClientLog unused;
  NodeQuery client = ServiceClients(cluster, service, &unused, /*proves_failure=*/true).queries().front();
  ZQ_TRY(const Access access, resolve_access(service));
  access.attach(client.query);
  client.query.mutable_service()->set_is_trial(true);
  client.query.mutable_service()->set_fresh_rate(0);
  client.query.mutable_service()->set_trial_timeout_ms(client.query.timeout_ms());
  client.query.set_timeout_ms(static_cast<std::uint32_t>(
      (2 * service.deadline() + service.settle + kTimeBesidesJourney) / std::chrono::milliseconds(1)));
  Result<zonequake::Observation> seen;
  if (client.node == kController) {
    seen = query_own_machine(client.query, testbed == nullptr ? DistantTestbed() : distant_testbed(cluster, *testbed));
  } else {
    FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "try");
    seen = std::move(query_once(fleet, cluster, {client}, interrupt_token()).front());
  }
  if (seen && seen->outcome() == zonequake::Observation::FAILED)
    seen = fail(ErrorCode::kUnavailable, "{}", seen->error());
  if (!seen)
    return std::unexpected(std::move(seen).error().with_context(fmt::format("cannot try service '{}'", service.name)));
  mask_kept_tokens(service, *seen->mutable_service());
  return seen->service();
}

// The programs of a testbed that has just been created may still be starting. `target` may be null.
Result<ServiceReport> run_once_started(const Cluster& cluster, const ClusterTarget* target,
                                       const ServiceSpec& service) {
  constexpr int kFirstServerError = 500;
  const bool is_new = target != nullptr && target->is_disposable();
  for (const MonoTime deadline = mono_now() + kTimeToStart;;) {
    ZQ_TRY(ServiceReport report, run_one_journey(cluster, target != nullptr ? target->testbed() : nullptr, service));
    const int status = report.failures().empty() ? 200 : report.failures(0).status();
    if (!is_new || (status >= 200 && status < kFirstServerError) || mono_now() > deadline) return report;
    printing_to(stderr)(fmt::format("waiting for {} to start", service.name));
    std::this_thread::sleep_for(kPauseOfTries);
  }
}

// Returns why the journey or the proof of its read-back has failed, or nothing.
std::string problem_of_journey(const ServiceReport& report) {
  if (!report.failures().empty() && !report.failures(0).detail().empty()) return report.failures(0).detail();
  if (!report.failures().empty())
    return report.failures(0).step().empty() ? "the request failed"
                                             : fmt::format("step {} failed", report.failures(0).step());
  if (report.has_read_back() && !report.read_back().is_proven())
    return "the check of the writes " + report.read_back().problem();
  if (report.read_back().not_removed() == 0) return "";
  const std::string& why = report.read_back().problem();
  return "the write was not removed" + (why.empty() ? "" : ": " + why);
}

// A write with a fixed name works only once, and then fails every run. Only a copy can take a second write unasked.
Result<ServiceReport> try_service(const Cluster& cluster, const ClusterTarget* target, const ServiceSpec& service) {
  ZQ_TRY(ServiceReport first, run_once_started(cluster, target, service));
  if (target == nullptr || !target->is_replaceable() || service.steps.empty() || !problem_of_journey(first).empty())
    return first;
  ZQ_TRY(ServiceReport second, run_one_journey(cluster, target->testbed(), service));
  if (second.failures().empty()) return first;
  second.mutable_failures(0)->set_detail(fmt::format(
      "the journey worked once, but the second time {}; if it creates something, put {{unique}} into its name",
      problem_of_journey(second)));
  return second;
}

std::string shown_text(const std::string& text) { return to_plain_text(redact_line(text)); }

void print_quoted(const char* mark, const std::string& text, std::size_t most_lines) {
  const std::string plain = shown_text(text);
  std::vector<std::string_view> lines = lines_of(plain);
  std::erase_if(lines, [](std::string_view line) { return trim(line).empty(); });
  const std::size_t room = std::clamp<std::size_t>(terminal_width(), 60, 160) - 8;
  for (const std::string_view line : std::span(lines).first(std::min(lines.size(), most_lines)))
    fmt::print("  {} {:.{}}{}\n", mark, trim(line), room, length(trim(line)) > room ? "..." : "");
  if (lines.size() > most_lines) fmt::print("  {} (more with --json)\n", mark);
}

void print_outcome(const std::string& name, const std::string& problem, const char* success) {
  fmt::print("{}", styled(hanging(name + ": ", problem.empty() ? success : problem, terminal_width()),
                          problem.empty() ? Style::kGood : Style::kBad, wants_color(STDOUT_FILENO)));
}

void print_journey(const ServiceSpec& service, const ServiceReport& report) {
  const bool color = wants_color(STDOUT_FILENO);
  const auto& exchanges = report.exchanges();
  for (auto exchange = exchanges.begin(); exchange != exchanges.end(); ++exchange) {
    // Of a step that repeats, the last attempt has the outcome.
    if (exchange + 1 != exchanges.end() && exchange[1].step() == exchange->step()) continue;
    fmt::print("{}\n",
               styled(service.name + (exchange->step().empty() ? "" : ": ") + exchange->step(), Style::kStrong, color));
    print_quoted(">", exchange->request(), exchange->request().size());
    print_quoted("<", exchange->response(), kLinesOfBodyShown);
    for (const auto& [name, value] :
         std::map<std::string, std::string>(exchange->kept().begin(), exchange->kept().end()))
      print_quoted("=", name + ": " + value, 1);
    if (!exchange->failure().empty()) print_quoted("!", exchange->failure(), 1);
    fmt::print("\n");
  }
  const bool is_single = service.steps.empty() && service.command.empty() && service.store.empty();
  print_outcome(service.name, shown_text(problem_of_journey(report)),
                report.has_read_back() ? "the journey works, and so does the check of its writes"
                : is_single            ? "the request works"
                                       : "the journey works; no write is read back");
}

// Returns why the suite is of no use, or nothing. `testbed` may be null.
Result<std::string> try_suite(const Cluster& cluster, const Testbed* testbed) {
  const ClientPlace place = testbed == nullptr ? ClientPlace() : distant_testbed(cluster, *testbed).of_clients;
  return prove_suite(cluster.service_options.suite, place, printing_to(stderr),
                     [] -> Status {
                       std::this_thread::sleep_for(kSuiteEach);
                       return interrupt_token().stop_requested() ? fail(ErrorCode::kCancelled, "stopped by the user")
                                                                 : Status();
                     })
      .transform([](const SuiteProof& proof) { return proof.problem; });
}

nlohmann::json journey_json(const ServiceSpec& service, const ServiceReport& report) {
  nlohmann::json exchanges = nlohmann::json::array();
  for (const ServiceReport::Exchange& exchange : report.exchanges()) {
    nlohmann::json kept = nlohmann::json::object();
    for (const auto& [name, value] : exchange.kept()) kept[name] = shown_text(value);
    exchanges.push_back({{"step", exchange.step()},
                         {"request", shown_text(exchange.request())},
                         {"response", shown_text(exchange.response())},
                         {"kept", std::move(kept)},
                         {"failure", shown_text(exchange.failure())}});
  }
  return {{"service", service.name},
          {"problem", shown_text(problem_of_journey(report))},
          {"exchanges", std::move(exchanges)}};
}

Result<Cluster> cluster_of_journeys(const JourneyArguments& arguments) {
  ClusterChoice choice = arguments.cluster;
  ZQ_RETURN_IF_ERROR(arguments.requests.add_to(choice));
  ZQ_RETURN_IF_ERROR(arguments.project.add_to(choice));
  ZQ_TRY(Cluster cluster, choice.cluster.empty() ? Cluster() : find_cluster(choice));
  ZQ_RETURN_IF_ERROR(arguments.requests.add_to(cluster));
  ZQ_RETURN_IF_ERROR(add_workloads(cluster));
  std::erase_if(cluster.services, [](const ServiceSpec& service) { return service.is_probe; });
  if (cluster.services.empty() && cluster.service_options.suite.empty())
    return fail(ErrorCode::kInput,
                "cannot try anything: there is no service; pass a URL, a .har file or a file of services, which "
                "`zonequake help steps` explains");
  return cluster;
}

Result<int> try_journeys(const JourneyArguments& arguments) {
  ZQ_TRY(const Cluster chosen, cluster_of_journeys(arguments));
  std::unique_ptr<ClusterTarget> target;
  if (!chosen.nodes.empty()) {
    ZQ_TRY(target, open_target(arguments.testbed, chosen));
    const Intent intent{fmt::format("One journey of {}, whose writes are real.\n", join_and(names_of(chosen.services))),
                        /*is_named=*/true};
    ZQ_RETURN_IF_ERROR(ask_for_consent(chosen, intent, arguments.yes, stderr));
    target->accept_consent();
    ZQ_RETURN_IF_ERROR(target->bring_up(printing_to(stderr), interrupt_token()));
  }
  const Cluster& cluster = target ? target->cluster() : chosen;
  nlohmann::json all = nlohmann::json::array();
  bool all_work = true;
  for (const ServiceSpec& service : cluster.services) {
    const auto with_leftovers = [&](Error error) {
      if (error.code == ErrorCode::kCancelled && service.checks_writes())
        error.message += "; its test write may stay, with a value that begins with zonequake";
      return error;
    };
    ZQ_TRY(const ServiceReport report, try_service(cluster, target.get(), service).transform_error(with_leftovers));
    all_work = all_work && problem_of_journey(report).empty();
    all.push_back(journey_json(service, report));
    if (!arguments.json) print_journey(service, report);
  }
  if (!cluster.service_options.suite.empty()) {
    ZQ_TRY(const std::string problem, try_suite(cluster, target ? target->testbed() : nullptr));
    all_work = all_work && problem.empty();
    all.push_back({{"service", kSuiteName}, {"problem", problem}, {"exchanges", nlohmann::json::array()}});
    if (!arguments.json) print_outcome(kSuiteName, problem, "it passes, and fails if it cannot reach anything");
  }
  for (const Platform* const platform : platforms_of(cluster)) {
    const std::set<BlockedCall> blocked = platform->blocked_calls(cluster);
    if (!blocked.empty()) print_warnings(std::array{explain_blocked(blocked)});
  }
  if (arguments.json) fmt::print("{}\n", json_indented(all));
  return all_work ? kExitPassed : kExitFailed;
}

}  // namespace

void add_journey_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<JourneyArguments>();
  CLI::App* command = app.add_subcommand("try", "Run the steps of a service without a fault, and show each request");
  command->footer(
      "It injects no fault, but its writes are real. Without a cluster, the requests come from this machine. See "
      "`zonequake help steps`.\n"
      "Exit code: 0 all steps work, 1 one does not, 2 no result, 3 stopped, 64 bad input.\n\n"
      "Examples:\nzonequake try order.har\nsudo zonequake try --compose compose.yaml order.toml");
  command->add_option("services", arguments->requests.urls,
                      "URLs, files of steps, .har files or curl commands (default: the cluster's services)");
  arguments->requests.add_options(*command);
  add_cluster_options(*command, arguments->cluster);
  arguments->project.add_options(*command);
  command->add_flag("--json", arguments->json, "Print the requests and responses as JSON");
  add_yes_option(*command, arguments->yes);
  command->option_defaults()->group("Testbed");
  arguments->testbed.add_options(*command);
  on_call(command, arguments, exit_code, try_journeys);
}

}  // namespace zq
