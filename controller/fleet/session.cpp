#include "controller/fleet/session.h"

#include <fmt/format.h>
#include <google/protobuf/util/message_differencer.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <future>
#include <set>
#include <stop_token>
#include <utility>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/arm_codec.h"
#include "agent/api/protocol.h"
#include "agent/base/capability.h"
#include "agent/base/mutex.h"
#include "agent/os/clocks.h"
#include "agent/os/shortage.h"
#include "agent/os/thread.h"
#include "agent/os/unix_socket.h"
#include "controller/fleet/batches.h"
#include "controller/fleet/connection.h"
#include "controller/fleet/credentials.h"
#include "controller/verify/boot.h"

namespace zq {
namespace {

constexpr Rpc<zonequake::DescribeReply> kDescribe{"Describe"};
constexpr Rpc<zonequake::LookUpReply> kLookUp{"LookUp"};
constexpr Rpc<zonequake::ArmReply> kArm{"Arm"};
constexpr Rpc<zonequake::AddressMapReply> kChangeAddressMap{"ChangeAddressMap"};
constexpr Rpc<zonequake::LoadReply> kLoad{"Load"};
constexpr Rpc<zonequake::PathsReply> kMeasurePaths{"MeasurePaths"};
constexpr Rpc<zonequake::ThroughputReply> kMeasureThroughput{"MeasureThroughput"};
constexpr Rpc<zonequake::ConnectionsReply> kReadConnections{"ReadConnections"};
constexpr Rpc<zonequake::EvidenceReply> kReadEvidence{"ReadEvidence"};
constexpr Rpc<zonequake::HealReply> kHeal{"Heal"};
constexpr Rpc<zonequake::DisarmReply> kDisarm{"Disarm"};
constexpr Rpc<zonequake::ProcessReply> kControlProcesses{"ControlProcesses"};
constexpr Rpc<zonequake::FollowLogsReply> kFollowLogs{"FollowLogs"};
constexpr Rpc<zonequake::LogsReply> kReadLogs{"ReadLogs"};
constexpr Rpc<zonequake::HaltReply> kHalt{"Halt"};
constexpr Rpc<zonequake::ResumeReply> kResume{"Resume"};

// A large fleet's heartbeats go out in this many steps. In one burst they would queue, which spoils the clock
// estimates.
constexpr std::size_t kBeatSteps = 200;
// A round of heartbeats starts this long after the agents have read the path counters that it fetches.
constexpr Nanos kCountingTime = std::chrono::milliseconds(50);
// The first heartbeats are sent back to back: at most this many to one agent, and to all together.
constexpr std::size_t kFirstExchanges = 8;
constexpr std::size_t kAllFirstExchanges = 4000;
constexpr std::size_t kMostPeers = 250;
// TLS copies the address map for each request, so this bounds the memory that arming needs.
constexpr std::size_t kArmBatch = 1000;
// The controller's CPU time for a TLS connection is about half of this.
constexpr Nanos kConnectTime = std::chrono::milliseconds(8);
constexpr Nanos kAnswerTime = std::chrono::seconds(3);
constexpr Nanos kHealTimeout = std::chrono::seconds(3);
// Extra time for a throughput measurement, to connect and to drain the queues.
constexpr Nanos kThroughputAnswer = std::chrono::seconds(20);
// A testbed's agents share this machine's CPUs and its kernel's lock for network devices, so they take turns to test
// their capabilities and to attach or detach the gate. The usual timeouts suffice for this many.
constexpr std::ptrdiff_t kLocalAtOnce = 16;
constexpr Nanos kLocalTurn = std::chrono::milliseconds(500);

// Returns the extra time that a testbed's agents need for such a call to all of them.
Nanos local_queueing(const Cluster& cluster) {
  if (!cluster.testbed) return {};
  return std::max<std::ptrdiff_t>(0, std::ssize(cluster.nodes) - kLocalAtOnce) * kLocalTurn;
}

template <class Request>
Request request_of(const zonequake::RunRef& run) {
  Request request;
  *request.mutable_run() = run;
  return request;
}

// Joins serialised messages without copying them. The receiver reads them as one merged message.
grpc::ByteBuffer buffer_of(std::initializer_list<grpc::Slice> parts) { return {parts.begin(), parts.size()}; }

// The same request for all nodes, or one for each node.
RequestFor to_all(const google::protobuf::Message& request) {
  return [bytes = buffer_of({request.SerializeAsString()})](std::size_t) { return bytes; };
}
RequestFor to_each(const auto& requests) {
  return [&requests](std::size_t node) { return buffer_of({requests.at(node).SerializeAsString()}); };
}

// Returns whether the address is a Unix socket that does not exist.
bool lacks_socket(const std::string& address) {
  const auto path = unix_path(address);
  std::error_code error;
  return path && std::filesystem::status(*path, error).type() == std::filesystem::file_type::not_found;
}

zonequake::DescribeRequest describe_request(const Cluster& cluster, std::chrono::milliseconds listen) {
  zonequake::DescribeRequest request;
  request.set_listen_ms(static_cast<std::uint32_t>(listen.count()));
  request.set_protocol(kProtocol);
  // A large cluster sends a sample from every zone. Arming checks the routes to all addresses.
  const std::size_t stride = 1 + cluster.nodes.size() / kMostPeers;
  std::map<std::string, std::size_t> in_zone;
  for (const Node& node : cluster.nodes) {
    if (in_zone[node.zone]++ % stride != 0) continue;
    for (const bool v4 : {true, false}) {
      if (const auto address = node.host(v4)) request.add_peers(to_wire(*address));
    }
  }
  for (const Exemption& exemption : cluster.exempt) {
    if (!exemption.prefix && exemption.protocol != "udp") request.add_exempt_ports(exemption.port);
  }
  std::set<std::string> units;
  for (const BootUnit& unit : boot_units(cluster, {})) units.insert(unit.name);
  for (const std::string& unit : units) request.add_units(unit);
  return request;
}

// Explains the failure of a first call over TCP, if the agent accepted the connection and then ended it. gRPC has one
// status code for all connection failures, and drops the TLS alert.
void explain_rejection(Error& error) {
  const auto says = [&error](const char* text) { return error.message.find(text) != std::string::npos; };
  if (error.code != ErrorCode::kUnavailable) return;
  if (!says("Socket closed") && !says("reset by peer") && !says("Broken pipe") && !says("handshake failed")) return;
  error.code = ErrorCode::kRefused;
  error.message +=
      "; the TLS handshake failed: check the clocks of both machines, and that both certificates are valid and from "
      "one CA";
}

}  // namespace

class FleetSession::Streams final : public AgentStreams {
 public:
  explicit Streams(FleetSession& session) : session_(session), connections_(session.connections_) {}

