// Writes to a PostgreSQL cluster like a multi-host client: it uses the server that accepts writes. Only a statement
// with a successful response counts as acknowledged.
#include <fmt/format.h>
#include <libpq-fe.h>

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/load/write_target.h"
#include "agent/os/unique_fd.h"
#include "agent/query/login.h"

namespace zq {
namespace {

using PostgresConnection = std::unique_ptr<PGconn, FreedBy<PQfinish>>;
using Rows = std::unique_ptr<PGresult, FreedBy<PQclear>>;
using Settings = std::vector<std::pair<std::string, std::string>>;

class PostgresTarget : public WriteTarget {
 public:
  PostgresTarget(WriteTargetOptions options, Settings settings, std::vector<HostPort> hosts)
      : options_(std::move(options)),
        settings_(std::move(settings)),
        hosts_(std::move(hosts)),
        table_(table_for_prefix(options_.prefix)) {}

  Status perform(Operation& operation) override {
    std::string statement;
    std::vector<std::string> parameters{operation.key};
    if (operation.kind == OperationKind::kRead) {
      statement = fmt::format("SELECT value FROM {} WHERE name = $1", table_);
    } else if (operation.kind == OperationKind::kDelete) {
      statement = fmt::format("DELETE FROM {} WHERE name = $1", table_);
    } else if (operation.kind == OperationKind::kWrite) {
      statement = fmt::format("INSERT INTO {} VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = $2", table_);
      parameters.push_back(*operation.value);
    } else {
      return WriteTarget::perform(operation);
    }
    deadline_ = mono_now() + options_.timeout;
    const bool owns_table = operation.client == ClientKind::kWrites;
    if (!primary_) ZQ_RETURN_IF_ERROR(owns_table ? use(/*all=*/false) : choose(/*all=*/false));
    const auto rows = query(statement, parameters);
    if (!rows) {
      primary_.reset();
      return std::unexpected<Error>(rows.error());
    }
    if (PQntuples(rows->get()) > 0) operation.value = PQgetvalue(rows->get(), 0, 0);
    return {};
  }

  Result<StoredValues> read(const std::string& start) override {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(use_only_primary());
    ZQ_TRY(StoredValues found, fetch(start));
    // Check the server's role again: a primary that was demoted during the read may have returned stale data.
    ZQ_RETURN_IF_ERROR(use_only_primary());
    return found;
  }

  Result<StoredValues> read_own_copy(const std::string& start) override {
    deadline_ = mono_now() + options_.timeout;
    ZQ_TRY(std::vector<PostgresConnection> own, connect({hosts_.front()}, /*all=*/true));
    primary_ = std::move(own.front());
    PQsetnonblocking(primary_.get(), 1);
    Result<StoredValues> found = fetch(start);
    primary_.reset();  // it may be a standby
    return found;
  }

  Status clean(const std::string& start) override {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(choose(/*all=*/true));
    ZQ_TRY(const Rows tables, query("SELECT FROM pg_class WHERE oid = to_regclass($1)", {table_}));
    if (PQntuples(tables.get()) == 0) return {};
    ZQ_RETURN_IF_ERROR(query(fmt::format("DELETE FROM {} WHERE starts_with(name, $1)", table_), {start}));
    ZQ_TRY(const Rows rest, query(fmt::format("SELECT FROM {} LIMIT 1", table_), {}));
    if (PQntuples(rest.get()) == 0) ZQ_RETURN_IF_ERROR(query(fmt::format("DROP TABLE {}", table_), {}));
    primary_.reset();
    return {};
  }

  Result<std::set<std::string>> prefixes(const std::string& root) override {
    deadline_ = mono_now() + options_.timeout;
    ZQ_RETURN_IF_ERROR(choose(/*all=*/false));
    ZQ_TRY(const Rows rows, query("SELECT obj_description(oid, 'pg_class') FROM pg_class "
                                  "WHERE starts_with(relname, 'zonequake_') AND relkind = 'r'",
                                  {}));
    std::set<std::string> found;
    for (int row = 0; row < PQntuples(rows.get()); ++row)
      found.insert(prefix_below(root, PQgetvalue(rows.get(), row, 0)));
    found.erase("");
    return found;
  }

