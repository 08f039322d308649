#include "controller/platforms/compose/default_files.h"

#include <array>
#include <cstdlib>

#include "agent/base/text.h"
#include "agent/toml/toml_document.h"
#include "controller/platforms/compose/cluster.h"
#include "controller/systems/trusted_files.h"

namespace zq::compose {
namespace {

namespace fs = std::filesystem;

constexpr const char* kFileVariable = "COMPOSE_FILE";
// In Compose's order.
constexpr std::array kMainFiles{"compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"};
constexpr std::array kOverrideFiles{"compose.override.yml", "compose.override.yaml", "docker-compose.override.yml",
                                    "docker-compose.override.yaml"};

// The user has not named the file, and any user who can write to its folder could have put it there.
Status check_found_file(const fs::path& file) {
  if (check_trusted(file.parent_path(), FileChoice::kDefault) && check_trusted(file, FileChoice::kDefault)) return {};
  return fail(ErrorCode::kInput,
              "cannot use {} unasked: other users can write to it or to its folder; review it, and pass --compose",
              file.string());
}

// Returns the value of COMPOSE_FILE, which may be empty.
Result<std::string> listed_files(const fs::path& folder) {
  if (const char* const listed = std::getenv(kFileVariable)) return listed;
  const fs::path variables = folder / ".env";
  if (!read_text_file(variables).value_or("").contains(kFileVariable)) return "";
  ZQ_RETURN_IF_ERROR(check_found_file(variables));
  ZQ_TRY(const Engine engine, Engine::connect());
  return interpolate(engine, fmt::format("${{{}:-}}", kFileVariable), {variables});
}

void add_first_present(const fs::path& folder, const auto& names, std::vector<std::string>& files) {
  const auto is_present = [&](const char* name) {
    std::error_code missing;
    return fs::exists(folder / name, missing);
  };
  if (const auto found = std::ranges::find_if(names, is_present); found != names.end())
    files.push_back(folder / *found);
}

}  // namespace

Result<std::vector<std::string>> find_default_files(const fs::path& folder) {
  ZQ_TRY(const std::string listed, listed_files(folder));
  std::vector<std::string> files;
  for (const std::string_view file : split(listed, ':')) {
    if (!file.empty()) files.push_back(folder / file);
  }
  if (!files.empty()) return files;
  for (fs::path each = folder;; each = each.parent_path()) {
    add_first_present(each, kMainFiles, files);
    if (!files.empty()) {
      add_first_present(each, kOverrideFiles, files);
      for (const std::string& file : files) ZQ_RETURN_IF_ERROR(check_found_file(file));
      return files;
    }
    if (each == each.parent_path()) break;
  }
  return fail(ErrorCode::kInput,
              "there is no compose.yaml in {} or above it; go to your project, or pass --compose FILE",
              folder.string());
}

}  // namespace zq::compose