  void hold() override {
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      Connection& agent = connections_[i];
      if (!agent.stub) continue;
      agent.heartbeat = start_beating(agent, std::make_unique<HeartbeatStream>(settings_of(i)));
      // Planning needs a reply of every agent, and should not wait for a slow round.
      if (settings_of(i).first_exchanges == 0) agent.heartbeat->beat();
    }
    beater_ = Thread([this](const std::stop_token& stop) { send_heartbeats(stop); });
  }

  void release() override {
    if (beater_.joinable()) {
      beater_.request_stop();
      beater_.join();
    }
    if (connections_.size() < kLargeFleet) return Connection::end(connections_, &Connection::heartbeat);
    // Closing thousands of connections takes seconds, in which the run can be judged.
    closer_ = Thread([open = std::exchange(connections_, {})]() mutable {
      Connection::end(open, &Connection::heartbeat);
      open.clear();
    });
  }

  void let_go(std::size_t node) override {
    if (connections_[node].heartbeat) connections_[node].heartbeat->cancel();
    session_.life_signs_.end_fault(node);
  }

  void drop(std::size_t node) override { begin_polling(node, std::nullopt); }

  void expect_return(std::size_t node) override {
    zonequake::ArmRequest& own = session_.arming_.own[node];
    own.set_rejoins(own.rejoins() + 1);
    zonequake::ArmRequest request = session_.arming_.common;
    request.MergeFrom(own);
    connections_[node].awaited = true;
    begin_polling(node, std::move(request));
  }

  Result<RejoinedAgent> rejoin(std::size_t node, const zonequake::QuerySet& queries) override {
    Connection& agent = connections_[node];
    ZQ_TRY(const AgentPoller::Armed armed, agent.poller->result());
    if (agent.channel != armed.channel) {
      agent.use(armed.channel);
      if (agent.observe) agent.observe->wait_done();  // its last batches need the old clock
      agent.heartbeat->wait_done();
      replace_heartbeat(agent, std::make_unique<HeartbeatStream>(settings_of(node)));
    }
    const AgentHealth health = agent.heartbeat->health();
    if (!health.clock && !health.error) return fail(ErrorCode::kUnavailable, "no reply to a heartbeat");
    agent.poller.reset();
    agent.dropped = false;
    agent.awaited = false;
    agent.queries = queries;
    open_observations(node, /*resumes=*/false);
    return armed.agent;
  }

