#include "experiments/format/gameday/timezone.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string_view>
#include <vector>

#include "agent/toml/hint.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

// Returns the folder of the tz database, found in the same way as glibc does.
fs::path zone_folder() {
  const char* const configured = std::getenv("TZDIR");
  return configured != nullptr ? configured : "/usr/share/zoneinfo";
}

// Checks for the magic number of tzfile(5).
bool is_zone_file(const fs::path& file) {
  constexpr std::string_view kMagic = "TZif";
  std::string begin(kMagic.size(), '\0');
  std::error_code error;
  return fs::is_regular_file(file, error) &&
         std::ifstream(file, std::ios::binary).read(begin.data(), static_cast<std::streamsize>(begin.size())) &&
         begin == kMagic;
}

// Lists the time zones. It skips lower-case entries, which are metadata and duplicates of the zones.
std::vector<std::string> zone_names() {
  std::vector<std::string> names;
  std::error_code error;
  const fs::path folder = zone_folder();
  for (fs::recursive_directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().lexically_relative(folder).string();
    if (name.front() < 'A' || name.front() > 'Z') {
      entry.disable_recursion_pending();
    } else if (std::error_code gone; entry->is_regular_file(gone)) {
      names.push_back(name);
    }
  }
  return names;
}

}  // namespace

Status check_timezone(const std::string& name) {
  const bool outside = name.empty() || name.front() == '/' || name.find("..") != std::string::npos;
  if (!outside && is_zone_file(zone_folder() / name)) return {};
  std::error_code error;
  if (!fs::is_directory(zone_folder(), error)) {
    return fail(ErrorCode::kInput, "there is no tz database in {}; install the package tzdata", zone_folder().string());
  }
  const std::vector<std::string> known = zone_names();
  const std::string_view meant = nearest_name(name, known);
  return fail(ErrorCode::kInput, "the tz database has no time zone '{}'; {}", name,
              meant.empty() ? "expected one like Europe/Berlin or UTC" : fmt::format("did you mean '{}'?", meant));
}

std::string machine_timezone() {
  if (const char* const configured = std::getenv("TZ")) {
    std::string name = *configured == ':' ? configured + 1 : configured;
    if (check_timezone(name)) return name;
  }
  constexpr std::string_view kFolder = "/zoneinfo/";
  std::error_code error;
  const std::string target = fs::read_symlink("/etc/localtime", error).string();
  const std::size_t folder = target.rfind(kFolder);
  if (folder != std::string::npos) return target.substr(folder + kFolder.size());
  std::string name;
  std::getline(std::ifstream("/etc/timezone") >> std::ws, name);
  return check_timezone(name) ? name : "UTC";
}

}  // namespace zq
