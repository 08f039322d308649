// The agent's state directory: its lock, and the records of the last run on this node and of the last halt.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/os/file.h"
#include "agent/os/unique_fd.h"

namespace zq {

// The latest run. The record survives an agent restart, so that the agent can refuse an outdated controller, answer a
// repeated Disarm, and report why the run ended.
struct LastRun {
  std::string run;
  std::uint64_t epoch = 0;
  std::vector<Uplink> uplinks;
  std::string ended;                 // why the run was released; empty = still active, or the agent died
  std::string by;                    // the caller that prepared (armed) the node for the run
  std::vector<std::string> earlier;  // previous runs on this node, oldest first
  std::string operator_name = {};    // name in the certificate of `by`; empty for local root
  bool disarmed = false;             // the controller ended the run and may set it up again

  [[nodiscard]] std::string to_string() const;  // "RUN of alice"
  // Returns the record `next`, with this run and the runs before it listed in its `earlier` field.
  [[nodiscard]] LastRun followed_by(LastRun next) const;
};

// An emergency stop by `zonequake halt`. No run may begin until it is lifted; the record is kept afterwards.
struct Halt {
  std::string why;
  std::string by;
  std::int64_t at_wall_ns = 0;
  bool is_lifted = false;
  // Returns "halted by alice at 2026-11-24T22:30:31.123Z: WHY".
  [[nodiscard]] std::string to_string() const;
};

// Each record is one file in the state directory. Reading returns nullopt if the file is missing or unreadable.
[[nodiscard]] std::optional<LastRun> read_last_run(const std::string& state_dir);
Status write_last_run(const std::string& state_dir, const LastRun& run, Durable durable);
[[nodiscard]] std::optional<Halt> read_last_halt(const std::string& state_dir);
// Writes the record durably.
Status write_last_halt(const std::string& state_dir, const Halt& halt);

// Creates the state directory (mode 0700) and locks it while the returned descriptor is open. Returns kRefused if
// another agent holds the lock.
Result<UniqueFd> lock_state_dir(const std::string& state_dir);

}  // namespace zq
