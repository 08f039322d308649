#include "controller/systems/files.h"

#include <filesystem>

#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "controller/systems/registry.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/cluster/cluster_parse.h"
#include "experiments/format/experiment/experiment_parse.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

// What must be known of a cluster file before it can be parsed. The parser reports the mistakes that this skips.
struct NamedSystems {
  std::vector<TomlString> folders;
  std::vector<std::string> kinds;
};

NamedSystems systems_named_in(const std::string& text, const std::string& path) {
  const auto document = parse_toml(text, path);
  if (!document) return {};
  TomlReport ignored(text);
  TomlTable root(*document, "", ignored);
  NamedSystems named{root.strings("system_folders"), {}};
  for (TomlTable& system : root.tables("system")) named.kinds.push_back(system.optional_text("kind", ""));
  return named;
}

Result<KnownKinds> kinds_from_folders(const std::string& text, const std::string& path) {
  const NamedSystems named = systems_named_in(text, path);
  for (const TomlString& folder : named.folders) {
    if (Status added = add_system_folder(fs::path(path).parent_path() / folder.value); !added)
      return std::unexpected(std::move(added).error().with_context(folder.position.to_string()));
  }
  KnownKinds kinds = known_kinds();
  for (const std::string& kind : named.kinds) {
    if (kinds.contains(kind)) ZQ_RETURN_IF_ERROR(require_kind(kind));
  }
  return kinds;
}

KnownKinds kinds_including_those_of(const std::string& cluster_text) {
  KnownKinds kinds = known_kinds();
  for (const std::string& kind : systems_named_in(cluster_text, "").kinds) kinds.emplace(kind, kAnyTraits);
  return kinds;
}

}  // namespace

std::string data_dir() {
  if (const char* configured = std::getenv("ZONEQUAKE_DATA")) return configured;
  std::error_code error;
  const fs::path installed =
      fs::read_symlink("/proc/self/exe", error).parent_path().parent_path() / "share" / "zonequake";
  return fs::is_directory(installed, error) ? installed.string() : ZQ_DATA_DIR;
}

std::map<std::string, std::string> shipped_files(const std::string& folder) {
  std::map<std::string, std::string> files;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(fs::path(data_dir()) / folder, error)) {
    const fs::path& path = entry.path();
    if (has_extension(path.string(), ".toml")) files.emplace(path.stem().string(), path.string());
  }
  return files;
}

Result<Cluster> load_cluster(const std::string& path, const std::map<std::string, std::string>& recipes) {
  ZQ_RETURN_IF_ERROR(check_trusted(path));
  std::error_code error;  // a pipe can be read only once
  const std::string text = fs::is_regular_file(path, error) ? read_text_file(path).value_or("") : "";
  ZQ_TRY(const KnownKinds kinds, kinds_from_folders(text, path));
  return load_cluster(path, kinds, recipes);
}

Result<Cluster> parse_cluster(std::string text, const std::string& path) {
  ZQ_TRY(const KnownKinds kinds, kinds_from_folders(text, path));
  return parse_cluster(std::move(text), path, kinds);
}

Result<Cluster> parse_cluster_offline(std::string text, const std::string& path) {
  const auto leave_open = [](const std::vector<std::string>& names) {
    std::vector<FoundName> found;
    for (const std::string& name : names) found.push_back({.name = name});
    return found;
  };
  const KnownKinds kinds = kinds_including_those_of(text);
  return parse_cluster(std::move(text), path, kinds, leave_open);
}

Result<Experiment> load_experiment(const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_trusted(path));
  std::vector<std::string> definitions;
  for (const auto& [name, file] : shipped_files("definitions")) definitions.push_back(file);
  return load_experiment(path, known_kinds(), definitions);
}

Result<Experiment> parse_experiment(std::string text, const std::string& path, const std::string& cluster_text) {
  return parse_experiment(std::move(text), path, kinds_including_those_of(cluster_text));
}

Result<std::vector<Deviation>> load_deviations(const std::string& path) { return load_deviations(path, known_kinds()); }

}  // namespace zq
