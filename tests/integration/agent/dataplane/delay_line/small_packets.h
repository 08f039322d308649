// A steady stream of small datagrams through a delay line.
#pragma once

#include <sched.h>

#include <atomic>
#include <string>
#include <thread>

#include "agent/base/time.h"
#include "tests/support/netns_fixture.h"

namespace zq::test {

struct SmallPackets {
  std::uint64_t sent = 0, received = 0;
  double per_second = 0;  // that the machine could send
};

// Sends 50 datagrams each millisecond, 150,000 in all, and waits up to 3 s for the last to arrive.
inline SmallPackets send_small_packets(const TestNetns& from, const std::string& source, const TestNetns& to,
                                       const std::string& address) {
  using namespace std::chrono_literals;
  constexpr int kBurst = 50, kBursts = 3000;
  const UdpSocket socket(from, source, 7001), sink(to, address, 7000);
  const SocketAddress target(address, 7000);
  std::atomic<std::uint64_t> sent{0}, received{0};
  std::atomic<bool> stop{false};
  std::thread receiver([&] {
    while (!stop) {
      received += sink.drain();
      std::this_thread::sleep_for(1ms);
    }
  });
  const MonoTime begin = mono_now();
  std::thread sender([&] {
    const sched_param priority{5};  // below the line's: the load is what the test measures
    (void)::sched_setscheduler(0, SCHED_FIFO, &priority);
    for (int burst = 0; burst < kBursts; ++burst) {
      for (int i = 0; i < kBurst; ++i) sent += socket.send(target, "small", 5) == 0 ? 1U : 0U;
      std::this_thread::sleep_until(begin + (burst + 1) * Nanos(1ms));
    }
  });
  sender.join();
  const double seconds = to_seconds(mono_now() - begin);
  (void)wait_until([&] { return received == sent; }, 3s);
  stop = true;
  receiver.join();
  return {sent, received, static_cast<double>(sent) / seconds};
}

}  // namespace zq::test
