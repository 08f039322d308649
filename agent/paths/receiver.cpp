#include "agent/paths/receiver.h"

#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <bit>
#include <memory>

#include "agent/api/address_codec.h"
#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::size_t kBatch = 64;
// Enough batches of packets to empty a socket buffer. The limit keeps a flood from blocking catch_up() forever.
constexpr int kMostBatches = 64;
// Limits the table of senders, because their names come from the network and can be forged.
constexpr std::size_t kMaxSenders = 4'096;

}  // namespace

struct PathReceiver::Buffers {
  // A raw socket's messages have an IPv4 header of up to 60 bytes in front, and the ICMP header.
  std::array<std::array<std::uint8_t, kPathPacketMax + 60 + kEchoHeaderSize + 1>, kBatch> bytes{};
  alignas(cmsghdr) std::array<std::array<std::uint8_t, kPathControlSize>, kBatch> control{};
  std::array<iovec, kBatch> vectors{};
  std::array<sockaddr_storage, kBatch> from{};
  std::array<mmsghdr, kBatch> messages{};
};

PathReceiver::PathReceiver(const ArmOrder& order, const std::vector<PathSocket>& sockets, PathSender& sender)
    : run_(short_hash(order.run)),
      sockets_(sockets),
      sender_(sender),
      buffers_(std::make_unique<Buffers>()),
      senders_(sockets.size()) {
  for (const PathTarget& target : order.targets) {
    if (!target.agentless) traffic_[target.address] = {};
  }
}

PathReceiver::~PathReceiver() = default;

void PathReceiver::begin_stage(std::uint32_t number) {
  const MutexLock lock(mutex_);
  stage_ = number;
  for (auto& senders : senders_) {
    for (auto& [name, sender] : senders.by_name) {
      sender->stage.clear();
      if (sender->next_stage == number) std::swap(sender->stage, sender->next);
    }
  }
}

void PathReceiver::catch_up() {
  for (std::size_t i = 0; i < sockets_.size(); ++i) {
    for (int batch = 0; batch < kMostBatches && drain(i) == kBatch; ++batch) {
    }
  }
}

void PathReceiver::measure(zonequake::PathsReply& counts) {
  const MutexLock lock(mutex_);
  for (const auto& senders : senders_) {
    for (const auto& [node, sender] : senders.by_name) {
      zonequake::PathReceived& received = *counts.add_received();
      received = sender->counts;
      *received.mutable_stage_one_way() = sender->stage.figures();
    }
  }
}

std::map<IpAddress, ProbeTraffic> PathReceiver::traffic() {
  const MutexLock lock(mutex_);
  return traffic_;
}

void PathReceiver::note(const IpAddress& peer, std::uint64_t ProbeTraffic::* which) {
  const MutexLock lock(mutex_);
  const auto known = traffic_.find(peer);
  if (known != traffic_.end()) ++(known->second.*which);
}

std::size_t PathReceiver::drain(std::size_t socket) {
  const MutexLock lock(reading_);
  Buffers& buffers = *buffers_;
  for (std::size_t i = 0; i < kBatch; ++i) {
    buffers.vectors[i] = {buffers.bytes[i].data(), buffers.bytes[i].size()};
    msghdr header{};
    header.msg_name = &buffers.from[i];
    header.msg_namelen = sizeof buffers.from[i];
    header.msg_iov = &buffers.vectors[i];
    header.msg_iovlen = 1;
    header.msg_control = buffers.control[i].data();
    header.msg_controllen = buffers.control[i].size();
    buffers.messages[i] = {header, 0};
  }
  // A failure here is the ICMP error of an earlier send, which this call has now cleared.
  const int count = ::recvmmsg(sockets_[socket].fd.get(), buffers.messages.data(), kBatch, MSG_DONTWAIT, nullptr);
  for (int n = 0; n < count; ++n) {
    const auto i = static_cast<std::size_t>(n);
    take(socket, {buffers.bytes[i].data(), buffers.messages[i].msg_len}, buffers.messages[i].msg_hdr);
  }
  return static_cast<std::size_t>(std::max(count, 0));
}