 private:
  // PostgreSQL reports in_hot_standby since version 14, and not every pooler passes it on.
  [[nodiscard]] bool takes_writes(const PostgresConnection& connection) const {
    const char* const standby = PQparameterStatus(connection.get(), "in_hot_standby");
    return standby == nullptr ? hosts_.size() == 1 : std::string_view(standby) == "off";
  }

  Status wait(std::vector<pollfd>& sockets) const { return wait_for(sockets, deadline_, options_.stop, "PostgreSQL"); }

  PostgresConnection dial(const HostPort& server) const {
    const std::string &host = server.host, port = server.port == 0 ? "" : std::to_string(server.port);
    // libpq pairs the lists `host` and `hostaddr`, so repeat the host for each of its addresses.
    std::string hosts, addresses;
    for (const IpAddress& address : options_.names.addresses_of(host)) {
      const char* const comma = hosts.empty() ? "" : ",";
      hosts += comma + host;
      addresses += comma + address.to_string();
    }
    std::vector<const char*> names{"host", "hostaddr", "port", "application_name"};
    std::vector<const char*> values{hosts.empty() ? host.c_str() : hosts.c_str(), addresses.c_str(), port.c_str(),
                                    "zonequake"};
    for (const auto& [name, value] : settings_) {
      names.push_back(name.c_str());
      values.push_back(value.c_str());
    }
    names.push_back(nullptr);
    values.push_back(nullptr);
    return PostgresConnection(PQconnectStartParams(names.data(), values.data(), 0));
  }

  // Connects to the servers in parallel, because some may hang. Unless `all` is set, returns only the first server that
  // accepts writes.
  Result<std::vector<PostgresConnection>> connect(const std::vector<HostPort>& hosts, bool all) const {
    std::vector<PostgresConnection> dialling, connected;
    std::vector<pollfd> sockets;
    std::string error = "no server accepts writes";
    for (const HostPort& host : hosts) {
      dialling.push_back(dial(host));
      if (!dialling.back()) return fail(ErrorCode::kUnavailable, "cannot connect: out of memory");
      sockets.push_back({.fd = PQsocket(dialling.back().get()), .events = POLLOUT, .revents = 0});
    }
    while (!dialling.empty()) {
      // A connection without a socket has failed already.
      if (std::ranges::all_of(sockets, [](const pollfd& socket) { return socket.fd >= 0; }))
        ZQ_RETURN_IF_ERROR(wait(sockets));
      for (std::size_t i = dialling.size(); i-- > 0;) {
        if (sockets[i].fd >= 0 && sockets[i].revents == 0) continue;
        const auto next = PQconnectPoll(dialling[i].get());
        if (next == PGRES_POLLING_READING || next == PGRES_POLLING_WRITING) {
          const short events = next == PGRES_POLLING_READING ? POLLIN : POLLOUT;
          sockets[i] = {.fd = PQsocket(dialling[i].get()), .events = events, .revents = 0};
          continue;
        }
        PostgresConnection done = std::move(dialling[i]);
        dialling.erase(dialling.begin() + static_cast<std::ptrdiff_t>(i));
        sockets.erase(sockets.begin() + static_cast<std::ptrdiff_t>(i));
        if (next != PGRES_POLLING_OK) {
          error = first_line(PQerrorMessage(done.get()));
          if (all) return fail(ErrorCode::kUnavailable, "{}", error);
        } else if (all || takes_writes(done)) {
          connected.push_back(std::move(done));
          if (!all) return connected;
        }
      }
    }
    if (connected.empty()) return fail(ErrorCode::kUnavailable, "{}", error);
    return connected;
  }

  // Calls connect() and selects the server that accepts writes. Fails unless there is exactly one.
  Status choose(bool all) {
    ZQ_TRY(std::vector<PostgresConnection> servers, connect(hosts_, all));
    primary_.reset();
    std::erase_if(servers, [this](const PostgresConnection& server) { return !takes_writes(server); });
    if (servers.size() != 1)
      return fail(ErrorCode::kUnavailable, "expected exactly one PostgreSQL server that accepts writes");
    primary_ = std::move(servers.front());
    PQsetnonblocking(primary_.get(), 1);
    PQsetNoticeProcessor(primary_.get(), [](void*, const char*) {}, nullptr);
    return {};
  }

