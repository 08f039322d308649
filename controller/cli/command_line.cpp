#include "controller/cli/command_line.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdio>
#include <exception>
#include <initializer_list>
#include <memory>

#include "controller/cli/commands.h"
#include "controller/cli/defaults.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/help_format.h"
#include "controller/cli/reference_commands.h"

namespace zq {
namespace {

// Adds all commands, in the order and groups of the help.
void add_commands(CLI::App& app, int& exit_code) {
  const auto group = [&](const char* title, std::initializer_list<void (*)(CLI::App&, int&)> all) {
    app.group(title);  // new subcommands inherit it
    for (const auto add : all) add(app, exit_code);
  };
  group("Get started", {add_failover_command, add_survive_command, add_why_command, add_journey_command,
                        add_import_command, add_init_command, add_catalogue_command, add_testbed_command});
  group("Run experiments",
        {add_plan_command, add_run_command, add_explore_command, add_gameday_command, add_halt_command});
  group("Read results",
        {add_results_commands, add_report_command, add_serve_command, add_compare_command, add_db_command});
  group("Prepare a real cluster", {add_discover_command, add_agents_command, add_check_command, add_canary_command});
  group("Reference", {add_help_command, add_systems_command});
  group("", {add_shell_commands});  // hidden
  app.group("Commands");
}

// CLI11 does not pass a hidden flag on to the subcommands.
void add_help_all(CLI::App& command) {
  command.set_help_all_flag("--help-all")->group("");
  for (CLI::App* inner : command.get_subcommands({})) add_help_all(*inner);
}

}  // namespace

int run_command_line(int argc, char** argv) try {
  CLI::App app(
      "Injects network partitions and other faults between the zones of a cluster, and reports with evidence "
      "whether the cluster behaved as expected",
      "zonequake");
  app.set_help_flag("-h,--help", "Print this help");
  app.set_version_flag("--version", "zonequake " ZQ_VERSION, "Print the version");
  app.formatter(std::make_shared<HelpFormatter>());
  app.failure_message(describe_mistake);
  app.require_subcommand(1);
  int exit_code = kExitPassed;
  add_commands(app, exit_code);
  add_help_all(app);
  // Set the help's footer after adding the subcommands, which would otherwise inherit it.
  app.footer(
      "To get started, run 'zonequake init' beside a Compose file or in a new folder.\n"
      "'zonequake COMMAND --help' explains a command, and --help-all explains all.\n"
      "A zonequake.toml here or in ~/.config sets the defaults of --cluster and --db.\n"
      "'zonequake help config' describes it, shell completion and the man pages.");
  use_defaults(app);
  if (argc < 2) fmt::print("{}", app.help());
  try {
    if (argc >= 2) app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    // CLI11 also throws for --help and --version, which must exit with 0.
    return app.exit(error) == 0 ? kExitPassed : kExitBadInput;
  }
  // The final flush can fail on a full disk. A closed pipe (EPIPE) is not an error.
  if (std::fflush(stdout) != 0 && errno != EPIPE) {
    std::perror("zonequake: cannot write the output");
    return kExitInternal;
  }
  return exit_code;
} catch (const std::exception& error) {
  std::fprintf(stderr, "zonequake: internal error: %s\n", error.what());
  return kExitInternal;
}

}  // namespace zq
