// `zonequake systems try`
#include <fmt/ranges.h>
#include <unistd.h>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/campaign/catalogue.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/result_files.h"
#include "controller/inspect/query_once.h"
#include "controller/plan/evaluate.h"
#include "controller/platforms/registry.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/described/trial.h"
#include "controller/systems/in_pods.h"
#include "controller/systems/member_roles.h"
#include "controller/systems/registry.h"
#include "results/report/table.h"
#include "results/store/redact.h"

namespace zq {
namespace {

using described::DescribedAdapter;
using nlohmann::json;

constexpr std::uint32_t kClientTestMs = 12'000;  // longer than a client may be late

struct TryArguments {
  std::string file, cluster, testbed_name, answers, save;
  bool write = false, all = false, json = false;
};

// What the command prints.
struct TryReport {
  Cluster cluster;
  described::Trial trial = {};
  std::map<std::string, Adapter::Bound> bounds = {};
  std::string client = {};  // the state of the client's test; empty without a client
  std::vector<std::string> problems = {};
  std::map<std::string, std::set<std::string>> lacking = {};  // by experiment; empty if it can run
};

Result<SystemSpec> system_of(const Cluster& cluster, const SystemKind& kind) {
  const auto found = std::ranges::find(cluster.systems, kind.name, &SystemSpec::kind);
  if (found != cluster.systems.end()) return *found;
  return fail(ErrorCode::kInput, "{} has no [[system]] with kind = \"{}\", the name of the system file", cluster.path,
              kind.name);
}

Result<std::vector<Answer>> collect_answers(const Cluster& cluster, const Testbed* testbed, const SystemSpec& system,
                                            std::vector<NodeQuery> queries) {
  ZQ_TRY(const Access access, resolve_access(cluster, system, hosting_of(cluster, testbed)));
  std::erase_if(queries, [&](const NodeQuery& query) { return !cluster.nodes[query.node].has_agent(); });
  for (NodeQuery& query : queries) access.attach(query.query);
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "try");
  const auto is_testing = [](const zonequake::Observation& seen) {
    const json report = seen.query().ends_with("/write") ? parse_json(seen.body()) : json();
    return report.contains("untested") && !report.contains("broken");
  };
  auto results = query_once(fleet, cluster, queries, interrupt_token(), is_testing);
  std::vector<Answer> answers;
  for (std::size_t i = 0; i < queries.size(); ++i) {
    ZQ_TRY(zonequake::Observation seen, std::move(results[i]));
    seen.set_error(redact_line(seen.error()));  // a command may repeat its arguments
    answers.push_back({queries[i].node, queries[i].query.id(), mono_now(), std::move(seen)});
  }
  std::ranges::stable_sort(answers, {}, &Answer::query);
  return answers;
}

Status test_client(TryReport& tried, const Testbed* testbed, const SystemSpec& system,
                   const std::vector<Member>& members) {
  ZQ_TRY(const auto writers, make_write_clients(tried.cluster, system, "try", {.every = std::chrono::seconds(1)}));
  for (const NodeQuery& query : writers->queries()) {
    if (!takes_clients(tried.cluster, query.node, members)) writers->leave_out(query.node);
  }
  std::vector<NodeQuery> queries = writers->queries();
  for (NodeQuery& query : queries) query.query.set_timeout_ms(kClientTestMs);
  ZQ_TRY(std::vector<Answer> reports, collect_answers(tried.cluster, testbed, system, queries));
  for (Answer& report : reports) {
    // Only the last report was kept, so its operations would look like a history with a gap.
    if (json body = parse_json(report.observation.body()); body.is_object() && body.erase("operations") > 0)
      report.observation.set_body(body.dump());
    writers->interpret(report);
  }
  for (const ObserverProblem& problem : writers->problems()) tried.problems.push_back(problem.text);
  tried.client =
      writers->problems().empty() ? "passed its test on " + plural(reports.size(), "node") : "failed its test";
  return {};
}

Result<TryReport> try_live(const TryArguments& arguments, const std::string& path) {
  ZQ_TRY(Cluster cluster, find_cluster(arguments.cluster));
  ZQ_TRY(const SystemKind* const kind, add_system_file(path));  // the cluster may have replaced it
  if (cluster.testbed) cluster.testbed->name = arguments.testbed_name;
  TryReport tried{std::move(cluster)};
  ZQ_TRY(SystemSpec system, system_of(tried.cluster, *kind));
  ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(tried.cluster));
  system = with_dir(system, testbed.get());
  if (system.is_in_pods() && !arguments.save.empty())
    return fail(ErrorCode::kInput,
                "cannot save the answers of pods: a test case needs fixed nodes; use --json instead");
  const MemberView view(tried.cluster, system);
  ZQ_TRY(const auto adapter, DescribedAdapter::make(view.cluster(), view.system()));
  if (!arguments.write) adapter->stop_writing();
  std::vector<NodeQuery> queries = adapter->queries();
  for (NodeQuery& query : queries) query = view.to_agent(query);
  ZQ_TRY(auto answers, collect_answers(tried.cluster, testbed.get(), system, queries));
  for (Answer& answer : answers) answer = view.from_agent(answer);
  tried.trial = try_answers(*adapter, view.cluster(), answers);
  for (auto& step : tried.trial.steps) step.answer.node = view.agent_of(step.answer.node);
  tried.bounds = adapter->bounds();
  for (const ObserverProblem& problem : adapter->problems()) tried.problems.push_back(problem.text);
  if (kind->write_clients == nullptr) return tried;
  tried.client = "not tested; pass --write";
  std::vector<Member> members = adapter->members();
  for (Member& member : members) {
    if (member.node) member.node = view.agent_of(*member.node);
  }
  if (arguments.write) ZQ_RETURN_IF_ERROR(test_client(tried, testbed.get(), system, members));
  return tried;
}

