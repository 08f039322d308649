#include "controller/platforms/compose/engine.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <cstdlib>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "controller/platforms/compose/own_container.h"
#include "controller/systems/common/json.h"
#include "results/store/redact.h"

namespace zq::compose {
namespace {

constexpr Nanos kStopPoll = std::chrono::milliseconds(100);
constexpr std::ptrdiff_t kErrorLines = 3;  // those before are progress messages

Result<std::string> written_to(const UniqueFd& file) { return read_file(fmt::format("/proc/self/fd/{}", file.get())); }

std::string last_lines(const std::string& text) {
  std::vector<std::string> lines;
  for (const std::string_view line : lines_of(text)) {
    if (!trim(line).empty()) lines.push_back(redact_line(to_plain_text(trim(line))));
  }
  return fmt::to_string(fmt::join(lines.end() - std::min(kErrorLines, std::ssize(lines)), lines.end(), " | "));
}

Result<std::string> run_tool(const std::string& host, const std::vector<std::string>& argv, const Call& call) {
  std::vector<std::string> env;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view variable = *entry;
    if (host.empty() || !(variable.starts_with("DOCKER_HOST=") || variable.starts_with("DOCKER_CONTEXT=")))
      env.emplace_back(variable);
  }
  if (!host.empty()) env.push_back("DOCKER_HOST=" + host);
  ZQ_TRY(const UniqueFd input, memory_file("docker-input", call.input));
  ZQ_TRY(const UniqueFd output, memory_file("docker-output", ""));
  ZQ_TRY(const UniqueFd errors, memory_file("docker-errors", ""));
  (void)::lseek(input.get(), 0, SEEK_SET);
  // In a session of its own, a clean-up is safe from a second Ctrl-C.
  const SubprocessOptions options{.argv = argv,
                                  .env = env,
                                  .stdio = {input.get(), output.get(), errors.get()},
                                  .group = SubprocessOptions::Group::kNewSession,
                                  .cgroup = call.cgroup};
  ZQ_TRY(Subprocess child, Subprocess::start(options));
  for (const MonoTime deadline = mono_now() + call.timeout; !child.has_ended(mono_now() + kStopPoll);) {
    if (call.stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
    if (mono_now() > deadline)
      return fail(ErrorCode::kUnavailable, "{} did not finish within {}", argv.front(), format_duration(call.timeout));
  }
  if (child.wait() == 0) return written_to(output);
  return fail(ErrorCode::kUnavailable, "{}", last_lines(written_to(errors).value_or("")));
}

Result<std::vector<std::string>> find_compose() {
  if (run_tool("", {"docker", "compose", "version"}, {})) return std::vector<std::string>{"docker", "compose"};
  const auto version = run_tool("", {"docker-compose", "version", "--short"}, {});
  if (version && !version->starts_with("1.")) return std::vector<std::string>{"docker-compose"};
  return fail(ErrorCode::kInput, "neither `docker compose` nor `docker-compose` runs Compose 2 or later; install it");
}

}  // namespace

Status check_engine(const std::string& host, const nlohmann::json& info) {
  const auto refuse = [&](std::string_view why,
                          const char* remedy = "run zonequake from its image; see `zonequake help image`") {
    return fail(ErrorCode::kRefused, "cannot use the Docker engine at {}: {}; {}", host, why, remedy);
  };
  if (!host.starts_with("unix://")) return refuse("it is no Unix socket, and agents must start beside the containers");
  if (text_at(info, {"OperatingSystem"}).starts_with("Docker Desktop") && !OwnContainer::find())
    return refuse("Docker Desktop runs its containers in a virtual machine, which agents cannot enter");
  if (contains(json_list(info, {"SecurityOptions"}), nlohmann::json("name=rootless")))
    return refuse("it is rootless, so its containers' networks and files are in namespaces of another user",
                  "use Docker Engine as root");
  return {};
}

Result<Engine> Engine::connect() {
  const auto explain = [](const Error& error) {
    return Error{ErrorCode::kInput,
                 fmt::format("cannot reach Docker: {}; check that `docker info` works for this user", error.message)};
  };
  Engine engine;
  if (const char* const given = std::getenv("DOCKER_HOST")) engine.host = given;
  if (engine.host.empty()) {
    const auto printed = engine.docker({"context", "inspect", "--format={{.Endpoints.docker.Host}}"});
    if (!printed) return std::unexpected(explain(printed.error()));
    engine.host = trim(*printed);
    if (engine.host.empty())
      return fail(ErrorCode::kRefused, "cannot use this `docker`: it names no engine, as with Podman; use Docker");
  }
  ZQ_RETURN_IF_ERROR(check_engine(engine.host, {}));
  // With a format, `docker info` succeeds even without an engine.
  ZQ_RETURN_IF_ERROR(engine.docker({"version"}).transform_error(explain));
  ZQ_TRY(const std::string printed, engine.docker({"info", "--format={{json .}}"}).transform_error(explain));
  const nlohmann::json info = parse_json(printed);
  ZQ_RETURN_IF_ERROR(check_engine(engine.host, info));
  engine.has_systemd_cgroups = text_at(info, {"CgroupDriver"}) == "systemd";
  return engine;
}

Result<std::string> Engine::docker(std::vector<std::string> arguments, const Call& call) const {
  arguments.insert(arguments.begin(), "docker");
  return run_tool(host, arguments, call);
}

Result<std::string> Engine::compose(std::vector<std::string> arguments, const Call& call) const {
  static const Result<std::vector<std::string>> program = find_compose();
  if (!program) return std::unexpected(program.error());
  arguments.insert(arguments.begin(), program->begin(), program->end());
  return run_tool(host, arguments, call);
}

Result<std::vector<std::string>> Engine::list(const std::string& kind, const std::string& project,
                                              const char* label) const {
  const std::string filter = fmt::format("--filter=label={}={}", label, project);
  std::vector<std::string> arguments{kind, "ls", "-q", filter};
  // A container of `docker run` inherits the project's label from an image that Compose has built, but not this one.
  if (kind == "container") arguments.insert(arguments.end(), {"-a", "--filter=label=com.docker.compose.config-hash"});
  ZQ_TRY(const std::string printed, docker(arguments));
  const std::vector<std::string_view> ids = lines_of(printed);
  return std::vector<std::string>(ids.begin(), ids.end());
}

}  // namespace zq::compose
