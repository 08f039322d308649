// The clients that system files describe: a program that speaks JSON lines, or templates of HTTP requests.
// docs/reference/system.md specifies both.
#pragma once

#include "agent/base/operation.h"
#include "agent/load/write_target.h"

namespace zq {

struct ClientReply {
  OperationOutcome outcome = OperationOutcome::kUnknown;
  std::optional<std::string> value = {};  // of a read; unset if the key does not exist
  std::string error = {};
  std::optional<std::int64_t> revision = {}, session = {}, lease_ms = {};
};

// Parses a program's reply to the request `id`. The error says what the line lacks.
Result<ClientReply> parse_client_reply(const std::string& line, std::uint64_t id, bool is_read);

// Starts the client that `options.given` describes. Its read() returns only the key with exactly the given name. So
// does its clean() remove only that key, unless the client has the operation "clean".
Result<std::unique_ptr<WriteTarget>> open_client(WriteTargetOptions options);

}  // namespace zq
