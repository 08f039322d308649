#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "controller/cli/commands.h"
#include "controller/cli/consent.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/cli/terminal.h"
#include "controller/cli/testbed_arguments.h"
#include "controller/inspect/canaries.h"
#include "controller/run/offline_plan.h"

namespace zq {
namespace {

struct TestbedCommandArguments {
  std::string cluster, name, agent = default_agent(), bin_dir, node;
  std::vector<std::string> command, settings;
  bool all = false, json = false, force = false, no_agents = false, yes = false;
};

Status check_root() {
  if (::geteuid() == 0) return {};
  return fail(ErrorCode::kInput, "a testbed needs root to create network namespaces; try sudo");
}

Result<Testbed> open_testbed(const TestbedCommandArguments& arguments) {
  if (!arguments.name.empty()) return Testbed::open(arguments.name);
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster));
  return Testbed::open(cluster);
}

Result<int> bring_up(const TestbedCommandArguments& arguments) {
  ZQ_RETURN_IF_ERROR(check_root());
  ZQ_TRY(const Cluster from_file, find_cluster(arguments.cluster));
  ZQ_RETURN_IF_ERROR(check_systems(from_file));
  ZQ_TRY(Cluster cluster, with_parameters(from_file, arguments.settings));
  if (cluster.testbed) cluster.testbed->name = arguments.name;
  if (arguments.no_agents) {
    for (Node& node : cluster.nodes) node.agent = kNoAgent;
  }
  TestbedOptions options;
  ZQ_TRY(options.agent_binary, find_agent(arguments.agent));
  options.bin_dir = arguments.bin_dir;
  // Agents alone change nothing in a running project.
  if (!cluster.is_attached())
    ZQ_RETURN_IF_ERROR(ask_for_consent(cluster, {.text = "", .is_named = true}, arguments.yes, stdout));
  options.has_consent = true;
  options.stop = interrupt_token();
  options.progress = [](const std::string& line) { print_now(stdout, line + "\n"); };
  ZQ_TRY(const Testbed testbed, Testbed::up(cluster, options));
  if (!arguments.no_agents)
    spread_testbed_canaries(cluster, hosting_of(cluster, &testbed), options.stop, options.progress);
  return kExitPassed;
}

Result<int> take_down(const TestbedCommandArguments& arguments) {
  ZQ_RETURN_IF_ERROR(check_root());
  std::vector<std::string> names;
  if (arguments.all) {
    names = testbed_names();
  } else if (!arguments.name.empty()) {
    names = {arguments.name};
  } else {
    ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster, /*is_urgent=*/true));
    names = {cluster.name};
  }
  const std::vector<std::string> known = testbed_names();
  Status first_error;
  for (const std::string& name : names) {
    Status status = arguments.force ? Status{} : check_testbed_unused(name);
    if (status) status = Testbed::down_by_name(name);
    if (status) {
      fmt::print("{}\n", contains(known, name) ? name + " is down" : "there was no testbed " + name);
    } else if (first_error) {
      first_error = status;
    } else {
      first_error.error().message += "\n" + status.error().message;
    }
  }
  ZQ_RETURN_IF_ERROR(first_error);
  return kExitPassed;
}

Result<int> list_testbeds(bool json) {
  const auto names = testbed_names();
  if (json) {
    fmt::print("{}\n", json_indented(nlohmann::json{{"testbeds", names}}));
  } else if (names.empty()) {
    fmt::print("no testbed is up\n");
  } else {
    for (const std::string& name : names) fmt::print("{}\n", name);
  }
  return kExitPassed;
}

Result<int> show_status(const TestbedCommandArguments& arguments) {
  if (arguments.cluster.empty() && arguments.name.empty()) return list_testbeds(arguments.json);
  ZQ_TRY(const Testbed testbed, open_testbed(arguments));
  ZQ_TRY(const auto processes, testbed.status());
  ZQ_TRY(const auto environment, testbed.environment());
  const bool all_alive = std::ranges::all_of(processes, [](const auto& process) { return process.alive; });
  if (arguments.json) {
    auto list = nlohmann::json::array();
    for (const auto& process : processes) {
      list.push_back({{"node", process.node},
                      {"name", process.name},
                      {"pid", process.pid},
                      {"alive", process.alive},
                      {"netns", testbed.netns(process.node)},
                      {"directory", testbed.node_dir(process.node)}});
    }
    const nlohmann::json document{{"processes", list}, {"environment", environment}, {"all_alive", all_alive}};
    fmt::print("{}\n", json_indented(document));
  } else {
    fmt::print("{:<16} {:<24} {:>8}  STATE\n", "NODE", "PROCESS", "PID");
    for (const auto& process : processes) {
      fmt::print("{:<16} {:<24} {:>8}  {}\n", process.node, process.name, process.pid,
                 process.alive ? "running" : "dead");
    }
    for (const std::string& link : environment) fmt::print("environment: {}\n", link);
  }
  return all_alive ? kExitPassed : kExitFailed;
}

