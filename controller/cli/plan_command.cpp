#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/terminal.h"
#include "controller/plan/describe.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/faults.h"
#include "controller/plan/plan_json.h"
#include "controller/plan/targets.h"
#include "controller/platforms/declarations.h"
#include "controller/platforms/testbed/disks.h"
#include "controller/platforms/testbed/program.h"
#include "controller/platforms/testbed/recipe.h"
#include "controller/run/live_reading.h"
#include "controller/run/monitors/limit_guard.h"
#include "controller/run/offline_plan.h"
#include "controller/run/undeclared.h"
#include "controller/systems/registry.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/expression/leader_name.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct PlanArguments {
  std::string experiment;
  ClusterChoice cluster;
  std::vector<std::string> bounds, leaders;
  ClusterLimits limits;
  std::optional<std::uint32_t> seed;
  bool json = false, live = false, expanded = false;
};

std::string describe_expectations(const Experiment& experiment) {
  std::string text;
  for (const Expectation& expected : experiment.expectations) {
    text += fmt::format("  {}, during {}{}", expected.id, expected.during, fmt::join(expected.among, ", "));
    if (!expected.through.empty()) text += " through " + expected.through;
    text += fmt::format("\n    {} {}", kTemporalKeys[static_cast<std::size_t>(expected.temporal)],
                        expected.condition.text());
    if (expected.within) text += ", within " + expected.within->text();
    if (expected.hold > Nanos{}) text += ", for " + format_duration(expected.hold);
    if (expected.tolerate.time > Nanos{}) text += ", tolerate " + format_duration(expected.tolerate.time);
    if (expected.tolerate.share > 0) text += ", tolerate " + format_share(expected.tolerate.share);
    if (!expected.allow_failover.empty()) text += ", allow_failover " + expected.allow_failover;
    text += '\n';
  }
  for (const Invariant code : experiment.invariants)
    text += fmt::format("  {}, during the whole run\n    {}\n", to_string(code), type_of(code).holds);
  return text.empty() ? text : "\nExpectations\n" + text;
}

// Lists the bounds (time limits) that the experiment uses and whose values are known, with their derivation.
std::string describe_bounds(const Experiment& experiment, const std::map<std::string, double>& values,
                            const std::map<std::string, std::string>& derivations) {
  std::string text;
  for (const std::string& name : bounds_of(experiment)) {
    const auto value = values.find(name);
    if (value == values.end()) continue;
    const auto derivation = derivations.find(name);
    text += fmt::format("  {} = {}: {}\n", name, format_duration(from_seconds(value->second)),
                        derivation == derivations.end() ? "--bound" : derivation->second);
  }
  return text.empty() ? text : "\nBounds (time limits) that the experiment uses:\n" + text;
}

// Returns what a run's queries change for good, by system.
std::map<std::string, std::string> side_effects_of(const Cluster& cluster) {
  std::map<std::string, std::string> effects;
  for (const SystemSpec& system : cluster.systems) {
    const auto kind = require_kind(system.kind);
    if (!kind || (*kind)->side_effect == nullptr) continue;
    if (std::string text = (*kind)->side_effect(cluster, system); !text.empty()) effects[system.name] = std::move(text);
  }
  return effects;
}

std::string describe_side_effects(const Cluster& cluster) {
  std::string text;
  for (const auto& [system, effect] : side_effects_of(cluster)) text += fmt::format("\n{}: {}\n", system, effect);
  return text;
}

// Returns warnings about where a real run may differ from the plan, one paragraph each.
std::string describe_doubts(const OfflinePlan& offline, const Experiment& experiment, const Cluster& cluster,
                            const PlanAssumptions& given) {
  std::string text;
  for (const std::string& bound : find_late_bounds(offline.plan, experiment, given.bounds)) {
    text += fmt::format("\n{}\n", bound);
  }
  const Limits& limits = experiment.limits;
  if (const auto broken = limits.abort_if ? LimitGuard(limits).foresee(cluster, offline.plan) : std::nullopt) {
    text += fmt::format("\nthe run will abort {}: its own faults make abort_if = \"{}\" true\n",
                        LimitGuard::describe_delay(*broken), limits.abort_if->text());
  }
  const Attribution reported = attribute_containers(cluster, given.inventories);
  for (const std::string& difference : describe_differences(cluster, reported)) {
    text += fmt::format("\naddresses {}\n", difference);
  }
  if (!offline.assumed_bounds.empty()) {
    text += fmt::format(
        "\nbounds assumed to be {}s (a run derives these time limits from the live cluster; set one with --bound "
        "NAME=DURATION): "
        "{}\n",
        kAssumedBound, fmt::join(offline.assumed_bounds, ", "));
  }
  return text;
}

