#include "controller/systems/client_libraries.h"

#include <filesystem>
#include <ranges>

#include "controller/systems/files.h"
#include "controller/systems/trusted_files.h"
#include "experiments/format/file_secrets.h"

namespace zq {

Result<std::vector<LibrarySpec>> load_client_libraries(const std::vector<std::string>& paths) {
  std::map<std::string, std::string> files = shipped_files("libraries");
  for (const std::string& path : paths) files[std::filesystem::path(path).stem()] = path;
  std::vector<LibrarySpec> libraries;
  for (const std::string& path : files | std::views::values) {
    ZQ_RETURN_IF_ERROR(check_trusted(path));
    ZQ_TRY(const std::string text, read_file_without_secrets(path));
    ZQ_TRY(libraries.emplace_back(), parse_library(text, path));
  }
  return libraries;
}

}  // namespace zq
