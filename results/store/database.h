// The store's SQLite file: opening, migrating, copying, and short ways to bind and read.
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

namespace zq {

// What PRAGMA application_id holds in our files: "ZQRS".
inline constexpr std::int64_t kApplicationId = 0x5A515253;

// Opens or creates the file and brings it to the newest of `versions`. kInput: not a file of ours;
// kRefused: its schema is newer than `versions`.
Result<std::unique_ptr<SQLite::Database>> open_database(const std::string& path,
                                                        std::span<const std::string_view> versions);

// A file as it was at one moment.
class FileVersion {
 public:
  explicit FileVersion(std::string path);
  // False once somebody has written to it.
  [[nodiscard]] bool is_current() const;

 private:
  struct Traits {
    std::uint64_t inode = 0, size = 0;
    std::int64_t changed_ns = 0;
    bool operator==(const Traits&) const = default;
  };
  [[nodiscard]] Traits look() const;

  std::string path_;
  Traits traits_;
};

struct Snapshot {
  std::unique_ptr<SQLite::Database> database;
  // Set where no lock keeps others from changing the file: what is read counts only while it is current.
  std::optional<FileVersion> unlocked;
};
// The file as it is now, for as long as this is open. Nothing is written to it or beside it, so that it also
// opens for somebody who may only read, on a full disk, and while others write. An older schema is brought to
// the newest of `versions` in memory. Errors as above.
Result<Snapshot> open_snapshot(const std::string& path, std::span<const std::string_view> versions);

// Copies the file as it is now into a new one that only its owner can read; its schema stays as it is. kExists:
// there is such a file.
Status back_up_database(const std::string& path, const std::string& copy);

// A database in memory as the bytes that its file would have, and the way back; an older schema is migrated.
Result<std::string> database_bytes(SQLite::Database& database);
Result<std::unique_ptr<SQLite::Database>> database_of_bytes(
    const std::string& name, std::string_view bytes, std::span<const std::string_view> versions);

// An exception of SQLite as an Error.
[[nodiscard]] tl::unexpected<Error> sqlite_error(const std::exception& exception,
                                                 std::string_view what);

// Runs `work`, which returns a Result or Status, and turns exceptions into its error.
template <class Work>
std::invoke_result_t<Work> guarded(std::string_view what, Work&& work) {
  try {
    return std::forward<Work>(work)();
  } catch (const std::exception& exception) {
    return sqlite_error(exception, what);
  }
}

inline void bind_one(SQLite::Statement& statement, int index, const std::string& value) {
  statement.bind(index, value);
}
inline void bind_one(SQLite::Statement& statement, int index, std::string_view value) {
  statement.bind(index, std::string(value));
}
inline void bind_one(SQLite::Statement& statement, int index, double value) {
  statement.bind(index, value);
}
template <std::integral Integer>
void bind_one(SQLite::Statement& statement, int index, Integer value) {
  statement.bind(index, static_cast<std::int64_t>(value));
}
// An enumeration is stored by its name, which read_stored() turns back.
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

// Binds a statement's parameters, also of one that was used before; the caller steps through it.
template <class... Values>
SQLite::Statement& bind_all(SQLite::Statement& statement, const Values&... values) {
  statement.tryReset();  // reset() would report the failure of an earlier use once more
  int index = 0;
  (bind_one(statement, ++index, values), ...);
  return statement;
}

// Runs a statement that returns no rows, with these parameters; how many rows it changed.
template <class... Values>
int execute(SQLite::Statement& statement, const Values&... values) {
  const int changed = bind_all(statement, values...).exec();
  statement.reset();
  return changed;
}

// Reads the columns of a row one after the other, each as what it is read into.
class Row {
 public:
  explicit Row(SQLite::Statement& statement) : statement_(statement) {}

  // Files come from others, too.
  void read(std::string& value) {
    value = to_plain_text(statement_.getColumn(next_++).getString());
  }
  void read(double& value) { value = statement_.getColumn(next_++).getDouble(); }
  void read(bool& value) { value = get<std::int64_t>() != 0; }
  template <std::integral Integer>
  void read(Integer& value) {
    value = static_cast<Integer>(statement_.getColumn(next_++).getInt64());
  }
  template <class Enum>
  requires std::is_enum_v<Enum>
  void read(Enum& value) { read_stored(get<std::string>(), value); }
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
