#include "tests/vm/places/faults.h"

#include <gmock/gmock.h>

#include <map>
#include <nlohmann/json.hpp>
#include <regex>

#include "tests/unit/controller/plan/plan_builder.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::Ge;
using testing::Le;

// ---- tools

struct Echoes {
  int received = 0;
  double shortest_ms = 0, longest_ms = 0;
};

Echoes ping(const Place& place, int count, double interval_s) {
  // It fails where nothing comes back, which may be what is wanted. In real time, or the agents would take the only
  // processor between the moment that a request is stamped with and its departure.
  const std::string text = output_of(
      *place.from.where, fmt::format("chrt --fifo 20 ping -n -q -c {} -i {} -W 0.5 -I {} {} || true", count, interval_s,
                                     place.from.in_vrf ? place.from.device : place.from.address, place.to.address));
  std::smatch found;
  if (!std::regex_search(text, found, std::regex("transmitted, (\\d+) received"))) {
    throw std::runtime_error("ping: " + text);
  }
  Echoes echoes;
  echoes.received = std::stoi(found[1]);
  if (std::regex_search(text, found, std::regex("= ([0-9.]+)/[0-9.]+/([0-9.]+)/"))) {
    echoes.shortest_ms = std::stod(found[1]);
    echoes.longest_ms = std::stod(found[2]);
  }
  return echoes;
}

// Gives the test VM's kernel workers, which carry WireGuard's packets, real-time priority below that of ping. Otherwise
// even a SCHED_IDLE thread sometimes keeps the only processor until the next tick. Workers come and go, so call this
// just before a measurement.
void prioritise_kernel_workers(const Place& place) {
  (void)output_of(place.a, "test -d /run/vm && pgrep ^kworker/0: | xargs -n 1 chrt --fifo --pid 10 || true");
}

// Echo requests that the far end's kernel has received.
int requests_at_far_end(const Place& place) {
  const std::string text = output_of(*place.to.where, "nstat -asz IcmpInEchos");
  std::smatch found;
  if (!std::regex_search(text, found, std::regex("IcmpInEchos\\s+(\\d+)"))) {
    throw std::runtime_error("nstat: " + text);
  }
  return std::stoi(found[1]);
}

// Waits until the program has printed the text.
void await_output(const Child& program, std::string_view text) {
  for (int i = 0; i < 200; ++i) {
    if (program.output().find(text) != std::string::npos) return;
    std::this_thread::sleep_for(50ms);
  }
  throw std::runtime_error(fmt::format("no '{}' in: {}", text, program.output()));
}

// Returns TCP's goodput in both directions at once, in bits per second.
std::pair<double, double> iperf(const Place& place) {
  const TempDir logs;
  const Child server({"nsenter", "--net=/run/netns/" + place.to.where->name(), "iperf3", "--forceflush", "-s", "-1"},
                     logs.path() + "/server");
  await_output(server, "listening");
  const std::string text = output_of(
      *place.from.where, fmt::format("iperf3 -J -t 4 -O 1 --bidir {} {} -c {}", place.from.in_vrf ? "--bind-dev" : "-B",
                                     place.from.in_vrf ? place.from.device : place.from.address, place.to.address));
  const auto end = nlohmann::json::parse(text).at("end");
  const auto rate = [&](const char* sum) { return end.at(sum).at("bits_per_second").get<double>(); };
  return {rate("sum_received"), rate("sum_received_bidir_reverse")};
}

// Returns how many packets tcpdump has not printed yet, of those that it has counted. Some never are: what came before
// it had its filter.
int untold_packets(const Child& tcpdump) {
  const std::regex counts(R"((\d+) packets? captured, (\d+) packets? received by filter)");
  const std::size_t reported = tcpdump.output().size();
  tcpdump.signal(SIGUSR1);
  std::smatch found;
  std::string text;
  const bool is_reported = wait_until([&] {
    text = tcpdump.output().substr(reported);
    return std::regex_search(text, found, counts);
  });
  if (!is_reported) throw std::runtime_error("tcpdump does not report its counts: " + tcpdump.output());
  return std::stoi(found[2]) - std::stoi(found[1]);
}

// Datagrams of each of so many connections that tcpdump sees arrive at the far end, of `each` sent.
std::map<int, int> arrivals_by_connection(const Place& place, int connections, int each) {
  constexpr std::uint16_t kPort = 9000;
  const TempDir logs;
  // tcpdump's buffer holds only a few dozen whole packets, and loses the rest until it has a CPU.
  Child tcpdump({"nsenter", "--net=/run/netns/" + place.to.where->name(), "tcpdump", "-n", "-l", "--immediate-mode",
                 "-s", "128", "-Q", "in", "-i", place.to.device, fmt::format("udp dst port {}", kPort)},
                logs.path() + "/packets");
  await_output(tcpdump, "listening on");
  const int never_reported = untold_packets(tcpdump);
  for (int i = 1; i <= connections; ++i) {
    const UdpSocket socket(*place.from.where, place.from.in_vrf ? "0.0.0.0" : place.from.address,
                           static_cast<std::uint16_t>(kPort + i));
    if (place.from.in_vrf) {
      const std::string& device = place.from.device;
      (void)::setsockopt(socket.fd(), SOL_SOCKET, SO_BINDTODEVICE, device.c_str(),
                         static_cast<socklen_t>(device.size()));
    }
    for (int n = 0; n < each; ++n) EXPECT_EQ(socket.send(place.to.address, kPort), 0);
  }
  // On a busy host it may still be reading its own code.
  if (!wait_until([&] { return untold_packets(tcpdump) <= never_reported; }, 10s)) {
    throw std::runtime_error("tcpdump does not keep up: " + tcpdump.output());
  }
  tcpdump.signal(SIGINT);
  (void)tcpdump.wait();
  const std::string text = tcpdump.output();
  std::map<int, int> arrivals;
  const std::regex line("IP [0-9.]+\\.(\\d+) > [0-9.]+\\.9000:");
  for (auto it = std::sregex_iterator(text.begin(), text.end(), line); it != std::sregex_iterator(); ++it) {
    ++arrivals[std::stoi((*it)[1])];
  }
  return arrivals;
}

