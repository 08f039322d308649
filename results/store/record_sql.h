// Stores and reads a run's records, using the column lists of columns.h. SQLite exceptions propagate.
#pragma once

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "agent/base/json.h"
#include "results/store/columns.h"
#include "results/store/database.h"
#include "results/store/message_json.h"

namespace zq {

template <class Value>
inline constexpr bool kIsMessage = std::is_base_of_v<google::protobuf::Message, Value>;

template <class Record, class Value>
void bind_column(SQLite::Statement& statement, int index, const Record& record, const Column<Record, Value>& column) {
  const Value& value = record.*column.member;
  if constexpr (kIsMessage<Value>) {
    bind_one(statement, index, message_json(value).dump());
  } else if constexpr (std::is_same_v<Value, std::vector<std::string>> ||
                       std::is_same_v<Value, std::vector<std::uint32_t>>) {
    bind_one(statement, index, nlohmann::json(value).dump());
  } else {
    bind_one(statement, index, value);
  }
}

template <class Record, class Value>
Status read_column(Row& row, Record& record, const Column<Record, Value>& column) {
  if constexpr (kIsMessage<Value>) {
    return parse_message(row.get<std::string>(), record.*column.member);
  } else if constexpr (std::is_same_v<Value, std::vector<std::string>>) {
    for (const nlohmann::json& item : parse_json(row.get<std::string>())) {
      if (item.is_string()) (record.*column.member).push_back(item.template get<std::string>());
    }
    return {};
  } else if constexpr (std::is_same_v<Value, std::vector<std::uint32_t>>) {
    parse_json(row.get<std::string>()).get_to(record.*column.member);
    return {};
  } else {
    row.read(record.*column.member);
    return {};
  }
}

// Returns the record's column names, each formatted with `format`, separated by commas.
template <class Record>
std::string column_list(std::string_view format) {
  std::string list;
  const auto add = [&](std::string_view name) {
    if (!list.empty()) list += ", ";
    list += fmt::format(fmt::runtime(format), name);
  };
  std::apply([&](const auto&... column) { (add(column.name), ...); }, RecordTable<Record>::kColumns);
  return list;
}

// Returns the SQL that inserts a record or replaces the one with the same key.
template <class Record>
std::string insert_sql() {
  using T = RecordTable<Record>;
  constexpr bool kPositioned = T::kOrder == "position";
  std::string values;
  for (std::size_t i = 0; i < std::tuple_size_v<decltype(T::kColumns)>; ++i) {
    values += fmt::format(", ?{}", i + 2);
  }
  if (kPositioned) values += ", ?";
  return fmt::format("INSERT INTO {} (run, {}{}) VALUES (?1{}) ON CONFLICT DO UPDATE SET {}", T::kName,
                     column_list<Record>("\"{0}\""), kPositioned ? ", position" : "", values,
                     column_list<Record>("\"{0}\" = excluded.\"{0}\""));
}

template <class Record>
void insert_records(SQLite::Database& database, RunId run, std::span<const Record> records) {
  SQLite::Statement statement(database, insert_sql<Record>());
  std::optional<std::int64_t> position;
  if (RecordTable<Record>::kOrder == "position") {
    position = database
                   .execAndGet(fmt::format("SELECT coalesce(max(position) + 1, 0) FROM {} WHERE run = {}",
                                           RecordTable<Record>::kName, run))
                   .getInt64();
  }
  for (const Record& record : records) {
    bind_all(statement, run);
    int index = 1;
    std::apply([&](const auto&... column) { (bind_column(statement, ++index, record, column), ...); },
               RecordTable<Record>::kColumns);
    if (position) statement.bind(++index, (*position)++);
    statement.exec();
  }
}

// Inserts the records of all lists, or none. An exception becomes an error that begins with `what`.
template <class... Lists>
Status insert_atomically(std::string_view what, SQLite::Database& database, RunId run, const Lists&... lists) {
  return guarded(what, [&] {
    // insert_records() may read first. A deferred transaction would then fail instead of waiting for another writer.
    SQLite::Transaction transaction(database, SQLite::TransactionBehavior::IMMEDIATE);
    (insert_records<typename Lists::value_type>(database, run, lists), ...);
    transaction.commit();
    return Status();
  });
}

template <class Record>
Result<std::vector<Record>> read_records(SQLite::Database& database, RunId run) {
  SQLite::Statement select(database,
                           fmt::format("SELECT {} FROM {} WHERE run = ? ORDER BY {}", column_list<Record>("\"{0}\""),
                                       RecordTable<Record>::kName, RecordTable<Record>::kOrder));
  bind_all(select, run);
  std::vector<Record> records;
  while (select.executeStep()) {
    Row row(select);
    Record record;
    Status read;
    std::apply([&](const auto&... column) { (void)((read = read_column(row, record, column)).has_value() && ...); },
               RecordTable<Record>::kColumns);
    ZQ_RETURN_IF_ERROR(read);
    records.push_back(std::move(record));
  }
  return records;
}

}  // namespace zq