  std::vector<AgentHealth> health() const override {
    session_.life_signs_.give(Nanos{0});
    std::vector<AgentHealth> result;
    result.reserve(connections_.size());
    for (const Connection& agent : connections_) {
      AgentHealth& health = result.emplace_back(agent.heartbeat ? agent.heartbeat->health() : AgentHealth{});
      if (agent.away || agent.awaited) {
        health.last_reply.reset();
        health.error.reset();
      } else if (agent.observe && agent.observe->is_broken()) {
        const auto end = agent.observe->end();
        health.blind = end && !end->ok() ? end->error_message() : "cannot parse a message from the agent";
      }
      if (!agent.poller) continue;
      const auto polled = agent.poller->result();
      if (!polled && polled.error().code == ErrorCode::kCancelled) health.error = polled.error();
    }
    return result;
  }

  std::optional<ClockEstimate> clock(std::size_t node) const override {
    const MutexLock lock(heartbeat_mutex_);
    const auto& heartbeat = connections_[node].heartbeat;
    return heartbeat ? heartbeat->health().clock : std::nullopt;
  }

  void start_observing(std::vector<zonequake::QuerySet> queries, const ObservationSink& sink) override {
    sink_ = sink;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      Connection& agent = connections_[i];
      if (!agent.stub) continue;
      agent.queries = std::move(queries[i]);
      if (connections_.size() < kLargeFleet || !agent.queries.queries().empty())
        open_observations(i, /*resumes=*/false);
    }
  }

  void update_queries(std::size_t node, const zonequake::QuerySet& queries) override {
    Connection& agent = connections_[node];
    if (!sink_ || !agent.stub || agent.dropped ||
        google::protobuf::util::MessageDifferencer::Equals(agent.queries, queries))
      return;
    agent.queries = queries;
    if (agent.observe) {
      agent.observe->send(agent.queries);
    } else {
      open_observations(node, /*resumes=*/false);
    }
  }

  void stop_observing() override {
    Connection::end(connections_, &Connection::observe);
    sink_ = nullptr;
  }

  void hang_up(std::size_t node) override {
    if (!connections_[node].observe) open_observations(node, /*resumes=*/false);
    auto goodbye = request_of<zonequake::QuerySet>(session_.run_);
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

  bool is_away(std::size_t node) const override { return connections_[node].away || connections_[node].awaited; }

  PerAgent<zonequake::HealReply> call_back(Nanos timeout) override {
    session_.life_signs_.give(timeout);
    std::set<std::size_t> called;
    for (std::size_t i = 0; i < connections_.size(); ++i) {
      Connection& agent = connections_[i];
      if (!agent.away) continue;
      // The old channel may have lost packets to the fault, and TCP would retransmit them only much later.
      const auto channel = session_.connector_->connect(agent.node, agent.address);
      if (!channel) continue;
      agent.use(*channel);
      agent.away = false;
      called.insert(i);
    }
    auto replies = Connection::call_all(connections_, kHeal, to_all(request_of<zonequake::HealRequest>(session_.run_)),
                                        {.timeout = timeout, .wait_for_ready = true},
                                        [&](std::size_t node) { return called.contains(node); });
    for (const std::size_t node : called) {
      Connection& agent = connections_[node];
      if (!replies[node] && means_agent_is_lost(replies[node].error())) {
        agent.away = true;
        continue;
      }
      session_.life_signs_.end_fault(node);
      agent.heartbeat->wait_done();
      replace_heartbeat(agent, std::make_unique<HeartbeatStream>(settings_of(node), *agent.heartbeat));
      agent.observe->wait_done();
      open_observations(node, /*resumes=*/true);
    }
    return session_.noted("heal", std::move(replies));
  }

 private:
  void begin_polling(std::size_t node, std::optional<zonequake::ArmRequest> arming) {
    let_go(node);
    Connection& agent = connections_[node];
    agent.dropped = true;
    if (agent.observe) agent.observe->cancel();
    const auto connect = std::bind_front(&Connector::connect, session_.connector_.get(), agent.node, agent.address);
    agent.poller = std::make_unique<AgentPoller>(connect, session_.run_, std::move(arming));
  }

  // The previous stream must be done.
  void replace_heartbeat(Connection& agent, std::unique_ptr<HeartbeatStream> stream) {
    auto next = start_beating(agent, std::move(stream));
    const MutexLock lock(heartbeat_mutex_);
    std::swap(next, agent.heartbeat);
  }

  void send_heartbeats(const std::stop_token& stop) {
    const std::size_t nodes = connections_.size();
    const std::size_t steps = nodes < kLargeFleet ? 1 : kBeatSteps;
    const Nanos interval = beat_interval(nodes);
    const Nanos each = (interval - 2 * kCountingTime) / int{kBeatSteps};
    MonoTime round = session_.pushed_ ? session_.pushed_->origin() + kCountingTime : mono_now();
    for (;; round += interval) {
      round += (mono_now() - round) / interval * interval;  // skips the rounds of a stall
      for (std::size_t step = 0; step < steps; ++step) {
        if (!sleep_unless_stopped(round + static_cast<int>(step) * each - mono_now(), stop)) return;
        for (std::size_t i = step; i < nodes && session_.life_signs_.are_fresh(); i += steps) {
          const MutexLock lock(heartbeat_mutex_);
          if (connections_[i].heartbeat) connections_[i].heartbeat->beat();
        }
      }
    }
  }

  [[nodiscard]] HeartbeatStream::Settings settings_of(std::size_t node) const {
    return {.run = session_.run_,
            .first_exchanges = std::min(kFirstExchanges, kAllFirstExchanges / connections_.size()),
            .node = static_cast<NodeId>(node),
            .paths = session_.pushed_.get()};
  }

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
    zonequake::QuerySet set = agent.queries;
    set.set_resumes(resumes);
    agent.observe->send(std::move(set));
  }

  FleetSession& session_;
  std::vector<Connection>& connections_;
  mutable Mutex heartbeat_mutex_;  // held while a heartbeat stream is replaced
  ObservationSink sink_;
  Thread beater_, closer_;
};

