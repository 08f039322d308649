// Runs the user's `docker` and `docker compose`.
#pragma once

#include <nlohmann/json.hpp>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq::compose {

struct Call {
  std::string input = {};
  std::stop_token stop = {};  // kills the command, which then fails with kCancelled
  int cgroup = -1;            // see SubprocessOptions
  Nanos timeout = std::chrono::minutes(1);
};

// Returns kRefused with the reason unless agents on this machine can enter the engine's containers. `info` is the JSON
// of `docker info`.
Status check_engine(const std::string& host, const nlohmann::json& info);

struct Engine {
  std::string host;                  // as in $DOCKER_HOST
  bool has_systemd_cgroups = false;  // only connect() sets it

  // Finds the engine of the user's current context. Fails with kInput if it does not answer, and like check_engine().
  static Result<Engine> connect();

  // Both return the command's standard output, or fail with kUnavailable and the end of its error output.
  Result<std::string> docker(std::vector<std::string> arguments, const Call& call = {}) const;
  Result<std::string> compose(std::vector<std::string> arguments, const Call& call = {}) const;

  // Returns the IDs of the objects of a kind ("container", "network" or "volume") whose `label` is `project`.
  Result<std::vector<std::string>> list(const std::string& kind, const std::string& project,
                                        const char* label = "com.docker.compose.project") const;
};

}  // namespace zq::compose
