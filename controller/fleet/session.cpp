#include "controller/fleet/session.h"

#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>
#include <unistd.h>

#include <algorithm>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <set>
#include <stop_token>
#include <thread>
#include <utility>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/protocol.h"
#include "agent/base/capability.h"
#include "agent/os/unix_socket.h"
#include "controller/fleet/connection.h"
#include "controller/fleet/credentials.h"

namespace zq {
namespace {

constexpr Nanos kBeatInterval = std::chrono::milliseconds(250);
// The kernel's BPF verifier needs 0.1 s for our packet filter, and far longer on an emulated or busy machine.
constexpr Nanos kArmTimeout = std::chrono::seconds(60);
constexpr Nanos kAnswerTime = std::chrono::seconds(3);
constexpr Nanos kHealTimeout = std::chrono::seconds(3);
// Extra time for a throughput measurement, to connect and to drain the queues.
constexpr Nanos kThroughputAnswer = std::chrono::seconds(20);

template <class Request>
Request request_of(const zonequake::RunRef& run) {
  Request request;
  *request.mutable_run() = run;
  return request;
}

// Request selectors for Connection::call_all(): the same request for all nodes, or one for each node.
template <class Request>
auto to_all(Request request) {
  return [request = std::move(request)](std::size_t) { return &request; };
}
template <class Request>
auto to_each(const std::vector<Request>& requests) {
  return [&requests](std::size_t node) { return &requests[node]; };
}

// Returns whether the address is a Unix socket that does not exist.
bool lacks_socket(const std::string& address) {
  const auto path = unix_path(address);
  std::error_code error;
  return path &&
         std::filesystem::status(*path, error).type() == std::filesystem::file_type::not_found;
}

}  // namespace

class FleetSession::Streams final : public AgentStreams {
 public:
  explicit Streams(FleetSession& session) : session_(session), connections_(session.connections_) {}

  void hold() override {
    for (Connection& agent : connections_) {
      if (!agent.stub) continue;
      agent.heartbeat = start_beating(agent, std::make_unique<HeartbeatStream>(session_.run_));
    }
    beater_ = std::jthread([this](const std::stop_token& stop) {
      std::mutex mutex;
      std::condition_variable_any wake;
      while (!stop.stop_requested()) {
        {
          const std::lock_guard calling(calling_back_);
          for (Connection& agent : connections_) {
            if (agent.heartbeat && session_.decider_.are_fresh()) agent.heartbeat->beat();
          }
        }
        std::unique_lock lock(mutex);
        wake.wait_for(lock, stop, kBeatInterval, [] { return false; });
      }
    });
  }

  void release() override {
    if (beater_.joinable()) {
      beater_.request_stop();
      beater_.join();
    }
    Connection::end(connections_, &Connection::heartbeat);
  }

  void let_go(std::size_t node) override {
    if (connections_[node].heartbeat) connections_[node].heartbeat->cancel();
    session_.decider_.end_fault(node);
  }

  std::vector<AgentHealth> health() const override {
    session_.decider_.give(Nanos{0});
    std::vector<AgentHealth> result;
    result.reserve(connections_.size());
    for (const Connection& agent : connections_) {
      AgentHealth& one =
          result.emplace_back(agent.heartbeat ? agent.heartbeat->health() : AgentHealth{});
      if (agent.away) {
        one.last_reply.reset();
        one.error.reset();
      } else if (agent.observe && agent.observe->is_broken()) {
        const auto end = agent.observe->end();
        one.blind =
            end && !end->ok() ? end->error_message() : "cannot parse a message from the agent";
      }
    }
    return result;
  }

  std::optional<ClockEstimate> clock(std::size_t node) const override {
    const std::lock_guard calling(calling_back_);
    const auto& heartbeat = connections_[node].heartbeat;
    return heartbeat ? heartbeat->health().clock : std::nullopt;
  }

  void start_observing(std::vector<zonequake::ProbeSet> probes,
                       const ObservationSink& sink) override {
    sink_ = sink;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      Connection& agent = connections_[i];
      if (!agent.stub) continue;
      agent.probes = std::move(probes[i]);
      open_observations(i, /*resumes=*/false);
    }
  }

