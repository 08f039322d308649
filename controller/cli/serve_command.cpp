#include <unistd.h>

#include "controller/cli/commands.h"
#include "controller/cli/inputs.h"
#include "controller/cli/live/web_server.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "controller/cli/terminal.h"

namespace zq {
namespace {

struct ServeArguments {
  std::string db = default_db();
  ListenArguments listen{.address = "127.0.0.1:5780", .keeps_address = true};
};

Result<int> serve_results(const ServeArguments& arguments) {
  ZQ_RETURN_IF_ERROR(list_runs(arguments.db, {}));
  ZQ_TRY(const auto server, WebServer::open(arguments.listen, arguments.db));
  print_now(stdout, fmt::format("serving the results at {} until Ctrl-C\n", server->url()));
  while (true) ::pause();  // there is nothing to clean up, so a signal may simply end the process
}

}  // namespace

void add_serve_command(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<ServeArguments>();
  CLI::App* command = app.add_subcommand("serve", "Browse, compare and watch runs in a browser");
  command->footer(
      "The site is read-only. It lists runs, game days and explorations, shows the verdicts by version, compares "
      "groups of runs, and follows the run in progress. `zonequake report --format site` writes it as files. See "
      "`zonequake help results`.");
  command->add_option("--db", arguments->db, kResultsHelp);
  command
      ->add_option("--listen", arguments->listen.address,
                   "Where to listen; an address other than loopback needs --token")
      ->option_text("HOST:PORT")
      ->capture_default_str();
  arguments->listen.add_token_option(*command);
  add_logs_option(*command, arguments->listen.logs, "the pages");
  on_call(command, arguments, exit_code, serve_results, report_results_error);
}

}  // namespace zq
