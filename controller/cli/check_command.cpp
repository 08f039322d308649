#include <fmt/ranges.h>
#include <unistd.h>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "controller/check/check.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/result_files.h"
#include "controller/inspect/inspector.h"
#include "controller/platforms/declarations.h"
#include "results/diagnosis/dependency_text.h"
#include "results/records/digest.h"
#include "results/report/html.h"
#include "results/report/table.h"

namespace zq {
namespace {

Style style_of(CheckStatus status) {
  switch (status) {
    case CheckStatus::kPassed:
      return Style::kGood;
    case CheckStatus::kFailed:
      return Style::kBad;
    case CheckStatus::kUnknown:
      return Style::kWarning;
    default:
      return Style::kFaint;
  }
}

// "P-04  failed          spare capacity"
std::string status_line(const CheckResult& result, bool color) {
  const std::string status = fmt::format("{:<14}", to_string(result.status));
  return fmt::format("{}  {}  {}\n", result.id, styled(status, style_of(result.status), color), result.title);
}

std::string details(const CheckResult& result, const Digest& digest, bool color) {
  std::string text = status_line(result, color);
  if (result.status == CheckStatus::kNotApplicable) {
    for (const std::string& line : result.seen) text += fmt::format("      {}\n", line);
    return text;
  }
  if (!result.recommendation.empty()) text += fmt::format("      \"{}\"\n", result.recommendation);
  const std::set<std::string_view> wrong(result.wrong.begin(), result.wrong.end());
  std::vector<NodeMessage> lines;
  for (const std::string& line : result.seen) lines.push_back({(wrong.contains(line) ? "! " : "- ") + line});
  for (const std::string& line : result.unknown) lines.push_back({"? " + line});
  for (const std::string& line : digest.texts(lines)) text += fmt::format("      {}\n", line);
  if (!result.to_do.empty()) text += fmt::format("      fix: {}\n", result.to_do);
  return text;
}

std::string summary(const CheckReport& report) {
  if (report.checks.empty()) return "";
  std::map<CheckStatus, unsigned> counts;
  for (const CheckResult& result : report.checks) ++counts[result.status];
  const unsigned others = counts[CheckStatus::kNotApplicable];
  return fmt::format("{} passed, {} failed, {} unknown{}\n", counts[CheckStatus::kPassed], counts[CheckStatus::kFailed],
                     counts[CheckStatus::kUnknown], others > 0 ? fmt::format(", {} not applicable", others) : "");
}

nlohmann::json prediction_json(const ZonePrediction& loss) {
  nlohmann::json apps = nlohmann::json::array();
  for (const auto& [key, app] : loss.prediction.apps) {
    apps.push_back({{"system", key.first},
                    {"app", key.second},
                    {"lost", app.lost},
                    {"moved", app.moved},
                    {"predicted_waiting", app.waiting},
                    {"left", app.left},
                    {"why", app.why}});
  }
  return {{"zone", loss.zone},
          {"predicted_waiting", loss.prediction.waiting()},
          {"unknown", loss.prediction.unknown},
          {"apps", std::move(apps)}};
}

DependencyMap map_of_facts(const Cluster& cluster, const Facts& facts) {
  MapSources sources{.connections = facts.connections, .zones = {}};
  for (const Node& node : cluster.nodes) sources.zones[node.name] = node.zone;
  for (const SystemSpec& system : cluster.systems) sources.system_ports.merge(system.ports());
  return DependencyMap::of(sources);
}

std::string dependency_list(std::string_view title, const std::vector<std::string>& lines) {
  constexpr std::size_t kListed = 15;
  std::string text = fmt::format("{}:{}\n", title, lines.empty() ? " none" : "");
  for (std::size_t i = 0; i < std::min(lines.size(), kListed); ++i) text += fmt::format("  - {}\n", lines[i]);
  if (lines.size() > kListed) text += fmt::format("  and {} more; see --output or --json\n", lines.size() - kListed);
  return text;
}

std::string render_dependency_map(const DependencyMap& map) {
  if (map.sampled_nodes == 0) return "";
  std::vector<std::string> all, in_one_zone;
  for (const MapDependency& dependency : map.dependencies) {
    all.push_back(dependency_line(map, dependency));
    if (!dependency.only_zone.empty()) in_one_zone.push_back(only_zone_line(map, dependency));
  }
  return fmt::format("\n{}{}{}\n\n", dependency_list("Dependencies", all),
                     dependency_list("Seen in one zone only", in_one_zone), map_coverage(map));
}

std::string topology_heading(const CheckReport& report) {
  const std::optional<Topology>& topology = report.topology;
  if (!topology && report.checks.empty()) return "the dependencies of its programs";
  if (!topology) return "it has no masters, so the DC/OS guide does not apply";
  return fmt::format("{} ({})", to_string(*topology), describe(*topology));
}

PredictedSurvival predicted_in(const CheckReport& report) {
  for (const CheckResult& result : report.checks) {
    if (!result.table.workloads.empty()) return result.table;
  }
  return {};
}

// Renders what follows the table of workloads. With `table` (for a terminal), a one-line status of each check comes
// first.
std::string render_checks(const CheckReport& report, const Cluster& cluster, const Facts& facts, bool table,
                          bool color) {
  std::string text;
  if (table && !report.checks.empty()) {
    text += "\n";
    for (const CheckResult& result : report.checks) text += "  " + status_line(result, color);
    text += "\n";
  }
  const Digest digest(cluster.nodes);
  std::vector<NodeMessage> misplaced, unchecked;
  for (const std::string& wrong : report.misplaced) misplaced.push_back({wrong});
  for (const std::string& wrong : digest.texts(misplaced)) {
    text += fmt::format("{}: {}\n", styled("wrong location", Style::kBad, color), wrong);
  }
  for (const std::string& warning : report.warnings) text += fmt::format("warning: {}\n", warning);
  for (const CheckResult& result : report.checks) text += details(result, digest, color);
  text += render_dependency_map(map_of_facts(cluster, facts));
  for (const auto& [why, titles] : report.omitted)
    text += fmt::format("not checked, as {}: {}\n", why, fmt::join(titles, ", "));
  if (facts.unchecked.size() == cluster.nodes.size())
    return text + fmt::format("no agent answers: {}\n", facts.unchecked.begin()->second) + summary(report);
  for (const auto& [node, why] : facts.unchecked) {
    const std::string& name = cluster.nodes[node].name;
    unchecked.push_back({fmt::format("not checked: {}: {}", name, why), name});
  }
  for (const std::string& line : digest.texts(unchecked)) text += line + "\n";
  return text + summary(report);
}

nlohmann::json checks_json(const CheckReport& report, const Cluster& cluster, const Facts& facts,
                           std::size_t most_dependencies) {
  nlohmann::json checks = nlohmann::json::array();
  for (const CheckResult& result : report.checks) {
    std::vector<std::string> topologies;
    for (const Topology topology : result.topologies) topologies.push_back(to_string(topology));
    checks.push_back({{"id", result.id},
                      {"title", result.title},
                      {"recommendation", result.recommendation},
                      {"topologies", topologies},
                      {"status", to_string(result.status)},
                      {"seen", result.seen},
                      {"wrong", result.wrong},
                      {"unknown", result.unknown},
                      {"to_do", result.to_do}});
  }
  nlohmann::json losses = nlohmann::json::array(), paths = nlohmann::json::array(), unchecked = nlohmann::json::array();
  for (const ZonePrediction& loss : report.losses) losses.push_back(prediction_json(loss));
  for (const PathFacts& path : facts.paths) {
    paths.push_back({{"from", cluster.nodes[path.from].name},
                     {"to", cluster.nodes[path.to].name},
                     {"address", path.address},
                     {"sent", path.sent},
                     {"answered", path.received},
                     {"rtt_p50_ms", or_null(path.rtt_p50_ms)},
                     {"rtt_p99_ms", or_null(path.rtt_p99_ms)},
                     {"throughput_mbps", or_null(path.throughput_mbps)}});
  }
  for (const auto& [node, why] : facts.unchecked) {
    unchecked.push_back({{"node", cluster.nodes[node].name}, {"why", why}});
  }
  return {{"format", "zonequake-check"},
          {"cluster", cluster.name},
          {"topology", report.topology ? nlohmann::json(to_string(*report.topology)) : nlohmann::json()},
          {"misplaced", report.misplaced},
          {"warnings", report.warnings},
          {"checks", std::move(checks)},
          {"omitted", report.omitted},
          {"workloads", predicted_in(report).json()},
          {"losses", std::move(losses)},
          {"paths", std::move(paths)},
          {"unchecked", std::move(unchecked)},
          {"missing", facts.missing},
          {"dependency_map", dependency_map_json(map_of_facts(cluster, facts), most_dependencies)}};
}

struct CheckArguments {
  ClusterChoice cluster;
  std::string topology, page;
  std::vector<std::string> only;
  bool throughput = false, replacements = false, no_paths = false, json = false;

