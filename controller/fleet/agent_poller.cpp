#include "controller/fleet/agent_poller.h"

#include <utility>

#include "agent/api/protocol.h"
#include "agent/os/clocks.h"
#include "controller/fleet/streams.h"

namespace zq {
namespace {

using AgentStub = zonequake::Agent::Stub;

constexpr Nanos kLostAgentPause = std::chrono::milliseconds(250);
// A connection is replaced after this time, because TCP's pauses between its attempts double.
constexpr Nanos kLostAgentTimeout = std::chrono::seconds(2);

template <class Request, class Reply>
Result<Reply> call_lost_agent(AgentStub& stub,
                              grpc::Status (AgentStub::*method)(grpc::ClientContext*, const Request&, Reply*),
                              const Request& request, Nanos timeout, const std::stop_token& stop) {
  grpc::ClientContext context;
  context.set_wait_for_ready(true);
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  const std::stop_callback cancel(stop, [&context] { context.TryCancel(); });
  Reply reply;
  const grpc::Status status = (stub.*method)(&context, request, &reply);
  if (status.ok()) return reply;
  if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) return fail(ErrorCode::kUnavailable, "no answer");
  return fail(code_of(status), "{}", status.error_message());
}

}  // namespace

AgentPoller::AgentPoller(Connect connect, zonequake::RunRef run, std::optional<zonequake::ArmRequest> arming)
    : connect_(std::move(connect)),
      run_(std::move(run)),
      arming_(std::move(arming)),
      thread_([this](const std::stop_token& stop) { keep_calling(stop); }) {}

Result<AgentPoller::Armed> AgentPoller::result() const {
  const MutexLock lock(mutex_);
  return result_;
}

void AgentPoller::keep_calling(const std::stop_token& stop) {
  Result<std::shared_ptr<grpc::Channel>> channel = connect_();
  do {
    const Result<Armed> armed =
        channel.and_then([&](const std::shared_ptr<grpc::Channel>& opened) { return call(opened, stop); });
    {
      const MutexLock lock(mutex_);
      result_ = armed;
    }
    if (armed || armed.error().code == ErrorCode::kCancelled) return;
    if (!channel || armed.error().code == ErrorCode::kUnavailable) channel = connect_();
  } while (sleep_unless_stopped(kLostAgentPause, stop));
}

Result<AgentPoller::Armed> AgentPoller::call(const std::shared_ptr<grpc::Channel>& channel,
                                             const std::stop_token& stop) const {
  AgentStub stub(channel);
  zonequake::DescribeRequest describe;
  describe.set_protocol(kProtocol);
  describe.set_brief(true);
  ZQ_TRY(const zonequake::DescribeReply node,
         call_lost_agent(stub, &AgentStub::Describe, describe, kLostAgentTimeout, stop));
  if (!node.halted().empty()) return fail(ErrorCode::kCancelled, "node {} was {}", node.node(), node.halted());
  // If only the connection broke, the agent would keep its faults until its orphan timeout.
  if (node.holder_run() == run_.run()) {
    zonequake::DisarmRequest disarm;
    *disarm.mutable_run() = run_;
    ZQ_RETURN_IF_ERROR(call_lost_agent(stub, &AgentStub::Disarm, disarm, FaultControl::kDisarmTimeout, stop));
  }
  if (!arming_) return fail(ErrorCode::kRefused, "the run goes on without this agent");
  ZQ_TRY(const zonequake::ArmReply reply,
         call_lost_agent(stub, &AgentStub::Arm, *arming_, FaultControl::kArmTimeout, stop));
  return Armed{channel, {.boot_id = node.boot_id(), .dump = reply.dump()}};
}

}  // namespace zq
