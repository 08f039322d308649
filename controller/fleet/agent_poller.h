// Keeps calling an agent that its session has lost. Private to controller/fleet.
#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "agent.grpc.pb.h"
#include "agent/base/mutex.h"
#include "agent/os/thread.h"
#include "controller/fleet/fleet.h"

namespace zq {

// Whenever the agent answers, a thread looks for a halt, and disarms the node if it still holds the run. Thread-safe.
class AgentPoller {
 public:
  // Opens a new connection to the agent. It is called on the poller's thread.
  using Connect = std::function<Result<std::shared_ptr<grpc::Channel>>()>;
  struct Armed {
    std::shared_ptr<grpc::Channel> channel;
    RejoinedAgent agent;
  };

  // With `arming`, it also arms the node again, and then stops calling.
  AgentPoller(Connect connect, zonequake::RunRef run, std::optional<zonequake::ArmRequest> arming);

  // Fails with the reason why the node is not armed. That is kCancelled if a user has halted it.
  [[nodiscard]] Result<Armed> result() const;

 private:
  void keep_calling(const std::stop_token& stop);
  // Fails with kUnavailable if the channel is not worth another attempt.
  [[nodiscard]] Result<Armed> call(const std::shared_ptr<grpc::Channel>& channel, const std::stop_token& stop) const;

  const Connect connect_;
  const zonequake::RunRef run_;
  const std::optional<zonequake::ArmRequest> arming_;
  mutable Mutex mutex_;
  Result<Armed> result_ ZQ_GUARDED_BY(mutex_) = fail(ErrorCode::kUnavailable, "no answer");
  Thread thread_;  // declared last, because it uses the other members
};

}  // namespace zq
