#include "controller/platforms/compose/last_lines.h"

#include <algorithm>
#include <fstream>
#include <ranges>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "results/store/redact.h"

namespace zq::compose {
namespace {

constexpr std::size_t kLastLinesShown = 8, kLongestLineShown = 200;
constexpr std::streamoff kEndOfLog = 1 << 16;

// Each line of Docker's log is a JSON object.
std::vector<std::string> end_of_log(const std::string& path) {
  std::ifstream file(path, std::ios::ate);
  file.seekg(std::max<std::streamoff>(file.tellg() - kEndOfLog, 0));
  std::vector<std::string> lines;
  for (std::string entry; std::getline(file, entry);) {
    const std::string line = to_plain_text(trim(text_at(parse_json(entry), {"log"})));
    if (!line.empty()) lines.push_back(line);
  }
  lines.erase(lines.begin(), lines.end() - static_cast<std::ptrdiff_t>(std::min(lines.size(), kLastLinesShown)));
  return lines;
}

bool has_container_failed(const Container& container) {
  return container.exit_code != 0 || container.restarts > 0 || container.health == "unhealthy";
}

}  // namespace

std::vector<std::string> last_lines_of_failed(const std::vector<Container>& containers,
                                              const std::set<std::string>& suspects) {
  const bool has_any_failed = std::ranges::any_of(containers, has_container_failed);
  std::vector<std::string> shown;
  for (const Container& container : containers) {
    if (container.is_holder || !(has_any_failed ? has_container_failed(container) : suspects.contains(container.node)))
      continue;
    const std::vector<std::string> lines = end_of_log(container.log);
    if (!lines.empty()) shown.push_back(fmt::format("the last lines of {}:", container.name()));
    for (const std::string& line : lines) shown.push_back("  " + redact_line(line).substr(0, kLongestLineShown));
  }
  return shown;
}

}  // namespace zq::compose