  void update_probes(const std::vector<zonequake::ProbeSet>& probes) override {
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      if (!connections_[i].observe ||
          google::protobuf::util::MessageDifferencer::Equals(connections_[i].probes, probes[i]))
        continue;
      connections_[i].probes = probes[i];
      connections_[i].observe->send(probes[i]);
    }
  }

  void stop_observing() override { Connection::end(connections_, &Connection::observe); }

  void hang_up(std::size_t node) override {
    auto goodbye = request_of<zonequake::ProbeSet>(session_.run_);
    goodbye.set_hangs_up(true);
    connections_[node].observe->send_last(std::move(goodbye));
  }

  Result<bool> has_hung_up(std::size_t node) override {
    Connection& agent = connections_[node];
    const auto end = agent.observe->end();
    if (!end) return false;
    if (!end->ok()) return fail(ErrorCode::kUnavailable, "{}", end->error_message());
    if (!std::exchange(agent.away, true)) agent.heartbeat->cancel();
    return true;
  }

  bool is_away(std::size_t node) const override { return connections_[node].away; }

  PerAgent<zonequake::HealReply> call_back(Nanos timeout) override {
    session_.decider_.give(timeout);
    std::set<std::size_t> called;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      Connection& agent = connections_[i];
      if (!agent.away) continue;
      // The old channel may have lost packets to the fault, and TCP would retransmit them only much later.
      const auto channel = session_.connector_->connect(agent.node, agent.address);
      if (!channel) continue;
      agent.stub = zonequake::Agent::NewStub(*channel);
      agent.away = false;
      called.insert(i);
    }
    const auto request = request_of<zonequake::HealRequest>(session_.run_);
    auto replies = Connection::call_all(
        connections_, &Stub::Heal,
        [&](std::size_t node) { return called.contains(node) ? &request : nullptr; }, timeout,
        /*patient=*/true);
    for (const std::size_t node : called) {
      Connection& agent = connections_[node];
      const ErrorCode code = replies[node] ? ErrorCode::kRefused : replies[node].error().code;
      if (code == ErrorCode::kTimeout || code == ErrorCode::kUnavailable) {
        agent.away = true;
        continue;
      }
      session_.decider_.end_fault(node);
      agent.heartbeat->wait_done();
      auto next =
          start_beating(agent, std::make_unique<HeartbeatStream>(session_.run_, *agent.heartbeat));
      {
        const std::lock_guard lock(calling_back_);
        std::swap(next, agent.heartbeat);
      }
      agent.observe->wait_done();
      open_observations(node, /*resumes=*/true);
    }
    return session_.noted("heal", std::move(replies));
  }

 private:
  static std::unique_ptr<HeartbeatStream> start_beating(const Connection& agent,
                                                        std::unique_ptr<HeartbeatStream> stream) {
    agent.stub->async()->Heartbeat(&stream->context(), stream.get());
    stream->start();
    return stream;
  }

  void open_observations(std::size_t node, bool resumes) {
    Connection& agent = connections_[node];
    agent.observe = std::make_unique<ObserveStream>(node, sink_);
    agent.stub->async()->Observe(&agent.observe->context(), agent.observe.get());
    agent.observe->start();
    zonequake::ProbeSet set = agent.probes;
    set.set_resumes(resumes);
    agent.observe->send(std::move(set));
  }

  FleetSession& session_;
  std::vector<Connection>& connections_;
  mutable std::mutex calling_back_;  // held while a heartbeat stream is replaced
  ObservationSink sink_;
  std::jthread beater_;
};

class FleetSession::Faults final : public FaultControl {
 public:
  explicit Faults(FleetSession& session) : session_(session), connections_(session.connections_) {}

