// Writes to the MySQL or MariaDB behind a service's URL. Each statement is a transaction of its own, and only one with
// a successful response counts as acknowledged.
#include <dlfcn.h>
#include <fmt/format.h>
#include <mysql.h>

#include <filesystem>

#include "agent/base/store_url.h"
#include "agent/load/write_target.h"
#include "agent/os/unique_fd.h"
#include "agent/query/login.h"

namespace zq {
namespace {

// The default login of MySQL 8 is a plugin, which the archives and the image have beside the library.
std::string folder_of_bundled_plugins() {
  Dl_info library{};
  if (::dladdr(reinterpret_cast<const void*>(&mysql_init), &library) == 0) return "";
  const std::filesystem::path folder = std::filesystem::path(library.dli_fname).parent_path();
  std::error_code missing;
  return std::filesystem::exists(folder / "caching_sha2_password.so", missing) ? folder.string() : "";
}

class MysqlTarget final : public WriteTarget {
 public:
  MysqlTarget(WriteTargetOptions options, StoreUrl url)
      : options_(std::move(options)), url_(std::move(url)), table_(table_for_prefix(options_.prefix)) {}

  Status perform(Operation& operation) override {
    Status done = connection_ ? Status() : connect(/*creates_table=*/operation.client == ClientKind::kWrites);
    if (done) done = send(operation);
    if (!done) connection_.reset();
    return done;
  }

 private:
  [[nodiscard]] std::unexpected<Error> broken() const {
    return fail(ErrorCode::kUnavailable, "MySQL: {}", mysql_error(connection_.get()));
  }

  // The library blocks, and counts whole seconds. A service's step has a deadline of its own.
  Status connect(bool creates_table) {
    static const int started = mysql_library_init(0, nullptr, nullptr);  // mysql_init() would race for that
    static const std::string plugins = folder_of_bundled_plugins();
    connection_.reset(started == 0 ? mysql_init(nullptr) : nullptr);
    if (!connection_) return fail(ErrorCode::kUnavailable, "cannot connect: out of memory");
    const auto seconds = static_cast<unsigned>(std::chrono::ceil<std::chrono::seconds>(options_.timeout).count());
    for (const mysql_option each : {MYSQL_OPT_CONNECT_TIMEOUT, MYSQL_OPT_READ_TIMEOUT, MYSQL_OPT_WRITE_TIMEOUT})
      mysql_options(connection_.get(), each, &seconds);
    const unsigned sends_files = 0, protocol = MYSQL_PROTOCOL_TCP;
    const my_bool prefers_tls = 1;
    mysql_options(connection_.get(), MYSQL_OPT_LOCAL_INFILE, &sends_files);
    mysql_options(connection_.get(), MYSQL_OPT_PROTOCOL, &protocol);
    mysql_options(connection_.get(), MYSQL_OPT_SSL_ENFORCE, &prefers_tls);
    // With another default on the server, an acknowledged write would never be committed.
    mysql_options(connection_.get(), MYSQL_INIT_COMMAND, "SET autocommit = 1");
    if (!plugins.empty()) mysql_options(connection_.get(), MYSQL_PLUGIN_DIR, plugins.c_str());
    const HostPort& server = url_.servers.front();
    if (mysql_real_connect(connection_.get(), server.host.c_str(), url_.user.c_str(),
                           from_environment(kPasswordVariable).c_str(), url_.rest.substr(1).c_str(), server.port,
                           nullptr, 0) == nullptr)
      return broken();
    if (!creates_table) return {};
    return execute(fmt::format("CREATE TABLE IF NOT EXISTS {} (name VARBINARY(191) PRIMARY KEY, value BLOB)", table_));
  }

  [[nodiscard]] Status execute(const std::string& statement) const {
    return mysql_real_query(connection_.get(), statement.data(), statement.size()) == 0 ? Status() : broken();
  }

  // A hexadecimal literal needs no escaping, whatever the server's mode.
  static std::string literal_of(const std::string& text) {
    return fmt::format("X'{:02x}'", fmt::join(std::as_bytes(std::span(text)), ""));
  }

  Status send(Operation& operation) {
    const std::string key = literal_of(operation.key);
    if (operation.kind == OperationKind::kWrite)
      return execute(
          fmt::format("REPLACE INTO {} VALUES ({}, {})", table_, key, literal_of(operation.value.value_or(""))));
    if (operation.kind == OperationKind::kDelete)
      return execute(fmt::format("DELETE FROM {} WHERE name = {}", table_, key));
    if (operation.kind != OperationKind::kRead) return WriteTarget::perform(operation);
    ZQ_RETURN_IF_ERROR(execute(fmt::format("SELECT value FROM {} WHERE name = {}", table_, key)));
    const std::unique_ptr<MYSQL_RES, FreedBy<mysql_free_result>> rows(mysql_store_result(connection_.get()));
    if (!rows) return broken();
    if (char* const* const row = mysql_fetch_row(rows.get()); row != nullptr && *row != nullptr) operation.value = *row;
    return {};
  }

  const WriteTargetOptions options_;
  const StoreUrl url_;
  const std::string table_;
  std::unique_ptr<MYSQL, FreedBy<mysql_close>> connection_;
};

Result<std::unique_ptr<WriteTarget>> open_mysql(WriteTargetOptions options) {
  std::optional<StoreUrl> url = StoreUrl::parse(options.endpoint);
  if (!url || url->rest.empty()) return fail(ErrorCode::kInput, "'{}' is not the URL of a database", options.endpoint);
  return std::make_unique<MysqlTarget>(std::move(options), *std::move(url));
}

}  // namespace

const WriteStore kMysqlStore = {"mysql", "mysql://USER@HOST/DATABASE", open_mysql};

}  // namespace zq
