// The sending half of the path prober: it paces probes by the clock.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "agent/api/arm_codec.h"
#include "agent/base/mutex.h"
#include "agent/base/schedule.h"
#include "agent/dataplane/gate/probe_balance.h"
#include "agent/paths/latency.h"
#include "agent/paths/packet.h"
#include "agent/paths/sequence.h"
#include "agent/paths/socket.h"

namespace zq {

// Returns the kind of socket that probes the target.
[[nodiscard]] PathSocket::Kind socket_kind(const PathTarget& target);

class PathSender {
 public:
  // `sockets` must outlive the sender. Returns kRefused if no socket has a target's IP family.
  static Result<std::unique_ptr<PathSender>> make(const ArmOrder& order, const std::string& node,
                                                  const std::vector<PathSocket>& sockets);
  ~PathSender();
  PathSender(const PathSender&) = delete;
  PathSender& operator=(const PathSender&) = delete;

  // Sends the probes that are due, and returns when to call it again. Only one thread may call it.
  MonoTime send_due();
  void set_schedule(const FaultSchedule& schedule);
  // Counts an echo. Ignores echoes that belong to none of the targets.
  void take_echo(const PathPacket& echo, const IpAddress& from, std::int64_t at_ns);
  // Counts a SYN-ACK or RST in reply to a TCP probe. Ignores replies to other connection attempts.
  void take_answer(const ConnectAnswer& answer, const IpAddress& from, std::int64_t at_ns);
  void begin_stage(std::uint32_t number);
  void measure(zonequake::PathsReply& counts);                // appends the send counters
  void add_sent(std::map<IpAddress, ProbeTraffic>& traffic);  // adds probes sent to its addresses

 private:
  struct Target {
    PathTarget where;
    SocketAddress address;
    std::size_t socket = 0;
    std::uint64_t sequence = 0;
    std::vector<FaultSegment> segments;
    zonequake::PathSent counts;
    std::vector<std::int64_t> rtts_ns;  // since the last measure()
    std::unique_ptr<SequenceWindow> echoes = std::make_unique<SequenceWindow>();
    LatencyHistogram stage{LatencyHistogram::Origin::kZero};
    // A TCP probe carries only its sequence number, so its other fields are kept here, indexed by that number.
    std::vector<PathPacket> attempts;
    MonoTime next_attempt{};
  };

  PathSender(const ArmOrder& order, std::string node, std::vector<Target> targets,
             const std::vector<PathSocket>& sockets);
  void send_next() ZQ_REQUIRES(mutex_);
  // Sends a padded copy of the probe for each fault that selects packets only by size. `now` is from the fault's start.
  void send_large(Target& target, PathPacket packet, Nanos now) ZQ_REQUIRES(mutex_);
  // Returns whether the kernel took the packet.
  bool send(Target& target, const PathPacket& packet, std::span<const std::uint8_t> bytes) ZQ_REQUIRES(mutex_);
  void count_echo(Target& target, const PathPacket& echo, std::int64_t at_ns) ZQ_REQUIRES(mutex_);
  [[nodiscard]] std::span<const std::uint8_t> encode(Target& target, const PathPacket& packet) ZQ_REQUIRES(mutex_);

  const std::uint64_t run_;
  const std::string node_;
  const std::uint16_t probe_port_;
  const double rate_;              // probes per second to all targets together
  const std::uint64_t echo_each_;  // every n-th probe to a target requests an echo
  const Nanos tick_;               // between two calls of send_due()
  const std::vector<PathSocket>& sockets_;
  Mutex entry_;  // held while waiting for mutex_, so that the sending thread cannot starve others
  Mutex mutex_;  // held for a whole burst of probes; see PathProber::set_schedule
  std::vector<Target> targets_ ZQ_GUARDED_BY(mutex_);
  MonoTime schedule_start_ ZQ_GUARDED_BY(mutex_){};  // the targets' fault times are relative to this time
  std::size_t next_target_ ZQ_GUARDED_BY(mutex_) = 0;
  std::uint32_t stage_ ZQ_GUARDED_BY(mutex_) = 0;
  std::array<std::uint8_t, kEchoHeaderSize + kPathPacketMax> buffer_ ZQ_GUARDED_BY(mutex_){};
  const MonoTime start_ = mono_now();
  std::uint64_t accounted_ = 0;  // probes sent or skipped since start_
};

}  // namespace zq
