#include "experiments/format/experiment/action_difference.h"

#include <algorithm>
#include <string_view>

#include "agent/toml/toml_document.h"

namespace zq {
namespace {

const TomlEntry* find(const TomlEntries& entries, std::string_view key) {
  const auto found = std::ranges::find(entries, key, &TomlEntry::key);
  return found == entries.end() ? nullptr : &*found;
}

std::optional<Position> find_difference(const TomlValue& recorded, const TomlValue& other);

std::optional<Position> find_difference(const TomlList& recorded, const TomlList& other, const Position& whole) {
  for (std::size_t i = 0; i < std::min(recorded.size(), other.size()); ++i) {
    if (auto place = find_difference(recorded[i], other[i])) return place;
  }
  if (recorded.size() == other.size()) return std::nullopt;
  return other.size() > recorded.size() ? other[recorded.size()].position : whole;
}

// The order of keys does not matter.
std::optional<Position> find_difference(const TomlEntries& recorded, const TomlEntries& other, const Position& whole) {
  for (const TomlEntry& entry : recorded) {
    const TomlEntry* const its = find(other, entry.key);
    if (its == nullptr) return whole;
    if (auto place = find_difference(entry.value, its->value)) return place;
  }
  const auto more =
      std::ranges::find_if(other, [&](const auto& entry) { return find(recorded, entry.key) == nullptr; });
  return more == other.end() ? std::nullopt : std::optional(more->key_position);
}

std::optional<Position> find_difference(const TomlValue& recorded, const TomlValue& other) {
  if (recorded.data.index() != other.data.index()) return other.position;
  return std::visit(
      [&]<typename T>(const T& value) -> std::optional<Position> {
        const T& its = std::get<T>(other.data);
        if constexpr (std::is_same_v<T, TomlList> || std::is_same_v<T, TomlEntries>) {
          return find_difference(value, its, other.position);
        } else if constexpr (std::is_same_v<T, TomlDateTime>) {
          return value.text == its.text ? std::nullopt : std::optional(other.position);
        } else {
          return value == its ? std::nullopt : std::optional(other.position);
        }
      },
      recorded.data);
}

constexpr std::string_view kSelection = "select ";

// Returns the entries that define the experiment's actions, with each [select] entry as a separate one.
TomlEntries actions_of(std::string_view text) {
  TomlEntries result;
  auto document = parse_toml(text, {});
  if (!document) return result;  // unreachable: the text was parsed before
  for (const TomlEntry& entry : std::get<TomlEntries>(document->data)) {
    if (entry.key == "control" || entry.key == "client" || entry.key == "phase" || entry.key == "expects_outage" ||
        entry.key == "expects_replacements" || entry.key == "expects_restarts")
      result.push_back(entry);
    if (entry.key != "select") continue;
    for (TomlEntry selection : std::get<TomlEntries>(entry.value.data)) {
      selection.key.insert(0, kSelection);
      result.push_back(std::move(selection));
    }
  }
  return result;
}

}  // namespace

std::optional<Position> find_action_difference(std::string_view recorded, const Experiment& other) {
  const TomlEntries before = actions_of(recorded);
  TomlEntries now = actions_of(other.text);
  std::erase_if(now, [&](const TomlEntry& entry) {
    return entry.key.starts_with(kSelection) && find(before, entry.key) == nullptr;
  });
  auto place = find_difference(before, now, Position{{}, 1, 1});
  if (place) place->file = other.text == other.written_text ? other.path : other.path + " (plan --expanded)";
  return place;
}

}  // namespace zq
