// A user's client program, for a service or for a store. It answers each line of JSON on its standard input with one on
// its standard output; docs/systems.md specifies them.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/operation.h"
#include "agent/os/coprocess.h"

namespace zq {

struct ClientReply {
  OperationOutcome outcome = OperationOutcome::kUnknown;
  std::optional<std::string> value = {};  // of a read; unset if the key does not exist
  std::string error = {};
  std::optional<std::int64_t> revision = {}, session = {}, lease_ms = {};
  std::optional<std::int64_t> found = {};  // of a service's read-back
  bool saw_wrong_data = false;             // a service's outcome "wrong"; `outcome` is then kUnknown
};

// Returns whether a successful reply to this "op" has a "value".
[[nodiscard]] bool returns_value(const nlohmann::json& op);

// Parses a program's reply to the request `id`. The error says what the line lacks.
Result<ClientReply> parse_client_reply(const std::string& line, std::uint64_t id, bool is_read);

// Returns the options for a child that inherits the files which the agent has passed, and ends with the calling thread.
// `command` must not be empty.
[[nodiscard]] SubprocessOptions client_child(std::vector<std::string> command);

// One copy of the program, which handles one request at a time. Error messages continue a sentence about it.
class ClientProgram {
 public:
  // See SubprocessOptions for `is_offline`.
  explicit ClientProgram(std::vector<std::string> command, bool is_offline = false)
      : command_(std::move(command)), is_offline_(is_offline) {}

  // Completes the request and sends it. Fails if the program does not run and cannot start.
  Status send(nlohmann::json request, Nanos timeout);
  // Returns the reply, or nothing if it has not come yet. Fails if the program exits or breaks the protocol; the next
  // request then starts it again.
  Result<std::optional<ClientReply>> receive();
  // Like receive(), but waits. It also fails like Coprocess::exchange().
  Result<ClientReply> await_reply(Nanos timeout, const std::stop_token& stop);
  // Returns what to wait for between send() and the reply; see Coprocess.
  [[nodiscard]] std::array<pollfd, 4> waits() const { return process_->waits(); }

 private:
  Result<ClientReply> read_reply(const Result<std::string>& line);

  std::vector<std::string> command_;
  bool is_offline_;
  std::optional<Coprocess> process_;
  std::uint64_t last_id_ = 0;
  bool awaits_value_ = false;
};

}  // namespace zq
