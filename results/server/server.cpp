#include "results/server/server.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/os/names.h"
#include "results/report/masked_records.h"
#include "results/report/run_json.h"

namespace zq {
namespace {

constexpr const char* kTimeout = "10";           // connection timeout in seconds
constexpr std::size_t kLargest = 1'000'000'000;  // PostgreSQL keeps up to 1 GB in a value

constexpr const char* kTable = R"(CREATE TABLE zonequake_runs (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
  origin text NOT NULL UNIQUE,
  revision bigint NOT NULL,
  controller text NOT NULL,
  started timestamptz NOT NULL,
  experiment text NOT NULL,
  caveat text NOT NULL,
  cluster text NOT NULL,
  verdict text NOT NULL,
  labels jsonb NOT NULL,
  versions jsonb NOT NULL,
  header jsonb NOT NULL,
  run bytea NOT NULL
))";

constexpr const char* kPush = R"(INSERT INTO zonequake_runs AS known
  (origin, revision, controller, started, experiment, caveat, cluster, verdict, labels, versions, header, run)
VALUES ($1, $2::bigint, $3, $4::timestamptz, $5, $6, $7, $8, $9::jsonb, $10::jsonb, $11::jsonb, $12)
ON CONFLICT (origin) DO UPDATE SET revision = excluded.revision, verdict = excluded.verdict,
  labels = excluded.labels, versions = excluded.versions, header = excluded.header, run = excluded.run
WHERE known.revision < excluded.revision
  OR known.revision = excluded.revision AND known.header ? 'masked' AND NOT excluded.header ? 'masked'
RETURNING id)";

Result<Store> store_to_push(const Store& store, RunId run, LogDetail detail) {
  if (detail == LogDetail::kMasked) return masked_copy(store, run);
  ZQ_TRY(Store whole, Store::in_memory());
  ZQ_RETURN_IF_ERROR(copy_run(store, run, whole));
  return whole;
}

std::int64_t number_at(PGresult* rows, int row, int column) {
  return parse_integer<std::int64_t>(PQgetvalue(rows, row, column)).value_or(0);
}

}  // namespace

bool ResultsServer::is_address(std::string_view text) {
  return text.starts_with("postgresql://") || text.starts_with("postgres://");
}

Result<ResultsServer> ResultsServer::connect(const std::string& address) {
  // libpq's parse error may quote the password, so it is not requested.
  const std::unique_ptr<PQconninfoOption, FreedBy<PQconninfoFree>> options(PQconninfoParse(address.c_str(), nullptr));
  if (!options) {
    return fail(ErrorCode::kInput,
                "cannot parse the address of the PostgreSQL server; write it like "
                "postgresql://USER@HOST/DATABASE");
  }
  for (const PQconninfoOption* option = options.get(); option->keyword != nullptr; ++option) {
    if (option->val == nullptr || std::string_view(option->keyword) != "password") continue;
    return fail(ErrorCode::kInput,
                "the address of the PostgreSQL server contains a password, which all users of this "
                "machine can see; put it into ~/.pgpass or $PGPASSWORD");
  }
  // Parameters before dbname are defaults, which the address can override.
  const std::array<const char*, 4> names{"connect_timeout", "application_name", "dbname", nullptr};
  const std::array<const char*, 4> values{kTimeout, "zonequake", address.c_str(), nullptr};
  Connection connection(PQconnectdbParams(names.data(), values.data(), /*expand_dbname=*/1));
  if (PQstatus(connection.get()) != CONNECTION_OK) {
    return fail(ErrorCode::kUnavailable, "cannot connect to the PostgreSQL server: {}",
                first_line(PQerrorMessage(connection.get())));
  }
  PQsetNoticeProcessor(connection.get(), [](void*, const char*) {}, nullptr);
  return ResultsServer(std::move(connection));
}

Result<ResultsServer::Rows> ResultsServer::query(const std::string& text, const std::vector<Parameter>& parameters,
                                                 bool binary) {
  std::vector<const char*> values;
  std::vector<int> lengths, formats;
  for (const Parameter& parameter : parameters) {
    values.push_back(parameter.text.c_str());
    lengths.push_back(static_cast<int>(parameter.text.size()));
    formats.push_back(parameter.is_binary ? 1 : 0);
  }
  Rows rows(PQexecParams(connection_.get(), text.c_str(), static_cast<int>(values.size()), nullptr, values.data(),
                         lengths.data(), formats.data(), binary ? 1 : 0));
  const ExecStatusType status = PQresultStatus(rows.get());
  if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) return rows;
  return fail(ErrorCode::kUnavailable, "cannot query the PostgreSQL server: {}",
              first_line(PQerrorMessage(connection_.get())));
}

