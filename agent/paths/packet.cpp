#include "agent/paths/packet.h"

#include <algorithm>
#include <array>
#include <bit>
#include <boost/endian/conversion.hpp>

namespace zq {
namespace {

constexpr std::uint32_t kMagic = 0x5a515032;  // "ZQP2"
constexpr std::size_t kCheckAt = 60;
constexpr std::uint8_t kEcho = 1;
constexpr std::uint8_t kWantEcho = 2;
constexpr std::uint8_t kInWindow = 4;
constexpr std::uint8_t kPadded = 8;

// Computes FNV-1a, which detects corruption but gives no security.
std::uint32_t check_value(std::span<const std::uint8_t> bytes) {
  std::uint32_t value = 2'166'136'261U;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const bool is_check = i >= kCheckAt && i < kCheckAt + 4;
    value = (value ^ (is_check ? 0U : bytes[i])) * 16'777'619U;
  }
  return value;
}

}  // namespace

std::size_t encode_path_packet(const PathPacket& packet, std::span<std::uint8_t> buffer) {
  std::uint8_t* const out = buffer.data();
  const std::string_view node = packet.node.substr(0, kPathNameMax);
  boost::endian::store_big_u32(out, kMagic);
  out[4] = static_cast<std::uint8_t>((packet.echo ? kEcho : 0) | (packet.want_echo ? kWantEcho : 0) |
                                     (packet.in_window ? kInWindow : 0) | (packet.padded ? kPadded : 0));
  out[5] = static_cast<std::uint8_t>(node.size());
  boost::endian::store_big_u16(out + 6, packet.target);
  boost::endian::store_big_u64(out + 8, packet.run);
  boost::endian::store_big_u64(out + 16, packet.sequence);
  boost::endian::store_big_s64(out + 24, packet.sent_ns);
  std::copy(packet.address.bytes().begin(), packet.address.bytes().end(), out + 32);
  boost::endian::store_big_s64(out + 48, packet.held_ns);
  boost::endian::store_big_u32(out + 56, packet.stage);
  std::copy(node.begin(), node.end(), out + kPathHeaderSize);
  const std::size_t size = kPathHeaderSize + node.size();
  boost::endian::store_big_u32(out + kCheckAt, check_value(buffer.first(size)));
  return size;
}

std::optional<DecodedPathPacket> decode_path_packet(std::span<const std::uint8_t> bytes) {
  if (bytes.size() < kPathHeaderSize) return std::nullopt;
  const std::uint8_t* const in = bytes.data();
  DecodedPathPacket decoded;
  decoded.packet.padded = (in[4] & kPadded) != 0;
  if (decoded.packet.padded) bytes = bytes.first(std::min(bytes.size(), kPathHeaderSize + in[5]));
  const std::size_t name = bytes.size() - kPathHeaderSize;
  const std::uint32_t magic = boost::endian::load_big_u32(in);
  // Corruption flips only one or two bits, so a nearly correct magic number marks a damaged probe.
  if (std::popcount(magic ^ kMagic) > 2) return std::nullopt;
  decoded.damaged =
      in[5] != name || magic != kMagic || boost::endian::load_big_u32(in + kCheckAt) != check_value(bytes);
  PathPacket& packet = decoded.packet;
  packet.echo = (in[4] & kEcho) != 0;
  packet.want_echo = (in[4] & kWantEcho) != 0;
  packet.in_window = (in[4] & kInWindow) != 0;
  packet.target = boost::endian::load_big_u16(in + 6);
  packet.run = boost::endian::load_big_u64(in + 8);
  packet.sequence = boost::endian::load_big_u64(in + 16);
  packet.sent_ns = boost::endian::load_big_s64(in + 24);
  std::array<std::uint8_t, 16> address{};
  std::copy_n(in + 32, address.size(), address.begin());
  packet.address = IpAddress::from_bytes(address);
  packet.held_ns = boost::endian::load_big_s64(in + 48);
  packet.stage = boost::endian::load_big_u32(in + 56);
  packet.node = {reinterpret_cast<const char*>(in + kPathHeaderSize), name};
  return decoded;
}

}  // namespace zq