class FleetSession::Faults final : public FaultControl {
 public:
  explicit Faults(FleetSession& session) : session_(session), connections_(session.connections_) {}

  PerAgent<zonequake::ArmReply> arm(const ArmRequests& requests, bool needs_all, const std::stop_token& stop) override {
    armed_ = true;
    session_.arming_ = requests;
    zonequake::ArmRequest& shared = session_.arming_.common;
    if (session_.pushed_) compress_address_map(shared);  // only a large fleet's map is worth it
    const auto request_for = [&, common = grpc::Slice(shared.SerializeAsString())](std::size_t node) {
      return buffer_of({common, requests.own[node].SerializeAsString()});
    };
    auto replies = Connection::not_called<zonequake::ArmReply>(connections_);
    const char* why_not = nullptr;
    for (const std::vector<std::size_t>& batch : arming_order(needs_all)) {
      if (stop.stop_requested()) why_not = kStopped;
      if (why_not != nullptr) {
        for (const std::size_t node : batch) {
          replies[node] = fail(ErrorCode::kCancelled, "{} was not armed: {}", connections_[node].node, why_not);
        }
        continue;
      }
      Connection::call_some(connections_, batch, kArm, request_for, {.timeout = kArmTimeout, .stop = stop}, replies);
      for (const std::size_t node : batch) {
        connections_[node].may_be_armed = true;
        if (needs_all && !replies[node]) why_not = "skipped, because another node could not be prepared for the run";
      }
    }
    ::malloc_trim(0);  // handshakes and address maps leave much freed memory behind
    return session_.noted("arm", std::move(replies));
  }

  PerAgent<zonequake::AddressMapReply> change_address_map(const AddressMapChange& change, const std::string& hash,
                                                          Nanos timeout) override {
    zonequake::AddressMapRequest request = to_wire(change);
    *request.mutable_run() = session_.run_;
    request.set_address_map_hash(hash);
    return Connection::call_all(connections_, kChangeAddressMap, to_all(request), {timeout});
  }

