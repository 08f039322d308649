// The receiver's gate sees a packet of an IPsec tunnel twice: encrypted, then decrypted. If the kernel's ESP offload
// modules are loaded, it sees only the decrypted packet.
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <sys/ioctl.h>

#include "tests/support/placed_gate.h"

namespace zq::test {
namespace {

struct Envelope {
  const char* name;
  const char* mode;
  const char* near;  // inner addresses, of a and of b
  const char* far;
};

class Ipsec : public testing::TestWithParam<Envelope> {
 protected:
  void SetUp() override {
    const auto& [name, mode, near, far] = GetParam();
    for (const TestNetns* node : {&nodes_.a, &nodes_.b}) {
      const bool is_a = node == &nodes_.a;
      if (near != std::string(TwoNodes::kA4)) {
        add_address(*node, "up0", fmt::format("{}/24", is_a ? near : far));
      }
      for (const auto& [from, to, spi] :
           {std::tuple(TwoNodes::kA4, TwoNodes::kB4, 1), std::tuple(TwoNodes::kB4, TwoNodes::kA4, 2)}) {
        node->ip(
            fmt::format("xfrm state add src {} dst {} proto esp spi {} reqid 1 mode {} "
                        "auth 'hmac(sha1)' 0x0102030405060708090a0b0c0d0e0f1011121314 "
                        "enc 'cbc(aes)' 0x0102030405060708090a0b0c0d0e0f10",
                        from, to, spi, mode));
      }
      for (const bool out : {true, false}) {
        const bool from_a = is_a == out;
        node->ip(fmt::format("xfrm policy add src {}/32 dst {}/32 dir {} tmpl src {} dst {} proto esp reqid 1 mode {}",
                             from_a ? near : far, from_a ? far : near, out ? "out" : "in",
                             from_a ? TwoNodes::kA4 : TwoNodes::kB4, from_a ? TwoNodes::kB4 : TwoNodes::kA4, mode));
      }
    }
  }

  // Sets a feature of the node's NIC, as ethtool(8) does: -K up0 ...
  static void set_feature(const TestNetns& node, std::uint32_t command, bool on) {
    const UniqueFd fd = node.run([] { return UniqueFd(::socket(AF_INET, SOCK_DGRAM, 0)); });
    ethtool_value value{.cmd = command, .data = on ? 1U : 0U};
    ifreq request{.ifr_ifrn = {"up0"}, .ifr_ifru = {}};
    request.ifr_data = reinterpret_cast<char*>(&value);
    if (::ioctl(fd.get(), SIOCETHTOOL, &request) != 0) throw std::runtime_error("ethtool");
  }

  TwoNodes nodes_;
};

TEST_P(Ipsec, MeetsAFaultOnce) {
  const auto& [name, mode, near, far] = GetParam();
  std::vector<std::string> own{TwoNodes::kA4}, others{TwoNodes::kB4};
  if (near != own.front()) {
    own.emplace_back(near);
    others.emplace_back(far);
  }
  PlacedGate gate(nodes_.a, own, others);
  EXPECT_EQ(gate.exchange(nodes_.a, near, nodes_.b, far), (Passed{5, 5}));
  ASSERT_TRUE(value_of((*gate).renew_lease(1h)));
  Impairment late;
  late.delay = 50ms;
  const Nanos now = since_boot();
  const FaultSegment segment{.window = {now, now + 1h}, .treatment = Treatment::kImpair};
  check(nodes_.a.run([&] { return (*gate).load({{{kEgress, 1, {segment}}, {kIngress, 1, {segment}}}, {late}}); }));
  const UdpSocket a(nodes_.a, near, 7000), b(nodes_.b, far, 7000);
  for (const bool out : {true, false}) {
    const MonoTime began = mono_now();
    ASSERT_EQ((out ? a : b).send(out ? far : near, 7000), 0);
    ASSERT_TRUE((out ? b : a).receive());
    EXPECT_GE(mono_now() - began, 50ms) << (out ? "sent" : "received");
    EXPECT_LT(mono_now() - began, 60ms) << (out ? "sent" : "received");
  }
  check(nodes_.a.run([&] { return (*gate).load(cut(1)); }));
  for (const bool out : {true, false}) {
    ASSERT_EQ((out ? a : b).send(out ? far : near, 7000), 0);
    EXPECT_FALSE((out ? b : a).receive(100ms)) << (out ? "sent" : "received");
  }
}

// Comes last, because the module stays.
TEST_P(Ipsec, IsCutAlsoWhereItIsUnwrappedAheadOfTheGate) {
  const auto& [name, mode, near, far] = GetParam();
  shell("modprobe esp4_offload");
  set_feature(nodes_.b, ETHTOOL_STSO, false);
  set_feature(nodes_.a, ETHTOOL_SGRO, true);
  // The inner addresses of the last one belong to no node: the outer packet identifies the sender.
  PlacedGate gate(nodes_.a, {TwoNodes::kA4}, {TwoNodes::kB4});
  EXPECT_EQ(gate.exchange(nodes_.a, near, nodes_.b, far), (Passed{5, 5}));
  ASSERT_TRUE(value_of((*gate).renew_lease(1h)));
  check(nodes_.a.run([&] { return (*gate).load(cut(1)); }));
  const UdpSocket a(nodes_.a, near, 7000), b(nodes_.b, far, 7000);
  for (const bool out : {true, false}) {
    ASSERT_EQ((out ? a : b).send(out ? far : near, 7000), 0);
    EXPECT_FALSE((out ? b : a).receive(100ms)) << (out ? "sent" : "received");
  }
  Impairment late;
  late.delay = 50ms;
  const Nanos now = since_boot();
  const FaultSegment segment{.window = {now, now + 1h}, .treatment = Treatment::kImpair};
  check(nodes_.a.run([&] { return (*gate).load({{{kIngress, 1, {segment}}}, {late}}); }));
  ASSERT_EQ(b.send(near, 7000), 0);
  EXPECT_TRUE(a.receive()) << "not even a delay may take what IPsec knows of it";
  EXPECT_EQ(counter(*gate, kIngress, 1).unqueued_packets, 1U);
}

INSTANTIATE_TEST_SUITE_P(Mode, Ipsec,
                         testing::Values(Envelope{"Transport", "transport", TwoNodes::kA4, TwoNodes::kB4},
                                         Envelope{"Tunnel", "tunnel", TwoNodes::kA4, TwoNodes::kB4},
                                         Envelope{"TunnelOfOtherAddresses", "tunnel", "10.67.0.1", "10.67.0.2"}),
                         [](const auto& test) { return std::string(test.param.name); });

}  // namespace
}  // namespace zq::test
