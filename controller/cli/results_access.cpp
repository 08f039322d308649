#include "controller/cli/results_access.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/cli/defaults.h"
#include "controller/platforms/testbed/testbed.h"
#include "results/compare/selection.h"
#include "results/server/server.h"
#include "results/store/undos.h"

namespace zq {

std::string default_db() {
  if (const char* configured = std::getenv("ZONEQUAKE_DB")) return configured;
  return defaults() && !defaults()->db.empty() ? defaults()->db : "zonequake.db";
}

Invocation own_invocation(const std::string& db) {
  Invocation own;
  // If zonequake was called by its path, it is probably not on PATH, so suggested commands repeat that path.
  if (std::string_view(program_invocation_name).find('/') != std::string_view::npos) {
    own.program = shell_word(program_invocation_name);
  }
  // Under sudo the results file belongs to root, so suggested commands need sudo too.
  if (std::getenv("SUDO_USER") != nullptr) own.program.insert(0, "sudo ");
  if (db != default_db()) own.options = " --db " + shell_word(db);
  return own;
}

namespace {

Status report_interrupted(const Store& store, const std::vector<RunRecord>& interrupted) {
  const auto testbeds = testbed_names();
  for (const RunRecord& run : interrupted) {
    fmt::print(
        stderr,
        "zonequake: run {} ({}) was interrupted: its controller died, or could not store its end. The nodes heal "
        "automatically within the "
        "run's --lease and --orphan timeouts, or when the next run starts on them. The data recorded so far is kept.\n",
        run.id, run.title);
    ZQ_TRY(const std::vector<std::string> undos, undos_due(store, run.id));
    for (const std::string& due : undos) fmt::print(stderr, "zonequake: {}\n", due);
    if (contains(testbeds, run.cluster_name)) {
      fmt::print(stderr, "zonequake: its testbed is still up; remove it with: zonequake testbed down --name {}\n",
                 run.cluster_name);
    }
  }
  return {};
}

Result<Store> open_file_to_read(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::exists(path, error)) {
    return fail(ErrorCode::kInput,
                "there is no results file {}; name it with --db or ZONEQUAKE_DB, or record a run "
                "first",
                path);
  }
  ZQ_TRY(Store store, Store::open_to_read(path));
  ZQ_TRY(const std::vector<RunRecord> interrupted, store.newly_interrupted());
  ZQ_RETURN_IF_ERROR(report_interrupted(store, interrupted));
  return store;
}

}  // namespace

Result<Store> open_store(const std::string& path) {
  if (ResultsServer::is_address(path)) {
    return fail(
        ErrorCode::kInput,
        "cannot record runs directly on a server; pass an SQLite file with --db, and copy its runs with 'zonequake "
        "db push'");
  }
  ZQ_TRY(Store store, Store::open(path));
  ZQ_TRY(const std::vector<RunRecord> interrupted, store.mark_interrupted());
  ZQ_RETURN_IF_ERROR(report_interrupted(store, interrupted));
  return store;
}

Result<Store> open_results(const std::string& db, std::span<const std::string> wanted) {
  if (!ResultsServer::is_address(db)) return open_file_to_read(db);
  ZQ_TRY(ResultsServer server, ResultsServer::connect(db));
  ZQ_TRY(const std::vector<RunRecord> all, server.runs());
  ZQ_TRY(const std::vector<RunRecord> chosen, comparison::select_any(wanted, all));
  return server.fetch(chosen);
}

Result<std::vector<RunRecord>> list_runs(const std::string& db, const RunFilter& filter) {
  if (!ResultsServer::is_address(db)) {
    ZQ_TRY(const Store store, open_file_to_read(db));
    return store.runs(filter);
  }
  ZQ_TRY(ResultsServer server, ResultsServer::connect(db));
  ZQ_TRY(std::vector<RunRecord> runs, server.runs());
  std::erase_if(runs, [&](const RunRecord& run) { return !std::ranges::includes(run.labels, filter.labels); });
  if (runs.size() > filter.limit) runs.resize(filter.limit);
  return runs;
}

Result<RunId> parse_run_id(const Store& store, const std::string& text) {
  if (text == "last") {
    ZQ_TRY(const auto runs, store.runs({.labels = {}, .limit = 1}));
    if (runs.empty()) return fail(ErrorCode::kNotFound, "the results contain no run yet");
    return runs.front().id;
  }
  if (const auto run = parse_integer<RunId>(text)) return *run;
  return fail(ErrorCode::kInput, "'{}' is not a run's number; 'zonequake runs' lists them", text);
}

}  // namespace zq