  PerAgent<zonequake::LoadReply> load(const std::vector<zonequake::LoadRequest>& requests, Nanos timeout,
                                      const std::function<bool()>& gives_up) override {
    session_.life_signs_.give(timeout);
    for (std::size_t i = 0; i < requests.size(); ++i) {
      if (!connections_[i].dropped) session_.life_signs_.begin_fault(i);
    }
    std::stop_source ended;
    const CallOptions options{.timeout = timeout, .stop = ended.get_token()};
    auto replies = std::async(std::launch::async,
                              [&] { return Connection::call_all(connections_, kLoad, to_each(requests), options); });
    while (!ended.stop_requested() && replies.wait_for(kGiveUpInterval) == std::future_status::timeout) {
      if (gives_up()) ended.request_stop();
    }
    return session_.noted("load faults", replies.get());
  }

  PerAgent<zonequake::HealReply> heal(const std::function<void()>& meanwhile) override {
    session_.life_signs_.give(kHealTimeout);
    auto replies = Connection::call_all(connections_, kHeal, to_all(request_of<zonequake::HealRequest>(session_.run_)),
                                        {.timeout = kHealTimeout, .meanwhile = meanwhile});
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (replies[i] || !session_.has_agent(i)) session_.life_signs_.end_fault(i);
    }
    return session_.noted("heal", std::move(replies));
  }

  PerAgent<zonequake::DisarmReply> disarm(Nanos timeout) override {
    for (Connection& agent : connections_) {
      if (agent.awaited) agent.poller.reset();  // it must not arm the node after this
    }
    const RequestFor request = to_all(request_of<zonequake::DisarmRequest>(session_.run_));
    std::vector<std::size_t> in_turn;
    const auto drops_packets = [](const Connection& agent) { return agent.arming_drops_packets && agent.may_be_armed; };
    if (std::ranges::any_of(connections_, drops_packets)) {
      // An agent that does not answer the heal is disarmed in the parallel call, so that it does not delay the others.
      const auto healed = heal(/*meanwhile=*/nullptr);
      for (std::size_t i = 0; i < healed.size(); ++i) {
        if (drops_packets(connections_[i]) && healed[i]) in_turn.push_back(i);
      }
    }
    auto replies = Connection::call_all(connections_, kDisarm, request, {timeout + local_queueing(session_.cluster_)},
                                        [&](std::size_t node) { return !std::ranges::binary_search(in_turn, node); });
    Batches batches;
    add_disturbing_batches(session_.cluster_, in_turn, batches);
    for (const std::vector<std::size_t>& batch : batches)
      Connection::call_some(connections_, batch, kDisarm, request, {timeout}, replies);
    for (Connection& agent : connections_) agent.may_be_armed = false;
    armed_ = false;
    return session_.noted("disarm", std::move(replies));
  }

  bool may_be_faulty() const override { return session_.life_signs_.are_needed(); }
  bool may_be_armed() const override { return armed_; }

 private:
  [[nodiscard]] Batches arming_order(bool needs_all) const {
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
    Batches batches;
    if (auto& first = at_once.empty() ? in_turn : at_once; needs_all && !first.empty()) {
      batches.push_back({first.front()});
      first.erase(first.begin());
    }
    // Armed agents need the kernel's device lock too, and must not miss their heartbeats behind a long queue.
    const bool is_crowded = local_queueing(session_.cluster_) > Nanos{0};
    add_batches(at_once, is_crowded ? std::size_t{kLocalAtOnce} : kArmBatch, batches);
    add_disturbing_batches(session_.cluster_, in_turn, batches);
    return batches;
  }

  FleetSession& session_;
  std::vector<Connection>& connections_;
  bool armed_ = false;
};

class FleetSession::Meters final : public FaultMeters {
 public:
  explicit Meters(FleetSession& session)
      : session_(session), connections_(session.connections_), nodes_(session.cluster_) {}

