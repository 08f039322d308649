// Copies the members of a struct to or from an object of the stored plan, so that both directions use one list.
#pragma once

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "agent/base/time.h"

namespace zq {

// A struct needs a function list_keys(PlanKeys&, Struct&), and an enum needs stored_names(Enum).
class PlanKeys {
 public:
  // It writes if `unreadable` is null. Otherwise it reads, and adds the keys that are missing or malformed.
  PlanKeys(nlohmann::json& object, std::set<std::string>* unreadable) : object_(object), unreadable_(unreadable) {}

  void required(const char* key, auto& value) {
    if (!reads()) return copy(object_[key], value);
    try {
      copy(object_.at(key), value);
    } catch (const std::exception&) {
      unreadable_->insert(key);
    }
  }

  // Older versions did not write this key.
  void added(const char* key, auto& value) {
    if (!reads() || object_.contains(key)) required(key, value);
  }

  // The key is left out if the member is false or empty.
  void sparse(const char* key, auto& value) {
    if (reads() ? object_.contains(key) : !is_unset(value)) required(key, value);
  }

  // Returns whether keys that only come together are there, or should be.
  [[nodiscard]] bool has_group(bool is_written, std::initializer_list<const char*> keys) const {
    return reads() ? std::ranges::any_of(keys, [&](const char* key) { return object_.contains(key); }) : is_written;
  }

 private:
  [[nodiscard]] bool reads() const { return unreadable_ != nullptr; }

  static bool is_unset(const auto& value) {
    if constexpr (requires { value.empty(); }) {
      return value.empty();
    } else {
      return !value;
    }
  }

  template <class Value>
  void copy(nlohmann::json& node, Value& value) {
    if constexpr (requires { list_keys(*this, value); }) {
      PlanKeys inner(node, unreadable_);
      list_keys(inner, value);
    } else if constexpr (requires { list_keys(*this, value.front()); }) {
      if (reads()) value.resize(node.get_ref<nlohmann::json::array_t&>().size());
      if (!reads()) node = nlohmann::json::array();
      for (std::size_t i = 0; i < value.size(); ++i) copy(node[i], value[i]);
    } else if constexpr (requires { value.has_value(); }) {
      copy(node, value ? *value : value.emplace());
    } else if constexpr (std::is_enum_v<Value>) {
      const std::vector<std::string> names = stored_names(value);
      if (!reads()) node = names.at(static_cast<std::size_t>(value));
      const auto found = std::ranges::find(names, node.get<std::string>());
      if (found == names.end()) throw std::out_of_range("unknown enumerator");
      value = static_cast<Value>(found - names.begin());
    } else if constexpr (std::is_same_v<Value, Nanos>) {
      if (!reads()) node = value.count();
      value = Nanos(node.get<std::int64_t>());
    } else if (reads()) {
      node.get_to(value);
    } else {
      node = value;
    }
  }

  nlohmann::json& object_;
  std::set<std::string>* unreadable_;
};

}  // namespace zq
