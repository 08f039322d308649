// A PostgreSQL server that collects the runs of many controllers. Its table `zonequake_runs` has one row per run, with
// summary columns for SQL queries and the whole run as a serialised SQLite store. Only one thread may use a
// ResultsServer at a time.
#pragma once

#include <libpq-fe.h>

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/os/unique_fd.h"
#include "results/store/log_mask.h"
#include "results/store/run_copy.h"
#include "results/store/store.h"

namespace zq {

class ResultsServer {
 public:
  // Returns whether the text is a PostgreSQL URL, such as "postgresql://HOST/DATABASE".
  [[nodiscard]] static bool is_address(std::string_view text);

  // Connects with libpq, which reads $PGPASSWORD, ~/.pgpass and service files. Returns kInput if the address is
  // malformed or contains a password, and kUnavailable with libpq's message if the connection fails.
  static Result<ResultsServer> connect(const std::string& address);

  // Returns the headers of all runs, as Store::runs() does, newest first and with the server's ids.
  Result<std::vector<RunRecord>> runs();
  // Downloads these runs into an in-memory store, keeping the server's ids.
  Result<Store> fetch(std::span<const RunRecord> runs);

  // Uploads a run or updates the server's copy, atomically, and creates the table if needed. The outcome is kKnown if
  // the server was up to date, and kGoesOn if the run was skipped because it is still running. With kMasked it
  // uploads masked_copy(), unless the server already has the run's logs.
  Result<MergedRun> push(const Store& store, const RunIdentity& run, LogDetail detail = LogDetail::kMasked);

 private:
  using Connection = std::unique_ptr<PGconn, FreedBy<PQfinish>>;
  using Rows = std::unique_ptr<PGresult, FreedBy<PQclear>>;

  // A query parameter. A binary parameter may contain any bytes.
  struct Parameter {
    std::string text;
    bool is_binary = false;
  };

  explicit ResultsServer(Connection connection) : connection_(std::move(connection)) {}
  Result<Rows> query(const std::string& text, const std::vector<Parameter>& parameters = {}, bool binary = false);
  Result<bool> has_table();
  Status make_table();

  Connection connection_;
};

}  // namespace zq
