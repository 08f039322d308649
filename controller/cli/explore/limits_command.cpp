#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/explore/search_session.h"
#include "controller/cli/terminal.h"
#include "controller/explore/capacity.h"
#include "controller/explore/findings.h"
#include "controller/explore/ladder.h"
#include "controller/plan/safety/limits.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct LimitsArguments {
  LabArguments lab;
  std::vector<std::string> what;  // empty = all that apply
  bool regions = false;
  std::optional<double> max_rate;

  [[nodiscard]] bool asks_for_rate() const { return max_rate || contains(what, explore::kRateDimension); }
};

struct LimitsPlan {
  std::string between;  // "zones" or "regions"
  std::optional<explore::CapacitySearch> capacity = {};
  std::vector<explore::Dimension> impairments = {};
  std::vector<std::string> sides = {};  // the selectors of the zones or regions
};

Status plan_impairments(const Cluster& cluster, const explore::Subject& subject, LimitsPlan& plan) {
  for (const Node& node : cluster.nodes)
    add_once(plan.sides, plan.between == "zones" ? "zone:" + node.zone : "region:" + node.region);
  if (plan.sides.size() < 2)
    return fail(ErrorCode::kInput, "cannot impair the links between {}: {} has only one", plan.between, cluster.name);
  // The last rung of each ladder is as severe as a partition between all sides.
  BlastRadius worst;
  for (const Zone& zone : cluster.zones) worst.zones_cut.push_back(zone.name);
  if (!subject.is_services()) worst.quorum_at_risk = {subject.system};
  return check_cluster_limits(cluster, worst, "explore limits");
}

Result<LimitsPlan> plan_limits(const LimitsArguments& arguments, SearchSession& session) {
  const Cluster& cluster = session.cluster();
  LimitsPlan plan{arguments.regions ? "regions" : "zones"};
  if (arguments.asks_for_rate() || (arguments.what.empty() && session.subject().is_services())) {
    auto capacity = explore::CapacitySearch::plan(cluster, arguments.lab.system, arguments.max_rate, arguments.regions);
    if (capacity || arguments.asks_for_rate()) {
      ZQ_TRY(plan.capacity, std::move(capacity));
    } else {
      print_now(session.out(), fmt::format("Not run: rate ({})\n", capacity.error().message));
    }
  }
  for (const explore::Dimension& dimension : explore::dimensions()) {
    if (arguments.what.empty() ? !arguments.max_rate : contains(arguments.what, dimension.name))
      plan.impairments.push_back(dimension);
  }
  if (!plan.impairments.empty()) ZQ_RETURN_IF_ERROR(plan_impairments(cluster, session.subject(), plan));
  return plan;
}

Status start_limits(const LimitsPlan& plan, SearchSession& session) {
  const explore::Subject& subject = session.subject();
  std::string intent = plan.capacity ? plan.capacity->intent() : "";
  if (!plan.impairments.empty()) {
    intent += fmt::format("The search worsens the {} of all links between the {} until {} serves no clients.\n",
                          fmt::join(names_of(plan.impairments), ", "), plan.between, subject.system);
  }
  RunSetup setup{SetupPart{SetupKind::kOption, "between", plan.between}};
  if (plan.capacity) setup.insert({SetupKind::kOption, "service", plan.capacity->service.name});
  ZQ_RETURN_IF_ERROR(session.start(intent, std::move(setup)));
  if (subject.serves.empty() && !subject.is_services())
    return fail(ErrorCode::kInput, "cannot tell whether {} serves clients; add a [client] to its system file",
                subject.system);
  if (const Nanos length = rung_length(subject); length > limits_of(session.cluster()).max_fault_length)
    return fail(ErrorCode::kInput, "cannot keep to max_fault_length: each measurement needs {}",
                format_duration(length));
  return {};
}

Result<int> run_limits(const LimitsArguments& arguments) {
  SearchSession session(arguments.lab, "limits");
  ZQ_RETURN_IF_ERROR(session.prepare(/*only_services=*/arguments.asks_for_rate()));
  ZQ_TRY(LimitsPlan plan, plan_limits(arguments, session));
  ZQ_RETURN_IF_ERROR(start_limits(plan, session));
  const int fd = ::fileno(session.out());
  const std::string criterion = criterion_of(session.subject());
  const char* const added = plan.impairments.empty() ? "" : ", in addition to the network's own latency and loss";
  std::string text = hanging(
      "", fmt::format("Limits of {} between {}{}. {}.", session.subject().system, plan.between, added, criterion),
      terminal_width(fd));
  nlohmann::json ladders = nlohmann::json::array(), violations = nlohmann::json::array();
  Status ended;
  int code = kExitPassed;
  if (plan.capacity) {
    ended = plan.capacity->run(session.subject(), session.lab());
    text += "\n" + plan.capacity->text(terminal_width(fd), wants_color(fd));
    for (const explore::Capacity& capacity : plan.capacity->found) {
      ladders.push_back(capacity.ladder.json());
      if (capacity.excess() != nullptr && !capacity.excess()->serves().has_value()) code = kExitUndecided;
    }
  }
  for (const explore::Dimension& dimension : plan.impairments) {
    if (!ended) break;
    explore::Ladder ladder{dimension};
    ended = climb(session.subject(), plan.sides, session.lab(), ladder);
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
                                     {"between", plan.between},
                                     {"capacity", plan.capacity ? plan.capacity->json() : nlohmann::json()},
                                     {"criterion", criterion},
                                     {"ladders", ladders},
                                     {"violations", violations}}));
  return ended ? code : worse_exit_code(code, exit_code_of(ended.error()));
}

}  // namespace

void add_limits_command(CLI::App& parent, int& exit_code) {
  auto arguments = std::make_shared<LimitsArguments>();
  CLI::App* command = parent.add_subcommand(
      "limits", "Find the rate, latency, loss and bandwidth up to which a cluster serves its clients");
  command->footer(
      "It finds the highest rate that a service sustains with all zones, and without each. It also impairs all links "
      "between the zones or regions, from mild to severe, and bisects each change. Each "
      "measurement is a recorded run with the label limits=NAME, so `zonequake compare limits=A limits=B` compares two "
      "clusters. See `zonequake help explore`.\n"
      "Exit code: 0 measured; 1 a run violated safety; 2 inconclusive; 3 stopped; 64 bad input.\n\n"
      "Examples:\nzonequake explore limits -c staging.toml --max-rate 500\n"
      "sudo zonequake explore limits latency -c cluster.toml --testbed");
  std::vector<std::string> names = names_of(explore::dimensions());
  names.emplace_back(explore::kRateDimension);
  command->add_option("what", arguments->what, "What to vary (default: all; with --max-rate, rate)")
      ->check(CLI::IsMember(names));
  command->add_option("--max-rate", arguments->max_rate, "The most requests a second to try; a real cluster needs it")
      ->check(CLI::Range(1.0, kMostRequestRate))
      ->option_text("N");
  command->add_flag("--regions", arguments->regions, "Lose and impair whole regions instead of zones");
  arguments->lab.add_options(*command);
  // An option before the word "limits", such as a guard, would be ignored.
  for (CLI::Option* option : parent.get_options()) command->excludes(option);
  on_call(command, arguments, exit_code, run_limits);
}

}  // namespace zq
