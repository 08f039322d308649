// Computes the limits and buffer sizes of a queue.
#include "agent/dataplane/queues/shaper_numbers.h"

#include <algorithm>
#include <cstdlib>

#include "agent/dataplane/queues/netem.h"
#include "agent/dataplane/queues/shaper.h"

namespace zq {
namespace {

// The largest unit of segmentation offload as a qdisc counts it: 64 KiB, and a header of up to 90
// bytes (Ethernet, VLAN, IPv6, TCP with timestamps) for each of its 45 segments of 1,460 bytes.
constexpr std::uint64_t kOffloadUnit = 68 << 10;
// A full frame of Ethernet with a VLAN tag, rounded up.
constexpr std::uint64_t kFrame = 1600;
constexpr std::uint64_t kSmallestFrame = 64;

// The memory limit of one queue.
constexpr std::uint64_t kMemory = 512ULL << 20;
constexpr std::uint64_t kMostPackets = kMemory / kPacketMemory;

// HTB requires a rate even without a rate limit. This one is far above any device's, and far below the point where
// HTB's 64-bit arithmetic overflows.
constexpr std::uint64_t kUnlimited = 1'000'000'000'000 / 8;

std::uint64_t bytes_in(std::uint64_t bytes_per_second, Nanos time) {
  return static_cast<std::uint64_t>(static_cast<double>(bytes_per_second) * to_seconds(time));
}

// Returns the packet limit of netem and fq. Exceeding it would cause unintended loss, so it covers all that can arrive
// while the first packet waits. With a rate limit that is twice the rate in minimum-size frames; the rate limit would
// drop any more. Without one it is a million packets per second, about the most that one core can send. It adds 25% for
// kernel latency and a margin for bursts. tc's default of 1,000 packets is only 83 ms at 150 Mbit/s.
std::uint32_t packet_limit(const Impairment& impairment, Nanos longest) {
  constexpr double kPacketsPerSecond = 1e6;
  constexpr double kBursts = 10'000;
  double per_second = kPacketsPerSecond;
  if (impairment.rate_bps > 0) {
    per_second = 2 * static_cast<double>(impairment.rate_bps) / 8 / kSmallestFrame;
  }
  const double wanted = per_second * to_seconds(longest) * 1.25 + kBursts;
  return static_cast<std::uint32_t>(std::min(wanted, double{kMostPackets}));
}

// Returns the buffer size of a rate limit. It is in bytes, so that small packets wait no longer than large ones. It
// holds 100 ms, as in routers, or one RTT if that is longer, which TCP needs to reach the rate. A larger buffer would
// only slow down loss recovery. The minimum is TCP's initial window of ten frames, or two offloaded units if these are
// not segmented.
std::uint32_t rate_buffer(std::uint64_t rate, Nanos longest, bool split) {
  const Nanos time = std::max<Nanos>(std::chrono::milliseconds(100), 2 * longest);
  const std::uint64_t least = split ? 10 * kFrame : 2 * kOffloadUnit;
  return static_cast<std::uint32_t>(std::clamp(bytes_in(rate, time), least, kMemory));
}

}  // namespace

ShaperNumbers shaper_numbers(const Impairment& impairment, bool can_split) {
  ShaperNumbers numbers;
  const Nanos longest = longest_hold(impairment);
  const bool capped = impairment.rate_bps > 0;
  const std::uint64_t rate = capped ? std::max<std::uint64_t>(impairment.rate_bps / 8, 1) : kUnlimited;
  numbers.rate_bytes_per_second = rate;
  // HTB sends a GSO packet of any size as soon as its token count is not negative, then waits for the tokens to refill.
  // Large ones therefore cost no throughput and need no burst. But at 1 Mbit/s a receiver would see 64 KiB at once and
  // then nothing for half a second, and a short measurement would count one packet too many. So segment them if one
  // takes more than a millisecond.
  numbers.split = capped && can_split && kOffloadUnit * 1000 > rate;
  // The burst is 10 ms of traffic and at least one frame. That compensates for a kernel timer that is two ticks late
  // (HZ may be 250), and is 1% of a one-second measurement.
  numbers.burst_bytes = static_cast<std::uint32_t>(std::max(kFrame, bytes_in(rate, std::chrono::milliseconds(10))));
  // Classes have their own rates and never borrow, so the quantum affects only the order in which they send.
  numbers.quantum_bytes = kOffloadUnit;
  numbers.drain = longest;
  // netem's jitter reorders packets, so use fq unless `reorder` is requested.
  numbers.fq = impairment.jitter > Nanos{0} && impairment.reorder == 0;
  numbers.netem = impairment.uses(Means::kNetem) || (impairment.uses(Means::kDelay) && !numbers.fq);
  if (numbers.fq || numbers.netem) {
    numbers.limit_packets = packet_limit(impairment, longest);
  }
  if (capped) {
    numbers.buffer_bytes = rate_buffer(rate, longest, numbers.split);
    const std::uint64_t held = numbers.buffer_bytes + (numbers.split ? kFrame : kOffloadUnit);
    numbers.drain += from_seconds(static_cast<double>(held) / static_cast<double>(rate));
  }
  return numbers;
}

}  // namespace zq
