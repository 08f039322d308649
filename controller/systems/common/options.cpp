#include "controller/systems/common/options.h"

#include <algorithm>
#include <optional>
#include <stdexcept>
#include <vector>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/systems/common/text.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

constexpr double kHighestPort = 65535;

// Parses "x=a, y=b". Returns nullopt if an element is not a NAME=NAME pair.
std::optional<NamePairs> parse_name_pairs(std::string_view text) {
  NamePairs pairs;
  if (text.empty() || text == kNoNames) return pairs;
  for (std::string_view part : split(text, ',')) {
    part = trim(part);
    const auto equals = part.rfind('=');
    if (equals == std::string_view::npos || equals == 0 || equals + 1 == part.size()) {
      return std::nullopt;
    }
    pairs.emplace_back(part.substr(0, equals), part.substr(equals + 1));
  }
  return pairs;
}

bool is_positive(std::string_view value) { return parse_whole_number(value).value_or(0) > 0; }

}  // namespace

std::string_view expected_value(Option::Type type, std::string_view value) {
  switch (type) {
    case Option::Type::kText:
      return "";
    case Option::Type::kBoolean:
      return value == "true" || value == "false" ? "" : "true or false";
    case Option::Type::kMilliseconds:
      return is_positive(value) ? "" : "a whole number of milliseconds above zero";
    case Option::Type::kNumber:
      return is_positive(value) ? "" : "a whole number above zero";
    case Option::Type::kPort:
      return is_positive(value) && *parse_whole_number(value) <= kHighestPort ? "" : "a port between 1 and 65535";
    case Option::Type::kNamePairs:
      return parse_name_pairs(value) ? "" : "\"none\", or SYSTEM_NAME=FILE_NAME pairs such as \"east-1a=a, east-1b=b\"";
  }
  return "";
}

std::string_view to_string(Option::Type type) {
  constexpr std::array kNames{"text", "true or false", "milliseconds", "number", "port", "pairs"};
  return kNames.at(static_cast<std::size_t>(type));
}

Result<Options> Options::of(const SystemSpec& system) {
  ZQ_TRY(const SystemKind* const kind, require_kind(system.kind));
  Options options;
  std::vector<std::string> keys;
  for (const Option& option : kind->options) {
    options.values_.emplace(option.key, option.standard);
    keys.emplace_back(option.key);
  }
  for (const auto& [key, value] : system.options) {
    const auto known = options.values_.find(key);
    if (known == options.values_.end()) {
      return fail(ErrorCode::kInput, "{}: system '{}' of kind {} has no option '{}'{}", system.position.to_string(),
                  system.name, system.kind, key, nearest_hint(key, keys, "known options"));
    }
    known->second = value;
    options.given_.insert(key);
  }
  for (const Option& option : kind->options) {
    const auto given = system.options.find(std::string(option.key));
    if (given == system.options.end()) continue;
    const std::string_view wanted = expected_value(option.type, given->second);
    if (wanted.empty()) continue;
    return fail(ErrorCode::kInput, "{}: option '{}' of system '{}' is '{}'; expected {}", system.position.to_string(),
                option.key, system.name, given->second, wanted);
  }
  return options;
}

const std::string& Options::text(std::string_view key) const {
  const auto found = values_.find(key);
  if (found == values_.end()) throw std::out_of_range("no option " + std::string(key));
  return found->second;
}

double Options::number(std::string_view key) const { return parse_whole_number(text(key)).value_or(0); }

NamePairs Options::name_pairs(std::string_view key) const { return parse_name_pairs(text(key)).value_or(NamePairs()); }

std::string option_text(const SystemSpec& system, const std::string& key) {
  if (const auto given = system.options.find(key); given != system.options.end()) {
    return given->second;
  }
  const SystemKind* const kind = find_kind(system.kind);
  if (kind == nullptr) return {};
  const auto known = std::ranges::find(kind->options, key, &Option::key);
  return known == kind->options.end() ? std::string() : std::string(known->standard);
}

Result<const SystemSpec*> find_partner(const Cluster& cluster, const SystemSpec& system, const Options& options,
                                       std::string_view kind) {
  const std::string& name = options.text(kind);
  const SystemSpec* found = nullptr;
  std::vector<std::string> names;
  for (const SystemSpec& candidate : cluster.systems) {
    if (candidate.kind != kind) continue;
    names.push_back(candidate.name);
    if (name.empty() || name == candidate.name) found = &candidate;
  }
  if (!name.empty() && found == nullptr) {
    return fail(ErrorCode::kInput,
                "{}: option '{}' of system '{}' is '{}', but the cluster has no system of kind {} "
                "with that name{}",
                system.position.to_string(), kind, system.name, name, kind, nearest_hint(name, names, "known systems"));
  }
  if (name.empty() && names.size() > 1) {
    return fail(ErrorCode::kInput,
                "{}: the cluster has {} systems of kind {}; set the option '{}' of system '{}' to "
                "the one that it uses",
                system.position.to_string(), names.size(), kind, kind, system.name);
  }
  return found;
}

}  // namespace zq
