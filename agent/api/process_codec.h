// Converts process faults to and from protobuf. A round trip yields an equal value.
#pragma once

#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/base/process_action.h"

namespace zq {

using ProcessActions = google::protobuf::RepeatedPtrField<zonequake::ProcessAction>;

[[nodiscard]] zonequake::ProcessAction to_wire(const ProcessAction& action);
// Parses and validates actions on processes (kill, stop, pause and others). Errors are kInput.
Result<std::vector<ProcessAction>> read_process_actions(const ProcessActions& messages);

// Builds the reply to process actions. Its `done_mono_ns` is the time when the last undelayed action finished.
[[nodiscard]] zonequake::ProcessReply to_wire(const std::vector<ProcessResult>& results);

}  // namespace zq
