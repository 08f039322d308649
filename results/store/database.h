// Opens, migrates and copies the store's SQLite file, and has helpers to bind parameters and read rows.
#pragma once

#include <SQLiteCpp/SQLiteCpp.h>

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "agent/base/error.h"
#include "agent/base/text.h"
#include "results/store/redact.h"

namespace zq {

// The PRAGMA application_id of zonequake's files: "ZQRS".
inline constexpr std::int64_t kApplicationId = 0x5A515253;

// Opens or creates the file and migrates it to the newest of `versions`. Returns kInput if it is not a zonequake store,
// and kRefused if its schema is newer than `versions`.
Result<std::unique_ptr<SQLite::Database>> open_database(const std::string& path,
                                                        std::span<const std::string_view> versions);

// Remembers a file's inode, size and modification time, to detect later writes.
class FileVersion {
 public:
  explicit FileVersion(std::string path);
  // Returns false if the file has changed since construction.
  [[nodiscard]] bool is_current() const;

 private:
  struct Traits {
    std::uint64_t inode = 0, size = 0;
    std::int64_t changed_ns = 0;
    bool operator==(const Traits&) const = default;
  };
  [[nodiscard]] Traits read_traits() const;

  std::string path_;
  Traits traits_;
};

struct Snapshot {
  std::unique_ptr<SQLite::Database> database;
  // Set if the file was opened without a lock. Data that was read is valid only if the file is still unchanged.
  std::optional<FileVersion> unlocked;
};
// Opens a consistent read-only snapshot of the file. It writes nothing, so it works without write permission, on a full
// disk, and while other processes write. An older schema is migrated in memory. The errors are those of
// open_database().
Result<Snapshot> open_snapshot(const std::string& path, std::span<const std::string_view> versions);

[[nodiscard]] bool is_in_memory(const SQLite::Database& database);

// Copies a snapshot of the file, without migrating it, to a new file that only its owner can read. Returns kExists if
// `copy` exists.
Status back_up_database(const std::string& path, const std::string& copy);

// Serialise and deserialise an in-memory database in SQLite's file format. An older schema is migrated.
Result<std::string> database_bytes(SQLite::Database& database);
Result<std::unique_ptr<SQLite::Database>> database_of_bytes(const std::string& name, std::string_view bytes,
                                                            std::span<const std::string_view> versions);

// Converts a SQLite exception to an Error whose message begins with `what`.
[[nodiscard]] std::unexpected<Error> sqlite_error(const std::exception& exception, std::string_view what);

// Runs `work`, which returns a Result or Status, and turns exceptions into its error.
template <class Work>
std::invoke_result_t<Work> guarded(std::string_view what, Work&& work) {
  try {
    return std::forward<Work>(work)();
  } catch (const std::exception& exception) {
    return sqlite_error(exception, what);
  }
}

// Binds a text, with the passwords in its URLs masked. Every text that is stored passes through here.
inline void bind_one(SQLite::Statement& statement, int index, std::string_view value) {
  statement.bind(index, redact_urls(value));
}
inline void bind_one(SQLite::Statement& statement, int index, double value) { statement.bind(index, value); }
template <std::integral Integer>
void bind_one(SQLite::Statement& statement, int index, Integer value) {
  statement.bind(index, static_cast<std::int64_t>(value));
}
// Binds an enumeration by its name. read_stored() parses that name.
template <class Enum>
  requires std::is_enum_v<Enum>
void bind_one(SQLite::Statement& statement, int index, Enum value) {
  bind_one(statement, index, to_string(value));
}
template <class T>
void bind_one(SQLite::Statement& statement, int index, const std::optional<T>& value) {
  if (value) {
    bind_one(statement, index, *value);
  } else {
    statement.bind(index);
  }
}

// Resets a statement and binds its parameters. The caller steps through it.
template <class... Values>
SQLite::Statement& bind_all(SQLite::Statement& statement, const Values&... values) {
  statement.tryReset();  // reset() would throw the error of the previous use again
  [[maybe_unused]] int index = 0;
  (bind_one(statement, ++index, values), ...);
  return statement;
}

// Runs a statement that returns no rows, and returns the number of rows that it changed.
template <class... Values>
int execute(SQLite::Statement& statement, const Values&... values) {
  const int changed = bind_all(statement, values...).exec();
  statement.reset();
  return changed;
}

// Reads the columns of a row from left to right, converting each to the type of its destination.
class Row {
 public:
  explicit Row(SQLite::Statement& statement) : statement_(statement) {}

  // Replaces control characters, because the file may come from an untrusted source.
  void read(std::string& value) { value = to_plain_text(statement_.getColumn(next_++).getString()); }
  void read(double& value) { value = statement_.getColumn(next_++).getDouble(); }
  void read(bool& value) { value = get<std::int64_t>() != 0; }
  template <std::integral Integer>
  void read(Integer& value) {
    value = static_cast<Integer>(statement_.getColumn(next_++).getInt64());
  }
  template <class Enum>
    requires std::is_enum_v<Enum>
  void read(Enum& value) {
    read_stored(get<std::string>(), value);
  }
  template <class T>
  void read(std::optional<T>& value) {
    if (statement_.getColumn(next_).isNull()) {
      value.reset();
      ++next_;
    } else {
      read(value.emplace());
    }
  }
  template <class T>
  T get() {
    T value{};
    read(value);
    return value;
  }

 private:
  SQLite::Statement& statement_;
  int next_ = 0;
};

}  // namespace zq
