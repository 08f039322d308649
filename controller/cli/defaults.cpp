#include "controller/cli/defaults.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <set>

#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "controller/cli/inputs.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/registry.h"
#include "controller/systems/trusted_files.h"
#include "results/server/server.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

// Checks the directory too: a user who can write to it can replace zonequake.toml, or create a file that it names.
Status check_with_directory(const fs::path& file) {
  ZQ_RETURN_IF_ERROR(check_trusted(fs::absolute(file).parent_path(), FileChoice::kDefault));
  return check_trusted(file, FileChoice::kDefault);
}

// Returns the path of the defaults file, or an empty path if there is none.
fs::path find_defaults() {
  std::error_code error;
  if (fs::exists(fs::symlink_status(kDefaultsFile, error))) return kDefaultsFile;
  const char* const xdg = std::getenv("XDG_CONFIG_HOME");
  const char* const home = std::getenv("HOME");
  const fs::path directory = xdg != nullptr && *xdg == '/' ? fs::path(xdg)
                             : home != nullptr             ? fs::path(home) / ".config"
                                                           : fs::path();
  const fs::path file = directory / kDefaultsFile;
  return fs::exists(fs::symlink_status(file, error)) ? file : fs::path();
}

Status add_trusted_systems(const fs::path& folder) {
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(folder, error)) ZQ_RETURN_IF_ERROR(check_with_directory(entry));
  return add_system_folder(folder);
}

Result<Defaults> read_defaults() {
  const fs::path file = find_defaults();
  if (file.empty()) return Defaults{};
  ZQ_RETURN_IF_ERROR(check_with_directory(file));
  Defaults found{.file = fs::absolute(file)};
  ZQ_TRY(const std::string text, read_text_file(found.file));
  ZQ_TRY(const TomlValue document, parse_toml(text, found.file));
  TomlReport report(text);
  TomlTable root(document, "the file", report);
  found.cluster = root.optional_text("cluster", "a cluster file, or the name of a built-in one");
  found.db = root.optional_text("db", "an SQLite file, like \"zonequake.db\"");
  const std::vector<TomlString> folders = root.strings("system_folders");
  root.finish();
  ZQ_RETURN_IF_ERROR(report.status());
  for (const TomlString& folder : folders) ZQ_RETURN_IF_ERROR(add_trusted_systems(file.parent_path() / folder.value));
  if (!found.db.empty() && !ResultsServer::is_address(found.db)) found.db = file.parent_path() / found.db;
  if (!found.cluster.empty() && !built_in_clusters().contains(found.cluster)) {
    found.cluster = file.parent_path() / found.cluster;
    if (!names_a_file(found.cluster)) found.cluster.insert(0, "./");
  }
  return found;
}

// Gives `option` the default cluster.
Status take_cluster(CLI::Option& option) {
  ZQ_TRY(const Defaults found, Result<Defaults>(defaults()));
  if (found.cluster.empty()) {
    std::set<std::string> names{option.get_name()};
    for (const CLI::Option* other : option.get_excludes()) names.insert(other->get_name());
    return fail(ErrorCode::kInput, "no cluster selected; pass {}, or set 'cluster' in {}", fmt::join(names, " or "),
                kDefaultsFile);
  }
  fmt::print(stderr, "zonequake: using cluster {} from {}\n", found.cluster, found.file);
  ZQ_RETURN_IF_ERROR(check_with_directory(found.cluster));
  option.add_result(found.cluster)->run_callback();
  return {};
}

// Makes the required --cluster options of `command` and its subcommands optional, and adds them to `relaxed`.
void relax_cluster(CLI::App& command, std::set<CLI::Option*>& relaxed) {
  CLI::Option* const option = command.get_option_no_throw("--cluster");
  if (option != nullptr && option->get_required()) {
    option->description(option->get_description() + " (default: from zonequake.toml)");
    relaxed.insert(option->required(false));
  }
  for (CLI::App* inner : command.get_subcommands(nullptr)) relax_cluster(*inner, relaxed);
}

// Returns the option if the command line has it, and else null.
const CLI::Option* given_option(const CLI::App& command, const std::string& name) {
  const CLI::Option* const option = command.get_option_no_throw(name);
  return option == nullptr || option->empty() ? nullptr : option;
}

Status apply_defaults(CLI::App& command, const std::set<CLI::Option*>& relaxed) {
  if (const auto called = command.get_subcommands(); !called.empty()) return apply_defaults(*called.front(), relaxed);
  // Reading the defaults adds their system files, without which built-in ones of the same names would apply.
  if (std::error_code error; !defaults() && fs::is_regular_file(find_defaults(), error) &&
                             read_text_file(find_defaults()).value_or("").find("system_folder") != std::string::npos)
    fmt::print(stderr, "zonequake: warning: ignoring system_folders: {}\n", defaults().error().message);
  // default_db() ignores an invalid zonequake.toml, so fail here rather than silently use the wrong results file.
  const CLI::Option* const db = command.get_option_no_throw("--db");
  if (db != nullptr && db->empty() && std::getenv("ZONEQUAKE_DB") == nullptr && !defaults())
    return std::unexpected(defaults().error());
  CLI::Option* const cluster = command.get_option_no_throw("--cluster");
  if (cluster == nullptr || !cluster->empty()) return {};
  // A command that needs no cluster may still take a context for one.
  if (!relaxed.contains(cluster) && !cluster->get_excludes().contains(command.get_option_no_throw("--context")))
    return {};
  if (const CLI::Option* const files = given_option(command, "--compose")) {
    cluster->add_result(files->results().front())->run_callback();
    return {};
  }
  const CLI::Option* const context = given_option(command, "--context");
  const bool has_namespace = given_option(command, "--namespace") != nullptr;
  // A default cluster goes before the current context, so that its limits apply.
  if (context != nullptr || (has_namespace && defaults() && defaults()->cluster.empty())) {
    cluster->add_result(std::string(kContextPrefix) + (context == nullptr ? "" : context->results().front()));
    cluster->run_callback();
    return {};
  }
  if (!relaxed.contains(cluster) && !has_namespace) return {};
  if (!std::ranges::all_of(cluster->get_excludes(), &CLI::Option::empty)) return {};
  if (std::ranges::any_of(cluster->get_needs(), &CLI::Option::empty)) return {};
  // Variants can name their own clusters, and a file of services can be tried from this machine.
  const bool needs_none = given_option(command, "--variant") != nullptr || given_option(command, "services") != nullptr;
  if (needs_none && defaults() && defaults()->cluster.empty()) return {};
  return take_cluster(*cluster);
}

}  // namespace

const Result<Defaults>& defaults() {
  static const Result<Defaults> once = read_defaults();
  return once;
}

void use_defaults(CLI::App& app) {
  std::set<CLI::Option*> relaxed;
  relax_cluster(app, relaxed);
  // CLI11 calls this after it has checked the command line and before it runs the command.
  app.parse_complete_callback([&app, relaxed] {
    if (const Status applied = apply_defaults(app, relaxed); !applied)
      throw CLI::ValidationError(applied.error().message);
  });
}

}  // namespace zq
