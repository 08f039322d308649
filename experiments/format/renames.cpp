#include "experiments/format/renames.h"

#include <algorithm>
#include <string_view>

namespace zq {
namespace {

struct Rename {
  FileFormat format;
  std::string_view path;  // the key's former name, prefixed by its TOML tables
  std::string_view current;
  std::string_view former_value = {};  // if set, this value was renamed instead of the key
};

constexpr Rename kRenames[] = {
    {FileFormat::kCluster, "region.zone.node.answers_on", "tcp_probe_port"},
    {FileFormat::kExperiment, "page", "quote"},
    {FileFormat::kExperiment, "control", "disconnected", "severed"},
    {FileFormat::kExperiment, "expect.page", "quote"},
};

// Applies the rename to a table, or to each of a list of tables. `path` is relative to them.
void apply_rename(const Rename& change, std::string_view path, TomlValue& tables, std::vector<std::string>& warnings) {
  if (auto* const list = std::get_if<TomlList>(&tables.data)) {
    for (TomlValue& table : *list) apply_rename(change, path, table, warnings);
  }
  auto* const entries = std::get_if<TomlEntries>(&tables.data);
  if (entries == nullptr) return;
  const std::string_view key = path.substr(0, path.find('.'));
  const auto entry = std::ranges::find(*entries, key, &TomlEntry::key);
  if (entry == entries->end()) return;
  if (key != path) return apply_rename(change, path.substr(key.size() + 1), entry->value, warnings);

  const auto update = [&](std::string& name, const Position& position) {
    warnings.push_back(fmt::format("{}: '{}' is now called '{}'", position.to_string(), name, change.current));
    name = change.current;
  };
  if (!change.former_value.empty()) {
    auto* const text = std::get_if<std::string>(&entry->value.data);
    if (text != nullptr && *text == change.former_value) update(*text, entry->value.position);
  } else if (std::ranges::count(*entries, change.current, &TomlEntry::key) == 0) {
    update(entry->key, entry->key_position);
  }
}

}  // namespace

std::vector<std::string> apply_renames(FileFormat format, TomlValue& document) {
  std::vector<std::string> warnings;
  for (const Rename& change : kRenames) {
    if (change.format == format) apply_rename(change, change.path, document, warnings);
  }
  return warnings;
}

}  // namespace zq
