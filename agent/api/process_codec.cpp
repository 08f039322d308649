#include "agent/api/process_codec.h"

#include <algorithm>

namespace zq {
namespace {

constexpr int kMaxActions = 256;

Result<ProcessAction> read_action(const zonequake::ProcessAction& message) {
  const auto verb = find_process_verb(message.verb());
  if (!verb) {
    return fail(ErrorCode::kInput, "processes: verb '{}' is unknown", message.verb());
  }
  const bool on_unit = !message.unit().empty(), on_cgroup = !message.cgroup().empty();
  const ProcessVerbFacts& facts = facts_of(*verb);
  if (facts.on_disk == message.disk().empty() || (facts.only_on_disk() && (on_unit || on_cgroup))) {
    return fail(ErrorCode::kInput, "processes: verb '{}' has the wrong kind of target", facts.name);
  }
  const bool may_be_on_node = facts.only_on_disk() || *verb == ProcessVerb::kKill || *verb == ProcessVerb::kStart;
  if ((on_unit && on_cgroup) || (!on_cgroup && !message.pod().empty()) || (!on_unit && !on_cgroup && !may_be_on_node)) {
    return fail(
        ErrorCode::kInput,
        "processes: an action needs either a unit or a cgroup; only kill and start can apply to the whole node");
  }
  if (message.at_mono_ns() < 0) {
    return fail(ErrorCode::kInput, "processes: an action's time {} is before the node booted", message.at_mono_ns());
  }
  return ProcessAction{*verb,         message.unit(), message.cgroup(), mono_from_ns(message.at_mono_ns()),
                       message.pod(), message.disk()};
}

}  // namespace

zonequake::ProcessAction to_wire(const ProcessAction& action) {
  zonequake::ProcessAction message;
  message.set_verb(std::string(to_string(action.verb)));
  message.set_unit(action.unit);
  message.set_cgroup(action.cgroup);
  message.set_pod(action.pod);
  message.set_disk(action.disk);
  message.set_at_mono_ns(to_ns(action.at));
  return message;
}

Result<std::vector<ProcessAction>> read_process_actions(const ProcessActions& messages) {
  if (messages.size() > kMaxActions) {
    return fail(ErrorCode::kInput, "processes: {} actions exceed the limit of {}", messages.size(), kMaxActions);
  }
  std::vector<ProcessAction> actions;
  for (const auto& message : messages) {
    ZQ_TRY(auto action, read_action(message));
    actions.push_back(std::move(action));
  }
  return actions;
}

zonequake::ProcessReply to_wire(const std::vector<ProcessResult>& results) {
  zonequake::ProcessReply reply;
  for (const auto& result : results) {
    zonequake::ProcessResult& message = *reply.add_results();
    *message.mutable_action() = to_wire(result.action);
    message.set_began_mono_ns(to_ns(result.began));
    message.set_done_mono_ns(to_ns(result.done));
    message.set_error(result.error);
    message.set_processes(static_cast<std::uint32_t>(result.processes));
    if (result.action.at == MonoTime{}) {
      reply.set_done_mono_ns(std::max<std::int64_t>(reply.done_mono_ns(), to_ns(result.done)));
    }
  }
  return reply;
}

}  // namespace zq
