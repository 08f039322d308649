// What an agent keeps on disk of who held its node, and of who forbade it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/os/file.h"

namespace zq {

// What the agent remembers of its newest run across its own death: enough to refuse an outdated
// controller, to answer a repeated Disarm, and to say why a run ended.
struct LastRun {
  std::string run;
  std::uint64_t epoch = 0;
  std::vector<Uplink> uplinks;
  std::string ended;  // why the node let the run go; empty = it holds it, or the agent died then
  std::string by;     // who armed it
  std::vector<std::string> earlier;  // runs that held the node before, the newest last
  std::string operator_name =
      {};                 // The name in the certificate of `by`; empty for the node's root.
  bool disarmed = false;  // Its controller ended it, and may therefore arm it again.

  [[nodiscard]] std::string to_string() const;  // "RUN of alice"
  // The next, which remembers this one and those before it.
  [[nodiscard]] LastRun followed_by(LastRun next) const;
};

// Somebody has stopped everything: no run may begin before somebody lifts that. It is remembered afterwards.
struct Halt {
  std::string why;
  std::string by;
  std::int64_t at_wall_ns = 0;
  bool is_lifted = false;
  [[nodiscard]] std::string to_string()
      const;  // "halted by alice at 2026-11-24T22:30:31.123Z: WHY"
};

// Each has one file in the state directory. Nothing when there is none, or none that can be read.
[[nodiscard]] std::optional<LastRun> read_last_run(const std::string& state_dir);
Status write_last_run(const std::string& state_dir, const LastRun& run, Durable durable);
[[nodiscard]] std::optional<Halt> read_last_halt(const std::string& state_dir);
// Durable when it returns.
Status write_last_halt(const std::string& state_dir, const Halt& halt);

}  // namespace zq
