#include "controller/platforms/compose/inputs.h"

#include <yaml-cpp/yaml.h>

#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/toml/toml_document.h"
#include "controller/platforms/compose/containers.h"
#include "controller/systems/trusted_files.h"

namespace zq::compose {
namespace {

using Paths = std::vector<std::string>;
using YamlNodes = std::vector<YAML::Node>;

// Returns the values of a key in the mappings, or of all keys for "*". A list stands for its elements.
YamlNodes values_at(YamlNodes maps, std::string_view key) {
  YamlNodes values;
  for (std::size_t i = 0; i < maps.size(); ++i) {
    const YAML::Node map = maps[i];
    if (!map.IsMap()) continue;
    for (const auto& entry : map) {
      const bool is_merged = entry.first.Scalar() == "<<";
      if (!is_merged && key != "*" && entry.first.Scalar() != key) continue;
      YamlNodes& list = is_merged ? maps : values;
      if (!entry.second.IsSequence()) add_once(list, entry.second);
      for (std::size_t at = 0; entry.second.IsSequence() && at < entry.second.size(); ++at)
        add_once(list, entry.second[at]);
    }
  }
  return values;
}

class ProjectFiles {
 public:
  // What the paths in a Compose file depend on.
  struct Scope {
    std::filesystem::path folder;
    Paths env_files = {};
  };

  explicit ProjectFiles(const Interpolate& interpolate) : interpolate_(interpolate) {}

  // `scope` has the variables of the including project, which win.
  Status check_project(const Paths& files, Paths env_files, Scope scope) {
    if (env_files.empty()) env_files.push_back(scope.folder / ".env");
    ZQ_TRY(const Paths found, check_optional(env_files));
    variable_files.of_projects.insert_range(variable_files.of_projects.begin(), found);
    scope.env_files.insert(scope.env_files.begin(), found.begin(), found.end());
    for (const std::string& file : files) ZQ_RETURN_IF_ERROR(check_file(file, scope));
    return {};
  }

  VariableFiles variable_files;

 private:
  // Returns the files of variables that exist.
  Result<Paths> check_optional(Paths files) {
    std::error_code missing;
    std::erase_if(files, [&](const std::string& file) { return !std::filesystem::exists(file, missing); });
    for (const std::string& file : files) {
      ZQ_RETURN_IF_ERROR(check_trusted(file));
      // Compose would read any size. A pipe can be read only once.
      if (std::filesystem::is_regular_file(file, missing)) ZQ_RETURN_IF_ERROR(read_file(file, kMostTextMib));
      add_once(variable_files.all, file);
    }
    return files;
  }

  Status check_file(const std::string& file, const Scope& scope) {
    const std::set<std::string> variables(scope.env_files.begin(), scope.env_files.end());
    if (!seen_.emplace(file, scope.folder, variables).second) return {};
    ZQ_TRY(const std::string text, read_trusted_file(file));
    YamlNodes documents;
    try {
      documents = YAML::LoadAll(text);
    } catch (const YAML::Exception& error) {
      return fail(ErrorCode::kInput, "cannot read the Compose file {}: {}", file, error.what());
    }
    for (const YAML::Node& entry : values_at(documents, "include")) {
      ZQ_TRY(const Paths files, paths_of({entry}, scope));
      ZQ_TRY(const Paths env_files, paths_of(values_at({entry}, "env_file"), scope));
      ZQ_TRY(Paths folders, paths_of(values_at({entry}, "project_directory"), scope));
      folders.push_back(files.empty() ? scope.folder : std::filesystem::path(files.front()).parent_path());
      ZQ_RETURN_IF_ERROR(check_project(files, env_files, {folders.front(), scope.env_files}));
    }
    const YamlNodes services = values_at(values_at(documents, "services"), "*");
    for (const char* const key : {"env_file", "label_file"}) {
      ZQ_TRY(const Paths files, paths_of(values_at(services, key), scope));
      ZQ_RETURN_IF_ERROR(check_optional(files));
    }
    ZQ_TRY(const Paths bases, paths_of(values_at(values_at(services, "extends"), "file"), scope));
    for (const std::string& base : bases)
      ZQ_RETURN_IF_ERROR(check_file(base, {std::filesystem::path(base).parent_path(), scope.env_files}));
    return {};
  }

  // Returns the local paths of values that are a text, or a mapping with `path`.
  Result<Paths> paths_of(YamlNodes values, const Scope& scope) {
    for (const YAML::Node& value : values_at(values, "path")) values.push_back(value);
    Paths paths;
    for (const YAML::Node& value : values) {
      std::string path = value.Scalar();
      if (path.starts_with('~')) path.replace(0, 1, "${HOME}/");
      if (contains(path, '$')) {
        ZQ_TRY(path, resolved(path, scope.env_files));
      }
      const bool is_remote = path.find("://") != std::string::npos || path.starts_with("git@");
      if (!path.empty() && !is_remote) paths.push_back((scope.folder / path).lexically_normal());
    }
    return paths;
  }

  // Each call of Compose is slow, and many paths begin with the same variable.
  Result<std::string> resolved(const std::string& path, const Paths& env_files) {
    const std::size_t end = std::min(path.find('/', path.find_last_of("$}")), path.size());
    const std::pair key(path.substr(0, end), env_files);
    if (!resolved_.contains(key)) {
      ZQ_TRY(resolved_[key], interpolate_(key.first, env_files));
    }
    return resolved_[key] + path.substr(end);
  }

  const Interpolate& interpolate_;
  std::map<std::pair<std::string, Paths>, std::string> resolved_;
  std::set<std::tuple<std::string, std::string, std::set<std::string>>> seen_;  // a file can extend itself
};

}  // namespace

Result<VariableFiles> check_project_files(const Paths& files, const Interpolate& interpolate) {
  const std::filesystem::path folder = std::filesystem::path(files.front()).parent_path();
  Paths env_files;
  if (const char* const named = std::getenv("COMPOSE_ENV_FILES"); named != nullptr && *named != '\0') {
    const std::vector<std::string_view> names = split(named, ',');
    env_files = Paths(names.begin(), names.end());
  }
  ProjectFiles project(interpolate);
  ZQ_RETURN_IF_ERROR(project.check_project(files, env_files, {folder}));
  return project.variable_files;
}

Status check_dockerfiles(const nlohmann::json& model) {
  for (const nlohmann::json& service : members_at(model, {"services"})) {
    const auto file =
        std::filesystem::path(text_at(service, {"build", "context"})) / text_at(service, {"build", "dockerfile"});
    if (std::error_code missing; std::filesystem::is_regular_file(file, missing))
      ZQ_RETURN_IF_ERROR(check_trusted(file));
  }
  return {};
}

}  // namespace zq::compose
