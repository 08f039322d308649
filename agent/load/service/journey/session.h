// The state of one user of a service, which its journeys share.
#pragma once

#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "agent/load/program.h"
#include "agent/load/service/journey/message_stream.h"
#include "agent/load/write_target.h"

namespace zq {

using JourneyStep = zonequake::Journey::Step;

// The operations of a program or a store.
inline constexpr const char* kRequestOperation = "request";
inline constexpr const char* kReadBackOperation = "read_back";
// The exit code with which a command reports wrong data: EX_DATAERR of sysexits.h.
inline constexpr int kWrongDataStatus = 65;
// The name of the value that each journey has of its own.
inline constexpr const char* kUniqueValue = "unique";
// The number of a journey's account. No value of the user can have this name.
inline constexpr const char* kAccountValue = "#account";

struct UserSession {
  UserSession(std::size_t number, bool detects_dead_peer) : caller(number), connection(detects_dead_peer) {}

  const std::size_t caller;                          // see Callers
  KeptConnection connection;                         // with the cookies
  nlohmann::json values = nlohmann::json::object();  // those that its `once` steps have kept
  std::size_t steps_done = 0;                        // of those steps
  bool is_starting = false;                          // a journey is running them
  bool has_been_served = false;                      // a whole journey has shown that its login works
  std::shared_ptr<MessageStream> stream;
  std::optional<ClientProgram> program;
  bool is_program_busy = false;
  bool is_offline = false;             // its programs cannot reach anything
  std::unique_ptr<WriteTarget> store;  // null while an operation has it
};

}  // namespace zq
