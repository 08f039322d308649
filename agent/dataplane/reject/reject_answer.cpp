// Builds the TCP resets and ICMP errors that reject a packet (RFC 792, 4443, 9293).
#include "agent/dataplane/reject/reject_answer.h"

#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <array>

#include "agent/dataplane/reject/rejector.h"

namespace zq {
namespace {

constexpr std::uint8_t kTtl = 64;
constexpr std::size_t kMaxQuoted = 128;  // bytes of the packet that an ICMP error quotes
constexpr int kMaxExtensions = 6;

using Bytes = std::span<const std::uint8_t>;

struct Packet {
  bool v4 = false;
  Bytes source, destination;  // addresses
  std::uint8_t protocol = 0;
  Bytes payload;                   // the captured part of the payload
  std::uint32_t payload_size = 0;  // the original size of the payload
};

std::uint16_t read16(Bytes bytes, std::size_t at) { return static_cast<std::uint16_t>(bytes[at] << 8 | bytes[at + 1]); }
std::uint32_t read32(Bytes bytes, std::size_t at) {
  return std::uint32_t{read16(bytes, at)} << 16 | read16(bytes, at + 2);
}
void write16(std::vector<std::uint8_t>& to, std::size_t at, std::uint32_t value) {
  to[at] = static_cast<std::uint8_t>(value >> 8);
  to[at + 1] = static_cast<std::uint8_t>(value);
}
void write32(std::vector<std::uint8_t>& to, std::size_t at, std::uint32_t value) {
  write16(to, at, value >> 16);
  write16(to, at + 2, value);
}

bool is_zero(Bytes address) {
  return std::ranges::all_of(address, [](std::uint8_t byte) { return byte == 0; });
}

std::optional<Packet> read_v4(Bytes bytes) {
  const std::size_t header = std::size_t{bytes[0] & 0x0fU} * 4;
  if (header < sizeof(iphdr) || bytes.size() < header) return std::nullopt;
  if ((read16(bytes, 6) & 0x1fff) != 0) return std::nullopt;  // a later fragment
  const std::uint8_t first = bytes[16];
  if (first >= 224) return std::nullopt;  // multicast, broadcast
  Packet packet;
  packet.v4 = true;
  packet.source = bytes.subspan(12, 4);
  packet.destination = bytes.subspan(16, 4);
  packet.protocol = bytes[9];
  packet.payload = bytes.subspan(header);
  const std::uint32_t total = read16(bytes, 2);
  packet.payload_size = total > header ? total - static_cast<std::uint32_t>(header) : 0;
  return packet;
}

std::optional<Packet> read_v6(Bytes bytes) {
  if (bytes.size() < sizeof(ip6_hdr) || bytes[24] == 0xff) return std::nullopt;
  Packet packet;
  packet.source = bytes.subspan(8, 16);
  packet.destination = bytes.subspan(24, 16);
  packet.protocol = bytes[6];
  packet.payload = bytes.subspan(sizeof(ip6_hdr));
  packet.payload_size = read16(bytes, 4);
  for (int i = 0; i < kMaxExtensions; ++i) {
    std::size_t size = 0;
    switch (packet.protocol) {
      case IPPROTO_HOPOPTS:
      case IPPROTO_ROUTING:
      case IPPROTO_DSTOPTS:
        if (packet.payload.size() < 8) return std::nullopt;
        size = (packet.payload[1] + std::size_t{1}) * 8;
        break;
      case IPPROTO_FRAGMENT:
        if (packet.payload.size() < 8) return std::nullopt;
        if ((read16(packet.payload, 2) & 0xfff8) != 0) return std::nullopt;
        size = 8;
        break;
      case IPPROTO_AH:
        if (packet.payload.size() < 8) return std::nullopt;
        size = (packet.payload[1] + std::size_t{2}) * 4;
        break;
      default:
        return packet;
    }
    if (packet.payload.size() < size) return std::nullopt;
    packet.protocol = packet.payload[0];
    packet.payload = packet.payload.subspan(size);
    packet.payload_size -= std::min(packet.payload_size, static_cast<std::uint32_t>(size));
  }
  return std::nullopt;
}

std::uint32_t sum16(Bytes bytes) {
  std::uint32_t sum = 0;
  for (std::size_t i = 0; i + 1 < bytes.size(); i += 2) sum += read16(bytes, i);
  if (bytes.size() % 2 != 0) sum += std::uint32_t{bytes.back()} << 8;
  return sum;
}

std::uint16_t fold(std::uint32_t sum) {
  while (sum >> 16 != 0) sum = (sum & 0xffff) + (sum >> 16);
  return static_cast<std::uint16_t>(~sum);
}

// Wraps `carried` in an IP header addressed to the packet's sender. The kernel fills in the IPv4 length and checksum.
std::vector<std::uint8_t> address_back(const Packet& packet, std::uint8_t protocol,
                                       const std::vector<std::uint8_t>& carried) {
  std::vector<std::uint8_t> answer(packet.v4 ? sizeof(iphdr) : sizeof(ip6_hdr));
  if (packet.v4) {
    answer[0] = 0x45;
    write16(answer, 2, static_cast<std::uint32_t>(answer.size() + carried.size()));
    answer[8] = kTtl;
    answer[9] = protocol;
    std::ranges::copy(packet.destination, answer.begin() + 12);
    std::ranges::copy(packet.source, answer.begin() + 16);
    write16(answer, 10, fold(sum16(answer)));
  } else {
    answer[0] = 0x60;
    write16(answer, 4, static_cast<std::uint32_t>(carried.size()));
    answer[6] = protocol;
    answer[7] = kTtl;
    std::ranges::copy(packet.destination, answer.begin() + 8);
    std::ranges::copy(packet.source, answer.begin() + 24);
  }
  answer.insert(answer.end(), carried.begin(), carried.end());
  return answer;
}

std::uint32_t pseudo_header(const Packet& packet, std::uint8_t protocol, std::size_t size) {
  return sum16(packet.source) + sum16(packet.destination) + protocol + static_cast<std::uint32_t>(size);
}

constexpr std::uint8_t kFin = 0x01, kSyn = 0x02, kRst = 0x04, kAck = 0x10;

// Builds a reset for the sender of a segment, of which it reads only the ports.
std::vector<std::uint8_t> reset_with(const Packet& packet, std::uint32_t sequence,
                                     std::optional<std::uint32_t> acknowledged = std::nullopt) {
  std::vector<std::uint8_t> answer(sizeof(tcphdr));
  write16(answer, 0, read16(packet.payload, 2));
  write16(answer, 2, read16(packet.payload, 0));
  write32(answer, 4, sequence);
  write32(answer, 8, acknowledged.value_or(0));
  answer[12] = sizeof(tcphdr) / 4 << 4;
  answer[13] = acknowledged ? kRst | kAck : kRst;
  write16(answer, 16, fold(sum16(answer) + pseudo_header(packet, IPPROTO_TCP, answer.size())));
  return address_back(packet, IPPROTO_TCP, answer);
}

// Builds a TCP reset that the sender of the segment must accept (RFC 9293, section 3.5.2).
std::optional<std::vector<std::uint8_t>> reset(const Packet& packet) {
  const Bytes segment = packet.payload;
  if (segment.size() < sizeof(tcphdr)) return std::nullopt;
  const std::uint8_t flags = segment[13];
  if ((flags & kRst) != 0) return std::nullopt;
  if ((flags & kAck) != 0) return reset_with(packet, read32(segment, 8));
  const std::uint32_t header = (segment[12] >> 4) * 4U;
  const std::uint32_t data = packet.payload_size > header ? packet.payload_size - header : 0;
  return reset_with(packet, 0,
                    read32(segment, 4) + data + ((flags & kSyn) != 0 ? 1 : 0) + ((flags & kFin) != 0 ? 1 : 0));
}

std::optional<std::vector<std::uint8_t>> unreachable(const Packet& packet, Bytes whole) {
  if (packet.v4 && packet.protocol == IPPROTO_ICMP) {
    if (packet.payload.empty()) return std::nullopt;
    constexpr std::array<std::uint8_t, 5> kErrors{ICMP_DEST_UNREACH, ICMP_SOURCE_QUENCH, ICMP_REDIRECT,
                                                  ICMP_TIME_EXCEEDED, ICMP_PARAMETERPROB};
    if (std::ranges::find(kErrors, packet.payload[0]) != kErrors.end()) return std::nullopt;
  }
  if (!packet.v4 && packet.protocol == IPPROTO_ICMPV6) {
    if (packet.payload.empty() || (packet.payload[0] & ICMP6_INFOMSG_MASK) == 0) {
      return std::nullopt;
    }
  }
  const bool udp = packet.protocol == IPPROTO_UDP;
  const Bytes quoted = whole.first(std::min(whole.size(), kMaxQuoted));
  std::vector<std::uint8_t> answer(8);
  if (packet.v4) {
    answer[0] = ICMP_DEST_UNREACH;
    answer[1] = udp ? ICMP_PORT_UNREACH : ICMP_PKT_FILTERED;
  } else {
    answer[0] = ICMP6_DST_UNREACH;
    answer[1] = udp ? ICMP6_DST_UNREACH_NOPORT : ICMP6_DST_UNREACH_ADMIN;
  }
  answer.insert(answer.end(), quoted.begin(), quoted.end());
  const auto protocol = static_cast<std::uint8_t>(packet.v4 ? int{IPPROTO_ICMP} : int{IPPROTO_ICMPV6});
  const std::uint32_t pseudo = packet.v4 ? 0 : pseudo_header(packet, protocol, answer.size());
  write16(answer, 2, fold(sum16(answer) + pseudo));
  return address_back(packet, protocol, answer);
}

std::optional<Packet> read_packet(Bytes bytes) {
  if (bytes.size() < sizeof(iphdr)) return std::nullopt;
  const auto packet = bytes[0] >> 4 == 4 ? read_v4(bytes) : bytes[0] >> 4 == 6 ? read_v6(bytes) : std::nullopt;
  return packet && !is_zero(packet->source) ? packet : std::nullopt;
}

IpAddress address_in(Bytes bytes) {
  if (bytes.size() == sizeof(in_addr)) return IpAddress::from_v4(read32(bytes, 0));
  std::array<std::uint8_t, sizeof(in6_addr)> all{};
  std::ranges::copy(bytes, all.begin());
  return IpAddress::from_bytes(all);
}

}  // namespace

std::optional<std::vector<std::uint8_t>> reject_answer(Bytes bytes) {
  const std::optional<Packet> packet = read_packet(bytes);
  if (!packet) return std::nullopt;
  if (packet->protocol == IPPROTO_TCP) return reset(*packet);
  return unreachable(*packet, bytes);
}

std::optional<ConnectionResets> connection_resets(Bytes bytes) {
  const std::optional<Packet> packet = read_packet(bytes);
  if (!packet || packet->protocol != IPPROTO_TCP || packet->payload.size() < sizeof(tcphdr)) return std::nullopt;
  const Bytes segment = packet->payload;
  const std::array<std::uint8_t, 4> swapped_ports{segment[2], segment[3], segment[0], segment[1]};
  const Packet opposite{packet->v4, packet->destination, packet->source, IPPROTO_TCP, swapped_ports};
  return ConnectionResets{.flow = {{address_in(packet->source), read16(segment, 0)},
                                   {address_in(packet->destination), read16(segment, 2)},
                                   IPPROTO_TCP},
                          .for_sender = reset(*packet),
                          .for_receiver = reset_with(opposite, read32(segment, 4)),
                          .for_receiver_of_keepalive = reset_with(opposite, read32(segment, 4) + 1)};
}

}  // namespace zq
