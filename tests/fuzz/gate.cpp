// Fuzzes the gate's packet parser in the kernel: the real BPF program decides on each input, and an independent parser
// computes the expected decision. Needs root; no packet is sent.
#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <linux/if_ether.h>
#include <netinet/in.h>
#include <sched.h>

#include <cerrno>
#include <cstring>
#include <optional>

#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/gate/kernel_schedule.h"
#include "tests/fuzz/fuzz.h"

namespace zq {
namespace {

constexpr std::uint16_t kPort = 2181;
// tcx and cls_bpf alike: what it returns for a packet that it drops, and for one that goes on.
constexpr std::uint32_t kDropped = 7, kPassed = 0xffffffff;

// Group 0 is the node's own. All packets to group 1 are dropped, and to group 2 those of one port.
struct Loaded {
  GateObject gate;
  KernelSchedule schedule;
};

Loaded load() {
  const auto fail = [](const Error& error) { fuzz::require(false, error.message); };
  if (::unshare(CLONE_NEWNET) != 0) fuzz::require(false, "no network namespace; run this as root");
  GateConfig config;
  config.groups = 3;
  for (std::uint32_t group = 0; group < config.groups; ++group) {
    for (const char* const address : {"10.66.{}.1", "fd66::{}"}) {
      const auto prefix = IpPrefix::parse(fmt::format(fmt::runtime(address), group));
      config.address_map.push_back({*prefix, group});
    }
  }
  auto gate = GateObject::load(config);
  if (!gate) fail(gate.error());
  const Window always{Nanos{0}, std::chrono::hours(1000)};
  Scope port;
  port.ports = {{kPort, kPort}};
  const FaultSchedule schedule{.entries = {{Direction::kEgress, 1, {{.window = always}}},
                                           {Direction::kEgress, 2, {{.window = always, .scope = port}}}},
                               .impairments = {},
                               .start = mono_now()};
  KernelSchedule kernel(gate->schedule_maps());
  if (const Status done = kernel.load(schedule, {}); !done) fail(done.error());
  const auto lease = gate->run_lease(static_cast<std::uint64_t>(Nanos(std::chrono::hours(1000)).count()));
  if (!lease) fail(lease.error());
  return {std::move(*gate), std::move(kernel)};
}

// The same again, written to be plain and not to please a verifier.
class Frame {
 public:
  explicit Frame(std::string_view bytes) : bytes_(bytes) {}

  // Returns whether the gate has to drop the packet; nothing if that depends on packets before it, or inside it.
  std::optional<bool> is_dropped() {
    std::size_t at = 12;
    std::uint16_t type = u16(at);
    for (int tags = 0; tags < 2 && (type == ETH_P_8021Q || type == ETH_P_8021AD); ++tags) {
      at += 4;
      if (!has(at, 2)) return false;
      type = u16(at);
    }
    at += 2;
    if (type == ETH_P_IP) return is_v4_dropped(at);
    if (type == ETH_P_IPV6) return is_v6_dropped(at);
    return false;
  }

 private:
  [[nodiscard]] bool has(std::size_t at, std::size_t size) const { return at + size <= bytes_.size(); }
  [[nodiscard]] std::uint8_t u8(std::size_t at) const { return static_cast<std::uint8_t>(bytes_[at]); }
  [[nodiscard]] std::uint16_t u16(std::size_t at) const { return static_cast<std::uint16_t>(u8(at) << 8 | u8(at + 1)); }

  // Group of an address in the address map, or -1.
  [[nodiscard]] int group_v4(std::size_t at) const {
    const bool known = u8(at) == 10 && u8(at + 1) == 66 && u8(at + 2) < 3 && u8(at + 3) == 1;
    return known ? u8(at + 2) : -1;
  }
  [[nodiscard]] int group_v6(std::size_t at) const {
    const std::string network("\xfd\x66\0\0\0\0\0\0\0\0\0\0\0\0\0", 15);
    const bool known = bytes_.substr(at, 15) == network && u8(at + 15) < 3;
    return known ? u8(at + 15) : -1;
  }

  // The header behind those of IPsec and IPv6 extensions.
  struct Transport {
    int protocol = -1;  // cannot be found
    std::size_t at = 0;
    bool of_later_fragment = false;
  };