void PathReceiver::take(std::size_t index, std::span<std::uint8_t> bytes, const msghdr& header) {
  const PathSocket& socket = sockets_[index];
  const std::int64_t at_ns = clock_.time_of(header, to_ns(mono_now()));
  const IpAddress from = address_of(*static_cast<const sockaddr_storage*>(header.msg_name));
  if (socket.kind == PathSocket::Kind::kPings) {
    take_echo_reply(socket, bytes, from, at_ns);
    return;
  }
  if (socket.kind == PathSocket::Kind::kConnects) {
    if (const auto answer = read_connect_answer(socket.own, bytes)) sender_.take_answer(*answer, from, at_ns);
    return;
  }
  const auto decoded = decode_path_packet(bytes);
  if (!decoded) return;
  note(from, &ProbeTraffic::received);
  const PathPacket& packet = decoded->packet;
  if (decoded->damaged) {
    if (packet.echo || std::popcount(packet.run ^ run_) > 2) return;
    const MutexLock lock(mutex_);
    const auto& known = senders_[index].by_address;
    if (const auto sender = known.find(from); sender != known.end()) {
      zonequake::PathReceived& counts = sender->second->counts;
      counts.set_corrupted(counts.corrupted() + 1);
    }
    return;
  }
  if (packet.run != run_) return;
  if (packet.echo) {
    sender_.take_echo(packet, from, at_ns);
    return;
  }
  if (packet.address != socket.own) return;
  {
    const MutexLock lock(mutex_);
    count(senders_[index], packet, from, at_ns);
  }
  if (!packet.want_echo) return;
  PathPacket echo = packet;
  echo.echo = true;
  echo.held_ns = to_ns(mono_now()) - at_ns;
  std::array<std::uint8_t, kPathPacketMax> reply{};
  const std::size_t size = encode_path_packet(echo, reply);
  // Send errors are ignored: the probe's sender treats the echo as lost.
  if (::sendto(socket.fd.get(), reply.data(), size, MSG_DONTWAIT, static_cast<const sockaddr*>(header.msg_name),
               header.msg_namelen) > 0) {
    note(from, &ProbeTraffic::sent);
  }
}

void PathReceiver::take_echo_reply(const PathSocket& socket, std::span<std::uint8_t> message, const IpAddress& from,
                                   std::int64_t at_ns) {
  const auto decoded = decode_path_packet(echo_reply_payload(socket.own, message));
  if (!decoded || decoded->damaged || decoded->packet.run != run_) return;
  PathPacket echo = decoded->packet;  // the reply repeats our own payload
  echo.echo = true;
  echo.held_ns = 0;
  sender_.take_echo(echo, from, at_ns);
}

void PathReceiver::count(Senders& senders, const PathPacket& packet, const IpAddress& from, std::int64_t at_ns) {
  auto entry = senders.by_name.find(packet.node);
  if (entry == senders.by_name.end()) {
    if (senders.by_name.size() >= kMaxSenders) return;
    entry = senders.by_name.emplace(std::string(packet.node), std::make_unique<Sender>()).first;
    entry->second->counts.set_node(entry->first);
    entry->second->counts.set_address(to_wire(packet.address));
    senders.by_address[from] = entry->second.get();
  }
  Sender& sender = *entry->second;
  zonequake::PathReceived& counts = sender.counts;
  if (packet.padded) {
    if (packet.in_window) counts.set_received_in_window(counts.received_in_window() + 1);
    return;
  }
  switch (sender.arrived.take(packet.sequence)) {
    case SequenceWindow::Arrival::kAgain:
      counts.set_duplicates(counts.duplicates() + 1);
      return;
    case SequenceWindow::Arrival::kLate:
      counts.set_out_of_order(counts.out_of_order() + 1);
      break;
    case SequenceWindow::Arrival::kNewest:
      break;
  }
  counts.set_received(counts.received() + 1);
  if (packet.in_window) counts.set_received_in_window(counts.received_in_window() + 1);
  const std::int64_t one_way_ns = at_ns - packet.sent_ns;
  if (packet.stage == stage_) {
    sender.stage.add(one_way_ns);
  } else if (packet.stage > stage_) {
    if (packet.stage != sender.next_stage) sender.next.clear();
    sender.next_stage = packet.stage;
    sender.next.add(one_way_ns);
  }
}

}  // namespace zq
