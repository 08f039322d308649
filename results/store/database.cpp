#include "results/store/database.h"

#include <SQLiteCpp/Backup.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sqlite3.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <thread>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/unique_fd.h"

namespace zq {

namespace {

constexpr int kBusyTimeoutMs = 5000;
constexpr const char* kInMemory = ":memory:";

std::int64_t pragma(SQLite::Database& database, const char* name) {
  return database.execAndGet(fmt::format("PRAGMA {}", name)).getInt64();
}

// Switching to WAL needs an exclusive lock, and SQLite's busy timeout does not apply to it, so this retries.
void enable_wal(SQLite::Database& database) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kBusyTimeoutMs);
  for (;;) {
    try {
      database.exec("PRAGMA journal_mode = WAL");
      return;
    } catch (const SQLite::Exception& exception) {
      const bool busy = exception.getErrorCode() == SQLITE_BUSY || exception.getErrorCode() == SQLITE_LOCKED;
      if (!busy || std::chrono::steady_clock::now() > deadline) throw;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

// Creates an empty file with mode 0600; SQLite would make it world-readable. The -wal and -shm files inherit the mode.
// Returns false and sets errno if the file exists or cannot be created.
bool make_private_file(const std::string& path) {
  if (!UniqueFd(::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600))) return false;
  give_to_caller(path);
  return true;
}

Status check_ours(SQLite::Database& database, const std::string& path) {
  const std::int64_t id = pragma(database, "application_id");
  if (id == kApplicationId) return {};
  const bool empty = id == 0 && pragma(database, "user_version") == 0 &&
                     database.execAndGet("SELECT count(*) FROM sqlite_schema").getInt64() == 0;
  if (empty) return {};
  return fail(ErrorCode::kInput,
              "cannot use {}: it is a SQLite database of another program; choose another results file", path);
}

std::unexpected<Error> newer_schema(const std::string& path, std::int64_t found, std::int64_t newest) {
  return fail(ErrorCode::kRefused,
              "cannot use {}: it was written by a newer zonequake (schema {}, this version "
              "supports up to {}); upgrade zonequake or choose another file",
              path, found, newest);
}

// The caller has the file's write lock. A copy from an earlier upgrade is replaced only by a whole one.
Status keep_unmigrated_copy(const std::string& path, std::int64_t schema) {
  const std::string copy = fmt::format("{}.schema-{}", path, schema), unfinished = copy + ".new";
  std::error_code error;
  std::filesystem::remove(unfinished, error);
  if (Status copied = back_up_database(path, unfinished); !copied)
    return std::unexpected(
        std::move(copied).error().with_context(fmt::format("cannot upgrade {} without a backup", path)));
  std::filesystem::rename(unfinished, copy, error);
  if (error) return fail(ErrorCode::kInput, "cannot create the backup {}: {}", copy, error.message());
  return {};
}

Status migrate(SQLite::Database& database, const std::string& path, std::span<const std::string_view> versions) {
  const auto newest = static_cast<std::int64_t>(versions.size());
  if (pragma(database, "user_version") == newest) return {};
  // If two processes open an old file, the immediate transaction makes one wait while the other migrates. That is why
  // the version is read again inside it.
  SQLite::Transaction transaction(database, SQLite::TransactionBehavior::IMMEDIATE);
  ZQ_RETURN_IF_ERROR(check_ours(database, path));
  const std::int64_t found = pragma(database, "user_version");
  if (found > newest) return newer_schema(path, found, newest);
  if (found < 0)
    return fail(ErrorCode::kInput, "cannot use {}: it is damaged (schema {}); choose another file", path, found);
  if (found > 0 && found < newest && !is_in_memory(database)) ZQ_RETURN_IF_ERROR(keep_unmigrated_copy(path, found));
  for (std::int64_t version = found; version < newest; ++version) {
    database.exec(std::string(versions[static_cast<std::size_t>(version)]));
  }
  database.exec(fmt::format("PRAGMA application_id = {}", kApplicationId));
  database.exec(fmt::format("PRAGMA user_version = {}", newest));
  transaction.commit();
  return {};
}

void copy_database(SQLite::Database& to, SQLite::Database& from) {
  // Copying in one step gives a consistent snapshot, and a concurrent writer cannot restart the backup.
  const int result = SQLite::Backup(to, from).executeStep(-1);
  if (result != SQLITE_DONE) throw SQLite::Exception("SQLite did not copy the whole database", result);
}

std::unique_ptr<SQLite::Database> database_in_memory() {
  auto database = std::make_unique<SQLite::Database>(kInMemory, SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE);
  database->exec("PRAGMA foreign_keys = ON");
  return database;
}

// Returns the URI options with which SQLite reads the file without writing. They depend on the -wal and -shm files.
std::string_view reading_options(const std::string& path) {
  std::error_code no_log, no_index;
  const auto log = std::filesystem::file_size(path + "-wal", no_log);
  const bool has_index = std::filesystem::exists(path + "-shm", no_index);
  // The -wal and -shm files both exist: another process has the database open, or was killed while it had.
  if (!no_log && has_index) return "mode=ro&readonly_shm=1";
  // No process has the file open. SQLite would create -wal and -shm, which needs write permission and would leave files
  // that the store's owner may be unable to write.
  if (no_log || log == 0) return "mode=ro&immutable=1";
  return "mode=ro";  // copied without its -shm file, which SQLite must rebuild
}

Snapshot try_snapshot(const std::string& path, std::string_view options) {
  std::string escaped = path;
  replace_all(escaped, "%", "%25");
  replace_all(escaped, "?", "%3f");
  replace_all(escaped, "#", "%23");
  Snapshot snapshot;
  if (options.find("immutable") != std::string_view::npos) snapshot.unlocked.emplace(path);
  snapshot.database = std::make_unique<SQLite::Database>(fmt::format("file:{}?{}", escaped, options),
                                                         SQLite::OPEN_READONLY | SQLite::OPEN_URI, kBusyTimeoutMs);
  snapshot.database->exec("BEGIN");
  pragma(*snapshot.database, "user_version");  // the first read fixes the snapshot
  return snapshot;
}

Status check_no_folder(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_directory(path, error)) return {};
  return fail(ErrorCode::kInput, "cannot open {}: it is a folder; name a results file", path);
}

// Returns a snapshot of the file without migrating it.
Result<Snapshot> snapshot_of(const std::string& name) {
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(name, error);
  if (error) return fail(ErrorCode::kInput, "cannot read {}: {}", name, error.message());
  const std::string path = real.string();
  ZQ_RETURN_IF_ERROR(check_no_folder(name));
  if (::access(path.c_str(), R_OK) != 0) {
    return fail(ErrorCode::kInput, "cannot read {}: {}; its owner can grant access with chmod", name,
                std::strerror(errno));
  }
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(kBusyTimeoutMs);
  for (;;) {
    const std::string_view options = reading_options(path);
    try {
      Snapshot snapshot = try_snapshot(path, options);
      ZQ_RETURN_IF_ERROR(check_ours(*snapshot.database, name));
      return snapshot;
    } catch (const SQLite::Exception& exception) {
      // The last writer may have closed the file since reading_options() checked it.
      const bool changed = reading_options(path) != options;
      if (!changed || std::chrono::steady_clock::now() > deadline) {
        if (options != "mode=ro" || exception.getErrorCode() != SQLITE_CANTOPEN) throw;
        return fail(ErrorCode::kInput,
                    "cannot read {0}: its latest changes are in {0}-wal, and reading those needs "
                    "write access to the folder; copy both files to a folder of yours",
                    name);
      }
    }
  }
}

Status check_current(const Snapshot& snapshot, const std::string& path) {
  if (!snapshot.unlocked || snapshot.unlocked->is_current()) return {};
  return fail(ErrorCode::kUnavailable, "cannot read {}: another process wrote to it meanwhile; try again", path);
}

}  // namespace

