#include "experiments/format/experiment/definitions.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>

#include "agent/base/list.h"
#include "agent/base/template.h"
#include "agent/toml/names.h"
#include "agent/toml/toml_edit.h"
#include "experiments/format/expression/toml_language.h"
#include "experiments/format/file_secrets.h"

namespace zq {
namespace {

class Definitions {
 public:
  explicit Definitions(TomlReport& report) : report_(report) {}

  Status add_file(const std::string& text, const std::string& path) {
    ZQ_TRY(const TomlValue document, parse_toml(text, path));
    TomlTable root(document, "a file of definitions", report_);
    for (const std::string kind : {"experiment", "expect", "quote"}) {
      auto section = root.table(kind);
      if (!section) continue;
      for (const TomlEntry& entry : *member_as<TomlEntries>(document, kind)) add(kind, *section, entry);
    }
    root.finish();
    return {};
  }

  TomlValue expand(TomlValue document) {
    const TomlList merged = resolve("experiment", document);
    if (merged.size() > 1) report_.add(document.position, "an experiment can use only one [experiment.NAME]");
    if (!merged.empty()) document = merged.front();
    fill_quote(document);
    if (auto* const expectations = member_as<TomlList>(document, "expect")) {
      for (const TomlValue& written : std::exchange(*expectations, {})) {
        std::ranges::move(expand_expectation(written), std::back_inserter(*expectations));
      }
    }
    return document;
  }

 private:
  void add(const std::string& kind, TomlTable& section, const TomlEntry& entry) {
    if (kind == "quote") {
      quotes_[entry.key] = section.required_text(entry.key, "a sentence");
    } else if (!section.table(entry.key)) {
      return;
    }
    const auto [stored, is_new] = defined_[kind].emplace(entry.key, entry.value);
    TomlValue& definition = stored->second;
    if (!is_new) {
      report_.add(entry.key_position, "{}.{} is already defined at {}; choose another name", kind, entry.key,
                  definition.position.to_string());
    } else if (kind == "expect" && !has_any(definition, {"id", "use", "invariant"})) {
      auto& entries = std::get<TomlEntries>(definition.data);
      entries.insert(entries.begin(), {"id", entry.key_position, {entry.key_position, entry.key}});
    }
  }

  static bool has_any(const TomlValue& table, std::initializer_list<std::string_view> keys) {
    return std::ranges::any_of(keys, [&](std::string_view key) { return member_of(table, key) != nullptr; });
  }

  std::vector<TomlString> used_names(const TomlValue& value) {
    TomlTable table(value, "", report_);
    if (const auto* const name = member_as<std::string>(value, "use")) return {{*name, table.value_position("use")}};
    if (table.lacks("use")) report_.add(table.value_position("use"), "'use' is empty; expected a definition's name");
    return table.strings("use");
  }

  // Returns one table for each definition that `table` uses, with the keys of `table` on top of the definition's.
  TomlList resolve(const std::string& kind, TomlValue table) {
    if (member_of(table, "use") == nullptr) return {table};
    const std::vector<TomlString> names = used_names(table);
    erase_member(table, "use");
    TomlList tables;
    for (const TomlString& name : names) {
      if (!check_choice(name, names_of(defined_[kind]), "definition", report_)) continue;
      if (!resolving_.insert(name.value).second) {
        report_.add(name.position, "the definition '{}' uses itself", name.value);
        continue;
      }
      std::ranges::move(resolve(kind, defined_[kind].at(name.value)), std::back_inserter(tables));
      resolving_.erase(name.value);
    }
    for (TomlValue& inherited : tables) overlay(inherited, table);
    return tables;
  }

  TomlList expand_expectation(const TomlValue& written) {
    TomlList expectations = resolve("expect", written);
    for (TomlValue& expectation : expectations) fill_quote(expectation);
    if (member_of(written, "use") == nullptr) return expectations;
    std::set<std::string> used;
    for (TomlValue& expectation : expectations) used.merge(fill_parameters(expectation));
    // A misspelt parameter would otherwise leave the definition's default in force.
    if (const auto* const given = member_as<TomlEntries>(written, "with")) {
      for (const TomlEntry& parameter : *given) {
        check_choice({parameter.key, parameter.key_position}, {used.begin(), used.end()}, "parameter", report_);
      }
    }
    return expectations;
  }

  // Replaces placeholders by the values of the key `with`, which it removes. Returns the placeholders' names.
  std::set<std::string> fill_parameters(TomlValue& expectation) {
    const auto values = TomlTable(expectation, "[[expect]]", report_).scalars("with");
    erase_member(expectation, "with");
    std::set<std::string> used;
    for (TomlEntry& entry : std::get<TomlEntries>(expectation.data)) {
      auto* const text = std::get_if<std::string>(&entry.value.data);
      if (text == nullptr || entry.key == "quote") continue;
      *text = expand_template(*text, [&](const Placeholder& placeholder) -> std::optional<std::string> {
        // The labels of a signal, as in app.answers{zone=cut}, are no placeholder.
        if (!is_name(placeholder.name, NameRule::kWord)) return std::nullopt;
        const auto [name, is_first] = used.emplace(placeholder.name);
        if (values.contains(*name)) return values.at(*name);
        if (is_first) {
          report_.add(expectation.position, "{} at {} has no value; add with = {{ {} = \"...\" }}", placeholder.text,
                      entry.value.position.to_string(), *name);
        }
        return std::nullopt;
      });
    }
    return used;
  }

  void fill_quote(TomlValue& table) {
    auto* const text = member_as<std::string>(table, "quote");
    if (text == nullptr) return;
    check_placeholders({*text, member_of(table, "quote")->position}, names_of(quotes_), report_);
    *text = expand_template(*text, quotes_);
  }

  TomlReport& report_;
  std::map<std::string, std::map<std::string, TomlValue>> defined_;  // by kind and name
  PlaceholderValues quotes_;
  std::set<std::string> resolving_;  // the chain of definitions that led to the current one
};

}  // namespace

bool uses_definitions(const TomlValue& document) {
  const auto refers = [](const TomlValue& table) {
    const auto* const quote = member_as<std::string>(table, "quote");
    return member_of(table, "use") != nullptr || (quote != nullptr && contains(*quote, '{'));
  };
  if (refers(document) || member_of(document, "include") != nullptr) return true;
  const auto* const expectations = member_as<TomlList>(document, "expect");
  return expectations != nullptr && std::ranges::any_of(*expectations, refers);
}

Result<TomlValue> expand_definitions(TomlValue document, const std::vector<std::string>& built_in, TomlReport& report) {
  Definitions definitions(report);
  for (const std::string& path : built_in) {
    ZQ_TRY(const std::string text, read_text_file(path));
    ZQ_RETURN_IF_ERROR(definitions.add_file(text, path));
  }
  for (const TomlString& name : TomlTable(document, "", report).strings("include")) {
    const std::string path = std::filesystem::path(name.position.file).parent_path() / name.value;
    auto text = read_file_without_secrets(path);
    if (!text) return std::unexpected(std::move(text).error().with_context(name.position.to_string()));
    ZQ_RETURN_IF_ERROR(definitions.add_file(*text, path));
  }
  erase_member(document, "include");
  TomlValue expanded = definitions.expand(std::move(document));
  ZQ_RETURN_IF_ERROR(report.status());
  return expanded;
}

}  // namespace zq
