// The requests of a service with the default objective and rate, and a client in each of the zones a, b and c.
#pragma once

#include <functional>

#include "agent/api/request_latencies.h"
#include "results/verdict/services/objective.h"

namespace zq::test {

// Returns an instant in seconds since T, which is that of report_fixture.h.
inline MonoTime shop_time(double seconds) { return MonoTime{from_seconds(110 + seconds)}; }

inline PlannedService shop_service(double rate = 30) {
  PlannedService shop{"shop", "http://shop/", {std::chrono::seconds(30), 0.99, std::chrono::seconds(1)}};
  for (const std::string zone : {"a", "b", "c"}) shop.clients.push_back({zone + "1", zone, rate / 6, rate / 6});
  return shop;
}

inline std::vector<std::uint32_t> packed_latency(Nanos latency) {
  RequestLatencies latencies;
  latencies.add(latency);
  return latencies.packed();
}

// Decides whether the requests of an interval, which begins at that second, fail.
using ShopFailure = std::function<bool(double, const RequestInterval&)>;

inline ShopFailure shop_down(double from, double until) {
  return [=](double at, const RequestInterval&) { return at >= from && at < until; };
}

// Returns evenly spaced requests from T on. Successes take 10 ms.
inline std::vector<RequestInterval> shop_traffic(const PlannedService& shop, double seconds,
                                                 const ShopFailure& fails = shop_down(0, 0)) {
  const double step = to_seconds(kRequestInterval);
  const std::vector<std::uint32_t> latency = packed_latency(std::chrono::milliseconds(10));
  std::vector<RequestInterval> all;
  for (int slot = 0; slot * step < seconds; ++slot) {
    const double at = slot * step;
    for (const PlannedClient& client : shop.clients) {
      for (const bool kept : {false, true}) {
        const double rate = kept ? client.kept_rate : client.fresh_rate;
        RequestInterval interval{shop.name, client.node, kept, to_ns(shop_time(at))};
        const auto count = static_cast<std::uint32_t>((at + step) * rate) - static_cast<std::uint32_t>(at * rate);
        (fails(at, interval) ? interval.wrong : interval.ok) = count;
        if (interval.ok > 0) interval.latencies = {latency.front(), count};
        all.push_back(std::move(interval));
      }
    }
  }
  return all;
}

}  // namespace zq::test