std::unexpected<Error> sqlite_error(const std::exception& exception, std::string_view what) {
  const auto* sqlite = dynamic_cast<const SQLite::Exception*>(&exception);
  if (sqlite == nullptr) return fail(ErrorCode::kInternal, "{}: {}", what, exception.what());
  switch (sqlite->getErrorCode()) {
    case SQLITE_NOTADB:
    case SQLITE_CORRUPT:
      return fail(ErrorCode::kInput, "{}: the file is damaged or is not a SQLite database ({}); choose another file",
                  what, exception.what());
    case SQLITE_CANTOPEN:
      return fail(ErrorCode::kInput, "{}: {}; check that the directory exists and is writable", what, exception.what());
    case SQLITE_READONLY:
    case SQLITE_PERM:
      return fail(ErrorCode::kInput, "{}: {}; the file and its directory must be writable", what, exception.what());
    case SQLITE_BUSY:
    case SQLITE_LOCKED:
      return fail(ErrorCode::kUnavailable, "{}: another program keeps the database locked ({})", what,
                  exception.what());
    case SQLITE_FULL:
      return fail(ErrorCode::kUnavailable,
                  "{}: no space is left on the disk; copy the results to another disk with `zonequake db backup "
                  "FILE`, and prune them there or go on with --db FILE",
                  what);
    default:
      return fail(ErrorCode::kInternal, "{}: {}", what, exception.what());
  }
}

FileVersion::FileVersion(std::string path) : path_(std::move(path)), traits_(read_traits()) {}

bool FileVersion::is_current() const { return read_traits() == traits_; }