  // Logical replication does not copy a new table, and stops at the first row of one that the subscriber lacks. A slot
  // with another plugin, such as wal2json, needs no publication and passes on the rows of all tables.
  Status refuse_if_streamed() const {
    constexpr int kHasPublications = 100000, kPublishesSchemas = 150000;
    const int version = PQserverVersion(primary_.get());
    if (version < kHasPublications) return {};
    const char* const by_schema =
        " OR oid IN (SELECT pnpubid FROM pg_publication_namespace JOIN pg_namespace n "
        "ON n.oid = pnnspid WHERE nspname = current_schema())";
    ZQ_TRY(const Rows rows,
           query(fmt::format("SELECT 'publication', pubname FROM pg_publication WHERE puballtables "
                             "OR oid IN (SELECT prpubid FROM pg_publication_rel WHERE prrelid = to_regclass($1)){} "
                             "UNION ALL SELECT 'replication slot', slot_name FROM pg_replication_slots "
                             "WHERE database = current_database() AND plugin NOT IN ('pgoutput', 'pglogical_output')",
                             version >= kPublishesSchemas ? by_schema : ""),
                 {table_}));
    if (PQntuples(rows.get()) == 0) return {};
    return fail(ErrorCode::kInput,
                "cannot create a test table: the {} '{}' would include it, which can stop its subscribers; use "
                "another database on the same servers",
                PQgetvalue(rows.get(), 0, 0), PQgetvalue(rows.get(), 0, 1));
  }

  // Selects the server that accepts writes, and creates the client's table if it is missing.
  Status use(bool all) {
    ZQ_RETURN_IF_ERROR(choose(all));
    if (!is_harmless_) ZQ_RETURN_IF_ERROR(refuse_if_streamed());
    // A failover may have lost the table.
    ZQ_RETURN_IF_ERROR(
        query(fmt::format("CREATE TABLE IF NOT EXISTS {} (name text PRIMARY KEY, value text)", table_), {}));
    // An event trigger may have added it to a publication. No subscriber has noticed that while it has no rows.
    if (Status checked = is_harmless_ ? Status() : refuse_if_streamed(); !checked) {
      if (checked.error().code == ErrorCode::kInput) (void)query(fmt::format("DROP TABLE {}", table_), {});
      return checked;
    }
    is_harmless_ = true;
    // Store the client's key prefix as the table's SQL comment, so that prefixes() finds it, even in another process.
    const std::unique_ptr<char, FreedBy<PQfreemem>> comment(
        PQescapeLiteral(primary_.get(), options_.prefix.data(), options_.prefix.size()));
    if (!comment) return broken();
    ZQ_RETURN_IF_ERROR(query(fmt::format("COMMENT ON TABLE {} IS {}", table_, comment.get()), {}));
    return {};
  }

  // Requires every server to report its role. A partitioned primary holds values that will be discarded and must not
  // count as durable.
  Status use_only_primary() { return use(/*all=*/true); }

  Status wait_for_primary(short events) const {
    std::vector<pollfd> socket{{.fd = PQsocket(primary_.get()), .events = events, .revents = 0}};
    return wait(socket);
  }
  [[nodiscard]] std::unexpected<Error> broken() const {
    return fail(ErrorCode::kUnavailable, "{}", first_line(PQerrorMessage(primary_.get())));
  }

