#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/explore/search_session.h"
#include "controller/cli/result_files.h"
#include "controller/explore/search.h"
#include "controller/explore/summary.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct ExploreArguments {
  LabArguments lab;
  std::string time = "30m", shard = "1/1", until;
  std::vector<std::string> only, faults;
  std::uint32_t seed = 1;
  bool report = false;
};

Result<explore::SearchOptions> search_options(const ExploreArguments& arguments, SearchSession& session) {
  const std::vector<std::string> kinds = explore::kinds_of(session.subject());
  for (const std::string& kind : arguments.faults) {
    if (!contains(kinds, kind))
      return fail(ErrorCode::kInput, "cannot use --fault {}{}", kind, nearest_hint(kind, kinds, "there are"));
  }
  session.subject().allowed_kinds = arguments.faults;
  const std::vector<std::string_view> until = split(arguments.until, '/');
  explore::SearchOptions options{.seed = arguments.seed,
                                 .until = find_invariant(until.front()),
                                 .may_damage = !session.cluster().is_real() || arguments.lab.safety.keep_going,
                                 .until_family = std::string(until.size() == 2 ? until.back() : "")};
  const bool has_family = std::ranges::any_of(
      kinds, [&](const std::string& kind) { return explore::step_kind(kind).family == options.until_family; });
  if (!arguments.until.empty() && (!options.until || (until.size() > 1 && !has_family)))
    return fail(ErrorCode::kInput,
                "cannot use --until {}; name an invariant and optionally a family of faults, like "
                "writes-lost/power; see `zonequake help explore`",
                arguments.until);
  ZQ_TRY(options.time, parse_duration_of("--for", arguments.time));
  const std::vector<std::string_view> numbers = split(arguments.shard, '/');
  const std::size_t shard = parse_integer<unsigned>(numbers.front()).value_or(0);
  options.shards = parse_integer<unsigned>(numbers.back()).value_or(0);
  if (numbers.size() != 2 || shard < 1 || shard > options.shards)
    return fail(ErrorCode::kInput, "cannot use --shard {}; write I/N with I from 1 to N, like 2/4", arguments.shard);
  options.shard = shard - 1;
  for (const std::string& name : arguments.only) {
    ZQ_TRY(options.only.emplace_back(), explore::parse_trial(session.subject(), name));
  }
  return options;
}

std::string describe_search(const ExploreArguments& arguments, const explore::Subject& subject) {
  std::vector<std::string> faults = arguments.only.empty() ? arguments.faults : arguments.only;
  if (faults.empty()) {
    const explore::Shape any = explore::shapes_of(subject).front();
    faults = explore::kinds_of(subject);
    std::erase_if(faults, [&](const std::string& kind) { return !explore::applies(subject, any, kind); });
  }
  return fmt::format(
      "For {}, the search injects these faults into {}, as far as the limits allow: {}. Each lasts as long as the "
      "system's timeouts require.\n",
      arguments.time, subject.system, fmt::join(faults, ", "));
}

Result<int> run_exploration(const ExploreArguments& arguments) {
  SearchSession session(arguments.lab, "explore");
  ZQ_RETURN_IF_ERROR(session.prepare());
  Status ended;
  if (arguments.report) {
    ZQ_RETURN_IF_ERROR(session.load_recorded());
  } else {
    ZQ_TRY(const explore::SearchOptions options, search_options(arguments, session));
    ZQ_RETURN_IF_ERROR(session.start(describe_search(arguments, session.subject())));
    ended = explore::search(session.subject(), options, session.lab());
    if (session.search().trials.empty()) ZQ_RETURN_IF_ERROR(ended);
  }
  const explore::Summary summary = explore::summarise(session.subject(), session.search().trials);
  for (const explore::Discovery& finding : summary.findings) {
    const std::string file = summary.reproducer_file(finding);
    if (!file.empty())
      ZQ_RETURN_IF_ERROR(write_results(fmt::format("{}/{}.toml", session.folder(), finding.signature), file));
  }
  const int fd = ::fileno(session.out());
  ZQ_RETURN_IF_ERROR(
      session.finish(ended, summary.text(session.folder(), terminal_width(fd), wants_color(fd)), summary.json()));
  return worse_exit_code(exit_code_of(summary.verdict(arguments.only)),
                         ended ? kExitPassed : exit_code_of(ended.error()));
}

}  // namespace

void add_explore_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<ExploreArguments>();
  CLI::App* command =
      app.add_subcommand("explore", "Search for faults that break a cluster, and write an experiment for each");
  command->footer(
      "Each trial is a recorded run. The search confirms what it finds against trials without a fault, and shrinks it. "
      "The same command resumes after an interruption. On a real cluster it stops at the first damage. See `zonequake "
      "help explore`.\n"
      "Exit code: 0 no finding, or only documented ones; 1 a proven or confirmed finding; 2 inconclusive; 3 stopped; "
      "64 bad input.\n\n"
      "Example:\nsudo zonequake explore -c cluster.toml --testbed --for 10m");
  command->add_option("--for", arguments->time, "How long to run. Up to a third is used to confirm and shrink findings")
      ->option_text("DURATION")
      ->capture_default_str();
  arguments->lab.add_options(*command);
  command->add_option("--fault", arguments->faults, "Kinds of faults to use, separated by commas (default: all)")
      ->delimiter(',')
      ->option_text("KINDS");
  command->add_option("--seed", arguments->seed, "Seed for the order of the later trials")->capture_default_str();
  command->add_option("--shard", arguments->shard, "Run only part I of N of the trials")->option_text("I/N");
  command
      ->add_option("--only", arguments->only,
                   "Repeat this trial, like leader/drop/4s or none, instead of searching; may be repeated")
      ->allow_extra_args(false)
      ->option_text("TRIAL");
  command->add_option("--until", arguments->until, "End once a violation of this invariant is confirmed and shrunk")
      ->option_text("CODE[/FAMILY]");
  command->add_flag("--report", arguments->report, "Only report the recorded trials, such as those of merged shards");
  add_limits_command(*command, exit_code);
  on_call(command, arguments, exit_code, run_exploration);
}

}  // namespace zq
