// Checks in advance that the systemd service of a scheduled game day can use the agents. The service has neither the
// environment nor the working directory of the user who schedules it.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "agent/base/error.h"
#include "controller/gameday/timer_units.h"

namespace zq {

// Returns the identity file of the user who called sudo, if that user has one and root has no usable one.
[[nodiscard]] std::optional<std::string> identity_of_sudo_user();

// Returns the variables of a systemd EnvironmentFile, or none if `path` is empty. It reads lines of the form
// NAME=VALUE, with optional quotes around the value, but no escapes or continued lines.
Result<std::map<std::string, std::string>> read_environment_file(const std::string& path);

// Runs connect_as_service() in a child process with the service's program, environment and directory. `path` is the
// game_day_path(). Fails with kUnavailable and the child's message.
Status check_service_access(const TimerCaller& caller, const std::string& path);

// Implements `gameday schedule --connect`: loads the game day and queries each of its agents. Another run or a halt is
// no error, as it may be over by the scheduled time.
Result<int> connect_as_service(const std::string& path);

}  // namespace zq
