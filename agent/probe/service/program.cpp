#include "agent/probe/service/program.h"

#include <fmt/format.h>
#include <signal.h>

#include "agent/base/json.h"
#include "agent/probe/login.h"

namespace zq {
namespace {

using zonequake::Observation;

Result<Coprocess> start_client_program(const zonequake::ExecProbe& probe) {
  if (probe.argv().empty()) return fail(ErrorCode::kInput, "the probe has no command");
  SubprocessOptions options{.argv = {probe.argv().begin(), probe.argv().end()}};
  std::vector<UniqueFd> certificates;
  if (probe.unprivileged()) {
    options = unprivileged_child(options.argv);
    ZQ_TRY(certificates, pass_login(probe.login(), options));
  }
  options.death_signal = SIGKILL;
  return Coprocess::start(std::move(options));
}

// Returns nothing unless the line is a valid reply to the request `id`.
std::optional<ProbeResult> read_program_reply(const std::string& line, std::uint64_t id) {
  nlohmann::json reply = parse_json(line);
  if (!reply.is_object() || reply["id"] != id) return std::nullopt;
  if (reply["outcome"] == "ok") return ProbeResult{.outcome = Observation::ANSWER};
  if (reply["outcome"] != "fail" && reply["outcome"] != "unknown") return std::nullopt;
  const nlohmann::json& error = reply["error"];
  return ProbeResult{
      .outcome = Observation::ANSWER, .status = 1, .error = error.is_string() ? error.get<std::string>() : ""};
}

class ProgramRequest : public Attempt {
 public:
  explicit ProgramRequest(ServiceProgram& program) : program_(program) {}

  void collect(std::vector<DescriptorWait>& waits) const override {
    for (const pollfd& wait : program_.process->waits()) {
      if (wait.fd >= 0) waits.push_back({.fd = wait.fd, .writable = wait.events == POLLOUT});
    }
  }

  std::optional<ProbeResult> advance() override {
    const Result<std::optional<std::string>> received = program_.process->receive();
    if (!received) return end_program(received.error().message);
    const std::optional<std::string>& line = *received;
    if (!line) return std::nullopt;
    if (auto result = read_program_reply(*line, program_.last_id)) return result;
    return end_program(fmt::format("printed no valid reply to request {}: {}", program_.last_id, *line));
  }

  ProbeResult time_out() override {
    return {.outcome = Observation::TIMED_OUT, .error = "the client program did not reply in time"};
  }
  // A restart would repair the very connections that the program is meant to test.
  [[nodiscard]] bool linger() override { return true; }

 private:
  ProbeResult end_program(const std::string& why) {
    program_.process.reset();
    return failed_result("the client program " + why);
  }

  ServiceProgram& program_;
};

}  // namespace

std::unique_ptr<Attempt> start_program_request(const zonequake::Probe& probe, ServiceProgram& program) {
  if (!program.process) {
    Result<Coprocess> started = start_client_program(probe.exec());
    if (!started) return start_known(failed_result(started.error().message));
    program.process = std::move(*started);
  }
  program.process->send(
      fmt::format(R"({{"id":{},"op":"request","timeout_ms":{}}})", ++program.last_id, probe.timeout_ms()));
  return std::make_unique<ProgramRequest>(program);
}

}  // namespace zq