  PerAgent<zonequake::ArmReply> arm(const std::vector<zonequake::ArmRequest>& requests,
                                    bool needs_all, const std::stop_token& stop) override {
    armed_ = true;
    PerAgent<zonequake::ArmReply> replies;
    for (const Connection& agent : connections_) {
      replies.emplace_back(fail(ErrorCode::kNotFound, "{} has no agent", agent.node));
    }
    const char* why_not = nullptr;
    const auto arm_one = [&](std::size_t node) {
      Connection& agent = connections_[node];
      if (stop.stop_requested()) why_not = kStopped;
      if (why_not != nullptr) {
        replies[node] = fail(ErrorCode::kCancelled, "{} was not armed: {}", agent.node, why_not);
        return;
      }
      agent.may_be_armed = true;
      replies[node] = agent.call_one(&Stub::Arm, requests[node], kArmTimeout, stop);
      if (needs_all && !replies[node])
        why_not = "skipped, because another node could not be prepared for the run";
    };

    // When several controllers compete for the same nodes, the one that arms the first node gets all of them. Sorting
    // makes that node independent of the order in their cluster files.
    std::map<std::pair<std::string, std::string>, std::size_t> ordered;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      if (connections_[i].stub) ordered[{connections_[i].machine, connections_[i].node}] = i;
    }
    std::vector<std::size_t> at_once, in_turn;
    for (const auto& [key, node] : ordered) {
      (connections_[node].arming_drops_packets ? in_turn : at_once).push_back(node);
    }
    if (needs_all && at_once.size() > 1) {
      arm_one(at_once.front());
      at_once.erase(at_once.begin());
    }
    if (why_not != nullptr || stop.stop_requested()) {
      for (const std::size_t node : at_once) arm_one(node);  // sends nothing; sets kCancelled
    } else {
      const std::set<std::size_t> requested(at_once.begin(), at_once.end());
      for (const std::size_t node : at_once) connections_[node].may_be_armed = true;
      auto together = Connection::call_all(
          connections_, &Stub::Arm,
          [&](std::size_t node) { return requested.contains(node) ? &requests[node] : nullptr; },
          kArmTimeout, false, stop);
      for (const std::size_t node : at_once) {
        replies[node] = std::move(together[node]);
        if (needs_all && !replies[node])
          why_not = "skipped, because another node could not be prepared for the run";
      }
    }
    // These nodes are armed one at a time, so that no two lose packets at the same time.
    for (const std::size_t node : in_turn) arm_one(node);
    return session_.noted("arm", std::move(replies));
  }

  PerAgent<zonequake::AddressMapReply> change_address_map(const AddressMapChange& change,
                                                          const std::string& hash,
                                                          Nanos timeout) override {
    zonequake::AddressMapRequest request = to_wire(change);
    *request.mutable_run() = session_.run_;
    request.set_address_map_hash(hash);
    return Connection::call_all(connections_, &Stub::ChangeAddressMap, to_all(std::move(request)),
                                timeout);
  }

  PerAgent<zonequake::LoadReply> load(const std::vector<zonequake::LoadRequest>& requests,
                                      Nanos timeout) override {
    session_.decider_.give(timeout);
    for (std::size_t i = 0; i < requests.size(); ++i) session_.decider_.begin_fault(i);
    return session_.noted(
        "load faults", Connection::call_all(connections_, &Stub::Load, to_each(requests), timeout));
  }

  PerAgent<zonequake::HealReply> heal() override {
    session_.decider_.give(kHealTimeout);
    auto replies = Connection::call_all(connections_, &Stub::Heal,
                                        to_all(request_of<zonequake::HealRequest>(session_.run_)),
                                        kHealTimeout);
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (replies[i] || !session_.has_agent(i)) session_.decider_.end_fault(i);
    }
    return session_.noted("heal", std::move(replies));
  }

  PerAgent<zonequake::DisarmReply> disarm(Nanos timeout) override {
    const auto request = request_of<zonequake::DisarmRequest>(session_.run_);
    std::vector<bool> in_turn(connections_.size());
    const auto drops_packets = [](const Connection& agent) {
      return agent.arming_drops_packets && agent.may_be_armed;
    };
    if (std::ranges::any_of(connections_, drops_packets)) {
      // An agent that does not answer the heal is disarmed in the parallel call, so that it does not delay the others.
      const auto healed = heal();
      for (std::size_t i = 0; i < healed.size(); ++i) {
        in_turn[i] = drops_packets(connections_[i]) && healed[i].has_value();
      }
    }
    auto replies = Connection::call_all(
        connections_, &Stub::Disarm,
        [&](std::size_t node) { return in_turn[node] ? nullptr : &request; }, timeout);
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      if (in_turn[i]) {
        replies[i] = connections_[i].call_one(&Stub::Disarm, request, timeout);
      }
      connections_[i].may_be_armed = false;
    }
    armed_ = false;
    return session_.noted("disarm", std::move(replies));
  }

  bool may_be_faulty() const override { return session_.decider_.are_needed(); }
  bool may_be_armed() const override { return armed_; }

 private:
  FleetSession& session_;
  std::vector<Connection>& connections_;
  bool armed_ = false;
};

