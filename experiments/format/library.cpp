#include "experiments/format/library.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {
namespace {

std::vector<std::string> read_library_texts(TomlTable& table, std::string_view key) {
  std::vector<std::string> texts;
  for (const TomlString& text : table.strings(key)) {
    if (text.value.empty()) table.report().add(text.position, "'{}' must not have an empty text", key);
    texts.push_back(text.value);
  }
  return texts;
}

ClientFlaw read_client_flaw(TomlTable& table, std::string_view key) {
  const std::vector<std::string> names{"silence", "old-primary", "exit"};  // in the order of ClientFlaw
  const std::optional<TomlString> name = table.required_string(key, R"("silence", "old-primary" or "exit")");
  if (!name || !check_choice(*name, names, "flaw", table.report())) return {};
  return static_cast<ClientFlaw>(std::ranges::find(names, name->value) - names.begin());
}

// They go into URLs and Compose files without any escaping.
ClientSettings read_client_settings(TomlTable& table, std::string_view key) {
  ClientSettings settings = table.scalars(key);
  for (const auto& [name, value] : settings) {
    if (name.empty() || value.empty() || !std::ranges::all_of(name + value, is_name_character))
      table.report().add(table.key_position(key), "'{}' may have only letters, digits, '.', '-' and '_'", key);
  }
  return settings;
}

LibraryRemedy read_library_remedy(TomlTable& table) {
  LibraryRemedy remedy{.repairs = read_client_flaw(table, "repairs"),
                       .parameters = read_client_settings(table, "parameters"),
                       .variables = read_client_settings(table, "variables"),
                       .change = table.optional_text("change", "words like \"a deadline for each query\""),
                       .code = std::string(trim(table.optional_text("code", "a few lines"))),
                       .cost = table.required_text("cost", "a sentence about what the remedy can break"),
                       .below = table.optional_text("below", "a version"),
                       .with = read_library_texts(table, "with"),
                       .if_logged = read_library_texts(table, "if_logged")};
  if (remedy.parameters.empty() && remedy.variables.empty() && remedy.change.empty())
    table.report().add(table.position(), "a remedy needs 'parameters', 'variables' or 'change'");
  table.finish();
  return remedy;
}

std::vector<PackageName> read_package_names(TomlTable& root) {
  std::vector<PackageName> packages;
  for (const auto& [key, kind] : {std::pair{"jar", PackageKind::kJar},
                                  {"go", PackageKind::kGo},
                                  {"npm", PackageKind::kNpm},
                                  {"pypi", PackageKind::kPypi},
                                  {"shared_object", PackageKind::kSharedObject}}) {
    for (std::string& name : read_library_texts(root, key)) packages.push_back({kind, std::move(name)});
  }
  if (packages.empty())
    root.report().add(root.position(), "a library needs 'jar', 'go', 'npm', 'pypi' or 'shared_object'");
  return packages;
}

std::vector<std::uint16_t> read_library_ports(TomlTable& root) {
  const TomlValue* const value = root.raw("ports");
  if (value == nullptr) return {};
  const auto* const list = std::get_if<TomlList>(&value->data);
  std::vector<std::uint16_t> ports;
  for (const TomlValue& item : list != nullptr ? *list : TomlList{*value}) {
    const auto* const number = std::get_if<std::int64_t>(&item.data);
    const bool is_port = number != nullptr && *number > 0 && std::in_range<std::uint16_t>(*number);
    if (!is_port) root.report().add(item.position, "'ports' must have numbers from 1 to 65535, like [5432]");
    ports.push_back(is_port ? static_cast<std::uint16_t>(*number) : std::uint16_t{});
  }
  return ports;
}

}  // namespace

Result<LibrarySpec> parse_library(const std::string& text, const std::string& path) {
  ZQ_TRY(const TomlValue document, parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "a library", report);
  LibrarySpec library{.name = std::filesystem::path(path).stem(),
                      .title = root.required_text("title", "its name in the answer"),
                      .packages = read_package_names(root),
                      .ports = read_library_ports(root),
                      .wraps = read_library_texts(root, "wraps"),
                      .urls = read_library_texts(root, "urls")};
  if (library.ports.empty() == library.wraps.empty())
    report.add(root.position(), "a library needs either 'ports', as a driver, or 'wraps'; see `zonequake help fix`");
  for (TomlTable& table : root.tables("remedy")) library.remedies.push_back(read_library_remedy(table));
  for (TomlTable& table : root.tables("useless")) {
    library.useless.push_back({read_client_flaw(table, "against"), table.required_text("text", "a sentence")});
    table.finish();
  }
  root.finish();
  return report.status().transform([&] { return library; });
}

ClientSettings short_kernel_timers() { return {{"net.ipv4.tcp_retries2", "5"}, {"net.ipv4.tcp_syn_retries", "2"}}; }

std::string describe_client_settings(const ClientSettings& settings) {
  std::vector<std::string> words;
  for (const auto& [name, value] : settings) words.push_back(name + "=" + value);
  return join_and(words);
}

}  // namespace zq
