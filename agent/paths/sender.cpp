#include "agent/paths/sender.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>

#include "agent/api/address_codec.h"
#include "agent/base/text.h"

namespace zq {
namespace {

// Echoes per second, per target and in total: enough for a 99th percentile after a few seconds.
constexpr double kEchoRate = 200;
constexpr double kNodeEchoRate = 20'000;
constexpr std::size_t kRttsKept = 16'384;      // most unreported RTT samples per probe target
constexpr std::uint64_t kLongestBurst = 1024;  // probes sent in a row with mutex_ held
constexpr Nanos kShortestTick = std::chrono::milliseconds(1);
// A wake-up costs more than a send, so each wake-up sends this many probes, to different targets.
constexpr std::size_t kAtOnce = 4;
constexpr Nanos kLongestTick = std::chrono::milliseconds(500);
constexpr Nanos kListeningTick = std::chrono::milliseconds(4);  // if the peers' rate is unknown
// After a longer stall the thread skips the missed probes, because a late burst says nothing about the missed time.
constexpr double kBacklogSeconds = 0.1;
// The interval between TCP connection attempts to one target. It is long enough not to look like a SYN flood.
constexpr Nanos kAttemptEach = std::chrono::milliseconds(100);
constexpr std::size_t kAttemptsKept = 256;  // replies to older attempts are ignored
// During a fault that selects packets by size, one large probe follows this many ordinary probes.
constexpr std::uint64_t kLargeProbeEach = 10;

// Returns whether this entry of the fault schedule is active now and stays active for at least kWindowMargin.
bool stays_in_force(const FaultSegment& segment, Nanos now) {
  if (!segment.in_force(now) || now >= segment.window.until - kWindowMargin) return false;
  return segment.period == Nanos{0} || (now - segment.window.from) % segment.period < segment.on - kWindowMargin;
}

// Returns whether the packet filter must drop a probe that is sent now, even if it is kWindowMargin late. Ignores
// schedule entries that match only some packets, because only the filter knows whether they match the probe.
bool in_window(const std::vector<FaultSegment>& segments, Nanos now) {
  for (const FaultSegment& segment : segments) {
    const bool starts_in_time = segment.window.from <= now + kWindowMargin && now < segment.window.until;
    if (segment.treatment == Treatment::kImpair) {
      if (starts_in_time) return false;  // impaired, not dropped: the probe may arrive
      continue;
    }
    if (segment.scope.everything() && stays_in_force(segment, now)) return true;
  }
  return false;
}

// A node without targets keeps the pace of those that probe it.
Nanos tick_of(const ArmOrder& order) {
  if (order.probe_rate <= 0) return kListeningTick;
  const auto targets = static_cast<double>(std::max(order.targets.size(), kAtOnce));
  const double per_second = order.probe_rate * targets / kAtOnce;
  if (per_second * to_seconds(kLongestTick) <= 1) return kLongestTick;
  return std::max(from_seconds(1 / per_second), kShortestTick);
}

std::uint64_t echo_each(const ArmOrder& order) {
  const auto targets = static_cast<double>(std::max<std::size_t>(1, order.targets.size()));
  const double echoes = std::min(kEchoRate, kNodeEchoRate / targets);
  return static_cast<std::uint64_t>(std::max<long>(1, std::lround(order.probe_rate / echoes)));
}

}  // namespace

PathSocket::Kind socket_kind(const PathTarget& target) {
  if (!target.agentless) return PathSocket::Kind::kAgents;
  return target.tcp_port == 0 ? PathSocket::Kind::kPings : PathSocket::Kind::kConnects;
}

Result<std::unique_ptr<PathSender>> PathSender::make(const ArmOrder& order, const std::string& node,
                                                     const std::vector<PathSocket>& sockets) {
  std::vector<Target> targets;
  for (const auto& where : order.targets) {
    const std::optional<IpAddress> own = nearest_address(order.own, where.address);
    const auto socket = std::find_if(sockets.begin(), sockets.end(), [&](const PathSocket& s) {
      return s.kind == socket_kind(where) && s.own.is_v4() == where.address.is_v4() &&
             (where.agentless || s.own == own);
    });
    if (socket == sockets.end()) {
      return fail(ErrorCode::kRefused, "cannot probe {} ({}): this node has no address of that IP family", where.node,
                  where.address.to_string());
    }
    Target target;
    target.where = where;
    target.address = socket_address(where.address, where.agentless ? 0 : order.probe_port);
    target.socket = static_cast<std::size_t>(socket - sockets.begin());
    target.counts.set_node(where.node);
    target.counts.set_address(to_wire(where.address));
    target.counts.set_agentless(where.agentless);
    if (where.tcp_port != 0) target.attempts.resize(kAttemptsKept);
    targets.push_back(std::move(target));
  }
  return std::unique_ptr<PathSender>(new PathSender(order, node, std::move(targets), sockets));
}

PathSender::PathSender(const ArmOrder& order, std::string node, std::vector<Target> targets,
                       const std::vector<PathSocket>& sockets)
    : run_(short_hash(order.run)),
      node_(std::move(node)),
      probe_port_(order.probe_port),
      rate_(order.probe_rate * static_cast<double>(targets.size())),
      echo_each_(echo_each(order)),
      tick_(tick_of(order)),
      sockets_(sockets),
      targets_(std::move(targets)) {
  // The peers remember the numbers from before a rejoin, and would take the same ones for duplicates.
  const std::uint64_t first = std::uint64_t{order.rejoins} << 32;
  // Different initial sequence numbers spread the echoes of the targets over time.
  for (std::size_t i = 0; i < targets_.size(); ++i) targets_[i].sequence = first + i;
}

PathSender::~PathSender() = default;

void PathSender::set_schedule(const FaultSchedule& schedule) {
  const MutexLock lock(mutex_, entry_);
  schedule_start_ = schedule.start;
  for (auto& target : targets_) {
    target.segments.clear();
    for (const ScheduleEntry& entry : schedule.entries) {
      if (entry.direction == Direction::kEgress && entry.peer == target.where.group) {
        target.segments = entry.segments;
      }
    }
  }
}

void PathSender::take_echo(const PathPacket& echo, const IpAddress& from, std::int64_t at_ns) {
  const MutexLock lock(mutex_, entry_);
  if (echo.target >= targets_.size()) return;
  Target& target = targets_[echo.target];
  if (target.where.address == from && echo.node == node_) count_echo(target, echo, at_ns);
}

void PathSender::take_answer(const ConnectAnswer& answer, const IpAddress& from, std::int64_t at_ns) {
  const MutexLock lock(mutex_, entry_);
  for (Target& target : targets_) {
    if (target.where.address != from || target.where.tcp_port != answer.port) continue;
    if (target.attempts.empty()) continue;
    const PathPacket& attempt = target.attempts[answer.number % kAttemptsKept];
    const bool is_ours = attempt.sent_ns != 0 && static_cast<std::uint32_t>(run_ + attempt.sequence) == answer.number;
    if (is_ours) count_echo(target, attempt, at_ns);
  }
}

void PathSender::count_echo(Target& target, const PathPacket& echo, std::int64_t at_ns) {
  const std::int64_t rtt_ns = at_ns - echo.sent_ns - std::max<std::int64_t>(0, echo.held_ns);
  if (rtt_ns < 0) return;
  if (target.echoes->take(echo.sequence) == SequenceWindow::Arrival::kAgain) return;
  if (target.rtts_ns.size() < kRttsKept) {
    target.rtts_ns.push_back(rtt_ns);
  } else {
    target.rtts_ns[target.counts.echoed() % kRttsKept] = rtt_ns;
  }
  target.counts.set_echoed(target.counts.echoed() + 1);
  if (echo.in_window) target.counts.set_echoed_in_window(target.counts.echoed_in_window() + 1);
  if (echo.stage == stage_) target.stage.add(rtt_ns);
}

void PathSender::begin_stage(std::uint32_t number) {
  const MutexLock lock(mutex_, entry_);
  stage_ = number;
  for (auto& target : targets_) target.stage.clear();
}

void PathSender::measure(zonequake::PathsReply& counts) {
  const MutexLock lock(mutex_, entry_);
  for (auto& target : targets_) {
    zonequake::PathSent& sent = *counts.add_sent();
    sent = target.counts;
    *sent.mutable_stage_rtt() = target.stage.figures();
    auto& rtts = target.rtts_ns;
    if (rtts.empty()) continue;
    const auto middle = rtts.begin() + static_cast<std::ptrdiff_t>(rtts.size() / 2);
    std::nth_element(rtts.begin(), middle, rtts.end());
    sent.set_rtt_p50_ns(*middle);
    rtts.clear();
  }
}

void PathSender::add_sent(std::map<IpAddress, ProbeTraffic>& traffic) {
  const MutexLock lock(mutex_, entry_);
  for (const auto& target : targets_) {
    const auto of_target = traffic.find(target.where.address);
    if (of_target != traffic.end()) of_target->second.sent += target.counts.sent();
  }
}

MonoTime PathSender::send_due() {
  const Nanos elapsed = mono_now() - start_;
  const double backlog = std::ceil(rate_ * std::max(kBacklogSeconds, 2 * to_seconds(tick_)));
  const auto wanted = static_cast<std::uint64_t>(to_seconds(elapsed) * rate_);
  std::uint64_t due = std::min(wanted - accounted_, static_cast<std::uint64_t>(backlog));
  accounted_ = wanted;
  while (due > 0) {
    const std::uint64_t burst = std::min(due, kLongestBurst);
    due -= burst;
    const MutexLock lock(mutex_, entry_);
    for (std::uint64_t i = 0; i < burst; ++i) send_next();
  }
  return start_ + (elapsed / tick_ + 1) * tick_;
}

// Sends each probe with its own system call. In a batch, the timestamp of the last probe would be too early.
void PathSender::send_next() {
  const std::size_t index = next_target_;
  next_target_ = (next_target_ + 1) % targets_.size();
  Target& target = targets_[index];
  const PathSocket& socket = sockets_[target.socket];
  const MonoTime now = mono_now();
  if (socket.kind == PathSocket::Kind::kConnects) {
    if (now < target.next_attempt) return;
    target.next_attempt = now + kAttemptEach;
  }
  PathPacket packet;
  packet.want_echo = target.sequence % echo_each_ == 0;
  packet.in_window = in_window(target.segments, now - schedule_start_);
  packet.target = static_cast<std::uint16_t>(index);
  packet.run = run_;
  packet.sequence = target.sequence++;
  packet.sent_ns = to_ns(now);
  packet.stage = stage_;
  packet.address = target.where.address;
  packet.node = node_;
  if (!send(target, packet, encode(target, packet))) return;
  target.counts.set_sent(target.counts.sent() + 1);
  if (socket.kind == PathSocket::Kind::kAgents && target.counts.sent() % kLargeProbeEach == 0) {
    send_large(target, packet, now - schedule_start_);
  }
}

void PathSender::send_large(Target& target, PathPacket packet, Nanos now) {
  for (const FaultSegment& segment : target.segments) {
    const Scope& scope = segment.scope;
    if (scope.larger_than == 0 || !scope.all_flows() || !stays_in_force(segment, now)) continue;
    packet.padded = true;
    packet.want_echo = false;
    packet.in_window = segment.treatment != Treatment::kImpair;
    // The smallest packet that the fault selects is the likeliest to fit the interface's MTU.
    const std::size_t headers = target.where.address.is_v4() ? 20 + 8 : 40 + 8;
    std::vector<std::uint8_t> bytes(std::max(kPathPacketMax + headers, scope.larger_than + std::size_t{1}) - headers);
    encode_path_packet(packet, bytes);
    send(target, packet, bytes);
  }
}

bool PathSender::send(Target& target, const PathPacket& packet, std::span<const std::uint8_t> bytes) {
  ssize_t sent = 0;
  do {
    sent = ::sendto(sockets_[target.socket].fd.get(), bytes.data(), bytes.size(), MSG_DONTWAIT,
                    reinterpret_cast<const sockaddr*>(&target.address.storage), target.address.length);
  } while (sent < 0 && errno == EINTR);
  if (sent < 0) {
    target.counts.set_send_errors(target.counts.send_errors() + 1);
  } else if (packet.in_window) {
    target.counts.set_sent_in_window(target.counts.sent_in_window() + 1);
  }
  return sent >= 0;
}

std::span<const std::uint8_t> PathSender::encode(Target& target, const PathPacket& packet) {
  const PathSocket& socket = sockets_[target.socket];
  if (socket.kind == PathSocket::Kind::kConnects) {
    const auto number = static_cast<std::uint32_t>(run_ + packet.sequence);
    target.attempts[number % kAttemptsKept] = packet;
    encode_connect({.from = socket.own,
                    .to = target.where.address,
                    .from_port = probe_port_,
                    .to_port = target.where.tcp_port,
                    .number = number},
                   std::span(buffer_).first<kConnectSize>());
    return std::span(buffer_).first(kConnectSize);
  }
  if (socket.kind == PathSocket::Kind::kAgents) return std::span(buffer_).first(encode_path_packet(packet, buffer_));
  std::array<std::uint8_t, kPathPacketMax> payload{};
  const std::size_t size = encode_path_packet(packet, payload);
  return std::span(buffer_).first(encode_echo_request(target.where.address, static_cast<std::uint16_t>(run_),
                                                      static_cast<std::uint16_t>(packet.sequence),
                                                      std::span(payload).first(size), buffer_));
}

}  // namespace zq