class FleetSession::Meters final : public FaultMeters {
 public:
  explicit Meters(FleetSession& session)
      : session_(session), connections_(session.connections_), nodes_(session.cluster_) {}

  PathSnapshot measure_paths(Nanos timeout, std::optional<std::uint32_t> begins_stage) override {
    auto request = request_of<zonequake::PathsRequest>(session_.run_);
    request.set_begin_stage(begins_stage.has_value());
    request.set_stage(begins_stage.value_or(0));
    const auto replies =
        Connection::call_all(connections_, &Stub::MeasurePaths, to_all(request), timeout);
    PathSnapshot snapshot;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (!replies[i]) continue;
      const ClockEstimate known = session_.streams().clock(i).value_or(ClockEstimate{});
      snapshot.add(nodes_, static_cast<NodeId>(i), *replies[i],
                   mono_from_ns(replies[i]->at_mono_ns()) - known.offset, known);
    }
    return snapshot;
  }

  PerAgent<double> measure_throughput(const std::map<std::size_t, IpAddress>& targets, Nanos length,
                                      const std::stop_token& stop) override {
    std::map<std::size_t, zonequake::ThroughputRequest> requests;
    for (const auto& [node, address] : targets) {
      auto& request = requests[node] = request_of<zonequake::ThroughputRequest>(session_.run_);
      request.set_address(to_wire(address));
      request.set_milliseconds(static_cast<std::uint32_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(length).count()));
    }
    const auto to_chosen = [&](std::size_t node) {
      const auto found = requests.find(node);
      return found == requests.end() ? nullptr : &found->second;
    };
    PerAgent<double> results;
    for (const auto& reply :
         Connection::call_all(connections_, &Stub::MeasureThroughput, to_chosen,
                              length + kThroughputAnswer, /*patient=*/false, stop)) {
      if (!reply) {
        results.emplace_back(tl::unexpected(reply.error()));
      } else if (reply->took_ns() <= 0) {
        results.emplace_back(fail(ErrorCode::kUnavailable, "no data was sent"));
      } else {
        results.emplace_back(static_cast<double>(reply->bytes()) * 8e9 /
                             static_cast<double>(reply->took_ns()));
      }
    }
    return results;
  }

  PerAgent<zonequake::EvidenceReply> read_evidence(Nanos timeout) override {
    return Connection::call_all(connections_, &Stub::ReadEvidence,
                                to_all(request_of<zonequake::EvidenceRequest>(session_.run_)),
                                timeout);
  }

  PerAgent<zonequake::ProcessReply> read_process_results(Nanos timeout) override {
    return Connection::call_all(connections_, &Stub::ControlProcesses,
                                to_all(request_of<zonequake::ProcessRequest>(session_.run_)),
                                timeout);
  }

 private:
  FleetSession& session_;
  std::vector<Connection>& connections_;
  const NodeIndex nodes_;
};

FleetSession::FleetSession(const Cluster& cluster, const std::vector<std::string>& addresses,
                           const std::string& name)
    : cluster_(cluster),
      audit_(audit_path()),
      connector_(std::make_unique<Connector>(cluster, addresses)),
      streams_(std::make_unique<Streams>(*this)),
      faults_(std::make_unique<Faults>(*this)),
      meters_(std::make_unique<Meters>(*this)) {
  // The session name is unique across controllers and restarts, so that an agent can distinguish sessions.
  const std::int64_t now = wall_now_ns();
  run_.set_run(fmt::format("{}-{}-{}", name, ::getpid(), now));
  run_.set_epoch(static_cast<std::uint64_t>(now));
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    Connection& agent = connections_.emplace_back(Connection{
        .node = cluster.nodes[i].name, .address = addresses[i], .connector = connector_.get()});
    if (agent.address.empty()) continue;
    if (const auto channel = connector_->connect(agent.node, agent.address)) {
      agent.stub = zonequake::Agent::NewStub(*channel);
    } else {
      agent.unusable = channel.error().message;
    }
  }
}

