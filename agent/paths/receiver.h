// The receiving half of the path prober. It counts probes, echoes them on request, and passes the echoes of this node's
// probes to the PathSender.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/paths/latency.h"
#include "agent/paths/packet.h"
#include "agent/paths/sender.h"
#include "agent/paths/sequence.h"
#include "agent/paths/socket.h"

namespace zq {

class PathReceiver {
 public:
  // `sockets` and `sender`, which gets the echoes, must outlive the receiver.
  PathReceiver(const ArmOrder& order, const std::vector<PathSocket>& sockets, PathSender& sender);
  ~PathReceiver();
  PathReceiver(const PathReceiver&) = delete;
  PathReceiver& operator=(const PathReceiver&) = delete;

  void begin_stage(std::uint32_t number);
  // Reads all pending packets. Their wait does not affect latencies; see prober.h.
  void catch_up();
  void measure(zonequake::PathsReply& counts);  // appends the receive counters
  // Returns the number of datagrams received from each agent, and of echoes sent to it.
  [[nodiscard]] std::map<IpAddress, ProbeTraffic> traffic();

 private:
  struct Sender {
    zonequake::PathReceived counts;
    SequenceWindow arrived;
    LatencyHistogram stage{LatencyHistogram::Origin::kFirstValue};
    // Latencies for a later stage (measurement period), which the sender may start before this node does.
    LatencyHistogram next{LatencyHistogram::Origin::kFirstValue};
    std::uint32_t next_stage = 0;
  };
  // The counters of the probes received on one socket, by sender.
  struct Senders {
    std::map<std::string, std::unique_ptr<Sender>, std::less<>> by_name;
    std::map<IpAddress, Sender*> by_address;  // for damaged probes, whose sender name may be wrong
  };
  struct Buffers;

  std::size_t drain(std::size_t socket);  // reads one batch; returns the number of packets
  void take(std::size_t socket, std::span<std::uint8_t> bytes, const msghdr& header) ZQ_REQUIRES(reading_);
  void take_echo_reply(const PathSocket& socket, std::span<std::uint8_t> message, const IpAddress& from,
                       std::int64_t at_ns);
  void note(const IpAddress& peer, std::uint64_t ProbeTraffic::* which);
  void count(Senders& senders, const PathPacket& packet, const IpAddress& from, std::int64_t at_ns) ZQ_REQUIRES(mutex_);

  const std::uint64_t run_;
  const std::vector<PathSocket>& sockets_;
  PathSender& sender_;
  Mutex reading_;  // taken before mutex_
  const std::unique_ptr<Buffers> buffers_ ZQ_GUARDED_BY(reading_);
  ReceiveClock clock_ ZQ_GUARDED_BY(reading_);
  Mutex mutex_;
  std::uint32_t stage_ ZQ_GUARDED_BY(mutex_) = 0;
  std::vector<Senders> senders_ ZQ_GUARDED_BY(mutex_);  // by socket
  std::map<IpAddress, ProbeTraffic> traffic_ ZQ_GUARDED_BY(mutex_);
};

}  // namespace zq
