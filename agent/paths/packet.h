// The wire format of a path probe and its echo: a 64-byte big-endian header, followed by the sender's name. Agentless
// targets get the same bytes as the payload of an ICMP echo request.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

inline constexpr std::size_t kPathHeaderSize = 64;
inline constexpr std::size_t kPathNameMax = 128;
inline constexpr std::size_t kPathPacketMax = kPathHeaderSize + kPathNameMax;

// How long before the end of a partition probes stop getting the flag `in_window`; see prober.h.
inline constexpr Nanos kWindowMargin = std::chrono::milliseconds(250);

struct PathPacket {
  bool echo = false;
  bool want_echo = false;
  bool in_window = false;
  bool padded = false;       // has filler bytes, to test faults that select packets by size
  std::uint16_t target = 0;  // index into the sender's list of probe targets
  std::uint64_t run = 0;     // short_hash() of the run's id
  std::uint64_t sequence = 0;
  std::int64_t sent_ns = 0;  // the sender's CLOCK_MONOTONIC
  std::int64_t held_ns = 0;  // echo only: time between receiving the probe and sending the echo
  std::uint32_t stage = 0;   // sender's measurement period; see PathProber::begin_stage
  IpAddress address;         // the probed address
  std::string_view node;     // name of the probe's sender, also in an echo
};

// Encodes the packet and returns its size. `buffer` must hold at least kPathPacketMax bytes.
std::size_t encode_path_packet(const PathPacket& packet, std::span<std::uint8_t> buffer);
// A decoded packet. `packet.node` points into the decoded bytes.
struct DecodedPathPacket {
  PathPacket packet;
  bool damaged = false;  // the checksum is wrong, so no field can be trusted
};
// Decodes a packet. Returns nullopt if the bytes are not a path probe.
std::optional<DecodedPathPacket> decode_path_packet(std::span<const std::uint8_t> bytes);

}  // namespace zq
