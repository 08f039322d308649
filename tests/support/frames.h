// Ethernet frames made by hand, for packets that no socket sends.
#pragma once

#include <linux/if_packet.h>
#include <net/ethernet.h>

#include <cstdint>
#include <string>

#include "tests/support/netns_fixture.h"

namespace zq::test {

// Returns the number as two bytes in network byte order.
inline std::string word(std::size_t value) { return {static_cast<char>(value >> 8), static_cast<char>(value & 0xff)}; }

inline std::string frame(std::size_t type, const std::string& payload) {
  return std::string("\x02\0\0\0\0\x01\x02\0\0\0\0\x02", 12) + word(type) + payload;
}

inline void send_frame(const TestNetns& netns, std::string bytes, const std::string& device = "up0") {
  if (bytes.size() < 60) bytes.resize(60);
  netns.run([&] {
    const UniqueFd fd(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0));
    sockaddr_ll to{};
    to.sll_family = AF_PACKET;
    to.sll_ifindex = static_cast<int>(::if_nametoindex(device.c_str()));
    to.sll_halen = 6;
    if (::sendto(fd.get(), bytes.data(), bytes.size(), 0, reinterpret_cast<sockaddr*>(&to), sizeof to) < 0) {
      throw std::runtime_error("sending a frame");
    }
  });
}

}  // namespace zq::test
