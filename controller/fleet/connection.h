// The connection of a FleetSession to one agent, and parallel RPCs to many agents. Private to controller/fleet.
#pragma once

#include <grpcpp/grpcpp.h>

#include <functional>
#include <latch>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "agent.grpc.pb.h"
#include "controller/fleet/credentials.h"
#include "controller/fleet/session.h"
#include "controller/fleet/streams.h"

namespace zq {

using Stub = zonequake::Agent::StubInterface::async_interface;
template <class Request, class Reply>
using Call = void (Stub::*)(grpc::ClientContext*, const Request*, Reply*,
                            std::function<void(grpc::Status)>);

inline constexpr const char* kStopped = "stopped by the user";

struct FleetSession::Connection {
  std::string node;
  std::string address;
  const Connector* connector;
  std::string machine = {};           // the machine's boot ID, the same for every controller
  bool arming_drops_packets = false;  // true on kernels without the tcx BPF hook (before 6.6)
  bool may_be_armed = false;
  std::unique_ptr<zonequake::Agent::Stub> stub = nullptr;  // null without a usable agent
  std::string unusable = {};                               // why the agent cannot be contacted
  std::unique_ptr<HeartbeatStream> heartbeat = nullptr;
  std::unique_ptr<ObserveStream> observe = nullptr;
  zonequake::ProbeSet probes = {};  // the latest probe set
  bool away = false;                // disconnected; see AgentStreams::hang_up()

  // Calls an RPC on all agents in parallel and waits for the results. `request_for` returns a node's request, or null
  // to skip the node. With `patient`, a call waits up to the timeout for an agent that is still starting, instead of
  // failing at once. `answered` is called from gRPC's threads as each reply arrives.
  template <class Request, class Reply>
  static PerAgent<Reply> call_all(std::span<const Connection> agents, Call<Request, Reply> call,
                                  const auto& request_for, Nanos timeout,
                                  bool wait_for_ready = false, const std::stop_token& stop = {},
                                  const Answered<Reply>& answered = nullptr) {
    struct Slot {
      grpc::ClientContext context;
      const Request* request = nullptr;
      Reply reply;
      grpc::Status status;
    };
    std::vector<Slot> slots(agents.size());
    std::latch open(static_cast<std::ptrdiff_t>(agents.size()));
    const gpr_timespec deadline = gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                                               gpr_time_from_nanos(timeout.count(), GPR_TIMESPAN));
    for (std::size_t i = 0; i < agents.size(); ++i) {
      Slot& slot = slots[i];
      if (agents[i].stub && !agents[i].away) slot.request = request_for(i);
      if (slot.request == nullptr) {
        open.count_down();
        continue;
      }
      slot.context.set_deadline(deadline);
      slot.context.set_wait_for_ready(wait_for_ready);
      (agents[i].stub->async()->*call)(&slot.context, slot.request, &slot.reply,
                                       [&, i](const grpc::Status& status) {
                                         slots[i].status = status;
                                         if (status.ok() && answered) answered(i, slots[i].reply);
                                         open.count_down();
                                       });
    }
    {
      const std::stop_callback give_up(stop, [&slots] {
        for (Slot& slot : slots) slot.context.TryCancel();
      });
      open.wait();
    }
    PerAgent<Reply> results;
    results.reserve(agents.size());
    for (std::size_t i = 0; i < agents.size(); ++i) {
      const std::string& node = agents[i].node;
      const grpc::Status& status = slots[i].status;
      if (!agents[i].unusable.empty()) {
        results.emplace_back(fail(ErrorCode::kInput, "{}", agents[i].unusable));
      } else if (agents[i].away) {
        results.emplace_back(fail(ErrorCode::kUnavailable,
                                  "{} is disconnected from the controller by the run's faults",
                                  node));
      } else if (slots[i].request == nullptr) {
        results.emplace_back(
            fail(ErrorCode::kNotFound, "{} has no agent, or its agent was not queried", node));
      } else if (status.ok()) {
        results.emplace_back(std::move(slots[i].reply));
      } else if (stop.stop_requested()) {
        results.emplace_back(fail(ErrorCode::kCancelled, "{}: {}", node, kStopped));
      } else if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
        results.emplace_back(fail(ErrorCode::kTimeout,
                                  "the agent of {} at {} did not answer within {}", node,
                                  agents[i].address, format_duration(timeout)));
      } else {
        results.emplace_back(fail(code_of(status), "{}: {}{}", node, status.error_message(),
                                  agents[i].connector->forwarding_failure(node)));
      }
    }
    return results;
  }

  template <class Request, class Reply>
  Result<Reply> call_one(Call<Request, Reply> call, const Request& request, Nanos timeout,
                         const std::stop_token& stop = {}) const {
    const auto to_it = [&request](std::size_t) { return &request; };
    return std::move(
        call_all(std::span(this, 1), call, to_it, timeout, /*patient=*/false, stop).front());
  }

  // Ends one kind of stream on all agents. It cancels all streams before it waits for any.
  template <class Stream>
  static void end(std::vector<Connection>& agents, std::unique_ptr<Stream> Connection::*stream) {
    for (Connection& agent : agents) {
      if (agent.*stream) (agent.*stream)->cancel();
    }
    for (Connection& agent : agents) {
      if (agent.*stream) (agent.*stream)->wait_done();
      (agent.*stream).reset();
    }
  }
};

}  // namespace zq
