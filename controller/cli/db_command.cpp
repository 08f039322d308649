#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <ranges>
#include <set>

#include "agent/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/result_files.h"
#include "controller/cli/results_access.h"
#include "results/compare/selection.h"
#include "results/report/report.h"
#include "results/report/table.h"
#include "results/server/server.h"
#include "results/store/game_days.h"
#include "results/store/run_copy.h"
#include "results/store/upkeep.h"

namespace zq {
namespace {

// Opens results for a command that does not support a PostgreSQL server.
Result<Store> open_file(const std::string& db) {
  if (!ResultsServer::is_address(db)) return open_results(db, {});
  return fail(ErrorCode::kInput, "this command needs an SQLite results file; for a PostgreSQL server, use SQL");
}

struct StoreArguments {
  std::string database = default_db();
  std::vector<std::string> runs;  // of prune and push

  // Kept as text, so that an empty value (an unset shell variable) is an error instead of a missing condition.
  std::optional<std::string> older_than, keep;
  bool dry_run = false, yes = false;

  std::string file;                // of backup
  std::vector<std::string> files;  // of merge
  std::string server;              // of push
  LogDetail logs = LogDetail::kMasked;
};

// Returns the runs that match all arguments, so that adding an argument never makes `prune` remove more runs.
Result<std::set<RunId>> named_runs(const std::vector<std::string>& arguments, const std::vector<RunRecord>& all) {
  std::vector<RunRecord> named = all;
  for (const std::string& argument : arguments) {
    ZQ_TRY(const std::vector<RunRecord> chosen, comparison::select_runs(argument, all));
    std::erase_if(
        named, [&](const RunRecord& run) { return std::ranges::find(chosen, run.id, &RunRecord::id) == chosen.end(); });
  }
  if (named.empty()) {
    return fail(ErrorCode::kInput, "no run matches all of {}; to select several numbers, write 3,5,7..9",
                fmt::join(arguments, " and "));
  }
  const auto ids = named | std::views::transform(&RunRecord::id);
  return std::set<RunId>(ids.begin(), ids.end());
}

Result<std::vector<RunRecord>> all_runs(const Store& store) {
  return store.runs({.labels = {}, .limit = RunFilter::kAll});
}

// Returns the runs that match all conditions and are not running, newest first.
Result<std::vector<RunRecord>> runs_to_remove(const Store& store, const StoreArguments& arguments) {
  ZQ_TRY(std::vector<RunRecord> runs, all_runs(store));
  if (!arguments.runs.empty()) {
    ZQ_TRY(const std::set<RunId> named, named_runs(arguments.runs, runs));
    std::erase_if(runs, [&](const RunRecord& run) { return !named.contains(run.id); });
  }
  const std::string keep = arguments.keep.value_or("0");
  const auto keep_last = parse_integer<std::size_t>(keep);
  if (!keep_last) return fail(ErrorCode::kInput, "--keep: '{}' is not a number of runs", keep);
  const std::size_t kept = std::min(runs.size(), *keep_last);
  runs.erase(runs.begin(), runs.begin() + static_cast<std::ptrdiff_t>(kept));
  if (arguments.older_than) {
    ZQ_TRY(const Nanos age, parse_age_of("--older-than", *arguments.older_than));
    const std::int64_t until = wall_now_ns() - age.count();
    std::erase_if(runs, [&](const RunRecord& run) { return run.started_wall_ns >= until; });
  }
  std::erase_if(runs, [](const RunRecord& run) {
    if (!run.goes_on()) return false;
    fmt::print("keeping run {}, which is still running\n", run.id);
    return true;
  });
  return runs;
}

std::string megabytes(std::uint64_t bytes) { return fmt::format("{:.1f} MB", static_cast<double>(bytes) / 1e6); }

// Fails if a run is in progress. A run writes several times a second, and would lose data behind a long transaction.
Status check_idle(const Store& store) {
  ZQ_TRY(const std::vector<RunRecord> runs, all_runs(store));
  const auto running = std::ranges::find_if(runs, &RunRecord::goes_on);
  if (running == runs.end()) return {};
  return fail(ErrorCode::kRefused, "run {} is in progress and writes to the same file; try again when it has ended",
              running->id);
}

Result<int> prune(const StoreArguments& arguments) {
  if (arguments.runs.empty() && !arguments.older_than && !arguments.keep) {
    return fail(ErrorCode::kInput, "no runs selected; name them, or pass --older-than or --keep");
  }
  std::vector<RunRecord> runs;
  {
    ZQ_TRY(const Store store, open_file(arguments.database));
    ZQ_TRY(runs, runs_to_remove(store, arguments));
  }
  if (runs.empty()) {
    fmt::print("there is nothing to remove\n");
    return kExitPassed;
  }
  fmt::print("{}", render_runs(runs, wants_color(STDOUT_FILENO)));
  if (arguments.dry_run) {
    fmt::print("{} would be removed\n", plural(runs.size(), "run"));
    return kExitPassed;
  }
  ZQ_TRY(Store store, Store::open(arguments.database));
  ZQ_RETURN_IF_ERROR(check_idle(store));
  ZQ_RETURN_IF_ERROR(confirm(arguments.yes,
                             fmt::format("Permanently remove {}?", runs.size() == 1 ? "this run" : "these runs"),
                             "nothing was removed"));

  for (const RunRecord& run : runs) ZQ_RETURN_IF_ERROR(remove_run(store, run.id));
  fmt::print("{} removed\n", plural(runs.size(), "run"));
  ZQ_TRY(const std::uint64_t freed, shrink(store, arguments.database));
  fmt::print("freed {} of disk space\n", megabytes(freed));
  return kExitPassed;
}

Result<int> back_up(const StoreArguments& arguments) {
  ZQ_RETURN_IF_ERROR(open_file(arguments.database));  // only validates the file
  ZQ_RETURN_IF_ERROR(copy_results(arguments.database, arguments.file));
  std::error_code error;
  fmt::print("copied {} to {} ({}); read it with --db {}\n", arguments.database, arguments.file,
             megabytes(std::filesystem::file_size(arguments.file, error)), shell_word(arguments.file));
  return kExitPassed;
}

std::string describe_merge(MergeOutcome outcome) {
  switch (outcome) {
    case MergeOutcome::kAdded:
      return "added";
    case MergeOutcome::kUpdated:
      return "replaced: the run has changed since it was last copied";
    case MergeOutcome::kKnown:
      return "already present";
    case MergeOutcome::kGoesOn:
      return "skipped: still running";
    case MergeOutcome::kDisputed:
      return "skipped: source and destination re-evaluated this run to different verdicts";
  }
  return "";
}

// Returns a table row with the run's number in the source and in the destination.
std::vector<Table::Cell> row_of(const MergedRun& run) {
  return {{"Run", run.from},
          {"is now", run.into == 0 ? "" : std::to_string(run.into), Style::kPlain, Table::Align::kRight},
          {"", describe_merge(run.outcome)}};
}

Result<int> merge(const StoreArguments& arguments) {
  std::vector<Store> sources;  // open all first, so that an unreadable file changes nothing
  for (const std::string& file : arguments.files) {
    ZQ_TRY(Store source, Store::open_to_read(file));
    sources.push_back(std::move(source));
  }
  ZQ_TRY(Store store, open_store(arguments.database));
  ZQ_RETURN_IF_ERROR(check_idle(store));
  Table table;
  std::size_t added = 0, days = 0;
  bool disputed = false;
  for (std::size_t i = 0; i < sources.size(); ++i) {
    ZQ_TRY(const std::vector<MergedRun> merged, merge_runs(sources[i], store));
    for (const MergedRun& run : merged) {
      if (run.outcome == MergeOutcome::kAdded) ++added;
      disputed = disputed || run.outcome == MergeOutcome::kDisputed;
      std::vector<Table::Cell> row = row_of(run);
      row.insert(row.begin(), {"From", arguments.files[i]});
      table.add(std::move(row));
    }
    ZQ_TRY(const std::size_t merged_days, merge_game_days(sources[i], store));
    days += merged_days;
  }
  fmt::print("{}{}{} added to {}\n", table.render(terminal_width(), wants_color(STDOUT_FILENO)), plural(added, "run"),
             days == 0 ? "" : " and " + plural(days, "game day"), arguments.database);
  return disputed ? kExitUndecided : kExitPassed;
}

Result<int> push(const StoreArguments& arguments) {
  if (!ResultsServer::is_address(arguments.server)) {
    return fail(ErrorCode::kInput,
                "cannot push: the first argument must be an address like postgresql://USER@HOST/DATABASE");
  }
  ZQ_TRY(const Store store, open_file(arguments.database));
  ZQ_TRY(std::vector<RunIdentity> runs, identify_runs(store));
  if (!arguments.runs.empty()) {
    ZQ_TRY(const std::vector<RunRecord> all, all_runs(store));
    ZQ_TRY(const std::set<RunId> named, named_runs(arguments.runs, all));
    std::erase_if(runs, [&](const RunIdentity& run) { return !named.contains(run.id); });
  }
  ZQ_TRY(ResultsServer server, ResultsServer::connect(arguments.server));
  Table table;
  std::size_t added = 0;
  Status status;
  for (const RunIdentity& run : runs) {
    const Result<MergedRun> pushed = server.push(store, run, arguments.logs);
    if (!pushed) {
      status = std::unexpected<Error>(pushed.error());
      break;
    }
    if (pushed->outcome == MergeOutcome::kAdded) ++added;
    table.add(row_of(*pushed));
  }
  // Report the runs that were copied even if a later one failed.
  fmt::print("{}{} added to the server\n", table.render(terminal_width(), wants_color(STDOUT_FILENO)),
             plural(added, "run"));
  ZQ_RETURN_IF_ERROR(status);
  return kExitPassed;
}

CLI::App* add_prune(CLI::App& app, const std::shared_ptr<StoreArguments>& arguments) {
  CLI::App* command = app.add_subcommand("prune", "Remove recorded runs and free their disk space");
  command->footer(
      "Select runs as for compare: 12..21, release=6, ..2026-06-30. A run must match all arguments, so more "
      "arguments remove fewer runs. While a run is in progress and writes to the file, nothing is removed; try "
      "again later.\n\n"
      "Examples:\n"
      "zonequake db prune --older-than 90d --keep 20\n"
      "zonequake db prune 3,5,7..9\n"
      "zonequake db prune release=6 --dry-run");
  command->add_option("runs", arguments->runs, "Only these runs")->option_text("RUNS...");
  command->add_option_function<std::string>(
      "--older-than", [arguments](const std::string& text) { arguments->older_than = text; },
      "Only runs that began longer ago than this, like 90d or 12h");
  command
      ->add_option_function<std::string>(
          "--keep", [arguments](const std::string& text) { arguments->keep = text; },
          "Keep this many of the newest selected runs")
      ->type_name("UINT");
  command->add_flag("--dry-run", arguments->dry_run, "Only list what would be removed");
  command->add_flag("--yes,-y", arguments->yes, "Do not prompt for confirmation");
  return command;
}

CLI::App* add_backup(CLI::App& app, const std::shared_ptr<StoreArguments>& arguments) {
  CLI::App* command = app.add_subcommand("backup", "Copy all results to a new file, even during a run");
  command->footer(
      "The copy is a consistent snapshot that only its owner can read. An existing file is never overwritten.\n\n"
      "Example:\n"
      "zonequake db backup results-2026-12-21.db");
  command->add_option("file", arguments->file, "The file to create")->required();
  return command;
}

CLI::App* add_merge(CLI::App& app, const std::shared_ptr<StoreArguments>& arguments) {
  CLI::App* command = app.add_subcommand("merge", "Merge the results files of several controllers");
  command->footer(
      "Copies the runs of the given files into the --db file, where they get new numbers. Repeating a merge adds "
      "no duplicates, but replaces runs that were re-evaluated since. A run that was re-evaluated in both files "
      "with different verdicts is left unchanged and the exit code is 2; judge both copies with the same "
      "experiment file. The source files are not modified and may come from older versions.\n\n"
      "Example:\n"
      "zonequake db merge berlin.db paris.db --db all.db");
  command->add_option("file", arguments->files, "Results files to copy from")->required();
  return command;
}

CLI::App* add_push(CLI::App& app, const std::shared_ptr<StoreArguments>& arguments) {
  CLI::App* command = app.add_subcommand("push", "Copy runs to a PostgreSQL server that many controllers share");
  command->footer(
      "Copies the runs that the server lacks or that were re-evaluated since, so it is safe to repeat, even "
      "after a failure. The commands runs, show, compare and report read from the server with --db; for "
      "SQL queries, use the table zonequake_runs. Passwords come from ~/.pgpass, $PGPASSWORD or a service "
      "file.\n\n"
      "Examples:\n"
      "zonequake db push postgresql://quake@db.example/results\n"
      "zonequake compare release=6 release=7 --db postgresql://quake@db.example/results");
  command->add_option("server", arguments->server, "postgresql://USER@HOST/DATABASE")->required();
  command->add_option("runs", arguments->runs, "Only these runs, selected as for prune; default: all")
      ->option_text("RUNS...");
  add_logs_option(*command, arguments->logs, "the server's copies");
  return command;
}

}  // namespace

void add_db_command(CLI::App& app, int& exit_code) {
  CLI::App* db = app.add_subcommand("db", "Prune, back up, merge or push the recorded results");
  db->require_subcommand(1);
  const auto arguments = std::make_shared<StoreArguments>();
  const auto runs = [&](CLI::App* command, Result<int> (*work)(const StoreArguments&)) {
    command->add_option("--db", arguments->database, kDbHelp);
    on_call(command, arguments, exit_code, work, report_results_error);
  };
  runs(add_prune(*db, arguments), prune);
  runs(add_backup(*db, arguments), back_up);
  runs(add_merge(*db, arguments), merge);
  runs(add_push(*db, arguments), push);
}

}  // namespace zq