// ---- faults

Fault impair(const Impairment& impairment) {
  Fault result = fault(FaultKind::kImpair, "zone:a", "zone:b");
  result.impairments = {impairment};
  return result;
}

void cut_off(Agents& agents, const Place& place, const Topology& /*topology*/) {
  const int before = requests_at_far_end(place);
  agents.begin(fault(FaultKind::kPartition, "zone:a", "zone:b"));
  EXPECT_EQ(ping(place, 5, 0.1).received, 0);
  EXPECT_EQ(requests_at_far_end(place), before);
}

void delay(Agents& agents, const Place& place, const Topology& /*topology*/) {
  Impairment impairment;
  impairment.delay = 20ms;
  agents.begin(impair(impairment));
  prioritise_kernel_workers(place);
  const Echoes echoes = ping(place, 5, 0.2);
  EXPECT_EQ(echoes.received, 5);
  EXPECT_GE(echoes.shortest_ms, 39.9);
  EXPECT_LE(echoes.longest_ms, 42);
}

void loss(Agents& agents, const Place& place, const Topology& /*topology*/) {
  Impairment impairment;
  impairment.loss = {LossModel::Kind::kRandom, {0.3}};
  agents.begin(impair(impairment));
  // 49 % come back, 24 % after two losses each way, 70 % after one in all; 4.5 deviations.
  EXPECT_THAT(ping(place, 400, 0.002).received, AllOf(Ge(151), Le(241)));
}

void rate(Agents& agents, const Place& place, const Topology& /*topology*/) {
  constexpr double kRate = 2e6;
  Impairment impairment;
  impairment.rate_bps = static_cast<std::uint64_t>(kRate);
  agents.begin(impair(impairment));
  // Headers, those of tunnels too, and the acknowledgements of the other direction take their part.
  const auto [there, back] = iperf(place);
  EXPECT_THAT(there, AllOf(Ge(0.75 * kRate), Le(kRate)));
  EXPECT_THAT(back, AllOf(Ge(0.75 * kRate), Le(kRate)));
}

void one_way(Agents& agents, const Place& place, const Topology& /*topology*/) {
  const int before = requests_at_far_end(place);
  agents.begin(fault(FaultKind::kOneWay, "zone:a", "zone:b"));
  EXPECT_EQ(ping(place, 5, 0.1).received, 0);
  EXPECT_EQ(requests_at_far_end(place), before);
  agents.begin(fault(FaultKind::kOneWay, "zone:b", "zone:a"));
  EXPECT_EQ(ping(place, 5, 0.1).received, 0);
  EXPECT_EQ(requests_at_far_end(place), before + 5);
}

void gray(Agents& agents, const Place& place, const Topology& topology) {
  constexpr int kConnections = 60;
  constexpr int kEach = 2;
  Impairment impairment;
  impairment.gray = topology.one_connection ? 0.99 : 0.5;
  agents.begin(impair(impairment));
  const auto arrivals = arrivals_by_connection(place, kConnections, kEach);
  if (topology.one_connection) {
    EXPECT_EQ(arrivals.size(), 0U) << "the tunnel is the connection";
    agents.end();
    EXPECT_EQ(arrivals_by_connection(place, kConnections, kEach).size(), std::size_t{kConnections});
    return;
  }
  // 4.5 deviations.
  EXPECT_THAT(arrivals.size(), AllOf(Ge(13U), Le(47U)));
  for (const auto& [connection, count] : arrivals) EXPECT_EQ(count, kEach) << connection;
}

constexpr FaultColumn kFaultColumns[] = {
    {"Cut", "partition", "`ping`: no answer; `nstat` at the far end: no request came", "answers", cut_off},
    {"Delay", "delay", "20 ms each way; `ping`: 40 to 42 ms", "0, 20 or 80 ms", delay},
    {"Loss", "loss", "30 % each way; `ping`: 49 % answered, within sampling error", "100, 70 or 24 %", loss},
    {"Rate", "rate", "2 Mbit/s each way; `iperf3 --bidir`: 1.5 to 2 Mbit/s both ways", "no cap, or half of it", rate},
    {"OneWay", "one-way",
     "one direction is dropped, then the other; `nstat` at the far end: no request came, then all, and `ping`: no "
     "answer",
     "answers, or no request", one_way},
    {kGrayColumn, "gray", "half of 60 connections; `tcpdump` at the far end: all packets of a connection or none",
     "all connections, or parts of them", gray},
};

}  // namespace

std::span<const FaultColumn> fault_columns() { return kFaultColumns; }

bool is_untouched(const Place& place) {
  const Echoes echoes = ping(place, 3, 0.1);
  return echoes.received == 3 && echoes.longest_ms < 5;
}

}  // namespace zq::test
