// Converts structs to JSON and back, from one list of members for each struct.
#pragma once

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/time.h"
#include "results/records/enum_names.h"

// Lists the keys of a struct's members, in the order of their declaration and in the struct's namespace. A list with
// too few or too many keys does not compile. Keep the key when you rename a member.
#define ZQ_MEMBERS(Struct, ...)                      \
  void copy_members(auto& json, Struct& the_whole) { \
    auto& [__VA_ARGS__] = the_whole;                 \
    json.members(#__VA_ARGS__, __VA_ARGS__);         \
  }

namespace zq {

// Copies a value to or from one node of a document. One code path for both directions keeps them in agreement.
class MemberJson {
 public:
  // Returns the document in one line. The value stays as it is.
  static std::string write(auto& value) {
    nlohmann::json document;
    MemberJson(document, false).copy(value);
    return json_line(document);
  }

  // Returns nothing if the text is malformed or has an unknown enumerator. A missing member keeps its default.
  template <class Value>
  static std::optional<Value> read(std::string_view text) try {
    nlohmann::json document = parse_json(text);
    Value value;
    MemberJson(document, true).copy(value);
    return value;
  } catch (const std::exception&) {
    return std::nullopt;
  }

  // Copies the members of a struct. `keys` has a key for each, separated by commas.
  void members(std::string_view keys, auto&... values) {
    const std::vector<std::string_view> names = split(keys, ',');
    auto name = names.begin();
    (MemberJson(node_[std::string(trim(*name++))], reads_).copy(values), ...);
  }

 private:
  MemberJson(nlohmann::json& node, bool reads) : node_(node), reads_(reads) {}

  template <class Value>
  void copy(Value& value) {
    if (reads_ && node_.is_null()) return;
    if constexpr (std::is_arithmetic_v<Value> || std::is_same_v<Value, std::string>) {
      if (reads_) node_.get_to(value);
      if (!reads_) node_ = value;
    } else if constexpr (std::is_enum_v<Value>) {
      static constexpr auto kNames = enumerator_names<Value>();
      const auto found = std::ranges::find(kNames, copied(std::string(kNames.at(static_cast<std::size_t>(value)))));
      if (found == kNames.end()) throw std::out_of_range("unknown enumerator");
      value = static_cast<Value>(found - kNames.begin());
    } else if constexpr (std::is_same_v<Value, Nanos>) {
      value = Nanos(copied(value.count()));
    } else if constexpr (std::is_same_v<Value, MonoTime>) {
      value = mono_from_ns(copied(to_ns(value)));
    } else if constexpr (requires { Value::parse(value.to_string()); }) {
      value = Value::parse(copied(value.to_string())).value();
    } else if constexpr (requires { value.has_value(); }) {
      if (reads_) value = typename Value::value_type();
      if (value) copy(*value);
    } else if constexpr (requires { typename Value::first_type; }) {
      members("first, second", value.first, value.second);
    } else if constexpr (requires { typename Value::mapped_type; }) {
      copy_items<std::pair<typename Value::key_type, typename Value::mapped_type>>(value);
    } else if constexpr (std::ranges::range<Value>) {
      copy_items<typename Value::value_type>(value);
    } else {
      copy_members(*this, value);
    }
  }

  template <class Value>
  Value copied(Value value) {
    copy(value);
    return value;
  }

  template <class Item>
  void copy_items(auto& items) {
    if (reads_) {
      for (nlohmann::json& item : node_) items.insert(items.end(), MemberJson(item, true).copied(Item()));
    } else {
      for (const auto& item : items) MemberJson(node_.emplace_back(), false).copied<Item>(item);
    }
  }

  nlohmann::json& node_;
  bool reads_;
};

}  // namespace zq
