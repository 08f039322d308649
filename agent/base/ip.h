// IP addresses and prefixes of both families in one 16-byte form (IPv4 as ::ffff:a.b.c.d).
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "agent/base/error.h"

namespace zq {

class IpAddress {
 public:
  IpAddress() = default;
  static Result<IpAddress> parse(std::string_view text);
  static IpAddress from_bytes(const std::array<std::uint8_t, 16>& bytes);
  static IpAddress from_v4(std::uint32_t host_order);

  [[nodiscard]] bool is_v4() const;
  // Returns true for 169.254.0.0/16 and fe80::/10, which routers do not forward.
  [[nodiscard]] bool is_link_local() const;
  // Returns true for loopback addresses (127.0.0.0/8, ::1) and for 0.0.0.0 and ::, which also connect to loopback.
  [[nodiscard]] bool means_this_machine() const;
  // Returns the 16 bytes in network byte order. IPv4 addresses are IPv4-mapped.
  [[nodiscard]] const std::array<std::uint8_t, 16>& bytes() const { return bytes_; }
  // Returns the four bytes of an IPv4 address in network byte order.
  [[nodiscard]] std::array<std::uint8_t, 4> v4_bytes() const;
  [[nodiscard]] std::string to_string() const;

  auto operator<=>(const IpAddress&) const = default;

 private:
  std::array<std::uint8_t, 16> bytes_{};
};

class IpPrefix {
 public:
  IpPrefix() = default;
  // Parses "10.0.0.0/8", "fd66::/16" or a bare address (a host prefix). Host bits must be zero.
  static Result<IpPrefix> parse(std::string_view text);
  static IpPrefix host(const IpAddress& address);

  [[nodiscard]] const IpAddress& address() const { return address_; }
  // Returns the prefix length: 0..32 for IPv4, 0..128 for IPv6.
  [[nodiscard]] unsigned length() const { return length_; }
  // Returns the prefix length of the 16-byte form, 0..128. For IPv4 this is length() + 96.
  [[nodiscard]] unsigned mapped_length() const { return length_ + (is_v4() ? 96U : 0U); }
  [[nodiscard]] bool is_v4() const { return address_.is_v4(); }
  [[nodiscard]] bool is_host() const { return length_ == (is_v4() ? 32U : 128U); }
  [[nodiscard]] bool contains(const IpAddress& address) const;
  [[nodiscard]] bool overlaps(const IpPrefix& other) const;
  // Formats the prefix. A host prefix is printed as the bare address.
  [[nodiscard]] std::string to_string() const;

  auto operator<=>(const IpPrefix&) const = default;

 private:
  IpAddress address_;
  unsigned length_ = 0;
};

// Returns the network of this prefix length (0..32 for IPv4, 0..128 for IPv6) that contains the address.
[[nodiscard]] IpPrefix network_around(const IpAddress& address, unsigned length);

// Returns the first address of the network that contains `address`. For IPv4, `length` is the prefix length + 96.
[[nodiscard]] IpAddress first_address(const IpAddress& address, unsigned length);

}  // namespace zq