Result<int> execute(const TestbedCommandArguments& arguments) {
  ZQ_RETURN_IF_ERROR(check_root());
  ZQ_TRY(const Testbed testbed, open_testbed(arguments));
  return testbed.exec(arguments.node, arguments.command);
}

// Adds the mutually exclusive options --cluster and --name, which select a testbed.
std::pair<CLI::Option*, CLI::Option*> add_choice(CLI::App* command, TestbedCommandArguments& arguments) {
  CLI::Option* by_file = command->add_option("--cluster,-c", arguments.cluster, kClusterHelp);
  CLI::Option* by_name = command->add_option("--name", arguments.name, "The testbed's name");
  by_file->excludes(by_name);
  return {by_file, by_name};
}

}  // namespace

void add_testbed_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<TestbedCommandArguments>();
  CLI::App* testbed = app.add_subcommand("testbed", "Manage test clusters in network namespaces on this machine");
  testbed->require_subcommand(1);

  CLI::App* up = testbed->add_subcommand("up", "Build a cluster and start its processes");
  up->footer(
      "Requires root. Ctrl-C removes what was built so far and exits with 3.\n"
      "Exit code: 0 up, 2 a process did not become ready, 3 stopped, 64 bad input, 70 internal error.");
  up->add_option("--cluster,-c", arguments->cluster, kClusterHelp)->required();
  up->add_option("--agent", arguments->agent, "Path of the agent binary (default: next to zonequake)");
  up->add_option("--bin-dir", arguments->bin_dir,
                 "A directory with another version of the programs that the testbed runs; later runs use it too");
  up->add_option("--set", arguments->settings, "KEY=VALUE for a parameter of the recipe; may be repeated")
      ->allow_extra_args(false);
  up->add_option("--name", arguments->name, "The testbed's name (default: the cluster's name)");
  up->add_flag("--no-agents", arguments->no_agents,
               "Start no agents, so that you can install them as on a real cluster");
  add_yes_option(*up, arguments->yes);
  on_call(up, arguments, exit_code, bring_up);

  CLI::App* down = testbed->add_subcommand("down", "Remove a testbed with its processes, namespaces and files");
  const auto [by_file, by_name] = add_choice(down, *arguments);
  by_file->required();  // use_defaults() waives this if --name or --all is given
  down->add_flag("--all", arguments->all, "Every testbed on this machine")->excludes(by_file)->excludes(by_name);
  down->add_flag("--force", arguments->force, "Remove the testbed even while a run uses it");
  down->footer("Requires root, and one of --cluster, --name and --all.");
  on_call(down, arguments, exit_code, take_down);

  CLI::App* status = testbed->add_subcommand("status", "Show the processes of a testbed, or list the testbeds");
  status->footer(
      "With neither --cluster nor --name, lists the testbeds.\n"
      "Exit code: 0 all processes are running, 1 a process is dead, 64 bad input, 70 internal error.");
  add_choice(status, *arguments);
  status->add_flag("--json", arguments->json, "Print as JSON");
  on_call(status, arguments, exit_code, show_status);

  CLI::App* exec = testbed->add_subcommand("exec", "Run a command in a node's network namespace");
  exec->footer(
      "Requires root, and --cluster or --name. Example: zonequake testbed exec -c FILE m1 -- ping -c 1 "
      "10.66.2.1\n"
      "The command gets ZQ_NODE (the node's name) and ZQ_DIR (its directory) in its environment. zonequake exits "
      "with the command's exit code.");
  add_choice(exec, *arguments).first->required();  // use_defaults() waives this with --name
  exec->add_option("node", arguments->node, "Name of the node, or core for a host outside all zones")->required();
  exec->add_option("command", arguments->command, "Program and arguments, after --")->required();
  on_call(exec, arguments, exit_code, execute);
}

}  // namespace zq
