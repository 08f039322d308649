#include "experiments/format/recording/import.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/toml/toml_document.h"
#include "experiments/format/recording/curl_command.h"
#include "experiments/format/recording/har.h"
#include "experiments/format/recording/journey_writer.h"

namespace zq {
namespace {

bool is_file_with_ending(std::string_view argument, std::string_view ending) {
  return has_extension(argument, ending) && !argument.contains("://") && !is_curl_command(argument);
}

// Playwright names each by its hash. No other name is accepted, so that a recording cannot choose a file to send.
std::string read_attachment_beside(const std::filesystem::path& recording, const std::string& name) {
  constexpr std::size_t kLengthOfHash = 40;
  const std::filesystem::path path = recording.parent_path() / name;
  if (std::error_code error; name.find_first_not_of("0123456789abcdef") < kLengthOfHash ||
                             name.size() < kLengthOfHash || !std::ranges::all_of(name, is_name_character) ||
                             !std::filesystem::is_regular_file(std::filesystem::symlink_status(path, error)))
    return "";
  return read_file(path, recording::kMostRecordingMib).value_or("");
}

Result<ImportedSteps> import_without_context(const std::string& argument) {
  const bool is_command = is_curl_command(argument);
  ZQ_TRY(const std::string text, is_command ? argument : read_text_file(argument, recording::kMostRecordingMib));
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF"))
    return fail(ErrorCode::kInput, "it is in UTF-16; save it as UTF-8");
  ZQ_TRY(auto recorded, is_file_with_ending(argument, ".har")
                            ? recording::parse_har(text, std::bind_front(read_attachment_beside, argument))
                            : recording::parse_curl_commands(text));
  return steps_of_recording(std::move(recorded), is_command ? "" : std::filesystem::path(argument).stem().string());
}

}  // namespace

bool is_curl_command(std::string_view argument) {
  argument = trim(argument);
  return argument.starts_with("curl ") || argument.starts_with("curl.exe ");
}

bool names_recording(std::string_view argument) {
  return is_curl_command(argument) || is_file_with_ending(argument, ".har") || is_file_with_ending(argument, ".curl");
}

bool names_service_file(std::string_view argument) { return is_file_with_ending(argument, ".toml"); }

bool names_steps(std::string_view argument) { return names_recording(argument) || names_service_file(argument); }

Result<ImportedSteps> import_recording(const std::string& argument) {
  const std::string origin = is_curl_command(argument) ? "the curl command" : argument;
  Result<ImportedSteps> imported = import_without_context(argument);
  if (!imported) return std::unexpected(std::move(imported).error().with_context("cannot make steps of " + origin));
  imported->origin = "the steps of " + origin;
  return imported;
}

}  // namespace zq
