// Finds the values of a Compose project that could be secrets, so that they can be redacted in what its programs print.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace zq::compose {

// Returns those values, whatever their names, and the passwords and tokens inside them. It searches the model's
// variables, build arguments and `secrets`, the files of variables, and what the model took from this process's
// environment. It leaves out what a diagnosis needs: hosts, ports, paths, plain words and the names of the project,
// such as the password "postgres".
[[nodiscard]] std::set<std::string> secrets_of(const nlohmann::json& model,
                                               const std::vector<std::string>& variable_files);

// Returns the names of the variables in such a file and in this process's environment, by their values as written.
[[nodiscard]] std::map<std::string, std::string> variables_by_value(const std::string& variable_file);

// Returns Compose's error about a project without the values of these files. It quotes the line that it cannot read.
[[nodiscard]] std::string without_values_of(const std::vector<std::string>& variable_files, std::string_view error);

}  // namespace zq::compose