  PathSnapshot measure_paths(Nanos timeout, std::optional<std::uint32_t> begins_stage,
                             const std::stop_token& stop) override {
    auto request = request_of<zonequake::PathsRequest>(session_.run_);
    request.set_begin_stage(begins_stage.has_value());
    request.set_stage(begins_stage.value_or(0));
    const auto replies =
        Connection::call_all(connections_, kMeasurePaths, to_all(request), {.timeout = timeout, .stop = stop});
    PathSnapshot snapshot;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (!replies[i]) continue;
      const ClockEstimate known = session_.streams().clock(i).value_or(ClockEstimate{});
      snapshot.add(nodes_, static_cast<NodeId>(i), *replies[i], mono_from_ns(replies[i]->at_mono_ns()) - known.offset,
                   known);
    }
    return snapshot;
  }

  bool pushes_paths() const override { return session_.pushed_ != nullptr; }

  std::map<MonoTime, PathSnapshot> take_pushed_paths() override {
    const auto agents = std::ranges::count_if(
        connections_, [](const Connection& agent) { return agent.stub && agent.check_callable(); });
    return session_.pushed_->take(mono_now(), static_cast<std::size_t>(agents));
  }

  PerAgent<double> measure_throughput(const std::map<std::size_t, IpAddress>& targets, Nanos length,
                                      const std::stop_token& stop) override {
    std::map<std::size_t, zonequake::ThroughputRequest> requests;
    for (const auto& [node, address] : targets) {
      auto& request = requests[node] = request_of<zonequake::ThroughputRequest>(session_.run_);
      request.set_address(to_wire(address));
      request.set_milliseconds(
          static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(length).count()));
    }
    const auto replies = Connection::call_all(connections_, kMeasureThroughput, to_each(requests),
                                              {.timeout = length + kThroughputAnswer, .stop = stop},
                                              [&](std::size_t node) { return requests.contains(node); });
    PerAgent<double> results;
    for (const auto& reply : replies) {
      if (!reply) {
        results.emplace_back(std::unexpected(reply.error()));
      } else if (reply->took_ns() <= 0) {
        results.emplace_back(fail(ErrorCode::kUnavailable, "no data was sent"));
      } else {
        results.emplace_back(static_cast<double>(reply->bytes()) * 8e9 / static_cast<double>(reply->took_ns()));
      }
    }
    return results;
  }

  PerAgent<zonequake::FollowLogsReply> follow_logs(const std::vector<std::vector<std::string>>& names, Nanos timeout,
                                                   const std::stop_token& stop) override {
    std::vector requests(names.size(), request_of<zonequake::FollowLogsRequest>(session_.run_));
    for (std::size_t i = 0; i < names.size(); ++i) *requests[i].mutable_names() = {names[i].begin(), names[i].end()};
    return Connection::call_all(connections_, kFollowLogs, to_each(requests), {.timeout = timeout, .stop = stop},
                                [&](std::size_t node) { return !names[node].empty(); });
  }

  PerAgent<zonequake::LogsReply> read_logs(const std::map<std::size_t, zonequake::LogsRequest>& requests, Nanos timeout,
                                           const std::stop_token& stop) override {
    return Connection::call_all(connections_, kReadLogs, to_each(requests), {.timeout = timeout, .stop = stop},
                                [&](std::size_t node) { return requests.contains(node); });
  }

  PerAgent<zonequake::ConnectionsReply> read_connections(const NodeSet& nodes,
                                                         const zonequake::ConnectionsRequest& request, Nanos timeout,
                                                         const std::stop_token& stop) override {
    return Connection::call_all(connections_, kReadConnections, to_all(request), {.timeout = timeout, .stop = stop},
                                [&](std::size_t node) { return nodes.contains(static_cast<NodeId>(node)); });
  }

  PerAgent<zonequake::EvidenceReply> read_evidence(Nanos timeout, const std::stop_token& stop) override {
    return Connection::call_all(connections_, kReadEvidence,
                                to_all(request_of<zonequake::EvidenceRequest>(session_.run_)),
                                {.timeout = timeout, .stop = stop});
  }

  PerAgent<zonequake::ProcessReply> read_process_results(Nanos timeout) override {
    return Connection::call_all(connections_, kControlProcesses,
                                to_all(request_of<zonequake::ProcessRequest>(session_.run_)), {timeout});
  }

 private:
  FleetSession& session_;
  std::vector<Connection>& connections_;
  const NodeIndex nodes_;
};

