#include "controller/cli/gameday/service_access.h"

#include <fmt/ranges.h>
#include <pwd.h>

#include <cstdlib>
#include <filesystem>
#include <vector>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/gameday/planned.h"
#include "controller/fleet/credentials.h"
#include "controller/fleet/session.h"
#include "controller/platforms/registry.h"
#include "controller/platforms/testbed/testbed.h"

namespace zq {

std::optional<std::string> identity_of_sudo_user() {
  const char* const name = std::getenv("SUDO_USER");
  if (name == nullptr || own_certificate()) return std::nullopt;
  const passwd* const user = ::getpwnam(name);
  if (user == nullptr) return std::nullopt;
  const std::string path = identity_in_home(user->pw_dir);
  std::error_code hidden;
  return std::filesystem::exists(path, hidden) ? std::optional(path) : std::nullopt;
}

Result<std::map<std::string, std::string>> read_environment_file(const std::string& path) {
  std::map<std::string, std::string> variables;
  if (path.empty()) return variables;
  ZQ_TRY(const std::string text, read_file(path));
  for (const std::string_view line : lines_of(text)) {
    const std::size_t equals = line.find('=');
    const std::string name(trim(line.substr(0, equals)));
    if (equals == std::string_view::npos || name.starts_with('#') || name.starts_with(';')) continue;
    const std::string_view value = trim(line.substr(equals + 1));
    const bool is_quoted = value.size() > 1 && value.front() == value.back() && (value[0] == '"' || value[0] == '\'');
    variables[name] = is_quoted ? value.substr(1, value.size() - 2) : value;
  }
  return variables;
}

Status check_service_access(const TimerCaller& caller, const std::string& path) {
  ZQ_TRY(auto variables, read_environment_file(caller.environment_file));
  variables.insert(caller.environment.begin(), caller.environment.end());  // the file wins, as in systemd
  std::vector<std::string> environment;
  for (const auto& [name, value] : variables) environment.push_back(fmt::format("{}={}", name, value));
  const SubprocessOptions options{.argv = {caller.program, "gameday", "schedule", path, "--connect"},
                                  .env = environment,
                                  .directory = std::filesystem::path(path).parent_path().string()};
  ZQ_TRY(const CapturedOutput child, run_and_capture(options, Capture::kOutputAndErrors));
  if (child.exit_code == kExitPassed) return {};
  return fail(ErrorCode::kUnavailable, "cannot schedule the game day: its service would fail with this error:\n{}",
              trim(child.text));
}

Result<int> connect_as_service(const std::string& path) {
  constexpr Nanos kServiceConnectTime = std::chrono::seconds(10);  // as at the start of a run
  ZQ_TRY(const PlannedGameDay planned, plan_game_day(path));
  FleetSession fleet = hosting_of(planned.cluster, nullptr).connect(planned.cluster, "schedule");
  std::vector<NodeDiagnosis> nodes = fleet.describe(kServiceConnectTime);
  for (NodeDiagnosis& node : nodes) {
    node.reply.clear_holder();
    node.reply.clear_halted();
    if (node.reply.read_only())
      node.error = fmt::format("{}: the identity {} may not inject faults there", node.node, identity_path());
  }
  const std::vector<std::string> obstacles = common_obstacles(nodes);
  if (obstacles.empty()) return kExitPassed;
  return fail(ErrorCode::kUnavailable, "{}", fmt::join(obstacles, "; "));
}

}  // namespace zq