Result<TryReport> try_recorded(const std::string& path, const SystemKind& kind) {
  ZQ_TRY(const std::string text, read_text_file(path));
  ZQ_TRY(const described::TestCase test, described::parse_test_case(text, path));
  ZQ_TRY(const SystemSpec system, system_of(test.cluster, kind));
  ZQ_TRY(const auto adapter, DescribedAdapter::make(test.cluster, with_dir(system, nullptr)));
  TryReport tried{test.cluster, try_answers(*adapter, test.cluster, test.answers)};
  tried.bounds = adapter->bounds();
  tried.problems = differences(test, tried.trial);
  // Answers from during a fault may leave an expression without a value.
  for (const ObserverProblem& problem : adapter->problems()) {
    if (problem.is_final) tried.problems.push_back(problem.text);
  }
  return tried;
}

// Returns the signals, bounds and tables that the experiment needs and the file lacks.
std::set<std::string> lacking_for(const Experiment& experiment, const described::SystemFile& file) {
  std::set<std::string> names = bounds_of(experiment);
  if (uses_predicted_counts(experiment)) names.insert(signals::kAppRoom);
  for (const Expression* const condition : experiment.conditions()) {
    for (const std::string& signal : condition->signals()) {
      if (contains(described::signals_of_queries(), signal)) names.insert(signal);
      if (signal == signals::kProcessRestarts) names.insert(signals::kProcessUp);
    }
  }
  for (const ExperimentClient& client : experiment.clients) {
    if (client.kind == LoadKind::kWrites && file.kind.write_clients == nullptr) names.insert("[client]");
  }
  for (const Phase& phase : experiment.phases) {
    if (file.liveness_queries.empty() && std::ranges::any_of(phase.faults, &Fault::of_processes))
      names.insert("a query with liveness = true");
  }
  for (const described::BoundSpec& bound : file.bounds) names.erase(bound.name);
  for (const described::QuerySpec& query : file.queries) {
    for (const described::Reading& reading : query.readings) names.erase(reading.name);
  }
  return names;
}

Status compare_with_catalogue(TryReport& tried, const SystemKind& kind) {
  ZQ_TRY(const auto catalogue, read_catalogue({}, nullptr));
  for (const CatalogueEntry& entry : catalogue) {
    const std::vector<std::string>& needs = entry.experiment.needs.systems;
    const auto is_met = [&](const std::string& need) { return meets_need(kind.name, kind.traits, need); };
    if (!needs.empty() && std::ranges::all_of(needs, is_met))
      tried.lacking[entry.name] = lacking_for(entry.experiment, *kind.file);
  }
  return {};
}

// Shows a signal about other nodes or apps as the series that result, "a1=1 b1=unknown", and anything else as JSON.
std::string result_text(const std::string& name, const json& result, const std::vector<Sample>& samples) {
  std::vector<std::string> series;
  for (const Sample& sample : samples) {
    Labels labels = sample.labels;
    if (sample.signal != name || labels.erase("seen_by") == 0) continue;
    labels.erase("system");
    labels.erase(labels.contains("node") ? "zone" : "source");
    std::vector<std::string> values;
    for (const auto& [label, value] : labels) values.push_back(value);
    series.push_back(
        fmt::format("{}={}", fmt::join(values, "/"), sample.value ? short_number(*sample.value) : "unknown"));
  }
  return series.empty() ? result.dump() : fmt::to_string(fmt::join(series, " "));
}

void print_answers(const TryReport& tried, bool full) {
  const std::size_t width = terminal_width();
  const bool color = wants_color(STDOUT_FILENO);
  const auto row = [&](const std::string& name, const std::string& text, bool is_whole) {
    const std::size_t room = std::clamp<std::size_t>(width, 60, 160) - 27;
    std::string shown = redact_line(text);
    if (!is_whole && length(shown) > room + 3) shown = fmt::format("{:.{}}...", shown, room);
    return hanging(fmt::format("  {:<20}  ", name), shown, width);
  };
  for (const auto& [answer, results, samples] : tried.trial.steps) {
    if (answer.query.ends_with("/tcp")) continue;  // not a query of the file
    const zonequake::Observation& seen = answer.observation;
    const bool is_answer = seen.outcome() == zonequake::Observation::ANSWER;
    fmt::print("{} on {}: {}\n", styled(answer.query, Style::kStrong, color), tried.cluster.nodes[answer.node].name,
               is_answer ? fmt::format("status {}", seen.status()) : "no answer");
    const json input = jq_input(seen);
    for (const std::string key : {"headers", "body", "error"}) {
      if ((key == "body" || !input[key].empty()) && input[key] != "")
        fmt::print("{}", row("." + key, input[key].dump(), full));
    }
    for (const auto& [name, result] : results) {
      fmt::print("{}", result ? row(name, result_text(name, *result, samples), full)
                              : styled(row(name, "unknown: " + result.error().message, true), Style::kWarning, color));
    }
  }
}

