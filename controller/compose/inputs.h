// Checks the files that Compose reads for a project, which its model no longer names, and finds their secrets.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "agent/base/error.h"

namespace zq::compose {

// Replaces the variables of a text as Compose does with these files of variables, of which the last one wins.
using Interpolate =
    std::function<Result<std::string>(const std::string& text, const std::vector<std::string>& env_files)>;

// Applies check_trusted() to the Compose files, to those that they include or extend, and to all their files of
// variables and labels, which it returns. Also fails with kInput if a Compose file is missing or no YAML.
Result<std::vector<std::string>> check_project_files(const std::vector<std::string>& files,
                                                     const Interpolate& interpolate);

// Applies check_trusted() to the model's Dockerfiles on this machine.
Status check_dockerfiles(const nlohmann::json& model);

// Returns the project's `secrets`, and what find_inline_secrets() finds in its model, in the files and in this
// process's environment. It leaves out values that are ordinary words of a log, such as the password "postgres".
[[nodiscard]] std::set<std::string> secrets_of(const nlohmann::json& model,
                                               const std::vector<std::string>& variable_files);

}  // namespace zq::compose