FleetSession::FleetSession(const Cluster& cluster, const std::vector<std::string>& addresses, const std::string& name,
                           std::unique_ptr<ManagedAgents> managed)
    : cluster_(cluster),
      audit_(audit_path()),
      connector_(std::make_unique<Connector>(cluster, addresses, std::move(managed))),
      streams_(std::make_unique<Streams>(*this)),
      faults_(std::make_unique<Faults>(*this)),
      meters_(std::make_unique<Meters>(*this)) {
  allow_many_descriptors();
  // The session name is unique across controllers and restarts, so that an agent can distinguish sessions.
  const std::int64_t now = wall_now_ns();
  run_.set_run(fmt::format("{}-{}-{}", name, ::getpid(), now));
  run_.set_epoch(static_cast<std::uint64_t>(now));
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    Connection& agent = connections_.emplace_back(
        Connection{.node = cluster.nodes[i].name, .address = addresses[i], .connector = connector_.get()});
    if (agent.address.empty()) continue;
    if (const auto channel = connector_->connect(agent.node, agent.address)) {
      agent.use(*channel);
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
  const zonequake::DescribeRequest request = describe_request(cluster_, listen);
  std::vector<std::string> addresses;
  std::vector<bool> absent;  // agents without a socket, which are not worth waiting for
  for (const Connection& agent : connections_) {
    addresses.push_back(agent.address);
    absent.push_back(lacks_socket(agent.address));
  }
  const bool is_large = connections_.size() >= kLargeFleet;
  if (is_large) timeout += std::ssize(connections_) * kConnectTime;
  if (!faults().may_be_armed()) timeout += local_queueing(cluster_);
  auto replies =
      Connection::call_all(connections_, kDescribe, to_all(request), {.timeout = timeout, .wait_for_ready = true},
                           [&](std::size_t node) { return !absent[node]; });
  std::vector<std::size_t> timed_out;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (absent[i]) {
      replies[i] = fail(ErrorCode::kUnavailable, "cannot reach the agent of {}: there is no socket {}",
                        connections_[i].node, *unix_path(addresses[i]));
    } else if (replies[i]) {
      if (Status trusted = check_listener(addresses[i]); !trusted) {
        replies[i] = std::unexpected(std::move(trusted).error());
      }
    } else if (replies[i].error().code == ErrorCode::kTimeout && !unix_path(addresses[i])) {
      timed_out.push_back(i);
    }
  }
  // A call without wait-for-ready reports why the connection fails, such as a rejected certificate.
  Connection::call_some(connections_, timed_out, kDescribe, to_all(request), {kAnswerTime}, replies);
  for (const std::size_t i : timed_out) {
    if (!replies[i] && connector_->forwarding_failure(connections_[i].node).empty())
      explain_rejection(replies[i].error());
  }
  if (is_large && !pushed_)
    pushed_ = std::make_unique<PushedPaths>(cluster_, mono_now(), beat_interval(connections_.size()));
  auto nodes = diagnose(cluster_, addresses, std::move(replies));
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    connections_[i].machine = nodes[i].reply.boot_id();
    connections_[i].arming_drops_packets = std::ranges::any_of(nodes[i].reply.capabilities(), [](const auto& offered) {
      return offered.name() == capability::kTcx && !offered.present();
    });
  }
  return nodes;
}

std::vector<std::string> FleetSession::find_services(const std::string& socket, Nanos timeout) {
  zonequake::DescribeRequest request;
  request.set_protocol(kProtocol);
  request.set_socket(socket);
  std::vector<std::string> services;
  for (const auto& reply : Connection::call_all(connections_, kDescribe, to_all(request), {timeout})) {
    services.push_back(reply ? reply->service() : "");
  }
  return services;
}

PerAgent<zonequake::LookUpReply> FleetSession::look_up(const std::vector<std::vector<std::string>>& names,
                                                       Nanos timeout) {
  std::vector<zonequake::LookUpRequest> requests(names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    *requests[i].mutable_names() = {names[i].begin(), names[i].end()};
    requests[i].set_timeout_ms(
        static_cast<std::uint32_t>(std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count()));
  }
  return Connection::call_all(connections_, kLookUp, to_each(requests), {timeout + kAnswerTime},
                              [&](std::size_t node) { return !names[node].empty(); });
}

PerAgent<zonequake::HaltReply> FleetSession::halt(const std::string& why,
                                                  const ReplyCallback<zonequake::HaltReply>& answered) {
  zonequake::HaltRequest request;
  request.set_why(why);
  return noted("halt: " + why,
               Connection::call_all(connections_, kHalt, to_all(request), {FaultControl::kDisarmTimeout},
                                    /*is_called=*/nullptr, answered));
}

PerAgent<zonequake::ResumeReply> FleetSession::resume(const std::string& why) {
  zonequake::ResumeRequest request;
  request.set_why(why);
  return noted("resume: " + why, Connection::call_all(connections_, kResume, to_all(request), {kHealTimeout}));
}

}  // namespace zq