void print_summary(const TryReport& tried) {
  const auto row = [](const std::string& name, const std::string& text) {
    fmt::print("{}", hanging(fmt::format("  {:<28}  ", name), redact_remembered(text), terminal_width()));
  };
  const auto title = [](const char* text, Style style = Style::kStrong) {
    fmt::print("\n{}\n", styled(text, style, wants_color(STDOUT_FILENO)));
  };
  title("System");
  for (const char* const name : {"version", "leader", "members"}) {
    const json& fact = tried.trial.facts[name];
    row(name,
        fact.empty() ? "unknown" : fmt::to_string(fmt::join(std::vector<std::string>(fact.begin(), fact.end()), ", ")));
  }
  if (!tried.client.empty()) row("client", tried.client);
  if (!tried.bounds.empty()) title("Timeouts and bounds");
  for (const auto& [name, bound] : tried.bounds) {
    const auto is_assumed = [](const auto& setting) { return setting.second == SettingOrigin::kAssumed; };
    row(name, short_number(bound.seconds) + (std::ranges::any_of(bound.origins, is_assumed) ? "s (assumed)" : "s"));
  }
  std::map<std::string, std::vector<std::string>> by_lack;
  std::size_t complete = 0;
  for (const auto& [experiment, lacks] : tried.lacking) {
    if (lacks.empty()) ++complete;
    for (const std::string& lack : lacks) by_lack[lack].push_back(experiment);
  }
  title("Catalogue");
  fmt::print("  The file supports {} of the {} for what it 'meets'.{}\n", complete,
             plural(tried.lacking.size(), "experiment"), by_lack.empty() ? "" : " It lacks:");
  for (const auto& [lack, experiments] : by_lack) row(lack, "for " + join_first(experiments, 2));
  if (!tried.problems.empty()) title("Problems", Style::kBad);
  for (const std::string& problem : tried.problems) fmt::print("{}", hanging("- ", problem, terminal_width()));
}

Result<int> try_system(const TryArguments& arguments) {
  const SystemKind* const named = find_kind(arguments.file);
  const std::string path = named != nullptr && named->file != nullptr ? named->file->path : arguments.file;
  ZQ_TRY(const SystemKind* const kind, add_system_file(path));
  ZQ_RETURN_IF_ERROR(compile(*kind->file));
  ZQ_TRY(TryReport tried,
         arguments.answers.empty() ? try_live(arguments, path) : try_recorded(arguments.answers, *kind));
  ZQ_RETURN_IF_ERROR(compare_with_catalogue(tried, *kind));
  for (std::string& problem : tried.problems) problem = redact_line(problem);
  json document = test_case_json(tried.cluster, tried.trial);
  if (!arguments.save.empty())
    ZQ_RETURN_IF_ERROR(write_results(arguments.save, redact_remembered(document.dump(1)) + "\n"));
  if (arguments.json) {
    const json output{{"answers", document["answers"]},
                      {"facts", tried.trial.facts},
                      {"lacking", tried.lacking},
                      {"problems", tried.problems}};
    fmt::print("{}\n", redact_remembered(json_indented(output)));
  } else {
    print_answers(tried, arguments.all);
    print_summary(tried);
  }
  return tried.problems.empty() ? kExitPassed : kExitFailed;
}

}  // namespace

void add_try_command(CLI::App& systems, int& exit_code) {
  auto arguments = std::make_shared<TryArguments>();
  CLI::App* command =
      systems
          .add_subcommand("try", "Show what a system file reads from live or recorded answers, and what it still lacks")
          ->group("Commands");
  command->footer(
      "Injects no fault. See 'zonequake help system' for the format.\n"
      "Exit code: 0, 1 if it found problems, 64 for an invalid file.");
  command->add_option("FILE", arguments->file, "System file, or the name of a built-in one")->required();
  auto* const cluster = command->add_option("--cluster,-c", arguments->cluster, kClusterHelp)->required();
  command->add_option("--testbed-name", arguments->testbed_name, "Name of the testbed (default: the cluster's name)");
  auto* const write = command->add_flag("--write", arguments->write,
                                        "Also test the client and the query \"update\", which change the system");
  command->add_option(
      "--save", arguments->save,
      "Save the answers and their results in this file, as a test case. Only the cluster file's secrets are masked");
  command->add_option("--answers", arguments->answers, "Replay this test case, and compare the results")
      ->excludes(cluster, write);
  command->add_flag("--all", arguments->all, "Do not shorten answers and results");
  command->add_flag("--json", arguments->json, "Print as JSON");
  on_call(command, arguments, exit_code, try_system);
}

}  // namespace zq
