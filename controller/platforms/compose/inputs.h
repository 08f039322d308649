// Checks the files that Compose reads for a project, which its model no longer names.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq::compose {

// Replaces the variables of a text as Compose does with these files of variables, of which the last one wins.
using Interpolate =
    std::function<Result<std::string>(const std::string& text, const std::vector<std::string>& env_files)>;

struct VariableFiles {
  std::vector<std::string> all;
  std::vector<std::string> of_projects;  // the .env of the project and of those that it includes; the last one wins
};

// Applies check_trusted() to the Compose files, to those that they include or extend, and to all their files of
// variables and labels, which it returns. Also fails with kInput if a Compose file is missing or no YAML.
Result<VariableFiles> check_project_files(const std::vector<std::string>& files, const Interpolate& interpolate);

// Applies check_trusted() to the model's Dockerfiles on this machine.
Status check_dockerfiles(const nlohmann::json& model);

}  // namespace zq::compose