  std::optional<bool> is_v4_dropped(std::size_t at) {
    if (!has(at, 20) || u8(at) >> 4 != 4) return false;
    const int to = group_v4(at + 16), from = group_v4(at + 12);
    const Transport transport = find_transport(at + (u8(at) & 0xfU) * 4U, u8(at + 9), true);
    if (to < 0 && may_be_envelope(transport)) return std::nullopt;
    if (to <= 0 || from > 0) return false;
    if (to == 1) return true;
    if ((u16(at + 6) & 0x1fff) != 0 || may_be_envelope(transport)) return std::nullopt;
    return has_port(transport);
  }

  std::optional<bool> is_v6_dropped(std::size_t at) {
    if (!has(at, 40) || u8(at) >> 4 != 6) return false;
    const int to = group_v6(at + 24), from = group_v6(at + 8);
    const Transport transport = find_transport(at + 40, u8(at + 6), false);
    if ((to < 0 || to == 2) && may_be_envelope(transport)) return std::nullopt;
    if (to <= 0 || from > 0) return false;
    if (transport.of_later_fragment) return to == 1 ? std::optional(true) : std::nullopt;
    // Neighbours find each other through every fault.
    const bool finds = transport.protocol == IPPROTO_ICMPV6 && has(transport.at, 1) && u8(transport.at) >= 133 &&
                       u8(transport.at) <= 137;
    return !finds && (to == 1 || has_port(transport));
  }

  // Whether there is room for another packet inside, which may then decide.
  [[nodiscard]] bool may_be_envelope(const Transport& transport) const {
    const int protocol = transport.protocol;
    if (protocol == IPPROTO_UDP) return has(transport.at + 8, 20);
    return (protocol == IPPROTO_IPIP || protocol == IPPROTO_IPV6 || protocol == IPPROTO_GRE) && has(transport.at, 20);
  }

  [[nodiscard]] bool has_port(const Transport& transport) const {
    for (const int known : {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP, IPPROTO_UDPLITE, IPPROTO_DCCP}) {
      if (transport.protocol != known) continue;
      return has(transport.at, 4) && (u16(transport.at) == kPort || u16(transport.at + 2) == kPort);
    }
    return false;
  }

  [[nodiscard]] Transport find_transport(std::size_t at, int protocol, bool v4) const {
    for (int headers = 0; headers < 6; ++headers) {
      const bool is_extension =
          protocol == IPPROTO_AH || (!v4 && (protocol == IPPROTO_HOPOPTS || protocol == IPPROTO_ROUTING ||
                                             protocol == IPPROTO_DSTOPTS || protocol == IPPROTO_FRAGMENT));
      if (!is_extension) return {protocol, at};
      if (!has(at, 8)) return {};
      if (protocol == IPPROTO_FRAGMENT && (u16(at + 2) & 0xfff8) != 0) return {-1, at, true};
      const std::size_t size = protocol == IPPROTO_FRAGMENT ? 8
                               : protocol == IPPROTO_AH     ? (u8(at + 1) + 2U) * 4
                                                            : (u8(at + 1) + 1U) * 8;
      protocol = u8(at);
      at += size;
    }
    return {};
  }

  const std::string_view bytes_;
};

}  // namespace
}  // namespace zq

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace zq;
  static const Loaded kLoaded = load();
  if (size <= ETH_HLEN + 1 || size > 1500) return -1;  // the kernel tries no others
  LIBBPF_OPTS(bpf_test_run_opts, run, .data_in = data, .data_size_in = static_cast<__u32>(size), .repeat = 1);
  const int error = bpf_prog_test_run_opts(kLoaded.gate.program_fd(Direction::kEgress), &run);
  if (error == -EINVAL) return -1;
  fuzz::require(error == 0, std::strerror(-error));
  fuzz::require(run.retval == kDropped || run.retval == kPassed, "no verdict of the gate's");
  const auto dropped = Frame({reinterpret_cast<const char*>(data), size}).is_dropped();
  if (dropped) fuzz::require(*dropped == (run.retval == kDropped), "the gate has read another packet");
  return 0;
}
