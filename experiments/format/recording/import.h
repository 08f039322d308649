// Turns a HAR file or curl commands into a file of steps. The manual's page on recordings has the rules.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"

namespace zq {

struct ImportedSteps {
  std::string text;                                 // one [[service]] in TOML, without secrets
  std::map<std::string, std::string> secrets = {};  // their recorded values, by the references in the text
  std::vector<std::string> doubts = {};             // what it could not work out; the text has them as comments
  std::string origin = {};                          // for messages, in place of a path
};

// These say what an argument is that stands where a URL does.
[[nodiscard]] bool is_curl_command(std::string_view argument);
[[nodiscard]] bool names_recording(std::string_view argument);  // such a command, a .curl file or a .har file
[[nodiscard]] bool names_service_file(std::string_view argument);
[[nodiscard]] bool names_steps(std::string_view argument);  // either of the last two

// The argument must pass names_recording(). Fails with kInput, and quotes nothing of the recording.
Result<ImportedSteps> import_recording(const std::string& argument);

}  // namespace zq