FileVersion::Traits FileVersion::read_traits() const {
  struct stat found{};
  if (::stat(path_.c_str(), &found) != 0) return {};
  return {.inode = found.st_ino,
          .size = static_cast<std::uint64_t>(found.st_size),
          .changed_ns = found.st_mtim.tv_sec * 1'000'000'000 + found.st_mtim.tv_nsec};
}

Result<std::unique_ptr<SQLite::Database>> open_database(const std::string& path,
                                                        std::span<const std::string_view> versions) {
  return guarded(path, [&]() -> Result<std::unique_ptr<SQLite::Database>> {
    ZQ_RETURN_IF_ERROR(check_no_folder(path));
    if (path != kInMemory) (void)make_private_file(path);  // SQLite reports any failure
    auto database =
        std::make_unique<SQLite::Database>(path, SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE, kBusyTimeoutMs);
    // Check that the file is a zonequake store before writing, so that another program's database stays untouched.
    {
      const SQLite::Transaction read_transaction(*database);  // others may be creating the file
      ZQ_RETURN_IF_ERROR(check_ours(*database, path));
    }
    enable_wal(*database);
    // With NORMAL, a process crash loses nothing, and a machine crash loses only the commits since the last sync.
    database->exec("PRAGMA synchronous = NORMAL");
    database->exec("PRAGMA foreign_keys = ON");
    ZQ_RETURN_IF_ERROR(migrate(*database, path, versions));
    return database;
  });
}

Result<Snapshot> open_snapshot(const std::string& path, std::span<const std::string_view> versions) {
  return guarded(path, [&]() -> Result<Snapshot> {
    ZQ_TRY(Snapshot snapshot, snapshot_of(path));
    const std::int64_t found = pragma(*snapshot.database, "user_version");
    const auto newest = static_cast<std::int64_t>(versions.size());
    if (found == newest) return snapshot;
    if (found > newest) return newer_schema(path, found, newest);
    Snapshot migrated{.database = database_in_memory(), .unlocked = std::nullopt};
    copy_database(*migrated.database, *snapshot.database);
    ZQ_RETURN_IF_ERROR(check_current(snapshot, path));
    ZQ_RETURN_IF_ERROR(migrate(*migrated.database, path, versions));
    return migrated;
  });
}

bool is_in_memory(const SQLite::Database& database) { return database.getFilename() == kInMemory; }

Status back_up_database(const std::string& path, const std::string& copy) {
  return guarded(copy, [&]() -> Status {
    ZQ_TRY(const Snapshot snapshot, snapshot_of(path));
    if (!make_private_file(copy)) {
      if (errno == EEXIST) return fail(ErrorCode::kExists, "cannot create {}: it exists already", copy);
      return fail(ErrorCode::kInput, "cannot create {}: {}", copy, std::strerror(errno));
    }
    Status copied = guarded(copy, [&]() -> Status {
      SQLite::Database target(copy, SQLite::OPEN_READWRITE);
      copy_database(target, *snapshot.database);
      return check_current(snapshot, path);
    });
    if (!copied) {
      std::error_code ignored;  // report why the backup failed, not why its removal did
      std::filesystem::remove(copy, ignored);
    }
    return copied;
  });
}

Result<std::string> database_bytes(SQLite::Database& database) {
  sqlite3_int64 size = 0;
  const std::unique_ptr<unsigned char, FreedBy<sqlite3_free>> bytes(
      sqlite3_serialize(database.getHandle(), "main", &size, 0));
  if (!bytes) return fail(ErrorCode::kInternal, "cannot copy the results: out of memory");
  return std::string(reinterpret_cast<const char*>(bytes.get()), static_cast<std::size_t>(size));
}

Result<std::unique_ptr<SQLite::Database>> database_of_bytes(const std::string& name, std::string_view bytes,
                                                            std::span<const std::string_view> versions) {
  return guarded(name, [&]() -> Result<std::unique_ptr<SQLite::Database>> {
    auto database = database_in_memory();
    auto* const buffer = static_cast<unsigned char*>(sqlite3_malloc64(bytes.size()));
    if (buffer == nullptr) return fail(ErrorCode::kInternal, "cannot load {}: out of memory", name);
    std::memcpy(buffer, bytes.data(), bytes.size());
    const auto size = static_cast<sqlite3_int64>(bytes.size());
    // SQLite frees the buffer, also when it fails.
    if (sqlite3_deserialize(database->getHandle(), "main", buffer, size, size,
                            SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_RESIZEABLE) != SQLITE_OK) {
      return fail(ErrorCode::kInput, "{}: not a SQLite database", name);
    }
    ZQ_RETURN_IF_ERROR(check_ours(*database, name));
    ZQ_RETURN_IF_ERROR(migrate(*database, name, versions));
    return database;
  });
}

}  // namespace zq
