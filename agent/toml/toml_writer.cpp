#include "agent/toml/toml_writer.h"

#include <algorithm>
#include <cctype>

namespace zq {
namespace {

std::string key_text(const std::string& key) {
  const auto is_bare = [](unsigned char c) { return std::isalnum(c) != 0 || c == '-' || c == '_'; };
  return !key.empty() && std::ranges::all_of(key, is_bare) ? key : toml_string(key);
}

std::string inline_text(const TomlValue& value) {
  if (const auto* text = std::get_if<std::string>(&value.data)) return toml_string(*text);
  if (const auto* flag = std::get_if<bool>(&value.data)) return fmt::to_string(*flag);
  if (const auto* integer = std::get_if<std::int64_t>(&value.data)) return fmt::to_string(*integer);
  if (const auto* real = std::get_if<double>(&value.data)) return fmt::format("{:.16e}", *real);
  std::vector<std::string> parts;
  if (const auto* list = std::get_if<TomlList>(&value.data)) {
    for (const TomlValue& element : *list) parts.push_back(inline_text(element));
    return fmt::format("[{}]", fmt::join(parts, ", "));
  }
  for (const TomlEntry& entry : std::get<TomlEntries>(value.data)) {
    parts.push_back(key_text(entry.key) + " = " + inline_text(entry.value));
  }
  return fmt::format("{{ {} }}", fmt::join(parts, ", "));
}

// `prefix` is the table's dotted path with a final dot, or empty for the root.
std::string table_text(const TomlValue& table, const std::string& prefix) {
  const auto is_table = [](const TomlValue& value) { return std::holds_alternative<TomlEntries>(value.data); };
  std::string keys;
  std::string tables;
  for (const TomlEntry& entry : std::get<TomlEntries>(table.data)) {
    const std::string path = prefix + key_text(entry.key);
    const auto* const list = std::get_if<TomlList>(&entry.value.data);
    if (is_table(entry.value)) {
      tables += fmt::format("\n[{}]\n{}", path, table_text(entry.value, path + "."));
    } else if (list != nullptr && !list->empty() && std::ranges::all_of(*list, is_table)) {
      for (const TomlValue& element : *list)
        tables += fmt::format("\n[[{}]]\n{}", path, table_text(element, path + "."));
    } else {
      keys += fmt::format("{} = {}\n", key_text(entry.key), inline_text(entry.value));
    }
  }
  return keys + tables;
}

}  // namespace

std::string toml_string(std::string_view text) {
  std::string result = "\"";
  for (const char c : text) {
    if (static_cast<unsigned char>(c) < ' ' || c == '\x7f') {
      result += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
    } else {
      if (c == '"' || c == '\\') result += '\\';
      result += c;
    }
  }
  return result + "\"";
}

std::string toml_text(const TomlValue& document) { return table_text(document, ""); }

}  // namespace zq
