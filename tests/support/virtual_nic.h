// A virtual machine's NIC, as a hypervisor creates it.
#pragma once

#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sys/ioctl.h>

#include <array>
#include <string>
#include <thread>

#include "tests/support/netns_fixture.h"

namespace zq::test {

// A TAP device on either side, and a thread that carries the frames between them. The devices go with it.
class VirtualNic {
 public:
  VirtualNic(const TestNetns& machine, const std::string& port, const TestNetns& container, const std::string& nic)
      : ends_{open(machine, port), open(container, nic)},
        thread_([this](const std::stop_token& stop) { carry(stop); }) {}

 private:
  static UniqueFd open(const TestNetns& netns, const std::string& name) {
    UniqueFd fd = netns.run([&] {
      UniqueFd opened(::open("/dev/net/tun", O_RDWR | O_CLOEXEC | O_NONBLOCK));
      ifreq request{};
      name.copy(request.ifr_name, sizeof request.ifr_name - 1);
      request.ifr_flags = IFF_TAP | IFF_NO_PI;
      if (!opened || ::ioctl(opened.get(), TUNSETIFF, &request) != 0) {
        throw std::runtime_error("TAP device " + name + ": " + std::strerror(errno));
      }
      return opened;
    });
    netns.ip("link set " + name + " up");
    return fd;
  }
  void carry(const std::stop_token& stop) const {
    std::array<char, 65536> frame{};
    while (!stop.stop_requested()) {
      std::array<pollfd, 2> wait{pollfd{ends_[0].get(), POLLIN, 0}, pollfd{ends_[1].get(), POLLIN, 0}};
      (void)::poll(wait.data(), wait.size(), 10);
      for (std::size_t from = 0; from < 2; ++from) {
        for (ssize_t size = 0; (size = ::read(ends_[from].get(), frame.data(), frame.size())) > 0;) {
          (void)!::write(ends_[1 - from].get(), frame.data(), static_cast<std::size_t>(size));
        }
      }
    }
  }

  const std::array<UniqueFd, 2> ends_;
  std::jthread thread_;  // ends first
};

}  // namespace zq::test