template <class Reply>
PerAgent<Reply> FleetSession::noted(std::string_view what, PerAgent<Reply> replies) const {
  std::size_t obeyed = 0, requested = 0;
  std::string why_not;
  for (const Result<Reply>& reply : replies) {
    if (!reply && reply.error().code == ErrorCode::kNotFound) continue;  // no agent
    ++requested;
    if (reply) ++obeyed;
    if (!reply && why_not.empty()) why_not = "; " + reply.error().message;
  }
  note(what, fmt::format("done on {} of {} nodes{}", obeyed, requested, why_not));
  return replies;
}

void FleetSession::note(std::string_view what, std::string_view came_of_it) const {
  audit_.add({.who = user_at_host(), .what = what, .run = run_.run(), .came_of_it = came_of_it});
}

FleetSession::~FleetSession() { close(); }

Result<ControlPath> FleetSession::control_path() const { return connector_->control_path(); }

bool FleetSession::has_agent(std::size_t node) const { return connections_[node].stub != nullptr; }

std::vector<NodeDiagnosis> FleetSession::describe(Nanos timeout, std::chrono::milliseconds listen) {
  zonequake::DescribeRequest request;
  request.set_listen_ms(static_cast<std::uint32_t>(listen.count()));
  request.set_protocol(kProtocol);
  for (const Node& node : cluster_.nodes) {
    for (const bool v4 : {true, false}) {
      if (const auto address = node.host(v4)) request.add_peers(to_wire(*address));
    }
  }
  std::vector<std::string> addresses;
  std::vector<bool> absent;  // agents without a socket, which are not worth waiting for
  for (const Connection& agent : connections_) {
    addresses.push_back(agent.address);
    absent.push_back(lacks_socket(agent.address));
  }
  const auto to_present = [&](std::size_t node) { return absent[node] ? nullptr : &request; };
  auto replies =
      Connection::call_all(connections_, &Stub::Describe, to_present, timeout, /*patient=*/true);
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (absent[i]) {
      replies[i] =
          fail(ErrorCode::kUnavailable, "cannot reach the agent of {}: there is no socket {}",
               connections_[i].node, *unix_path(addresses[i]));
    } else if (replies[i]) {
      if (Status trusted = check_listener(addresses[i]); !trusted) {
        replies[i] = tl::unexpected(std::move(trusted).error());
      }
    } else if (replies[i].error().code == ErrorCode::kTimeout && !unix_path(addresses[i])) {
      // A call without wait-for-ready reports why the connection fails, such as a rejected certificate.
      replies[i] = connections_[i].call_one(&Stub::Describe, request, kAnswerTime);
    }
  }
  auto nodes = diagnose(cluster_, addresses, std::move(replies));
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    connections_[i].machine = nodes[i].reply.boot_id();
    connections_[i].arming_drops_packets = std::ranges::any_of(
        nodes[i].reply.capabilities(),
        [](const auto& one) { return one.name() == capability::kTcx && !one.present(); });
  }
  return nodes;
}

PerAgent<zonequake::LookUpReply> FleetSession::look_up(
    const std::vector<std::vector<std::string>>& names, Nanos timeout) {
  std::vector<zonequake::LookUpRequest> requests(names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    *requests[i].mutable_names() = {names[i].begin(), names[i].end()};
    requests[i].set_timeout_ms(static_cast<std::uint32_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()));
  }
  const auto to_users = [&](std::size_t node) {
    return names[node].empty() ? nullptr : &requests[node];
  };
  return Connection::call_all(connections_, &Stub::LookUp, to_users, timeout + kAnswerTime);
}

PerAgent<zonequake::HaltReply> FleetSession::halt(const std::string& why,
                                                  const Answered<zonequake::HaltReply>& answered) {
  zonequake::HaltRequest request;
  request.set_why(why);
  return noted(
      "halt: " + why,
      Connection::call_all(connections_, &Stub::Halt, to_all(std::move(request)),
                           FaultControl::kDisarmTimeout, /*patient=*/false, /*stop=*/{}, answered));
}

PerAgent<zonequake::ResumeReply> FleetSession::resume(const std::string& why) {
  zonequake::ResumeRequest request;
  request.set_why(why);
  return noted("resume: " + why, Connection::call_all(connections_, &Stub::Resume,
                                                      to_all(std::move(request)), kHealTimeout));
}

}  // namespace zq