std::string describe_undeclared(const Findings& findings) {
  std::string text;
  for (const RunFinding& finding : findings.all()) {
    const bool is_note = finding.effect() == FindingEffect::kNote;
    text += fmt::format("\n{}{}\n", is_note ? "" : "the run cannot pass: ", finding.text);
  }
  return text;
}

nlohmann::json undeclared_json(const Cluster& cluster, const std::vector<UndeclaredAddress>& found,
                               const QueryTargets& targets) {
  auto list = nlohmann::json::array();
  for (const UndeclaredAddress& address : found) {
    list.push_back(
        {{"address", address.address.to_string()},
         {"nodes", nlohmann::json::array({cluster.nodes[address.first].name, cluster.nodes[address.second].name})},
         {"prevents_pass", targets.contains(address.address)}});
  }
  return list;
}

// Parses the --leader arguments into a map from system name to node name.
Result<std::map<std::string, std::string>> parse_leaders(const std::vector<std::string>& arguments,
                                                         const Cluster& cluster) {
  constexpr const char* kOption = "--leader";
  ZQ_TRY(const auto pairs, parse_pairs(arguments, kOption));
  std::map<std::string, std::string> leaders;
  for (const auto& [name, node] : pairs) {
    auto system = find_system_by(cluster, name);
    if (!system) return std::unexpected(std::move(system).error().with_context(kOption));
    ZQ_TRY(const NodeSet able, possible_leaders(cluster, **system));
    if (std::ranges::none_of(able, [&](NodeId id) { return cluster.nodes[id].name == node; })) {
      return fail(ErrorCode::kInput, "{}: node '{}' cannot be the leader of {}; possible leaders: {}", kOption, node,
                  (*system)->name, list_nodes(cluster, able, kNodesShown));
    }
    leaders[leader_name(**system, name)] = node;
  }
  return leaders;
}

// Fails if the testbed recipe selects nodes that the cluster lacks. The recipe's requirements on this machine are not
// checked, because the run may happen on another.
Status check_nodes_of_recipe(const Cluster& cluster) {
  if (!cluster.has_recipe()) return {};
  ZQ_TRY(const testbed::Recipe recipe, testbed::load_recipe(cluster.testbed->recipe, cluster.testbed->parameters));
  for (const testbed::ProcessRecipe& process : recipe.processes) {
    if (!process.on_core) ZQ_RETURN_IF_ERROR(process.on.resolve(cluster, {}, nullptr));
  }
  for (const testbed::StepRecipe& step : recipe.steps) {
    ZQ_RETURN_IF_ERROR(testbed::step_targets(step, cluster));
  }
  return {};
}

