// Declares the subcommands of `zonequake`; add_NAME_command() is defined in NAME_command.cpp. Each function adds one or
// more subcommands to `app`. The subcommand that runs sets `exit_code` to a value of exit_code.h, so `exit_code` must
// outlive the parsing. Each command's help says what it does.
#pragma once

#include <CLI/CLI.hpp>

namespace zq {

void add_agents_command(CLI::App& app, int& exit_code);
void add_canary_command(CLI::App& app, int& exit_code);
void add_catalogue_command(CLI::App& app, int& exit_code);
void add_check_command(CLI::App& app, int& exit_code);
void add_compare_command(CLI::App& app, int& exit_code);
void add_db_command(CLI::App& app, int& exit_code);
void add_discover_command(CLI::App& app, int& exit_code);
void add_doctor_command(CLI::App& agents, int& exit_code);
void add_explore_command(CLI::App& app, int& exit_code);
void add_gameday_command(CLI::App& app, int& exit_code);
void add_gameday_run_command(CLI::App& gameday, int& exit_code);
void add_halt_command(CLI::App& app, int& exit_code);
void add_help_command(CLI::App& app, int& exit_code);
void add_import_command(CLI::App& app, int& exit_code);
void add_init_command(CLI::App& app, int& exit_code);     // in setup_commands.cpp
void add_journey_command(CLI::App& app, int& exit_code);  // try
void add_limits_command(CLI::App& parent, int& exit_code);
void add_pki_command(CLI::App& agents, int& exit_code);
void add_plan_command(CLI::App& app, int& exit_code);
void add_report_command(CLI::App& app, int& exit_code);
void add_results_commands(CLI::App& app, int& exit_code);  // runs, show, judge
void add_run_command(CLI::App& app, int& exit_code);
void add_schedule_command(CLI::App& gameday, int& exit_code);
void add_serve_command(CLI::App& app, int& exit_code);
void add_shell_commands(CLI::App& app, int& exit_code);  // completion, man; in setup_commands.cpp
void add_failover_command(CLI::App& app, int& exit_code);
void add_survive_command(CLI::App& app, int& exit_code);
void add_testbed_command(CLI::App& app, int& exit_code);
void add_try_command(CLI::App& systems, int& exit_code);  // systems try
void add_why_command(CLI::App& app, int& exit_code);

}  // namespace zq