Result<bool> ResultsServer::has_table() {
  ZQ_TRY(const Rows rows, query("SELECT to_regclass('zonequake_runs') IS NOT NULL"));
  return std::string_view(PQgetvalue(rows.get(), 0, 0)) == "t";
}

Status ResultsServer::make_table() {
  ZQ_TRY(const bool exists, has_table());
  if (exists) return {};
  if (const auto made = query(kTable); !made) {
    ZQ_TRY(const bool is_there, has_table());  // another controller may have created the table
    if (!is_there) return std::unexpected<Error>(made.error());
  }
  return {};
}

Result<std::vector<RunRecord>> ResultsServer::runs() {
  std::vector<RunRecord> runs;
  ZQ_TRY(const bool has_runs, has_table());
  if (!has_runs) return runs;
  ZQ_TRY(const Rows rows, query("SELECT id, header FROM zonequake_runs ORDER BY started DESC, id DESC"));
  for (int row = 0; row < PQntuples(rows.get()); ++row) {
    ZQ_TRY(RunRecord run, parse_run_header(PQgetvalue(rows.get(), row, 1)));
    run.id = number_at(rows.get(), row, 0);
    runs.push_back(std::move(run));
  }
  return runs;
}

Result<Store> ResultsServer::fetch(std::span<const RunRecord> runs) {
  ZQ_TRY(Store store, Store::in_memory());
  for (const RunRecord& run : runs) {
    ZQ_TRY(const Rows rows,
           query("SELECT run FROM zonequake_runs WHERE id = $1::bigint", {{std::to_string(run.id)}}, /*binary=*/true));
    if (PQntuples(rows.get()) != 1) {
      return fail(ErrorCode::kNotFound, "run {} is not on the server any more", run.id);
    }
    const std::string_view bytes(PQgetvalue(rows.get(), 0, 0), static_cast<std::size_t>(PQgetlength(rows.get(), 0, 0)));
    ZQ_TRY(const Store single_run, Store::of_bytes(fmt::format("run {} of the server", run.id), bytes));
    ZQ_TRY(const std::vector<RunIdentity> only, identify_runs(single_run));
    if (only.size() != 1) {
      return fail(ErrorCode::kInput, "run {} of the server is damaged; push it again", run.id);
    }
    ZQ_RETURN_IF_ERROR(copy_run(single_run, only.front().id, store, run.id));
  }
  return store;
}

Result<MergedRun> ResultsServer::push(const Store& store, const RunIdentity& run, LogDetail detail) {
  ZQ_RETURN_IF_ERROR(make_table());
  ZQ_TRY(const RunRecord record, store.run(run.id));
  MergedRun pushed{.from = run.id, .into = 0, .outcome = MergeOutcome::kGoesOn};
  if (record.goes_on()) return pushed;
  ZQ_TRY(const Rows known,
         query("SELECT id, revision, header ? 'masked' FROM zonequake_runs WHERE origin = $1", {{run.origin}}));
  const bool is_new = PQntuples(known.get()) == 0;
  const bool has_logs = !is_new && std::string_view(PQgetvalue(known.get(), 0, 2)) == "f";
  const bool adds_logs = !has_logs && detail == LogDetail::kWhole;
  if (!is_new && number_at(known.get(), 0, 1) >= run.revision + (adds_logs ? 1 : 0)) {
    pushed.into = number_at(known.get(), 0, 0);
    pushed.outcome = MergeOutcome::kKnown;
    return pushed;
  }
  if (has_logs) detail = LogDetail::kWhole;
  ZQ_TRY(const Store single_run, store_to_push(store, run.id, detail));
  ZQ_TRY(const std::string bytes, single_run.bytes());
  if (bytes.size() > kLargest) {
    return fail(ErrorCode::kInput, "cannot push run {}: it exceeds PostgreSQL's limit of 1 GB per value", run.id);
  }
  nlohmann::json header = run_header(record);
  if (detail == LogDetail::kMasked) header["masked"] = true;
  const auto text_of = [&](const char* part) { return Parameter{json_line(header[part])}; };
  ZQ_TRY(const Rows rows, query(kPush, {{run.origin},
                                        {std::to_string(run.revision)},
                                        {own_host_name()},
                                        {format_wall(record.started_wall_ns)},
                                        {record.title},
                                        {record.caveat},
                                        {record.cluster_name},
                                        {std::string(to_string(record.verdict))},
                                        text_of("labels"),
                                        text_of("versions"),
                                        {json_line(header)},
                                        {bytes, /*is_binary=*/true}}));
  // Another controller may have pushed the same run meanwhile.
  if (PQntuples(rows.get()) == 0) return push(store, run, detail);
  pushed.into = number_at(rows.get(), 0, 0);
  pushed.outcome = is_new ? MergeOutcome::kAdded : MergeOutcome::kUpdated;
  return pushed;
}

}  // namespace zq