Result<int> print_plan(const PlanArguments& arguments) {
  ZQ_TRY(Cluster cluster, find_limited_cluster(arguments.cluster, arguments.limits,
                                               arguments.live ? AgentUse::kNeeded : AgentUse::kNone));
  if (arguments.live) ZQ_RETURN_IF_ERROR(take_inventory(cluster));
  ZQ_TRY(const Experiment experiment, read_experiment(arguments.experiment, arguments.seed));
  if (arguments.expanded) {
    fmt::print("{}", experiment.text);
    return 0;
  }
  ZQ_RETURN_IF_ERROR(check_against(experiment, cluster));
  ZQ_RETURN_IF_ERROR(check_systems(cluster));
  ZQ_RETURN_IF_ERROR(check_nodes_of_recipe(cluster));
  ZQ_RETURN_IF_ERROR(testbed::check_recipe_disks(experiment, cluster));

  PlanAssumptions given;
  ZQ_TRY(given.bounds, parse_bounds(arguments.bounds));
  ZQ_RETURN_IF_ERROR(check_bound_names(given.bounds, bounds_of(experiment)));
  ZQ_TRY(given.leaders, parse_leaders(arguments.leaders, cluster));
  LiveReading reading;
  if (arguments.live) {
    ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(cluster));
    TerminalListener listener(stderr, "");  // stdout is reserved for the plan
    ZQ_TRY(reading, read_live(experiment, cluster, platforms_of(cluster), testbed.get(), listener, interrupt_token()));
    for (const auto& [name, seconds] : reading.variables) {
      if (name == "replicas") continue;  // counted from the cluster file, as without --live
      if (!given.bounds.emplace(name, seconds).second) reading.derivations[name] = "--bound";
    }
    for (const auto& [system, node] : reading.leaders) {
      given.leaders.emplace(system, cluster.nodes[node].name);
    }
    given.inventories = reading.inventories;
    given.pods = reading.pods;
    given.voters = reading.voters;
    given.name_servers = reading.name_servers;
  }
  ZQ_TRY(const OfflinePlan offline, plan_offline(experiment, cluster, given));
  ZQ_RETURN_IF_ERROR(check_control_path(cluster, offline.plan, reading.control));
  const auto undeclared = find_undeclared(cluster, offline.plan, reading.inventories, reading.far_ends);
  if (arguments.json) {
    auto document = parse_json(plan_to_json(offline.plan, cluster, reading.settings));
    if (const auto effects = side_effects_of(cluster); !effects.empty()) document["side_effects"] = effects;
    if (arguments.live) document["undeclared"] = undeclared_json(cluster, undeclared, reading.targets);
    fmt::print("{}\n", json_indented(document));
    return 0;
  }
  std::string choices;
  for (const Platform* const platform : platforms_of(cluster)) {
    for (const std::string& line : platform->describe_choices(cluster, /*has_managed_stores=*/false))
      choices += line + "\n";
  }
  const std::string text = (choices.empty() ? "" : choices + "\n") + describe_plan(offline.plan, cluster, experiment) +
                           describe_expectations(experiment) +
                           describe_bounds(experiment, given.bounds, reading.derivations) +
                           describe_doubts(offline, experiment, cluster, given) + describe_side_effects(cluster) +
                           describe_undeclared(assess_undeclared(cluster, undeclared, reading.targets));
  fmt::print("{}", fold(text, terminal_width()));
  return 0;
}

}  // namespace

void add_plan_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<PlanArguments>();
  CLI::App* plan = app.add_subcommand("plan", "Show an experiment's faults, their targets and the blast radius");
  plan->footer(
      "Changes nothing, and contacts the agents only with --live. Bounds (time limits derived from a system's "
      "timeouts) that the phases need are assumed to be 30s unless given.\n"
      "Exit code: 0 planned, 2 cluster unreachable, 64 bad input or the experiment exceeds its limits, 70 "
      "internal error.");
  plan->add_option("experiment", arguments->experiment, "Experiment file, or a name from the catalogue")->required();
  add_cluster_options(*plan, arguments->cluster);
  plan->add_option("--bound", arguments->bounds, kBoundHelp)->allow_extra_args(false);
  plan->add_option("--leader", arguments->leaders,
                   "SYSTEM=NODE: the node to assume as leader, for faults that target a leader")
      ->allow_extra_args(false);
  plan->add_option("--seed", arguments->seed, kSeedHelp);
  plan->add_flag("--live", arguments->live,
                 "Read bounds and leaders from the live cluster, as a run does, and list addresses outside the cluster "
                 "file that talk to "
                 "both sides of a fault; --bound and --leader override the live values");
  plan->add_flag("--json", arguments->json, "Print the plan as JSON");
  plan->add_flag("--expanded", arguments->expanded,
                 "Print only the experiment file, with shared definitions written out")
      ->excludes("--json");
  add_limit_options(*plan, arguments->limits);
  on_call(plan, arguments, exit_code, print_plan);
}

}  // namespace zq
