// `zonequake failover`: `survive` with the failovers of stores in place of the faults of zones.
#include <filesystem>

#include "controller/cli/commands.h"
#include "controller/cli/help_format.h"
#include "controller/cli/survive/survive_command.h"
#include "controller/platforms/compose/default_files.h"
#include "controller/survive/url_services.h"

namespace zq {
namespace {

constexpr const char* kUsualTime = "usual";
// In less time, the gates could not prove that the store was away.
constexpr Nanos kLeastTimeAway = std::chrono::seconds(3);

struct FailoverArguments {
  SurviveArguments shared;
  FailoverSpec spec;
  std::string away, cut;
};

Result<std::optional<Nanos>> parse_time_away(const std::string& text) {
  if (text == kUsualTime) return std::nullopt;
  ZQ_TRY(const Nanos away, text.empty() ? kTimeAway : parse_duration_of("--away", text));
  if (away >= kLeastTimeAway) return away;
  return fail(ErrorCode::kInput, "cannot use --away {}: a failover takes at least {}", text,
              format_duration(kLeastTimeAway));
}

Result<int> run_failover(const FailoverArguments& arguments) {
  SurviveArguments all = arguments.shared;
  ZQ_TRY(all.spec.failover.emplace(arguments.spec).away, parse_time_away(arguments.away));
  if (const std::size_t colon = arguments.cut.find(':'); !arguments.cut.empty()) {
    const Result<CutChoice> cut = CutChoice::parse(arguments.cut.substr(colon + 1));
    if (!cut) return fail(ErrorCode::kInput, "cannot use --cut {}: expected one like db:3:reply:reset", arguments.cut);
    all.spec.faults = {FailoverSpec::kLostMessage};
    all.spec.failover->stores = {arguments.cut.substr(0, colon)};
    all.spec.failover->cut = *cut;
  }
  std::vector<std::string>& files = all.project.files;
  if (std::error_code error; all.cluster.empty() && files.empty() && !all.variants.given()) {
    ZQ_TRY(files, compose::find_default_files(std::filesystem::current_path(error)));
  }
  if (!files.empty()) all.cluster = files.front();
  return run_survive(all);
}

}  // namespace

void add_failover_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<FailoverArguments>();
  SurviveArguments& shared = arguments->shared;
  shared.spec.faults = {SurviveSpec::kAll};
  CLI::App* command = app.add_subcommand("failover", "Test whether an application recovers when its stores fail over");
  command->footer(
      "Exit code: 0 it recovers, 1 it does not, 2 inconclusive, 3 stopped, 64 refused.\n"
      "It copies a Compose project; see `zonequake help failover`. Examples:\n"
      "sudo zonequake failover http://web:3000/orders\n"
      "sudo zonequake failover --like aurora --away usual steps.toml\n"
      "zonequake failover --namespace shop --store db.example.com http://web/orders");
  const auto add_list = [&](const char* name, std::vector<std::string>& values, const char* help) {
    return command->add_option(name, values, help)->delimiter(',')->allow_extra_args(false)->option_text("LIST");
  };
  command->add_option("url", shared.requests.urls,
                      "URLs as containers call them, files of steps, .har files or curl commands");
  command->add_option("--cluster,-c", shared.cluster, "Cluster file, as of staging (default: the Compose project)");
  add_context_option(*command);
  add_workload_options(*command, shared.name_space, shared.group);
  shared.project.add_options(*command);
  command->get_option("--compose")->description("The project's file (default: as for docker compose); may be repeated");
  command->get_option("--exclude")->description("Leave this store out, or allow calls to this host; may be repeated");
  command->remove_option(command->get_option("--place"));
  add_list("--store", arguments->spec.stores,
           "Services, or DNS names of real stores (default: those that the requests use)");
  add_list("--fault", shared.spec.faults,
           "name-moves, same-address, same-address-silent, old-primary or lost-message (default: all)");
  add_list("--like", arguments->spec.providers, "Only the failovers of rds, aurora, cloud-sql, azure or elasticache")
      ->excludes("--fault");
  command->add_option("--away", arguments->away, "How long a store is away, or `usual` for its provider (default: 20s)")
      ->option_text("TIME");
  command->add_option("--cut", arguments->cut, "Lose only this message, as in db:3:reply:reset")
      ->option_text("CUT")
      ->excludes("--like");
  shared.add_objective_options(*command);
  command
      ->add_option("--measure", shared.measure, "Go on for this long after the time to recover, even after a failure")
      ->option_text("TIME");
  shared.safety.add_options(*command);
  command->option_defaults()->group("Testbed");
  shared.testbed.add_options(*command);
  shared.add_result_options(*command);
  shared.add_comparison_options(*command);
  shared.add_fix_options(*command);
  for (const char* name :
       {"--compose", "--store", "--exclude", "--fault", "--like", "--away", "--fix", kRateOption, kRecoverOption})
    command->get_option(name)->group(kUsualOptions);
  on_call(command, arguments, exit_code, run_failover);
}

}  // namespace zq
