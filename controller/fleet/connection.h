// The connection of a FleetSession to one agent, and parallel RPCs to many agents. Private to controller/fleet.
#pragma once

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <functional>
#include <latch>
#include <memory>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "agent.grpc.pb.h"
#include "agent/os/thread.h"
#include "controller/fleet/agent_poller.h"
#include "controller/fleet/credentials.h"
#include "controller/fleet/session.h"
#include "controller/fleet/streams.h"

namespace zq {

// A unary RPC of agent.proto. Calls take serialised requests, so that many of them can share the same bytes.
template <class Reply>
struct Rpc {
  std::string_view name;
};
using RequestFor = std::function<grpc::ByteBuffer(std::size_t node)>;

struct CallOptions {
  Nanos timeout;                // see also fan_out_time()
  bool wait_for_ready = false;  // wait for an agent that is still starting, instead of failing
  std::stop_token stop = {};
  std::function<void()> meanwhile = nullptr;  // runs on the calling thread once the requests are sent
};

inline constexpr const char* kStopped = "stopped by the user";

struct FleetSession::Connection {
  std::string node;
  std::string address;
  const Connector* connector;
  std::string machine = {};           // the machine's boot ID, the same for every controller
  bool arming_drops_packets = false;  // true on kernels without the tcx BPF hook (before 6.6)
  bool may_be_armed = false;
  std::shared_ptr<grpc::Channel> channel = nullptr;
  std::unique_ptr<zonequake::Agent::Stub> stub = nullptr;  // null without a usable agent
  std::string unusable = {};                               // why the agent cannot be contacted
  std::unique_ptr<HeartbeatStream> heartbeat = nullptr;
  std::unique_ptr<ObserveStream> observe = nullptr;
  zonequake::QuerySet queries = {};               // the latest query set
  bool away = false;                              // disconnected; see AgentStreams::hang_up()
  bool dropped = false;                           // see AgentStreams::drop()
  bool awaited = false;                           // dropped until it returns; see AgentStreams::expect_return()
  std::unique_ptr<AgentPoller> poller = nullptr;  // while it is dropped

  void use(std::shared_ptr<grpc::Channel> opened) {
    stub = zonequake::Agent::NewStub(opened);
    channel = std::move(opened);
  }

  // Returns why the agent gets no calls.
  [[nodiscard]] Status check_callable() const {
    if (!unusable.empty()) return fail(ErrorCode::kInput, "{}", unusable);
    if (!stub) return fail(ErrorCode::kNotFound, "{} has no agent", node);
    if (dropped) return fail(ErrorCode::kUnavailable, "the agent of {} is lost", node);
    if (away) {
      return fail(ErrorCode::kUnavailable, "{} is disconnected from the controller by the run's faults", node);
    }
    return {};
  }

  [[nodiscard]] std::unexpected<Error> failure(const grpc::Status& status, const CallOptions& options) const {
    if (options.stop.stop_requested()) return fail(ErrorCode::kCancelled, "{}: {}", node, kStopped);
    if (status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
      return fail(ErrorCode::kTimeout, "the agent of {} at {} did not answer within {}", node, address,
                  format_duration(options.timeout));
    }
    return fail(code_of(status), "{}: {}{}", node, status.error_message(), connector->forwarding_failure(node));
  }

  // Returns the results of agents that have not been called, for call_some() to fill in.
  template <class Reply>
  static PerAgent<Reply> not_called(std::span<const Connection> agents) {
    PerAgent<Reply> results;
    for (const Connection& agent : agents) {
      const Status callable = agent.check_callable();
      results.emplace_back(callable ? fail(ErrorCode::kNotFound, "the agent of {} was not queried", agent.node)
                                    : std::unexpected(callable.error()));
    }
    return results;
  }

  // Calls an RPC on the agents of `nodes` in parallel, waits for them and replaces their `results`. `answered` is
  // called from gRPC's threads as each reply arrives.
  template <class Reply>
  static void call_some(std::span<const Connection> agents, std::span<const std::size_t> nodes, Rpc<Reply> rpc,
                        const RequestFor& request_for, CallOptions options, PerAgent<Reply>& results,
                        const ReplyCallback<Reply>& answered = nullptr) {
    struct Slot {
      grpc::ClientContext context;
      grpc::ByteBuffer request;
      Reply reply;
      grpc::Status status = grpc::Status::CANCELLED;
    };
    std::vector<Slot> slots(nodes.size());
    std::latch open(std::ssize(nodes));
    const std::string path = fmt::format("/{}/{}", zonequake::Agent::service_full_name(), rpc.name);
    options.timeout += fan_out_time(nodes.size());
    const gpr_timespec deadline =
        gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_nanos(options.timeout.count(), GPR_TIMESPAN));
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      const Connection& agent = agents[nodes[i]];
      if (!agent.check_callable() || options.stop.stop_requested()) {
        open.count_down();
        continue;
      }
      Slot& slot = slots[i];
      slot.request = request_for(nodes[i]);
      slot.context.set_deadline(deadline);
      slot.context.set_wait_for_ready(options.wait_for_ready);
      const auto done = [&, i](const grpc::Status& status) {
        slots[i].status = status;
        if (status.ok() && answered) answered(nodes[i], slots[i].reply);
        open.count_down();
      };
      grpc::TemplatedGenericStub<grpc::ByteBuffer, Reply>(agent.channel)
          .UnaryCall(&slot.context, path, {}, &slot.request, &slot.reply, done);
    }
    {
      const std::stop_callback give_up(options.stop, [&slots] {
        for (Slot& slot : slots) slot.context.TryCancel();
      });
      if (options.meanwhile) trap_exceptions(options.meanwhile);  // the slots must outlive the calls
      open.wait();
    }
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      const Connection& agent = agents[nodes[i]];
      if (slots[i].status.ok()) {
        results[nodes[i]] = std::move(slots[i].reply);
      } else if (agent.check_callable()) {
        results[nodes[i]] = agent.failure(slots[i].status, options);
      }
    }
  }

  // Like call_some(), for all agents or for those that `is_called` selects.
  template <class Reply>
  static PerAgent<Reply> call_all(std::span<const Connection> agents, Rpc<Reply> rpc, const RequestFor& request_for,
                                  const CallOptions& options,
                                  const std::function<bool(std::size_t)>& is_called = nullptr,
                                  const ReplyCallback<Reply>& answered = nullptr) {
    std::vector<std::size_t> nodes;
    for (std::size_t i = 0; i < agents.size(); ++i) {
      if (!is_called || is_called(i)) nodes.push_back(i);
    }
    PerAgent<Reply> results = not_called<Reply>(agents);
    call_some(agents, nodes, rpc, request_for, options, results, answered);
    return results;
  }

  // Ends one kind of stream on all agents. It cancels all streams before it waits for any.
  template <class Stream>
  static void end(std::vector<Connection>& agents, std::unique_ptr<Stream> Connection::* stream) {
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
