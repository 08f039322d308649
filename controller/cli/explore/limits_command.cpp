#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/explore/search_session.h"
#include "controller/explore/findings.h"
#include "controller/explore/ladder.h"
#include "controller/plan/safety/limits.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct LimitsArguments {
  LabArguments lab;
  std::vector<std::string> of = names_of(explore::dimensions());
  std::string between;
};

// Validates the arguments and starts the lab. Returns the selectors of the zones or regions.
Result<std::vector<std::string>> start_limits(const LimitsArguments& arguments, const std::string& between,
                                              SearchSession& session) {
  std::vector<std::string> sides;
  for (const Node& node : session.cluster().nodes)
    add_once(sides, between == "zones" ? "zone:" + node.zone : "region:" + node.region);
  if (sides.size() < 2)
    return fail(ErrorCode::kInput, "cannot impair the links between {}: {} has only one", between,
                session.cluster().name);
  // The last rung of each ladder is as severe as a partition between all sides.
  BlastRadius worst;
  for (const Zone& zone : session.cluster().zones) worst.zones_cut.push_back(zone.name);
  if (!session.subject().is_services()) worst.quorum_at_risk = {session.subject().system};
  ZQ_RETURN_IF_ERROR(check_cluster_limits(session.cluster(), worst, "explore limits"));
  const std::string intent =
      fmt::format("The search worsens the {} of all links between the {} until {} serves no clients.\n",
                  fmt::join(arguments.of, ", "), between, session.subject().system);
  ZQ_RETURN_IF_ERROR(session.start(intent, {SetupPart{SetupKind::kOption, "--between", between}}));
  const explore::Subject& subject = session.subject();
  if (subject.serves.empty() && !subject.is_services())
    return fail(ErrorCode::kInput, "cannot tell whether {} serves clients; add a [client] to its system file",
                subject.system);
  if (const Nanos length = rung_length(subject); length > subject.allowed.longest_fault)
    return fail(ErrorCode::kInput, "cannot keep to --longest-fault: each measurement needs {}",
                format_duration(length));
  return sides;
}

Result<int> run_limits(const LimitsArguments& arguments) {
  SearchSession session(arguments.lab, "limits");
  ZQ_RETURN_IF_ERROR(session.prepare());
  const std::string between = !arguments.between.empty()             ? arguments.between
                              : session.cluster().regions.size() > 1 ? "regions"
                                                                     : "zones";
  ZQ_TRY(const std::vector<std::string> sides, start_limits(arguments, between, session));
  const int fd = ::fileno(session.out());
  const std::string criterion = criterion_of(session.subject());
  std::string text =
      hanging("",
              fmt::format("Limits of {} between {}, in addition to the network's own latency and loss. {}.",
                          session.subject().system, between, criterion),
              terminal_width(fd));
  nlohmann::json ladders = nlohmann::json::array(), violations = nlohmann::json::array();
  Status ended;
  int code = kExitPassed;
  for (const explore::Dimension& dimension : explore::dimensions()) {
    if (!ended || !contains(arguments.of, dimension.name)) continue;
    explore::Ladder ladder{dimension};
    ended = climb(session.subject(), sides, session.lab(), ladder);
    text += "\n" + ladder.text(terminal_width(fd), wants_color(fd));
    ladders.push_back(ladder.json());
    const auto is_open = [](const explore::LadderPoint& point) { return !point.serves().has_value(); };
    if (ladder.changes().empty() && std::ranges::any_of(ladder.points, is_open)) code = kExitUndecided;
  }
  for (const explore::Discovery& finding : explore::findings_of(session.search().trials)) {
    if (type_of(finding.violation.code).of == InvariantClass::kOutage) continue;
    text += "\n" +
            hanging("! ", fmt::format("{} (run {})", finding.violation.full_text(), finding.run), terminal_width(fd));
    violations.push_back(violation_json(finding.violation));
    if (finding.violation.fails_run() && finding.violation.assumptions.empty()) code = kExitFailed;
  }
  ZQ_RETURN_IF_ERROR(session.finish(ended, text,
                                    {{"format", "zonequake-limits"},
                                     {"between", between},
                                     {"criterion", criterion},
                                     {"ladders", ladders},
                                     {"violations", violations}}));
  return ended ? code : worse_exit_code(code, exit_code_of(ended.error()));
}

}  // namespace

void add_limits_command(CLI::App& parent, int& exit_code) {
  auto arguments = std::make_shared<LimitsArguments>();
  CLI::App* command =
      parent.add_subcommand("limits", "Find the latency, loss and bandwidth up to which a cluster serves its clients");
  command->footer(
      "It impairs all links between the zones or regions, from mild to severe, and bisects each change. Each "
      "measurement is a recorded run with the label limits=NAME, so `zonequake compare limits=A limits=B` compares two "
      "clusters. See `zonequake help explore`.\n"
      "Exit code: 0 measured; 1 a run violated safety; 2 undecided; 3 stopped; 64 bad input.\n\n"
      "Example:\nsudo zonequake explore limits -c cluster.toml --testbed --of latency");
  command->add_option("--of", arguments->of, "Any of latency, loss and bandwidth, separated by commas (default: all)")
      ->delimiter(',')
      ->check(CLI::IsMember(names_of(explore::dimensions())))
      ->option_text("LIST");
  command->add_option("--between", arguments->between, "zones or regions (default: regions, if there are several)")
      ->check(CLI::IsMember({"zones", "regions"}))
      ->option_text("SITES");
  arguments->lab.add_options(*command);
  // An option before the word "limits", such as a guard, would be ignored.
  for (CLI::Option* option : parent.get_options()) command->excludes(option);
  on_call(command, arguments, exit_code, run_limits);
}

}  // namespace zq