  Result<Rows> query(const std::string& text, const std::vector<std::string>& parameters) const {
    std::vector<const char*> values;
    values.reserve(parameters.size());
    for (const std::string& parameter : parameters) values.push_back(parameter.c_str());
    if (PQsendQueryParams(primary_.get(), text.c_str(), static_cast<int>(values.size()), nullptr, values.data(),
                          nullptr, nullptr, /*resultFormat=*/0) != 1)
      return broken();
    for (int left = 1; left != 0;) {
      left = PQflush(primary_.get());
      if (left < 0) return broken();
      if (left > 0) ZQ_RETURN_IF_ERROR(wait_for_primary(POLLOUT));
    }
    Rows rows;
    while (true) {
      while (PQisBusy(primary_.get()) != 0) {
        ZQ_RETURN_IF_ERROR(wait_for_primary(POLLIN));
        if (PQconsumeInput(primary_.get()) != 1) return broken();
      }
      Rows next(PQgetResult(primary_.get()));
      if (!next) return rows;
      const auto status = PQresultStatus(next.get());
      if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK)
        return fail(ErrorCode::kUnavailable, "{}", first_line(PQresultErrorMessage(next.get())));
      rows = std::move(next);
    }
  }

  Result<StoredValues> fetch(const std::string& start) const {
    ZQ_TRY(const Rows rows,
           query(fmt::format("SELECT name, value FROM {} WHERE starts_with(name, $1)", table_), {start}));
    StoredValues found;
    for (int row = 0; row < PQntuples(rows.get()); ++row)
      found[PQgetvalue(rows.get(), row, 0)] = PQgetvalue(rows.get(), row, 1);
    return found;
  }

  const WriteTargetOptions options_;
  const Settings settings_;            // libpq parameters other than the host and the port
  const std::vector<HostPort> hosts_;  // the first is on this node
  const std::string table_;
  MonoTime deadline_;  // of the current operation
  PostgresConnection primary_;
  bool is_harmless_ = false;  // the table concerns no one else
};

// libpq takes the last value of a parameter that is not empty.
void add_login(Settings& settings) {
  // The client connects to addresses, which certificates rarely list, so "verify-full" is not the default.
  if (const std::string tls = from_environment(kTlsVariable); !tls.empty())
    settings.emplace(settings.begin(), "sslmode", tls == kTlsVerified ? "verify-ca" : "require");
  settings.emplace_back("user", from_environment(kUserVariable));
  settings.emplace_back("password", from_environment(kPasswordVariable));
  settings.emplace_back("sslrootcert", from_environment(kCaVariable));
  settings.emplace_back("sslcert", from_environment(kCertVariable));
  settings.emplace_back("sslkey", from_environment(kCertVariable));
}

Result<std::unique_ptr<WriteTarget>> open_postgres(WriteTargetOptions options) {
  char* message = nullptr;
  const std::unique_ptr<PQconninfoOption, FreedBy<PQconninfoFree>> parsed(
      PQconninfoParse(options.endpoint.c_str(), &message));
  const std::unique_ptr<char, FreedBy<PQfreemem>> error(message);
  Settings settings;
  std::vector<std::string_view> names, ports;
  for (const PQconninfoOption* option = parsed.get(); option != nullptr && option->keyword != nullptr; ++option) {
    const std::string_view keyword = option->keyword;
    if (option->val == nullptr) continue;
    if (keyword == "host" || keyword == "port") {
      (keyword == "host" ? names : ports) = split(option->val, ',');
    } else {
      settings.emplace_back(keyword, option->val);
    }
  }
  std::vector<HostPort> hosts;
  for (std::size_t i = 0; i < names.size(); ++i) {
    // As for libpq, a single port is that of all hosts.
    const std::string_view port = ports.empty() ? "" : ports[std::min(i, ports.size() - 1)];
    if (!names[i].empty()) add_once(hosts, HostPort{std::string(names[i]), parse_port(port).value_or(0)});
  }
  if (hosts.empty())
    return fail(ErrorCode::kInput,
                "the endpoint of PostgreSQL servers must be like 'host=10.0.0.1,10.0.0.2 "
                "port=5432', not '{}'{}{}",
                options.endpoint, error ? ": " : "", error ? first_line(error.get()) : "");
  add_login(settings);
  return std::make_unique<PostgresTarget>(std::move(options), std::move(settings), std::move(hosts));
}

}  // namespace

const WriteStore kPatroniStore = {"patroni", "libpq connection string: host=HOST,HOST port=PORT user=NAME",
                                  open_postgres};

}  // namespace zq