  [[nodiscard]] bool workloads_only() const {
    return (!cluster.name_space.empty() || !cluster.group.empty()) && only.empty() && !throughput;
  }
  [[nodiscard]] std::string scope() const {
    return cluster.group.empty() ? "namespace " + cluster.name_space : "group " + cluster.group;
  }
};

int exit_code_of(const CheckReport& report) {
  int worst = report.misplaced.empty() ? kExitPassed : kExitFailed;
  for (const CheckResult& result : report.checks) {
    if (result.status == CheckStatus::kFailed) worst = worse_exit_code(worst, kExitFailed);
    if (result.status == CheckStatus::kUnknown) worst = worse_exit_code(worst, kExitUndecided);
  }
  return worst;
}

Status print_checks(const CheckArguments& arguments, const CheckReport& report, const Cluster& cluster,
                    const Facts& facts) {
  if (arguments.json) {
    fmt::print("{}\n", json_indented(checks_json(report, cluster, facts, SIZE_MAX)));
  } else {
    const bool lists_checks = ::isatty(STDOUT_FILENO) == 1 && !arguments.workloads_only();
    const bool color = wants_color(STDOUT_FILENO);
    const std::size_t width = terminal_width();
    const std::string subject = arguments.workloads_only() ? arguments.scope() : topology_heading(report);
    fmt::print("{}", fold(fmt::format("{}: {}\n", cluster.name, subject), width));
    if (const std::string table = predicted_in(report).table(width, color); !table.empty())
      fmt::print("\nPredicted from the current placement; `zonequake survive` measures it:\n{}\n", table);
    fmt::print("{}", fold(render_checks(report, cluster, facts, lists_checks, color), width));
  }
  if (arguments.page.empty()) return {};
  nlohmann::json document = checks_json(report, cluster, facts, kDependenciesOnPage);
  hide_machine_paths(document);
  return write_results(arguments.page, html_page(json_line(document)));
}

// A cluster without systems, or with managed parts, needs no topology. It then gets only the check of those parts, and
// its dependency map.
Result<CheckReport> run_chosen_checks(const CheckArguments& arguments, const Cluster& cluster, const Facts& facts) {
  const auto chosen = arguments.topology.empty() ? detect_topology(cluster) : parse_topology(arguments.topology);
  const std::set<std::string> only(arguments.only.begin(), arguments.only.end());
  if (!chosen && arguments.topology.empty()) {
    CheckReport report = check_without_topology(cluster, facts, only);
    if (report.checks.empty() ? cluster.systems.empty() && only.empty() : only.size() <= 1) return report;
  }
  ZQ_TRY(const Topology topology, chosen);
  return run_checks({.cluster = cluster,
                     .facts = facts,
                     .topology = topology,
                     .throughput_requested = arguments.throughput,
                     .workloads_only = arguments.workloads_only(),
                     .replacements = arguments.replacements},
                    only);
}

Result<int> check_cluster(const CheckArguments& arguments) {
  ZQ_TRY(Cluster cluster, find_cluster(arguments.cluster));
  ZQ_RETURN_IF_ERROR(take_inventory(cluster));
  // Report mistakes in the arguments before any agent is contacted.
  ZQ_TRY(const CheckReport planned, run_chosen_checks(arguments, cluster, Facts()));

  ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(cluster));
  const Platforms platforms = platforms_of(cluster);
  // An API reports the workloads among its other facts.
  for (const Platform* const platform : cluster.workload_traits().has_api ? Platforms() : platforms)
    ZQ_RETURN_IF_ERROR(platform->add_workloads(cluster, testbed.get(), AgentUse::kNone));
  InspectOptions options;
  options.throughput = arguments.throughput;
  if (arguments.no_paths || planned.checks.empty()) options.paths = Nanos{0};
  if (!arguments.only.empty()) options.connections = Nanos{0};
  options.stop = interrupt_token();
  ZQ_TRY(const Facts facts, arguments.workloads_only()
                                ? gather_workload_facts(cluster, {platforms, testbed.get()}, options.stop)
                                : gather_facts(cluster, {platforms, testbed.get()}, options));
  ZQ_TRY(const CheckReport report, run_chosen_checks(arguments, cluster, facts));
  ZQ_RETURN_IF_ERROR(print_checks(arguments, report, cluster, facts));
  if (report.checks.empty() && facts.connections.samples.empty())
    return fail(ErrorCode::kUnavailable,
                "cannot map the dependencies: no agent reported its connections; see their logs");
  return exit_code_of(report);
}

}  // namespace

