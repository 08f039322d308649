#include "agent/base/ip.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <bit>
#include <boost/endian/conversion.hpp>

#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::array<std::uint8_t, 12> kMapped{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

// Returns the number of leading bits that both addresses share.
unsigned common_bits(const std::array<std::uint8_t, 16>& a, const std::array<std::uint8_t, 16>& b) {
  unsigned bits = 0;
  for (std::size_t i = 0; i < a.size(); ++i) {
    const auto difference = static_cast<std::uint8_t>(a[i] ^ b[i]);
    bits += static_cast<unsigned>(std::countl_zero(difference));
    if (difference != 0) break;
  }
  return bits;
}

}  // namespace

Result<IpAddress> IpAddress::parse(std::string_view text) {
  const std::string terminated(text);
  in_addr v4{};
  if (inet_pton(AF_INET, terminated.c_str(), &v4) == 1) return from_v4(ntohl(v4.s_addr));
  IpAddress result;
  if (inet_pton(AF_INET6, terminated.c_str(), result.bytes_.data()) == 1) return result;
  return fail(ErrorCode::kInput, "'{}' is not an IPv4 or IPv6 address", text);
}

IpAddress IpAddress::from_bytes(const std::array<std::uint8_t, 16>& bytes) {
  IpAddress result;
  result.bytes_ = bytes;
  return result;
}

IpAddress IpAddress::from_v4(std::uint32_t host_order) {
  IpAddress result;
  std::copy(kMapped.begin(), kMapped.end(), result.bytes_.begin());
  boost::endian::store_big_u32(&result.bytes_[12], host_order);
  return result;
}

bool IpAddress::is_v4() const { return std::equal(kMapped.begin(), kMapped.end(), bytes_.begin()); }

bool IpAddress::is_link_local() const {
  if (is_v4()) return bytes_[12] == 169 && bytes_[13] == 254;
  return bytes_[0] == 0xfe && (bytes_[1] & 0xc0U) == 0x80U;
}

bool IpAddress::means_this_machine() const {
  if (is_v4()) return bytes_[12] == 127 || *this == from_v4(0);
  std::array<std::uint8_t, 16> loopback{};
  loopback.back() = 1;
  return bytes_ == loopback || *this == IpAddress();
}

std::array<std::uint8_t, 4> IpAddress::v4_bytes() const { return {bytes_[12], bytes_[13], bytes_[14], bytes_[15]}; }

std::string IpAddress::to_string() const {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (is_v4()) {
    inet_ntop(AF_INET, bytes_.data() + 12, text.data(), text.size());
  } else {
    inet_ntop(AF_INET6, bytes_.data(), text.data(), text.size());
  }
  return text.data();
}

Result<IpPrefix> IpPrefix::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  ZQ_TRY(const IpAddress address, IpAddress::parse(text.substr(0, slash)));
  IpPrefix result = host(address);
  if (slash == std::string_view::npos) return result;
  const auto length = parse_integer<decltype(length_)>(text.substr(slash + 1));
  const unsigned longest = address.is_v4() ? 32 : 128;
  if (!length || *length > longest) {
    return fail(ErrorCode::kInput, "'{}' needs a prefix length between 0 and {}", text, longest);
  }
  result.length_ = *length;
  if (first_address(address, result.mapped_length()) != address) {
    return fail(ErrorCode::kInput, "'{}' has host bits set beyond its prefix length", text);
  }
  return result;
}

IpPrefix IpPrefix::host(const IpAddress& address) {
  IpPrefix result;
  result.address_ = address;
  result.length_ = address.is_v4() ? 32 : 128;
  return result;
}

bool IpPrefix::contains(const IpAddress& address) const {
  if (address.is_v4() != is_v4()) return false;
  return common_bits(address.bytes(), address_.bytes()) >= mapped_length();
}

bool IpPrefix::overlaps(const IpPrefix& other) const {
  return length_ <= other.length_ ? contains(other.address_) : other.contains(address_);
}

std::string IpPrefix::to_string() const {
  if (is_host()) return address_.to_string();
  return fmt::format("{}/{}", address_.to_string(), length_);
}

IpPrefix network_around(const IpAddress& address, unsigned length) {
  const IpAddress first = first_address(address, length + (address.is_v4() ? 96U : 0U));
  const auto network = IpPrefix::parse(fmt::format("{}/{}", first.to_string(), length));
  return network.value_or(IpPrefix::host(address));
}

IpAddress first_address(const IpAddress& address, unsigned length) {
  std::array<std::uint8_t, 16> bytes = address.bytes();
  for (unsigned bit = length; bit < 128; ++bit) {
    bytes[bit / 8] &= static_cast<std::uint8_t>(~(0x80U >> (bit % 8)));
  }
  return IpAddress::from_bytes(bytes);
}

}  // namespace zq