void add_check_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<CheckArguments>();
  CLI::App* check = app.add_subcommand("check", "Find weak spots in a cluster, namespace or group, without a fault");
  check->footer(
      "With --namespace or --group, predicts what the loss of each zone does to each workload. On Kubernetes that "
      "needs no agents; see `zonequake help check`.\n"
      "Otherwise checks the cluster against the DC/OS multi-datacenter guide: queries the systems for their "
      "configuration, tests ports, and probes the network paths for a few seconds. "
      "Also maps the dependencies between programs, and lists those seen in one zone only; see `zonequake help why`.\n"
      "Exit code: 0 all checks passed or do not apply, 1 a check failed or a system reports a different zone for "
      "a node than the cluster file, 2 a result is unknown, 64 bad input, 70 internal error.");
  add_cluster_options(*check, arguments->cluster);
  check->add_option("--topology", arguments->topology,
                    "Topology of the DC/OS guide, T1 to T4; default: derived from where the masters are");
  check->add_option("--only", arguments->only, "Only these checks, like P-04, and no dependencies");
  check->add_flag("--replacements", arguments->replacements,
                  "Also fail if lost pods or instances cannot be replaced, as survive then does");
  check->add_flag("--throughput", arguments->throughput,
                  "Also measure the throughput between zones: 3 s at full speed for each pair");
  check->add_flag("--no-paths", arguments->no_paths,
                  "Do not probe network paths; probing attaches a BPF filter that drops nothing");
  check->add_option("--output,-o", arguments->page, "Write a web page with the dependency map")->option_text("FILE");
  check->add_flag("--json", arguments->json, "Print as JSON");
  on_call(check, arguments, exit_code, check_cluster);
}

}  // namespace zq
